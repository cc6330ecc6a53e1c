/* sleeper.c - see sleeper.h. */
#include "tests/sim/clients/sleeper.h"

#include <assert.h>
#include <inttypes.h>

enum {
    NEVER_MS = 100000000, /* longer than any trial */
    SHORT_MS = 2000,
    OVER_AGAIN_MS = 500,
    OVER_REQUEST = 0,     /* request id whose reply is ignored */
};

void sleeper_init(struct sleeper *z, struct rows *of, unsigned number)
{
    *z = (struct sleeper){.of = of, .place = SLEEPER_PLACE + number};
    rng_init(&z->rng, of->c->o.seed * 4096 + z->place);
}

static bool is_reachable(const struct cluster *c, const struct sim_node *n)
{
    return n->up && n->map && n->paused_until <= c->now;
}

static struct leadership leadership_of(const struct sleeper *z,
                                       struct sim_node *n)
{
    uint32_t group = rows_owner(z->of, 0, z->await.key);
    const struct replica *r =
        group && n->up ? shard_find(loop_of(n, group)->shard, group) : NULL;

    if (!r || !r->raft || r->role != GROUP_LEADER)
        return (struct leadership){0};
    return (struct leadership){n->place, n->boot, group, group_term(r->raft),
                               z->of->homes->group[group].n};
}

static bool same_leadership(struct leadership a, struct leadership b)
{
    return a.term && a.term == b.term && a.place == b.place &&
           a.boot == b.boot && a.group == b.group && a.slots == b.slots;
}

/* Picks the leader half of the time, and otherwise a random node. */
static struct sim_node *choose(struct sleeper *z)
{
    struct cluster *c = z->of->c;
    struct sim_node *n = &c->nodes[rng_below(&z->rng, c->o.nodes)];
    bool leader = rng_below(&z->rng, 2);

    if (waits_are_bounded(&z->of->waits))
        return waits_node(&z->of->waits, z->place);
    for (unsigned i = 0; leader && i < c->o.nodes; i++)
        if (is_reachable(c, &c->nodes[i]) &&
            leadership_of(z, &c->nodes[i]).term)
            n = &c->nodes[i];
    return is_reachable(c, n) ? n : NULL;
}

static void send(struct sleeper *z, const struct await *a, uint64_t id,
                 uint64_t ms)
{
    struct cluster *c = z->of->c;
    uint8_t room[AWAIT_BYTES];
    const struct request q = {
        .from = {.conn = UINT64_C(1) << 32 | z->place, .id = id},
        .operation = await_encode(a, room),
        .deadline = instant_add(cluster_clock(c, z->node), MS(ms))};

    loop_request(c, &z->node->loops[z->place % z->node->n_loops], &q);
}

void sleeper_found_nothing(struct sleeper *z, struct slice key, uint32_t takes,
                           uint64_t clock)
{
    if (z->state == SLEEPER_AWAKE) {
        assert(key.size <= sizeof z->key);
        memcpy(z->key, key.data, key.size);
        z->await = (struct await){.kind = AWAIT_ELEMENTS, .since = clock,
                                  .key = slice_of(z->key, key.size),
                                  .type = LAYOUT_TYPE_LIST};
        z->node = NULL;
    }
    z->await.takes = takes;
    z->state = SLEEPER_UNASKED;
}

void sleeper_ask(struct sleeper *z)
{
    if (z->state != SLEEPER_UNASKED)
        return;
    if (!z->node) {
        z->node = choose(z);
        z->await.id = rng_next(&z->rng);
    }
    if (!z->node || !is_reachable(z->of->c, z->node))
        return;
    z->state = SLEEPER_ASKED;
    z->leadership = leadership_of(z, z->node);
    send(z, &z->await, ++z->request,
         waits_are_bounded(&z->of->waits) || rng_below(&z->rng, 8)
             ? NEVER_MS
             : 1 + rng_below(&z->rng, SHORT_MS));
}

void sleeper_cancel(struct sleeper *z)
{
    struct await over = z->await;

    if (z->state == SLEEPER_AWAKE ||
        (z->state == SLEEPER_ASKED &&
         z->of->c->now < z->over_at + OVER_AGAIN_MS))
        return;
    if (z->state != SLEEPER_ASKED)
        z->state = SLEEPER_AWAKE;
    z->over_at = z->of->c->now;
    over.kind = AWAIT_OVER;
    if (z->node && is_reachable(z->of->c, z->node))
        send(z, &over, OVER_REQUEST, SHORT_MS);
}

bool sleepers_woken_together(const struct sleeper *a, const struct sleeper *b)
{
    return a->state == SLEEPER_WOKEN && b->state == SLEEPER_WOKEN &&
           a->version == b->version &&
           same_leadership(a->leadership, b->leadership);
}

bool sleeper_replied(struct sleeper *z, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;

    if ((uint32_t)e->reply.to.conn != z->place)
        return false;
    if (e->reply.to.id == OVER_REQUEST)
        return true;
    if (e->reply.to.id != z->request || z->answered == z->request)
        cluster_fail(z->of->c, "sleeper %u: wait %" PRIu64 " is answered "
                     "again, with %s", z->place, e->reply.to.id,
                     status_name(r->status));
    z->answered = z->request;
    z->state = r->status == STATUS_OK ? SLEEPER_WOKEN : SLEEPER_UNASKED;
    z->version = r->version;
    if (r->status == STATUS_OK)
        rows_saw(z->of, z->await.key, r->version, "a wake-up");
    if (!same_leadership(z->leadership, leadership_of(z, z->node)))
        z->leadership = (struct leadership){0};
    return true;
}

void sleeper_died(struct sleeper *z, const struct sim_node *n)
{
    if (z->node != n)
        return;
    z->node = NULL;
    if (z->state == SLEEPER_ASKED)
        z->state = SLEEPER_UNASKED;
}
