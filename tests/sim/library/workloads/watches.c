/* watches.c - one program increments keys, and the others watch one key or all.
 * They pause their watches, and resume them from cursors.
 *
 * A watch delivers each key's values without a gap or a repetition, from those
 * that follow its READY event. It keeps up, or else it ends. */
#include <stdlib.h>

#include "tests/sim/library/program.h"

enum { KEYS = 6, PROGRAMS = 4, CAUGHT_UP_MS = 45000 };

/* Each key's value is between these two. */
static unsigned least[KEYS], most[KEYS];

static struct watcher {
    struct program *program;
    struct coat_watch *watch;
    char *cursor;
    bool ready, paused;
    uint64_t began;
    /* The last value delivered, or until `exact`, an upper bound of the value
     * at READY. */
    unsigned seen[KEYS];
    bool exact[KEYS];
    /* Values that were acknowledged at `goal_at`. */
    unsigned goal[KEYS];
    uint64_t goal_at;
} watchers[PROGRAMS];

static void on_written(struct program *p UNUSED, const struct coat_reply *r,
                       uint64_t k)
{
    if (!r->status)
        least[k] = MAX_OF(least[k], (unsigned)r->number);
    else if (!is_unknown(r->status))
        most[k]--;
}

static void write_key(struct program *p, unsigned k)
{
    most[k]++;
    program_submitted(coat_incr(p->client, text_of("watched%u", k), 1, NULL,
                                NULL, THEN(p, on_written, k)));
}

/* The last program watches only the first key. */
static unsigned keys_of(const struct watcher *w)
{
    return w == &watchers[PROGRAMS - 1] ? 1 : KEYS;
}

static void on_change(struct watcher *w, const struct coat_event *e)
{
    const unsigned k = number_in(e->key), value = number_in(e->value);

    cluster_say(&apps.trial->c, "program %u sees %u in key %u, group %u",
                w->program->number, value, k, e->group);
    if (e->kind != COAT_EVENT_PUT || k >= keys_of(w) || value > most[k])
        app_fail("program %u sees a change that nobody made",
                 w->program->number);
    if (!w->ready)
        return;
    if (w->exact[k] ? value != w->seen[k] + 1 : value > w->seen[k] + 1)
        app_fail("program %u sees %u after %u in key %u", w->program->number,
                 value, w->seen[k], k);
    w->seen[k] = value;
    w->exact[k] = true;
    program_outcome(w->program, w->began, COAT_OK, "");
}

static void on_event(const struct coat_event *e, void *user)
{
    struct watcher *w = user;

    if (e->kind == COAT_EVENT_READY && !w->ready) {
        w->ready = true;
        memcpy(w->seen, most, sizeof most);
        memset(w->exact, 0, sizeof w->exact);
    } else if (e->kind != COAT_EVENT_READY && e->kind != COAT_EVENT_PROGRESS) {
        on_change(w, e);
    }
}

/* Keeps the position, if there is one yet. */
static void note_end(struct watcher *w)
{
    free(w->cursor);
    w->cursor = w->ready ? coat_watch_cursor(w->watch) : NULL;
    w->watch = NULL;
    w->paused = false;
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct watcher *w = user;

    /* A node that has restarted lacks the earlier changes, and so does a group
     * that was removed. */
    if (status == COAT_COMPACTED && !apps.stable) {
        cluster_say(&apps.trial->c, "program %u: COMPACTED: %s",
                    w->program->number, detail);
        w->ready = false;
    } else if (program_outcome(w->program, w->began, status, detail)) {
        app_fail("a watch ends with %s", coat_status_name(status));
    }
    note_end(w);
    w->goal_at = app_now();
}

static void start(struct watcher *w)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;

    if (keys_of(w) == 1)
        o.key = COAT_STR("watched0");
    else
        o.prefix = COAT_STR("watched");
    o.cursor = w->cursor;
    o.progress = app_draw(2) ? 0 : 100 + app_draw(500);
    w->began = app_now();
    if (!w->goal_at)
        w->goal_at = app_now();
    cluster_say(&apps.trial->c, "program %u watches from %s",
                w->program->number, o.cursor ? o.cursor : "now");
    program_submitted(coat_watch_start(w->program->client, &o, on_event, on_end,
                                       w, &w->watch));
}

static bool has_seen(const struct watcher *w, const unsigned *values)
{
    for (unsigned k = 0; k < keys_of(w); k++)
        if (!w->ready || w->seen[k] < values[k])
            return false;
    return true;
}

static void check_lag(struct watcher *w)
{
    if (has_seen(w, w->goal)) {
        memcpy(w->goal, least, sizeof least);
        w->goal_at = app_now();
    } else if (library.watch_lag_ms &&
               app_now() > w->goal_at + library.watch_lag_ms) {
        app_fail("the watch of program %u neither keeps up nor ends",
                 w->program->number);
    }
}

static void resume(struct watcher *w)
{
    if (!w->watch)
        start(w);
    else if (w->paused)
        coat_watch_resume(w->watch);
    w->paused = false;
}

/* Only a watch that keeps up is interrupted, so that lag is the library's. */
static void step(struct program *p)
{
    struct watcher *w = &watchers[p->index];

    w->program = p;
    if (!p->index) {
        for (unsigned n = 1 + app_draw(3); n && p->pending < apps.depth; n--)
            write_key(p, app_draw(KEYS));
        return;
    }
    if (!w->watch || w->paused) {
        if (!w->goal_at || !app_draw(3))
            resume(w);
        return;
    }
    check_lag(w);
    if (w->goal_at < app_now() || app_draw(15))
        return;
    if (app_draw(2)) {
        coat_watch_pause(w->watch);
        w->paused = true;
    } else {
        struct coat_watch *watch = w->watch;
        note_end(w);
        coat_watch_stop(watch);
    }
}

static void check(struct program *p)
{
    const uint64_t end = app_now() + CAUGHT_UP_MS;

    for (unsigned k = 0; k < KEYS; k++)
        write_key(p, k);
    program_wait(p);
    for (struct watcher *w = watchers + 1; w < watchers + PROGRAMS; w++) {
        if (!w->program) /* it was paused all the time */
            continue;
        for (; !has_seen(w, least); trial_run(apps.trial, 20)) {
            if (app_now() >= end)
                app_fail("the watch of program %u never catches up",
                         w->program->number);
            program_enter(w->program);
            resume(w);
            program_flush(w->program);
        }
        program_enter(w->program);
        if (w->watch)
            coat_watch_stop(w->watch);
        free(w->cursor);
    }
}

const struct workload library_watches = {
    .programs = PROGRAMS, .pause_ms = 100, .step = step, .check = check};
