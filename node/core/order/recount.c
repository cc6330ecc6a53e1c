/* recount.c - see recount.h. */
#include "node/core/order/recount.h"

#include "node/core/jobs/jobs.h"
#include "node/core/order/wait_slot.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/machine/calls/script/script_run.h"
#include "node/machine/txn/remote.h"
#include "proto/base/planted.h"

enum {
    TIGHT_MS = 1000,
    TIMEOUT_MS = 1000,
    AFTER_FAILURE_MS = 20,
    POLL_MS = 1,
    KEEP_MS = 500, /* for a postponed transaction's next round to end */
};
enum { TIGHTENS = 1, OF_RESERVE = 2 }; /* a request's flags */

/* A request that is served here. */
struct question {
    struct origin from;
    uint32_t group, keyspace;
    uint64_t read;   /* the ID of that which confirms the leadership; then 0 */
    uint64_t index;  /* applied when that read ended */
    instant deadline;
    uint8_t flags;
    uint64_t ticket;
};

static void wake(struct shard *s, instant from, unsigned ms)
{
    shard_wake_by(&s->jobs->tenancy.next_recount, instant_add(from, MS(ms)));
}

static struct amount limit_of(const struct map_keyspace *k)
{
    return (struct amount){k->keys_max, k->bytes_max};
}

static bool leads(const struct replica *r)
{
    return r && r->group && r->raft && r->role == GROUP_LEADER;
}

static struct group_keyspace *told_of(const struct replica *r, uint32_t id)
{
    return keyspaces_find(&r->jobs->told, id);
}

static struct amount unused_of(const struct replica *r, uint32_t id)
{
    return keyspaces_unused(keyspaces_find(&r->machine.keyspaces, id));
}

static struct amount reserve_of(const struct replica *r, uint32_t id)
{
    return told_of(r, id) ? told_of(r, id)->reserve : (struct amount){0};
}

/* A standby or a restore adds data beside the shares. */
static bool takes_writes(const struct shard *s)
{
    return s->map->role.kind == CLUSTER_PRIMARY && !s->map->restoring;
}

/* A group without slots may be missing from the map of another's recount. */
static bool may_reserve(const struct shard *s, const struct replica *r,
                        const struct map_keyspace *k)
{
    static const uint8_t none[SLOT_TABLE_BYTES];

    return !k->evict && takes_writes(s) && !tenancy_is_counting(r, k) &&
           memcmp(r->slots, none, sizeof none);
}

/* Returns what all groups hold, by the reports. */
static struct amount held_of(const struct recount *c)
{
    const struct quota *q = CONTAINER_OF(c, struct quota, recount);

    return amount_plus((struct amount){q->keys, q->bytes}, q->room);
}

/* Asks for a recount if the reports promise more than twice `room`. Returns
 * true if that is used up. */
static bool look_ahead(struct shard *s, const struct replica *r,
                       const struct map_keyspace *k, struct amount room)
{
    struct recount *c = tenancy_recount(s, k->id);
    const struct amount more = quota_ahead(
        room, amount_less(limit_of(k), held_of(c)), 2 * (s->map->n_groups - 1));

    if (amount_is_zero(more) || !may_reserve(s, r, k))
        return false;
    if (!c->ticket && !c->unapplied) {
        c->due = true;
        wake(s, s->now, 1);
    }
    return (more.keys && !room.keys) || (more.bytes && !room.bytes);
}

/* ---- writes ---- */

void recount_lacked_room(struct shard *s, uint32_t keyspace)
{
    struct recount *c = tenancy_recount(s, keyspace);

    if (c)
        c->tight_until = instant_add(s->now, MS(TIGHT_MS));
}

