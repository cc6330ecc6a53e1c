/* slowlog.c - see slowlog.h. */
#include "node/front/redis/stats/slowlog.h"

#include "proto/call/calls.h"

enum { GET_DEFAULT = 10 };

/* Each setting has a name from Redis and one from Valkey. */
static const char *const threshold_names[] = {
    "slowlog-log-slower-than", "commandlog-execution-slower-than"};
static const char *const length_names[] = {
    "slowlog-max-len", "commandlog-slow-execution-max-len"};

static bool is_named(struct slice name, const char *const names[2])
{
    return call_word_is(name, names[0]) || call_word_is(name, names[1]);
}

/* ---- SLOWLOG ---- */

static void write_entry(struct slice bytes, struct buf *out)
{
    struct slow_request r;

    if (slow_request_decode(bytes, &r) != STATUS_OK)
        r = (struct slow_request){0};
    resp_array(out, 6);
    resp_integer(out, (int64_t)r.id);
    resp_integer(out, (int64_t)(r.ended_ms / 1000));
    resp_integer(out, (int64_t)r.duration_us);
    resp_array(out, r.n_arguments);
    for (unsigned i = 0; i < r.n_arguments; i++)
        resp_bulk(out, r.arguments[i]);
    resp_bulk(out, r.address);
    resp_bulk(out, r.client_name);
}

static void get(struct redis_client *c, const struct redis_args *a,
                struct buf *out)
{
    struct buf entries = {0};
    int64_t count = GET_DEFAULT;
    unsigned n;

    if (a->n > 3 && redis_arg_is(a, 0, "SLOWLOG")) {
        redis_error(out, "ERR unknown subcommand or wrong number of arguments "
                         "for 'get'. Try SLOWLOG HELP.");
        return;
    }
    if (a->n >= 3 &&
        (!resp_to_integer(redis_arg(a, 2), &count) || count < -1)) {
        redis_error(out, "ERR count should be greater than or equal to -1");
        return;
    }
    n = slow_log_read(&c->door->l->node->slow_log, (uint64_t)count, &entries);
    resp_array(out, n);
    for (struct reader r = reader_of(buf_slice(&entries)); n; n--)
        write_entry(reader_bytes(&r, reader_u32(&r)), out);
    buf_release(&entries);
}

static void len(struct redis_client *c, const struct redis_args *a UNUSED,
                struct buf *out)
{
    resp_integer(out, slow_log_length(&c->door->l->node->slow_log));
}

static void reset(struct redis_client *c, const struct redis_args *a UNUSED,
                  struct buf *out)
{
    slow_log_reset(&c->door->l->node->slow_log);
    resp_simple(out, "OK");
}

void redis_slowlog(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    static const struct redis_sub subs[] = {
        {"get", get},
        {"len", len},
        {"reset", reset},
    };

    redis_sub(subs, ARRAY_LEN(subs), "slowlog", c, a, out);
}

/* ---- COMMANDLOG ---- */

/* The last argument names the log. Those of large requests and replies are
 * always empty. */
static void of_log(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    bool slow = redis_arg_is(a, a->n - 1, "SLOW");

    if (!slow && !redis_arg_is(a, a->n - 1, "LARGE-REQUEST") &&
        !redis_arg_is(a, a->n - 1, "LARGE-REPLY"))
        redis_error(out, "ERR type should be one of the following: slow, "
                         "large-request, large-reply");
    else if (slow && redis_arg_is(a, 1, "GET"))
        get(c, a, out);
    else if (slow)
        (redis_arg_is(a, 1, "LEN") ? len : reset)(c, a, out);
    else if (redis_arg_is(a, 1, "GET"))
        resp_array(out, 0);
    else if (redis_arg_is(a, 1, "LEN"))
        resp_integer(out, 0);
    else
        resp_simple(out, "OK");
}

void redis_commandlog(struct redis_client *c, const struct redis_args *a,
                      struct buf *out)
{
    static const struct redis_sub subs[] = {
        {"get", of_log},
        {"len", of_log},
        {"reset", of_log},
    };

    redis_sub(subs, ARRAY_LEN(subs), "commandlog", c, a, out);
}

/* ---- CONFIG ---- */

void redis_slowlog_settings(struct node *n,
                            void (*visit)(void *arg, const char *name,
                                          const char *value),
                            void *arg)
{
    char number[RESP_INTEGER_SIZE + 1];

    for (unsigned i = 0; i < 2; i++) {
        number[resp_from_integer(number, n->slow_log.threshold_us)] = 0;
        visit(arg, threshold_names[i], number);
        number[resp_from_integer(number, n->slow_log.length_max)] = 0;
        visit(arg, length_names[i], number);
    }
}

bool redis_slowlog_is_setting(struct slice name)
{
    return is_named(name, threshold_names) || is_named(name, length_names);
}

const char *redis_slowlog_refusal(struct slice name, struct slice value)
{
    int64_t n;

    _Static_assert(SLOW_LOG_LENGTH_MAX == 10000, "the error names it");
    if (!resp_to_integer(value, &n))
        return "argument couldn't be parsed into an integer";
    if (is_named(name, threshold_names))
        return n < -1 ? "argument must be between -1 and 9223372036854775807 "
                        "inclusive"
                      : NULL;
    return n < 0 || n > SLOW_LOG_LENGTH_MAX
               ? "argument must be between 0 and 10000 inclusive"
               : NULL;
}

void redis_slowlog_set(struct node *n, struct slice name, struct slice value)
{
    int64_t number;

    if (!resp_to_integer(value, &number))
        return;
    if (is_named(name, threshold_names))
        n->slow_log.threshold_us = number;
    else if (is_named(name, length_names))
        slow_log_set_length_max(&n->slow_log, (unsigned)number);
}
