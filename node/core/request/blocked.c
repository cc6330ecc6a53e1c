/* blocked.c - see blocked.h. */
#include "node/core/request/blocked.h"

#include <assert.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/jobs/fitness/slowdown.h"
#include "node/core/jobs/reaper.h"
#include "node/core/request/blocked_queues.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/watch/key_events.h"
#include "node/core/watch/watches.h"
#include "node/machine/ops/machine_flush.h"
#include "proto/base/planted.h"
#include "proto/op/key_filter.h"
#include "proto/slot.h"

enum {
    SWEEP_MS = 100,   /* minimum interval between deadline checks */
    AGAIN_MS = 10,    /* retry delay when the read pool is full */
    HANDOVER_MS = 3,  /* a batch waits this long for a lock's next holder */
    TURN_QUEUES = 512, /* keys read per loop iteration */
    TURN_WAKES = 1024, /* waits woken, or timed out, per loop iteration */
    TURN_REPLY_BYTES = 4 << 20, /* key event bytes per loop iteration */
};

/* ---- waits ---- */

static void ends_at(struct blocked *b, struct wait *w, instant until)
{
    w->until = until;
    shard_wake_by(&b->next_sweep, until);
}

static bool has_reply(const struct wait *w)
{
    return w->woken || (w->batch && w->batch->answered);
}

static void refuse(struct shard *s, const struct wait *w, enum status why,
                   struct effects *fx)
{
    if (!has_reply(w))
        replies_refuse(s, w->from, OP_AWAIT, w->queue->group, why, fx);
    if (w->batch)
        w->batch->answered = true;
}

static void end(struct shard *s, struct wait *w, enum status why,
                struct effects *fx)
{
    refuse(s, w, why, fx);
    wait_drop(s->blocked, w);
}

/* Ends the wait of a client that is gone, and may return. */
static void vacate(struct shard *s, struct wait *w, enum status why,
                   struct effects *fx)
{
    refuse(s, w, why, fx);
    if (w->asked.kind != AWAIT_LOCK || !w->asked.after || w->vacant) {
        wait_drop(s->blocked, w);
        return;
    }
    ends_at(s->blocked, w, instant_add(s->now, MS(AWAIT_PLACE_MS)));
    wait_vacate(s->blocked, w);
}

/* Answers a wait for a lock, which keeps its place for a while. */
static void reply_and_keep(struct shard *s, struct wait *w, enum status st,
                           struct effects *fx)
{
    refuse(s, w, st, fx);
    w->woken = true;
    ends_at(s->blocked, w, instant_add(s->now, MS(AWAIT_CLAIM_MS)));
}

struct blocked *blocked_new(void)
{
    struct blocked *b = xcalloc(1, sizeof *b);

    TAILQ_INIT(&b->dirty);
    b->next_check = b->next_sweep = INSTANT_NEVER;
    return b;
}

static struct buf *new_reply_buffer(struct blocked *b)
{
    if (b->n_replies == b->cap_replies) {
        b->cap_replies = b->cap_replies ? 2 * b->cap_replies : 8;
        b->replies = xrealloc(b->replies, b->cap_replies * sizeof *b->replies);
    }
    b->replies[b->n_replies] = (struct buf){0};
    return &b->replies[b->n_replies++];
}

static void free_replies(struct blocked *b)
{
    while (b->n_replies)
        buf_release(&b->replies[--b->n_replies]);
    b->reply_bytes = 0;
}

void blocked_free(struct blocked *b)
{
    for (struct wait *w = LIST_FIRST(&b->all), *next; w; w = next) {
        next = LIST_NEXT(w, in_all);
        wait_drop(b, w);
    }
    free_replies(b);
    free(b->replies);
    free(b);
}

unsigned blocked_count(const struct blocked *b)
{
    return b->count;
}

/* ---- incoming requests ---- */

/* Returns OK if a wait for a key in `slot` belongs here, else the error. */
static enum status check_key(const struct shard *s, const struct replica *r,
                             uint32_t keyspace, uint16_t slot)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, keyspace);

    if (k ? k->state != KEYSPACE_ACTIVE : map_keyspace_given(s->map, keyspace))
        return STATUS_NO_KEYSPACE;
    return slots_own(r->slots, slot) ? STATUS_OK : STATUS_MOVED;
}

