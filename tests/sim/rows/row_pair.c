/* row_pair.c - counters in several groups, which plain requests and
 * transactions read and increment. See rows.h.
 *
 * The values in a reply give the request's position in the order of each
 * counter. These orders and real time must fit into one total order: the
 * history must be strictly serializable.
 *
 * Counter 0 is only incremented together with a SET of the flag, a key that is
 * soon deleted or expires. A transaction that watched the flag, present or
 * absent, must therefore find counter 0 unchanged since the watch began.
 *
 * Some transactions set long values between their increments, so that they are
 * sent in parts, and staged and committed in chunks in the slow lane. They also
 * increment two twins, which must stay equal. The twins have their own slots in
 * groups 1 and 2, so that both lanes hold locks there at once. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/call/answer.h"
#include "proto/call/exec.h"
#include "proto/op/absence.h"
#include "tests/sim/checks/replayed.h"

enum { COUNTERS = 4, PADDING_MAX = 3000, TICK_BITS = 24 };

/* A completed request. Time is logical: it advances when a request begins or
 * ends. */
struct request_seen {
    uint64_t began, ended;
    uint64_t earliest;        /* lower bound of its serialization point */
    uint64_t place[COUNTERS]; /* 2n: wrote n; 2n + 1: read n; 0: unused */
};

struct pairing {
    /* The step of the watch sequence that was sent last. */
    enum { WATCH_NONE, WATCH_FLAG, WATCH_READ, WATCH_EXEC } watch;
    struct key_state flag;
    uint64_t watched;       /* counter 0 as read after the WATCH */
    unsigned reads, adds;   /* a bit for each counter */
    /* Read the increment back early, to race its commit. */
    bool hurries;
    bool twins;             /* it increments them */
    uint64_t began, floor[COUNTERS];
};

struct pairs_row {
    struct tally tally[COUNTERS];
    uint64_t twins;         /* their highest value in a reply */
    struct pairing of[ASKERS_OF_ROW_MAX];
    struct buf history;     /* array of struct request_seen */
    uint64_t ticks;
};

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

/* Returns a counter's initial group. Counters 0 and 1 share a slot with the
 * flag, the key that transactions WATCH. */
static uint32_t group_of(const struct rows *r, unsigned counter)
{
    return rows_group_after(r, 1, counter ? counter - 1 : 0);
}

static struct slice key_of(const struct rows *r, unsigned counter)
{
    return rows_key(r, group_of(r, counter), "pair%u", counter);
}

static struct slice flag_of(const struct rows *r)
{
    return rows_key(r, 1, "flag");
}

static struct slice twin_of(const struct rows *r, unsigned twin)
{
    static char names[2][64];

    snprintf(names[twin], sizeof *names, "{%s}twin%u",
             r->clients->keys[twin % r->groups * KEYS_PER_GROUP + 1], twin);
    return slice_str(names[twin]);
}

/* ---- requests ---- */

static void begin(struct asker *x, unsigned reads, unsigned adds)
{
    struct pairs_row *s = x->row;
    struct pairing *k = &s->of[x->number];

    k->reads = reads & ~adds;
    k->adds = adds;
    k->twins = false;
    k->began = ++s->ticks << TICK_BITS;
    for (unsigned i = 0; i < COUNTERS; i++) {
        k->floor[i] = s->tally[i].heard;
        s->tally[i].begun += adds >> i & 1;
    }
}

static void ask_plain(struct asker *x, unsigned counter, bool adds)
{
    begin(x, 1u << counter, (unsigned)adds << counter);
    asker_ask(x, group_of(x->of, counter),
              &(struct operation){.op = adds ? OP_INCR : OP_GET,
                                  .key = key_of(x->of, counter),
                                  .argument = adds});
}

/* Appends any SETs that accompany a counter's command: of the watched flag key,
 * and of a long padding value. Returns their number. They have status replies,
 * which number_of() skips. */
static unsigned add_others(struct asker *x, unsigned counter, bool large,
                           struct buf *calls)
{
    static const char *const lives[] = {"", "px 1", "px 20", "px 200"};
    const struct pairing *k = &((struct pairs_row *)x->row)->of[x->number];
    bool raises = !counter && k->adds & 1;

    if (raises)
        asker_add_call(calls, "set %s up %s", flag_of(x->of).data,
                       lives[asker_below(x, ARRAY_LEN(lives))]);
    if (large)
        asker_add_call(
            calls, "set %s %0*d",
            rows_key(x->of, group_of(x->of, counter), "padding").data,
            (int)asker_below(x, PADDING_MAX), 0);
    return (unsigned)raises + large;
}

