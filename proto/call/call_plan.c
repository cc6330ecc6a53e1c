/* call_plan.c - see call_plan.h. */
#include "proto/call/call_plan.h"

struct operation call_plan_request(const struct slice *words, uint32_t n,
                                   struct buf *value)
{
    for (uint32_t i = 0; i < n; i++) {
        size_t size = MIN_OF(words[i].size, (size_t)KEY_BYTES_MAX + 1);
        buf_u32(value, (uint32_t)size);
        buf_append(value, words[i].data, size);
    }
    return (struct operation){.op = OP_LOOK, .key = slice_str("plan"),
                              .value = buf_slice(value)};
}

void call_plan_encode(const struct call_plan *p, struct buf *out)
{
    buf_u8(out, (uint8_t)p->op);
    buf_u32(out, p->call);
    buf_u32(out, p->key);
    buf_u8(out, (uint8_t)p->wait);
    buf_u8(out, p->type);
    buf_u32(out, p->first);
    buf_u32(out, p->n);
    buf_u32(out, p->takes);
    buf_u64(out, p->consumer_group);
    buf_u64(out, p->timeout_ms);
}

enum status call_plan_decode(struct slice value, uint32_t n_words,
                             struct call_plan *out)
{
    struct reader r = reader_of(value);
    uint64_t per_key;

    out->op = (enum op)reader_u8(&r);
    out->call = reader_u32(&r);
    out->key = reader_u32(&r);
    out->wait = (enum await_kind)reader_u8(&r);
    out->type = reader_u8(&r);
    out->first = reader_u32(&r);
    out->n = reader_u32(&r);
    out->takes = reader_u32(&r);
    out->consumer_group = reader_u64(&r);
    out->timeout_ms = reader_u64(&r);
    per_key = out->wait == AWAIT_CHANGE ? 2 : 1;
    return r.failed || (out->op != OP_CALL && out->op != OP_LOOK) ||
                   out->key >= n_words || !out->wait != !out->n ||
                   out->first + per_key * out->n > n_words
               ? STATUS_BAD_MESSAGE
               : STATUS_OK;
}
