/* transactions.c - writers pipeline MSETs of random keys, of which only some
 * are watched. A few are large. Watchers begin at any time, pause, and resume
 * from cursors, also within a transaction.
 *
 * Each change arrives once. At every mark, all transactions are whole. If
 * nothing makes them cross, each comes in one piece and in its order. With an
 * upgrade, all that holds for those that are sent after it. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/library/program.h"

enum {
    WRITERS = 2,
    PROGRAMS = 4,
    KEYS = 24,
    MSET_KEYS_MAX = 6,
    TRANSACTIONS_MAX = 3000,
    PAD_BYTES = 9000,
    CAUGHT_UP_MS = 60000,
};

static struct mset {
    unsigned watched; /* how many of its keys are */
    uint64_t sent_at;
    bool committed;
    bool is_old; /* sent before the upgrade */
} transactions[TRANSACTIONS_MAX];
static unsigned n_transactions;

static struct watcher {
    struct program *program;
    struct coat_watch *watch;
    char *cursor;
    uint64_t ready_at; /* 0: it starts anew */
    bool paused;
    unsigned partial, unmarked;     /* transactions; changes */
    uint8_t seen[TRANSACTIONS_MAX]; /* a bit for each change */
} watchers[PROGRAMS];

static bool has_large_ones(void)
{
    return apps.trial->c.o.seed / 4 % 2 ||
           apps.trial->c.o.part_bytes < PAD_BYTES;
}

static bool is_upgraded(const struct cluster *c)
{
    for (unsigned i = 0; i < c->o.nodes; i++)
        if (c->nodes[i].map && c->nodes[i].map->level < FEATURE_LEVEL)
            return false;
    return true;
}

/* ---- writing ---- */

static void on_written(struct program *p UNUSED, const struct coat_reply *r,
                       uint64_t id)
{
    transactions[id].committed = !r->status;
}

/* A value names its transaction, and its place among the watched changes. */
static void write_some(struct program *p)
{
    static char values[MSET_KEYS_MAX][PAD_BYTES + 32];
    const unsigned id = n_transactions++, n = 1 + app_draw(MSET_KEYS_MAX);
    const int pad = has_large_ones() && !app_draw(6) ? PAD_BYTES : 1;
    struct coat_bytes words[1 + 2 * MSET_KEYS_MAX] = {COAT_STR("MSET")};
    struct mset *t = &transactions[id];
    char keys[MSET_KEYS_MAX][16];

    t->sent_at = app_now();
    t->is_old = !is_upgraded(&apps.trial->c);
    for (unsigned i = 0, key = app_draw(KEYS); i < n; i++) {
        const bool watched = app_draw(3);
        key = (key + 1 + app_draw(KEYS / MSET_KEYS_MAX - 1)) % KEYS;
        snprintf(keys[i], sizeof keys[i], "%s%u", watched ? "order" : "memo",
                 key);
        snprintf(values[i], sizeof values[i], "%u %u %0*d", id, t->watched, pad,
                 0);
        t->watched += watched;
        words[1 + 2 * i] = COAT_STR(keys[i]);
        words[2 + 2 * i] = COAT_STR(values[i]);
    }
    program_submitted(
        coat_run(p->client, words, 1 + 2 * n, NULL, THEN(p, on_written, id)));
}

/* ---- watching ---- */

static unsigned all_changes(unsigned id)
{
    return (1u << transactions[id].watched) - 1;
}

static void note_end(struct watcher *w)
{
    free(w->cursor);
    w->cursor = w->ready_at ? coat_watch_cursor(w->watch) : NULL;
    w->watch = NULL;
    w->paused = false;
    if (!w->ready_at)
        *w = (struct watcher){w->program};
}

static void stop(struct watcher *w)
{
    struct coat_watch *watch = w->watch;

    note_end(w);
    coat_watch_stop(watch);
}

