/* large_write.c - sends a client's large write in parts (parts.h).
 *
 * The shard whose frontend received the write keeps it and sends its value to
 * the group's leader, on whichever node. Each part is a separate write that is
 * invisible to clients. Parts can be repeated, so the write survives lost
 * replies and leader changes. When the group has all parts, a JOIN is sent as
 * the client's own request, with its session. From then on it is handled like a
 * small write.
 *
 *   taken -> parts: a window in flight -> all there: JOIN -> the reply
 *                  \-> deadline, or a lasting rejection (a full disk):
 *                      rejected, certainly not executed
 *
 * Parts do not move with their slot: the write restarts at the new group. A
 * JOIN may also coincide with the handover, so while the slot is due to move,
 * the write is kept until its JOIN is answered.
 *
 * Each window costs a commit, and a small write may wait for a whole window.
 * The window therefore follows the sync time: it is small on a fast disk, and
 * holds a value of 1 MiB where a sync takes 2 ms. This node's disk stands in
 * for those of the group.
 *
 * Consecutive parts keep the logs and disks of three nodes busy, and every
 * other write waits for some of them. While there are other writers, large
 * writes therefore pause, and together use half of the time. A write that would
 * miss its deadline does not pause.
 *
 * Later requests from the same connection to the same group must not overtake
 * the write. They wait here and follow the JOIN, or are rejected if the large
 * write was. Other requests do not wait.
 *
 * Parts take space in the store, so a nearly full disk rejects them. A write
 * that only removes data is then sent whole, too.
 *
 * A page of a slot move or a restore is sent in parts only if its value is
 * above the default limit. The leader does that, and gives up when it loses its
 * term. These parts have no key and belong to no slot.
 *
 * Bounds: pending_bytes_max bytes and room for one value of a raised limit, and
 * ACTIVE writes sending parts at a time. */
#include "node/core/request/large_write.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/order/deferred.h"
#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/request/routes.h"
#include "node/core/shard_state.h"
#include "proto/base/invariant.h"
#include "proto/base/path_count.h"
#include "proto/call/call_check.h"
#include "proto/map/map_move.h"

enum {
    /* Parts of a value per log entry; the smallest send window. */
    ENTRY_PARTS = 2,
    ENTRY_US = 400,    /* sync time that adds one entry to the window */
    WINDOW_ENTRIES_MAX = 5, /* shared by all large writes */
    /* Bytes of one write per turn. A coordinator on this loop replies
     * synchronously, so the window does not limit what is sent to it. */
    TURN_BYTES = 4 << 20,
    SYNC_SAMPLES = 10, /* one second of samples */
    ACTIVE = 4,        /* only the oldest ACTIVE writes send parts */
    AGAIN_MS = 5,      /* retry delay after a refusal */
    /* The retry delay if the group has no room. Each attempt costs a log
     * entry. */
    ROOM_MS = 250,
    FROZEN_MS = 20,    /* retry delay while the slot is moving */
    PART_MS = 2000,    /* a part's first timeout; doubles for slow links */
    PART_MAX_MS = 8000, /* must stay below PARTS_IDLE_MS */
    OTHERS_MS = 100,   /* another writer counts as active for this long */
    REST_MS = 200,     /* longest pause between windows */
    /* A value that gets no part for this long counts as abandoned. */
    ABANDONED_MS = PART_MS + REST_MS + ROOM_MS,
};

enum large_stage {
    SENDING,
    JOINING,  /* all parts arrived; the final request is in flight */
    JOINED,   /* finished; later requests may proceed */
    REPEATED, /* the final request failed, and the client may retry */
};

struct large_write {
    struct large_write *next;
    struct deferred_request *write;
    struct deferred_queue behind; /* the connection's later requests */
    enum large_stage stage;
    uint32_t first_group; /* the group to which it was first sent */
    uint64_t page_term;   /* the leader's term if it is a page, else 0 */
    uint64_t id;
    size_t have;       /* bytes that the group has acknowledged */
    size_t sent;
    unsigned in_flight;
    instant begun;
    instant sent_at;   /* start of the current window */
    instant timer_start;   /* start of the current timeout */
    duration wait;     /* timeout for a part */
    instant rested;    /* end of the pause for other writers */
    instant again;     /* earliest retry after a refusal */
    enum status why;   /* status of the last refusal */
    bool refused;      /* that refusal is permanent */
    bool part_failed;  /* a part was refused or timed out */
};

