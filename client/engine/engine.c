/* engine.c - where a request goes next, and how it ends. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/engine/across.h"
#include "client/engine/detail.h"
#include "client/engine/engine.h"
#include "client/engine/once.h"
#include "client/engine/outcome/reporter.h"
#include "client/engine/retry.h"
#include "client/stream/flow.h"
#include "proto/auth/over_limit.h"
#include "proto/call/takes.h"

enum { CHECK_EVERY = 10, QUICK_MAX = 3, DELAY_UNSENT = 10 };

void engine_wake(struct coat_client *c)
{
    if (!c->closing)
        tls_renewal_check(&c->renewal, c->tls, engine_now(c));
    if (c->sleep.until)
        sleep_end(c);
    if (c->ticking || c->closing) /* then the timer carries out the end */
        return;
    c->ticking = true;
    /* At once: the first request shall not wait for its connection to begin. */
    uv_timer_start(&c->tick, engine_on_tick, 0, CLIENT_TICK_MS);
}

static struct request *request_of(struct order_write *w)
{
    return w ? CONTAINER_OF(w, struct request, order) : NULL;
}

/* A write of this hash went out, came back or ended: the oldest that is not on
 * its way may have waited for that, and so may the doubtful one before it. That
 * needs no pause of its own: the youngest void finds the way for all. */
static void wake(struct coat_client *c, uint32_t hash,
                 struct order_write *doubt)
{
    struct request *r, *next;

    for (r = c->readers.first; r; r = next) {
        next = r->next;
        if (r->order.hash == hash)
            request_move(r, REQUEST_READY, &c->ready);
    }
    r = request_of(doubt);
    if (r && (r->place == REQUEST_PARKED || r->place == REQUEST_DELAYED))
        request_move(r, REQUEST_READY, &c->ready);
    r = request_of(order_first_unsent(&c->order, hash));
    if (r && r->place == REQUEST_PARKED)
        request_move(r, REQUEST_READY, &c->ready);
    else if (r && r->place == REQUEST_FREE) /* a turn: batch/atomic_batch.h */
        flow_resume(r->user);
}

void engine_wake_key(struct coat_client *c, const struct request *r)
{
    wake(c, r->order.hash, order_next_doubt(&c->order, &r->order));
}

/* `r` is not on its way any more, and was not executed. */
static void come_back(struct coat_client *c, struct request *r)
{
    r->link = NULL;
    if (!request_is_write(r) || !r->order.sent_on)
        return;
    order_refused(&c->order, &r->order);
    engine_wake_key(c, r);
}

void engine_review_deadline(struct coat_client *c, const struct request *r)
{
    instant end = r->deadline;

    if (request_is_awaited(r))
        end.ms = MAX_OF(end.ms, r->began.ms + TAKE_WAIT_MS);
    if (r->takes)
        calls_set_deadline(&c->calls, r->id, end);
}

void engine_ready(struct coat_client *c, struct request *r)
{
    come_back(c, r);
    request_move(r, REQUEST_READY, &c->ready);
    engine_review_deadline(c, r);
}

bool engine_may_resend(const struct coat_client *c, const struct request *r)
{
    return r->op != REQUEST_MAP && r->op != REQUEST_WATCH &&
           request_is_repeatable(r) &&
           (r->attempts < c->settings.attempts_max || r->takes);
}

void engine_ignore_replies(struct coat_client *c, struct request *r)
{
    (void)calls_take(&c->calls, r->id);
    if (calls_add(&c->calls, r->deadline, r, &r->id))
        assert(!"no room for a call where one was taken");
}

unsigned engine_group_of(const struct coat_client *c, const struct request *r)
{
    const struct map_group *g =
        r->group ? map_group_find(c->routes.map, r->group) : NULL;

    return g ? (unsigned)(g - c->routes.map->groups)
             : c->routes.group_at[engine_slot(c, r)];
}

void engine_resend(struct coat_client *c, struct request *r)
{
    assert(r->place == REQUEST_SENT && engine_may_resend(c, r));
    if (request_is_write(r) && !r->order.doubtful)
        engine_ignore_replies(c, r); /* see session.only_attempt */
    if (request_is_write(r))
        order_doubt(&c->order, &r->order);
    if (r->consistency == CONSISTENCY_STALE && !r->link->peer->liveness.silent)
        nearest_avoid(c, r->link->peer, engine_group_of(c, r), MS(AVOID_STUCK));
    engine_ready(c, r);
}

