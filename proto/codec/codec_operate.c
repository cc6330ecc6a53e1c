/* codec_operate.c - OperateRequest and its reply, written by hand like those in
 * codec_fast.c. The operation inside has its own codec (operation.h). */
#include "proto/call/call_plan.h"
#include "proto/call/eval.h"
#include "proto/codec/codec.h"
#include "proto/codec/codec_parts.h"

struct slice operate_request_after(uint64_t after, bool only_attempt,
                                   uint8_t *room)
{
    uint8_t *at = wire_put_varint(room + 1, after);

    room[0] = 4 << 3 | WIRE_VARINT;
    if (only_attempt) {
        *at++ = 5 << 3 | WIRE_VARINT;
        *at++ = 1;
    }
    return slice_of(room, (size_t)(at - room));
}

void operate_request_encode(const struct operate_request *m, struct buf *out)
{
    size_t size = operation_bytes(&m->operation);
    uint8_t *at = buf_reserve(out, m->keyspace.size + size + SESSION_BYTES +
                                       5 * WIRE_FIELD_MAX);
    struct buf session = {0};

    at = wire_put_text(at, 1, m->keyspace);
    at = wire_put_varint(at, 2 << 3 | WIRE_BYTES);
    at = wire_put_varint(at, size);
    at = operation_write(&m->operation, at);
    if (m->session.sequence) {
        session_encode(&m->session, &session);
        at = wire_put_bytes(at, 3, buf_slice(&session));
        buf_release(&session);
    }
    if (m->session.chained)
        at += operate_request_after(m->session.after, m->session.only_attempt,
                                    at).size;
    encode_end(out, at);
}

typedef enum status operation_checker(const struct operation *o,
                                      const char **why);

/* Clients may wait only for one key at a time. */
static enum status check_await(const struct operation *o, const char **why)
{
    struct await a;

    if (await_decode(o, &a) == STATUS_OK && a.kind != AWAIT_KEY_EVENTS &&
        !a.more_keys.size)
        return STATUS_OK;
    *why = "a malformed wait";
    return STATUS_BAD_MESSAGE;
}

static enum status check_request(const struct operation *o, const char **why)
{
    if (eval_is_for_store(o) && !eval_is_of_libraries(o)) {
        *why = "scripts can be loaded only through the Redis port";
        return STATUS_INVALID;
    }
    if (o->op == OP_AWAIT)
        return check_await(o, why);
    return call_plan_is_request(o) ? STATUS_OK : operation_check(o, why);
}

/* The operation alone in its bytes, and acceptable to `check`, if given. */
static enum status decode_operation(struct slice bytes, struct operation *o,
                                    operation_checker *check, const char **why)
{
    struct reader r = reader_of(bytes);
    enum status st = operation_decode(&r, o);

    if (st == STATUS_OK && reader_left(&r))
        st = STATUS_BAD_MESSAGE;
    if (st != STATUS_OK) {
        *why = "a malformed operation";
        return st;
    }
    return check ? check(o, why) : STATUS_OK;
}

static enum status decode_request(struct slice bytes, struct operate_request *m,
                                  operation_checker *check, const char **why)
{
    struct reader r = reader_of(bytes);
    struct wire_field f;
    struct slice operation = {0}, session = {0};
    bool has_operation = false, chained = false;
    uint64_t after = 0, only_attempt = 0;
    const char *reason = NULL;
    enum status st;

    *m = (struct operate_request){0};
    while (wire_next(&r, &f)) {
        if (f.number == 1) {
            wire_take_bytes(&r, &f, &m->keyspace);
        } else if (f.number == 2) {
            wire_take_bytes(&r, &f, &operation);
            has_operation = true;
        } else if (f.number == 3) {
            wire_take_bytes(&r, &f, &session);
        } else if (f.number == 4) {
            wire_take_u64(&r, &f, &after);
            chained = true;
        } else if (f.number == 5) {
            wire_take_u64(&r, &f, &only_attempt);
        }
    }
    st = r.failed || !has_operation ? STATUS_BAD_MESSAGE
                                    : keyspace_check(m->keyspace);
    if (st == STATUS_OK)
        st = decode_operation(operation, &m->operation, check, &reason);
    if (st == STATUS_OK) {
        st = session_decode(session, &m->session);
        reason = st == STATUS_OK ? NULL : "a malformed session";
    }
    if (m->session.sequence) {
        m->session.chained = chained;
        m->session.after = after;
        m->session.only_attempt = chained && only_attempt;
    }
    if (st == STATUS_OK && m->session.sequence &&
        !operation_is_write(m->operation.op)) {
        st = STATUS_INVALID;
        reason = "only writes can have a session";
    }
    if (why)
        *why = reason;
    return st;
}

enum status operate_request_decode(struct slice bytes,
                                   struct operate_request *m,
                                   const char **why)
{
    return decode_request(bytes, m, check_request, why);
}

enum status operate_request_parse(struct slice bytes, struct operate_request *m)
{
    return decode_request(bytes, m, NULL, NULL);
}

void operate_reply_encode(const struct operate_reply *m, struct buf *out)
{
    size_t size = operation_reply_bytes(&m->reply);
    uint8_t *at = buf_reserve(out, size + m->detail.size +
                                       hint_bound(&m->hint) +
                                       3 * WIRE_FIELD_MAX);

    at = wire_put_varint(at, 1 << 3 | WIRE_BYTES);
    at = wire_put_varint(at, size);
    at = operation_reply_write(&m->reply, at);
    at = hint_put(at, 2, &m->hint);
    at = wire_put_text(at, 3, m->detail);
    encode_end(out, at);
}

enum status operate_reply_decode(struct slice bytes, struct operate_reply *m)
{
    struct reader r = reader_of(bytes);
    struct wire_field f;
    struct slice reply = {0};
    bool has_reply = false;

    *m = (struct operate_reply){0};
    while (wire_next(&r, &f)) {
        if (f.number == 1) {
            wire_take_bytes(&r, &f, &reply);
            has_reply = true;
        } else if (f.number == 2) {
            wire_take_hint(&r, &f, &m->hint);
        } else if (f.number == 3) {
            wire_take_bytes(&r, &f, &m->detail);
        }
    }
    if (r.failed || !has_reply)
        return STATUS_BAD_MESSAGE;
    return operation_reply_decode(reply, &m->reply);
}