struct large_writes {
    struct large_write *head;   /* the oldest first */
    struct deferred_queue spent;
    unsigned n;
    /* Size of the writes and the waiting requests. */
    size_t bytes;
    struct buf part;            /* scratch */
    instant next;
    uint32_t sync_us[SYNC_SAMPLES]; /* ring buffer of sync times */
    unsigned next_sample;
};

struct large_writes *large_write_new(void)
{
    struct large_writes *l = xcalloc(1, sizeof *l);

    l->next = INSTANT_NEVER;
    return l;
}

/* Frees `x` in the next loop iteration, as a reply may still borrow from it. */
static void free_later(struct shard *s, struct deferred_request *x)
{
    s->large_writes->bytes -= x->bytes;
    deferred_push(&s->large_writes->spent, x);
}

/* ---- intercepting requests ---- */

/* Returns OPERATION_ANY_GROUP if `o` is a cross-group transaction, else 0. Its
 * parts then go to the coordinator's memory instead of the log
 * (txn/upload.c). */
static uint32_t any_group(const struct operation *o)
{
    return o->flags & OPERATION_ANY_GROUP;
}

static bool may_go_in_parts(const struct shard *s, const struct routed *q)
{
    const struct operation *o = q->operation;

    return (operation_is(o->op, KIND_PARTS) || any_group(o)) && q->group &&
           o->value.size > 2 * s->o.part_bytes &&
           o->if_value.size <= s->o.part_bytes &&
           map_group_find(s->map, q->group);
}

/* Returns true if the group's leader is reachable. If not, a large write is
 * refused immediately, like a small one: queueing it would take room from
 * writes to healthy groups. */
static bool has_leader(struct shard *s, uint32_t group)
{
    uint32_t node = shard_leader_node(s, group);
    const struct peer *p =
        node && node != s->o.node ? peers_with(s, node, group) : NULL;

    return node && (node == s->o.node || (p && p->up[CHANNEL_BULK]));
}

/* Returns true if `x` or a request waiting for it has the same slot as `q`.
 * That matters if the slot has since moved to another group. */
static bool has_slot(const struct shard *s, const struct large_write *x,
                     const struct routed *q)
{
    const struct deferred_request *b = x->behind.head;

    if (!s->owners.former || !q->group)
        return false; /* no slot has moved, or `q` has no slot */
    while (b && b->q.slot != q->slot)
        b = b->next;
    return b || x->write->q.slot == q->slot;
}

/* Returns the large write of the same connection that `q` must wait for, or
 * NULL. Prefers a write that involves the slot of `q`: one that only shares its
 * group may finish sooner, and would release `q` too early. */
static struct large_write *predecessor_of(const struct shard *s,
                                          const struct routed *q)
{
    struct large_write *of_group = NULL;

    for (struct large_write *x = s->large_writes->head; x; x = x->next) {
        if (x->write->q.from.conn != q->from.conn || x->page_term)
            continue;
        if (has_slot(s, x, q))
            return x;
        if (!of_group &&
            (x->write->q.group == q->group || x->first_group == q->group))
            of_group = x;
    }
    return of_group;
}

static bool is_unordered(const struct operation *o)
{
    return route_is(o->op, ROUTE_PASSES_PARTS) ||
           (!operation_is_write(o->op) && read_mode_of(o) == READ_STALE);
}

/* Starts a large write. `behind` holds the requests that already wait for
 * it. */
static struct large_write *begin(struct shard *s,
                                 struct deferred_request *write,
                                 struct deferred_queue behind)
{
    struct large_write *x = xcalloc(1, sizeof *x);
    struct large_write **end = &s->large_writes->head;

