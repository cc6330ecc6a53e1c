/* positions.c - one program increments keys, and lets some of them expire. The
 * others get one key or scan all, and watch from that read's position a little
 * later. One watches after its key's version instead.
 *
 * After a get or a snapshot, each event is the next change of its key. After a
 * plain scan, events may repeat what its pages showed, but skip nothing. */
#include <stdlib.h>

#include "tests/sim/library/program.h"

enum {
    KEYS = 12,
    EXPIRING = KEYS - 1, /* this key; plain scans leave it out */
    QUIET = KEYS - 2,    /* this key is written rarely */
    CAUGHT_UP_MS = 45000,
};
enum role { WRITER, GETS, GETS_EXPIRING, AFTER_VERSION, SCANS, SNAPS, ROLES };

/* Each key's value is between these two, unless it expires. */
static unsigned least[KEYS], most[KEYS];

static struct follower {
    struct program *program;
    enum { IDLE, READING, HAS_READ, WATCHING } state;
    unsigned key; /* unless it scans */
    struct coat_scan *scan;
    struct coat_watch *watch;
    char *position;
    char *cursor;  /* of a snapshot that its limit has ended */
    unsigned left; /* entries until that limit */
    bool unlisted; /* an expired key may still await its removal */
    uint64_t began, version;
    unsigned seen[KEYS]; /* 0: missing */
    bool exact[KEYS];    /* the next event must be the next change */
} followers[ROLES];

static enum role role_of(const struct follower *f)
{
    return (enum role)(f - followers);
}

static bool scans(const struct follower *f)
{
    return role_of(f) == SCANS || role_of(f) == SNAPS;
}

static struct coat_bytes prefix_of(const struct follower *f)
{
    return COAT_STR(role_of(f) == SNAPS ? "position" : "positioned");
}

static struct coat_bytes key_of(unsigned k)
{
    return text_of(k == EXPIRING ? "positionx%u" : "positioned%u", k);
}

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
    const struct coat_write brief = {.flags = COAT_EXPIRE_NX,
                                     .ttl = 1 + app_draw(300)};

    most[k]++;
    program_submitted(coat_incr(p->client, key_of(k), 1,
                                k == EXPIRING ? &brief : NULL, NULL,
                                THEN(p, on_written, k)));
}

/* ---- reading ---- */

static void note_read(struct follower *f, enum coat_status status,
                      const char *detail, const char *position)
{
    const bool answered = program_outcome(f->program, f->began, status, detail);

    if (answered && !position)
        app_fail("program %u gets no position", f->program->number);
    f->position = answered ? xstrdup(position) : NULL;
    f->state = answered ? HAS_READ : IDLE;
}

static void on_got(const struct coat_reply *r, const char *position, void *user)
{
    struct follower *f = user;

    f->seen[f->key] = r->status ? 0 : number_in(r->value);
    f->exact[f->key] = true;
    f->version = role_of(f) == AFTER_VERSION ? r->version : 0;
    note_read(f, r->status, r->detail, position);
}

static void on_entry(const struct coat_entry *e, void *user)
{
    struct follower *f = user;

    f->seen[number_in(e->key)] = number_in(e->value);
    f->left--;
}

static void on_scanned(enum coat_status status, const char *detail, void *user)
{
    struct follower *f = user;
    char *position = coat_scan_position(f->scan);

    if (!status && f->cursor && (!position || strcmp(position, f->position)))
        app_fail("the pages of a snapshot have different positions");
    free(f->cursor);
    free(f->position);
    f->position = NULL;
    f->cursor = status || f->left ? NULL : coat_scan_cursor(f->scan);
    if (status == COAT_COMPACTED && role_of(f) == SNAPS && !apps.stable)
        f->state = IDLE; /* a view is lost */
    else
        note_read(f, status, detail, position);
    free(position);
}

/* A snapshot is read at once, or from views, which a cursor may resume. */
static void start_scan(struct follower *f)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    o.prefix = prefix_of(f);
    o.flags = COAT_POSITION;
    o.page_keys = 1 + app_draw(3);
    if (role_of(f) == SNAPS) {
        o.flags |= COAT_SNAPSHOT;
        o.page_keys *= app_draw(2);
        o.limit = app_draw(3) ? 0 : 1 + app_draw(KEYS);
        o.cursor = f->cursor;
        memset(f->exact, true, sizeof f->exact);
        f->unlisted = true;
    }
    f->left = o.limit ? (unsigned)o.limit : KEYS + 1;
    f->state = READING;
    f->began = app_now();
    program_submitted(coat_scan_start(f->program->client, &o, on_entry,
                                      on_scanned, f, &f->scan));
}

