/* cluster_scripts.c - EFFECT_EVALUATE, with a stand-in for Lua.
 *
 * A script's last argument names a counter. Each letter of its source is a
 * step:
 *   r  read the counter
 *   w  write the value read, plus one
 *   p  publish
 *   m  read the time in microseconds
 *   s  run so long that the script needs a slow script context
 *   i  increment the counter
 *   x  if the result was 1, expire the counter in 5 ms
 *   d  take 10 ms
 *   a  add a mark: a key that starts with the counter's name and "{n}"
 *   k  count the marks with KEYS
 *   h  count the fields of the hash that has the counter's name
 * The script returns the last number that it read or wrote.
 *
 * These sources are complete scripts:
 *   j  pops a number n from its key, and pushes it to the list named by
 *      argument n, modulo the argument count. Returns the LPOP's reply.
 *   t  reads a key named after the time, and only then runs PEXPIREAT with its
 *      two arguments.
 *   T  is like t, but reads six more keys one by one. Their names are the first
 *      argument and a time-dependent number below 600.
 *   u  reads a key whose name differs in each run.
 *   c  follows a chain from its key, in which each value names the next key.
 *      Returns the number of values. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/script/script_run.h"
#include "tests/sim/cluster/cluster.h"

enum { SLOW_MS = 200, DELAY_MS = 10 };

struct playing {
    const struct mem_table *table;
    const struct script_run *run;
    uint64_t spent_ms;
    uint64_t now; /* simulated time */
};

static enum status read_record(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size)
{
    const struct playing *p = arg;

    (void)want;
    return mem_table_value(p->table, key, record, size) ? STATUS_OK
                                                        : STATUS_NOT_FOUND;
}

static enum status walk(void *arg, struct slice lower, struct slice upper,
                        scratch_host_record *visit, void *visit_arg)
{
    return look_walk((void *)((const struct playing *)arg)->table, lower, upper,
                     visit, visit_arg);
}

static uint64_t spent_ms(void *arg)
{
    return ((const struct playing *)arg)->spent_ms;
}

static bool killed(void *arg UNUSED)
{
    return false;
}

static int64_t step(struct script_context *c, uint8_t letter, struct slice key,
                    int64_t n)
{
    const char *name =
        letter == 'r' ? "get" : letter == 'w' ? "set" : "publish";
    struct slice words[3] = {slice_str(name), key};
    struct answer_item item;
    struct buf answer = {0};
    struct reader r;
    char text[24];

    n += letter == 'w';
    snprintf(text, sizeof text, "%" PRId64, n);
    words[2] = slice_str(text);
    script_context_command(c, words, letter == 'r' ? 2 : 3, false, &answer);
    r = reader_of(buf_slice(&answer));
    if (letter == 'r' && (answer_read(&r, &item) != STATUS_OK ||
                          !call_word_integer(item.bytes, &n)))
        n = 0;
    buf_release(&answer);
    return n;
}

/* Runs a command, and returns its integer reply or the length of its array
 * reply. `word` is an optional argument. */
static int64_t command(struct script_context *c, const char *name,
                       struct slice key, const char *word)
{
    struct slice words[] = {slice_str(name), key, slice_str(word ? word : "")};
    struct answer_item item = {0};
    struct buf answer = {0};
    struct reader r;

    script_context_command(c, words, word ? 3 : 2, false, &answer);
    r = reader_of(buf_slice(&answer));
    if (answer_read(&r, &item) != STATUS_OK)
        item = (struct answer_item){0};
    buf_release(&answer);
    return item.kind == ANSWER_ARRAY ? item.n : item.integer;
}

/* Runs step `letter` of a mock script. Step k counts the keys that start with
 * `key` followed by "{n}". Step a creates one more such key. */
static int64_t marks(struct script_context *c, uint8_t letter, struct slice key,
                     int64_t n)
{
    char name[128];

    if (letter == 'k') {
        snprintf(name, sizeof name, "%.*s{n}*", (int)key.size, key.data);
        return command(c, "keys", slice_str(name), NULL);
    }
    snprintf(name, sizeof name, "%.*s{n}%" PRIx64, (int)key.size, key.data,
             rng_next(&c->rng));
    command(c, "set", slice_str(name), "");
    return n + 1;
}

static void job(struct script_context *c, const struct eval *script,
                struct reader words, struct buf *answer)
{
    const struct slice pop[] = {slice_str("lpop"), eval_word(&words),
                                slice_str("1")};
    struct answer_item all, item;
    struct reader r;
    struct slice to;
    char text[32];

    script_context_command(c, pop, ARRAY_LEN(pop), false, answer);
    r = reader_of(buf_slice(answer));
    if (answer_read(&r, &all) || answer_read(&r, &item) ||
        item.kind != ANSWER_BYTES)
        return;
    snprintf(text, sizeof text, "%.*s", (int)item.bytes.size, item.bytes.data);
    to = eval_word(&words);
    for (uint64_t n = strtoull(text, NULL, 10) % (script->n_words - 2); n; n--)
        to = eval_word(&words);
    command(c, "rpush", to, text);
}

