/* receipts.c - completes the replies that have marks in place of versions
 * (proto/op/round.h).
 *
 * Such a reply is held until its receipts are known. Normally the answers to
 * the round's COMMITs tell them. Otherwise they are read like any key, which
 * needs nothing but the reply, and so works for a retry at any later leader.
 *
 * The transaction is committed, so a held reply must never end in a status that
 * means "not executed". */
#include "node/core/txn/coordinator_private.h"

#include "node/core/request/forward/slot_hints.h"

enum {
    READ_MS = 1000,
    READ_AGAIN_MS = 20,
    HOLD_MAX_MS = 30000,
    VOID_MS = 5000, /* see has_given_up() */
    VERSION_AT = 8, /* in an encoded operation_reply */
};

/* Masks for fill(): the bits in which two marks must agree. */
#define SAME_RECEIPT (~UINT64_C(0xffff))
#define SAME_PARTICIPANT (~UINT64_C(0xffffffff))

struct held_reply {
    /* Its `memory` has the reply's value, and `until` is the next read. */
    struct deferred_request request;
    struct reply reply;
    uint64_t random;        /* of the round */
    uint64_t missing;       /* the first mark that is left, or 0 */
    uint64_t ticket, asked; /* the read in flight, or 0, and its mark */
    bool has_failed;        /* a read has found no receipt */
};

static struct held_reply *held_of(struct deferred_request *request)
{
    return CONTAINER_OF(request, struct held_reply, request);
}

/* Replaces the marks that agree with `mark` in the bits of `mask`. `version` is
 * that of their receipt, or 0 if their keys are gone. */
static void fill(struct held_reply *x, uint64_t mark, uint64_t mask,
                 uint64_t version)
{
    uint8_t *value = x->request.memory->data;

    x->missing = 0;
    for (size_t at = 4; at + 4 + VERSION_AT + 8 <= x->reply.value.size;
         at += 4 + (size_t)get_u32(value + at)) {
        uint8_t *field = value + at + 4 + VERSION_AT;
        const uint64_t old = get_u64(field);
        if (!version_is_mark(old))
            continue;
        if ((old ^ mark) & mask) {
            x->missing = x->missing ? x->missing : old;
            continue;
        }
        put_u64(field, version ? version + version_mark_decode(old).place : 0);
        if (x->reply.version == old)
            x->reply.version = get_u64(field);
    }
}

static void fill_all(struct shard *s, uint64_t random, uint64_t mark,
                     uint64_t mask, uint64_t version)
{
    for (auto q = s->coordinators->held.head; q; q = q->next)
        if (held_of(q)->random == random)
            fill(held_of(q), mark, mask, version);
}

/* Returns true if the answers to the round's COMMITs are still to come. */
static bool is_committing(const struct shard *s, uint64_t random)
{
    for (const struct coordinator *c = s->coordinators->first; c; c = c->next)
        if (c->round && c->round->id.random == random)
            return !c->round->run.large;
    return false;
}

bool coordinator_holds_reply(struct shard *s, const struct waiter *w,
                             uint32_t group, const struct reply *r,
                             struct effects *fx)
{
    struct deferred_queue *held = &s->coordinators->held;
    struct held_reply *x;

    if (!version_is_mark(r->version) || w->from.conn & ORIGIN_SELF ||
        r->value.size < sizeof x->random)
        return false;
    if (held->bytes > s->o.pending_bytes_max) {
        replies_refuse(s, w->from, w->op, group, STATUS_UNKNOWN, fx);
        return true;
    }
    x = xmalloc(sizeof *x);
    *x = (struct held_reply){
        .request = {.q = {.from = w->from, .asked = w->op, .group = group,
                          .keyspace = w->keyspace},
                    .memory = blob_copy(r->value),
                    .bytes = sizeof *x + r->value.size},
        .reply = *r, .missing = r->version};
    x->reply.value =
        slice_of(x->request.memory->data, r->value.size - sizeof x->random);
    x->random = get_u64(r->value.data + x->reply.value.size);
    x->request.q.deadline =
        instant_reached(s->now, w->deadline) /* a round may outlast that */
            ? instant_add(s->now, MS(HOLD_MAX_MS))
            : instant_min(instant_add(w->deadline, MS(READ_MS)),
                          instant_add(s->now, MS(HOLD_MAX_MS)));
    if (PLANTED(LATE_RECEIPT_UNREAD))
        x->request.q.deadline = w->deadline;
    if (is_committing(s, x->random))
        x->request.until = instant_add(s->now, MS(TXN_PATIENCE_MS));
    deferred_push(held, &x->request);
    coordinator_wake(s, 0);
    return true;
}

