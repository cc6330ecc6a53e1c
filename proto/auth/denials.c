/* denials.c - see denials.h. */
#include "proto/auth/denials.h"

#include <stdio.h>

#include "proto/call/call_keys.h"
#include "proto/call/function.h"
#include "proto/op/flushdb.h"
#include "proto/op/guard.h"
#include "proto/op/keyspace.h"
#include "proto/op/scan.h"
#include "proto/op/watch.h"

const char *denials_command(const struct holder *h, struct slice name,
                            struct slice sub)
{
    const struct command_row *row = command_row_find(name, sub);

    return row && command_set_has(h->denied, row) ? row->name : NULL;
}

/* Checks the command `name`, unless that is NULL. */
static const char *named(const struct holder *h, const char *name)
{
    return name ? denials_command(h, slice_str(name), slice_of("", 0)) : NULL;
}

static const char *either(const char *first, const char *second)
{
    return first ? first : second;
}

/* ---- operations on keys ---- */

/* Returns true for the no-op that cancels an abandoned write (given_up.h). */
static bool is_void(const struct operation *o)
{
    return o->op == OP_DELETE && o->if_version == UINT64_MAX &&
           (o->flags & ~(uint32_t)OPERATION_ANY_GROUP) == OPERATION_IF_VERSION;
}

static const char *equivalent(const struct operation *o)
{
    static const char *const names[OP_NEXT] = {
        [OP_GET] = "get",       [OP_SET] = "set",
        [OP_DELETE] = "del",    [OP_INCR_FLOAT] = "incrbyfloat",
        [OP_APPEND] = "append", [OP_SET_RANGE] = "setrange",
        [OP_EXPIRE] = "expire", [OP_COPY] = "copy",
        [OP_RENAME] = "rename", [OP_SET_BIT] = "setbit"};

    if (o->op == OP_INCR)
        return o->argument == 1 ? "incr" : "incrby";
    if (o->op == OP_EXPIRE && o->flags & OPERATION_PERSIST)
        return "persist";
    return o->op < OP_NEXT && !is_void(o) && !once_is_claim(o) ? names[o->op]
                                                               : NULL;
}

static const char *for_key(const struct holder *h, const struct operation *o)
{
    bool reveals = o->flags & (OPERATION_PREVIOUS | OPERATION_IF_VALUE);

    if (o->op == OP_GET && o->flags & OPERATION_META && !named(h, "ttl"))
        return NULL;
    return either(named(h, equivalent(o)), reveals ? named(h, "get") : NULL);
}

static const char *for_call(const struct holder *h, const struct operation *o);

static const char *for_transaction(const struct holder *h, struct slice value)
{
    const char *denied = NULL;
    struct operation inner = {0};
    struct transaction t;
    struct compare c;
    bool padding = true;

    if (transaction_decode(value, &t) != STATUS_OK)
        return "exec";
    for (unsigned i = 0; i < t.n_compares; i++)
        if (transaction_compare(&t.compares, &c) != STATUS_OK ||
            c.what != COMPARE_VERSION)
            denied = named(h, "get");
    for (unsigned i = 0; i < t.n_then + t.n_else; i++) {
        if (operation_decode(&t.operations, &inner) != STATUS_OK)
            return "exec";
        denied = either(denied, operation_has_calls(inner.op)
                                    ? for_call(h, &inner)
                                    : for_key(h, &inner));
        padding &= inner.flags == OPERATION_META || is_void(&inner);
    }
    /* Allow given_up_void_of(), which always fails and returns nothing. */
    return padding && !t.n_compares && !t.n_else && is_void(&inner) ? NULL
                                                                    : denied;
}

static const char *for_scan(const struct holder *h, struct slice value)
{
    struct scan s;

    if (scan_decode(value, &s) != STATUS_OK)
        return "scan";
    if (s.documents && named(h, "json.get"))
        return "json.get";
    if (scan_is_get(&s))
        return named(h, "get");
    if (s.flush && named(h, "flushdb"))
        return "flushdb";
    return either(named(h, "scan"), s.flags & (SCAN_KEYS_ONLY | SCAN_COUNT_ONLY)
                                        ? NULL
                                        : named(h, "get"));
}

static const char *for_watch(const struct holder *h, struct slice value)
{
    struct watch_request w;
    bool one = watch_decode(value, &w) == STATUS_OK && w.kind == WATCH_KEY;

    if (w.flags & WATCH_DOCUMENTS && named(h, "json.get"))
        return "json.get";
    return either(named(h, "get"), one ? NULL : named(h, "scan"));
}

/* ---- Redis commands in operations ---- */