bool recount_blocks(struct shard *s, const struct routed *q, instant arrived)
{
    struct recount *c = tenancy_recount(s, q->keyspace);
    const struct replica *r = c ? shard_find(s, q->group) : NULL;
    const bool is_round = q->operation->flags & OPERATION_ANY_GROUP;
    const enum op op = q->operation->op;
    const struct group_keyspace *g;

    if (!leads(r) || !operation_is_write(op) || op == OP_DELETE)
        return false;
    g = keyspaces_find(&r->machine.keyspaces, q->keyspace);
    if (g && (g->wanted_keys || g->wanted_bytes ||
              (g->evict && evictor_refusals(s, r->group, g->id))))
        recount_lacked_room(s, q->keyspace);
    if (is_round)
        arrived.ms = MAX_OF(arrived.ms, c->round_ended.ms);
    if (recount_is_tight(c, s->now) ||
        look_ahead(s, r, map_keyspace_find(s->map, q->keyspace),
                   is_round ? reserve_of(r, q->keyspace)
                            : keyspaces_unused(g))) {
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

/* ---- rounds ---- */

/* Returns `a`, but no bound in a measure that has no limit. */
static struct amount bound(const struct script_run *run, struct amount a)
{
    return (struct amount){run->quota_keys ? a.keys : INT64_MAX,
                           run->quota_bytes ? a.bytes : INT64_MAX};
}

void recount_limit_pass(struct shard *s, const struct replica *r,
                        struct script_run *run, instant arrived)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, run->keyspace);
    const struct group_keyspace *told = told_of(r, run->keyspace);
    const struct recount *c = tenancy_recount(s, run->keyspace);
    struct amount left = {INT64_MAX, INT64_MAX};

    run->quota_keys = k ? k->keys_max : 0;
    run->quota_bytes = k ? k->bytes_max : 0;
    if (!c || amount_is_zero(limit_of(k)))
        return;
    run->room = (struct round_room){
        .reserve = bound(run, reserve_of(r, k->id)), .is_reserved = !k->evict,
        .is_exclusive = told && told->is_exclusive};
    if (c->failed || c->confirmed.ms <= MAX_OF(arrived.ms, c->round_ended.ms))
        return;
    if (k->evict)
        tenancy_room(s, r, k->id, &left.keys, &left.bytes);
    else
        left = bound(run, c->left);
    for (unsigned i = 0; i < remote_groups(run->remote); i++) {
        remote_group(run->remote, i)->grant.keys_left = left.keys;
        remote_group(run->remote, i)->grant.bytes_left = left.bytes;
    }
}

bool recount_charge(const struct replica *r, const struct script_run *run)
{
    struct group_keyspace *told = told_of(r, run->keyspace);
    const struct round_room *room = &run->room;
    struct amount cost;

    if (amount_is_zero(room->gross) && !room->refills)
        return true;
    if (!told || (room->refills && !told->is_exclusive))
        return false;
    cost = room->refills        ? told->reserve
           : told->is_exclusive ? room->net
                                : room->gross;
    if (amount_exceeds(cost, bound(run, told->reserve)))
        return false;
    if (!PLANTED(ROUND_IS_FREE))
        told->reserve = amount_less(told->reserve, cost);
    return true;
}

void recount_round_ended(struct shard *s, uint32_t keyspace,
                         const struct script_run *run)
{
    struct recount *c = tenancy_recount(s, keyspace);

    if (!c)
        return;
    c->round_ended = s->now;
    c->kept_until = instant_min(c->kept_until, instant_add(s->now, MS(1)));
    if (run->room.lacks) {
        c->round_needs = run->room.needs;
        c->round_waits = c->due = true;
        recount_lacked_room(s, keyspace);
    }
    wake(s, s->now, 1);
}

/* ---- dividing what a recount has found ---- */

/* Returns the leader's record if the group may gain from the running recount.
 * Under another leader, it could have answered an earlier one. */
static struct group_keyspace *claim_of(const struct shard *s,
                                       const struct replica *r,
                                       const struct map_keyspace *k)
{
    struct group_keyspace *told = leads(r) ? told_of(r, k->id) : NULL;

    return told && told->recount == tenancy_recount(s, k->id)->began.ms &&
                   told->changed == k->changed
               ? told
               : NULL;
}

/* Returns what the group's share lacks for the writes that got BUSY. */
static struct amount share_lack(const struct recount *c,
                                const struct replica *r, uint32_t keyspace)
{
    const struct group_keyspace *g =
        keyspaces_find(&r->machine.keyspaces, keyspace);

    if (!g)
        return (struct amount){0};
    return quota_lack(
        keyspaces_unused(g),
        amount_less((struct amount){g->wanted_keys, g->wanted_bytes},
                    (struct amount){g->keys, g->bytes}),
        c->left);
}

static struct amount reserve_lack(const struct recount *c,
                                  const struct replica *r, uint32_t keyspace)
{
    return c->round_waits && slots_own(r->slots, round_slot(keyspace))
               ? quota_lack(reserve_of(r, keyspace), c->round_needs, c->left)
               : (struct amount){0};
}

struct pool {
    struct amount free;  /* held by nobody */
    struct amount spare; /* ... and lacked by nobody here */
    unsigned parts;
};

static struct amount take(struct pool *p, struct amount room,
                          struct amount lack)
{
    const struct amount ahead = quota_ahead(room, p->spare, p->parts);
    const struct amount all = amount_plus(lack, ahead);
    const struct amount more = amount_less(all, amount_less(all, p->free));

