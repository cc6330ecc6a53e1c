/* readpath.c - reads from the door through a round to the store. */
#include "node/core/request/read/readpath.h"

#include <assert.h>
#include <stdlib.h>

#include "node/core/backup_barrier.h"
#include "node/core/history/archive_requests.h"
#include "node/core/jobs/reaper.h"
#include "node/core/jobs/users.h"
#include "node/core/order/wait_slot.h"
#include "node/core/peer/detector.h"
#include "node/core/peer/lease.h"
#include "node/core/replica/prefetch.h"
#include "node/core/request/blocked.h"
#include "node/core/request/read/overdue.h"
#include "node/core/request/read/page_position.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/request/read/snapshot_reads.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/standby/open_reads.h"
#include "node/core/txn/lane_locks.h"
#include "node/core/txn/participant.h"
#include "node/core/vitals.h"
#include "node/core/watch/watches.h"
#include "node/machine/calls/read_call.h"
#include "node/machine/flat_record.h"
#include "proto/base/invariant.h"
#include "proto/base/path_count.h"
#include "proto/base/planted.h"
#include "proto/call/lookups.h"
#include "proto/call/pieces.h"
#include "raft/group_lag.h"

static void scan_store(struct read *x, struct effects *fx)
{
    struct effect *e =
        effects_add(fx, x->view ? EFFECT_VIEW_SCAN : EFFECT_SCAN, x->group);

    e->scan.view = x->view;
    e->scan.token = (uint64_t)(uintptr_t)x;
    e->scan.keyspace = x->keyspace;
    e->scan.request = slice_of(x->key, x->key_size);
    e->scan.gone_ms = x->gone_ms;
    e->scan.due_ms = x->due_ms;
    e->scan.backup = x->backup;
    e->scan.archive = x->archive;
}

static void refuse(struct shard *s, struct read *x, enum status why,
                   struct effects *fx)
{
    replies_refuse(s, x->from, x->op, x->group, why, fx);
    backup_barrier_read_failed(s, x);
    s->scans -= x->backup || x->archive;
    read_free(&s->read_pool, x);
}

/* Returns true if `r` knows no live leader, or lags behind it. An idle group
 * has few heartbeats, so group_lags() alone would be true for it. */
static bool is_behind(const struct shard *s, const struct replica *r)
{
    if (!r || !r->raft || !r->leader)
        return true;
    return r->role != GROUP_LEADER &&
           (r->seen.commit > r->applied + VITALS_LAG_ENTRIES ||
            (r->seen.commit > r->applied && group_lags(r->raft)) ||
            detector_suspects(
                peers_with(s, replica_leader_node(s, r), r->group)));
}

static void answer(struct shard *s, const struct read *x, struct reply *reply,
                   struct effects *fx)
{
    reply->behind = x->stale && !x->view &&
                    peers_origin_is_local(s, x->from.conn) &&
                    is_behind(s, shard_find(s, x->group));
    replies_send(s, x->from, x->op, reply, fx);
}

/* Its slot is leaving: it is read where that arrives, if it keeps its order. */
static void follow(struct shard *s, struct read *x, struct effects *fx)
{
    static const struct session none;
    const struct operation o = read_operation(x);
    const struct routed q = {.from = x->from, .keyspace = x->keyspace,
                             .operation = &o, .session = &none,
                             .deadline = x->deadline, .slot = x->slot,
                             .group = x->group, .expires = x->expires};

    if (!x->stale && wait_slot_follow(s, &q))
        read_free(&s->read_pool, x);
    else
        refuse(s, x, STATUS_MOVED, fx);
}

/* Deadlines up to this one have passed. A stale read may reach a replica that
 * hears nothing: time goes on there, too. Any other read goes by the log, even
 * by one too full for a sweep: a later entry could bring the key back. */
static uint64_t expired_up_to(struct shard *s, const struct replica *r,
                              const struct read *x)
{
    if (x->view)
        return x->snapshot.clock;
    return x->stale ? timekeeper_reached(s, r) : r->applied_clock_ms;
}

static void read_store(struct read *x, struct effects *fx)
{
    struct effect *e = effects_add(fx, EFFECT_READ, x->group);

    e->read.token = (uint64_t)(uintptr_t)x;
    e->read.key = slice_of(x->key, x->key_size);
    e->read.from = x->from;
    e->read.want = x->meta ? LAYOUT_HEADS_BYTES : 0;
    e->read.look = x->op != OP_GET;
    e->read.keyspace = x->keyspace;
    e->read.view = x->view;
}

