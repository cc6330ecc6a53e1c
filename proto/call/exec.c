/* exec.c - see exec.h. */
#include "proto/call/exec.h"

#include "proto/op/guard.h"

void exec_check_encode(const struct exec_check *c, struct buf *out)
{
    buf_u16(out, (uint16_t)c->key.size);
    buf_u64(out, c->version);
    buf_u64(out, c->deadline);
    buf_append(out, c->key.data, c->key.size);
}

enum status exec_check_decode(struct reader *r, struct exec_check *out)
{
    uint16_t size = reader_u16(r);

    out->version = reader_u64(r);
    out->deadline = reader_u64(r);
    out->key = reader_bytes(r, size);
    return r->failed || !size ? STATUS_BAD_MESSAGE : STATUS_OK;
}

void exec_encode(const struct exec *e, struct buf *out)
{
    buf_u32(out, e->n_checks);
    buf_u32(out, e->n_calls);
    buf_u32(out, e->flags | (e->guards.size ? EXEC_GUARDED : 0));
    buf_u32(out, (uint32_t)e->answer.size);
    buf_u64(out, e->clock_ms);
    buf_append(out, e->checks.data, e->checks.size);
    buf_append(out, e->calls.data, e->calls.size);
    if (e->guards.size)
        buf_u32(out, (uint32_t)e->guards.size);
    buf_append(out, e->guards.data, e->guards.size);
    buf_append(out, e->answer.data, e->answer.size);
}

/* Returns the bytes that `r` has consumed since it had `left` bytes left. */
static struct slice since(struct slice value, size_t left,
                          const struct reader *r)
{
    return slice_of(value.data + (value.size - left), left - reader_left(r));
}

bool exec_kept_reply(const struct operation *item, struct slice answer,
                     struct operation_reply *out)
{
    struct reader r = reader_of(answer);

    if (item->flags != OPERATION_ONCE || !once_of(item) ||
        operation_reply_decode(item->value, out) != STATUS_OK)
        return false;
    reader_bytes(&r, item->argument >> 32);
    out->value = reader_bytes(&r, (uint32_t)item->argument);
    return !r.failed && slice_equal(item->key, once_name(once_of(item)));
}

void exec_expand_item(struct operation *item, struct slice answer,
                      struct buf *room)
{
    struct operation_reply reply;

    if (!exec_kept_reply(item, answer, &reply))
        return;
    buf_clear(room);
    operation_reply_encode(&reply, room);
    item->value = buf_slice(room);
    item->argument = 0;
}

static bool guards_are_valid(const struct exec *e)
{
    struct operation_reply reply;
    struct operation item;

    for (struct reader r = reader_of(e->guards); reader_left(&r);)
        if (operation_decode(&r, &item) != STATUS_OK ||
            (item.flags != OPERATION_IF_FENCE &&
             !exec_kept_reply(&item, e->answer, &reply)))
            return false;
    return true;
}

enum status exec_decode(struct slice value, struct exec *out)
{
    struct reader r = reader_of(value);
    struct exec_check check;
    struct operation call;
    uint32_t answer;
    size_t left;

    out->n_checks = reader_u32(&r);
    out->n_calls = reader_u32(&r);
    out->flags = reader_u32(&r);
    answer = reader_u32(&r);
    out->clock_ms = reader_u64(&r);
    if (r.failed || out->flags & ~(uint32_t)EXEC_FLAGS_ALL)
        return STATUS_BAD_MESSAGE;
    if (MAX_OF(out->n_checks, out->n_calls) > TRANSACTION_ITEMS_MAX)
        return STATUS_TOO_LARGE;
    left = reader_left(&r);
    for (uint32_t i = 0; i < out->n_checks; i++)
        if (exec_check_decode(&r, &check) != STATUS_OK)
            return STATUS_BAD_MESSAGE;
    out->checks = since(value, left, &r);
    left = reader_left(&r);
    for (uint32_t i = 0; i < out->n_calls; i++)
        if (operation_decode(&r, &call) != STATUS_OK ||
            (call.op != OP_CALL && call.op != OP_LOOK))
            return STATUS_BAD_MESSAGE;
    out->calls = since(value, left, &r);
    out->guards =
        reader_bytes(&r, out->flags & EXEC_GUARDED ? reader_u32(&r) : 0);
    out->answer = reader_bytes(&r, answer);
    return r.failed || reader_left(&r) || !guards_are_valid(out)
               ? STATUS_BAD_MESSAGE
               : STATUS_OK;
}

void exec_message_append(const struct slice words[4], struct buf *out)
{
    buf_u8(out, slice_equal(words[1], slice_str("1")));
    for (unsigned i = 2; i < 4; i++) {
        buf_u32(out, (uint32_t)words[i].size);
        buf_append(out, words[i].data, words[i].size);
    }
}
