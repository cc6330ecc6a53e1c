/* recount.c - see recount.h. */
#include "node/core/order/recount.h"

#include "node/core/jobs/jobs.h"
#include "node/core/order/wait_slot.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/machine/calls/script/script_run.h"
#include "node/machine/txn/remote.h"

enum { TIGHT_MS = 1000, TIMEOUT_MS = 1000, AFTER_FAILURE_MS = 20, POLL_MS = 1 };

/* A request that is served here. */
struct question {
    struct origin from;
    uint32_t group, keyspace;
    uint64_t ticket; /* of the read that confirms the leadership; then 0 */
    uint64_t index;  /* applied when that read ended */
    instant deadline;
};

static void wake(struct shard *s, instant from, unsigned ms)
{
    shard_wake_by(&s->jobs->tenancy.next_recount, instant_add(from, MS(ms)));
}

/* ---- writes ---- */

void recount_lacked_room(struct shard *s, uint32_t keyspace)
{
    struct recount *c = tenancy_recount(s, keyspace);

    if (c)
        c->tight_until = c->lacks_until = instant_add(s->now, MS(TIGHT_MS));
}

void recount_round_ended(struct shard *s, uint32_t keyspace)
{
    struct recount *c = tenancy_recount(s, keyspace);

    if (c)
        c->round_ended = s->now;
}

bool recount_blocks(struct shard *s, const struct routed *q, instant arrived)
{
    struct recount *c = tenancy_recount(s, q->keyspace);
    const struct replica *r = c ? shard_find(s, q->group) : NULL;
    const enum op op = q->operation->op;
    const struct group_keyspace *g;

    if (!r || r->role != GROUP_LEADER || !operation_is_write(op) ||
        op == OP_DELETE)
        return false;
    g = keyspaces_find(&r->machine.keyspaces, q->keyspace);
    if (g && (g->wanted_keys || g->wanted_bytes ||
              (g->evict && evictor_refusals(s, r->group, g->id))))
        recount_lacked_room(s, q->keyspace);
    if (q->operation->flags & OPERATION_ANY_GROUP)
        arrived.ms = MAX_OF(arrived.ms, c->round_ended.ms);
    if (recount_is_tight(c, s->now)) {
        if (c->began.ms <= arrived.ms) {
            c->due = true;
            wake(s, arrived, 1);
        }
        if (!c->failed)
            return c->confirmed.ms <= arrived.ms;
    }
    c->passed = s->now;
    return false;
}

void recount_limit_pass(struct shard *s, const struct replica *r,
                        struct script_run *run, instant arrived)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, run->keyspace);
    struct recount *c = tenancy_recount(s, run->keyspace);
    struct amount room = {INT64_MAX, INT64_MAX};
    bool confirmed;

    run->quota_keys = k ? k->keys_max : 0;
    run->quota_bytes = k ? k->bytes_max : 0;
    if (!c)
        return;
    tenancy_update_quotas(s, k);
    confirmed = !c->failed && c->confirmed.ms > arrived.ms &&
                CONTAINER_OF(c, struct quota, recount)->slots == SLOT_COUNT;
    tenancy_whole_room(s, r, run->keyspace, &room.keys, &room.bytes);
    for (unsigned i = 0; i < remote_groups(run->remote); i++) {
        struct remote_group *g = remote_group(run->remote, i);
        g->may_find_room = !confirmed && !k->evict;
        if (confirmed || (c->failed && !k->evict)) {
            g->grant.keys_left = room.keys;
            g->grant.bytes_left = room.bytes;
        }
    }
}

/* ---- asking ---- */

static void begin(struct shard *s, uint32_t keyspace, struct recount *c,
                  struct effects *fx)
{
    static const struct session none;
    const uint8_t tightens = !instant_reached(s->now, c->lacks_until);

    c->began = s->now;
    c->due = c->incomplete = false;
    c->waiting = s->map->n_groups - 1;
    for (unsigned i = 1; i < s->map->n_groups; i++) {
        const uint32_t group = s->map->groups[i].id;
        const struct operation o = {.op = OP_LOCK, .argument = group,
                                    .value = slice_of(&tightens, 1)};
        const struct routed q = {
            .from = {.conn = ORIGIN_SELF, .tag = RECEIVER_RECOUNT,
                     .id = s->now.ms << 32 | keyspace},
            .keyspace = keyspace, .operation = &o, .session = &none,
            .group = group, .deadline = instant_add(s->now, MS(TIMEOUT_MS))};
        requests_again(s, &q, fx);
    }
}

