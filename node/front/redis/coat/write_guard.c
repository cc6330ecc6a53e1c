/* write_guard.c - puts guards on operations; see guards.h. */
#include "node/front/redis/coat/guards.h"

#include "node/front/once_id.h"
#include "node/script/sha.h"
#include "proto/call/answer.h"
#include "proto/call/eval.h"
#include "proto/call/listing.h"

void write_guard_add(struct write_guard *w, const struct login_context *login,
                     const struct redis_guard *g)
{
    if (g->id.size)
        w->once = once_of_id(login, g->id);
    w->has_id |= g->id.size != 0;
    w->token = g->token ? g->token : w->token;
}

bool write_guard_covers(const struct operation *o)
{
    return o->op != OP_LOOK || call_kind_of(o)->number == CALL_MESSAGE;
}

/* Leaves out what differs between copies of a request: a call's seed, and the
 * node's share of a listing. A script counts by its SHA, since a node may have
 * forgotten its source. */
void write_guard_sign(struct write_guard *w, const struct operation *o)
{
    struct reader value = reader_of(o->value);
    uint64_t kind = (uint32_t)o->argument;
    uint8_t head[17] = {(uint8_t)o->op};

    if (o->op == OP_EVAL)
        kind &= EVAL_READ_ONLY | EVAL_FUNCTION;
    if (listing_is_step(o))
        eval_word(&value);
    if (o->op == OP_EVAL && !(kind & EVAL_FUNCTION)) {
        const struct slice keys = reader_bytes(&value, 8); /* and no grants */
        const struct slice source = eval_word(&value);
        char sha[EVAL_SHA_BYTES] = "";
        if (o->argument & EVAL_UNKNOWN)
            (void)sha_normalize(source, sha);
        else
            sha_of(source, sha);
        once_describe(&w->once, keys);
        once_describe(&w->once, slice_of(sha, sizeof sha));
    }
    put_u64(head + 1, kind);
    put_u64(head + 9, w->token);
    once_describe(&w->once, slice_of(head, sizeof head));
    once_describe(&w->once, reader_bytes(&value, reader_left(&value)));
}

void write_guard_sign_steps(struct write_guard *w, struct slice steps)
{
    struct reader r = reader_of(steps);
    struct operation o;

    while (reader_left(&r) && operation_decode(&r, &o) == STATUS_OK)
        write_guard_sign(w, &o);
}

void write_guard_encode(const struct write_guard *w, uint32_t n,
                        struct buf *out)
{
    const struct operation step =
        guard_step(w->has_id ? &w->once : NULL, w->token, n);

    operation_encode(&step, out);
}

bool write_guard_apply(const struct write_guard *w, bool crosses,
                       struct operation *o, struct buf *room)
{
    const bool is_call = o->op == OP_CALL;
    const bool has_key =
        is_call || (o->op == OP_EVAL && !(o->argument & EVAL_ANYWHERE));
    const struct slice key =
        has_key || !w->has_id ? o->key : once_name(&w->once);

    if (is_call && !crosses) {
        if (w->has_id)
            once_attach(o, &w->once);
        o->flags |= w->token ? OPERATION_IF_FENCE : 0;
        o->fence = w->token;
        return false;
    }
    buf_clear(room);
    buf_append(room, key.data, key.size);
    eval_encode_multi(&(struct exec){.n_calls = 2}, room);
    write_guard_encode(w, 1, room);
    operation_encode(o, room);
    *o = eval_of_multi(slice_of(room->data, key.size),
                       slice_of(room->data + key.size, room->size - key.size));
    return true;
}

void write_guard_result(struct operation_reply *r)
{
    struct reader in = reader_of(r->value);
    struct answer_item x;

    /* A MULTI that was stopped answers with an error. */
    if (r->status != STATUS_OK || answer_read(&in, &x) != STATUS_OK ||
        x.kind != ANSWER_ARRAY || answer_read(&in, &x) != STATUS_OK)
        return;
    r->value = reader_bytes(&in, reader_left(&in));
    r->repeated = x.integer == GUARD_REPEATED;
    r->status = x.integer == GUARD_REUSED   ? STATUS_REUSED
                : x.integer == GUARD_FENCED ? STATUS_FENCED
                                            : STATUS_OK;
}
