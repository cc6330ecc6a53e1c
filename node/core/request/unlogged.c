/* unlogged.c - see unlogged.h. */
#include "node/core/request/unlogged.h"

#include <assert.h>
#include <stdlib.h>
#include <xxhash.h>

#include "node/core/request/propose.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/shard_state.h"
#include "node/machine/ops/no_change.h"
#include "proto/base/hash_table.h"
#include "proto/base/path_count.h"

enum { WRITES_KEPT = 2048, WRITES_MAX = 8192, VALUE_KEPT_BYTES = 512 };

struct unlogged_write {
    struct hash_table_item item; /* must be first */
    STAILQ_ENTRY(unlogged_write) by_age;
    struct unlogged_write *later; /* used by log_earlier() */
    enum { WAITING, ANSWERED, REFUSED, LOGGED } state;
    struct read *read; /* refers to it until its ReadIndex round ends */
    struct routed q;
    struct session session;
    size_t size;
    uint8_t reply[];
};

struct unlogged {
    struct no_change trial;
    struct hash_table by_session;
    STAILQ_HEAD(, unlogged_write) by_age;
};

struct unlogged *unlogged_new(uint64_t seed)
{
    struct unlogged *u = xcalloc(1, sizeof *u);

    u->trial.call.seed = seed;
    STAILQ_INIT(&u->by_age);
    return u;
}

static void forget_oldest(struct unlogged *u)
{
    struct unlogged_write *w = STAILQ_FIRST(&u->by_age);

    STAILQ_REMOVE_HEAD(&u->by_age, by_age);
    hash_table_remove(&u->by_session, &w->item);
    free(w);
}

void unlogged_free(struct unlogged *u)
{
    while (u->by_session.count)
        forget_oldest(u);
    no_change_release(&u->trial);
    free(u);
}

void unlogged_turn(struct shard *s)
{
    while (s->unlogged->by_session.count > WRITES_KEPT &&
           !STAILQ_FIRST(&s->unlogged->by_age)->read)
        forget_oldest(s->unlogged);
}

static uint64_t hash_of(const struct shard *s, const struct session *id,
                        uint64_t sequence)
{
    return XXH3_64bits_withSeed(id->client, sizeof id->client,
                                s->o.seed + sequence);
}

/* Returns the write with this number from the client of `q`, or NULL. */
static struct unlogged_write *find(const struct shard *s,
                                   const struct routed *q, uint64_t sequence)
{
    const struct hash_table *t = &s->unlogged->by_session;
    struct unlogged_write *w;

    if (!sequence || !t->count)
        return NULL;
    w = (void *)hash_table_first(t, hash_of(s, q->session, sequence));
    return w && w->q.group == q->group ? w : NULL;
}

static struct unlogged_write *add(struct shard *s, const struct routed *q,
                                  const struct operation_reply *reply)
{
    const size_t size = operation_reply_bytes(reply);
    struct unlogged *u = s->unlogged;
    struct unlogged_write *w;

    if (reply->value.size > VALUE_KEPT_BYTES ||
        u->by_session.count >= WRITES_MAX || find(s, q, q->session->sequence))
        return NULL;
    w = xmalloc(sizeof *w + size);
    *w = (struct unlogged_write){
        .state = ANSWERED, .session = *q->session, .size = size,
        .q = {.from = q->from, .keyspace = q->keyspace, .session = &w->session,
              .deadline = q->deadline, .slot = q->slot, .group = q->group,
              .asked = routed_op(q)}};
    operation_reply_write(reply, w->reply);
    hash_table_add(&u->by_session, &w->item,
                   hash_of(s, q->session, q->session->sequence));
    STAILQ_INSERT_TAIL(&u->by_age, w, by_age);
    return w;
}

void unlogged_remember(struct shard *s, const struct routed *q,
                       const struct operation_reply *reply)
{
    if (q->session->sequence)
        (void)add(s, q, reply);
}

static bool is_unlogged(const struct unlogged_write *w)
{
    return w && (w->state == WAITING || w->state == ANSWERED);
}

/* Proposes the replies of the unlogged writes that `q` follows, oldest first.
 * If a reply were lost otherwise, its write could not be retried in order. */