void readpath_ask_store(const struct replica *r, struct read *x,
                        struct effects *fx)
{
    /* A second attempt queues behind its connection's later reads, and could
     * see a newer value. Only a lane repeats those too (overdue.h). */
    INVARIANT(!x->term || x->in_lane);
    x->term = r->term;
    x->given = r->given;
    x->era = r->era;
    read_store(x, fx);
}

static void read_view(struct shard *s, struct replica *r, struct read *x,
                      struct effects *fx)
{
    const uint8_t *slots;
    enum status st = snapshot_reads_use(s, x, &slots);

    x->era = r->era;
    if (st != STATUS_OK)
        refuse(s, x, st, fx);
    else if (x->op != OP_SCAN)
        readpath_ask_store(r, x, fx);
    else if (!read_queue_defers_scan(s, x))
        scan_store(x, fx);
}

/* The group clock is that of a state which the store is not behind; and so is
 * whether the key's slot is the group's. */
void readpath_read(struct shard *s, struct replica *r, struct read *x,
                   struct effects *fx)
{
    x->clock_ms = r->applied_clock_ms;
    x->gone_ms = expired_up_to(s, r, x);
    if (x->snapshot.step == SNAPSHOT_USE) {
        read_view(s, r, x, fx);
        return;
    }
    if (!r->group) {
        const struct reply epoch = {.version = r->machine.map->epoch};
        replies_send(s, x->from, x->op, &epoch, fx);
        read_free(&s->read_pool, x);
        return;
    }
    if (x->archive) { /* sealed images depend on no lock or deadline */
        scan_store(x, fx);
        return;
    }
    if (keyspaces_is_purged(&r->machine.keyspaces, x->keyspace)) {
        refuse(s, x, replies_no_keyspace(s, x->from.conn, x->keyspace), fx);
        return;
    }
    if (overdue_before_read(s, r, x))
        return;
    if (participant_defers_read(r, x)) {
        shard_wake_by(&s->earliest, x->deadline);
        return;
    }
    if (x->op == OP_SCAN) {
        x->era = r->era;
        if (x->snapshot.step && snapshot_reads_answer(s, r, x, fx))
            return;
        if (x->backup || !read_queue_defers_scan(s, x))
            scan_store(x, fx);
        return;
    }
    if (!slots_own(r->slots, x->slot) && !PLANTED(READ_NOT_OWNED))
        follow(s, x, fx);
    else
        readpath_ask_store(r, x, fx);
}

/* Than when `x` was to be read: it may lack what that was confirmed for, or the
 * key's slot. */
static bool has_other_store(const struct replica *r, const struct read *x)
{
    return r->id != x->replica || r->era != x->era;
}

/* A read that outlasts its leader could see what the next leader still holds
 * back for a cut, because followers do not hold (SAFETY, Cuts). */
static bool evades_hold(const struct replica *r, const struct read *x)
{
    return r && r->role != GROUP_LEADER && r->machine.images.on && !x->stale;
}

bool readpath_is_crowded(const struct shard *s)
{
    return s->read_pool.out > s->read_pool.max / 2 ||
           s->forwards.count > s->forwards.max / 2;
}

bool readpath_has_lost_link(struct shard *s, struct origin from)
{
    const struct peer *p;

    if (!(from.conn & ORIGIN_PEER))
        return false;
    p = peers_of_origin(s, from.conn);
    return !p || !p->up[CHANNEL_BULK] || from.conn != peers_origin(p);
}

static bool is_given_up(const struct shard *s, const struct read *x)
{
    return x->expires && instant_reached(s->now, x->deadline);
}

/* A GET or a LOOK is checked when it is read. A scan has no such check, so it
 * repeats those of readpath_read(). */
bool readpath_resume(struct shard *s, struct read *x, struct effects *fx)
{
    struct replica *r = shard_find(s, x->group);

    if (!r || !r->raft || has_other_store(r, x) ||
        readpath_has_lost_link(s, x->from)) {
        refuse(s, x, STATUS_UNAVAILABLE, fx);
        return false;
    }
    if (is_given_up(s, x)) {
        refuse(s, x, STATUS_TIMEOUT, fx);
        return false;
    }
    if (x->op == OP_SCAN && !x->stale && r->role != GROUP_LEADER) {
        refuse(s, x, STATUS_NOT_LEADER, fx);
        return false;
    }
    if (x->op == OP_SCAN) {
        readpath_read(s, r, x, fx);
        return true;
    }
    read_store(x, fx);
    return true;
}