    COUNT_PATH(write_in_parts, true);
    x->write = write;
    x->behind = behind;
    x->first_group = write->q.group;
    x->begun = s->now;
    x->wait = MS(PART_MS);
    x->id = rng_next(&s->rng);
    x->why = STATUS_UNAVAILABLE;
    while (*end)
        end = &(*end)->next;
    *end = x;
    s->large_writes->n++;
    shard_wake_by(&s->large_writes->next, s->now);
    return x;
}

/* Counts `q` toward the bound on bytes, or returns false. */
static bool reserve(struct shard *s, const struct routed *q)
{
    struct large_writes *l = s->large_writes;
    const size_t bytes = operation_bytes(q->operation);
    const size_t room = value_limit_room(s->map->value_limit.peak_steps);

    if (l->bytes + bytes > s->o.pending_bytes_max + room && l->n)
        return false;
    l->bytes += bytes;
    return true;
}

bool large_write_has_page(const struct shard *s, uint32_t group)
{
    const struct large_write *x = s->large_writes->head;

    while (x && !(x->page_term && x->first_group == group))
        x = x->next;
    return x != NULL;
}

bool large_write_begin_page(struct shard *s, const struct replica *r,
                            const struct routed *q)
{
    if (large_write_has_page(s, q->group) || !reserve(s, q))
        return false;
    begin(s, deferred_new(q), (struct deferred_queue){0})->page_term = r->term;
    return true;
}

bool large_write_intercept(struct shard *s, const struct routed *q,
                           struct effects *fx)
{
    struct large_writes *l = s->large_writes;
    const struct operation *o = q->operation;
    struct large_write *x = l->n ? predecessor_of(s, q) : NULL;

    if (x ? is_unordered(o)
          : !may_go_in_parts(s, q) || !has_leader(s, q->group))
        return false;
    if (!reserve(s, q))
        replies_refuse(s, q->from, o->op, q->group, STATUS_BUSY, fx);
    else if (x)
        deferred_push(&x->behind, deferred_new(q));
    else
        begin(s, deferred_new(q), (struct deferred_queue){0});
    return true;
}

/* ---- parts ---- */

static struct slice value_of(const struct large_write *x)
{
    return x->write->operation.value;
}

/* Returns true if a retry would fail too, so the client gets the error now. */
static bool is_permanent(enum status why)
{
    return why == STATUS_DISK_FULL || status_retry(why) == RETRY_NO;
}

/* Returns true if `r` says that the group had no room for the value. BUSY means
 * that in two cases: it comes from the state machine, which sets r->clock; or
 * there is a memory limit, under which large_write_admits() may refuse. */
static bool group_is_busy(const struct reply *r)
{
    return r->status == STATUS_BUSY && (r->clock || budgets_are_reduced());
}

static void pause_after(const struct shard *s, struct large_write *x,
                        const struct reply *r)
{
    x->why = r->status;
    x->again = instant_add(s->now, MS(group_is_busy(r)            ? ROOM_MS
                                      : r->status == STATUS_MOVED ? FROZEN_MS
                                                                  : AGAIN_MS));
}

static bool others_write(const struct shard *s)
{
    return instant_since(s->now, s->asked_at).ms < OTHERS_MS;
}

static unsigned sending_together(const struct shard *s)
{
    return MIN_OF(s->large_writes->n, (unsigned)ACTIVE);
}

void large_write_on_disk(struct shard *s, uint32_t sync_us)
{
    struct large_writes *l = s->large_writes;

    l->sync_us[l->next_sample] = sync_us;
    l->next_sample = (l->next_sample + 1) % SYNC_SAMPLES;
}

/* Returns how many parts of `x` may be in flight. It uses the fastest recent
 * sync, so that a merely busy disk does not widen the window. After a failure
 * the window is minimal, as the group may be full or the link slow. */
static unsigned window(const struct shard *s, const struct large_write *x)
{
    uint32_t entries = x->part_failed ? 1 : WINDOW_ENTRIES_MAX;

    for (unsigned i = 0; i < SYNC_SAMPLES; i++)
        entries = MIN_OF(entries, s->large_writes->sync_us[i] / ENTRY_US);
    return ENTRY_PARTS * MAX_OF(entries / sending_together(s), 1u);
}

