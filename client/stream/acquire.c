/* acquire.c - see acquire.h. */
#include "client/stream/acquire.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/embedded.h"
#include "client/engine/detail.h"
#include "client/lease.h"
#include "client/operate.h"
#include "client/stream/flow.h"
#include "proto/base/planted.h"
#include "proto/call/takes.h"
#include "proto/levels.h"
#include "proto/op/await.h"
#include "proto/slot.h"

enum { POLL_MIN_MS = 5, POLL_MAX_MS = 200, PAUSE_MS = 50 };

#define HELD "another owner holds the lock"
#define NOT_HELD "the lock is not held with this token"

struct acquisition {
    struct flow flow;
    struct acquire_request q; /* on_result is NULL once it was called */
    struct slice name, owner;

    uint64_t id;    /* of our wait, and our ticket */
    uint64_t place; /* the name of our place in the queue, or 0 */
    uint64_t since; /* our first arrival, on the group clock */
    bool queued;    /* a leader may have our wait */
    bool arrived;   /* with an ID: `since` is that of its first copy */
    bool must_wait; /* the last attempt found the lock held */
    bool is_last;   /* with an ID: the attempt records even a refusal */

    struct request *request; /* outstanding, or NULL; not a long poll */
    uint64_t poll;           /* the outstanding long poll, or 0 */
    uint64_t token;          /* nonzero while the key may be ours */
    uint64_t holder;         /* the token of another owner */
    unsigned late;           /* replies in a row that came too late */
    bool stopping;           /* it only cleans up */
    bool unknown;            /* a lock may have been left behind */
    bool shared;             /* a copy of the request may have the token too */
    bool lost;

    /* By lease_now(). */
    uint64_t asked_at, again, ends, result_by, release_by;
    uint64_t poll_ms;

    enum coat_status status; /* of the last attempt; OK before the first */
    char detail[COAT_ERROR_MAX];
    uint8_t bytes[]; /* the name and the owner */
};

static void advance(struct acquisition *a);

static uint64_t after(uint64_t at, uint64_t ms)
{
    return at + MIN_OF(ms, UINT64_MAX - at);
}

static bool has_id(const struct acquisition *a)
{
    return a->q.id.name[0];
}

/* Returns true if the caller may know the token without our result. */
static bool must_keep(const struct acquisition *a)
{
    return has_id(a) || a->q.token;
}

static uint64_t place_of(const struct acquisition *a)
{
    const struct cluster_map *map = a->flow.client->routes.map;

    return map && map->level >= LEVEL_OF_GUARDS ? a->place : 0;
}

/* ---- results ---- */

static void stop(struct acquisition *a)
{
    if (!a->stopping)
        a->release_by = lease_now() + MIN_OF(a->q.ttl, (uint64_t)TAKE_WAIT_MS);
    a->stopping = true;
}

static void note(struct acquisition *a, enum coat_status st, const char *detail)
{
    if (a->stopping)
        return;
    a->status = st;
    snprintf(a->detail, sizeof a->detail, "%s",
             detail_or_usual((enum status)st, detail));
    if (a->q.on_progress)
        a->q.on_progress(
            &(struct acquire_result){.status = st, .detail = a->detail},
            a->q.user);
}

/* Notes an error, and stops unless it may pass. */
static void fail(struct acquisition *a, enum coat_status st, const char *detail)
{
    note(a, st, detail);
    a->again = lease_now() + PAUSE_MS;
    if (flow_may_retry(a->flow.client, st) ||
        coat_status_retry(st) == COAT_RETRY_UNSAFE)
        return;
    if (a->stopping)
        a->release_by = 0;
    stop(a);
}

static void report(struct acquisition *a, bool unknown)
{
    acquire_callback *on_result = a->q.on_result;
    struct acquire_result r = {a->status, a->detail, 0, a->asked_at, a->lost};

    if (unknown && !a->q.token && r.status != COAT_UNKNOWN) {
        r.status = COAT_UNKNOWN;
        r.detail = "the cluster did not answer, and may have granted the lock";
    }
    if (r.status == COAT_OK || r.status == COAT_NOT_MET)
        r.token = r.status ? a->holder : a->token;
    a->q.on_result = NULL;
    if (on_result)
        on_result(&r, a->q.user);
}