/* Returns true if the waiting command writes and its group is read-only. It is
 * then woken, so that it runs and gets READONLY. */
static bool cannot_consume(const struct replica *r, enum await_kind kind)
{
    return (kind == AWAIT_ELEMENTS || kind == AWAIT_GROUP ||
            kind == AWAIT_LOCK) &&
           !gate_is_open(&r->machine.gate, r->applied_clock_ms);
}

static bool is_for(const struct wait *w, const struct routed *q)
{
    struct slice key = q->operation->key;

    return w->queue->group == q->group &&
           slice_equal(queue_key(w->queue), key) &&
           (!key.size || w->queue->keyspace == q->keyspace);
}

/* Returns true if the request need not be queued. `*now` is then its reply. */
static bool is_answered(const struct shard *s, const struct replica *r,
                        const struct routed *q, const struct await *a,
                        struct reply *now)
{
    if (a->kind == AWAIT_KEY_EVENTS)
        now->version = r->watched->recent.through;
    else if (a->kind != AWAIT_OVER)
        now->status = check_key(s, r, q->keyspace, q->slot);
    return now->status != STATUS_OK || a->kind == AWAIT_OVER ||
           cannot_consume(r, a->kind) ||
           (a->kind == AWAIT_KEY_EVENTS && a->after > now->version);
}

static void begin(struct blocked *b, struct wait *w, const struct routed *q,
                  const struct await *a)
{
    wait_set(b, w, a);
    w->from = q->from;
    ends_at(b, w, q->deadline);
    queue_mark(b, w->queue);
}

/* Gives a named waiter its former place, and tells it that place's `since`,
 * which it needs at the next leader. */
static void take_back(struct shard *s, struct wait *w, const struct await *a,
                      struct effects *fx)
{
    wait_inherit(s->blocked, w);
    if (!w->asked.since || w->asked.since >= a->since)
        return;
    replies_send(s, w->from, OP_AWAIT,
                 &(struct reply){.version = w->asked.since}, fx);
    w->woken = true;
    reply_and_keep(s, w, STATUS_OK, fx);
}

static void take_one(struct shard *s, struct replica *r, const struct routed *q,
                     const struct await *a, struct effects *fx)
{
    struct blocked *b = s->blocked;
    struct reply now = {0};
    bool answered = is_answered(s, r, q, a, &now);
    struct wait *w = wait_find(b, a->id);

    if (w && (answered || !is_for(w, q))) {
        (a->kind == AWAIT_OVER && a->after ? vacate : end)(
            s, w, STATUS_CANCELLED, fx);
        w = NULL;
    }
    if (!answered && !w &&
        (b->ids.count >= BLOCKED_MAX || b->bytes >= budget(BUDGET_BLOCKED)))
        now.status = STATUS_BUSY;
    if (now.status != STATUS_OK) {
        replies_refuse(s, q->from, OP_AWAIT, r->group, now.status, fx);
        return;
    }
    if (answered && a->kind == AWAIT_KEY_EVENTS &&
        !PLANTED(EVENTS_FROM_OLD_STATE)) {
        /* Answer only after a ReadIndex round, because a new or deposed leader
         * may report an outdated version. */
        const struct request read = {.from = q->from, .deadline = q->deadline,
                                     .operation = *q->operation};
        (void)readpath_submit(s, r, &read, 0, 0, 0, false, fx);
        return;
    }
    if (answered) {
        replies_send(s, q->from, OP_AWAIT, &now, fx);
        return;
    }
    if (w) { /* a renewed wait keeps its position */
        refuse(s, w, STATUS_CANCELLED, fx);
        wait_unclaim(b, w);
    } else {
        w = wait_new(b, queue_for(s, q, a->key), a, NULL);
    }
    begin(b, w, q, a);
    if (a->kind == AWAIT_LOCK && a->after)
        take_back(s, w, a, fx);
}

/* Returns true if the memory budget allows a wait on several keys. Key bytes
 * count twice, which leaves room for commands with few keys. */