static void delay(struct coat_client *c, struct request *r, duration d)
{
    come_back(c, r);
    r->wake_at = instant_add(engine_now(c), d);
    request_move(r, REQUEST_DELAYED, &c->delayed);
    engine_review_deadline(c, r);
}

void engine_delay(struct coat_client *c, struct request *r)
{
    delay(c, r, MS(DELAY_UNSENT + rng_below(&c->rng, DELAY_UNSENT)));
}

/* ---- routing ---- */

uint32_t engine_leader_of(const struct coat_client *c, const struct request *r)
{
    unsigned leader = c->routes.leader[engine_group_of(c, r)];

    return leader ? c->routes.map->nodes[leader - 1].id : 0;
}

/* A leader that is cut off from the others may go on naming itself, and others
 * on its side may name it: who has been sent on in vain asks all in turn. So
 * does a request whose leader was made blank and refuses the login. */
static bool doubts_leader(const struct request *r)
{
    enum { PAUSES = 3 };

    return r->pauses >= PAUSES && (r->refusal == STATUS_UNAVAILABLE ||
                                   r->refusal == STATUS_NOT_LEADER ||
                                   r->refusal == STATUS_UNAUTHENTICATED);
}

/* Is it another cluster's? Only a map can say that this has changed. */
static bool shuns(struct coat_client *c, const struct link *l)
{
    bool foreign = l->peer->foreign || (l->up && link_is_foreign(l));

    if (foreign)
        map_fetch_want(c);
    return foreign;
}

/* Remove the silent nodes, unless all are. Returns how many remain. */
static unsigned skip_silent(const struct coat_client *c, uint16_t *nodes,
                            unsigned n)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < n; i++) {
        const struct peer *p = fallback_peer_of(c, nodes[i]);
        if (!p || !p->liveness.silent)
            nodes[kept++] = nodes[i];
    }
    return kept ? kept : n;
}

/* The route to the group's best node: see fallback.c. */
struct peer *engine_choose_peer(struct coat_client *c, const struct request *r)
{
    uint16_t nodes[REPLICA_COUNT_MAX];
    bool leader_first = r->consistency == CONSISTENCY_LINEARIZABLE;
    /* Stale reads spread over the replicas; so do tries without a leader. */
    unsigned turn = leader_first ? r->attempts : (unsigned)c->rng.state >> 7;
    bool doubts = leader_first && doubts_leader(r);
    unsigned group = engine_group_of(c, r);
    unsigned n = routes_of_group(&c->routes, group, leader_first && !doubts,
                                 (doubts ? 0 : turn) + r->pauses, nodes);

    if (!leader_first)
        (void)rng_next(&c->rng);
    /* A silent leader stays first: other nodes would only forward to it. */
    if (!leader_first || doubts || !c->routes.leader[group])
        n = skip_silent(c, nodes, n);
    if (!leader_first)
        nearest_first(c, group, nodes, n, r->refusal);
    return fallback_choose(c, nodes, n, r->pauses);
}

/* It was not executed, and sent again it would undo a later write. */
static bool is_overtaken(const struct request *r)
{
    return r->order.overtaken && !r->order.doubtful;
}

/* Its refusal alone would have been no reason to give up: name the cause. */
static void finish_overtaken(struct coat_client *c, struct request *r,
                             struct outcome o)
{
    if (!o.status) /* the pacer took its refusal, or that was lost */
        o.status = c->pacer.active ? STATUS_BUSY : STATUS_TIMEOUT;
    o.detail = slice_str("not executed: a later write to the same key was or "
                         "may have been executed");
    engine_finish(c, r, &o);
}

/* The node answers reads behind the writes that came before them by the same
 * connection. There is mostly none of its key. */
static bool may_read(struct coat_client *c, const struct request *r,
                     const struct link *l)
{
    struct request *w = request_of(order_youngest(&c->order, r->order.hash));

    while (w && w->number > r->number)
        w = request_of(order_older(&w->order));
    return !w || (w->link == l && !order_wants_void(&w->order) &&
                  w->order.crosses == r->order.crosses &&
                  (w->place == REQUEST_SENT || w->place == REQUEST_QUEUED));
}