static void start_read(struct follower *f)
{
    struct program *p = f->program;

    free(f->position);
    *f = (struct follower){p, READING, .began = app_now()};
    f->key = role_of(f) == GETS_EXPIRING   ? EXPIRING
             : role_of(f) == AFTER_VERSION ? QUIET
                                           : app_draw(EXPIRING);
    if (scans(f))
        start_scan(f);
    else
        program_submitted(
            coat_get_with_position(p->client, key_of(f->key), NULL, on_got, f));
}

/* ---- watching ---- */

static void on_event(const struct coat_event *e, void *user)
{
    struct follower *f = user;
    unsigned k, value;

    if (e->kind == COAT_EVENT_READY || e->kind == COAT_EVENT_PROGRESS)
        return;
    k = number_in(e->key);
    value = e->kind == COAT_EVENT_PUT ? number_in(e->value) : 0;
    cluster_say(&apps.trial->c, "program %u sees %u in key %u, version %lu",
                f->program->number, value, k, (unsigned long)e->version);
    if (!value && !f->seen[k] && !f->unlisted)
        app_fail("program %u sees a missing key expire", f->program->number);
    /* An increment may replace an expired key before that is removed. */
    if (value > f->seen[k] + 1 ||
        (f->exact[k] && value <= f->seen[k] && (k != EXPIRING || value > 1)))
        app_fail("program %u sees %u after %u in key %u", f->program->number,
                 value, f->seen[k], k);
    f->seen[k] = value;
    f->exact[k] = true;
    f->unlisted &= k != EXPIRING;
    program_outcome(f->program, f->began, COAT_OK, "");
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct follower *f = user;

    f->state = IDLE;
    if (status != COAT_COMPACTED || apps.stable) {
        if (program_outcome(f->program, f->began, status, detail))
            app_fail("a watch ends with %s", coat_status_name(status));
    }
}

static void start_watch(struct follower *f)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;

    if (scans(f))
        o.prefix = prefix_of(f);
    else
        o.key = key_of(f->key);
    o.after = f->version;
    o.cursor = o.after ? NULL : f->position;
    cluster_say(&apps.trial->c, "program %u watches from %s, or after %lu",
                f->program->number, f->position, (unsigned long)o.after);
    f->state = WATCHING;
    f->began = app_now();
    program_submitted(coat_watch_start(f->program->client, &o, on_event, on_end,
                                       f, &f->watch));
}

static void advance(struct follower *f)
{
    if (f->state == IDLE)
        start_read(f);
    else if (f->state == HAS_READ && f->cursor)
        start_scan(f);
    else if (f->state == HAS_READ)
        start_watch(f);
}

static void step(struct program *p)
{
    struct follower *f = &followers[p->index];

    f->program = p;
    if (p->index == WRITER) {
        for (unsigned n = 1 + app_draw(4); n && p->pending < apps.depth; n--) {
            const unsigned k = app_draw(KEYS);
            write_key(p, k == QUIET && most[k] && app_draw(20) ? EXPIRING : k);
        }
    } else if (f->state == WATCHING && !app_draw(6)) {
        coat_watch_stop(f->watch);
        start_read(f);
    } else if (f->state != HAS_READ || !app_draw(3)) {
        advance(f);
    }
}

static bool has_caught_up(const struct follower *f)
{
    for (unsigned k = 0; k < EXPIRING; k++)
        if ((scans(f) || k == f->key) && f->seen[k] < least[k])
            return false;
    return f->state == WATCHING;
}

static void check(struct program *p)
{
    for (unsigned k = 0; k < KEYS; k++)
        write_key(p, k);
    program_wait(p);
    for (struct follower *f = followers + 1; f < followers + ROLES; f++) {
        const uint64_t end = app_now() + CAUGHT_UP_MS;

        if (!f->program) /* it was paused all the time */
            continue;
        for (; !has_caught_up(f); trial_run(apps.trial, 20)) {
            if (app_now() >= end)
                app_fail("program %u never catches up", f->program->number);
            program_enter(f->program);
            advance(f);
            program_flush(f->program);
        }
        program_enter(f->program);
        coat_watch_stop(f->watch);
        free(f->position);
    }
}

const struct workload library_positions = {
    .programs = ROLES, .pause_ms = 60, .step = step, .check = check};