/* Pauses after a completed window if other writers are active and time
 * allows. */
static void start_pause(const struct shard *s, struct large_write *x)
{
    unsigned together = sending_together(s);
    uint64_t took = instant_since(s->now, x->sent_at).ms;
    uint64_t gone = instant_since(s->now, x->begun).ms;
    uint64_t all = instant_since(x->write->q.deadline, x->begun).ms;

    if (others_write(s) && gone * value_of(x).size < all / 2 * x->have)
        x->rested = instant_add(s->now, MS(MIN_OF(took * (2 * together - 1),
                                                  (uint64_t)REST_MS)));
}

/* Doubles the timeout after a part timed out, at most once per timeout
 * period. */
static void wait_longer_if_late(const struct shard *s, struct large_write *x)
{
    if (instant_since(s->now, x->timer_start).ms < x->wait.ms)
        return;
    x->wait = MS(MIN_OF(2 * x->wait.ms, (uint64_t)PART_MAX_MS));
    x->timer_start = s->now;
}

void large_write_on_reply(struct shard *s, uint64_t id, const struct reply *r)
{
    struct large_write *x = s->large_writes->head;

    while (x && x->id != id)
        x = x->next;
    if (!x || x->stage != SENDING)
        return;
    x->in_flight--;
    if (r->status == STATUS_OK) {
        x->have = MIN_OF((size_t)r->argument, value_of(x).size);
        x->timer_start = s->now;
        if (!x->in_flight)
            start_pause(s, x);
    } else if (!x->refused) {
        wait_longer_if_late(s, x);
        x->part_failed = true;
        x->refused = is_permanent(r->status);
        pause_after(s, x, r);
    }
    shard_wake_by(&s->large_writes->next, s->now);
}

static bool has_moved(const struct shard *s, const struct large_write *x)
{
    return !x->page_term &&
           slot_hints_group(s, x->write->q.slot) != x->write->q.group;
}

/* Returns the replica that may propose the page `x`, or NULL. */
static struct replica *page_leader(struct shard *s, const struct large_write *x)
{
    struct replica *r = shard_find(s, x->first_group);

    return r && r->raft && r->role == GROUP_LEADER && r->term == x->page_term &&
                   !s->stopping
               ? r
               : NULL;
}

/* Sends a part of `x`, or its JOIN. May reply synchronously. */
static void route(struct shard *s, const struct large_write *x,
                  const struct routed *q, struct effects *fx)
{
    if (!x->page_term)
        requests_route(s, q, fx);
    else if (page_leader(s, x))
        propose_write(s, page_leader(s, x), q, fx);
    else
        replies_refuse(s, q->from, routed_op(q), q->group, STATUS_NOT_LEADER,
                       fx);
}

/* Restarts the write under a new ID, so that replies to old parts are
 * ignored. */
static void restart(struct shard *s, struct large_write *x)
{
    x->write->q.group = slot_hints_group(s, x->write->q.slot);
    x->stage = SENDING;
    x->id = rng_next(&s->rng);
    x->have = x->in_flight = 0;
}

static void send_part(struct shard *s, struct large_write *x,
                      struct effects *fx)
{
    static const struct session none;
    struct slice all = value_of(x);
    size_t size = MIN_OF(s->o.part_bytes, all.size - x->sent);
    struct buf *value = &s->large_writes->part;
    struct operation part = {.op = OP_PART, .argument = x->id,
                             .flags = any_group(&x->write->operation),
                             .key = x->write->operation.key};
    struct routed q = x->write->q;

    buf_clear(value);
    part_header(buf_grow(value, PART_HEADER_BYTES), (uint32_t)all.size,
                (uint32_t)x->sent);
    buf_append(value, all.data + x->sent, size);
    part.value = buf_slice(value);
    q.from = (struct origin){.conn = ORIGIN_SELF, .id = x->id,
                             .tag = RECEIVER_LARGE_WRITE};
    q.operation = &part;
    q.asked = OP_PART;
    q.session = &none;
    q.deadline = instant_min(q.deadline, instant_add(s->now, x->wait));
    x->sent += size;
    x->in_flight++;
    route(s, x, &q, fx);
}

