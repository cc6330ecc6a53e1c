/* row_flush.c - flushes race with writes, transactions and a watch, in a
 * keyspace of their own. See rows.h.
 *
 * Two counters in different groups are only incremented together, so they are
 * always equal; a flush increments them before and after. A batch of keys is
 * only written at once, so it is whole or absent. It must be absent after a
 * flush that followed its last write, and present if no flush can have.
 *
 * A watch on one counter comes and goes. It must see each flush as a DELETE.
 * A change stream comes and goes too, and makes flushes delete by pages. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/call/answer.h"
#include "proto/call/eval.h"
#include "proto/op/flushdb.h"
#include "proto/op/keyspace.h"

enum { BATCHES = 3, BATCH_KEYS = 16, ELEMENT_BYTES = 3000, STREAM_MS = 2000 };
enum what { FLUSH, PAIR, FILL, COUNT, PUSH };

static const char name[] = "flushed";

/* The history of one kind of write. Time is logical. */
struct writes {
    uint64_t begun, pending;
    uint64_t ended;      /* the last time that one ended, whatever came of it */
    uint64_t sure_began; /* the latest start of one that was executed */
};

struct flushing {
    enum what what;
    uint64_t began;
    struct writes *batch;
    struct writes fills, flushes; /* as they were when a COUNT began */
};

struct flush_row {
    uint32_t keyspace;
    uint64_t ticks;
    struct writes flushes, batches[CLUSTER_GROUPS_MAX][BATCHES];
    struct flushing of[ASKERS_OF_ROW_MAX];
    struct {
        struct cluster *c;     /* a switch may have demoted it */
        struct sim_node *node; /* NULL: it is closed */
        uint32_t group;
        uint64_t request;
        int64_t value;         /* -1: not known yet */
    } watch;
};

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

static struct slice counter(const struct rows *r, unsigned i)
{
    return rows_key(r, rows_group_after(r, 1, i), "counter%u", i);
}

static struct slice batch_key(const struct rows *r, uint32_t group,
                              unsigned batch, unsigned i)
{
    return rows_key(r, group, "%u.%u", i, batch);
}

/* ---- the watch ---- */

static struct origin watcher(const struct flush_row *s)
{
    return (struct origin){.conn = s->watch.request << 32 | FLUSH_PLACE};
}

static void toggle_watch(struct asker *x, struct flush_row *s)
{
    struct cluster *c = x->of->c;
    struct sim_node *n = s->watch.node;
    struct request q = {.keyspace = slice_str(name), .operation.op = OP_WATCH};
    struct event e = {.type = EVENT_WATCH_CANCEL,
                      .watch_cancel = {watcher(s), true}};
    struct buf body = {0};

    s->watch.node = NULL;
    s->watch.request++;
    if (n) {
        if (n->up && n->paused_until <= s->watch.c->now)
            loop_step(s->watch.c, loop_of(n, s->watch.group), &e);
        return;
    }
    s->watch.group = rows_owner(x->of, s->keyspace, counter(x->of, 1));
    n = cluster_node(c, x->of->heard[s->watch.group].leader);
    if (!s->watch.group || !n || !n->up || !n->map || n->paused_until > c->now)
        return;
    s->watch.c = c;
    s->watch.node = n;
    s->watch.value = -1;
    watch_encode(&(struct watch_request){.group = s->watch.group,
                                         .flags = WATCH_FROM_NOW,
                                         .kind = WATCH_KEY,
                                         .begin = counter(x->of, 1)},
                 &body);
    q.from = watcher(s);
    q.operation.value = buf_slice(&body);
    q.deadline = instant_add(cluster_clock(c, n), MS(1000));
    loop_request(c, loop_of(n, s->watch.group), &q);
    buf_release(&body);
}

static uint64_t on_part(struct rows *r, void *row, struct sim_node *n UNUSED,
                        const struct effect *e)
{
    struct flush_row *s = row;
    struct watch_event event;
    struct watch_part part;

    if (e->watch.to.conn != watcher(s).conn ||
        watch_part_decode(e->watch.part, &part) != STATUS_OK)
        return 0;
    while (watch_part_event(&part, &event)) {
        int64_t value = rows_number(r, event.value);
        if (event.kind == CHANGE_PUT && s->watch.value >= 0 &&
            value != s->watch.value + 1)
            cluster_fail(r->c, "flushes: watched %" PRId64 " after %" PRId64,
                         value, s->watch.value);
        s->watch.value = value;
    }
    return 0;
}