    p->spare = amount_less(p->spare, ahead);
    p->free = amount_less(p->free, more);
    return more;
}

static void raise_group(struct shard *s, struct replica *r,
                        const struct map_keyspace *k, struct pool *p,
                        struct effects *fx)
{
    struct recount *c = tenancy_recount(s, k->id);
    struct group_keyspace *told = told_of(r, k->id);
    const struct group_keyspace *g =
        keyspaces_find(&r->machine.keyspaces, k->id);
    const struct amount room = keyspaces_unused(g);
    const bool refuses = recount_covers_all(c) && recount_is_tight(c, s->now);
    struct amount more = {0}, most = limit_of(k);
    struct amount lack = share_lack(c, r, k->id);

    if (refuses)
        most = amount_less(most, amount_less(c->sum.used, told->reported));
    /* A write that waits may need a key, and not have said so yet. */
    if (recount_is_tight(c, s->now) && !room.keys && p->spare.keys) {
        p->spare.keys--;
        lack.keys++;
    }
    if (may_reserve(s, r, k))
        more = take(p, room, lack);
    /* Even with no room added, a share may have to rise to the usage. */
    more.keys += more.keys || (refuses && g && g->wanted_keys);
    more.bytes += more.bytes || (refuses && g && g->wanted_bytes);
    if (takes_writes(s) && slots_own(r->slots, round_slot(k->id))) {
        told->reserve = amount_plus(
            told->reserve, take(p, told->reserve, reserve_lack(c, r, k->id)));
        told->is_exclusive = true;
    }
    if ((!amount_is_zero(more) || most.keys != told->keys_most ||
         most.bytes != told->bytes_most) &&
        !tenancy_reserve(s, r, k, more, most, false, fx))
        tenancy_tell_again(r);
}

/* Ends a complete recount. Returns false if it must tighten first. */
static bool divide(struct shard *s, const struct map_keyspace *k,
                   struct recount *c, struct effects *fx)
{
    struct pool p = {.parts = 2 * (s->map->n_groups - 1)};
    struct amount lack = {0};

    c->left = amount_less(limit_of(k), c->sum.used);
    p.free = amount_less(c->left, c->sum.room);
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (claim_of(s, s->replicas[i], k))
            lack = amount_plus(
                lack, amount_plus(share_lack(c, s->replicas[i], k->id),
                                  reserve_lack(c, s->replicas[i], k->id)));
    if (amount_exceeds(lack, p.free) && !c->tightens) {
        c->tightens = true;
        return false;
    }
    p.spare = amount_less(p.free, lack);
    c->confirmed = c->began;
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (claim_of(s, s->replicas[i], k))
            raise_group(s, s->replicas[i], k, &p, fx);
    c->kept_until = instant_add(s->now, MS(1));
    if (c->round_waits && c->began.ms > c->round_ended.ms) {
        c->round_waits = false;
        c->kept_until = instant_add(s->now, MS(KEEP_MS));
    }
    return true;
}

/* ---- asking ---- */

static void ask(struct shard *s, uint32_t keyspace, const struct recount *c,
                uint32_t group, struct effects *fx)
{
    static const struct session none;
    uint8_t value[RECOUNT_REQUEST_BYTES] = {(c->tightens ? TIGHTENS : 0) |
                                            (c->asks_all ? 0 : OF_RESERVE)};
    const struct operation o = {.op = OP_LOCK, .argument = group,
                                .value = slice_of(value, sizeof value)};
    const struct routed q = {
        .from = {.conn = ORIGIN_SELF, .tag = RECEIVER_RECOUNT,
                 .id = c->began.ms << 32 | keyspace},
        .keyspace = keyspace, .operation = &o, .session = &none,
        .group = group, .deadline = instant_add(c->began, MS(TIMEOUT_MS))};

    put_u64(value + 1, c->ticket);
    requests_again(s, &q, fx);
}

static void begin(struct shard *s, const struct map_keyspace *k,
                  struct recount *c, struct effects *fx)
{
    const uint64_t clock = c->ticket ? c->ticket >> 32 : ++c->clock;

    c->began = s->now;
    c->sum = (struct holding){0};
    c->due = c->is_spoiled = c->asks_all = false;
    c->ticket = clock << 32 | UINT32_MAX;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        if (!leads(r) || k->evict || tenancy_tell(s, r, k, fx) ||
            !told_of(r, k->id))
            continue;
        told_of(r, k->id)->recount = c->began.ms;
        c->ticket = clock << 32 | r->group; /* breaks ties */
    }
    c->waiting = !k->evict;
    if (c->waiting)
        ask(s, k->id, c, slot_hints_group(s, round_slot(k->id)), fx);
}

