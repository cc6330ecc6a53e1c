/* open_reads.c - see open_reads.h. */
#include "node/core/standby/open_reads.h"

#include "node/core/request/requests.h"
#include "proto/call/call_keys.h"
#include "proto/call/pieces.h"
#include "proto/slot.h"

struct avoiding {
    uint32_t keyspace;
    struct open_slot open;
    struct slice route;
};

static bool is_closed(void *arg, struct slice key)
{
    const struct avoiding *a = arg;

    return !open_slot_hides(a->open, a->keyspace, a->route, key);
}

static bool operation_uses(const struct operation *o, struct avoiding *a)
{
    a->route = o->key;
    return !operation_keys(o, is_closed, a) || operation_reads_any(o);
}

/* A round that has locked the open slot reads nothing until it closes. */
static bool lock_uses(const struct replica *r, const struct operation *o,
                      struct avoiding *a)
{
    const uint32_t slots[] = {a->open.now, a->open.before};
    struct lock_request request;
    struct lock_item item;
    const struct lock *k;
    struct slice key;

    if (lock_request_decode(o->value, &request) != STATUS_OK)
        return false;
    k = locks_held(&r->machine.locks, a->keyspace, round_lane(request.round));
    for (unsigned i = 0; k && i < ARRAY_LEN(slots); i++)
        if (slots[i] & OPEN_FLUSH ||
            (slots[i] && slot_set_has(&k->slots, slots[i] - 1)))
            return true;
    for (struct reader in = reader_of(request.items);
         lock_item_read(&in, &item);)
        if (lock_item_key(&item, &key) && !is_closed(a, key))
            return true;
    return false;
}

/* A later piece of a long reply is read from the first piece's view. */
bool open_reads_is_exempt(const struct read *x)
{
    struct operation o;

    if (x->stale && PLANTED(OPEN_SLOT_READ_STALE))
        return true;
    if (x->op != OP_LOOK)
        return false;
    o = read_operation(x);
    return pieces_is_continuation(&o);
}

bool open_reads_uses(const struct replica *r, const struct read *x,
                     struct open_slot open)
{
    struct avoiding a = {x->keyspace, open};
    struct operation o;

    if (x->op == OP_SCAN ||
        (open_slot_holds(open) && (x->op == OP_LOCK || x->absence)))
        return true;
    o = read_operation(x);
    return x->op == OP_LOCK ? lock_uses(r, &o, &a) : operation_uses(&o, &a);
}

bool open_reads_blocks(const struct replica *r, const struct routed *q)
{
    const struct operation *o = q->operation;
    struct avoiding a = {q->keyspace, {.now = r->machine.open_slot.now}};

    return (o->op == OP_EXEC || o->op == OP_TRANSACT) &&
           !(o->flags & OPERATION_ANY_GROUP) && operation_uses(o, &a);
}