static void send_parts(struct shard *s, struct large_write *x,
                       struct effects *fx)
{
    instant from = x->again.ms > x->rested.ms ? x->again : x->rested;
    size_t until;

    if (!instant_reached(s->now, from)) {
        shard_wake_by(&s->large_writes->next, from);
        return;
    }
    if (x->in_flight && others_write(s))
        return; /* finish this window and pause first */
    if (!x->in_flight) {
        x->sent = x->have; /* resend any lost parts */
        x->sent_at = x->timer_start = s->now;
    }
    until = MIN_OF(value_of(x).size, x->sent + TURN_BYTES);
    while (x->in_flight < window(s, x) && x->sent < until &&
           instant_reached(s->now, x->again))
        send_part(s, x, fx);
    if (!instant_reached(s->now, x->again))
        shard_wake_by(&s->large_writes->next, x->again);
}

bool large_write_admits(const struct shard *s, const struct operation *part)
{
    size_t bytes = 0;
    struct part x;

    if (!budgets_are_reduced() || !part_decode(part, &x))
        return true;
    for (unsigned i = 0; i < s->n_replicas; i++)
        for (const struct gathered *g = s->replicas[i]->machine.parts.head; g;
             g = g->next) {
            if (g->id == x.id)
                return true;
            /* Leave out values whose parts have stopped arriving, so that they
             * cannot block other writes. */
            if (g->clock_ms + ABANDONED_MS >= s->timekeeper.wall_ms)
                bytes += g->total;
        }
    return !bytes || bytes + x.total <= budget(BUDGET_PARTS);
}

void large_write_make_room(struct shard *s, struct replica *r,
                           const struct operation *part, struct effects *fx)
{
    uint64_t left[PARTS_VALUES_MAX];
    unsigned n = 0;
    struct part x;

    if (!part_decode(part, &x) || x.at ||
        parts_have_room(&r->machine.parts, x.total))
        return;
    for (const struct gathered *g = r->machine.parts.head; g; g = g->next)
        if (g->id != x.id && g->clock_ms + ABANDONED_MS < r->applied_clock_ms)
            left[n++] = g->id;
    for (unsigned i = 0; i < n; i++) {
        const struct operation drop = {.op = OP_JOIN, .argument = left[i]};
        if (!propose_own(s, r, &drop, RECEIVER_NONE, fx))
            return;
    }
}

/* ---- completion ---- */

static bool is_to_move(const struct shard *s, uint16_t slot)
{
    for (unsigned i = 0; i < s->map->n_moves; i++)
        if (slot_set_has(&s->map->moves[i].slots, slot))
            return true;
    return false;
}

static void join(struct shard *s, struct large_write *x, struct effects *fx)
{
    struct operation rest = x->write->operation;
    struct operation o = {.op = OP_JOIN, .argument = x->id, .key = rest.key,
                          .flags = any_group(&rest)};
    struct routed q = x->write->q;

    rest.value = slice_of(NULL, 0);
    buf_clear(&s->large_writes->part);
    operation_encode(&rest, &s->large_writes->part);
    o.value = buf_slice(&s->large_writes->part);
    q.operation = &o;
    q.asked = routed_op(&x->write->q);
    /* All parts have arrived, so any refusal was for a duplicate and can be
     * ignored. */
    x->refused = false;
    x->stage =
        is_to_move(s, q.slot) && !o.flags && !x->page_term ? JOINING : JOINED;
    route(s, x, &q, fx);
}

static bool removes_from_full_disk(const struct large_write *x)
{
    const struct operation *o = &x->write->operation;

    return x->why == STATUS_DISK_FULL && !operation_adds(o) &&
           (o->value.size <= VALUE_BYTES_MAX || any_group(o));
}

static void send_whole(struct shard *s, struct large_write *x,
                       struct effects *fx)
{
    x->stage = JOINED;
    requests_route(s, &x->write->q, fx);
}

