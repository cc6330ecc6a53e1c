/* settle.c - what was given up is decided before a later write goes out, and
 * what is doubtful before an older one goes again (order.h): the engine's side
 * of proto/given_up.h. */
#include <assert.h>
#include <stdlib.h>

#include "client/engine/across.h"
#include "client/engine/engine.h"
#include "proto/codec/codec.h"

enum { WALK_TICKS = 100 }; /* a second */
enum { ROOM_VOIDS_MAX = 4096 }; /* under way, that nobody waits for */

/* ---- giving up ---- */

void settle_gave_up(struct coat_client *c, const struct request *r)
{
    struct operate_request m;

    identity_gave_up(r->by, &r->session);
    if (c->closing || r->once == ONCE_STAGE_CLAIM ||
        operate_request_parse(buf_slice(&r->payload), &m) != STATUS_OK)
        return;
    given_up_add_operation(&c->given_ups, r->by, &r->session, &m.operation,
                           engine_now(c));
}

bool settle_is_full(const struct coat_client *c)
{
    return c->given_ups.count >= c->settings.requests_max ||
           c->given_ups.bytes >= c->settings.bytes_max;
}

/* ---- voids ---- */

/* Ask for the next write of `e`. False: nothing is left to ask, or no room. */
static bool ask(struct coat_client *c, struct given_up *e)
{
    const struct slice keyspace = slice_str(c->settings.keyspace);
    struct operate_request m = {
        .keyspace = keyspace,
        .operation = given_up_void_for(e),
        .session = {.sequence = 1},
    };
    struct request *r = request_take(&c->pool);
    struct buf room = {0};

    r->op = REQUEST_VOID;
    r->slot = e->any_group ? across_slot(c) : e->slot;
    r->consistency = CONSISTENCY_LINEARIZABLE;
    r->deadline = instant_add(engine_now(c), c->settings.timeout);
    r->user = e;
    r->by = e->by;
    r->has_session = true;
    if (calls_add(&c->calls, r->deadline, r, &r->id)) {
        request_give(&c->pool, r);
        return false;
    }
    if (!given_up_ask(e, &r->session)) {
        (void)calls_take(&c->calls, r->id);
        request_give(&c->pool, r);
        return false;
    }
    r->modest = e->modest;
    if (r->modest)
        m.operation = given_up_modest(e, r->session.sequence, &room);
    operate_request_encode(&m, &r->payload);
    buf_release(&room);
    engine_wake(c);
    request_move(r, REQUEST_READY, &c->ready);
    engine_dispatch(c, r);
    return true;
}

/* Those that waited look again: at once, or a little later if it came to
 * nothing. */
static void wake(struct coat_client *c, struct given_up *e, bool at_once)
{
    struct request_list *waiting = e->waiting;

    while (waiting && waiting->first) {
        struct request *r = waiting->first;
        engine_ready(c, r);
        if (!at_once)
            engine_delay(c, r);
    }
    free(waiting);
    e->waiting = NULL;
}

/* Asking again would not help: those that waited end, and are not executed.
 * Takes `waiting`. */
static void turn_away(struct coat_client *c, struct request_list *waiting,
                      const struct outcome *o)
{
    struct outcome end = {.status = o->status, .detail = o->detail};

    if (o->status == STATUS_DENIED)
        end.detail = slice_str("an earlier write with an unknown outcome must "
                               "be resolved first, and the user no longer has "
                               "the right to make it");
    while (waiting && waiting->first)
        engine_finish(c, waiting->first, &end);
    free(waiting);
}

/* Transactions and calls may write several keys: each may have something
 * open. */
static struct given_up *unsettled(struct coat_client *c,
                                  const struct request *r)
{
    struct operate_request m;

    if (operation_is(r->operation, KIND_META)) /* no key is there */
        return NULL;
    if ((r->operation != OP_TRANSACT && r->operation != OP_CALL &&
         r->operation != OP_EVAL) ||
        operate_request_parse(buf_slice(&r->payload), &m) != STATUS_OK)
        return given_up_find(&c->given_ups, r->slot, engine_now(c));
    return given_up_find_operation(&c->given_ups, &m.operation,
                                   engine_now(c));
}

bool settle_first(struct coat_client *c, struct request *r)
{
    struct given_up *e = unsettled(c, r);

    if (!e)
        return false;
    if (!e->waiting)
        e->waiting = xcalloc(1, sizeof(struct request_list));
    request_move(r, REQUEST_PARKED, e->waiting);
    while (ask(c, e))
        continue;
    if (!e->asked) /* no room for another request */
        wake(c, e, false);
    return true;
}