static void ask_exec(struct asker *x, unsigned reads, unsigned adds)
{
    struct pairing *k = &((struct pairs_row *)x->row)->of[x->number];
    unsigned first = (unsigned)__builtin_ctz(reads | adds);
    struct buf checks = {0}, calls = {0}, value = {0};
    struct exec e = {.n_checks = k->watch == WATCH_EXEC};
    bool large = adds && !asker_below(x, 4);

    begin(x, reads, adds);
    if (e.n_checks)
        exec_check_encode(&(struct exec_check){flag_of(x->of), k->flag.version,
                                               k->flag.deadline}, &checks);
    for (unsigned i = 0; i < COUNTERS; i++) {
        if (!((reads | adds) >> i & 1))
            continue;
        asker_add_call(&calls, "%s %s", adds >> i & 1 ? "incr" : "get",
                       key_of(x->of, i).data);
        e.n_calls += 1 + add_others(x, i, large, &calls);
    }
    k->twins = x->of->c->o.across && adds && (large || !asker_below(x, 4));
    for (unsigned i = 0; k->twins && i < 2; i++, e.n_calls++)
        asker_add_call(&calls, "incr %s", twin_of(x->of, i).data);
    /* Delete the flag before any other request can see it. */
    if (adds & 1 && !asker_below(x, 4)) {
        asker_add_call(&calls, "del %s", flag_of(x->of).data);
        e.n_calls++;
    }
    e.checks = buf_slice(&checks);
    e.calls = buf_slice(&calls);
    exec_encode(&e, &value);
    asker_ask(x, group_of(x->of, first),
              &(struct operation){.op = OP_EXEC, .key = key_of(x->of, first),
                                  .value = buf_slice(&value)});
    buf_release(&checks);
    buf_release(&calls);
    buf_release(&value);
}

static void ask_flag(struct asker *x, enum op op)
{
    begin(x, 0, 0);
    asker_ask(x, 1,
              &(struct operation){.op = op, .key = flag_of(x->of),
                                  .flags = op == OP_GET ? OPERATION_ABSENCE
                                                        : 0});
}

static void next(struct asker *x)
{
    struct pairing *k = &((struct pairs_row *)x->row)->of[x->number];
    unsigned some = 1 + (unsigned)asker_below(x, (1 << COUNTERS) - 1);
    unsigned counter = (unsigned)asker_below(x, COUNTERS);
    uint64_t what = asker_below(x, 12);

    if (k->hurries) {
        k->hurries = false;
        ask_plain(x, 31 - (unsigned)__builtin_clz(k->adds), false);
        return;
    }
    if (k->watch == WATCH_EXEC)
        k->watch = WATCH_NONE;
    if (k->watch || what < 2)
        k->watch++;
    if (k->watch == WATCH_FLAG)
        ask_flag(x, OP_GET);
    else if (k->watch == WATCH_READ)
        ask_plain(x, 0, false);
    else if (k->watch == WATCH_EXEC)
        ask_exec(x, 1, 1u << counter & ~1u);
    else if (what < 3)
        ask_flag(x, OP_DELETE);
    else if (what < 7)
        ask_plain(x, counter, counter && what == 3);
    else if (what < 9)
        ask_exec(x, some, 0);
    else
        ask_exec(x, 1u << counter, some);
}

/* ---- checking replies ---- */

/* The next number of an EXEC's answer. */
static uint64_t number_of(struct asker *x, struct reader *in)
{
    struct answer_item item;

    do
        if (answer_read(in, &item) != STATUS_OK || item.kind == ANSWER_ERROR)
            rows_fail(x, "an answer that lacks a number");
    while (item.kind == ANSWER_ARRAY || item.kind == ANSWER_STATUS);
    if (item.kind == ANSWER_BYTES)
        return (uint64_t)rows_number(x->of, item.bytes);
    return item.kind == ANSWER_INTEGER ? (uint64_t)item.integer : 0;
}

static void record_numbers(struct asker *x, const struct reply *r)
{
    struct pairs_row *s = x->row;
    struct pairing *k = &s->of[x->number];
    struct request_seen seen = {k->began, ++s->ticks << TICK_BITS, k->began};
    struct reader in = reader_of(r->value);

    for (unsigned i = 0; i < COUNTERS; i++) {
        bool adds = k->adds >> i & 1;
        uint64_t n;
        if (!adds && !(k->reads >> i & 1))
            continue;
        n = x->o.op == OP_EXEC ? number_of(x, &in)
            : adds             ? r->argument
                               : (uint64_t)rows_number(x->of, r->value);
        (adds ? tally_added : tally_read)(&s->tally[i], x, k->floor[i], n);
        seen.place[i] = 2 * n + !adds;
    }
    if (k->twins) {
        uint64_t n = number_of(x, &in);
        if (n != number_of(x, &in))
            rows_fail(x, "only one twin has reached %" PRIu64, n);
        s->twins = MAX_OF(s->twins, n);
    }
    if (k->watch == WATCH_READ)
        k->watched = seen.place[0] / 2;
    if (k->watch == WATCH_EXEC && k->watched != seen.place[0] / 2)
        rows_fail(x, "the flag was set %" PRIu64 " times, but its watch at "
                  "version %" PRIu64 " held", seen.place[0] / 2 - k->watched,
                  k->flag.version);
    buf_append(&s->history, &seen, sizeof seen);
    k->hurries = k->adds && !k->watch && asker_below(x, 2);
    x->rest = k->hurries ? 1 + asker_below(x, 8) : 0;
}