static void end(struct shard *s, struct recount *c, bool failed)
{
    c->failed = failed;
    c->ticket = c->waiting = 0;
    c->tightens = false;
    wait_slot_wake(s);
}

static void on_answer(struct shard *s, struct recount *c, const struct reply *r)
{
    struct reader in = reader_of(r->value);

    c->sum.used.keys += reader_u64(&in);
    c->sum.used.bytes += reader_u64(&in);
    c->sum.room.keys += reader_u64(&in);
    c->sum.room.bytes += reader_u64(&in);
    c->sum.slots += reader_u64(&in);
    if (r->status != STATUS_OK || in.failed)
        end(s, c, true);
    else
        c->waiting--;
    if (r->status == STATUS_OK) /* last, as it may move `c` */
        (void)tenancy_on_use(s, slice_of(in.at, reader_left(&in)));
}

/* Takes the next step of a recount that has all replies, or begins one. */
static void advance(struct shard *s, const struct map_keyspace *k,
                    struct recount *c, struct effects *fx)
{
    const instant next =
        instant_add(c->began, MS(c->failed ? AFTER_FAILURE_MS : 1));

    if (c->ticket && !c->asks_all) {
        c->asks_all = true;
        c->waiting = s->map->n_groups - 1;
        for (unsigned i = 1; c->ticket && i < s->map->n_groups; i++)
            ask(s, k->id, c, s->map->groups[i].id, fx);
    } else if (c->ticket && k->evict) {
        c->confirmed = c->began;
        end(s, c, false);
    } else if (c->ticket && !c->is_spoiled) {
        c->failed = c->sum.slots != tenancy_checksum(NULL);
        c->is_spoiled = !c->failed && !divide(s, k, c, fx);
        if (!c->is_spoiled)
            end(s, c, c->failed);
    } else if (!c->ticket && !c->due) {
        return;
    } else if (s->now.ms < MAX_OF(next.ms, c->kept_until.ms)) {
        wake(s, (instant){MAX_OF(next.ms, c->kept_until.ms)}, 0);
        return;
    } else {
        begin(s, k, c, fx);
    }
    wake(s, s->now, 0);
}

/* Keeps idle groups supplied, as none gains room while another is down. Takes
 * back room that was given before all data was counted. */
static void review(struct shard *s, const struct map_keyspace *k,
                   const struct recount *c, struct effects *fx)
{
    const struct amount over = amount_less(held_of(c), limit_of(k));
    const bool drops_keys = k->keys_max && (over.keys || !takes_writes(s));
    const bool drops_bytes = k->bytes_max && (over.bytes || !takes_writes(s));

    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        struct amount room;
        if (!leads(r))
            continue;
        room = amount_plus(unused_of(r, k->id), reserve_of(r, k->id));
        if (PLANTED(ANY_ROOM_DROPPED))
            room.keys += room.bytes;
        look_ahead(s, r, k, unused_of(r, k->id));
        if (slots_own(r->slots, round_slot(k->id)))
            look_ahead(s, r, k, reserve_of(r, k->id));
        if (!c->unapplied &&
            ((drops_keys && room.keys) || (drops_bytes && room.bytes)))
            tenancy_reserve(s, r, k, (struct amount){0}, limit_of(k), true, fx);
    }
}

/* ---- answering ---- */

bool recount_serve(struct shard *s, struct replica *r, const struct routed *q,
                   struct effects *fx)
{
    struct tenancy *t = &s->jobs->tenancy;
    const uint8_t *value = q->operation->value.data;
    const struct question x = {q->from, r->group, q->keyspace, ++t->tickets, 0,
                               q->deadline, value[0], get_u64(value + 1)};
    const struct request read = {
        .from = {.conn = ORIGIN_SELF, .id = x.read, .tag = RECEIVER_RECOUNT},
        .deadline = q->deadline};
    struct recount *c = tenancy_recount(s, q->keyspace);