void settle_ended(struct coat_client *c, struct request *r,
                  const struct outcome *o)
{
    struct given_up *e = r->user;
    instant now = engine_now(c);
    /* What was in a keyspace that is gone is gone, too. */
    bool decided = identity_is_decided(o->status, o->clock) ||
                   o->status == STATUS_NO_KEYSPACE;
    bool denied = o->status == STATUS_DENIED;
    bool hopeless =
        (denied && r->modest) || o->status == STATUS_UNAUTHENTICATED;
    struct request_list *refused = NULL;
    bool settled;

    if (denied)
        e->modest = !r->modest;
    if (decided && o->clock)
        identity_answered(r->by, &r->session, o->status);
    settled = given_up_answered(&c->given_ups, e, r->session.sequence,
                                decided, now);
    request_give(&c->pool, r);
    if (c->closing)
        return;
    if (hopeless && !settled) {
        refused = e->waiting;
        e->waiting = NULL;
    } else if (settled || !decided) {
        wake(c, e, settled || denied);
    } else if (e->waiting) {
        while (ask(c, e))
            continue;
    }
    if (!e->n && !e->asked && !e->waiting)
        given_up_drop(&c->given_ups, e);
    turn_away(c, refused, o); /* last: callbacks may submit */
}

/* ---- voids of writes that go on ---- */

struct operate_request settle_decoded(const struct request *r)
{
    struct operate_request m;

    assert(r->has_session);
    if (operate_request_parse(buf_slice(&r->payload), &m) != STATUS_OK)
        assert(!"a request that was admitted, and cannot be read");
    return m;
}

struct slice settle_void_of(struct coat_client *c, const struct request *r)
{
    struct operate_request m = settle_decoded(r);
    struct buf room = {0};

    m.operation = r->modest ? given_up_modest_of(&m.operation, r->by, &room)
                            : given_up_void_of(&m.operation, &room);
    buf_clear(&c->void_payload);
    operate_request_encode(&m, &c->void_payload);
    buf_release(&room);
    return buf_slice(&c->void_payload);
}

bool settle_void_won(struct coat_client *c, struct request *r,
                     const struct outcome *o)
{
    const struct operation_reply reply = {
        .status = o->status, .has_value = o->has_value, .value = o->value,
        .version = o->version, .clock = o->clock, .argument = o->argument};
    struct operate_request m;

    if (!r->order.voided)
        return false;
    m = settle_decoded(r);
    /* One of the first kind may have come through before rights changed. */
    if (!given_up_void_won(&m.operation, &reply) &&
        !(r->modest && given_up_modest_won(&m.operation, r->by, &reply)))
        return false;
    engine_ready(c, r);
    settle_renew(c, r, o);
    return true;
}

bool settle_void_denied(struct coat_client *c, struct request *r,
                        const struct outcome *o)
{
    struct operate_request m;

    if (!r->order.voided || o->status != STATUS_DENIED || r->modest)
        return false;
    m = settle_decoded(r);
    r->modest = given_up_has_modest(&m.operation);
    r->attempts -= r->modest; /* that void was none of its own */
    if (r->modest)
        engine_ready(c, r);
    return r->modest;
}

void settle_renew(struct coat_client *c, struct request *r,
                  const struct outcome *o)
{
    if (r->order.doubtful)
        identity_has_copies(r->by, &r->session);
    if (o && identity_is_decided(o->status, o->clock))
        identity_answered(r->by, &r->session, o->status);
    identity_forget(r->by, &r->session);
    r->by = NULL;
    /* Its old copies may still be answered, with that result. */
    engine_ignore_replies(c, r);
    r->attempts -= o != NULL; /* that try does not count */
    r->pauses = r->quick = 0;
    r->refusal = STATUS_OK;
    if (r->order.doubtful)
        order_renew(&c->order, &r->order);
    engine_wake_key(c, r);
}

/* ---- now and then ---- */

static bool is_short(const struct coat_client *c)
{
    return c->given_ups.count >= c->settings.requests_max / 2 ||
           c->given_ups.bytes >= c->settings.bytes_max / 2;
}

/* Nobody waits for these, but there is little room for more. The newest of an
 * identity finds out whether its group answers; then the others follow. */
static void make_room(void *arg, struct given_up *e)
{
    struct coat_client *c = arg;
    size_t voids = MIN_OF(c->settings.requests_max, (unsigned)ROOM_VOIDS_MAX);

    if (!is_short(c) || e->asked)
        return;
    if (e->newest == e->by->gave_up ||
        (identity_is_outrun(e->by, e->newest) &&
         c->calls.count < c->outstanding + c->watches + voids))
        (void)ask(c, e);
}

void settle_tick(struct coat_client *c)
{
    if (c->given_ups.count && engine_every(c, WALK_TICKS))
        given_ups_walk(&c->given_ups, engine_now(c), make_room, c);
}

uint64_t settle_next_tick(const struct coat_client *c)
{
    return c->given_ups.count ? engine_next_multiple(c->ticks, WALK_TICKS)
                              : UINT64_MAX;
}
