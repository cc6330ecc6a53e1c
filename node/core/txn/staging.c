/* staging.c - see staging.h. */
#include "node/core/txn/coordinator_private.h"

#include "node/machine/calls/assign.h"
#include "node/machine/txn/transfer.h"
#include "proto/op/staging.h"

enum {
    REQUEST_MS = 2000,
    RESEND_MS = 50,
    GIVE_UP_MS = 10000, /* without progress */
    LONG_ROUND_MS = 20000,
    EXTENSION_MS = 60000,
};

/* ---- requests ---- */

static void expect(struct shard *s, struct staging *x, unsigned n)
{
    x->first_ticket = s->coordinators->tickets + 1;
    s->coordinators->tickets += n;
    x->sent = x->waiting = n;
}

/* Sends the shard's scratch value as request `i` of those expected. */
static void send_request(struct shard *s, const struct coordinator *c,
                         enum op op, unsigned participant, unsigned i,
                         struct effects *fx)
{
    static const struct session none;
    const uint32_t group = remote_group(c->round->remote, participant)->id;
    const struct operation o = {.op = op, .argument = group,
                                .key = slice_str(""),
                                .value = buf_slice(&s->coordinators->value)};
    const struct routed q = {.from = {.conn = ORIGIN_SELF,
                                      .id = c->round->pages.first_ticket + i,
                                      .tag = RECEIVER_COORDINATOR},
                             .keyspace = c->keyspace, .operation = &o,
                             .session = &none, .group = group,
                             .entry_node = c->entry_node,
                             .deadline = instant_add(s->now, MS(REQUEST_MS))};

    requests_route(s, &q, fx);
}

static void encode_step(struct shard *s, const struct txn_round *round,
                        enum staging_step step, struct slice operations)
{
    buf_clear(&s->coordinators->value);
    commit_encode(&(struct commit){.round = round->id, .chunk = step,
                                   .chunks = STAGING_CHUNKS,
                                   .operations = operations},
                  &s->coordinators->value);
}

/* Returns the segments to send next. That is all of a batch, unless it has a
 * page in several parts: a group accepts only a few such entries at a time. */
static struct slice next_segments(const struct transfer *t)
{
    const struct slice rest =
        slice_of(t->batch.data + t->staged, t->batch.size - t->staged);
    struct reader r = reader_of(rest);
    struct slice operations;
    uint16_t place;

    while (rest.size - reader_left(&r) < ASSIGN_STRING_BYTES &&
           segment_read(&r, &place, &operations))
        ;
    return slice_of(rest.data, rest.size - reader_left(&r));
}

static void send_batch(struct shard *s, const struct coordinator *c,
                       struct effects *fx)
{
    const struct transfer *t = c->round->run.transfers;
    struct reader r = reader_of(next_segments(t));
    struct slice operations;
    unsigned n = 0;
    uint16_t place;

    for (struct reader all = r; segment_read(&all, &place, &operations);)
        n++;
    expect(s, &c->round->pages, n);
    for (unsigned i = 0; segment_read(&r, &place, &operations); i++) {
        encode_step(s, c->round, STAGING_PAGES, operations);
        send_request(s, c, OP_COMMIT, t->target, i, fx);
    }
}

/* Takes the next step of the first transfer. The reply's handler tells the
 * steps apart in the same way. */
static void step(struct shard *s, const struct coordinator *c,
                 struct effects *fx)
{
    struct txn_round *round = c->round;
    const struct transfer *t = round->run.transfers;
    struct buf *value = &s->coordinators->value;

    if (!t->tree) {
        encode_step(s, round, STAGING_NEW_TREE, slice_str(""));
        transfer_new_tree(&round->run, value);
        expect(s, &round->pages, 1);
        send_request(s, c, OP_COMMIT, t->target, 0, fx);
    } else if (t->batch.size) {
        send_batch(s, c, fx);
    } else if (t->done == t->pages) {
        struct spill spill = {0};
        txn_round_spill(round, &spill); /* the writes may be reallocated */
        transfer_finish(&round->run);
        txn_round_spill_end(round, &spill);
    } else if (t->base) {
        buf_clear(value);
        lock_request_begin(round->id, LOCK_NAMED, value);
        transfer_ask(&round->run, value);
        expect(s, &round->pages, 1);
        send_request(s, c, OP_LOCK, t->source, 0, fx);
    } else if (!transfer_fill(&round->run, slice_str(""))) {
        assert(!"a batch that needs no records");
    }
}

