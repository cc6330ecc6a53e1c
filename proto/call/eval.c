/* eval.c - see eval.h. */
#include "proto/call/call_flags.h"
#include "proto/call/call_names.h"
#include "proto/call/eval.h"
#include "proto/call/listing.h"
#include "proto/op/flushdb.h"
#include "proto/op/guard.h"

enum { GUARDS = OPERATION_ONCE | OPERATION_IF_FENCE };

const char eval_no_script[] = "NOSCRIPT No matching script. Please use EVAL.";

/* ---- writing ---- */

static void add_words(struct buf *value, const struct slice *words, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        buf_u32(value, (uint32_t)words[i].size);
        buf_append(value, words[i].data, words[i].size);
    }
}

static struct operation made(uint64_t argument, struct slice key,
                             struct slice value)
{
    return (struct operation){
        .op = OP_EVAL, .argument = argument | (key.size ? 0 : EVAL_ANYWHERE),
        .key = key.size ? key : slice_str("eval"), .value = value};
}

static struct slice from(const struct buf *value, size_t at)
{
    return slice_of(value->data + at, value->size - at);
}

const char *eval_encode(const struct slice *words, uint32_t n, bool read_only,
                        struct buf *value, struct operation *out)
{
    uint64_t argument = EVAL_SCRIPT | (read_only ? EVAL_READ_ONLY : 0);
    size_t at = value->size;
    struct slice key = {0};
    int64_t keys;

    if (!call_word_integer(words[1], &keys))
        return "ERR value is not an integer or out of range";
    if (keys > (int64_t)n - 2)
        return "ERR Number of keys can't be greater than number of args";
    if (keys < 0)
        return "ERR Number of keys can't be negative";
    for (int64_t i = 0; i < keys && !key.size; i++)
        if (name_is_key(words[2 + i]))
            key = words[2 + i];
    buf_u32(value, 0);
    buf_u32(value, (uint32_t)keys);
    add_words(value, words, 1);
    add_words(value, words + 2, n - 2);
    *out = made(argument, key, from(value, at));
    return NULL;
}

void eval_encode_multi(const struct exec *e, struct buf *value)
{
    buf_u32(value, 0);
    buf_u32(value, e->n_checks);
    buf_u32(value, e->n_calls);
    buf_append(value, e->checks.data, e->checks.size);
    buf_append(value, e->calls.data, e->calls.size);
}

struct operation eval_of_multi(struct slice key, struct slice value)
{
    return made(EVAL_MULTI, key, value);
}

void eval_encode_store(enum eval_kind kind, const struct slice *words,
                       uint32_t n, struct buf *value, struct operation *out)
{
    size_t at = value->size;

    buf_u32(value, 0);
    buf_u32(value, 0);
    add_words(value, words, n);
    *out = made(kind, eval_store_key(kind), from(value, at));
}

void eval_encode_limited(const struct operation *o, struct slice grants,
                         struct buf *value, struct operation *out)
{
    size_t at = value->size, own = 4 + (size_t)get_u32(o->value.data);

    buf_u32(value, (uint32_t)grants.size);
    buf_append(value, grants.data, grants.size);
    buf_append(value, o->value.data + own, o->value.size - own);
    *out = made(o->argument | EVAL_LIMITED, o->key, from(value, at));
    out->flags = o->flags;
}

void eval_add_grant(struct buf *out, uint8_t kind, struct slice text)
{
    buf_u8(out, kind);
    buf_u8(out, (uint8_t)text.size);
    buf_append(out, text.data, text.size);
}

/* ---- reading ---- */

static struct slice rest_of(const struct reader *r)
{
    return slice_of(r->at, reader_left(r));
}

static bool decode_grants(struct eval *e)
{
    struct reader r = reader_of(e->grants);
    bool rules = e->flags & EVAL_RULES;

    while (reader_left(&r) && !r.failed) {
        uint8_t use = reader_u8(&r);
        struct slice text = reader_bytes(&r, reader_u8(&r));
        if (use == EVAL_GRANT_RULE || use == EVAL_GRANT_END)
            r.failed |= !rules || !text.size;
        else if ((use & ~(USE_READ | USE_WRITE)) == EVAL_GRANT_CHANNEL && rules)
            e->has_channel_rules = true;
        else if (use == (EVAL_GRANT_EXACT | USE_READ) ||
                 use == (EVAL_GRANT_EXACT | USE_WRITE))
            r.failed |= !text.size;
        else
            r.failed |= use != USE_READ && use != USE_WRITE;
    }
    return !r.failed;
}