    if (c)
        c->clock = MAX_OF(c->clock, x.ticket >> 32);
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

static bool is_own(const struct recount *c, const struct question *x)
{
    return x->from.conn == ORIGIN_SELF && x->ticket == c->ticket &&
           x->from.id >> 32 == (uint32_t)c->began.ms;
}

/* Does to the holdings what answering `x` requires. Returns false if it must
 * wait. */
static bool yield(struct shard *s, struct replica *r, struct question *x,
                  struct effects *fx)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, x->keyspace);
    struct recount *c = tenancy_recount(s, x->keyspace);
    struct group_keyspace *told = told_of(r, x->keyspace);

    if (!c || k->evict)
        return true;
    if (c->unapplied || !instant_reached(s->now, c->kept_until) ||
        (c->ticket && c->ticket < x->ticket && !PLANTED(RECOUNTS_OVERLAP)))
        return false;
    if (x->flags == TIGHTENS && !amount_is_zero(unused_of(r, k->id))) {
        if (tenancy_reserve(s, r, k, (struct amount){0}, limit_of(k), true, fx))
            x->flags = 0;
        return false;
    }
    if (told && x->flags & OF_RESERVE) {
        told->is_exclusive = false;
        if (x->flags & TIGHTENS)
            told->reserve = (struct amount){0};
    }
    c->is_spoiled |= !is_own(c, x) && !PLANTED(RECOUNTS_OVERLAP);
    return true;
}

/* Returns false if `x` must wait. */
static bool answer(struct shard *s, struct question *x, struct effects *fx)
{
    struct replica *r = shard_find(s, x->group);
    const struct recount *c = tenancy_recount(s, x->keyspace);
    const bool of_reserve = x->flags & OF_RESERVE;
    struct buf use = {0}, out = {0};
    struct holding t;

    if (!leads(r) || instant_reached(s->now, x->deadline) ||
        (of_reserve && !slots_own(r->slots, round_slot(x->keyspace)))) {
        replies_refuse(s, x->from, OP_LOCK, x->group, STATUS_UNAVAILABLE, fx);
        return true;
    }
    if ((!of_reserve && !is_settled(r, x)) || !yield(s, r, x, fx)) {
        wake(s, s->now, POLL_MS);
        return false;
    }
    t = tenancy_holding(s, r, x->keyspace, &use);
    if (of_reserve)
        t = (struct holding){.room = reserve_of(r, x->keyspace)};
    else if (c && is_own(c, x) && told_of(r, x->keyspace))
        told_of(r, x->keyspace)->reported = t.used;
    buf_u64(&out, t.used.keys);
    buf_u64(&out, t.used.bytes);
    buf_u64(&out, t.room.keys);
    buf_u64(&out, t.room.bytes);
    buf_u64(&out, t.slots);
    buf_append(&out, use.data, use.size);
    replies_send(s, x->from, OP_LOCK,
                 &(struct reply){.has_value = true, .value = buf_slice(&out)},
                 fx);
    buf_release(&use);
    buf_release(&out);
    return true;
}

void recount_on_reply(struct shard *s, struct origin to, enum op op,
                      const struct reply *r, struct effects *fx UNUSED)
{
    struct tenancy *t = &s->jobs->tenancy;
    struct question *x = (void *)t->questions.data;
    struct quota *q = quotas_find(
        &t->quotas, (uint32_t)(op == OP_KEYSPACE ? to.id >> 32 : to.id));

    wake(s, s->now, 0);
    if (op == OP_KEYSPACE && q && q->recount.unapplied)
        q->recount.unapplied--;
    if (op == OP_LOCK && q && q->recount.waiting &&
        (uint32_t)q->recount.began.ms == to.id >> 32)
        on_answer(s, &q->recount, r);
    if (op == OP_KEYSPACE || op == OP_LOCK)
        return;
    for (size_t n = t->questions.size / sizeof *x; n; n--, x++) {
        if (x->read != to.id)
            continue;
        x->read = 0;
        if (r->status == STATUS_OK)
            x->index = shard_find(s, x->group)->applied;
        else
            x->deadline = s->now;
    }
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
        if (v[i].read || !answer(s, &v[i], fx))
            v[kept++] = v[i];
    t->questions.size = kept * sizeof *v;
    for (unsigned i = 0; i < t->quotas.n; i++) {
        struct recount *c = &t->quotas.v[i].recount;
        const struct map_keyspace *k;
        if (!t->review && (c->waiting || (!c->ticket && !c->due)))
            continue;
        k = map_keyspace_find(s->map, t->quotas.v[i].keyspace);
        if (!k || !tenancy_recount(s, k->id)) {
            c->ticket = c->waiting = c->due = false;
            continue;
        }
        if (t->review && !k->evict)
            review(s, k, c, fx);
        if (!c->waiting)
            advance(s, k, c, fx);
    }
    t->review = false;
}