/* Returns OK unless later reads of the connection may have taken another route
 * while `x` was waiting for the store. It could then see a newer value than
 * they did, so its sender has to repeat them all. */
static enum status check_route(const struct replica *r, const struct read *x)
{
    if (x->stale || x->view)
        return STATUS_OK;
    if (r->role != GROUP_LEADER || r->term != x->term)
        return STATUS_NOT_LEADER;
    return r->given == x->given ? STATUS_OK : STATUS_MOVED;
}

/* A GET that cannot run now is refused. If it waited here instead, later reads
 * of its key would pass it. */
enum status shard_get(struct shard *s, uint64_t token)
{
    struct read *x = (struct read *)(uintptr_t)token;
    const struct replica *r = shard_find(s, x->group);
    enum status st;

    if (x->op != OP_GET || x->view)
        return STATUS_OK;
    if (!r || !r->raft || has_other_store(r, x))
        return STATUS_UNAVAILABLE;
    if ((st = check_route(r, x)) != STATUS_OK)
        return st;
    if (!participant_allows_get(r, x))
        return STATUS_BUSY;
    x->clock_ms = r->applied_clock_ms;
    x->gone_ms = expired_up_to(s, r, x);
    if (!x->stale)
        x->clock_ms = x->gone_ms = lane_locks_clock(r, x->keyspace, x->slot);
    return STATUS_OK;
}

/* A door may have held it back: clock and slots are those of the state that is
 * read, so that all its keys are of one moment. */
enum status shard_look(struct shard *s, uint64_t token, struct read_call *out)
{
    struct read *x = (struct read *)(uintptr_t)token;
    struct replica *r = shard_find(s, x->group);
    const struct move *move;
    enum status st;

    if (!r || has_other_store(r, x) || r->mode != REPLICA_SERVING ||
        evades_hold(r, x))
        return STATUS_UNAVAILABLE;
    if (keyspaces_is_purged(&r->machine.keyspaces, x->keyspace))
        return STATUS_NO_KEYSPACE;
    move = &r->machine.move;
    x->clock_ms = r->applied_clock_ms;
    *out = (struct read_call){
        .operation = read_operation(x),
        .keyspace = x->keyspace,
        .limit = s->map->value_limit,
        .clock_ms = expired_up_to(s, r, x),
        .due_ms = x->due_ms,
        .cut = open_reads_grant(r, s->map->level),
        .slots = r->slots,
        .frozen = move->phase == MOVE_FROZEN ? move->slots : NULL};
    if (x->op == OP_LOOK && !pieces_is_continuation(&out->operation) &&
        (st = check_route(r, x)) != STATUS_OK)
        return st;
    if (x->op == OP_LOOK &&
        (x->meta || read_call_reports_ttl(call_kind_of(&out->operation))))
        out->now_ms = shard_clock(s);
    if (x->op == OP_LOOK &&
        read_call_reports_idle(call_kind_of(&out->operation)))
        out->now_ms = shard_clock(s);
    if (!x->view)
        return participant_check_read(r, x, out);
    out->frozen = NULL;
    out->now_ms = 0;
    return snapshot_reads_use(s, x, &out->slots);
}

struct read *readpath_new(struct shard *s, const struct replica *r,
                          const struct request *q, uint32_t keyspace,
                          struct effects *fx)
{
    const struct operation *o = &q->operation;
    bool whole = o->op == OP_LOOK || o->op == OP_LOCK;
    bool backup = o->op == OP_BACKUP, archive = o->op == OP_ARCHIVE && r->group;
    bool scan = o->op == OP_SCAN || backup || archive, key = o->op == OP_GET;
    struct read *x = NULL;

    if (!(backup || archive) || s->scans < SCANS_MAX)
        x = read_new(&s->read_pool,
                     key     ? LAYOUT_DATA_PREFIX_BYTES + o->key.size
                     : whole ? operation_bytes(o)
                             : o->value.size);
    if (!x) {
        replies_refuse(s, q->from, o->op, r->group, STATUS_BUSY, fx);
        return NULL;
    }
    s->scans += backup || archive;
    if (key)
        layout_data_key(x->key, keyspace, o->key);
    else if (whole)
        operation_write(o, x->key);
    else if (o->value.size)
        memcpy(x->key, o->value.data, o->value.size);
    x->op = scan ? OP_SCAN : o->op;
    x->backup = backup;
    x->archive = archive;
    x->keyspace = keyspace;
    x->from = q->from;
    x->group = r->group;
    x->replica = r->id;
    x->meta = o->flags & OPERATION_META;
    x->stale = read_mode_of(o) == READ_STALE;
    x->absence = o->flags & OPERATION_ABSENCE;
    if (o->flags & OPERATION_SNAPSHOT)
        x->snapshot = snapshot_of(o);
    x->deadline = q->deadline;
    x->expires = q->expires;
    return x;
}

