/* documents.c - one program writes all documents in each transaction, whole or
 * in place. The others watch all but the last, pause, and resume from cursors.
 * Half of the trials have a change stream.
 *
 * Each change has the document and its predecessor. A transaction's last change
 * is marked, and no earlier one; before level 11, in each group. A scan shows
 * the final documents. */
#include <stdio.h>
#include <stdlib.h>

#include "proto/levels.h"
#include "tests/sim/library/program.h"

enum {
    KEYS = 8, /* and one that is not watched */
    PROGRAMS = 3,
    GROUPS_MAX = 64,
    PAD_MAX = 12000,
    CAUGHT_UP_MS = 45000,
};

static bool configured, streams, exists;
static unsigned transactions; /* each writes its number as "n" */

static struct watcher {
    struct program *program;
    struct coat_watch *watch;
    char *cursor;
    bool ready, paused;
    struct buf seen[KEYS]; /* empty: no change yet */
    struct progress {
        unsigned n;
        uint64_t version;
        bool open;
    } groups[GROUPS_MAX];
} watchers[PROGRAMS];

static struct slice slice_from(struct coat_bytes b)
{
    return slice_of(b.data, b.size);
}

/* ---- writing ---- */

static void on_configured(struct program *p UNUSED, const struct coat_reply *r,
                          uint64_t tag UNUSED)
{
    configured = !r->status;
}

static void on_content(struct program *p, const struct coat_reply *r,
                       uint64_t tag UNUSED)
{
    /* A removed group stays for this long, and the trial waits for it. */
    const uint64_t keep_ms = apps.trial->c.o.regroups ? 60000 : 3600000;

    if (!r->status)
        program_submitted(coat_keyspace_set_stream(
            p->client, "default", keep_ms, NULL, THEN(p, on_configured, 0)));
}

static void configure(struct program *p)
{
    const struct coat_keyspace both = {.set = COAT_KEYSPACE_STREAM_DOCUMENTS |
                                              COAT_KEYSPACE_STREAM_PREVIOUS};

    streams = apps.trial->c.o.seed / 3 % 2;
    configured = !streams;
    if (streams)
        program_submitted(coat_keyspace_alter(p->client, "default", &both, NULL,
                                              THEN(p, on_content, 0)));
}

static void on_written(struct program *p UNUSED, const struct coat_reply *r,
                       uint64_t tag UNUSED)
{
    exists |= !r->status;
}

static void write_all(struct program *p)
{
    static char text[PAD_MAX + 64];
    struct coat_bytes words[1 + 3 * (KEYS + 1)] = {COAT_STR("JSON.MSET")};
    const bool in_place = exists && app_draw(3);
    const int pad = 1 + (int)app_draw(app_draw(3) ? PAD_MAX : 100);
    char keys[KEYS + 1][16];

    transactions++;
    if (in_place)
        snprintf(text, sizeof text, "%u", transactions);
    else
        snprintf(text, sizeof text, "{\"n\":%u,\"pad\":\"%0*d\"}", transactions,
                 pad, pad);
    for (unsigned k = 0; k <= KEYS; k++) {
        snprintf(keys[k], sizeof keys[k], "%s%u", k < KEYS ? "doc" : "z", k);
        words[1 + 3 * k] = COAT_STR(keys[k]);
        words[2 + 3 * k] = COAT_STR(in_place ? "$.n" : "$");
        words[3 + 3 * k] = COAT_STR(text);
    }
    program_submitted(coat_run(p->client, words, ARRAY_LEN(words), NULL,
                               THEN(p, on_written, 0)));
}

/* Returns the transaction that wrote a document, which must be whole. */
static unsigned writer_of(struct coat_bytes document)
{
    static char text[PAD_MAX + 64];
    const char *pad;

    snprintf(text, sizeof text, "%.*s", (int)document.size,
             document.size ? (const char *)document.data : "");
    pad = strstr(text, ",\"pad\":\"");
    if (!pad || strtoul(pad + 8, NULL, 10) + 10 != strlen(pad))
        app_fail("a document of %zu bytes is not whole", document.size);
    return (unsigned)strtoul(text + strlen("{\"n\":"), NULL, 10);
}

/* ---- watching ---- */

/* Call when `e` is among the documents seen. */
static void check_end(struct watcher *w, const struct coat_event *e, unsigned n)
{
    const struct cluster_options *o = &apps.trial->c.o;
    const bool is_whole = o->level >= LEVEL_OF_WHOLE_TRANSACTIONS;
    const bool is_last = coat_watch_change_flags(w->watch) & COAT_CHANGE_LAST;
    struct progress *g = &w->groups[is_whole ? 0 : e->group % GROUPS_MAX];
    /* Slot moves and commits in chunks include what runs in between. */
    const bool may_merge = (!is_whole && e->version == g->version) ||
                           o->slots || o->regroups || o->part_bytes < PAD_MAX;

    if (n == g->n && !g->open)
        app_fail("transaction %u goes on after its last change", n);
    if (n != g->n && g->open && !may_merge)
        app_fail("transaction %u has no last change", g->n);
    *g = (struct progress){n, e->version, !is_last};
    for (unsigned k = 0; is_last && is_whole && k < KEYS; k++)
        if (writer_of(COAT_BYTES(w->seen[k].data, w->seen[k].size)) != n)
            app_fail("the mark of transaction %u precedes document %u", n, k);
    /* With moves, an older cluster is upgraded at some point. */
    for (unsigned i = 0; is_last && o->moves && i < GROUPS_MAX; i++)
        w->groups[i].open = false;
}