/* Has a write to its key been repeated since the read `r` was last sent? */
static bool precedes_repeat(const struct coat_client *c,
                            const struct request *r)
{
    return r->turn < c->repeated[r->order.hash % CLIENT_REPEATED];
}

/* It was answered, but a write before it was refused, and was sent behind it
 * (and may have ended) or has yet to be. */
static bool is_early(struct coat_client *c, const struct request *r)
{
    struct request *w;

    if (!request_is_ordered_read(r))
        return false;
    if (precedes_repeat(c, r))
        return true;
    w = request_of(order_youngest(&c->order, r->order.hash));
    while (w && (w->number > r->number ||
                 (w->place == REQUEST_SENT && !w->order.voided)))
        w = request_of(order_older(&w->order));
    return w;
}

struct identity *engine_identity(struct coat_client *c, const struct request *r)
{
    return r->by ? r->by
                 : identities_of(&c->identities,
                                 c->routes.map->owner[engine_slot(c, r)]);
}

bool engine_is_chained(const struct request *r)
{
    return r->has_session && request_is_write(r) &&
           !order_wants_void(&r->order);
}

uint64_t engine_after(const struct request *r)
{
    const struct request *older = request_of(order_older(&r->order));

    return older ? older->session.sequence : 0;
}

/* A session can name only a write of its own identity. After its slot has
 * moved, a write therefore waits for the earlier ones to its key. */
static bool can_name_older(struct coat_client *c, const struct request *r)
{
    const struct request *older = request_of(order_older(&r->order));

    return !older || !engine_is_chained(r) ||
           older->by == engine_identity(c, r);
}

bool engine_may_send(struct coat_client *c, struct request *r,
                     const struct link *l)
{
    if (r->op != REQUEST_MAP && shuns(c, l)) {
        engine_delay(c, r);
        return false;
    }
    if (!request_is_write(r)) {
        /* A late reply to an earlier attempt may lack that write. */
        if (r->attempts && request_is_ordered_read(r) && precedes_repeat(c, r))
            engine_ignore_replies(c, r);
        if (!request_is_ordered_read(r) || may_read(c, r, l))
            return !pacer_holds(c, r);
        request_move(r, REQUEST_PARKED, &c->readers);
        return false;
    }
    if (c->given_ups.count && !order_wants_void(&r->order) &&
        settle_first(c, r))
        return false;
    if (order_may_send(&c->order, &r->order, l) && can_name_older(c, r))
        return !pacer_holds(c, r);
    request_move(r, REQUEST_PARKED, &c->parked);
    return false;
}

void engine_dispatch(struct coat_client *c, struct request *r)
{
    struct peer *p;
    struct link *l;
    unsigned lane, group;

    assert(r->place == REQUEST_READY);
    if (!r->began.ms)
        r->began = engine_now(c);
    if (is_overtaken(r)) {
        finish_overtaken(c, r, (struct outcome){.status = r->refusal});
        return;
    }
    if (!c->routes.map) {
        request_move(r, REQUEST_UNROUTED, &c->unrouted);
        map_fetch_want(c);
        return;
    }
    if (primary_holds(c, r))
        return;
    if (r->once == ONCE_STAGE_DIRECT)
        once_plan(c, r);
    across_plan(c, r);
    group = engine_group_of(c, r);
    if (c->routes.leader[group])
        r->leader = engine_leader_of(c, r);
    else
        map_fetch_want(c);
    r->relayed = r->op == REQUEST_WATCH && fallback_needs_relay(c, group);
    lane = r->lane ? r->lane : group;
    lane %= c->settings.connections_per_node;
    p = engine_choose_peer(c, r);
    l = r->op == REQUEST_WATCH ? peer_watch_link(c, p, lane)
                               : peer_link(c, p, lane);
    if (engine_may_send(c, r, l))
        link_submit(l, r);
}

void engine_run(struct coat_client *c)
{
    while (!c->closing && (c->ready.first || pacer_releases(c)))
        engine_dispatch(c, c->ready.first);
}

/* ---- endings ---- */