void rows_saw_cut(struct rows *r, const struct replayed *cut)
{
    struct pairs_row *s = r->row[ROW_pairs];
    struct request_seen seen = {.ended = ++s->ticks << TICK_BITS};

    for (unsigned i = 0; i < COUNTERS; i++) {
        const struct slice value = replayed_value(cut, key_of(r, i)).bytes;
        seen.place[i] = 2 * (uint64_t)rows_number(r, value) + 1;
    }
    buf_append(&s->history, &seen, sizeof seen);
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct pairs_row *s = x->row;
    struct pairing *k = &s->of[x->number];

    if (r->status == STATUS_EXPIRED) {
        for (unsigned i = 0; i < COUNTERS; i++)
            s->tally[i].maybe += k->adds >> i & 1;
    } else if (r->status == STATUS_NOT_MET && k->watch == WATCH_EXEC) {
        return;
    } else if (r->status != STATUS_OK &&
               (r->status != STATUS_NOT_FOUND || k->adds)) {
        rows_fail(x, "told %s", status_name(r->status));
    } else if (k->watch == WATCH_FLAG) {
        k->flag = key_state_of(&r->operation);
    } else if (k->reads | k->adds) {
        record_numbers(x, r);
    }
}

/* ---- checking for a total order ---- */

static int by_place(const void *a, const void *b, void *counter)
{
    uint64_t x = ((const struct request_seen *)a)->place[*(unsigned *)counter];
    uint64_t y = ((const struct request_seen *)b)->place[*(unsigned *)counter];

    return (x > y) - (x < y);
}

/* Moves each request's serialization point after those of its predecessors at
 * `counter`. Returns true if any point moved. */
static bool postpone(struct rows *r, struct request_seen *v, size_t n,
                     unsigned counter)
{
    uint64_t before = 0, latest = 0;
    bool moved = false;

    qsort_r(v, n, sizeof *v, by_place, &counter);
    for (size_t i = 0; i < n; i++) {
        if (!v[i].place[counter])
            continue;
        if (i && v[i].place[counter] != v[i - 1].place[counter])
            before = latest;
        moved |= v[i].earliest <= before;
        v[i].earliest = MAX_OF(v[i].earliest, before + 1);
        latest = MAX_OF(latest, v[i].earliest);
        if (v[i].earliest >= v[i].ended)
            cluster_fail(r->c, "pairs: the request that was told %" PRIu64
                         " of counter %u follows one that began after it ended",
                         v[i].place[counter] / 2, counter);
    }
    return moved;
}

/* Checks the history and the stored counters. Unless the orders have a cycle,
 * `n` requests reach a fixed point within `n` iterations. */
static void quiet(struct rows *r, void *row)
{
    struct pairs_row *s = row;
    size_t n = s->history.size / sizeof(struct request_seen);
    struct layout_value v;
    bool moved = n;
    int64_t twins[2];

    for (unsigned i = 0; i < 2; i++) {
        rows_stored(r, twin_of(r, i), &v);
        twins[i] = rows_number(r, v.bytes);
    }
    if (twins[0] != twins[1] || (uint64_t)twins[0] < s->twins)
        cluster_fail(r->c, "pairs: the twins are %" PRId64 " and %" PRId64
                     " after a reply of %" PRIu64, twins[0], twins[1],
                     s->twins);
    for (size_t round = 0; moved; round++) {
        if (round > n)
            cluster_fail(r->c, "pairs: %s", "the orders have a cycle");
        moved = false;
        for (unsigned i = 0; i < COUNTERS; i++)
            moved |= postpone(r, (void *)s->history.data, n, i);
    }
    buf_clear(&s->history);
    for (unsigned i = 0; i < COUNTERS; i++) {
        rows_stored(r, key_of(r, i), &v);
        tally_is(&s->tally[i], r, group_of(r, i), "increments of a pair",
                 (uint64_t)rows_number(r, v.bytes));
    }
}

static void release(void *row)
{
    struct pairs_row *s = row;

    for (unsigned i = 0; i < COUNTERS; i++)
        tally_release(&s->tally[i]);
    buf_release(&s->history);
}

const struct row_kind row_pairs = {
    .asker = {next, on_reply, .crosses = true},
    .bytes = sizeof(struct pairs_row),
    .init = init,
    .quiet = quiet,
    .release = release,
};