static void log_earlier(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx)
{
    struct unlogged_write *first = NULL, *w;

    for (w = find(s, q, q->session->after); is_unlogged(w);
         w = find(s, q, w->session.after)) {
        if (w->state == ANSWERED)
            w->q.from = (struct origin){.conn = ORIGIN_SELF};
        if (w->session.after < q->session->acknowledged)
            w->session.after = 0;
        w->state = LOGGED;
        w->later = first;
        first = w;
    }
    for (w = first; w; w = w->later) {
        const struct operation o = {.op = OP_OUTCOME,
                                    .value = slice_of(w->reply, w->size)};
        struct routed outcome = w->q;
        outcome.operation = &o;
        COUNT_PATH(write_logged_later, true);
        propose_write(s, r, &outcome, fx);
        /* The entry now answers it, and may fail. Reads run in order, so this
         * keeps the connection's later ones from being answered first. */
        if (w->read)
            w->read->after = proposed_writes_last(s, w->q.from.conn, r);
    }
    if (first && !proposals_open_empty(&r->proposals)) /* a script must wait */
        proposed_writes_note(s, q->from, r, r->proposals.open.seq);
}

/* Returns true if the applied state is current, and would execute `q`. Locked
 * keys do not get here (wait_slot.h). */
static bool is_executable(struct shard *s, struct replica *r,
                          const struct routed *q, uint64_t *now_ms)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, q->keyspace);
    struct session id = *q->session;

    script_queue_resolve_after(s, &id);
    return !proposed_writes_is_pending(s, q->from, r) &&
           r->mode == REPLICA_SERVING && r->apply.state == APPLY_IDLE &&
           r->applied == r->committed && !s->stopping && !s->nearly_full &&
           !s->log_full && k && k->state == KEYSPACE_ACTIVE &&
           !keyspaces_is_purged(&r->machine.keyspaces, q->keyspace) &&
           machine_owns(&r->machine, q->slot) &&
           timekeeper_stamp(s, r, now_ms) && session_is_timely(&id, *now_ms) &&
           gate_is_open(&r->machine.gate, *now_ms) &&
           (is_unlogged(find(s, q, id.after)) ||
            sessions_is_in_order(&r->machine.sessions, &id));
}

static struct unlogged_write *try_write(struct shard *s, struct replica *r,
                                        const struct routed *q)
{
    const struct operation *o = q->operation;
    struct no_change *x = &s->unlogged->trial;
    struct operation_reply reply;

    if (!q->session->only_attempt || o->flags & OPERATION_ANY_GROUP ||
        !no_change_is_possible(o) || !is_executable(s, r, q, &x->now_ms))
        return NULL;
    x->machine = &r->machine;
    x->peek = &applying_step(&r->apply)->peek;
    x->keyspace = q->keyspace;
    if (!no_change_reply(x, o, &reply) ||
        sessions_recall(&r->machine.sessions, q->session).size)
        return NULL;
    if (o->op == OP_DELETE && reply.status == STATUS_NOT_FOUND)
        reply.version = machine_version(&r->machine, r->applied);
    return add(s, q, &reply);
}

bool unlogged_submit(struct shard *s, struct replica *r, const struct routed *q,
                     struct effects *fx)
{
    struct unlogged_write *w = try_write(s, r, q);
    const struct origin self = {.conn = ORIGIN_SELF, .id = (uintptr_t)w,
                                .tag = RECEIVER_UNLOGGED};

    if (!w) {
        log_earlier(s, r, q, fx);
        return false;
    }
    w->state = WAITING;
    w->read = readpath_confirm(
        s, r, &(struct request){.from = self, .deadline = q->deadline}, false,
        fx);
    return true;
}

void unlogged_on_confirmed(struct shard *s, uint64_t id, enum status st,
                           struct effects *fx)
{
    struct unlogged_write *w = (void *)(uintptr_t)id;
    const struct routed *q = &w->q;
    const struct unlogged_write *before = find(s, q, w->session.after);
    struct reply reply = {0};

    w->read = NULL;
    if (w->state != WAITING)
        return;
    if (st == STATUS_OK && before && before->state == REFUSED)
        st = STATUS_BUSY;
    w->state = st == STATUS_OK ? ANSWERED : REFUSED;
    COUNT_PATH(write_unlogged, st == STATUS_OK);
    if (operation_reply_decode(slice_of(w->reply, w->size), &reply.operation))
        assert(!"it was encoded here");
    if (st == STATUS_OK)
        replies_send_result(s, q->from, q->asked, q->group, false, &reply, fx);
    else
        replies_refuse(s, q->from, q->asked, q->group, st, fx);
}