static const char *text_of(struct slice s, char *text, size_t size)
{
    size_t n = MIN_OF(s.size, size - 1);

    if (n)
        memcpy(text, s.data, n);
    text[n] = 0;
    return text;
}

/* Take the write out of the order; the next one of its key may go. */
static void leave_order(struct coat_client *c, struct request *r,
                        enum status status)
{
    struct order_write *doubt = order_next_doubt(&c->order, &r->order);

    if (identity_took_effect(status))
        order_executed(&r->order);
    order_remove(&c->order, &r->order);
    wake(c, r->order.hash, doubt);
}

/* Only the group's log looks for a first result. Whatever refuses a doubtful
 * write before that is true of the last try only. But what was written to a
 * keyspace that is gone is gone, too; and success needs no clock, unless it may
 * be a void's. */
static enum status status_for_caller(const struct request *r,
                                     const struct outcome *o)
{
    if (!r->order.doubtful || identity_is_decided(o->status, o->clock) ||
        o->status == STATUS_NO_KEYSPACE)
        return o->status;
    if (r->order.voided && !o->clock)
        return STATUS_UNKNOWN;
    return o->status == STATUS_OK || status_retry(o->status) == RETRY_UNSAFE
               ? o->status
               : STATUS_UNKNOWN;
}

/* What it knows of its identity: was it decided, or is it given up? */
static void leave_identity(struct coat_client *c, struct request *r,
                           enum status status, const struct outcome *o)
{
    identity_unpin(&r->pin);
    if (!r->by)
        return;
    if (r->order.doubtful)
        identity_has_copies(r->by, &r->session);
    if (identity_is_decided(o->status, o->clock))
        identity_answered(r->by, &r->session, o->status);
    else if (status_retry(status) == RETRY_UNSAFE)
        settle_gave_up(c, r);
    identity_forget(r->by, &r->session);
}

/* The new number of an incr comes as text; the others' are numbers. */
static int64_t number_of(const struct request *r, const struct outcome *o)
{
    char text[32];

    if (r->op != REQUEST_OPERATE || r->operation != OP_INCR)
        return (int64_t)o->argument;
    return o->status ? 0 : strtoll(text_of(o->value, text, sizeof text), NULL,
                                   10);
}

void engine_finish(struct coat_client *c, struct request *r,
                   const struct outcome *o)
{
    char detail[COAT_ERROR_MAX];
    enum status status = status_for_caller(r, o);
    struct coat_reply reply = {
        .status = (enum coat_status)status,
        .value = {o->value.data, o->value.size},
        .version = o->version,
        .detail =
            detail_or_usual(status, text_of(o->detail, detail, sizeof detail)),
        .attempts = r->attempts,
        .has_value = o->has_value,
        .number = number_of(r, o),
        .deadline = o->expire_at,
        .clock = o->clock,
    };
    coat_on_reply *on_reply = r->on_reply;
    void *user = r->user;

    (void)calls_take(&c->calls, r->id); /* NULL when its time is over */
    if (o->status == STATUS_UNAUTHENTICATED && r->link)
        r->link->peer->shut_out = ++c->failures;
    if (r->op == REQUEST_MAP) {
        c->map_fetch.pending = NULL;
        request_give(&c->pool, r);
        return;
    }
    if (r->op == REQUEST_VOID) {
        settle_ended(c, r, o);
        return;
    }
    reporter_ended(c, r, status);
    if (request_is_write(r))
        leave_order(c, r, status);
    leave_identity(c, r, status, o);
    if (r->op == REQUEST_WATCH) {
        c->watches--;
        sleep_end(c);
    } else {
        assert(c->outstanding > 0 && c->bytes >= r->payload.size);
        c->outstanding--;
        c->bytes -= r->payload.size;
    }
    if (r->once && status == STATUS_EXPIRED)
        reply.status = r->order.doubtful ? COAT_UNKNOWN : COAT_TIMEOUT;
    if (r->once == ONCE_STAGE_CLAIM && reply.status == COAT_UNKNOWN) {
        reply.status = COAT_UNAVAILABLE;
        reply.detail = "not executed: the write's ID could not be recorded";
    }
    c->is_repeated = o->repeated;
    c->counters.replies++;
    request_give(&c->pool, r);
    if (on_reply)
        on_reply(&reply, user);
}

