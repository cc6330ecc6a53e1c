/* call_check.c - see call_check.h. */
#include "proto/call/call_check.h"

#include "proto/call/answer.h"
#include "proto/call/call_flags.h"
#include "proto/call/call_keys.h"
#include "proto/call/call_names.h"
#include "proto/call/exec.h"
#include "proto/op/round.h"

/* ---- keys ---- */

struct visiting {
    const struct call_words *w;
    operation_key *visit;
    void *arg;
};

static bool visit_place(void *arg, uint32_t place, unsigned use)
{
    const struct visiting *v = arg;

    (void)use;
    return v->visit(v->arg, v->w->words[place]);
}

/* Fast path for the common command whose only key is its first argument.
 * Validates like call_decode(), without building the argument array. */
static enum status only_key(const struct operation *o,
                            const struct call_kind *kind, struct slice *key)
{
    struct reader r = reader_of(o->value);
    uint32_t n = 2;

    *key = reader_bytes(&r, reader_u32(&r));
    for (; !r.failed && reader_left(&r); n++)
        reader_bytes(&r, reader_u32(&r));
    return r.failed || n > CALL_WORDS_MAX || !call_arity_fits(kind, n) ||
                   (o->op == OP_LOOK && kind->traits & CALL_WRITES)
               ? STATUS_BAD_MESSAGE
               : STATUS_OK;
}

/* Visits the keys of one Redis command. Fails like call_decode(), or with
 * CANCELLED if `visit` returned false. */
static enum status keys_of(const struct operation *o, operation_key *visit,
                           void *arg)
{
    const struct call_kind *kind = call_kind_of(o);
    struct buf room = {0};
    struct call_words w;
    struct visiting v = {&w, visit, arg};
    bool marked = o->argument & CALL_NEW_OPTION;
    struct slice key;
    enum status st;

    if (kind && kind->first == 1 && kind->last == 1 && !kind->counted &&
        !call_stores_by_option(kind) && !marked) {
        st = only_key(o, kind, &key);
        return st != STATUS_OK || visit(arg, key) ? st : STATUS_CANCELLED;
    }
    st = call_decode(o, &room, &w);
    if (st == STATUS_OK &&
        !(marked ? call_keys : call_names)(&w, visit_place, &v))
        st = STATUS_CANCELLED;
    buf_release(&room);
    return st;
}

/* Returns a reader over a transaction's commands; empty if it is malformed. */
static struct reader calls_of(const struct operation *o)
{
    struct exec e;

    return reader_of(exec_decode(o->value, &e) == STATUS_OK ? e.calls
                                                            : slice_str(""));
}

static bool has_more_words(struct reader r, unsigned than)
{
    while (than-- && reader_left(&r) && !r.failed)
        reader_bytes(&r, reader_u32(&r));
    return !r.failed && reader_left(&r);
}

bool call_may_be_long(const struct operation *o)
{
    enum { COUNT_DIGITS = 4, PATTERN_BYTES = 128, SOURCES = 16 };
    struct reader r = reader_of(o->value);

    switch ((uint32_t)o->argument & ~(uint32_t)CALL_NEW_OPTION) {
    case CALL_LCS:
        return true;
    /* A negative count allows repeats, so even one member can yield a long
     * reply. */
    case CALL_SRANDMEMBER:
    case CALL_HRANDFIELD:
    case CALL_ZRANDMEMBER:
        reader_bytes(&r, reader_u32(&r));
        return reader_u32(&r) > COUNT_DIGITS;
    case CALL_HSCAN: /* cost grows with pattern size times data size */
    case CALL_SSCAN:
    case CALL_ZSCAN:
    case CALL_SORT:
    case CALL_SORT_RO:
        return o->value.size > PATTERN_BYTES;
    case CALL_SINTER: /* many sources can reread the same pages */
    case CALL_SINTERCARD:
    case CALL_SUNION:
    case CALL_SDIFF:
    case CALL_ZINTER:
    case CALL_ZINTERCARD:
    case CALL_ZUNION:
    case CALL_ZDIFF:
    case CALL_SINTERSTORE:
    case CALL_SUNIONSTORE:
    case CALL_SDIFFSTORE:
    case CALL_ZINTERSTORE:
    case CALL_ZUNIONSTORE:
    case CALL_ZDIFFSTORE:
    case CALL_BITOP:
    case CALL_PFCOUNT:
    case CALL_PFMERGE:
    case CALL_GEOSEARCH: /* tests each member against each polygon vertex */
    case CALL_GEOSEARCHSTORE:
        return has_more_words(r, SOURCES);
    default:
        return false;
    }
}

static bool call_adds(const struct operation *o)
{
    const struct call_kind *kind = call_kind_of(o);

    return kind && kind->traits & CALL_ADDS;
}

bool call_drains(unsigned number)
{
    return number == CALL_XREADGROUP || number == CALL_XACK ||
           number == CALL_XCLAIM || number == CALL_XAUTOCLAIM ||
           number == CALL_XDEL || number == CALL_XTRIM ||
           number == CALL_XDELEX || number == CALL_XACKDEL;
}

/* Returns true if either branch of the transaction may add data. */
static bool transaction_adds(struct slice value)
{
    struct operation inside;
    struct transaction t;

    if (transaction_decode(value, &t) != STATUS_OK)
        return true;
    while (operation_decode(&t.operations, &inside) == STATUS_OK)
        if (inside.op == OP_CALL ? call_adds(&inside)
                                 : operation_is(inside.op, KIND_ADDS))
            return true;
    return false;
}