static int64_t chain(struct script_context *c, struct slice key)
{
    struct buf answers[2] = {0};
    int64_t n = 0;

    for (;; n++) {
        const struct slice get[] = {slice_str("get"), key};
        /* `key` points into the other buffer */
        struct buf *answer = &answers[n % 2];
        struct answer_item item;
        struct reader r;
        buf_clear(answer);
        script_context_command(c, get, ARRAY_LEN(get), false, answer);
        r = reader_of(buf_slice(answer));
        if (answer_read(&r, &item) || item.kind != ANSWER_BYTES)
            break;
        key = item.bytes;
    }
    buf_release(&answers[0]);
    buf_release(&answers[1]);
    return n;
}

static void read_named(struct script_context *c, struct slice prefix,
                       uint64_t number)
{
    char name[128];

    snprintf(name, sizeof name, "%.*s%" PRIu64, (int)prefix.size, prefix.data,
             number);
    command(c, "exists", slice_str(name), NULL);
}

static void timed(struct playing *p, struct script_context *c, bool many,
                  struct reader words, struct buf *answer)
{
    struct slice expire[] = {slice_str("pexpireat"), eval_word(&words), {0}};

    expire[2] = eval_word(&words);
    p->spent_ms += many ? 2 : DELAY_MS;
    read_named(c, slice_str("at"), script_context_time(c));
    for (unsigned i = 0; many && i < 6 && !p->run->lacks; i++)
        read_named(c, expire[1], c->clock_ms % 100 * 6 + i);
    if (!p->run->lacks)
        script_context_command(c, expire, ARRAY_LEN(expire), false, answer);
}

static void run(void *arg, struct script_context *c, const struct eval *script,
                struct buf *answer)
{
    struct playing *p = arg;
    struct reader r = reader_of(script->words);
    struct slice source = eval_word(&r), key = source;
    int64_t n = 0;

    if (slice_equal(source, slice_str("j"))) {
        job(c, script, r, answer);
        return;
    }
    if (slice_equal(source, slice_str("c"))) {
        answer_integer(answer, chain(c, eval_word(&r)));
        return;
    }
    if (call_word_is(source, "T")) {
        timed(p, c, source.data[0] == 'T', r, answer);
        return;
    }
    if (slice_equal(source, slice_str("u"))) {
        p->spent_ms++;
        read_named(c, source, p->now);
        answer_integer(answer, 0);
        return;
    }
    while (reader_left(&r))
        key = eval_word(&r);
    for (size_t i = 0; i < source.size && script_context_may_continue(c); i++)
        if (source.data[i] == 's')
            p->spent_ms += c->slow ? SLOW_MS : SCRIPT_CONTEXT_QUICK_MS;
        else if (source.data[i] == 'd')
            p->spent_ms += DELAY_MS;
        else if (source.data[i] == 'i')
            n = command(c, "incr", key, NULL);
        else if (source.data[i] == 'm')
            n = (int64_t)script_context_time(c);
        else if (source.data[i] == 'h')
            n = command(c, "hlen", key, NULL);
        else if (source.data[i] == 'x')
            (void)(n == 1 && command(c, "pexpire", key, "5"));
        else if (source.data[i] == 'k' || source.data[i] == 'a')
            n = marks(c, source.data[i], key, n);
        else
            n = step(c, source.data[i], key, n);
    answer_integer(answer, n);
}

static void done(struct cluster *c, struct sim_loop *l, void *arg, bool dropped)
{
    struct event e = {.type = EVENT_EVALUATED, .evaluated = {arg}};

    if (!dropped)
        loop_step(c, l, &e);
}

static void evaluate(struct cluster *c, struct sim_loop *l,
                     const struct effect *e)
{
    struct sim_replica *r = cluster_replica(l->node, e->group);
    struct playing p = {.run = e->evaluate.script_run, .now = c->now};
    const struct script_context_tools tools = {
        .read = read_record, .walk = walk, .arg = &p, .spent_ms = spent_ms,
        .killed = killed, .interpreter = &p, .run = run};

    if (!r)
        cluster_fail(c, "node %u has no group %u", l->node->id, e->group);
    p.table = &r->open->live;
    script_run_run(e->evaluate.script_run, &tools);
    cluster_later(c, l,
                  p.spent_ms + cluster_draw(c, STREAM_STORE, c->store_max),
                  done, e->evaluate.script_run);
}

void scripts_carry_out(struct cluster *c, struct sim_loop *l,
                       const struct effect *e)
{
    if (e->type == EFFECT_EVALUATE)
        evaluate(c, l, e);
    else
        c->count.published += e->publish.messages.size != 0;
}