static bool has_room_for_batch(const struct blocked *b)
{
    return b->batch_bytes + b->queues.count * sizeof(struct queue) +
               2 * b->bytes < budget(BUDGET_BLOCKED);
}

static void take_batch(struct shard *s, const struct replica *r,
                       const struct routed *q, const struct await *a,
                       struct effects *fx)
{
    struct blocked *b = s->blocked;
    enum status st = has_room_for_batch(b) ? STATUS_OK : STATUS_BUSY;
    struct reader more = reader_of(a->more_keys);
    struct wait_batch *batch;

    for (struct slice key = a->key; key.size && st == STATUS_OK;
         key = await_next_key(&more))
        st = check_key(s, r, q->keyspace, slot_in(q->keyspace, key));
    if (st != STATUS_OK) {
        replies_refuse(s, q->from, OP_AWAIT, r->group, st, fx);
        return;
    }
    batch = wait_batch_new(b, a->id);
    more = reader_of(a->more_keys);
    for (struct slice key = a->key; key.size; key = await_next_key(&more))
        begin(b, wait_new(b, queue_for(s, q, key), a, batch), q, a);
}

void blocked_submit(struct shard *s, struct replica *r, const struct routed *q,
                    struct effects *fx)
{
    struct wait_batch *replaced;
    struct await a;

    if (await_decode(q->operation, &a) != STATUS_OK)
        assert(!"it was decoded to find its group");
    if (a.kind == AWAIT_KEY_EVENTS || a.kind == AWAIT_GROUP ||
        a.kind == AWAIT_LOCK)
        reaper_listen(s, r, q->deadline);
    replaced = wait_batch_find(s->blocked, a.id);
    if (a.more_keys.size && !cannot_consume(r, a.kind))
        take_batch(s, r, q, &a, fx);
    else
        take_one(s, r, q, &a, fx);
    if (!replaced)
        return;
    /* Cancel the replaced waits last. A consumer group's state is freed with
     * its last wait, so the new waits must exist first. */
    for (struct wait *w = LIST_FIRST(&replaced->waits), *next; w; w = next) {
        next = LIST_NEXT(w, in_batch);
        end(s, w, STATUS_CANCELLED, fx);
    }
}

void blocked_confirmed(struct shard *s, const struct replica *r,
                       const struct read *x, struct effects *fx)
{
    static const uint8_t whole[KEY_EVENTS_HEADER_BYTES] = {0},
                         missing[KEY_EVENTS_HEADER_BYTES] = {1};
    const struct operation o = {.op = OP_AWAIT,
                                .value = slice_of(x->key, x->key_size)};
    struct reply reply = {.version = r->watched->recent.through};
    struct await a;

    if (await_decode(&o, &a) != STATUS_OK)
        assert(!"it was decoded when it came");
    if (a.after != AWAIT_FROM_NOW) {
        /* Report missed events if the client's version is still ahead of ours:
         * the group was then rolled back. */
        reply.has_value = true;
        reply.value = slice_of(a.after > reply.version ? missing : whole,
                               KEY_EVENTS_HEADER_BYTES);
        reply.version = MIN_OF(reply.version, a.after);
    } else if (!a.type) {
        struct buf *out = new_reply_buffer(s->blocked);
        key_events_finished(&r->machine.locks, r->applied, out);
        reply.has_value = true;
        reply.value = buf_slice(out);
    }
    replies_send(s, x->from, OP_AWAIT, &reply, fx);
}

/* ---- waking ---- */

static void note_change(struct blocked *b, struct queue *q,
                        const struct change *c)
{
    if (!q)
        return;
    if (c->key_event != KEY_EVENT_NONE || c->type != LAYOUT_TYPE_STREAM)
        q->news = c->version;
    else if (q->news == UINT64_MAX)
        q->news = c->version - 1;
    if (c->kind == CHANGE_PUT || q->consumer_groups || q->lock_waits)
        queue_mark(b, q);
}

