/* no_change.c - see no_change.h. */
#include "node/machine/ops/no_change.h"

#include "node/machine/machine_state.h"
#include "proto/call/call_keys.h"

enum { ARGUMENT_BYTES_MAX = 4096 };

void no_change_release(struct no_change *x)
{
    read_call_context_release(&x->call);
    buf_release(&x->key);
    buf_release(&x->record);
}

bool no_change_is_possible(const struct operation *o)
{
    if (o->op == OP_CALL)
        return !o->flags && o->value.size <= ARGUMENT_BYTES_MAX;
    /* A fencing token or an ID is stored even if the write fails. */
    return !(o->flags & (OPERATION_IF_FENCE | OPERATION_ONCE)) &&
           (o->op == OP_DELETE || o->op == OP_EXPIRE ||
            (o->op == OP_SET && o->flags & TAKES_IF));
}

static void on_found(void *arg, const struct fetched *f,
                     struct blob *shared UNUSED)
{
    struct no_change *x = arg;

    x->status = f->present ? STATUS_OK : STATUS_NOT_FOUND;
    x->size = f->size;
    buf_append(&x->record, f->record.data,
               MIN_OF(f->record.size, (size_t)FETCH_SMALL_BYTES));
}

static enum status read_record(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size)
{
    struct no_change *x = arg;
    struct layout_value v;

    x->status = STATUS_INCOMPLETE;
    buf_clear(&x->record);
    x->peek->ask(x->peek->arg, x->peek->group, key,
                 MIN_OF(want, (uint32_t)FETCH_SMALL_BYTES), on_found, x);
    *record = buf_slice(&x->record);
    *size = x->size;
    if (x->status != STATUS_OK)
        return x->status;
    if (record->size < MIN_OF(x->size, (size_t)want))
        return STATUS_INCOMPLETE;
    if (key.data[0] == LAYOUT_DATA &&
        (layout_value_parse(*record, &v) != STATUS_OK ||
         layout_value_expired(&v, x->now_ms) ||
         !machine_live(layout_fields_due(v.flags, v.bytes), x->now_ms)))
        return STATUS_INCOMPLETE;
    return STATUS_OK;
}

static enum status read_key(struct no_change *x, struct slice key,
                            uint32_t want, struct layout_value *v)
{
    struct slice record;
    size_t size;
    enum status st;

    buf_clear(&x->key);
    layout_data_key_append(&x->key, x->keyspace, key);
    st = read_record(x, buf_slice(&x->key), want, &record, &size);
    return st == STATUS_OK ? layout_value_parse(record, v) : st;
}

static bool is_absent(void *arg, struct slice key)
{
    struct layout_value v;

    return read_key(arg, key, FETCH_CUT_BYTES, &v) == STATUS_NOT_FOUND;
}

/* Returns true if the call needs an existing key, and has none. */
static bool lacks_source(struct no_change *x, const struct operation *o)
{
    switch (call_kind_of(o)->number) {
    case CALL_LMOVE:
    case CALL_BLMOVE:
    case CALL_RPOPLPUSH:
    case CALL_BRPOPLPUSH:
    case CALL_SMOVE:
    case CALL_LPUSHX:
    case CALL_RPUSHX:
        return is_absent(x, o->key);
    default:
        return !(call_kind_of(o)->traits & CALL_ADDS) &&
               operation_named_keys(o, is_absent, x);
    }
}

static bool try_call(struct no_change *x, const struct operation *o,
                     struct operation_reply *out)
{
    /* Only the log refuses a value that some limit would allow. */
    const struct value_limit any = {VALUE_LIMIT_STEPS_MAX,
                                    VALUE_LIMIT_STEPS_MAX};
    const struct read_call call = {.operation = *o, .keyspace = x->keyspace,
                                   .clock_ms = x->now_ms, .limit = any,
                                   .slots = x->machine->slots};
    uint8_t *pause = &x->pauses[call_kind_of(o)->number];

    if (*pause && !lacks_source(x, o)) {
        --*pause;
        return false;
    }
    read_call_context_trim(&x->call);
    if (read_call_run(&x->call, &call, READ_CALL_ON_LOOP, read_record, x) ||
        scratch_host_wrote(x->call.scratch)) {
        *pause = NO_CHANGE_PAUSE;
        return false;
    }
    out->has_value = true;
    out->value = buf_slice(&x->call.answer);
    return true;
}

static bool try_operation(struct no_change *x, const struct operation *o,
                          struct operation_reply *out)
{
    const bool whole = o->flags & (OPERATION_PREVIOUS | OPERATION_IF_VALUE);
    struct current c = {0};
    enum status st =
        read_key(x, o->key, whole ? VIEW_WHOLE : FETCH_CUT_BYTES, &c.v);

    if ((st != STATUS_OK && st != STATUS_NOT_FOUND) || (whole && c.v.type))
        return false;
    c.present = st == STATUS_OK;
    c.size = (uint32_t)c.v.bytes.size;
    out->version = c.v.version;
    out->expire_at = c.v.expire_at_ms;
    out->has_value = c.present && o->flags & OPERATION_PREVIOUS;
    out->value = out->has_value ? c.v.bytes : slice_str("");
    out->status = machine_conditions(o, &c);
    if (out->status == STATUS_OK && o->op != OP_SET)
        out->status = st;
    if (out->status == STATUS_OK && o->op == OP_EXPIRE &&
        !machine_may_expire(o->flags, c.v.expire_at_ms,
                            machine_deadline(o, x->now_ms, 0)))
        out->status = STATUS_NOT_MET;
    return out->status != STATUS_OK;
}

bool no_change_reply(struct no_change *x, const struct operation *o,
                     struct operation_reply *out)
{
    *out = (struct operation_reply){.clock = x->now_ms};
    return x->peek->ask &&
           (o->op == OP_CALL ? try_call(x, o, out) : try_operation(x, o, out));
}