static bool guard_is_valid(const struct operation *step)
{
    const struct once *once = once_of(step);

    return !(step->flags & ~(uint32_t)GUARDS) && !step->value.size &&
           (step->fence || !(step->flags & OPERATION_IF_FENCE)) &&
           (step->flags & OPERATION_ONCE
                ? once && !(once->flags & ONCE_CLAIM) &&
                      slice_equal(step->key, once_name(once))
                : !step->key.size);
}

static bool step_is_valid(const struct operation *step)
{
    if (step->flags & (CALL_CONDITIONS | CALL_EXPIRY | OPERATION_META | GUARDS))
        return false;
    return step->op == OP_EVAL
               ? (uint8_t)step->argument == EVAL_SCRIPT
               : step->op == OP_CALL || step->op == OP_LOOK ||
                     flushdb_is_step(step) || listing_is_step(step);
}

static enum status decode_multi(struct reader *r, uint32_t items_max,
                                struct eval *out)
{
    struct exec_check check;
    struct operation step;

    out->n_checks = reader_u32(r);
    out->n_steps = reader_u32(r);
    if (out->n_checks > items_max || out->n_steps > items_max)
        return STATUS_TOO_LARGE;
    out->checks = rest_of(r);
    for (uint32_t i = 0; i < out->n_checks; i++)
        if (exec_check_decode(r, &check) != STATUS_OK)
            return STATUS_BAD_MESSAGE;
    out->checks.size -= reader_left(r);
    out->steps = rest_of(r);
    for (uint32_t i = 0, uncovered = 0; i < out->n_steps; i++) {
        if (operation_decode(r, &step) != STATUS_OK)
            return STATUS_BAD_MESSAGE;
        if (guard_is_step(&step) && i >= uncovered && guard_is_valid(&step) &&
            step.argument < out->n_steps - i)
            uncovered = i + 1 + (uint32_t)step.argument;
        else if (!step_is_valid(&step))
            return STATUS_BAD_MESSAGE;
    }
    return r->failed || reader_left(r) ? STATUS_BAD_MESSAGE : STATUS_OK;
}

static bool words_fit(const struct eval *e)
{
    if (e->kind == EVAL_SCRIPT)
        return e->n_keys < e->n_words;
    if (e->kind >= EVAL_LIBRARIES_READ)
        return !e->n_keys && e->n_words;
    return !e->n_keys &&
           (e->kind == EVAL_EXISTS || e->n_words == (e->kind != EVAL_FLUSH));
}

enum status eval_decode(const struct operation *o, struct eval *out)
{
    struct reader r = reader_of(o->value);

    *out = (struct eval){.kind = (uint8_t)o->argument,
                         .flags = (uint32_t)o->argument & ~0xffu};
    out->grants = eval_word(&r);
    if (r.failed || out->kind > EVAL_KIND_LAST ||
        out->flags & ~(unsigned)EVAL_FLAGS_ALL ||
        !decode_grants(out) ||
        (eval_is_for_store(o) &&
         !slice_equal(o->key, eval_store_key(out->kind))))
        return STATUS_BAD_MESSAGE;
    /* Reject other flags on a FUNCTION request: a client could use them to
     * route it to the coordinator of transactions across groups. */
    if (eval_is_of_libraries(o) &&
        (o->flags || out->flags & ~(unsigned)(EVAL_FIRST | EVAL_REPEATED)))
        return STATUS_BAD_MESSAGE;
    if (out->kind == EVAL_MULTI)
        return decode_multi(&r, exec_items_max(o), out);
    out->n_keys = reader_u32(&r);
    out->words = rest_of(&r);
    for (; reader_left(&r) && !r.failed; out->n_words++)
        eval_word(&r);
    if (r.failed || !words_fit(out))
        return STATUS_BAD_MESSAGE;
    return out->n_words > CALL_WORDS_MAX ? STATUS_TOO_LARGE : STATUS_OK;
}

