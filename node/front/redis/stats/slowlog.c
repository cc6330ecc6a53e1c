/* slowlog.c - see slowlog.h. */
#include "node/front/redis/stats/slowlog.h"

#include "proto/call/calls.h"

enum { GET_DEFAULT = 10 };

static const char threshold_name[] = "slowlog-log-slower-than";
static const char length_name[] = "slowlog-max-len";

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

    if (a->n > 3) {
        redis_error(out, "ERR unknown subcommand or wrong number of arguments "
                         "for 'get'. Try SLOWLOG HELP.");
        return;
    }
    if (a->n == 3 &&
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

/* ---- CONFIG ---- */

void redis_slowlog_settings(struct node *n,
                            void (*visit)(void *arg, const char *name,
                                          const char *value),
                            void *arg)
{
    char number[RESP_INTEGER_SIZE + 1];

    number[resp_from_integer(number, n->slow_log.threshold_us)] = 0;
    visit(arg, threshold_name, number);
    number[resp_from_integer(number, n->slow_log.length_max)] = 0;
    visit(arg, length_name, number);
}

bool redis_slowlog_is_setting(struct slice name)
{
    return call_word_is(name, threshold_name) ||
           call_word_is(name, length_name);
}

const char *redis_slowlog_refusal(struct slice name, struct slice value)
{
    int64_t n;

    _Static_assert(SLOW_LOG_LENGTH_MAX == 10000, "the error names it");
    if (!resp_to_integer(value, &n))
        return "argument couldn't be parsed into an integer";
    if (call_word_is(name, threshold_name))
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
    if (call_word_is(name, threshold_name))
        n->slow_log.threshold_us = number;
    else if (call_word_is(name, length_name))
        slow_log_set_length_max(&n->slow_log, (unsigned)number);
}