/* ---- refusals and other replies ---- */

static void note_refusal(struct request *r, const struct outcome *o)
{
    r->refusal = o->status;
    text_of(o->detail, r->refusal_detail, sizeof r->refusal_detail);
}

void engine_put_off(struct coat_client *c, struct request *r,
                    const struct outcome *o)
{
    assert(r->place == REQUEST_QUEUED);
    if (r->op == REQUEST_WATCH) { /* asked anew from another place */
        engine_finish(c, r, o);
        return;
    }
    note_refusal(r, o);
    delay(c, r, retry_pause(++r->pauses, &c->rng));
}

/* A node delays the requests of a user who is above a limit. A write that timed
 * out during that delay would end UNKNOWN, so a late refusal is final. */
static bool too_late_to_retry(struct coat_client *c, const struct request *r,
                              const struct outcome *o)
{
    enum { MARGIN_MS = 1500 }; /* a backoff pause and the longest usual delay */
    uint64_t left = instant_since(r->deadline, engine_now(c)).ms;
    uint64_t timeout = instant_since(r->deadline, r->began).ms;
    struct slice prefix = slice_str(OVER_LIMIT_PREFIX);

    return o->status == STATUS_BUSY && request_is_write(r) &&
           !r->order.doubtful && left < MARGIN_MS && left < timeout / 2 &&
           o->detail.size >= prefix.size &&
           memcmp(o->detail.data, prefix.data, prefix.size) == 0;
}

/* `elsewhere`: the refusal named another node. */
static void refused(struct coat_client *c, struct request *r,
                    const struct outcome *o, bool elsewhere)
{
    bool is_write = request_is_write(r);
    bool repeatable = request_is_repeatable(r);
    enum verdict verdict = retry_verdict(o->status, repeatable);

    if (r->op == REQUEST_WATCH) { /* asked anew from another place */
        engine_finish(c, r,
                      o->status == STATUS_READONLY && primary_retries(c)
                          ? &(struct outcome){.status = STATUS_UNAVAILABLE}
                          : o);
        return;
    }
    /* There is a cluster, for we have its map: that one node was made blank. */
    if (o->status == STATUS_NOT_INITIALISED && c->routes.map) {
        verdict = VERDICT_ROUTE;
        map_fetch_want(c);
    }
    if (o->status == STATUS_TIMEOUT && c->open) /* see time_for_attempt() */
        verdict = VERDICT_WAIT;
    if (o->status == STATUS_READONLY && primary_retries(c))
        verdict = VERDICT_WAIT;
    if (is_write && status_retry(o->status) == RETRY_UNSAFE)
        order_doubt(&c->order, &r->order);
    if (verdict == VERDICT_DONE && r->takes && r->order.doubtful &&
        repeatable && status_retry(o->status) == RETRY_SAFE)
        verdict = VERDICT_WAIT; /* it says nothing of the earlier attempt */
    if (verdict == VERDICT_DONE || too_late_to_retry(c, r, o) ||
        (verdict == VERDICT_WAIT && r->abandoned && !r->order.doubtful) ||
        (r->attempts >= c->settings.attempts_max &&
         !(r->takes && r->order.doubtful))) {
        engine_finish(c, r, o);
        return;
    }
    note_refusal(r, o);
    if (is_overtaken(r)) {
        finish_overtaken(c, r, *o);
        return;
    }
    if (verdict == VERDICT_ROUTE && elsewhere && r->quick < QUICK_MAX) {
        r->quick++;
        engine_ready(c, r);
        return;
    }
    r->pauses++;
    delay(c, r, r->order.crosses && verdict == VERDICT_ROUTE
                    ? retry_pause_eager(r->pauses, &c->rng)
                    : retry_pause(r->pauses, &c->rng));
}

/* Avoids a replica that is behind or cannot serve a stale read. Its answer is
 * used only if no other replica promises a better one. */
