/* users.c - see users.h. The counter is stored as a token's expiry time. */
#include "tests/sim/clients/users.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/auth/access_change.h"

enum { PATIENCE_MS = 2000, QUIET_MS = 4000, COUNT_MAX = 1 << 16 };

/* A connection id that no simulated client uses. */
#define USERS_CONN (UINT64_C(1) << 32 | 61)

struct sim_users {
    struct rng rng;
    uint64_t quiet_until;
    uint64_t asked, acknowledged;
    uint64_t last;                 /* epoch of the last acknowledged change */
    uint64_t epoch_of[COUNT_MAX];  /* by counter value; 0: not seen yet */
};

static uint64_t count_in(struct cluster *c, struct slice document)
{
    struct access a;
    uint64_t count;

    if (access_decode(document, &a, NULL) != STATUS_OK)
        cluster_fail(c, "a node has users that cannot be read");
    count = a.n_users ? a.users[0].secrets[0].expires : 0;
    access_release(&a);
    return count;
}

static void seen(struct cluster *c, uint64_t count, uint64_t epoch)
{
    uint64_t *known = &c->users->epoch_of[count];

    if (*known && *known != epoch)
        cluster_fail(c, "change %" PRIu64 " of the users has the epochs %"
                     PRIu64 " and %" PRIu64, count, *known, epoch);
    *known = epoch;
}

static void ask(struct cluster *c, struct sim_node *n)
{
    static const uint8_t digest[ACCESS_DIGEST_BYTES];
    struct slice document = shard_access(n->loops[0].shard);
    uint64_t count = count_in(c, document) + 1;
    const struct access_user u = {
        .name = slice_str("anna"), .n_roles = 1, .roles = {slice_str("admin")},
        .n_secrets = 1,
        .secrets = {{SECRET_TOKEN, count, slice_str("count"),
                     slice_of(digest, sizeof digest)}}};
    struct request q = {
        .from = {.conn = USERS_CONN, .id = ++c->users->asked << 16 | count},
        .operation = {.op = OP_ACCESS, .key = slice_str("-")},
        .deadline = instant_add(cluster_clock(c, n), MS(PATIENCE_MS))};
    struct access_change change = {.kind = ACCESS_USER_PUT,
                                   .epoch = access_epoch(document)};
    struct buf body = {0}, value = {0};

    access_user_encode(&u, &body);
    change.body = buf_slice(&body);
    access_change_encode(&change, &value);
    q.operation.value = buf_slice(&value);
    if (count < COUNT_MAX)
        loop_request(c, &n->loops[0], &q);
    buf_release(&body);
    buf_release(&value);
}

static void tick(struct cluster *c, struct sim_loop *none UNUSED,
                 void *arg UNUSED, bool dropped)
{
    struct sim_users *u = c->users;
    struct sim_node *n;

    if (dropped)
        return;
    cluster_later(c, NULL, 1 + rng_below(&u->rng, 2 * c->o.users_ms), tick,
                  NULL);
    n = &c->nodes[rng_below(&u->rng, c->o.nodes)];
    /* A loading standby's users will be replaced by the primary's. */
    if (c->now >= u->quiet_until && n->up && !cluster_is_out(n) &&
        n->paused_until <= c->now && !n->map->restoring)
        ask(c, n);
}

void users_begin(struct cluster *c)
{
    c->users = xcalloc(1, sizeof *c->users);
    rng_init(&c->users->rng, c->o.seed * 0xd1342543de82ef95u + 52);
    cluster_later(c, NULL, c->o.users_ms, tick, NULL);
}

void users_end(struct cluster *c)
{
    free(c->users);
    c->users = NULL;
}

bool users_replied(struct cluster *c, const struct effect *e)
{
    struct sim_users *u = c->users;

    if (!u || e->reply.to.conn != USERS_CONN)
        return false;
    if (e->reply.reply.status != STATUS_OK)
        return true;
    seen(c, e->reply.to.id % COUNT_MAX, e->reply.reply.version);
    u->acknowledged++;
    u->last = MAX_OF(u->last, e->reply.reply.version);
    return true;
}

void users_save(struct cluster *c, struct sim_loop *l)
{
    struct slice document = shard_access(l->shard);
    struct sim_node *n = l->node;
    uint64_t epoch = access_epoch(document);

    if (epoch < access_epoch(buf_slice(&n->access)) ||
        epoch > shard_map(l->shard)->epoch)
        cluster_fail(c, "node %u takes users of epoch %" PRIu64 ": older than "
                     "it had, or younger than its map", n->id, epoch);
    if (c->users)
        seen(c, count_in(c, document), epoch);
    buf_clear(&n->access);
    buf_append(&n->access, document.data, document.size);
}

const char *users_waits(struct cluster *c)
{
    if (!c->users)
        return NULL;
    c->users->quiet_until = c->now + QUIET_MS;
    for (unsigned i = 0; i < c->o.nodes; i++) {
        const struct sim_node *n = &c->nodes[i];
        uint64_t epoch = access_epoch(buf_slice(&n->access));
        if (n->up && !cluster_is_out(n) &&
            (epoch < c->users->last || epoch < n->map->access_epoch))
            return "every node has the last change of the users";
    }
    return NULL;
}

uint64_t users_changes(const struct cluster *c)
{
    return c->users ? c->users->acknowledged : 0;
}