static bool on_replied(struct rows *r, void *row, struct sim_node *n UNUSED,
                       const struct effect *e)
{
    struct flush_row *s = row;
    const char *detail = e->reply.reply.detail;

    if ((uint32_t)e->reply.to.conn != FLUSH_PLACE)
        return false;
    if (detail && strstr(detail, "was flushed"))
        cluster_fail(r->c, "flushes: an open watch ended: %s", detail);
    if (e->reply.to.conn == watcher(s).conn)
        s->watch.node = NULL;
    return true;
}

/* ---- requests ---- */

static void ask(struct asker *x, uint32_t group, struct operation o)
{
    asker_ask_in(x, slice_str(name), true, group, &o);
}

static void ask_keyspace(struct asker *x, struct keyspace_change change)
{
    struct buf value = {0};

    keyspace_change_encode(&change, &value);
    asker_ask(x, 0,
              &(struct operation){.op = OP_KEYSPACE, .key = slice_str(name),
                                  .value = buf_slice(&value)});
    buf_release(&value);
}

static void ask_pair(struct asker *x, bool flushes)
{
    const struct operation flush = flushdb_operation(FLUSHDB_THIS);
    struct buf calls = {0}, value = {0};
    struct operation o;

    for (unsigned i = 0; i < (flushes ? 4u : 2u); i++) {
        if (i == 2)
            operation_encode(&flush, &calls);
        asker_add_call(&calls, "incr %s", counter(x->of, i % 2).data);
    }
    eval_encode_multi(
        &(struct exec){.n_calls = flushes ? 5 : 2, .calls = buf_slice(&calls)},
        &value);
    o = eval_of_multi(counter(x->of, 0), buf_slice(&value));
    o.flags = OPERATION_ANY_GROUP;
    ask(x, 1, o);
    buf_release(&calls);
    buf_release(&value);
}

static void ask_call(struct asker *x, uint32_t group, unsigned number,
                     const struct slice *words, uint32_t n)
{
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind(number), words, n}, 0, &value,
                &o);
    ask(x, group, o);
    buf_release(&value);
}

static void ask_batch(struct asker *x, uint32_t group, unsigned batch,
                      bool fills)
{
    struct slice words[1 + 2 * BATCH_KEYS] = {{0}};
    char keys[BATCH_KEYS][32];
    uint32_t n = 1;

    for (unsigned i = 0; i < BATCH_KEYS; i++) {
        snprintf(keys[i], sizeof keys[i], "%s",
                 batch_key(x->of, group, batch, i).data);
        words[n++] = slice_str(keys[i]);
        if (fills)
            words[n++] = slice_str("v");
    }
    ask_call(x, group, fills ? CALL_MSET : CALL_EXISTS, words, n);
}

/* Makes a list with pages, which the row `leftovers` must not find later. */
static void ask_push(struct asker *x, uint32_t group)
{
    static const uint8_t element[ELEMENT_BYTES];
    const struct slice words[] = {{0}, rows_key(x->of, group, "list"),
                                  slice_of(element, sizeof element)};

    ask_call(x, group, CALL_RPUSH, words, ARRAY_LEN(words));
}

static void next(struct asker *x)
{
    static const enum what mix[] = {FLUSH, PAIR, PAIR,  FILL,  FILL,  FILL,
                                    FILL,  FILL, COUNT, COUNT, COUNT, PUSH};
    struct flush_row *s = x->row;
    struct flushing *k = &s->of[x->number];
    /* The watched group gets more keys, so that a flush needs a view. */
    const uint32_t group =
        asker_below(x, 2) ? rows_group(x) : rows_group_after(x->of, 1, 1);
    const unsigned batch = (unsigned)asker_below(x, BATCHES);
    struct writes *w;

    if (!s->keyspace) {
        ask_keyspace(x, (struct keyspace_change){.action = KEYSPACE_CREATE});
        return;
    }
    if (!asker_below(x, 32)) {
        ask_keyspace(x, (struct keyspace_change){
                            .action = KEYSPACE_ALTER,
                            .set = KEYSPACE_SET_STREAM,
                            .stream_ms = asker_below(x, 3) ? 0 : STREAM_MS});
        return;
    }
    if (!asker_below(x, s->watch.node ? 8 : 2))
        toggle_watch(x, s);
    *k = (struct flushing){mix[asker_below(x, ARRAY_LEN(mix))], ++s->ticks,
                           &s->batches[group][batch], s->batches[group][batch],
                           s->flushes};
    w = k->what == FLUSH ? &s->flushes : k->what == FILL ? k->batch : NULL;
    if (w) {
        w->begun++;
        w->pending++;
    }
    if (k->what == FLUSH || k->what == PAIR)
        ask_pair(x, k->what == FLUSH);
    else if (k->what == PUSH)
        ask_push(x, group);
    else
        ask_batch(x, group, batch, k->what == FILL);
}

