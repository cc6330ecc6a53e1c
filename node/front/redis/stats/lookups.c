/* lookups.c - counts keyspace hits and misses, and the commands in an EXEC.
 *
 * The frontend sees only replies, most of which report how many keys were
 * found. Replies to transactions and cross-group reads do not, so there a call
 * counts as a miss if its result is empty. */
#include "node/front/redis/redis.h"

#include "proto/call/answer.h"
#include "proto/call/eval.h"
#include "proto/call/listing.h"
#include "proto/call/lookups.h"
#include "proto/op/guard.h"

static void count(struct redis *d, uint64_t keys, uint64_t found)
{
    d->stats.counters[REDIS_COUNT_HITS] += found;
    d->stats.counters[REDIS_COUNT_MISSES] += keys - found;
}

/* ---- calls ---- */

/* Returns true if this reply item shows that the key exists. */
static bool is_found(const struct call_kind *k, const struct answer_item *x)
{
    switch (k->number) {
    case CALL_ZRANK:
    case CALL_ZREVRANK:
    case CALL_LPOS:
        return x->kind == ANSWER_INTEGER; /* even position 0 is a hit */
    case CALL_HSCAN:
    case CALL_SSCAN:
    case CALL_ZSCAN:
        if (x->kind == ANSWER_BYTES && slice_equal(x->bytes, slice_str("0")))
            return false; /* the final cursor is not an element */
        break;
    case CALL_TYPE:
        return !slice_equal(x->bytes, slice_str("none"));
    default:
        break;
    }
    if (x->kind == ANSWER_INTEGER || x->kind == ANSWER_BOOLEAN)
        return x->integer && x->integer != -2; /* TTL's -2 means no key */
    return x->kind == ANSWER_BYTES || x->kind == ANSWER_STATUS ||
           x->kind == ANSWER_DOUBLE;
}

static uint64_t count_words(struct slice value)
{
    struct reader r = reader_of(value);
    uint64_t n = 0;

    for (; reader_left(&r) && !r.failed; n++)
        reader_bytes(&r, reader_u32(&r));
    return n;
}

/* Counts a read's keyspace hits and misses from `answer`, which may be only the
 * first piece of a long reply. */
static void count_call(struct redis *d, const struct operation *o,
                       struct slice answer)
{
    static const char wrong_type[] = "WRONGTYPE";
    const struct call_kind *k = call_kind_of(o);
    struct reader r = reader_of(answer);
    struct answer_item x = {0};
    uint64_t keys, found = 0;

    if (!k || k->traits & CALL_INTERNAL ||
        answer_read_in_piece(&r, &x) != STATUS_OK)
        return;
    if (x.kind == ANSWER_ERROR) {
        if (x.bytes.size >= strlen(wrong_type) &&
            !memcmp(x.bytes.data, wrong_type, strlen(wrong_type)))
            count(d, 1, 1);
    } else if (k->number == CALL_EXISTS || k->number == CALL_TOUCH) {
        keys = count_words(o->value);
        count(d, keys, MIN_OF((uint64_t)x.integer, keys));
    } else if (k->number == CALL_MGET || k->number == CALL_JSON_MGET) {
        for (keys = 0; answer_read(&r, &x) == STATUS_OK; keys++)
            found += x.kind != ANSWER_NULL;
        count(d, keys, found);
    } else {
        while (!(found = is_found(k, &x)) &&
               answer_read_in_piece(&r, &x) == STATUS_OK)
            continue;
        count(d, 1, found);
    }
}

/* ---- EXEC ---- */

static bool is_lookup(const struct operation *o, const struct call_kind *k)
{
    return o->op == OP_LOOK || k->number == CALL_GETDEL ||
           k->number == CALL_GETEX || k->number == CALL_GETSET;
}

/* Counts a command inside an EXEC. Its time is attributed to the EXEC. */
static void count_queued(struct redis *d, const struct operation *o,
                         struct slice answer)
{
    const struct call_kind *k = o->op == OP_EVAL ? NULL : call_kind_of(o);
    const struct redis_command *listing =
        listing_is_step(o) ? redis_command_find(listing_name(o)) : NULL;
    struct reader r = reader_of(answer);
    struct redis_command_stats *row;
    struct answer_item x;

    if (guard_is_step(o) || (k ? k->traits & CALL_INTERNAL : !listing))
        return;
    row = redis_command_table_row(&d->stats.commands,
                                  k ? k->name : listing->name);
    row->calls++;
    d->stats.counters[REDIS_COUNT_COMMANDS]++;
    if (answer_read(&r, &x) == STATUS_OK && x.kind == ANSWER_ERROR) {
        row->failed++;
        redis_stats_error(d, x.bytes);
    }
    if (k && is_lookup(o, k))
        count_call(d, o, answer);
}

static void count_exec(struct redis *d, const struct operation *request,
                       struct slice answers)
{
    struct reader r = reader_of(answers), calls;
    struct answer_item all;
    struct operation o;
    struct eval e;

    if (eval_decode_multi(request, &e) != STATUS_OK ||
        (e.flags & EVAL_TRACKED && answer_read(&r, &all) != STATUS_OK) ||
        answer_read(&r, &all) != STATUS_OK)
        return;
    calls = reader_of(e.steps);
    while (reader_left(&calls) && operation_decode(&calls, &o) == STATUS_OK) {
        const uint8_t *begin = r.at;
        if (answer_skip(&r) != STATUS_OK)
            return;
        count_queued(d, &o, slice_of(begin, (size_t)(r.at - begin)));
    }
}

/* ---- commands ---- */

static __attribute__((noinline)) void
count_result(const struct redis_cmd *cmd, const struct operation *o,
             const struct operation_reply *r)
{
    struct redis *d = cmd->client->door;
    bool ok = r->status == STATUS_OK, found = ok;
    uint64_t hits = lookups_hits(r->expire_at);

    if (o->op == OP_LOOK && ok && r->expire_at)
        count(d, hits + lookups_misses(r->expire_at), hits);
    else if (ok && (o->op == OP_LOOK || (cmd->batching == CMD_REPLAYED &&
                                         o->op == OP_CALL &&
                                         is_lookup(o, call_kind_of(o)))))
        count_call(d, o, r->value);
    else if (ok && (o->op == OP_EXEC ||
                    (o->op == OP_EVAL && !strcmp(cmd->what->name, "exec"))))
        count_exec(d, o, r->value);
    if (o->flags & OPERATION_PREVIOUS)
        found = r->has_value;
    else if (o->op != OP_GET || (!(cmd->what->flags & REDIS_READONLY) &&
                                 cmd->what->start != redis_getex))
        return;
    if (r->status == STATUS_WRONG_TYPE)
        count(d, 1, 1);
    else if (!meter_is_error(r->status))
        count(d, 1, found);
}

/* Counts a command's keyspace hits and misses, once. A plain SET and a
 * successful GET take a fast path. */
void redis_stats_result(struct redis_cmd *cmd, const struct operation *o,
                        const struct operation_reply *r)
{
    if ((o->op == OP_SET && !(o->flags & OPERATION_PREVIOUS)) ||
        cmd->timing.looked_up || !cmd->timing.stats)
        return;
    cmd->timing.looked_up = true;
    if (r->status == STATUS_OK && o->op == OP_GET &&
        cmd->what->start == redis_get)
        cmd->client->door->stats.counters[REDIS_COUNT_HITS]++;
    else
        count_result(cmd, o, r);
}

void redis_stats_lookups(struct redis_cmd *cmd, uint64_t keys, uint64_t found)
{
    if (cmd->timing.stats)
        count(cmd->client->door, keys, found);
}