/* Uses the answer to a whole COMMIT, whose receipts all have its version. */
static void on_committed(struct shard *s, uint64_t ticket, uint64_t version)
{
    for (const struct coordinator *c = s->coordinators->first; c; c = c->next)
        for (unsigned i = 0; i < c->n_participants; i++) {
            const struct txn_participant *p = &c->participants[i];
            if (p->commit.chunks == 1 &&
                ticket == (p->state == PARTICIPANT_SENDING ? p->ticket
                                                           : p->commit_ticket))
                fill_all(s, p->commit.round.random,
                         commit_last_mark(buf_slice(&p->segments)),
                         PLANTED(ONE_VERSION_FOR_ALL) ? 0 : SAME_PARTICIPANT,
                         version);
        }
}

void receipts_on_reply(struct shard *s, uint64_t ticket, const struct reply *r)
{
    struct deferred_request *q = s->coordinators->held.head;

    if (q && r->status == STATUS_OK && r->expire_at)
        on_committed(s, ticket, r->expire_at);
    while (q && held_of(q)->ticket != ticket)
        q = q->next;
    if (!q)
        return;
    struct held_reply *x = held_of(q);
    x->ticket = 0;
    x->has_failed = r->status != STATUS_OK;
    if (x->has_failed)
        q->until = instant_add(s->now, MS(READ_AGAIN_MS));
    else
        fill_all(s, x->random, x->asked, SAME_RECEIPT, r->version);
}

static void read_receipt(struct shard *s, struct held_reply *x,
                         struct effects *fx)
{
    static const struct session none;
    const uint16_t slot = version_mark_decode(x->missing).slot;
    uint8_t key[RECEIPT_KEY_BYTES];
    const struct operation o = {.op = OP_GET, .flags = OPERATION_META,
                                .key = receipt_key(x->random, x->missing, key)};
    const struct routed q = {.from = coordinator_origin(s, &x->ticket),
                             .keyspace = EVAL_STORE_KEYSPACE, .operation = &o,
                             .session = &none, .slot = slot,
                             .group = slot_hints_group(s, slot),
                             .deadline = instant_add(s->now, MS(READ_MS))};

    x->asked = x->missing;
    requests_again(s, &q, fx);
}

/* Returns true if `x` answers the void of an old write (proto/given_up.h). Its
 * client's later transactions wait for that, even those of other groups. */
static bool has_given_up(struct shard *s, const struct held_reply *x)
{
    return x->has_failed && x->request.q.asked == OP_DELETE &&
           shard_clock(s) > x->reply.clock + VOID_MS;
}

/* Returns false if `x` must wait longer. */
static bool answer(struct shard *s, struct held_reply *x, struct effects *fx)
{
    const struct routed *q = &x->request.q;

    if (x->has_failed) { /* a dropped keyspace's COMMIT does nothing */
        const struct map_keyspace *k = map_keyspace_find(s->map, q->keyspace);
        if (!k || k->state != KEYSPACE_ACTIVE)
            fill(x, 0, 0, 0);
    }
    if (x->missing && has_given_up(s, x))
        x->reply = (struct reply){.status = STATUS_STALE_REQUEST,
                                  .clock = x->reply.clock};
    else if (x->missing && (instant_reached(s->now, q->deadline) ||
                            (s->stopping && x->has_failed)))
        x->reply = (struct reply){.status = STATUS_UNKNOWN};
    else if (x->missing)
        return false;
    replies_send_result(s, q->from, q->asked, q->group, true, &x->reply, fx);
    return true;
}

void receipts_turn(struct shard *s, struct effects *fx)
{
    struct coordinators *all = s->coordinators;
    const struct held_reply *before = NULL;

    for (unsigned n = all->held.n; n; n--) {
        struct deferred_request *q = deferred_pop(&all->held);
        deferred_push(answer(s, held_of(q), fx) ? &all->answered : &all->held,
                      q);
    }
    for (auto q = all->held.head; q; q = q->next) {
        struct held_reply *x = held_of(q);
        /* One read serves the neighbors that need the same receipt. */
        const bool follows = before && before->random == x->random &&
                             marks_share_receipt(before->missing, x->missing);
        before = x;
        shard_wake_by(&all->next, q->q.deadline);
        if (follows || x->ticket || !x->missing)
            continue;
        if (instant_reached(s->now, q->until))
            read_receipt(s, x, fx);
        else
            shard_wake_by(&all->next, q->until);
    }
}