static void note_key_events(struct blocked *b, struct queue *q,
                            const struct change *changes, unsigned n)
{
    struct wait *w;

    if (!q)
        return;
    queue_mark(b, q);
    TAILQ_FOREACH(w, &q->waits, in_queue)
        for (unsigned i = 0; i < n && w->quiet; i++)
            w->quiet = !change_is_flush(changes[i].kind, changes[i].key) &&
                       !key_filter_matches(blob_slice(w->filter),
                                           changes[i].keyspace, changes[i].key);
}

static void note_flush(struct blocked *b, uint32_t group,
                       const struct change *c)
{
    struct wait *w;

    LIST_FOREACH(w, &b->all, in_all)
        if (w->queue->group == group && w->queue->keyspace == c->keyspace &&
            w->queue->size)
            note_change(b, w->queue, c);
}

void blocked_changed(struct shard *s, const struct replica *r,
                     const struct change *changes, unsigned n)
{
    const struct machine_step *step = &r->apply.steps[r->apply.step];
    struct blocked *b = s->blocked;

    if (!b->count || r->role != GROUP_LEADER)
        return;
    /* An OP_GATE ends its step. A standby never has waiting consumers. */
    b->needs_review =
        step->reowned || (step->ends && r->machine.gate.mode != GATE_STANDBY &&
                          cannot_consume(r, AWAIT_ELEMENTS));
    note_key_events(b, queue_find(s, r->group, 0, slice_of("", 0)), changes, n);
    for (unsigned i = 0; i < n; i++)
        if (change_is_flush(changes[i].kind, changes[i].key))
            note_flush(b, r->group, &changes[i]);
        else if (changes[i].kind <= CHANGE_EXPIRE)
            note_change(b, queue_find(s, r->group, changes[i].keyspace,
                                      changes[i].key), &changes[i]);
}

/* Returns true if a reply is likely to reach the waiting client's node. If not,
 * no elements are reserved for that client, or each client of a dead node would
 * block the others for a second. */
static bool is_reachable(struct shard *s, const struct wait *w)
{
    struct peer *p;

    if (!(w->from.conn & ORIGIN_PEER))
        return true;
    p = peers_of_origin(s, w->from.conn);
    if (detector_suspects(p) || !p->up[CHANNEL_BULK] ||
        w->from.conn != peers_origin(p))
        return false;
    if (p->node != s->o.node)
        detector_watch(s, p); /* so that a failure is noticed soon */
    return true;
}

static bool has_turn(const struct consumers *c, uint64_t version)
{
    return MIN_OF(version, c->queue->news) > c->empty_at &&
           c->woken < MAX_OF(c->served, 1u);
}

/* Returns true if the key's value `v` should wake `w`. Unlike other waits,
 * those of consumer groups also wake if the stream is gone. */
static bool is_due(struct shard *s, const struct wait *w,
                   const struct layout_value *v)
{
    uint64_t version = v->version;

    /* A batch waits after a version of this group, not of the primary. */
    if (w->batch) {
        const struct replica *r = shard_find(s, w->queue->group);
        version = MAX_OF(version, r->machine.replay.stream_version);
    }
    if (w->consumers)
        return v->type != LAYOUT_TYPE_STREAM ||
               has_turn(w->consumers, v->version);
    return v->version && w->asked.type == v->type &&
           w->asked.kind != AWAIT_LOCK &&
           (w->asked.kind == AWAIT_ELEMENTS || version > w->asked.after);
}

static void reply_ready(struct shard *s, const struct wait *w, uint64_t version,
                        struct effects *fx)
{
    struct reply reply = {.version = version};

    if (w->batch) {
        const struct replica *r = shard_find(s, w->queue->group);
        reply.version = MAX_OF(version, r->watched->recent.through);
        w->batch->answered = true;
    }
    replies_send(s, w->from, OP_AWAIT, &reply, fx);
}

/* Wakes the waits that the value `v` with `count` elements can satisfy. Both
 * are zero if the key is absent. Beyond the budget, the key is read again. */
