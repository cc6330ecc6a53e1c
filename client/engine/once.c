/* once.c - see once.h. */
#include "client/engine/once.h"

#include "client/embedded.h"
#include "client/operate.h"
#include "proto/slot.h"

/* These are not in embedded.c, because the public library refers to them. */
enum coat_status embedded_claim(struct coat_client *c, const struct once *once,
                                uint8_t flags, uint64_t version,
                                unsigned timeout, coat_on_reply *on_reply,
                                void *user)
{
    const struct operation o = {.op = OP_DELETE, .key = once_name(once),
                                .flags = version ? OPERATION_IF_VERSION : 0,
                                .if_version = version};

    c->once = *once;
    c->once.flags = ONCE_CLAIM | flags;
    return operate_submit(c, &o, &(struct coat_call){.timeout = timeout},
                          on_reply, user);
}

void embedded_client_once(struct coat_client *c, const struct once *once)
{
    c->once = once ? *once : (struct once){0};
}

bool embedded_reply_is_repeated(const struct coat_client *c)
{
    return c->is_repeated;
}

void once_begin(struct operation *o, struct once *once)
{
    static const uint8_t empty[ONCE_DIGEST_BYTES];
    struct operation head = *o;
    struct buf bytes = {0};

    if (!memcmp(once->fingerprint, empty, sizeof empty)) {
        head.value = slice_str("");
        operation_encode(&head, &bytes);
        once_describe(once, buf_slice(&bytes));
        once_describe(once, o->value);
        buf_release(&bytes);
    }
    once_attach(o, once);
}

static void claim(struct request *r, const struct operation *o)
{
    r->once = ONCE_STAGE_CLAIM;
    r->slot = slot_of(once_name(once_of(o)));
}

void once_plan(const struct coat_client *c, struct request *r)
{
    const struct operation o = settle_decoded(r).operation;
    const uint16_t slot = slot_of(once_name(once_of(&o)));

    if (!r->by && (o.flags & OPERATION_ANY_GROUP ||
                   (!c->home &&
                    c->routes.group_at[slot] != c->routes.group_at[r->slot])))
        claim(r, &o);
}

struct slice once_claim_of(struct coat_client *c, const struct request *r)
{
    struct operate_request m = settle_decoded(r);
    struct once once = *once_of(&m.operation);

    once.flags = ONCE_CLAIM;
    m.operation = (struct operation){.op = OP_DELETE, .key = once_name(&once)};
    once_attach(&m.operation, &once);
    buf_clear(&c->void_payload);
    operate_request_encode(&m, &c->void_payload);
    return buf_slice(&c->void_payload);
}

bool once_advances(struct coat_client *c, struct request *r,
                   const struct outcome *o)
{
    struct operation write;
    struct once *once;

    if (o->status != STATUS_CROSS_GROUP || !request_is_unclaimed(r) ||
        (r->order.doubtful && !identity_is_decided(o->status, o->clock)))
        return false;
    engine_ready(c, r);
    settle_renew(c, r, o);
    r->attempts = 0;
    write = settle_decoded(r).operation;
    if (r->once == ONCE_STAGE_DIRECT) {
        claim(r, &write);
        return true;
    }
    r->once = ONCE_STAGE_BESIDE;
    r->slot = slot_of(write.key);
    once = (struct once *)(r->payload.data +
                           (write.if_value.data - r->payload.data));
    once_place(once, r->slot);
    once->name[ONCE_NAME_BYTES - 1] ^= 1; /* the slot may be the same */
    return true;
}