static void on_usage(struct shard *s, uint64_t id, const struct reply *r)
{
    const bool heard = r->status == STATUS_OK && tenancy_on_use(s, r->value);
    struct quota *q = quotas_find(&s->jobs->tenancy.quotas, (uint32_t)id);
    struct recount *c = q ? &q->recount : NULL;

    if (!c || !c->waiting || (uint32_t)c->began.ms != id >> 32)
        return;
    c->incomplete |= !heard;
    if (--c->waiting)
        return;
    c->failed = c->incomplete;
    if (!c->failed)
        c->confirmed = c->began;
    wake(s, s->now, 0);
    wait_slot_wake(s);
}

/* ---- answering ---- */

bool recount_serve(struct shard *s, struct replica *r, const struct routed *q,
                   struct effects *fx)
{
    struct tenancy *t = &s->jobs->tenancy;
    const struct question x = {q->from, r->group, q->keyspace, ++t->tickets, 0,
                               q->deadline};
    const struct request read = {
        .from = {.conn = ORIGIN_SELF, .id = x.ticket, .tag = RECEIVER_RECOUNT},
        .deadline = q->deadline};
    struct recount *c = tenancy_recount(s, q->keyspace);

    if (c && q->operation->value.data[0])
        c->tight_until = instant_add(s->now, MS(TIGHT_MS));
    buf_append(&t->questions, &x, sizeof x);
    (void)readpath_confirm(s, r, &read, false, fx); /* it always replies */
    return true;
}

/* A round that still holds locks here may have answered its clients. */
static bool is_settled(const struct replica *r, const struct question *x)
{
    for (enum txn_lane lane = TXN_LANE_QUICK; lane <= TXN_LANE_SLOW; lane++) {
        const struct lock *k = locks_held(&r->machine.locks, x->keyspace, lane);
        if (k && k->began <= x->index)
            return false;
    }
    return true;
}

/* Returns false if `x` must wait. */
static bool answer(struct shard *s, const struct question *x,
                   struct effects *fx)
{
    const struct replica *r = shard_find(s, x->group);
    struct buf use = {0};

    if (!r || r->role != GROUP_LEADER || instant_reached(s->now, x->deadline)) {
        replies_refuse(s, x->from, OP_LOCK, x->group, STATUS_UNAVAILABLE, fx);
        return true;
    }
    if (!is_settled(r, x)) {
        wake(s, s->now, POLL_MS);
        return false;
    }
    tenancy_encode_use(s, r, x->keyspace, &use);
    replies_send(s, x->from, OP_LOCK,
                 &(struct reply){.has_value = true, .value = buf_slice(&use)},
                 fx);
    buf_release(&use);
    return true;
}

void recount_on_reply(struct shard *s, struct origin to, enum op op,
                      const struct reply *r, struct effects *fx UNUSED)
{
    struct buf *all = &s->jobs->tenancy.questions;
    struct question *x = (void *)all->data;

    if (op == OP_LOCK) {
        on_usage(s, to.id, r);
        return;
    }
    for (size_t n = all->size / sizeof *x; n; n--, x++) {
        if (x->ticket != to.id)
            continue;
        x->ticket = 0;
        if (r->status == STATUS_OK)
            x->index = shard_find(s, x->group)->applied;
        else
            x->deadline = s->now;
    }
    wake(s, s->now, 0);
}

void recount_turn(struct shard *s, struct effects *fx)
{
    struct tenancy *t = &s->jobs->tenancy;
    struct question *v = (void *)t->questions.data;
    size_t kept = 0;

    if (!instant_reached(s->now, t->next_recount))
        return;
    t->next_recount = INSTANT_NEVER;
    for (size_t i = 0; i < t->questions.size / sizeof *v; i++)
        if (v[i].ticket || !answer(s, &v[i], fx))
            v[kept++] = v[i];
    t->questions.size = kept * sizeof *v;
    for (unsigned i = 0; i < t->quotas.n; i++) {
        struct recount *c = &t->quotas.v[i].recount;
        const unsigned pause = c->failed ? AFTER_FAILURE_MS : 1;
        if (!c->due || c->waiting)
            continue;
        if (instant_since(s->now, c->began).ms < pause)
            wake(s, c->began, pause);
        else
            begin(s, t->quotas.v[i].keyspace, c, fx);
    }
}