static bool seeks_fresher(struct coat_client *c, struct request *r,
                          const struct outcome *o)
{
    const struct peer *next;

    if (r->consistency != CONSISTENCY_STALE ||
        !(o->hint.behind || retry_verdict(o->status, true) == VERDICT_ROUTE))
        return false;
    nearest_avoid(c, r->link->peer, engine_group_of(c, r), MS(AVOID_BEHIND));
    if (!o->hint.behind ||
        r->attempts >= MIN_OF(c->settings.attempts_max, REPLICA_COUNT_MAX))
        return false;
    next = engine_choose_peer(c, r);
    if (nearest_avoids(c, next, engine_group_of(c, r)) ||
        peer_is_suspect(c, next))
        return false;
    engine_ready(c, r);
    return true;
}

static bool answered(struct coat_client *c, struct request *r,
                     const struct outcome *o)
{
    if (o->status != STATUS_OK && o->status != STATUS_NOT_FOUND)
        return false;
    if (c->on_served && r->op != REQUEST_AWAIT && c->routes.map)
        c->on_served(c->open_user,
                     c->routes.map->groups[engine_group_of(c, r)].id,
                     instant_since(engine_now(c), r->began));
    if (is_early(c, r))
        engine_ready(c, r);
    else
        engine_finish(c, r, o);
    return true;
}

/* Our idea of the cluster's time was wrong (a node whose clock jumped had told
 * it): the reply tells it anew. No copy of the request is on its way, as each
 * try was refused, so it may go out again with another time. */
static bool mistimed(struct coat_client *c, struct request *r,
                     const struct outcome *o)
{
    if (!r->by || r->order.doubtful ||
        r->attempts >= c->settings.attempts_max ||
        !identity_mistimed(&r->session, o->status, o->clock))
        return false;
    r->session.not_after = 0; /* stamped anew when it is sent */
    delay(c, r, retry_pause(++r->pauses, &c->rng));
    return true;
}

/* The log has refused `r` because an earlier write to its key was refused. It
 * waits for that write, and the attempt does not count. */
static bool follows_refusal(struct coat_client *c, struct request *r,
                            const struct outcome *o)
{
    if (o->status != STATUS_BUSY || !o->clock || !engine_is_chained(r) ||
        !order_older(&r->order) || order_older(&r->order)->sent_on)
        return false;
    note_refusal(r, o);
    r->attempts--;
    r->order.paced = true;
    engine_ready(c, r);
    return true;
}

/* Learn who leads. True: somebody else than the node that answered. */
static bool take_hint(struct coat_client *c, const struct link *l,
                      const struct request *r, const struct outcome *o)
{
    const struct hint *h = &o->hint;
    const struct map_node *node;

    if (!c->routes.map)
        return false;
    if (h->epoch > c->routes.map->epoch || o->status == STATUS_MOVED ||
        (o->status == STATUS_NOT_LEADER && !h->node))
        map_fetch_want(c);
    if ((h->node || h->group) && !routes_set_leader(&c->routes, h->group,
                                                    h->node))
        map_fetch_want(c);
    /* A slot that moves has its new group before the map says so. */
    if (r && !r->group && h->group && h->epoch >= c->routes.map->epoch &&
        (request_is_write(r) || request_is_ordered_read(r)))
        routes_set_owner(&c->routes, engine_slot(c, r), h->group);
    node = h->node ? map_node_find(c->routes.map, h->node) : NULL;
    return node && (l->node ? l->node != h->node
                            : strcmp(node->client_address, l->peer->text) != 0);
}

/* What a reply leads to: the first row that returns true, or else refused().
 * The reply to a void can look like an answer, so voids come first. */
static engine_reaction *const reactions[] = {
    settle_void_won,    /* not executed: it starts over with a new ID */
    once_advances,      /* its ID is of another group: it is claimed first */
    across_escalates,   /* its keys span groups: it goes to the coordinator */
    settle_void_denied, /* the user lacks rights: a modest void follows */
    seeks_fresher,      /* a stale read leaves a replica that is behind */
    answered,           /* it ends, unless it is a read that came too early */
    mistimed,           /* it is repeated with a new time */
    follows_refusal,    /* it is repeated after an earlier write */
};