bool readpath_submit(struct shard *s, struct replica *r,
                     const struct request *q, uint32_t keyspace, uint16_t slot,
                     uint64_t after, bool confirmed, struct effects *fx)
{
    const struct operation *o = &q->operation;
    struct read *x = readpath_new(s, r, q, keyspace, fx);

    if (!x)
        return false;
    x->slot = slot;
    x->confirmed = confirmed;
    x->after =
        after > r->done_seq && !PLANTED(READ_OWN_WRITES) ? after : 0;
    if ((read_mode_of(o) == READ_STALE && o->op != OP_WATCH) ||
        (x->op == OP_SCAN && PLANTED(SCAN_UNCONFIRMED))) {
        apply_for_reader(s, r, fx);
        readpath_read(s, r, x, fx);
        return true;
    }
    shard_wake_by(&s->earliest, q->deadline);
    if (PLANTED(READ_JOINS_ROUND) && r->reads.asking.n) {
        x->index = r->committed;
        read_list_add(&r->reads.asking, x);
        return true;
    }
    read_list_add(&r->reads.next, x);
    shard_mark(s, r);
    return true;
}

struct read *readpath_confirm(struct shard *s, struct replica *r,
                              const struct request *q, bool confirmed,
                              struct effects *fx)
{
    struct read *x = read_new(&s->read_pool, 0);

    if (!x) {
        replies_refuse(s, q->from, OP_BACKUP, r->group, STATUS_BUSY, fx);
        return NULL;
    }
    x->op = OP_BACKUP;
    x->may_lease = q->operation.op == OP_LOOK;
    x->confirmed = confirmed;
    x->from = q->from;
    x->group = r->group;
    x->deadline = q->deadline;
    shard_wake_by(&s->earliest, q->deadline);
    read_list_add(&r->reads.next, x);
    shard_mark(s, r);
    return x;
}

/* Is a round in flight that nobody waits for? A hedge leaves one behind. Its
 * first entry stands for all. */
static bool has_leftover(const struct shard *s, const struct rounds *q)
{
    const struct replica *r =
        q->in_flight && q->n_asked ? shard_find(s, q->asked->group) : NULL;

    return r && (!r->reads.asking.n || r->reads.asking_seq != q->asked->seq);
}

/* What it costs to ask `p`, only to compare. A frame costs far more than a
 * group in it, and who is slow costs the wait for the hedge. */
static uint64_t price_of(const struct shard *s, const struct peer *p)
{
    enum { JOINS_ROUND, JOINS_FRAME, OWN_FRAME, BEHIND_LEFTOVER, SLOW };
    duration lag = rounds_lag(&p->rounds, s->now);
    bool leftover = has_leftover(s, &p->rounds);

    if (lag.ms >= HEDGE_AFTER_MS)
        return SLOW + lag.ms * (leftover ? 2 : 1);
    if (leftover)
        return BEHIND_LEFTOVER;
    if (p->rounds.n_next || p->rounds.in_flight)
        return JOINS_ROUND;
    return p->dirty ? JOINS_FRAME : OWN_FRAME;
}

struct voter {
    struct peer *peer;
    uint64_t replica, price;
};

/* The other voters whose channel is up, the cheapest first; of equal ones who
 * comes next behind this node in the list, so that nodes share the work. */
static unsigned voters_of(struct shard *s, const struct replica *r,
                          struct voter out[MEMBERS_MAX])
{
    const struct members *m = group_members(r->raft);
    const struct map_group *g = map_group_find(s->map, r->group);
    unsigned self = 0, n = 0;

    for (unsigned i = 0; i < m->n; i++)
        if (m->v[i].replica == r->id)
            self = i;
    for (unsigned k = 1; k < m->n; k++) {
        const struct member *v = &m->v[(self + k) % m->n];
        const struct map_replica *where =
            g ? map_replica_find(g, v->replica) : NULL;
        struct peer *p =
            where ? peers_with(s, where->node, r->group) : NULL;
        uint64_t price;
        unsigned at;
        if ((v->role != MEMBER_VOTER && !PLANTED(READ_STANDBY)) || !p ||
            !p->up[CHANNEL_CONTROL])
            continue;
        price = price_of(s, p);
        for (at = n++; at && out[at - 1].price > price; at--)
            out[at] = out[at - 1];
        out[at] = (struct voter){p, v->replica, price};
    }
    return n;
}

