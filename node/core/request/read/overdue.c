/* overdue.c - see overdue.h. */
#include "node/core/request/read/overdue.h"

#include "node/core/jobs/reaper.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "proto/base/planted.h"
#include "proto/call/calls.h"
#include "proto/call/pieces.h"

bool overdue_note_time(struct shard *s, struct replica *r, uint64_t index)
{
    uint64_t now_ms;
    int64_t offset;

    /* The reads need no expiry time if no key has a deadline. That is certain
     * only once all entries up to `index` are applied. */
    if (!r->group || PLANTED(READ_BY_OLD_CLOCK) ||
        (r->machine.expiry.next_due == UINT64_MAX && r->applied >= index))
        return true;
    if (!timekeeper_offset(s, r, &offset))
        return false;
    now_ms = clock_peek(&r->clock, s->now, offset);
    for (struct read *x = r->reads.next.head; x; x = x->next)
        x->due_ms = x->backup ? 0 : now_ms;
    return true;
}

/* Returns true if `x` may find a key that has expired since the last applied
 * entry, and must then wait for a newer entry. */
static bool may_be_overdue(const struct replica *r, const struct read *x)
{
    return x->due_ms > r->applied_clock_ms &&
           x->due_ms >= r->machine.expiry.next_due;
}

/* ---- the order of a connection's reads ---- */

static struct read_lane *lane_of(struct shard *s, const struct read *x)
{
    uint64_t hash = (x->from.conn + origin_sender(x->from)) * 31 + x->group;

    return &s->read_pool.lanes[hash % READ_LANES];
}

static void join_lane(struct read_lane *lane, struct read *x)
{
    const struct operation o = read_operation(x);
    struct read *later = NULL;

    /* Skip the expiry check for a later piece of a long reply, which is read as
     * of the first piece's time. */
    if (pieces_is_continuation(&o)) {
        x->due_ms = 0;
        return;
    }
    x->wide = x->op == OP_LOOK && call_kind_of(&o)->last != 1;
    x->in_lane = true;
    /* Later reads may have joined while it waited for a lock. */
    for (struct read *y = LIST_FIRST(lane); y && y->serial > x->serial;
         y = LIST_NEXT(y, lane))
        later = y;
    if (later)
        LIST_INSERT_AFTER(later, x, lane);
    else
        LIST_INSERT_HEAD(lane, x, lane);
}

static bool must_keep_order(const struct read *a, const struct read *b)
{
    return (a->slot == b->slot || a->wide || b->wide) &&
           a->from.conn == b->from.conn && a->group == b->group &&
           origin_sender(a->from) == origin_sender(b->from);
}

static bool is_behind_reread(const struct read *x)
{
    for (const struct read *y = x; x->in_lane && (y = LIST_NEXT(y, lane));)
        if (y->rereads && must_keep_order(x, y))
            return true;
    return false;
}

static void overtake_earlier(struct read *x)
{
    for (struct read *y = x; x->in_lane && (y = LIST_NEXT(y, lane));)
        y->overtaken |= must_keep_order(x, y);
}

static void park(struct shard *s, struct replica *r, struct read *x)
{
    for (struct read *y = LIST_FIRST(lane_of(s, x)); x->in_lane && y != x;
         y = LIST_NEXT(y, lane))
        y->rereads |= must_keep_order(x, y);
    x->rereads = true;
    read_list_add(&r->reads.overdue, x);
    shard_wake_by(&s->earliest, x->deadline);
    shard_mark(s, r);
}

bool overdue_before_read(struct shard *s, struct replica *r, struct read *x)
{
    struct read_lane *lane = lane_of(s, x);
    bool may_sweep =
        x->absence && r->machine.expiry.next_due <= r->applied_clock_ms;

    if (!may_be_overdue(r, x))
        x->due_ms = 0;
    if ((x->due_ms || may_sweep || !LIST_EMPTY(lane)) && !x->in_lane &&
        !x->stale && x->op != OP_SCAN)
        join_lane(lane, x);
    /* It is marked already if it has waited for a lock since before an earlier
     * read was parked. That one may now be behind it in the same list. */
    x->rereads |= r->reads.overdue.n && is_behind_reread(x);
    if (x->rereads)
        park(s, r, x);
    return x->rereads;
}

bool overdue_sweep(struct shard *s, struct replica *r, struct read *x,
                   uint64_t deadline, struct effects *fx)
{
    const struct layout_deadline line = {deadline, LAYOUT_DATA, x->keyspace,
                                         read_operation(x).key};

    if (!x->absence || !x->in_lane || x->swept || x->overtaken || s->log_full ||
        machine_live(deadline, x->gone_ms) ||
        !reaper_sweep_key(s, r, &line, fx))
        return false;
    x->swept = true;
    x->after = r->proposals.open.seq;
    return true;
}

bool overdue_after_read(struct shard *s, struct read *x, bool found,
                        struct effects *fx)
{
    struct answering a = {s, NULL, fx};
    struct replica *r;

    if (!found && !x->rereads && !is_behind_reread(x)) {
        overtake_earlier(x);
        return false;
    }
    r = shard_find(s, x->group);
    if (!r || !r->raft || r->role != GROUP_LEADER || r->id != x->replica)
        replies_on_read_ended(&a, x, STATUS_NOT_LEADER);
    else if (x->overtaken)
        replies_on_read_ended(&a, x, STATUS_BUSY);
    else if (found && s->log_full)
        replies_on_read_ended(&a, x, STATUS_DISK_FULL);
    else
        park(s, r, x);
    return true;
}

/* ---- waiting ---- */

/* Repeats the ready reads. Returns true if any still waits for an entry. */
static bool reread_ready(struct shard *s, struct replica *r, struct effects *fx)
{
    uint64_t now_ms = UINT64_MAX;
    bool wants_entry = false;

    (void)timekeeper_stamp(s, r, &now_ms);
    for (unsigned left = r->reads.overdue.n; left; left--) {
        struct read *x = read_list_pop(&r->reads.overdue);
        bool waits;
        /* Do not wait for a future time if the clock has been set back. */
        x->due_ms = MIN_OF(x->due_ms, now_ms);
        waits = !s->log_full &&
                (may_be_overdue(r, x) || (x->swept && x->after > r->done_seq));
        x->rereads = waits || is_behind_reread(x);
        wants_entry |= waits;
        if (x->rereads)
            read_list_add(&r->reads.overdue, x);
        else
            readpath_read(s, r, x, fx);
    }
    return wants_entry;
}

void overdue_run(struct shard *s, struct replica *r, struct effects *fx)
{
    bool wants_entry = false;

    /* Repeat until no read proceeds: workers may have queued the reads out of
     * order, so one can wait for another that is later in the list. */
    for (unsigned before = 0; r->reads.overdue.n != before;) {
        before = r->reads.overdue.n;
        wants_entry = reread_ready(s, r, fx);
    }
    /* Propose an entry to advance the group clock, unless one is pending: any
     * entry advances it, and this then runs again. */
    if (wants_entry && proposals_open_empty(&r->proposals) &&
        r->applied == group_last(r->raft))
        reaper_advance_clock(s, r, fx);
}