void engine_reply(struct coat_client *c, struct link *l, uint64_t id,
                  const struct outcome *o)
{
    struct request *r = calls_find(&c->calls, id);
    bool other = take_hint(c, l, r, o);

    if (!r || r->place != REQUEST_SENT || r->link != l)
        return; /* too late, or of an earlier try */
    if (r->op == REQUEST_MAP) {
        map_fetch_failed(c, o);
        return;
    }
    reporter_replied(r, o->status);
    if (pacer_takes(c, r, o))
        return;
    if (o->clock && r->by) {
        identity_told(r->by, engine_now(c), o->clock);
        identity_told(&c->identities.time, engine_now(c), o->clock);
    }
    for (size_t i = 0; i < ARRAY_LEN(reactions); i++)
        if (reactions[i](c, r, o))
            return;
    c->counters.redirects +=
        o->status == STATUS_NOT_LEADER || o->status == STATUS_MOVED;
    refused(c, r, o, other);
}

void engine_lost(struct coat_client *c, struct request *r, struct slice why)
{
    struct outcome o = {.status = STATUS_CONNECTION, .detail = why};

    assert(r->place == REQUEST_SENT);
    if (r->op == REQUEST_MAP) {
        map_fetch_failed(c, &o);
        return;
    }
    if (r->link->refused)
        o.status = r->link->refused;
    else if (request_is_write(r))
        o.status = STATUS_UNKNOWN;
    refused(c, r, &o, false);
}

/* ---- time ---- */

/* `r` has no reply: its node is `busy`, or stopped, or none of ours. */
static void note_silence(struct coat_client *c, const struct request *r,
                         bool busy)
{
    snprintf(c->trouble, sizeof c->trouble, "%.200s %s", r->link->peer->text,
             busy ? "is too busy to answer in time" : "does not answer");
}

/* What a request that has run out of time ends with. */
static void on_deadline(void *context, uint64_t id UNUSED, void *user)
{
    struct coat_client *c = context;
    struct request *r = user, *map = c->map_fetch.pending;
    struct outcome o = {.status = STATUS_TIMEOUT};
    const bool busy = r->place == REQUEST_SENT && failover_is_in_line(c, r);

    if (r->place == REQUEST_SENT)
        note_silence(c, r, busy);
    else if (!c->trouble[0] && map && map->place == REQUEST_SENT)
        note_silence(c, map, false);
    o.detail = slice_str(c->trouble);
    if (r->place == REQUEST_SENT) {
        if (!busy)
            peer_suspect(c, r->link->peer, SUSPECT_SILENT);
        if (r->op == REQUEST_MAP) {
            map_fetch_failed(c, &o);
            return;
        }
        map_fetch_want(c);
        if (request_is_write(r))
            o.status = STATUS_UNKNOWN;
    } else if (r->refusal) {
        o.status = r->refusal;
        o.detail = slice_str(r->refusal_detail);
    }
    engine_finish(c, r, &o);
}

static void wake_delayed(struct coat_client *c)
{
    instant now = engine_now(c);
    struct request *r = c->delayed.first, *next;

    for (; r; r = next) {
        next = r->next;
        if (failover_wakes(c, r) || instant_reached(now, r->wake_at))
            engine_ready(c, r);
    }
}

void engine_on_tick(uv_timer_t *timer)
{
    struct coat_client *c = timer->data;

    if (catch_up_skips(c))
        return;
    sleep_count_ticks(c);
    c->sleep.until = 0;
    c->ticks++;
    calls_expire(&c->calls, c->catch_up.horizon, on_deadline, c);
    if (c->reported) /* a session's loop may not run again for a long time */
        conn_set_flush(c->set);
    c->reported = false;
    if (c->closing)
        return;
    tls_renewal_check(&c->renewal, c->tls, engine_now(c));
    wake_delayed(c);
    fallback_tick(c);
    if (engine_every(c, CHECK_EVERY)) {
        links_check(c);
        settle_tick(c);
    }
    if (c->peers_leaving)
        peers_let_go(c);
    primary_tick(c);
    map_fetch_tick(c);
    flows_tick(c);
    failover_tick(c);
    engine_run(c);
    c->sleep.skipped = 0;
    if (!flows_alive(c) && !c->outstanding && !c->watches &&
        !c->map_fetch.wanted && !c->primary.candidate &&
        !c->map_fetch.pending && !c->peers_leaving && !c->closing) {
        c->ticking = false;
        uv_timer_stop(&c->tick);
    } else {
        sleep_begin(c);
    }
}
