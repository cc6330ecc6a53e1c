/* table.c - are the planted bugs found? (proto/base/planted.h)
 *
 *   sim_table FILE                search for each bug from the seed that FILE
 *                                 names for it
 *   sim_table FILE --fresh SEED   search for each from SEED
 *
 * A search ends with the first seed that shows the bug, or after SEARCH_SEEDS.
 * So the seeds in FILE only save time: a change of what nodes send changes what
 * happens in every seed, and the search then takes longer.
 *
 * FILE has a line NAME SEED per bug; NAME SEED no-controller if trials must
 * edit member lists directly; NAME SEED LOSS if it takes one kind of
 * losses in all seeds (faults.h); NAME SEED moves if nodes and replicas have to
 * come and go in all of them, NAME SEED slots if slots do, too, NAME SEED
 * regroup if groups do as well, NAME SEED types if it takes collections, NAME
 * SEED across if it takes transactions across groups, NAME SEED ROW if it
 * breaks a bound of that row of service.c, NAME SEED redis if it is in the
 * Redis frontend, NAME SEED library if in the library; or NAME PROGRAM TEST if
 * only a unit test can show it (unit_row.h); # begins a comment. --only NAME
 * takes one bug, --max N tries fewer seeds, --jobs N runs so many at once,
 * --quiet is silent about what the first seed found. Ends with 1 if a bug was
 * not found, or if a seed that finds one fails without it. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/attempt.h"
#include "tests/sim/planted.h"
#include "tests/sim/service.h"
#include "tests/sim/unit_row.h"

/* The rarest bugs show in one of some hundred seeds. */
enum { SEARCH_SEEDS = 5000, ROWS_MAX = 512, ROW_NAME_MAX = 64 };

/* SEARCHING -> CHECKING (the seed that fails, without the bug) -> FOUND or
 * WRONG; or NOT_FOUND. */
enum row_state { SEARCHING, CHECKING, FOUND, WRONG, NOT_FOUND };

struct row {
    char name[ROW_NAME_MAX];
    char program[ROW_NAME_MAX], test[ROW_NAME_MAX]; /* of a unit test; or "" */
    uint64_t first, found;                          /* seeds */
    uint64_t losses;                                /* course.losses */
    bool no_controller;
    enum wanders wanders;
    const struct service_row *service;
    bool redis, library;
    unsigned started, ended, max, running;
    enum row_state state;
    char text[700]; /* how it was found */
};

struct flight {
    struct attempt_running a;
    struct row *row;
};

struct asked {
    const char *self, *file, *only;
    uint64_t fresh;
    bool is_fresh, quiet;
    unsigned max, jobs;
};

static uint64_t number(const char *text)
{
    char *end;
    uint64_t n = strtoull(text, &end, 10);

    if (end == text || *end) {
        fprintf(stderr, "sim_table: not a number: %s\n", text);
        exit(2);
    }
    return n;
}

static struct asked parse(int argc, char **argv)
{
    struct asked a = {.self = argv[0], .max = SEARCH_SEEDS, .jobs = 1};

    for (int i = 1; i < argc; i++) {
        if (!strcmp(argv[i], "--fresh") && i + 1 < argc) {
            a.is_fresh = true;
            a.fresh = number(argv[++i]);
        } else if (!strcmp(argv[i], "--only") && i + 1 < argc) {
            a.only = argv[++i];
        } else if (!strcmp(argv[i], "--max") && i + 1 < argc) {
            a.max = (unsigned)number(argv[++i]);
        } else if (!strcmp(argv[i], "--jobs") && i + 1 < argc) {
            a.jobs = (unsigned)number(argv[++i]);
        } else if (!strcmp(argv[i], "--quiet")) {
            a.quiet = true;
        } else if (!a.file) {
            a.file = argv[i];
        } else {
            a.file = NULL;
            break;
        }
    }
    if (!a.file || a.jobs < 1 || a.jobs > ATTEMPTS_MAX) {
        fprintf(stderr, "usage: sim_table FILE [--fresh SEED] [--max N] "
                        "[--only NAME] [--jobs N, at most 64] [--quiet]\n");
        exit(2);
    }
    return a;
}

/* Gives the bit of a kind of losses; 0: there is none of that name. */
static uint64_t loss_of(const char *name)
{
    for (unsigned i = FAULT_LOSS; i < FAULT_MOVE; i++)
        if (!strcmp(fault_names[i], name))
            return UINT64_C(1) << i;
    return 0;
}

/* False: no row. */
static bool read_row(const char *line, struct row *r)
{
    char loss[ROW_NAME_MAX] = "";
    int n = sscanf(line, "%63s %" SCNu64 " %63s", r->name, &r->first, loss);

    if (*line == '#')
        return false;
    if (n < 2)
        return sscanf(line, "%63s %63s %63s", r->name, r->program, r->test) ==
               3;
    r->no_controller = !strcmp(loss, "no-controller");
    r->losses = loss_of(loss);
    r->wanders = !strcmp(loss, "moves")     ? WANDER_NODES
                 : !strcmp(loss, "slots")   ? WANDER_SLOTS
                 : !strcmp(loss, "regroup") ? WANDER_GROUPS
                 : !strcmp(loss, "types")   ? WANDER_TYPES
                 : !strcmp(loss, "across")  ? WANDER_ACROSS
                 : !strcmp(loss, "streams") ? WANDER_STREAMS
                 : !strcmp(loss, "archive") ? WANDER_ARCHIVE
                 : !strcmp(loss, "standby") ? WANDER_STANDBY
                 : !strcmp(loss, "address") ? WANDER_ADDRESSES
                                            : WANDER_SOME;
    r->service = service_find(loss, r->first);
    r->redis = !strcmp(loss, "redis");
    r->library = !strcmp(loss, "library");
    return n == 2 || r->losses || r->wanders || r->service || r->redis ||
           r->library || r->no_controller;
}

