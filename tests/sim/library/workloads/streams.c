/* streams.c - one program adds numbered entries to a stream, and the others
 * follow it with XREAD, which blocks briefly or without a limit.
 *
 * A reader gets the entries in order, and misses none. It is not left blocked
 * if its keyspace is recreated in a group with lower versions. */
#include <stdio.h>

#include "tests/sim/library/program.h"

enum { PROGRAMS = 3, ENTRIES_MAX = 4000, ID_BYTES_MAX = 48, READ_MS = 15000 };

static bool added[ENTRIES_MAX + 1], refused[ENTRIES_MAX + 1];
static unsigned n_entries; /* they count from 1 */

static struct follower {
    struct program *program;
    char last_id[ID_BYTES_MAX];
    unsigned last;
    bool reading, has_read[ENTRIES_MAX + 1];
} followers[PROGRAMS];

static void on_added(struct program *p UNUSED, const struct coat_reply *r,
                     uint64_t n)
{
    added[n] = !r->status;
    refused[n] = r->status && !is_unknown(r->status);
}

static void add_entry(struct program *p)
{
    n_entries++;
    program_run(p, on_added, n_entries, "XADD stream * n %u", n_entries);
}

static void take(struct follower *f, const struct coat_answer *entry)
{
    const unsigned n = number_in(entry->items[1].items[1].bytes);

    if (n <= f->last || n > n_entries)
        app_fail("program %u reads entry %u after entry %u", f->program->number,
                 n, f->last);
    f->last = n;
    f->has_read[n] = true;
    snprintf(f->last_id, sizeof f->last_id, "%s",
             (const char *)entry->items[0].bytes.data);
}

static void on_read(struct program *p, const struct coat_reply *r,
                    uint64_t tag UNUSED)
{
    struct follower *f = &followers[p->index];
    struct coat_answer *a = r->status ? NULL : coat_answer_of(r->value);

    f->reading = false;
    if (a && a->kind != COAT_ANSWER_NULL) {
        const struct coat_answer *stream =
            a->kind == COAT_ANSWER_MAP ? a : a->items;
        if (!a->n || stream->n != 2)
            app_fail("XREAD has a wrong answer");
        for (size_t i = 0; i < stream->items[1].n; i++)
            take(f, &stream->items[1].items[i]);
    }
    coat_answer_free(a);
}

static void read_on(struct follower *f)
{
    f->reading = true;
    program_run(f->program, on_read, 0,
                "XREAD COUNT %u BLOCK %u STREAMS stream %s",
                apps.loading ? 1 + app_draw(8) : ENTRIES_MAX,
                app_draw(3) ? 0 : 50, f->last ? f->last_id : "0");
}

static void step(struct program *p)
{
    struct follower *f = &followers[p->index];

    f->program = p;
    if (p->index && !f->reading)
        read_on(f);
    while (!p->index && !app_draw(3) && p->pending < apps.depth &&
           n_entries < ENTRIES_MAX - 1)
        add_entry(p);
}

/* ---- a keyspace that changes its group ---- */

/* Its programs start after the load, so they take no steps. */
static const struct workload tenants = {.programs = 2, .keyspace = "tenant"};

static void create_keyspace(struct program *p, const char *name)
{
    const struct coat_keyspace together = {.set = COAT_KEYSPACE_TOGETHER};

    program_enter(p);
    program_submitted(coat_keyspace_create(p->client, name, &together, NULL,
                                           THEN(p, NULL, 0)));
    program_wait(p);
}

static void create_stream(struct program *p, unsigned first, unsigned last)
{
    create_keyspace(p, tenants.keyspace);
    for (unsigned n = first; n <= last; n++) {
        program_run(p, NULL, n, "XADD stream %u n %u", n, n);
        program_wait(p);
    }
}

static void cut_off(struct program *p, enum cut cut)
{
    for (unsigned i = 0; i < apps.trial->c.o.nodes; i++)
        sockets_cut(p, &apps.trial->c.nodes[i], cut);
}

/* It may have noticed the drop. Either way, it must not stay blocked. */
static void on_unblocked(const struct coat_reply *r, void *program)
{
    if (r->status && r->status != COAT_NO_KEYSPACE)
        app_fail("XREAD in a recreated keyspace ends %s: %s",
                 coat_status_name(r->status), r->detail);
    ((struct program *)program)->pending--;
}

static void check_recreation(uint64_t *replies)
{
    enum { OLD_ENTRIES = 30 };
    struct program *writer = programs_add(&tenants, replies);
    struct program *reader = writer->next;
    const struct coat_bytes words[] = {
        COAT_STR("XREAD"),   COAT_STR("BLOCK"),  COAT_STR("0"),
        COAT_STR("STREAMS"), COAT_STR("stream"), COAT_STR("$")};

    create_stream(writer, 1, OLD_ENTRIES);
    program_enter(reader);
    reader->pending++;
    program_submitted(coat_run(reader->client, words, ARRAY_LEN(words), NULL,
                               on_unblocked, reader));
    program_flush(reader);
    trial_run(apps.trial, 2000);
    cut_off(reader, CUT_RESET);
    program_enter(writer);
    program_submitted(coat_keyspace_drop(writer->client, tenants.keyspace, NULL,
                                         THEN(writer, NULL, 0)));
    program_wait(writer);
    create_keyspace(writer, "other"); /* it takes the old group */
    create_stream(writer, OLD_ENTRIES + 1, OLD_ENTRIES + 1);
    cut_off(reader, CUT_NONE);
    program_wait(reader);
}

static void check(struct program *p)
{
    const uint64_t end = app_now() + READ_MS;

    add_entry(p);
    program_wait(p);
    for (struct follower *f = followers + 1; f < followers + PROGRAMS; f++) {
        if (!f->program) /* it was paused all the time */
            continue;
        for (; f->last < n_entries; trial_run(apps.trial, 10)) {
            if (app_now() >= end)
                app_fail("program %u never reads entry %u", f->program->number,
                         n_entries);
            program_enter(f->program);
            if (!f->reading)
                read_on(f);
            program_flush(f->program);
        }
        for (unsigned n = 1; n <= n_entries; n++)
            if (f->has_read[n] ? refused[n] : added[n])
                app_fail("program %u misses entry %u, or it was refused",
                         f->program->number, n);
    }
    if (apps.stable)
        check_recreation(p->replies);
}

const struct workload library_streams = {
    .programs = PROGRAMS, .pause_ms = 100, .blocks_until_check = true,
    .step = step, .check = check};
