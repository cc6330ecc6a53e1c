/* redirect.c - see redirect.h. */
#include "node/front/redis/pipeline/redirect.h"

#include <stdio.h>

#include "node/core/peer/detector.h"
#include "node/front/redis/admin/share.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/multi.h"
#include "proto/slot.h"
#include "proto/slot_set.h"

struct redis_redirects {
    struct slot_set slots; /* that got MOVED */
    instant hold_until;
    unsigned misrouted;    /* commands since a slot was last added */
    char error[sizeof "MOVED 16383 :65535" + ADDRESS_MAX];
};

/* The slots of a command's keys. */
struct key_slots {
    const struct redis_args *a;
    const struct redis_redirects *redirects;
    uint16_t slot;
    bool any, several, redirected;
};

static bool add_key(void *arg, uint32_t place, unsigned use UNUSED)
{
    struct key_slots *k = arg;
    uint16_t slot = slot_of(redis_arg(k->a, place));

    k->several |= k->any && slot != k->slot;
    k->redirected |= k->redirects && slot_set_has(&k->redirects->slots, slot);
    k->any = true;
    k->slot = slot;
    return true;
}

static struct key_slots slots_of(const struct redis_client *c,
                                 const struct redis_command *what,
                                 const struct redis_args *a)
{
    struct key_slots k = {.a = a, .redirects = c->redirects};

    /* The slot map describes only database 0. */
    if (!c->database && c->door->l->shard && !(what->flags & REDIS_PUBSUB))
        redis_each_key(what, a, &c->door->words, add_key, &k);
    return k;
}

bool redis_redirect_covers(const struct redis_client *c,
                           const struct redis_command *what,
                           const struct redis_args *a)
{
    return c->redirects && slots_of(c, what, a).redirected;
}

/* Returns false unless a client of `slot` is better off at another node. */
static bool find_target(const struct redis_client *c,
                        const struct redis_command *what, uint16_t slot,
                        struct address *out)
{
    const struct loop *l = c->door->l;
    uint32_t node = redis_share_settled_leader(c->door, slot);
    const struct map_node *m;
    char error[ADDRESS_ERROR_SIZE];

    if (!node || node == l->node->id ||
        redis_share_serves_as_replica(c, what, slot))
        return false;
    m = map_node_find(shard_map(l->shard), node);
    /* Nodes behind one load balancer may advertise the same address. */
    return m && m->state == NODE_SERVING && m->redis_cluster_address[0] &&
           strcmp(m->redis_cluster_address,
                  l->node->o.redis_cluster_advertise) != 0 &&
           !detector_suspects_node(l->shard, node) &&
           address_parse(slice_str(m->redis_cluster_address), 0, out, error) ==
               STATUS_OK;
}

/* Returns true if the client would miss MOVED, or lose its watches by it. */
static bool must_stay(const struct redis_client *c,
                      const struct redis_command *what)
{
    return redis_is_muted(c) || what->start == redis_watch ||
           (c->multi && (c->multi->watches.n || c->multi->watches.broken));
}

/* Counts a misrouted command. Returns true if its slot is now redirected. */
static bool count_misrouted(struct redis_client *c, uint16_t slot)
{
    struct redis_redirects *r = c->redirects;
    bool alone = !c->count && c->ends == c->seen;

    if (!r)
        r = c->redirects = xcalloc(1, sizeof *r);
    if (!instant_reached(node_now(), r->hold_until) ||
        ++r->misrouted % REDIRECT_EVERY ||
        (!alone && r->misrouted < REDIRECT_OVERDUE))
        return false;
    r->misrouted = 0;
    slot_set_add(&r->slots, slot);
    return true;
}

/* Handles a command that uses a redirected slot. */
static bool redirect(struct redis_client *c, const struct redis_command *what,
                     const struct key_slots *k, const char **error)
{
    struct redis_redirects *r = c->redirects;
    bool holds = !instant_reached(node_now(), r->hold_until);
    bool queued = redis_multi_is_open(c);
    struct address to;
    bool has_target = find_target(c, what, k->slot, &to);

    if (c->count) {
        redis_stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    /* A transaction may be here for another slot, so only the hold stops it. */
    if (has_target && !k->several && !must_stay(c, what) &&
        (holds || !queued)) {
        snprintf(r->error, sizeof r->error, "MOVED %u %s:%u", k->slot, to.host,
                 to.port);
        *error = r->error;
        if (!queued)
            r->hold_until = instant_add(node_now(), MS(REDIRECT_HOLD_MS));
    } else if (holds) {
        redis_stall(c, REDIS_STALL_TICK);
        c->door->awaits_tick = true;
        return false;
    } else if (!has_target) {
        r->slots.bits[k->slot / 8] &= (uint8_t)~(1u << k->slot % 8);
    }
    return true;
}

bool redis_redirect_first(struct redis_client *c,
                          const struct redis_command *what,
                          const struct redis_args *a, const char **error)
{
    bool is_first = c->taken == c->burst_at;
    struct key_slots k;
    struct address to;

    /* The commands of a batch have been executed already. */
    if ((!is_first && !c->redirects) || c->pipeline.batch ||
        redis_multi_is_replying(c))
        return true;
    k = slots_of(c, what, a);
    if (is_first && k.any && !k.several && !k.redirected &&
        !redis_multi_is_open(c) && !must_stay(c, what) &&
        find_target(c, what, k.slot, &to))
        k.redirected = count_misrouted(c, k.slot);
    c->burst_at = UINT64_MAX; /* a stalled command counts once */
    return !k.redirected || redirect(c, what, &k, error);
}