/* ---- replies ---- */

/* Returns true if the round cannot succeed, such as when it has lost locks. */
static bool is_final(enum status st)
{
    return status_retry(st) == RETRY_NO || st == STATUS_STALE_REQUEST ||
           st == STATUS_DISK_FULL || st == STATUS_READONLY;
}

static enum status take_reply(struct script_run *run, const struct reply *r)
{
    struct transfer *t = run->transfers;
    struct slice records = r->value;

    if (r->status != STATUS_OK)
        return r->status;
    if (!t->tree)
        t->tree = r->argument;
    else if (!t->batch.size) {
        (void)handover_take(&records);
        (void)lock_cut_take(&records);
        return transfer_fill(run, records) ? STATUS_OK : STATUS_NOT_MET;
    }
    return r->argument ? STATUS_OK : STATUS_NOT_MET;
}

void staging_on_reply(struct shard *s, struct coordinator *c, uint64_t ticket,
                      const struct reply *r)
{
    struct staging *x = &c->round->pages;
    struct transfer *t = c->round->run.transfers;
    enum status st;
    bool has_batch;

    if (!x->waiting || ticket - x->first_ticket >= x->sent)
        return;
    has_batch = t->batch.size;
    st = take_reply(&c->round->run, r);
    if (st != STATUS_OK && (!x->failure || is_final(st)))
        x->failure = st;
    if (--x->waiting || x->failure)
        return;
    x->progress = c->progress = s->now;
    if (has_batch)
        t->staged += next_segments(t).size;
    if (has_batch && t->staged == t->batch.size) {
        buf_clear(&t->batch);
        t->staged = 0;
    }
}

/* ---- the round ---- */

static void begin(const struct shard *s, const struct coordinator *c)
{
    struct replica *r = coordinator_leader(s, c);
    const struct session *session = &c->round->members[0]->request.session;

    c->round->pages.progress = s->now;
    c->round->pages.unanswered =
        r && session->sequence && r->clock.last_ms <= session->not_after &&
        !sessions_recall(&r->machine.sessions, session).size;
}

enum status staging_advance(struct shard *s, struct coordinator *c,
                            struct effects *fx)
{
    struct txn_round *round = c->round;
    struct staging *x = &round->pages;

    if (round->run.transfers && !x->progress.ms)
        begin(s, c);
    while (round->run.transfers && !x->waiting) {
        if (x->failure && is_final(x->failure))
            return status_retry(x->failure) == RETRY_SAFE ? x->failure
                                                          : STATUS_BUSY;
        if (x->failure) {
            if (instant_since(s->now, x->progress).ms >= GIVE_UP_MS)
                return STATUS_UNAVAILABLE;
            x->failure = STATUS_OK;
            x->again = instant_add(s->now, MS(RESEND_MS));
        }
        if (!instant_reached(s->now, x->again)) {
            shard_wake_by(&s->coordinators->next, x->again);
            break;
        }
        step(s, c, fx);
    }
    return round->run.transfers ? STATUS_INCOMPLETE : STATUS_OK;
}

/* A session ends so that its write runs neither after the sender's later ones,
 * nor after its cached reply is forgotten. Here, the keys have been locked
 * since the session was valid, so later writes wait. It had no reply then, and
 * could only have got one from a cancellation that this leader proposed. */
void staging_extend_session(const struct shard *s, const struct coordinator *c,
                            struct session *session)
{
    const struct replica *r = coordinator_leader(s, c);

    if (r && c->round->pages.unanswered &&
        instant_since(s->now, c->round->began).ms >= LONG_ROUND_MS &&
        *txn_cancelled_until(s, session) < session->not_after)
        session->not_after =
            MAX_OF(session->not_after, shard_clock(s) + EXTENSION_MS);
}