static bool is_in_flight(const struct rounds *q, const struct replica *r)
{
    for (unsigned i = 0; q->in_flight && i < q->n_asked; i++)
        if (q->asked[i].group == r->group &&
            q->asked[i].seq == r->reads.asking_seq)
            return true;
    return false;
}

/* Ask `count` voters about the asking set. `once`: skip those that have yet to
 * answer about it. */
static void ask(struct shard *s, struct replica *r, unsigned count, bool once)
{
    struct voter v[MEMBERS_MAX];
    unsigned n = voters_of(s, r, v);

    for (unsigned i = 0; i < n && i < count; i++) {
        struct rounds *to = &v[i].peer->rounds;
        if (!once || !is_in_flight(to, r))
            rounds_ask(to, r->group, v[i].replica, r->reads.asking_term,
                       r->reads.asking_seq);
        peers_enqueue(v[i].peer);
    }
}

void readpath_start(struct shard *s, struct replica *r, struct effects *fx)
{
    struct reads *q = &r->reads;
    uint64_t index;
    unsigned needed;
    enum confirmed_by by;

    overdue_run(s, r, fx);
    if (!r->raft || r->role != GROUP_LEADER || !q->next.n || q->asking.n ||
        !group_read_index(r->raft, &index) || !overdue_note_time(s, r, index))
        return; /* marked again when that changes */
    by = reads_all_confirmed(q) ? CONFIRMED_BY_FORWARD
         : lease_covers(s, r)   ? CONFIRMED_BY_LEASE
                                : CONFIRMED_BY_READ_ROUND;
    COUNT_PATH(read_by_round, by == CONFIRMED_BY_READ_ROUND);
    COUNT_PATH(read_by_lease, by == CONFIRMED_BY_LEASE);
    COUNT_PATH(read_by_forward, by == CONFIRMED_BY_FORWARD);
    s->counts.reads[by] += q->next.n;
    needed = by != CONFIRMED_BY_READ_ROUND || PLANTED(READ_UNCONFIRMED)
                 ? 0
                 : members_quorum(group_members(r->raft)) - 1;
    reads_start(q, s->now, index, group_term(r->raft), needed);
    q->stamp = s->stamp;
    if (!needed) {
        readpath_run(s, r, fx);
        return;
    }
    ask(s, r, needed, false);
    if (!q->listed)
        buf_u32(&s->asking, r->group);
    q->listed = true;
    shard_wake_by(&s->next_hedge,
                  instant_add(s->now, MS(HEDGE_AFTER_MS)));
}

static void hedge(struct shard *s, struct replica *r)
{
    struct reads *q = &r->reads;
    instant due = instant_add(q->asked_at,
                              MS(q->hedged ? ROUND_LOST_MS : HEDGE_AFTER_MS));

    if (!instant_reached(s->now, due)) {
        shard_wake_by(&s->next_hedge, due);
        return;
    }
    ask(s, r, MEMBERS_MAX, !q->hedged);
    q->hedged = true;
    q->asked_at = s->now;
    shard_wake_by(&s->next_hedge, instant_add(s->now, MS(ROUND_LOST_MS)));
}

static int by_group(const void *a, const void *b)
{
    return (get_u32(a) > get_u32(b)) - (get_u32(a) < get_u32(b));
}

void readpath_hedge(struct shard *s)
{
    uint32_t *groups = (void *)s->asking.data;
    size_t n = 0;

    s->next_hedge = INSTANT_NEVER;
    for (size_t i = 0; i < s->asking.size / sizeof *groups; i++) {
        struct replica *r = shard_find(s, groups[i]);
        if (r && r->raft && r->reads.asking.n)
            groups[n++] = r->group;
        else if (r)
            r->reads.listed = false;
    }
    s->asking.size = n * sizeof *groups;
    if (n > 1)
        qsort(groups, n, sizeof *groups, by_group);
    for (size_t i = 0; i < n; i++)
        hedge(s, shard_find(s, groups[i]));
}

static void answer_users(struct shard *s, const struct replica *r,
                         const struct read *x, struct effects *fx)
{
    const struct reply reply = users_read(s, r);

    replies_send(s, x->from, x->op, &reply, fx);
}

