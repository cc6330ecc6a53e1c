/* across.c - see across.h. */
#include "client/engine/across.h"

#include "proto/call/eval.h"
#include "proto/codec/codec.h"
#include "proto/op/round.h"

static uint32_t keyspace_of(const struct coat_client *c)
{
    const struct map_keyspace *k =
        map_keyspace_named(c->routes.map, slice_str(c->settings.keyspace));

    return k ? k->id : 0;
}

uint16_t across_slot(const struct coat_client *c)
{
    return round_slot(keyspace_of(c));
}

/* Returns true if `r` could run as a transaction across groups, and decodes it
 * into `m`. */
static bool may_cross(const struct request *r, struct operate_request *m)
{
    return r->op == REQUEST_OPERATE && !r->order.crosses &&
           !request_is_unclaimed(r) &&
           round_supports(&(struct operation){.op = r->operation}) &&
           operate_request_parse(buf_slice(&r->payload), m) == STATUS_OK &&
           round_supports(&m->operation) &&
           /* Exclude requests for the rest of a large reply, which carry this
            * flag. */
           !(m->operation.flags & OPERATION_IF_VERSION);
}

/* Re-encodes the payload. Its size does not change, because the flags and the
 * argument have a fixed width. */
static void rewrite(struct request *r, const struct operate_request *m)
{
    struct buf payload = {0};

    operate_request_encode(m, &payload);
    buf_release(&r->payload);
    r->payload = payload;
}

static void cross(const struct coat_client *c, struct request *r,
                  struct operation *o)
{
    o->flags = (o->flags & ~(uint32_t)OPERATION_PIECES) | OPERATION_ANY_GROUP;
    r->order.crosses = true;
    /* A write is canceled by sending a no-op in its place (given_up.h). Use the
     * ordinary no-op, which the coordinator accepts, not the `modest` one for
     * users with few rights. */
    r->modest = false;
    r->slot = across_slot(c);
}

void across_plan(struct coat_client *c, struct request *r)
{
    struct operate_request m;
    struct operation *o = &m.operation;

    if (r->follows ? r->order.doubtful : r->attempts || r->by)
        return;
    if (!may_cross(r, &m))
        return;
    if (r->by)
        settle_renew(c, r, NULL);
    if (r->follows || round_is_needed(c->routes.map->owner, keyspace_of(c), o))
        cross(c, r, o);
    else if (o->op == OP_EVAL)
        o->argument |= EVAL_MAY_CROSS;
    else
        return;
    rewrite(r, &m);
}

/* Redirects later scripts on the same key as `r` to the coordinator of
 * transactions across groups. The group refuses them along with `r`, and they
 * probably also span groups. If each were redirected only by its own result,
 * the last would be refused once for every script before it. */
static void redirect_later_scripts(const struct request *r)
{
    for (struct order_write *w = r->order.younger; w; w = w->younger) {
        struct request *later = CONTAINER_OF(w, struct request, order);
        later->follows |=
            w->hash == r->order.hash && later->operation == OP_EVAL;
    }
}

/* Redirects a request that a group has refused because its keys span groups. If
 * an earlier attempt has an unknown outcome, the refusal must come from the
 * group's log, which proves that the write was not executed. */
bool across_escalates(struct coat_client *c, struct request *r,
                      const struct outcome *o)
{
    struct operate_request m;

    if (o->status != STATUS_CROSS_GROUP || !may_cross(r, &m) ||
        (r->order.doubtful && !identity_is_decided(o->status, o->clock)))
        return false;
    engine_ready(c, r);
    if (r->by) {
        identity_pin(r->by, &r->session, &r->pin);
        settle_renew(c, r, o);
    }
    if (r->operation == OP_EVAL)
        redirect_later_scripts(r);
    cross(c, r, &m.operation);
    rewrite(r, &m);
    r->refusal = STATUS_MOVED; /* reported if a later write overtakes `r` */
    return true;
}