static void wake(struct shard *s, struct queue *q, const struct layout_value *v,
                 uint64_t count, struct effects *fx)
{
    /* Each key wakes at least one, so that no herd starves another key. */
    const unsigned wakes_max = MAX_OF(s->blocked->wakes + 1, TURN_WAKES);

    for (struct wait *w = TAILQ_FIRST(&q->waits), *next; w; w = next) {
        bool takes = w->asked.kind == AWAIT_ELEMENTS;
        next = TAILQ_NEXT(w, in_queue);
        if (has_reply(w) || !is_due(s, w, v))
            continue;
        if (takes && q->claimed >= count && !PLANTED(WOKEN_TOO_EARLY)) {
            if (!q->consumer_groups)
                return;
            continue;
        }
        if (s->blocked->wakes >= wakes_max) {
            queue_mark(s->blocked, q);
            return;
        }
        s->blocked->wakes++;
        reply_ready(s, w, v->version, fx);
        if (!(takes || w->consumers) || !is_reachable(s, w)) {
            wait_drop(s->blocked, w);
            continue;
        }
        w->woken = true;
        q->claimed += w->asked.takes;
        if (w->consumers)
            w->consumers->woken++;
        ends_at(s->blocked, w, instant_add(s->now, MS(AWAIT_CLAIM_MS)));
    }
}

/* Returns the first wait for the lock, or NULL. `q` may be NULL. */
static struct wait *first_lock_wait(const struct queue *q)
{
    struct wait *w = q && q->lock_waits ? TAILQ_FIRST(&q->waits) : NULL;

    while (w && (w->asked.kind != AWAIT_LOCK || w->vacant))
        w = TAILQ_NEXT(w, in_queue);
    return w;
}

/* Returns true if it has woken a wait. */
static bool offer_lock(struct shard *s, const struct queue *q,
                       struct effects *fx)
{
    struct wait *w = first_lock_wait(q);

    if (!w || w->woken)
        return false;
    reply_and_keep(s, w, STATUS_OK, fx);
    return true;
}

static void end_handover(struct shard *s)
{
    const uint32_t group = s->blocked->handover.group;
    struct replica *r = group ? shard_find(s, group) : NULL;

    if (r)
        shard_mark(s, r);
    s->blocked->handover.group = 0;
}

void blocked_deleting(struct shard *s, const struct replica *r,
                      const struct routed *q, struct effects *fx)
{
    struct blocked *b = s->blocked;

    if (!b->count ||
        !offer_lock(s, queue_find(s, q->group, q->keyspace, q->operation->key),
                    fx))
        return;
    end_handover(s);
    b->handover.group = r->group;
    b->handover.batch = r->proposals.open.seq;
    b->handover.until = instant_add(r->proposals.open.begun, MS(HANDOVER_MS));
}

bool blocked_holds(const struct shard *s, const struct replica *r)
{
    const struct blocked *b = s->blocked;

    return r->group && b->handover.group == r->group &&
           b->handover.batch == r->proposals.open.seq &&
           !instant_reached(s->now, b->handover.until);
}

void blocked_check_ticket(struct shard *s, struct routed *q,
                          struct operation *o, struct session *session)
{
    const struct wait *first = first_lock_wait(
        queue_find(s, q->group, q->keyspace, q->operation->key));

    *o = *q->operation;
    *session = *q->session;
    if (first && first == wait_find(s->blocked, o->argument)) {
        /* The applied state may lack the release, so the log must decide. */
        session->only_attempt = false;
        end_handover(s);
    } else if (first && !PLANTED(LOCK_QUEUE_JUMPED)) {
        /* A refusal here would hide the result of an earlier attempt. */
        o->flags ^= OPERATION_IF_ABSENT | OPERATION_IF_VERSION;
        o->if_version = UINT64_MAX;
    }
    o->argument = 0;
    q->operation = o;
    q->session = session;
}

void blocked_on_read(struct shard *s, struct read *x, const struct event *e,
                     struct effects *fx)
{
    struct queue *q =
        queue_find(s, x->group, x->keyspace,
                   slice_of(x->key + LAYOUT_DATA_PREFIX_BYTES,
                            x->key_size - LAYOUT_DATA_PREFIX_BYTES));
    const uint64_t clock_ms = x->clock_ms;
    struct layout_collection c = {0};
    enum status st = e->read.status;
    struct layout_value v;