/* Returns true if reads may run on the applied state, although later entries
 * are committed. Only this leader acknowledges the entries of its term, and
 * only once it has applied them (SAFETY, Reads). */
static bool may_pass_entries(const struct replica *r)
{
    return r->apply.state != APPLY_IDLE && r->role == GROUP_LEADER &&
           r->apply.paused_at.ms != INSTANT_NEVER.ms &&
           r->applied >= r->lead_floor;
}

/* Moves the ready reads that need not wait for a long entry to the front. */
static void pass_entries(struct shard *s, struct replica *r)
{
    struct read_list passing, waiting;
    bool blocked = false;
    struct read *x;

    read_list_init(&passing);
    read_list_init(&waiting);
    while ((x = read_list_pop(&r->reads.ready))) {
        const bool own = x->from.conn & ORIGIN_SELF;
        const bool polls = own && x->from.tag == RECEIVER_UNLOGGED;
        const bool reads = x->op == OP_GET || x->op == OP_LOOK ||
                           (x->op == OP_SCAN && !x->backup && !x->archive &&
                            x->snapshot.step != SNAPSHOT_HOLD);
        const bool follows_write =
            x->after > r->done_seq &&
            (own || proposed_writes_is_pending(s, x->from, r));

        /* Any later read may be from that write's connection (unlogged.c). */
        blocked |= polls && follows_write;
        if (blocked || follows_write || !(polls || (reads && !own))) {
            read_list_add(&waiting, x);
            continue;
        }
        x->index = MIN_OF(x->index, r->applied); /* earlier locks stop scans */
        x->after = 0;
        read_list_add(&passing, x);
    }
    read_list_move(&r->reads.ready, &passing);
    read_list_move(&r->reads.ready, &waiting);
}

void readpath_run(struct shard *s, struct replica *r, struct effects *fx)
{
    struct read *x;

    overdue_run(s, r, fx);
    if (may_pass_entries(r))
        pass_entries(s, r);
    while ((x = reads_runnable(&r->reads, r->applied, r->done_seq))) {
        if (x->op == OP_GET || x->op == OP_LOOK || x->op == OP_SCAN) {
            readpath_read(s, r, x, fx);
            continue;
        }
        if (x->op == OP_WATCH)
            watches_begin(s, r, x->from, x->keyspace,
                          slice_of(x->key, x->key_size), fx);
        else if (x->op == OP_AWAIT)
            blocked_confirmed(s, r, x, fx);
        else if (x->op == OP_ACCESS_READ)
            answer_users(s, r, x, fx);
        else if (x->op == OP_ARCHIVE)
            archive_requests_read(s, r, x, fx);
        else
            replies_send(s, x->from, x->op, &(struct reply){0}, fx);
        read_free(&s->read_pool, x);
    }
    reaper_watched(s, r, r->watched->count);
}

static void store_failed(struct shard *s, const struct read *x, enum status st,
                         struct effects *fx)
{
    struct replica *r = shard_find(s, x->group);

    if (r && r->id == x->replica && replica_tolerates(s, r, st)) {
        /* The error may pass, or another replica may have the block. */
        if (st == STATUS_IO_ERROR ||
            !members_sole_voter(group_members(r->raft), r->id))
            st = STATUS_UNAVAILABLE;
        replies_refuse(s, x->from, x->op, x->group, st, fx);
        return;
    }
    replies_refuse(s, x->from, x->op, x->group, STATUS_UNAVAILABLE, fx);
    if (!r || !r->raft || r->id != x->replica)
        return;
    if (st == STATUS_STALLED)
        apply_read_stalled(s, r, fx);
    else
        replica_unreadable(s, r, st, "the store cannot be read", fx);
}

static void on_looked(struct shard *s, struct read *x, const struct event *e,
                      struct effects *fx)
{
    struct reply reply = {.has_value = true, .value = e->read.record,
                          .clock = x->clock_ms, .version = e->read.next,
                          .argument = e->read.asked};
    enum status st = e->read.status;