static void on_event(const struct coat_event *e, void *user)
{
    struct watcher *w = user;
    struct buf *seen;

    w->ready |= e->kind == COAT_EVENT_READY;
    if (e->kind != COAT_EVENT_PUT)
        return;
    seen = &w->seen[number_in(e->key)];
    if (e->before != COAT_BEFORE_NOTHING)
        writer_of(e->previous);
    if (seen->size && !slice_equal(buf_slice(seen), slice_from(e->previous)))
        app_fail("the previous document is not the one that was seen");
    buf_clear(seen);
    buf_append(seen, e->value.data, e->value.size);
    check_end(w, e, writer_of(e->value));
    program_outcome(w->program, app_now(), COAT_OK, "");
}

static void note_end(struct watcher *w)
{
    free(w->cursor);
    w->cursor = w->ready ? coat_watch_cursor(w->watch) : NULL;
    w->watch = NULL;
    w->paused = false;
    if (w->ready)
        return;
    memset(w->groups, 0, sizeof w->groups);
    for (unsigned k = 0; k < KEYS; k++)
        buf_release(&w->seen[k]);
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct watcher *w = user;

    cluster_say(&apps.trial->c, "program %u ends its watch: %s",
                w->program->number, detail);
    if (status == COAT_COMPACTED && !apps.stable &&
        (!streams || apps.trial->c.o.regroups))
        w->ready = false;
    else if (program_outcome(w->program, 0, status, detail))
        app_fail("a watch ends with %s", coat_status_name(status));
    note_end(w);
}

static void resume(struct watcher *w)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;

    o.prefix = COAT_STR("doc");
    o.flags =
        COAT_WATCH_DOCUMENTS | COAT_WATCH_PREVIOUS | COAT_WATCH_TRANSACTIONS;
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
    struct coat_watch *watch = w->watch;

    w->program = p;
    if (!p->index) {
        if (!p->pending)
            (configured ? write_all : configure)(p);
    } else if (!watch || w->paused) {
        if (configured && !app_draw(4))
            resume(w);
    } else if (!app_draw(10)) {
        coat_watch_pause(watch);
        w->paused = true;
    } else if (!app_draw(10)) {
        note_end(w);
        coat_watch_stop(watch);
    }
}

/* ---- the end ---- */

static bool is_ready(const struct watcher *w)
{
    return w->ready;
}

static bool has_all(const struct watcher *w)
{
    for (unsigned k = 0; k < KEYS; k++)
        if (!w->seen[k].size ||
            writer_of(COAT_BYTES(w->seen[k].data, w->seen[k].size)) !=
                transactions)
            return false;
    return true;
}

/* Returns false if the watch had to start again. */
static bool await(struct watcher *w, bool (*done)(const struct watcher *))
{
    const uint64_t end = app_now() + CAUGHT_UP_MS;
    const bool was_ready = w->ready;

    do {
        if (app_now() >= end)
            app_fail("program %u never catches up", w->program->number);
        program_enter(w->program);
        resume(w);
        program_flush(w->program);
        trial_run(apps.trial, 20);
    } while (!done(w) && w->ready >= was_ready);
    return done(w);
}

static unsigned scanned;

static void on_entry(const struct coat_entry *entry, void *user UNUSED)
{
    scanned += writer_of(entry->value) == transactions;
}

static void on_scanned(enum coat_status status, const char *detail, void *user)
{
    if (status || scanned != KEYS)
        app_fail("a scan finds %u final documents: %s", scanned, detail);
    ((struct program *)user)->pending--;
}

static void check(struct program *p)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    for (program_wait(p); !configured; program_wait(p))
        configure(p);
    for (struct watcher *w = watchers + 1; w < watchers + PROGRAMS; w++) {
        if (!w->program) /* it was paused all the time */
            continue;
        do {
            while (!await(w, is_ready))
                continue;
            program_enter(p);
            write_all(p);
            program_wait(p);
        } while (!w->ready || !await(w, has_all));
        for (unsigned g = 0; g < GROUPS_MAX; g++)
            if (w->groups[g].open && w->groups[g].n == transactions)
                app_fail("the final transaction has no last change");
        program_enter(w->program);
        coat_watch_stop(w->watch);
        w->ready = false;
        note_end(w);
    }
    program_enter(p);
    write_all(p);
    program_wait(p);
    o.prefix = COAT_STR("doc");
    o.flags = COAT_DOCUMENTS;
    o.page_bytes = 1 + app_draw(3 * PAD_MAX);
    p->pending++;
    program_submitted(
        coat_scan_start(p->client, &o, on_entry, on_scanned, p, NULL));
    program_wait(p);
}

const struct workload library_documents = {
    .programs = PROGRAMS, .pause_ms = 100, .step = step, .check = check};
