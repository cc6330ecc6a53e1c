/* scans.c - one program creates the even keys for good, and sets and deletes
 * the odd ones. The others scan them in small pages, in either direction, and
 * resume from the cursor after a limit or an error. Some try a snapshot, whose
 * loss must not end them.
 *
 * Keys come in order, once, and with their values. None is missing that existed
 * when the scan began. */
#include <stdlib.h>

#include "tests/sim/library/program.h"

enum { KEYS = 60, PROGRAMS = 3 };

static uint64_t exists_since[KEYS]; /* 0: not for sure */

static struct scanner {
    struct program *program;
    struct coat_scan *scan;
    char *cursor; /* NULL: the next scan is a new one */
    bool reverse, paused;
    unsigned passed; /* keys, in its direction */
    uint64_t began, resumed, limit, entries;
} scanners[PROGRAMS];

static void on_created(struct program *p UNUSED, const struct coat_reply *r,
                       uint64_t k)
{
    if (!r->status && k % 2 == 0 && !exists_since[k])
        exists_since[k] = app_now();
}

static void write_key(struct program *p, unsigned k)
{
    const struct coat_bytes key = text_of("scanned%02u", k);

    program_submitted(k % 2 && app_draw(2)
                          ? coat_delete(p->client, key, NULL, THEN(p, NULL, k))
                          : coat_set(p->client, key, text_of("%u", k), NULL,
                                     THEN(p, on_created, k)));
}

/* The scan has passed this many keys, and found none of the new ones. */
static void skip_to(struct scanner *s, unsigned place)
{
    for (; s->passed < place; s->passed++) {
        const unsigned k = s->reverse ? KEYS - 1 - s->passed : s->passed;
        if (exists_since[k] && exists_since[k] < s->began)
            app_fail("the scan of program %u misses key %u", s->program->number,
                     k);
    }
}

static void on_entry(const struct coat_entry *e, void *user)
{
    struct scanner *s = user;
    const unsigned k = number_in(e->key);
    const unsigned place = s->reverse ? KEYS - 1 - k : k;

    if (k >= KEYS || number_in(e->value) != k || place < s->passed)
        app_fail("the scan of program %u has key %u out of order, or wrong",
                 s->program->number, k);
    skip_to(s, place);
    s->passed++;
    s->entries++;
    s->paused = apps.loading && !app_draw(40);
    if (s->paused)
        coat_scan_pause(s->scan);
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct scanner *s = user;

    free(s->cursor);
    s->cursor = NULL;
    if (program_outcome(s->program, s->resumed, status, detail) &&
        (!s->limit || s->entries < s->limit))
        skip_to(s, KEYS);
    else
        s->cursor = coat_scan_cursor(s->scan);
    s->scan = NULL;
    s->paused = false;
}

static void start(struct scanner *s)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    if (!s->cursor)
        *s = (struct scanner){s->program, .reverse = app_draw(2),
                              .began = app_now()};
    o.prefix = COAT_STR("scanned");
    o.flags = s->reverse ? COAT_REVERSE : 0;
    o.consistency = app_draw(3) ? COAT_PER_KEY : COAT_DEFAULT;
    o.page_keys = o.consistency || app_draw(2) ? 1 + app_draw(8) : 0;
    o.limit = s->limit = app_draw(3) ? 0 : 1 + app_draw(KEYS / 2);
    o.cursor = s->cursor;
    s->entries = 0;
    s->resumed = app_now();
    program_submitted(coat_scan_start(s->program->client, &o, on_entry, on_end,
                                      s, &s->scan));
}

static void go_on(struct scanner *s)
{
    if (!s->scan)
        start(s);
    else if (s->paused)
        coat_scan_resume(s->scan);
    s->paused = false;
}

static void step(struct program *p)
{
    scanners[p->index].program = p;
    if (p->index)
        go_on(&scanners[p->index]);
    for (unsigned n = p->index ? 0 : 3; n && p->pending < apps.depth; n--)
        write_key(p, app_draw(KEYS));
}

static bool has_ended(struct trial *t UNUSED, void *scanner)
{
    return !((struct scanner *)scanner)->scan;
}

static void check(struct program *p UNUSED)
{
    for (struct scanner *s = scanners + 1; s < scanners + PROGRAMS; s++)
        for (bool again = s->program; again; again = s->cursor) {
            program_enter(s->program);
            go_on(s);
            program_flush(s->program);
            trial_wait(apps.trial, 30000, has_ended, s, "the end of a scan");
        }
}

const struct workload library_scans = {
    .programs = PROGRAMS, .pause_ms = 150, .step = step, .check = check};