    if ((st == STATUS_OK || st == STATUS_EXPIRED) &&
        overdue_after_read(s, x, st == STATUS_EXPIRED, fx))
        return;
    if (x->op == OP_LOCK)
        participant_grant(s, x, &reply);
    else
        reply.expire_at = e->read.size;
    if (st == STATUS_NO_KEYSPACE)
        st = replies_no_keyspace(s, x->from.conn, x->keyspace);
    if (st == STATUS_OK)
        answer(s, x, &reply, fx);
    else if (st == STATUS_IO_ERROR || st == STATUS_STALLED)
        store_failed(s, x, st, fx);
    else if (st == STATUS_QUARANTINED) /* the store's CORRUPT, not the call's */
        store_failed(s, x, STATUS_CORRUPT, fx);
    else if (st == STATUS_CLOSED) /* its job was cancelled */
        replies_refuse(s, x->from, x->op, x->group,
                       is_given_up(s, x) ? STATUS_TIMEOUT
                                         : read_queue_cancel_status(x->from),
                       fx);
    else if (st != STATUS_CANCELLED)
        replies_refuse(s, x->from, x->op, x->group, st, fx);
    read_free(&s->read_pool, x);
}

/* The record of a GET is there, and has not expired. */
static void give_value(const struct read *x, const struct event *e,
                       const struct layout_value *v, struct reply *reply)
{
    if (v->type && !x->meta) {
        /* The store has joined a paged string, unless it is too long. */
        reply->status = v->type == LAYOUT_TYPE_PAGED ? STATUS_VALUE_TOO_LARGE
                                                     : STATUS_WRONG_TYPE;
        return;
    }
    reply->has_value = !x->meta || layout_public_type(v->type);
    reply->version = v->version;
    reply->expire_at = v->expire_at_ms;
    if (x->meta)
        reply->argument = record_length(
            e->read.record, MAX_OF(e->read.size, e->read.record.size));
    if (reply->has_value)
        reply->value = v->type ? layout_type_byte(v->type) : v->bytes;
}

/* Returns true if a GET has failed without a fault of its store: shard_get()
 * has refused it, its view is gone, or there is no memory for the value. */
static bool is_refusal(enum status st)
{
    return st == STATUS_BUSY || st == STATUS_COMPACTED || st == STATUS_MOVED ||
           st == STATUS_NOT_LEADER || st == STATUS_UNAVAILABLE;
}

void readpath_on_read(struct shard *s, const struct event *e,
                      struct effects *fx)
{
    struct read *x = (struct read *)(uintptr_t)e->read.token;
    struct replica *r = shard_find(s, x->group);
    struct reply reply = {.status = e->read.status, .clock = x->clock_ms};
    struct layout_value v;
    uint64_t clock_ms =
        PLANTED(EXPIRY_BY_OWN_CLOCK) ? s->timekeeper.wall_ms : x->gone_ms;
    bool overdue;

    if (x->op == OP_AWAIT) {
        blocked_on_read(s, x, e, fx);
        return;
    }
    if (x->op != OP_GET) {
        on_looked(s, x, e, fx);
        return;
    }
    if (reply.status != STATUS_CANCELLED && r && has_other_store(r, x)) {
        refuse(s, x, STATUS_UNAVAILABLE, fx);
        return;
    }
    if (PLANTED(GET_REPEATED) && reply.status == STATUS_OK && r &&
        x->partial != r->machine.locks.partial && !x->stale) {
        readpath_read(s, r, x, fx);
        return;
    }
    /* What slots that have gone meanwhile have left behind is discarded. If
     * they are coming back, a string may lack its pages. */
    if ((reply.status == STATUS_NOT_FOUND || reply.status == STATUS_CORRUPT) &&
        r && r->given != x->given) {
        refuse(s, x, STATUS_MOVED, fx);
        return;
    }
    if (reply.status == STATUS_OK)
        reply.status = layout_value_parse(e->read.record, &v);
    if (reply.status == STATUS_OK && layout_value_expired(&v, clock_ms))
        reply.status = STATUS_NOT_FOUND; /* not swept yet */
    overdue = reply.status == STATUS_OK && layout_value_expired(&v, x->due_ms);
    if (reply.status == STATUS_NOT_FOUND && e->read.status == STATUS_OK && r)
        overdue = overdue_sweep(s, r, x, v.expire_at_ms, fx);
    if ((reply.status == STATUS_OK || reply.status == STATUS_NOT_FOUND) &&
        overdue_after_read(s, x, overdue, fx))
        return;
    if (reply.status == STATUS_OK)
        give_value(x, e, &v, &reply);
    if (reply.status == STATUS_NOT_FOUND && x->absence && r) {
        reply.argument = removals_now(s);
        reply.expire_at =
            e->read.status == STATUS_OK /* its removal is yet to come */
                ? reply.argument + 1
                : removals_last(s, r, x->keyspace, read_operation(x).key);
    }
    if (reply.status == STATUS_CANCELLED) {
        read_free(&s->read_pool, x);
        return;
    }
    if (reply.status == STATUS_OK || reply.status == STATUS_NOT_FOUND ||
        reply.status == STATUS_WRONG_TYPE ||
        reply.status == STATUS_VALUE_TOO_LARGE)
        answer(s, x, &reply, fx);
    else if (is_refusal(reply.status))
        replies_refuse(s, x->from, OP_GET, x->group, reply.status, fx);
    else
        store_failed(s, x, reply.status, fx);
    read_free(&s->read_pool, x);
}