static void refuse(struct shard *s, const struct large_write *x,
                   struct effects *fx)
{
    const struct routed *q = &x->write->q;
    enum status why = status_retry(x->why) == RETRY_UNSAFE
                          ? STATUS_UNAVAILABLE
                          : x->why;

    if (why == STATUS_NO_KEYSPACE)
        why = replies_no_keyspace(s, q->from.conn, q->keyspace);
    replies_refuse(s, q->from, routed_op(q), q->group, why, fx);
}

bool large_write_restarts(struct shard *s, struct origin to,
                          const struct reply *r)
{
    struct large_write *x = s->large_writes->head;

    while (x && !(x->stage == JOINING &&
                  !memcmp(&x->write->q.from, &to, sizeof to)))
        x = x->next;
    if (!x)
        return false;
    shard_wake_by(&s->large_writes->next, s->now);
    if (r->status == STATUS_MOVED ||
        (group_is_busy(r) && !x->write->session.after) ||
        (status_retry(r->status) == RETRY_SAFE && has_moved(s, x))) {
        restart(s, x);
        pause_after(s, x, r);
        return true;
    }
    x->stage = status_retry(r->status) == RETRY_NO ? JOINED : REPEATED;
    return false;
}

/* Removes the write. The requests waiting for it proceed, or fail if it did. */
static void end(struct shard *s, struct large_write **at, struct effects *fx)
{
    struct large_write *x = *at;
    bool whole = x->stage == JOINED;
    struct deferred_request *b;

    *at = x->next;
    s->large_writes->n--;
    if (x->stage == SENDING)
        refuse(s, x, fx);
    while ((b = deferred_pop(&x->behind))) {
        /* Route by the slot's current owner, except a scan, which may name its
         * group. */
        if (b->operation.op != OP_SCAN)
            b->q.group = slot_hints_group(s, b->q.slot);
        if (whole && may_go_in_parts(s, &b->q)) {
            begin(s, b, x->behind); /* the others now wait for `b` */
            break;
        }
        if (whole)
            requests_route(s, &b->q, fx);
        else
            replies_refuse(s, b->q.from, b->operation.op, b->q.group,
                           STATUS_NOT_LEADER, fx);
        free_later(s, b);
    }
    free_later(s, x->write);
    free(x);
}

void large_write_bury(struct shard *s)
{
    deferred_clear(&s->large_writes->spent);
}

void large_write_turn(struct shard *s, struct effects *fx)
{
    struct large_writes *l = s->large_writes;
    struct large_write **at = &l->head, *x;
    unsigned active = 0;

    if (!instant_reached(s->now, l->next))
        return;
    l->next = INSTANT_NEVER;
    while ((x = *at)) {
        if (x->stage == SENDING && has_moved(s, x))
            restart(s, x);
        if (x->stage == SENDING && x->have == value_of(x).size)
            join(s, x, fx);
        if (x->stage == SENDING && removes_from_full_disk(x))
            send_whole(s, x, fx);
        if (x->stage >= JOINED || x->refused ||
            (x->page_term && !page_leader(s, x)) ||
            instant_reached(s->now, x->write->q.deadline)) {
            end(s, at, fx);
            continue;
        }
        shard_wake_by(&l->next, x->write->q.deadline);
        if (x->stage == SENDING && active < ACTIVE) {
            send_parts(s, x, fx);
            /* A write that waits to retry does not count as active. */
            active += instant_reached(s->now, x->again);
        }
        at = &x->next;
    }
    INVARIANT(l->head || (!l->n && !l->bytes));
}

instant large_write_wake_at(const struct shard *s)
{
    return s->large_writes->next;
}

unsigned large_write_count(const struct shard *s)
{
    return s->large_writes->n;
}

void large_write_free(struct large_writes *l)
{
    struct large_write *x;

    while ((x = l->head)) {
        l->head = x->next;
        deferred_free(x->write);
        deferred_clear(&x->behind);
        free(x);
    }
    deferred_clear(&l->spent);
    buf_release(&l->part);
    free(l);
}