/* If this message is lost, the wait expires. */
static void leave_queue(struct acquisition *a)
{
    const struct await over = {
        .kind = AWAIT_OVER, .id = a->id, .key = a->name,
        .after = a->status == COAT_CANCELLED ? place_of(a) : 0};
    struct coat_client *c = a->flow.client;

    flow_end(c, a->poll);
    if (a->queued && flow_await(c, &over, NULL, NULL, &a->poll) == STATUS_OK)
        flow_end(c, a->poll);
    a->poll = 0;
    a->queued = false;
}

static void finish(struct acquisition *a)
{
    leave_queue(a);
    flow_close(&a->flow);
    report(a, a->status && (a->unknown || a->token));
    if (a->q.on_freed)
        a->q.on_freed(a->q.user);
    free(a);
}

/* ---- replies ---- */

static void poll_later(struct acquisition *a)
{
    a->poll_ms = MIN_OF(2 * a->poll_ms, (uint64_t)POLL_MAX_MS);
    a->again = MIN_OF(lease_now() + a->poll_ms, a->ends);
}

static void on_held(struct acquisition *a, const struct coat_reply *reply)
{
    a->holder = reply->version;
    a->since = a->since ? a->since : reply->clock;
    a->must_wait = true;
    note(a, COAT_NOT_MET,
         a->holder ? HELD : "others are waiting for the lock, and go first");
}

/* Returns true if the caller may be told that it has the lock. After a long
 * wait for the reply, little of the lease may be left. */
static bool is_in_time(const struct acquisition *a)
{
    const uint64_t now = lease_now();

    return PLANTED(ELECTED_TOO_LATE) ||
           (now < lease_end(a->asked_at, a->q.ttl) &&
            now - a->asked_at <= a->flow.client->settings.timeout.ms);
}

/* Handles the reply to a SET, a renewal or the caller's own release. */
static void on_attempt(const struct coat_reply *reply, void *user)
{
    struct acquisition *a = user;
    const bool repeated = embedded_reply_is_repeated(a->flow.client);
    /* The lease may already last longer than we ask for. */
    const enum coat_status st =
        a->shared && reply->status == COAT_NOT_MET && reply->version == a->token
            ? COAT_OK
            : reply->status;
    const bool not_ours = st == COAT_NOT_MET || st == COAT_NOT_FOUND;

    a->request = NULL;
    if (not_ours && a->token && must_keep(a)) {
        a->token = 0;
        a->unknown = false;
        a->lost = true;
        note(a, COAT_NOT_MET, a->q.token ? NOT_HELD : ACQUIRE_LOST);
        stop(a);
    } else if (not_ours) {
        a->token = a->late = 0;
        on_held(a, reply);
        if (repeated || a->is_last)
            stop(a);
    } else if (st) {
        a->unknown |= !a->token && coat_status_retry(st) == COAT_RETRY_UNSAFE;
        fail(a, st, reply->detail);
    } else if (a->stopping) {
        a->token = PLANTED(CANCELLED_LOCK_KEPT) ? 0 : reply->version;
        a->release_by = lease_now() + MIN_OF(a->q.ttl, (uint64_t)TAKE_WAIT_MS);
    } else {
        a->token = a->q.token ? a->q.token : reply->version;
        a->shared = has_id(a);
        a->status = COAT_OK;
        a->detail[0] = 0;
        if (!a->q.ttl || (!repeated && (a->q.token || is_in_time(a)))) {
            finish(a);
            return;
        }
        if (a->late++ == LOCK_RENEWALS_MAX) {
            note(a, COAT_TIMEOUT, "replies take longer than the lock's ttl");
            stop(a);
        }
    }
    advance(a);
}

static void on_released(const struct coat_reply *reply, void *user)
{
    struct acquisition *a = user;

    a->request = NULL;
    if (reply->status == COAT_OK || reply->status == COAT_NOT_MET ||
        reply->status == COAT_NOT_FOUND)
        a->token = 0;
    else
        fail(a, reply->status, reply->detail);
    advance(a);
}

/* Handles the reply to a read that only served to fetch the map. */
static void on_connected(const struct coat_reply *reply, void *user)
{
    struct acquisition *a = user;

    a->request = NULL;
    if (!a->flow.client->routes.map)
        fail(a, reply->status, reply->detail);
    advance(a);
}

/* After an error, the next attempt finds out whether it lasts. */
static void on_poll(const struct coat_reply *reply, void *user)
{
    struct acquisition *a = user;
    const bool expired = reply->status == COAT_NOT_FOUND;

    a->poll = 0;
    if (!reply->status && reply->version) /* our former place */
        a->since = MIN_OF(a->since, reply->version);
    /* Only a SET finds out whether a copy of this request has the lock. Copies
     * replace each other's polls, which then end early. */
    a->must_wait = expired && !has_id(a);
    if (expired ? has_id(a) && lease_now() - a->asked_at < AWAIT_CLIENT_MS / 2
                : reply->status != COAT_OK)
        poll_later(a);
    advance(a);
}