static unsigned read_rows(const struct asked *a, struct row *rows)
{
    FILE *f = fopen(a->file, "r");
    char line[256];
    unsigned n = 0;

    if (!f) {
        fprintf(stderr, "sim_table: %s: %s\n", a->file, strerror(errno));
        exit(2);
    }
    while (fgets(line, sizeof line, f)) {
        struct row *r = &rows[n];
        if (n == ROWS_MAX) {
            fprintf(stderr, "sim_table: %s: too many rows\n", a->file);
            exit(2);
        }
        *r = (struct row){.max = a->max};
        if (!read_row(line, r) || (a->only && strcmp(a->only, r->name)))
            continue;
        if (a->is_fresh)
            r->first = a->fresh;
        n++;
    }
    fclose(f);
    return n;
}

/* ---- one attempt ---- */

static void start(struct flight *f, struct row *r)
{
    static const struct attempt_options options = {.quiet = true,
                                                   .seconds = 60};
    bool checking = r->state == CHECKING;
    uint64_t seed = checking ? r->found : r->first + r->started++;
    struct course x = r->service   ? service_course(r->service, seed)
                      : r->redis   ? redis_course(seed)
                      : r->library ? library_course(seed)
                                   : course_wandering(seed, r->wanders);

    if (r->losses)
        x.losses = r->losses;
    if (r->no_controller)
        x.o.no_controller = !x.o.moves;
    if (!planted_set(checking ? "" : r->name)) {
        fprintf(stderr, "sim_table: no bug %s in this build\n", r->name);
        exit(2);
    }
    r->running++;
    f->row = r;
    f->a = attempt_start(&x, &options);
}

static void say(const struct row *r)
{
    if (r->state == NOT_FOUND)
        printf("%-24s NOT FOUND\n", r->name);
    else
        printf("%-24s %s seed %" PRIu64 " (%u. tried): %.150s\n", r->name,
               r->state == FOUND ? "found," : "FAILS WITHOUT IT, TOO,",
               r->found, (unsigned)(r->found - r->first) + 1, r->text);
    fflush(stdout);
}

static void end(const struct flight *f, bool quiet)
{
    struct row *r = f->row;
    struct attempt a = attempt_end(&f->a);

    r->running--;
    if (r->state == CHECKING && r->running == 0) {
        r->state = a.failed ? WRONG : FOUND;
        if (a.failed || !quiet || r->found != r->first)
            say(r);
        return;
    }
    r->ended++;
    if (a.failed && (!r->text[0] || f->a.seed < r->found)) {
        r->found = f->a.seed;
        snprintf(r->text, sizeof r->text, "%s", a.text);
    }
    /* All that were started count, so that the order of ends does not. */
    if (r->running)
        return;
    if (r->text[0])
        r->state = CHECKING;
    else if (r->ended == r->max)
        r->state = NOT_FOUND;
    if (r->state == NOT_FOUND)
        say(r);
}

static void run_unit(const struct asked *a, struct row *r)
{
    static const struct {
        enum row_state state;
        const char *text;
    } ends[] = {
        [UNIT_ROW_FOUND] = {FOUND, "found,"},
        [UNIT_ROW_NOT_FOUND] = {NOT_FOUND, "NOT FOUND,"},
        [UNIT_ROW_WRONG] = {WRONG, "FAILS WITHOUT IT, TOO,"},
    };
    enum unit_row end = unit_row_run(a->self, r->program, r->test, r->name);

    r->state = ends[end].state;
    if (r->state == FOUND && a->quiet)
        return;
    printf("%-24s %s %s: %s\n", r->name, ends[end].text, r->program, r->test);
}

/* May another attempt for it be started? Most are found with the first seed, so
 * that one is tried alone. */
static bool wants_one(const struct row *r, const struct asked *a)
{
    if (r->state == CHECKING)
        return r->running == 0;
    return r->state == SEARCHING && !r->text[0] && r->started < r->max &&
           r->running < (r->ended ? a->jobs : 1);
}

static void run(const struct asked *a, struct row *rows, unsigned n_rows)
{
    struct flight flight[ATTEMPTS_MAX];
    const struct attempt_running *of[ATTEMPTS_MAX];
    unsigned n = 0;

    for (unsigned i = 0; i < n_rows; i++)
        if (rows[i].program[0])
            run_unit(a, &rows[i]);
    for (;;) {
        for (unsigned i = 0; i < n_rows && n < a->jobs; i++)
            while (n < a->jobs && wants_one(&rows[i], a))
                start(&flight[n++], &rows[i]);
        if (!n)
            return;
        for (unsigned i = 0; i < n; i++)
            of[i] = &flight[i].a;
        unsigned first = attempt_first(of, n);
        end(&flight[first], a->quiet);
        flight[first] = flight[--n];
    }
}

int main(int argc, char **argv)
{
    static struct row rows[ROWS_MAX];
    struct asked a = parse(argc, argv);
    unsigned n = read_rows(&a, rows), found = 0;

    run(&a, rows, n);
    for (unsigned i = 0; i < n; i++)
        found += rows[i].state == FOUND;
    printf("%u planted bugs found, %u not found\n", found, n - found);
    return found != n || !n;
}