/* ---- replies ---- */

static int64_t number_of(struct asker *x, struct reader *in)
{
    struct answer_item item;

    do
        if (answer_read(in, &item) != STATUS_OK || item.kind == ANSWER_ERROR)
            rows_fail(x, "an answer that lacks a number");
    while (item.kind != ANSWER_INTEGER);
    return item.integer;
}

/* Returns true if one of `last` certainly came after all of `first`, whose
 * history is `now` by the end of the read. */
static bool came_last(const struct writes *last, const struct writes *first,
                      const struct writes *now)
{
    return !first->pending && first->begun == now->begun &&
           last->sure_began > first->ended;
}

static void check_count(struct asker *x, const struct flushing *k, int64_t n)
{
    const struct flush_row *s = x->row;

    if (n && n != BATCH_KEYS)
        rows_fail(x, "%" PRId64 " keys of a batch exist", n);
    if (n && came_last(&k->flushes, &k->fills, k->batch))
        rows_fail(x, "%s", "a batch has survived a flush");
    if (!n && came_last(&k->fills, &k->flushes, &s->flushes))
        rows_fail(x, "%s", "a batch that followed all flushes is lost");
}

static void told(struct asker *x, const struct reply *r)
{
    struct flush_row *s = x->row;
    struct flushing *k = &s->of[x->number];
    struct reader in = reader_of(r->value);
    struct writes *w = k->what == FLUSH ? &s->flushes : k->batch;

    if (r->status != STATUS_OK && r->status != STATUS_EXPIRED)
        rows_fail(x, "told %s", status_name(r->status));
    if (x->o.op == OP_KEYSPACE) {
        if (!s->keyspace && r->status == STATUS_OK)
            s->keyspace = (uint32_t)r->argument;
        return;
    }
    if (k->what == FLUSH || k->what == FILL) {
        w->pending--;
        w->ended = ++s->ticks;
        if (r->status == STATUS_OK)
            w->sure_began = MAX_OF(w->sure_began, k->began);
    }
    if (r->status != STATUS_OK)
        return;
    if (k->what == COUNT)
        check_count(x, k, number_of(x, &in));
    for (unsigned i = 0; k->what <= PAIR && i < 1u + (k->what == FLUSH); i++) {
        int64_t a = number_of(x, &in), b = number_of(x, &in);
        if (a != b || (i && a != 1))
            rows_fail(x, "the counters are %" PRId64 " and %" PRId64, a, b);
    }
}

static void quiet(struct rows *r, void *row)
{
    const struct flush_row *s = row;
    struct layout_value a, b;

    if (!s->keyspace)
        return;
    rows_stored_in(r, s->keyspace, counter(r, 0), &a);
    rows_stored_in(r, s->keyspace, counter(r, 1), &b);
    if (rows_number(r, a.bytes) != rows_number(r, b.bytes))
        cluster_fail(r->c, "flushes: %s", "the stored counters differ");
    for (unsigned j = 0; j < r->groups * BATCHES; j++) {
        const uint32_t group = 1 + j / BATCHES;
        const struct writes *w = &s->batches[group][j % BATCHES];
        unsigned n = 0;
        for (unsigned i = 0; i < BATCH_KEYS; i++)
            n += rows_stored_in(r, s->keyspace,
                                batch_key(r, group, j % BATCHES, i), &a);
        if (n ? n != BATCH_KEYS || came_last(&s->flushes, w, w)
              : came_last(w, &s->flushes, &s->flushes))
            cluster_fail(r->c, "flushes: %u keys of a batch are stored", n);
    }
}

const struct row_kind row_flushes = {
    .asker = {next, told}, .bytes = sizeof(struct flush_row), .init = init,
    .quiet = quiet, .replied = on_replied, .part = on_part,
};