    read_free(&s->read_pool, x);
    if (!q)
        return;
    if (st == STATUS_OK)
        st = layout_value_parse(e->read.record, &v);
    if (st == STATUS_OK && v.type != LAYOUT_TYPE_BYTES)
        st = layout_collection_parse(v.flags, v.bytes, &c);
    if (st == STATUS_OK && !layout_value_expired(&v, clock_ms)) {
        wake(s, q, &v, c.count, fx);
        return;
    }
    if (st == STATUS_OK || st == STATUS_NOT_FOUND) {
        offer_lock(s, q, fx);
        if (q->consumer_groups)
            wake(s, q, &(struct layout_value){0}, 0, fx);
        return;
    }
    /* The key could not be read. Wake all blocked clients, so that each gets
     * the error from its own read. */
    for (struct wait *w = TAILQ_FIRST(&q->waits), *next; w; w = next) {
        next = TAILQ_NEXT(w, in_queue);
        end(s, w, STATUS_OK, fx);
    }
}

/* Starts reading the key's header. Returns false if the read pool is full. */
static bool read_header(struct shard *s, const struct replica *r,
                        const struct queue *q, struct effects *fx)
{
    struct read *x =
        read_new(&s->read_pool, LAYOUT_DATA_PREFIX_BYTES + (size_t)q->size);
    struct effect *e;

    if (!x)
        return false;
    layout_data_key(x->key, q->keyspace, queue_key(q));
    x->op = OP_AWAIT;
    x->from = (struct origin){.conn = ORIGIN_SELF};
    x->group = q->group;
    x->keyspace = q->keyspace;
    x->clock_ms = r->applied_clock_ms;
    e = effects_add(fx, EFFECT_READ, q->group);
    e->read.token = (uint64_t)(uintptr_t)x;
    e->read.key = slice_of(x->key, x->key_size);
    e->read.from = x->from;
    e->read.want = LAYOUT_HEADS_BYTES;
    return true;
}

/* Returns true if an empty reply can be put off. The sender's position must
 * stay in the newest quarter of the history, so that it can ask again. */
static bool may_stay_quiet(const struct wait *w, const struct recent *h)
{
    return w->filter && !w->overdue &&
           h->through - w->asked.after <= (h->through - h->begin) / 4;
}

/* Replies with new key events. Returns false, with `q` still valid, if this
 * loop iteration's byte limit is reached. */
static bool send_key_events(struct shard *s, struct replica *r, struct queue *q,
                            struct effects *fx)
{
    static const uint8_t nothing[KEY_EVENTS_HEADER_BYTES] = {0};
    const instant progress = instant_add(s->now, MS(AWAIT_PROGRESS_MS));
    const struct recent *h = &r->watched->recent;
    struct blocked *b = s->blocked;

    for (struct wait *w = TAILQ_FIRST(&q->waits), *next; w; w = next) {
        struct reply reply = {.has_value = true};
        const struct slice filter = blob_slice(w->filter);
        struct buf *out;
        next = TAILQ_NEXT(w, in_queue);
        if (w->asked.after >= h->through || (w->quiet && may_stay_quiet(w, h)))
            continue;
        if (b->reply_bytes >= TURN_REPLY_BYTES)
            return false;
        out = new_reply_buffer(b);
        reply.version = key_events_reply(
            h, w->asked.after, w->filter || w->asked.type == AWAIT_EVERY_CHANGE,
            w->filter ? &filter : NULL, out);
        reply.value = buf_slice(out);
        w->quiet = may_stay_quiet(w, h) &&
                   slice_equal(reply.value, slice_of(nothing, sizeof nothing));
        if (w->quiet) {
            ends_at(b, w, instant_min(w->until, progress));
            continue;
        }
        b->reply_bytes += out->size;
        slowdown_for_feed(s, r, w->by_id.hash,
                          recent_bytes_after(h, reply.version),
                          r->watched->history_max);
        replies_send(s, w->from, OP_AWAIT, &reply, fx);
        wait_drop(b, w);
    }
    return true;
}

/* ---- ending waits without data ---- */