bool transaction_has_calls(const struct operation *o)
{
    struct operation inside;
    struct transaction t;

    if (o->op != OP_TRANSACT || !(o->flags & OPERATION_ANY_GROUP) ||
        transaction_decode(o->value, &t) != STATUS_OK)
        return false;
    while (operation_decode(&t.operations, &inside) == STATUS_OK)
        if (operation_has_calls(inside.op))
            return true;
    return false;
}

/* Returns true if the write's ID may keep a reply that has stored data. */
static bool keeps_data(const struct operation *o)
{
    if (!(o->flags & OPERATION_ONCE))
        return false;
    return o->op == OP_CALL
               ? call_kind_of(o) && call_kind_of(o)->traits & CALL_REVEALS
               : o->op == OP_TRANSACT || o->flags & OPERATION_PREVIOUS;
}

bool operation_adds(const struct operation *o)
{
    struct operation inside;
    struct reader r;

    if (keeps_data(o))
        return true;
    if (o->op == OP_TRANSACT)
        return transaction_adds(o->value);
    if (o->op != OP_EXEC)
        return o->op == OP_CALL ? call_adds(o) : operation_is(o->op, KIND_ADDS);
    r = calls_of(o);
    while (operation_decode(&r, &inside) == STATUS_OK)
        if (call_adds(&inside))
            return true;
    return false;
}

/* ---- validation ---- */

struct key_check {
    struct slice first; /* the expected first key */
    bool any;
    enum status status;
};

static bool check_key(void *arg, struct slice key)
{
    struct key_check *j = arg;

    if (!key.size)
        j->status = STATUS_KEY_EMPTY;
    else if (key.size > KEY_BYTES_MAX)
        j->status = STATUS_KEY_TOO_LARGE;
    else if (!j->any && !slice_equal(key, j->first))
        j->status = STATUS_INVALID;
    j->any = true;
    return j->status == STATUS_OK;
}

enum status call_check_logged(const struct operation *o, const char **why)
{
    struct key_check j = {.first = o->key};
    enum status st = keys_of(o, check_key, &j);

    if (st == STATUS_CANCELLED)
        st = j.status;
    *why = st == STATUS_WRONG_VERSION ? "this node does not support the call"
           : st == STATUS_BAD_MESSAGE ? "a malformed call"
           : st == STATUS_INVALID     ? "a call must be routed by its first key"
           : st == STATUS_KEY_EMPTY   ? "the key is empty"
                                      : NULL;
    return st;
}

/* Validates a client's Redis command. Rejects internal ones except those that
 * a list may hold: a MULTI's messages, and what a script logs. */
static enum status check_call(const struct operation *o, bool in_list,
                              const char **why)
{
    const struct call_kind *kind = call_kind_of(o);

    if (!kind || !(kind->traits & CALL_INTERNAL) ||
        (in_list &&
         (kind->number == CALL_MESSAGE || kind->number == CALL_INCRBYFLOAT80)))
        return call_check_logged(o, why);
    *why = "clients cannot request this call";
    return STATUS_INVALID;
}

static enum status check_exec(const struct operation *o, const char **why)
{
    struct operation inside;
    struct reader r;
    struct exec e;
    enum status st = exec_decode(o->value, &e);

    if (st == STATUS_OK && MAX_OF(e.n_checks, e.n_calls) > exec_items_max(o))
        st = STATUS_TOO_LARGE;
    if (st == STATUS_OK && e.answer.size && !answer_is_whole(e.answer))
        st = STATUS_BAD_MESSAGE;
    if (st != STATUS_OK) {
        *why = st == STATUS_TOO_LARGE
                   ? "the transaction has too many commands or watched keys"
                   : "a malformed list of calls";
        return st;
    }
    r = reader_of(e.calls);
    while (st == STATUS_OK && operation_decode(&r, &inside) == STATUS_OK) {
        *why = "a flag is not allowed for a call in a list";
        st = inside.flags ? STATUS_INVALID : check_call(&inside, true, why);
    }
    return st;
}

/* Validates a call that has some of `allowed`, the flags of call_flags.h. */
static enum status check_flagged(const struct operation *o, uint32_t allowed,
                                 const char **why)
{
    const struct call_kind *kind = call_kind_of(o);

    *why = "a flag is not allowed for this call";
    if (!kind || kind->family != FAMILY_JSON || kind->last != 1 ||
        o->flags & ~(allowed | OPERATION_STALE) ||
        (o->flags & OPERATION_TTL &&
         (o->flags & OPERATION_PERSIST || !o->expire)))
        return STATUS_INVALID;
    return check_call(o, false, why);
}

enum status call_check(const struct operation *o, const char **why)
{
    const uint32_t of_documents =
        o->op == OP_CALL ? CALL_CONDITIONS | CALL_EXPIRY : OPERATION_META;

    if (o->flags & of_documents)
        return check_flagged(o, of_documents, why);
    if (o->flags & OPERATION_PIECES ? o->flags & OPERATION_STALE
                                    : o->flags & OPERATION_IF_VERSION) {
        *why =
            "a reply in pieces cannot be stale, and a cursor requires pieces";
        return STATUS_INVALID;
    }
    if (o->flags & OPERATION_ANY_GROUP && o->flags != OPERATION_ANY_GROUP) {
        *why = "a read across groups cannot be stale or come in pieces";
        return STATUS_INVALID;
    }
    return o->op == OP_EXEC ? check_exec(o, why) : check_call(o, false, why);
}