static void check_change(struct watcher *w, unsigned id, unsigned place)
{
    const bool is_last = coat_watch_change_flags(w->watch) & COAT_CHANGE_LAST;
    const bool is_exact = apps.stable && !has_large_ones() && !w->cursor;

    if (id >= n_transactions || w->seen[id] >> place & 1)
        app_fail("change %u of transaction %u arrives again", place, id);
    /* Transactions within one group share a mark if they commit together. */
    if (is_exact &&
        (w->seen[id] != (1u << place) - 1 || (!place && w->partial)))
        app_fail("change %u of transaction %u is out of order", place, id);
    w->partial += !transactions[id].is_old && !w->seen[id];
    w->seen[id] |= (uint8_t)(1u << place);
    w->partial -= !transactions[id].is_old && w->seen[id] == all_changes(id);
    w->unmarked = is_last ? 0 : w->unmarked + 1;
    if (is_last && w->partial)
        app_fail("a mark at transaction %u leaves %u incomplete", id,
                 w->partial);
}

static void on_event(const struct coat_event *e, void *user)
{
    struct watcher *w = user;
    char text[32], *rest;
    unsigned id;

    if (e->kind == COAT_EVENT_READY && !w->ready_at)
        w->ready_at = app_now();
    if (e->kind != COAT_EVENT_PUT)
        return;
    snprintf(text, sizeof text, "%.*s", (int)MIN_OF(e->value.size, (size_t)20),
             (const char *)e->value.data);
    id = (unsigned)strtoul(text, &rest, 10);
    check_change(w, id, (unsigned)strtoul(rest, NULL, 10));
    program_outcome(w->program, app_now(), COAT_OK, "");
    if (apps.loading && w->program->index % 2 && !app_draw(20))
        stop(w);
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct watcher *w = user;

    cluster_say(&apps.trial->c, "program %u ends its watch: %s",
                w->program->number, detail);
    if (status == COAT_COMPACTED && !apps.stable)
        w->ready_at = 0;
    else if (program_outcome(w->program, 0, status, detail))
        app_fail("a watch ends with %s", coat_status_name(status));
    note_end(w);
}

static void resume(struct watcher *w)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;

    o.prefix = COAT_STR("order");
    o.flags = COAT_WATCH_TRANSACTIONS;
    o.cursor = w->cursor;
    if (!w->watch)
        program_submitted(coat_watch_start(w->program->client, &o, on_event,
                                           on_end, w, &w->watch));
    else if (w->paused)
        coat_watch_resume(w->watch);
    w->paused = false;
}

static void step(struct program *p)
{
    struct watcher *w = &watchers[p->index];

    w->program = p;
    if (p->index < WRITERS) {
        for (unsigned n = 1 + app_draw(4);
             n && p->pending < 8 && n_transactions < TRANSACTIONS_MAX; n--)
            write_some(p);
    } else if (!w->watch || w->paused) {
        resume(w);
    } else if (!app_draw(20)) {
        coat_watch_pause(w->watch);
        w->paused = true;
    } else if (!app_draw(30)) {
        w->ready_at = 0;
        stop(w);
    }
}

/* ---- the end ---- */

static bool has_all(const struct watcher *w)
{
    for (unsigned id = 0; id < n_transactions; id++)
        if (transactions[id].committed &&
            transactions[id].sent_at > w->ready_at &&
            w->seen[id] != all_changes(id))
            return false;
    return w->ready_at && !w->unmarked;
}

static void check(struct program *p UNUSED)
{
    const uint64_t end = app_now() + CAUGHT_UP_MS;

    for (struct watcher *w = watchers + WRITERS; w < watchers + PROGRAMS; w++) {
        if (!w->program) /* it was paused all the time */
            continue;
        do {
            if (app_now() >= end)
                app_fail("program %u never catches up", w->program->number);
            program_enter(w->program);
            resume(w);
            program_flush(w->program);
            trial_run(apps.trial, 20);
        } while (!w->watch || !has_all(w));
        program_enter(w->program);
        w->ready_at = 0;
        stop(w);
    }
}

const struct workload library_transactions = {
    .programs = PROGRAMS, .pause_ms = 60, .step = step, .check = check};