void blocked_deposed(struct shard *s, const struct replica *r,
                     struct effects *fx)
{
    for (struct wait *w = LIST_FIRST(&s->blocked->all), *next; w; w = next) {
        next = LIST_NEXT(w, in_all);
        if (w->queue->group != r->group)
            continue;
        if (!PLANTED(WAITER_FORGOTTEN))
            refuse(s, w, STATUS_NOT_LEADER, fx);
        wait_drop(s->blocked, w);
    }
}

void blocked_peers_changed(struct shard *s)
{
    for (struct wait *w = LIST_FIRST(&s->blocked->all), *next; w; w = next) {
        next = LIST_NEXT(w, in_all);
        if (w->woken && !w->vacant && !is_reachable(s, w))
            vacate(s, w, STATUS_OK, NULL); /* it has its reply */
    }
}

void blocked_review(struct shard *s, struct effects *fx)
{
    for (struct wait *w = LIST_FIRST(&s->blocked->all), *next; w; w = next) {
        const struct queue *q = w->queue;
        const struct replica *r = shard_find(s, q->group);
        enum status why =
            q->size ? check_key(s, r, q->keyspace, q->slot) : STATUS_OK;
        next = LIST_NEXT(w, in_all);
        if (why != STATUS_OK || cannot_consume(r, w->asked.kind))
            end(s, w, why, fx);
    }
}

void blocked_applied(struct shard *s, struct effects *fx)
{
    struct blocked *b = s->blocked;

    if (!b->needs_review)
        return;
    b->needs_review = false;
    blocked_review(s, fx);
}

static void sweep(struct shard *s, struct effects *fx)
{
    struct blocked *b = s->blocked;
    instant earliest = INSTANT_NEVER;
    unsigned due = 0;

    for (struct wait *w = LIST_FIRST(&b->all), *next; w; w = next) {
        next = LIST_NEXT(w, in_all);
        if (instant_reached(s->now, w->until) && ++due > TURN_WAKES)
            return; /* the next turn sweeps again */
        if (w->filter && !w->overdue && instant_reached(s->now, w->until)) {
            w->overdue = true;
            w->until = instant_add(s->now, MS(SWEEP_MS));
            queue_mark(b, w->queue);
        }
        if (w->asked.kind == AWAIT_LOCK && !w->woken &&
            instant_reached(s->now, w->until))
            reply_and_keep(s, w, STATUS_TIMEOUT, fx);
        if (instant_reached(s->now, w->until))
            vacate(s, w, STATUS_TIMEOUT, fx);
        else
            earliest = instant_min(earliest, w->until);
    }
    if (due) /* it may have left a vacant place */
        earliest =
            instant_min(earliest, instant_add(s->now, MS(AWAIT_PLACE_MS)));
    b->next_sweep = (instant){MAX_OF(earliest.ms, s->now.ms + SWEEP_MS)};
}

/* ---- per-iteration work ---- */

void blocked_bury(struct shard *s)
{
    free_replies(s->blocked);
}

void blocked_turn(struct shard *s, struct effects *fx)
{
    struct blocked *b = s->blocked;
    struct queue *q;

    if (instant_reached(s->now, b->handover.until))
        end_handover(s);
    if (instant_reached(s->now, b->next_sweep))
        sweep(s, fx);
    b->wakes = 0;
    b->next_check = INSTANT_NEVER;
    for (unsigned n = 0; (q = TAILQ_FIRST(&b->dirty)); n++) {
        struct replica *r = shard_find(s, q->group);
        bool of_key = q->size;
        assert(r && r->role == GROUP_LEADER);
        if (n == TURN_QUEUES) {
            b->next_check = s->now;
            return;
        }
        queue_unmark(b, q);
        if (of_key ? read_header(s, r, q, fx) : send_key_events(s, r, q, fx))
            continue;
        queue_mark(b, q);
        b->next_check = instant_add(s->now, MS(of_key ? AGAIN_MS : 0));
        return;
    }
}

instant blocked_wake_at(const struct shard *s)
{
    const struct blocked *b = s->blocked;
    const instant next = instant_min(b->next_check, b->next_sweep);

    return b->handover.group ? instant_min(next, b->handover.until) : next;
}