static void on_arrival(const struct coat_reply *reply, void *user)
{
    struct acquisition *a = user;

    a->request = NULL;
    if (reply->status == COAT_CROSS_GROUP && reply->version)
        a->since = MIN_OF(a->since, reply->version);
    advance(a);
}

/* ---- requests ---- */

/* Claims a third record of the ID, which keeps the first `since` that it gets.
 * If that fails, the waiter only risks its place. */
static void send_arrival(struct acquisition *a)
{
    struct once record = a->q.id;
    const struct operation o = {.op = OP_DELETE, .flags = OPERATION_IF_VERSION,
                                .key = once_name(&record),
                                .if_version = a->since};

    record.flags = ONCE_CLAIM;
    record.name[ONCE_NAME_BYTES - 1] ^= 2;
    once_place(&record, slot_of(a->name));
    embedded_client_once(a->flow.client, &record);
    a->arrived = true;
    if (operate_start(a->flow.client, &o, &a->q.how, false, on_arrival, a,
                      &a->request))
        a->request = NULL;
}

static void send_poll(struct acquisition *a)
{
    const struct await wait = {.kind = AWAIT_LOCK, .id = a->id, .key = a->name,
                               .since = a->since, .after = place_of(a)};

    a->must_wait = !flow_await(a->flow.client, &wait, on_poll, a, &a->poll);
    a->queued |= a->must_wait;
    if (!a->must_wait)
        poll_later(a);
}

static struct operation set_of(const struct acquisition *a)
{
    return (struct operation){.op = OP_SET,
                              .flags = OPERATION_IF_ABSENT | OPERATION_TTL,
                              .argument = a->id,
                              .key = a->name,
                              .value = a->owner,
                              .expire = a->q.ttl};
}

static void send_request(struct acquisition *a)
{
    struct coat_client *c = a->flow.client;
    struct operation o = {.key = a->name, .if_version = a->token};
    coat_on_reply *on_reply = on_attempt;
    enum coat_status rv;

    if (a->stopping || !a->q.ttl) {
        o.op = OP_DELETE;
        o.flags = OPERATION_IF_VERSION;
        on_reply = a->stopping ? on_released : on_attempt;
    } else if (a->token) {
        o.op = OP_EXPIRE;
        o.flags = OPERATION_IF_VERSION | OPERATION_TTL |
                  (a->shared ? OPERATION_EXPIRE_GT : 0);
        o.expire = a->q.ttl;
    } else if (c->routes.map) {
        o = set_of(a);
        a->is_last = has_id(a) && lease_now() >= a->ends;
        a->q.id.flags = a->is_last ? 0 : ONCE_IF_CHANGED;
    } else {
        o.op = OP_GET;
        o.flags = OPERATION_META;
        on_reply = on_connected;
    }
    a->asked_at = lease_now();
    if (o.op != OP_GET && !a->shared)
        embedded_client_once(c, &a->q.id);
    rv = operate_start(c, &o, &a->q.how,
                       o.op == OP_SET && !c->settings.at_most_once &&
                           !PLANTED(LOCK_NOT_AWAITED),
                       on_reply, a, &a->request);
    if (rv) {
        a->request = NULL;
        fail(a, rv, coat_client_refusal(c));
    }
}

static void send_next(struct acquisition *a)
{
    if (!a->must_wait || a->stopping)
        send_request(a);
    else if (has_id(a) && !a->arrived)
        send_arrival(a);
    else
        send_poll(a);
}

/* Makes way for a last attempt, whose refusal all copies will get too. */
static void end_wait(struct acquisition *a)
{
    flow_end(a->flow.client, a->poll);
    a->poll = a->again = 0;
    a->must_wait = false;
}