void readpath_on_scanned(struct shard *s, const struct event *e,
                         struct effects *fx)
{
    struct read *x = (struct read *)(uintptr_t)e->scanned.token;
    struct reply reply = {.status = e->scanned.status,
                          .has_value = e->scanned.status == STATUS_OK,
                          .value = e->scanned.page};

    if (!x->backup && !x->archive)
        read_queue_scanned(s, x);
    if (reply.status == STATUS_EXPIRED && x->due_ms &&
        overdue_after_read(s, x, true, fx))
        return;
    if (reply.status == STATUS_OK && !x->backup && !x->archive &&
        page_position_finish(s, x, &reply, fx))
        return;
    if (reply.status == STATUS_OK && !x->backup &&
        evades_hold(shard_find(s, x->group), x))
        reply.status = STATUS_UNAVAILABLE;
    if (reply.status != STATUS_OK)
        backup_barrier_read_failed(s, x);
    switch (reply.status) {
    case STATUS_OK:
        if (x->snapshot.step == SNAPSHOT_READ)
            snapshot_reads_describe(s, x, e->scanned.first_end_ms, &reply);
        answer(s, x, &reply, fx);
        break;
    case STATUS_CORRUPT:
    case STATUS_WRONG_VERSION:
    case STATUS_IO_ERROR:
    case STATUS_STALLED:
        store_failed(s, x, reply.status, fx);
        break;
    case STATUS_DENIED: /* see image_read() */
        reply.status = STATUS_WRONG_VERSION;
        reply.detail = "this agent is older than 0.5.0: upgrade it";
        replies_send(s, x->from, OP_SCAN, &reply, fx);
        break;
    default: /* what was asked for cannot be, or not here */
        replies_refuse(s, x->from, OP_SCAN, x->group, reply.status, fx);
        break;
    }
    s->scans -= x->backup || x->archive;
    read_free(&s->read_pool, x);
}

/* ---- rounds ---- */

bool readpath_answer_round(struct shard *s, struct peer *p, struct slice body)
{
    struct reader in = reader_of(body);
    uint64_t round = reader_u64(&in);
    uint32_t n = reader_u32(&in);
    struct buf *out = peers_out(p, CHANNEL_CONTROL);
    size_t begun;

    if (in.failed || reader_left(&in) != (size_t)n * READ_ROUND_ROW_BYTES)
        return false;
    prefetch_read_round(s, in);
    begun = item_begin(out, ITEM_READ_ACK);
    buf_u64(out, round);
    buf_u32(out, n);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t group = reader_u32(&in);
        uint64_t term = reader_u64(&in);
        const struct replica *r = shard_find(s, group);
        bool asked = reader_u64(&in) == (r ? r->id : 0);
        buf_u8(out, r && replica_takes_part(s, r) && asked &&
                        group_confirms(r->raft, term));
    }
    item_end(out, begun);
    return true;
}

struct confirming {
    struct shard *shard;
    struct effects *fx;
};

static void confirm(void *arg, const struct round_entry *e)
{
    struct confirming *c = arg;
    struct shard *s = c->shard;
    struct replica *r = shard_find(s, e->group);
    const struct members *m;

    if (!r || !r->raft || r->role != GROUP_LEADER ||
        group_term(r->raft) != e->term)
        return;
    m = group_members(r->raft);
    for (unsigned i = 0; i < m->n; i++) {
        if (m->v[i].replica != e->replica || e->replica == r->id ||
            (m->v[i].role != MEMBER_VOTER && !PLANTED(READ_STANDBY)))
            continue;
        if (!reads_confirm(&r->reads, e->seq, i))
            continue;
        vitals_confirmed(s, r);
        readpath_run(s, r, c->fx);
        if (r->reads.next.n)
            shard_mark(s, r);
    }
}

bool readpath_on_ack(struct shard *s, struct peer *p, struct slice body,
                     struct effects *fx)
{
    struct confirming c = {s, fx};

    return rounds_answer(&p->rounds, s->now, body, confirm, &c);
}