enum status eval_decode_multi(const struct operation *o, struct eval *out)
{
    struct exec list = {0};
    enum status st;

    if (o->op == OP_EVAL)
        return eval_decode(o, out);
    st = o->op == OP_EXEC ? exec_decode(o->value, &list) : STATUS_OK;
    *out = (struct eval){.kind = EVAL_MULTI,
                         .n_checks = list.n_checks, .checks = list.checks,
                         .n_steps = list.n_calls, .steps = list.calls};
    return st;
}

bool eval_has_script(const struct operation *o)
{
    struct operation step;
    struct reader r;
    struct eval e;

    if (o->op != OP_EVAL)
        return false;
    if ((uint8_t)o->argument != EVAL_MULTI || eval_decode(o, &e) != STATUS_OK)
        return true;
    r = reader_of(e.steps);
    while (reader_left(&r) && operation_decode(&r, &step) == STATUS_OK)
        if (step.op == OP_EVAL)
            return true;
    return false;
}

static bool is_granted(const struct eval *e, unsigned use, struct slice key,
                       bool is_prefix)
{
    struct reader r = reader_of(e->grants);

    if (!(e->flags & EVAL_LIMITED))
        return true;
    while (use && reader_left(&r)) {
        unsigned granted = reader_u8(&r);
        struct slice prefix = reader_bytes(&r, reader_u8(&r));
        if (granted & EVAL_GRANT_CHANNEL ||
            (granted & EVAL_GRANT_EXACT &&
             (is_prefix || prefix.size != key.size)))
            continue;
        if (prefix.size <= key.size &&
            slice_equal(prefix, slice_of(key.data, prefix.size)))
            use &= ~granted;
    }
    return !use;
}

bool eval_may(const struct eval *e, unsigned use, struct slice key)
{
    return is_granted(e, use, key, false);
}

bool eval_may_scan(const struct eval *e, struct slice prefix)
{
    return is_granted(e, USE_READ, prefix, true);
}

/* ---- keys ---- */

struct visiting {
    operation_key *visit;
    void *arg;
    const struct slice *words;
};

static bool visit_word(void *arg, uint32_t place, unsigned use)
{
    const struct visiting *v = arg;

    (void)use;
    return !v->words[place].size || v->visit(v->arg, v->words[place]);
}

static bool keys_of_script(const struct eval *e, operation_key *visit,
                           void *arg)
{
    struct reader r = reader_of(e->words);

    eval_word(&r);
    for (uint32_t i = 0; i < e->n_keys; i++) {
        struct slice key = eval_word(&r);
        if (name_is_key(key) && !visit(arg, key))
            return false;
    }
    return true;
}

static bool keys_of_steps(const struct eval *e, bool ids, operation_key *visit,
                          void *arg)
{
    struct reader r = reader_of(e->checks);
    struct buf room = {0};
    struct exec_check check;
    struct operation step;
    struct call_words w;
    struct eval script;
    bool on = true;

    while (on && exec_check_decode(&r, &check) == STATUS_OK)
        on = visit(arg, check.key);
    r = reader_of(e->steps);
    while (on && reader_left(&r) && operation_decode(&r, &step) == STATUS_OK) {
        if (guard_is_step(&step))
            on = !ids || !step.key.size || visit(arg, step.key);
        else if (step.op == OP_EVAL && eval_decode(&step, &script) == STATUS_OK)
            on = keys_of_script(&script, visit, arg);
        else if (step.op != OP_EVAL && !flushdb_is_step(&step) &&
                 !call_decode(&step, &room, &w))
            on = call_keys(&w, visit_word,
                           &(struct visiting){visit, arg, w.words});
    }
    buf_release(&room);
    return on;
}

static bool keys_of(const struct operation *o, bool ids, operation_key *visit,
                    void *arg)
{
    struct eval e;

    if (eval_decode(o, &e) != STATUS_OK)
        return true;
    return e.kind == EVAL_MULTI ? keys_of_steps(&e, ids, visit, arg)
                                : keys_of_script(&e, visit, arg);
}

bool eval_keys(const struct operation *o, operation_key *visit, void *arg)
{
    return keys_of(o, false, visit, arg);
}

bool eval_keys_and_ids(const struct operation *o, operation_key *visit,
                       void *arg)
{
    return keys_of(o, true, visit, arg);
}