/* Takes the next step that is due. May free `a`. */
static void advance(struct acquisition *a)
{
    struct coat_client *c = a->flow.client;
    const uint64_t now = lease_now();
    /* A write that decides who has the lock is never withdrawn. */
    const bool decides =
        a->request && (a->token || request_is_awaited(a->request));

    if (a->request && !a->stopping && a->result_by < UINT64_MAX) {
        const duration left = instant_since(
            instant_min(a->request->deadline, c->extended_until),
            engine_now(c));
        if (left.ms)
            a->result_by = MAX_OF(a->result_by, now + left.ms);
    }
    if (c->closing || now >= a->result_by) {
        note(a, c->closing ? COAT_CANCELLED : COAT_TIMEOUT,
             c->closing ? "" : c->trouble);
        stop(a);
    } else if (a->status && now >= a->ends && !decides) {
        if (has_id(a) && a->status == COAT_NOT_MET && !a->stopping)
            end_wait(a);
        else
            stop(a);
    }
    if (a->stopping && a->request && !decides && !c->closing) {
        engine_finish(c, a->request,
                      &(struct outcome){.status = STATUS_CANCELLED});
        return; /* its callback has advanced */
    }
    if (a->stopping && !c->closing)
        leave_queue(a);
    if (a->stopping && !a->request && !a->poll &&
        (!a->token || must_keep(a) || now >= a->release_by || c->closing)) {
        finish(a);
        return;
    }
    if (!a->request && !a->poll && now >= a->again)
        send_next(a);
    if (now >= a->result_by)
        report(a, true);
}

static void on_tick(struct flow *flow)
{
    advance(CONTAINER_OF(flow, struct acquisition, flow));
}

/* ---- the interface ---- */

void acquire_cancel(struct acquisition *a)
{
    const uint64_t by = lease_now() + a->flow.client->settings.timeout.ms;

    note(a, COAT_CANCELLED, "");
    stop(a);
    a->result_by = MIN_OF(a->result_by, by);
    flow_resume(&a->flow);
}

enum status acquire_admit(struct coat_client *c,
                          const struct acquire_request *q)
{
    const struct operation o = {.op = OP_SET,
                                .flags = q->ttl ? OPERATION_TTL : 0,
                                .expire = q->ttl,
                                .key = slice_of(q->name.data, q->name.size),
                                .value =
                                    slice_of(q->owner.data, q->owner.size)};
    enum status st = operate_admit(c, operation_bytes(&o), &q->how);

    if (st == STATUS_OK || st == STATUS_BUSY) /* each request is admitted too */
        st = operation_check(&o, &c->why);
    c->why = st ? detail_or_usual(st, c->why) : NULL;
    return st;
}

/* Derives the fingerprint, the place and the ticket. A resend may come from
 * another address, which is the default owner, and may wait for less. */
static void identify(struct acquisition *a)
{
    enum { DIGEST = ONCE_NAME_BYTES - ONCE_DIGEST_BYTES };
    struct once *id = &a->q.id, ticket;
    uint8_t numbers[16];

    a->place = get_u64((has_id(a) ? id : &a->q.owner_id)->name + DIGEST);
    if (!has_id(a))
        return;
    put_u64(numbers, a->q.ttl);
    put_u64(numbers + 8, a->q.token);
    memset(id->fingerprint, 0, sizeof id->fingerprint);
    once_describe(id, slice_str("lock"));
    once_describe(id, slice_of(numbers, sizeof numbers));
    once_describe(id, a->name);
    once_describe(id, once_name(&a->q.owner_id));
    ticket = *id;
    once_describe(&ticket, slice_str(a->flow.client->settings.keyspace));
    a->id = (get_u64(ticket.fingerprint) ^ a->place) | 1;
}

enum coat_status acquire_start(struct coat_client *c,
                               const struct acquire_request *q,
                               struct acquisition **out)
{
    enum status st = acquire_admit(c, q);
    struct acquisition *a;

    if (st)
        return (enum coat_status)st;
    a = *out = xmalloc(sizeof *a + q->name.size + q->owner.size);
    *a = (struct acquisition){.flow = {.on_tick = on_tick, .on_close = on_tick},
                              .q = *q,
                              .id = rng_next(&c->rng) | 1,
                              .token = q->release | q->token,
                              .ends = after(lease_now(), q->patience),
                              .result_by = UINT64_MAX,
                              .poll_ms = POLL_MIN_MS};
    a->name =
        slice_of(memcpy(a->bytes, q->name.data, q->name.size), q->name.size);
    a->owner = slice_of(a->bytes + q->name.size, q->owner.size);
    if (q->owner.size)
        memcpy(a->bytes + q->name.size, q->owner.data, q->owner.size);
    if (c->settings.timeout_is_firm && !q->token)
        a->result_by = after(a->ends, q->how.timeout ? q->how.timeout
                                                     : c->settings.timeout.ms);
    if (flow_open(&a->flow, c) != STATUS_OK)
        abort(); /* the client was just found to be open */
    identify(a);
    if (q->release)
        acquire_cancel(a);
    send_request(a);
    return COAT_OK;
}