static const char *for_call(const struct holder *h, const struct operation *o)
{
    const struct call_kind *k = call_kind_of(o);
    struct reader r = reader_of(o->value);
    struct slice first = eval_word(&r);

    if (flushdb_is_step(o))
        return named(h, flushdb_kind_of(o) == FLUSHDB_THIS ? "flushdb"
                                                           : "flushall");
    if (!k)
        return "unknown";
    if (k->number == CALL_MESSAGE)
        return named(h, call_word_is(first, "1") ? "spublish" : "publish");
    return k->traits & CALL_INTERNAL
               ? k->name
               : denials_command(h, slice_str(k->name), first);
}

/* Checks any EVAL but a MULTI. */
static const char *for_script(const struct holder *h, const struct operation *o)
{
    static const char *const store[EVAL_KIND_LAST + 1] = {
        [EVAL_LOAD] = "script|load",   [EVAL_EXISTS] = "script|exists",
        [EVAL_SOURCE] = "script|show", [EVAL_FLUSH] = "script|flush"};
    bool reads = o->argument & EVAL_READ_ONLY;
    struct reader r;
    struct eval e;

    if (eval_decode(o, &e) != STATUS_OK)
        return "eval";
    r = reader_of(e.words);
    if (eval_is_of_libraries(o))
        return denials_command(h, slice_str("function"), eval_word(&r));
    if (eval_is_for_store(o))
        return named(h, store[e.kind]);
    if (e.flags & EVAL_FUNCTION)
        return named(h, reads ? "fcall_ro" : "fcall");
    /* Allow the script that cancels an abandoned one: given_up_modest(). */
    if (reads && slice_equal(eval_word(&r), slice_str("return ARGV[1]")))
        return NULL;
    return named(h, reads ? "eval_ro" : "eval");
}

static const char *for_steps(const struct holder *h, struct slice steps)
{
    struct reader r = reader_of(steps);
    const char *denied = NULL;
    struct operation o;

    while (!denied && operation_decode(&r, &o) == STATUS_OK)
        if (!guard_is_step(&o))
            denied = o.op == OP_EVAL ? for_script(h, &o) : for_call(h, &o);
    return denied;
}

const char *denials_operation(const struct holder *h, const struct operation *o)
{
    struct keyspace_change change;
    struct exec exec;
    struct eval eval;

    switch (flushdb_is_step(o) ? OP_CALL : o->op) {
    case OP_TRANSACT:
        return for_transaction(h, o->value);
    case OP_SCAN:
        return for_scan(h, o->value);
    case OP_WATCH:
        return for_watch(h, o->value);
    case OP_CALL:
    case OP_LOOK:
        return for_call(h, o);
    case OP_EXEC:
        return exec_decode(o->value, &exec) == STATUS_OK
                   ? for_steps(h, exec.calls)
                   : "exec";
    case OP_EVAL:
        return (uint8_t)o->argument == EVAL_MULTI &&
                       eval_decode(o, &eval) == STATUS_OK
                   ? for_steps(h, eval.steps)
                   : for_script(h, o);
    case OP_KEYSPACE:
        return keyspace_change_decode(o->value, false, &change) == STATUS_OK &&
                       change.action != KEYSPACE_DROP
                   ? NULL
                   : named(h, "flushdb");
    default:
        return for_key(h, o);
    }
}

/* ---- commands in scripts ---- */

static void put_list(struct buf *out, struct slice list, struct slice user)
{
    struct slice rule;

    if (!list.size)
        return;
    while (command_rules_next(&list, &rule))
        eval_add_grant(out, EVAL_GRANT_RULE, rule);
    eval_add_grant(out, EVAL_GRANT_END, user);
}

void denials_encode(const struct access *a, const struct holder *h,
                    struct buf *grants)
{
    const struct access_user *u = h->user;

    put_list(grants, u->commands, u->name);
    for (unsigned i = 0; i < u->n_roles; i++)
        put_list(grants, access_role_find(a, u->roles[i])->commands, u->name);
}

const char *denials_in_script(const struct eval *e, const struct slice *words,
                              uint32_t n, struct slice *user)
{
    const struct command_row *row =
        command_row_find(words[0], n > 1 ? words[1] : slice_of("", 0));
    struct reader r = reader_of(e->grants);
    bool denied = false;

    while (row && reader_left(&r)) {
        uint8_t kind = reader_u8(&r);
        struct slice text = reader_bytes(&r, reader_u8(&r));
        if (kind == EVAL_GRANT_RULE && command_rule_matches(text, row))
            denied = text.data[0] == '-';
        if (kind == EVAL_GRANT_END && denied) {
            *user = text;
            return row->name;
        }
    }
    return NULL;
}

const char *denials_text(const char *prefix, struct slice user,
                         const char *command, char *text, size_t size)
{
    snprintf(text, size, "%sUser %.*s has no permissions to run the '%s' "
             "command", prefix, (int)user.size, (const char *)user.data,
             command);
    return text;
}
