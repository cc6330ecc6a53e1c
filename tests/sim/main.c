/* main.c - the simulator as a program; tests/sim/run builds and starts it. */
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "tests/sim/attempt.h"
#include "tests/sim/coverage.h"
#include "tests/sim/planted.h"
#include "tests/sim/service.h"
#include "tests/sim/shrink.h"

static const char usage[] =
    "usage: run [--hours H | --seeds N] [--seed S] [--shrink] ...\n"
    "\n"
    "Simulates whole clusters, one trial per seed, until all are done or one\n"
    "fails; a failure prints the command that does the same again.\n"
    "\n"
    "  --hours H        as many seeds as H simulated hours take\n"
    "  --seeds N        N seeds; without --hours and --seeds: one\n"
    "  --seed S         the first seed; without it: by the clock\n"
    "  --shrink         make a failing trial smaller: faults, then nodes,\n"
    "                   groups, clients, operations\n"
    "  --keep-going     after a failure go on with the next seed\n"
    "  --jobs N         so many seeds at once, default 1\n"
    "  --verbose        tell what happens (of one seed)\n"
    "  --hashes         print each seed's event hash\n"
    "  --large          5 nodes, 8 groups, always\n"
    "  --moves          nodes and replicas come and go in every seed in which\n"
    "                   they may, not in some; slots in none\n"
    "  --slots          the same, and slots go from group to group\n"
    "  --regroup        the same, groups come and go, and backups are taken\n"
    "  --types          one of these three, and keys hold collections\n"
    "  --across         the same, and transactions cross groups\n"
    "  --evict          the same, and keyspaces evict\n"
    "  --streams        as --types or --across, with a change stream\n"
    "  --archive        as --evict, --across or --streams, with an archive\n"
    "  --standby        a primary and its standbys, which change roles\n"
    "  --addresses      as --moves, and nodes change their addresses\n"
    "  --grow           3 nodes grow to 32 (or --nodes) and shrink again\n"
    "  --redis          clients send bytes to the real Redis frontend\n"
    "  --library        the real C library uses the real native frontend\n"
    "  --service ROW    no storms, but one fault and a bound on every wait:\n"
    "                   a row of service.c, or `all` for each in turn\n"
    "  --coverage       kinds of trial in turn; fail unless each fault\n"
    "                   meets each level and workload that it should\n"
    "  --paths          with --redis or --across: fail unless requests take\n"
    "                   each path of paths.h; --coverage does so too\n"
    "  --no-controller  in all seeds without moves, not one of 8\n"
    "  --verify MS      replicas compare all they have, so often\n"
    "  --users MS       users change, about so often\n"
    "  --retain         logs are kept for absent members, within tight limits\n"
    "  --reads-stall    while writes of stores stall, so do reads\n"
    "  --writes-fail    ... and some fail, until a store is opened anew\n"
    "  --tally FILE     append a line per 100 seeds and per failure\n"
    "  --pause-file F   wait while F exists\n"
    "  --loss KIND      of what is gone for good (faults.h) only this, and in\n"
    "                   every seed that may lose something; can be repeated\n"
    "  --plant NAME     with this bug (only in the planted build)\n"
    "\n"
    "What a failing trial needs to be smaller (from --shrink):\n"
    "  --skip LIST      faults left out, as 3,7,12-15\n"
    "  --nodes N --groups N --rounds N --clients N --writers N\n"
    "  --without ROW    nobody asks for this row of the data API (rows.h)\n"
    "  --operations N   only so many requests of plain clients\n";

enum {
    OPT_HOURS = 256, OPT_SEEDS, OPT_SEED, OPT_SHRINK, OPT_KEEP, OPT_VERBOSE,
    OPT_HASHES, OPT_LARGE, OPT_TALLY, OPT_PAUSE, OPT_SKIP, OPT_NODES,
    OPT_GROUPS, OPT_JOBS, OPT_ROUNDS, OPT_CLIENTS, OPT_WRITERS,
    OPT_OPERATIONS, OPT_WITHOUT, OPT_LOSS, OPT_PLANT, OPT_VERIFY, OPT_USERS,
    OPT_COVERAGE, OPT_PATHS, OPT_NO_CONTROLLER,
    OPT_MOVES, OPT_SLOTS, OPT_REGROUP, OPT_TYPES, OPT_RETAIN,
    OPT_STREAMS, OPT_ARCHIVE, OPT_STANDBY, OPT_READS_STALL,
    OPT_WRITES_FAIL, OPT_ACROSS, OPT_EVICT, OPT_ADDRESSES, OPT_SERVICE,
    OPT_GROW, OPT_REDIS, OPT_LIBRARY, OPT_HELP,
};

static const struct option options[] = {
    {"hours", required_argument, NULL, OPT_HOURS},
    {"seeds", required_argument, NULL, OPT_SEEDS},
    {"seed", required_argument, NULL, OPT_SEED},
    {"shrink", no_argument, NULL, OPT_SHRINK},
    {"keep-going", no_argument, NULL, OPT_KEEP},
    {"jobs", required_argument, NULL, OPT_JOBS},
    {"verbose", no_argument, NULL, OPT_VERBOSE},
    {"hashes", no_argument, NULL, OPT_HASHES},
    {"large", no_argument, NULL, OPT_LARGE},
    {"tally", required_argument, NULL, OPT_TALLY},
    {"pause-file", required_argument, NULL, OPT_PAUSE},
    {"skip", required_argument, NULL, OPT_SKIP},
    {"nodes", required_argument, NULL, OPT_NODES},
    {"groups", required_argument, NULL, OPT_GROUPS},
    {"rounds", required_argument, NULL, OPT_ROUNDS},
    {"clients", required_argument, NULL, OPT_CLIENTS},
    {"writers", required_argument, NULL, OPT_WRITERS},
    {"operations", required_argument, NULL, OPT_OPERATIONS},
    {"without", required_argument, NULL, OPT_WITHOUT},
    {"loss", required_argument, NULL, OPT_LOSS},
    {"plant", required_argument, NULL, OPT_PLANT},
    {"moves", no_argument, NULL, OPT_MOVES},
    {"slots", no_argument, NULL, OPT_SLOTS},
    {"regroup", no_argument, NULL, OPT_REGROUP},
    {"types", no_argument, NULL, OPT_TYPES},
    {"across", no_argument, NULL, OPT_ACROSS},
    {"evict", no_argument, NULL, OPT_EVICT},
    {"streams", no_argument, NULL, OPT_STREAMS},
    {"archive", no_argument, NULL, OPT_ARCHIVE},
    {"standby", no_argument, NULL, OPT_STANDBY},
    {"addresses", no_argument, NULL, OPT_ADDRESSES},
    {"grow", no_argument, NULL, OPT_GROW},
    {"redis", no_argument, NULL, OPT_REDIS},
    {"library", no_argument, NULL, OPT_LIBRARY},
    {"service", required_argument, NULL, OPT_SERVICE},
    {"coverage", no_argument, NULL, OPT_COVERAGE},
    {"paths", no_argument, NULL, OPT_PATHS},
    {"no-controller", no_argument, NULL, OPT_NO_CONTROLLER},
    {"verify", required_argument, NULL, OPT_VERIFY},
    {"users", required_argument, NULL, OPT_USERS},
    {"retain", no_argument, NULL, OPT_RETAIN},
    {"reads-stall", no_argument, NULL, OPT_READS_STALL},
    {"writes-fail", no_argument, NULL, OPT_WRITES_FAIL},
    {"help", no_argument, NULL, OPT_HELP},
    {0},
};

struct run {
    double hours;
    uint64_t seeds, seed;
    unsigned jobs;
    bool shrink, keep_going, hashes, large, redis, library, must_cover;
    enum wanders wanders;
    bool must_take_paths;
    const char *tally, *pause_file, *service;
    struct attempt_options attempt;
    struct smaller smaller;

    /* under way, oldest first at head; the next seed to start */
    struct attempt_running flight[ATTEMPTS_MAX];
    unsigned head, n_flight;
    uint64_t next;
    /* so far */
    uint64_t done, failed;
    uint64_t ms, answered, steps;
    uint64_t faults[FAULT_KINDS];
    uint64_t rows[ROW_KINDS], retries, repeated;
    uint64_t standby[STANDBY_COUNTS], redis_replies[APP_KINDS];
    uint64_t library_replies[WORKLOAD_KINDS];
    struct coverage coverage;
    double began;
};

static double now_seconds(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

[[noreturn]] static void bad_usage(const char *what)
{
    fprintf(stderr, "run: %s (see --help)\n", what);
    exit(2);
}

static uint64_t number(const char *text)
{
    char *end;
    uint64_t n;

    errno = 0;
    n = strtoull(text, &end, 10);
    if (errno || end == text || *end || *text == '-')
        bad_usage("not a number");
    return n;
}

static double hours_of(const char *text)
{
    char *end;
    double h = strtod(text, &end);

    if (end == text || *end || !(h > 0))
        bad_usage("not a number of hours");
    return h;
}

static void without(struct smaller *s, const char *name)
{
    for (unsigned i = 0; i < ROW_KINDS; i++) {
        if (strcmp(row_names[i], name))
            continue;
        s->without |= 1u << i;
        return;
    }
    bad_usage("--without wants a row of rows.h");
}

static void loss(struct smaller *s, const char *name)
{
    for (unsigned i = FAULT_LOSS; i < FAULT_MOVE; i++) {
        if (strcmp(fault_names[i], name))
            continue;
        s->losses |= UINT64_C(1) << i;
        return;
    }
    bad_usage("--loss wants one of FAULT_LOSS_LIST in faults.h");
}

static void take(struct run *r, int option)
{
    struct smaller *s = &r->smaller;

    switch (option) {
    case OPT_HOURS: r->hours = hours_of(optarg); break;
    case OPT_SEEDS: r->seeds = number(optarg); break;
    case OPT_SEED: r->seed = number(optarg); break;
    case OPT_SHRINK: r->shrink = true; break;
    case OPT_KEEP: r->keep_going = true; break;
    case OPT_JOBS: r->jobs = (unsigned)number(optarg); break;
    case OPT_VERBOSE: r->attempt.verbose = true; break;
    case OPT_HASHES: r->hashes = true; break;
    case OPT_LARGE: r->large = true; break;
    case OPT_MOVES: r->wanders = WANDER_NODES; break;
    case OPT_SLOTS: r->wanders = WANDER_SLOTS; break;
    case OPT_REGROUP: r->wanders = WANDER_GROUPS; break;
    case OPT_TYPES: r->wanders = WANDER_TYPES; break;
    case OPT_ACROSS: r->wanders = WANDER_ACROSS; break;
    case OPT_EVICT: r->wanders = WANDER_EVICT; break;
    case OPT_STREAMS: r->wanders = WANDER_STREAMS; break;
    case OPT_ARCHIVE: r->wanders = WANDER_ARCHIVE; break;
    case OPT_STANDBY: r->wanders = WANDER_STANDBY; break;
    case OPT_ADDRESSES: r->wanders = WANDER_ADDRESSES; break;
    case OPT_GROW: r->wanders = WANDER_GROWTH; break;
    case OPT_REDIS: r->redis = true; break;
    case OPT_LIBRARY: r->library = true; break;
    case OPT_SERVICE: r->service = optarg; break;
    case OPT_COVERAGE: r->must_cover = true; break;
    case OPT_PATHS: r->must_take_paths = true; break;
    case OPT_NO_CONTROLLER: s->no_controller = true; break;
    case OPT_VERIFY: s->verify_ms = number(optarg); break;
    case OPT_USERS: s->users_ms = number(optarg); break;
    case OPT_RETAIN: s->retain = true; break;
    case OPT_READS_STALL: s->reads_stall = true; break;
    case OPT_WRITES_FAIL: s->writes_fail = true; break;
    case OPT_TALLY: r->tally = optarg; break;
    case OPT_PAUSE: r->pause_file = optarg; break;
    case OPT_SKIP:
        if (!smaller_skip(s, optarg))
            bad_usage("--skip wants a list like 3,7,12-15");
        break;
    case OPT_NODES: s->nodes = (unsigned)number(optarg); break;
    case OPT_GROUPS: s->groups = (unsigned)number(optarg); break;
    case OPT_ROUNDS: s->rounds = (unsigned)number(optarg); break;
    case OPT_CLIENTS: s->clients = (unsigned)number(optarg); break;
    case OPT_WRITERS: s->writers = (unsigned)number(optarg); break;
    case OPT_OPERATIONS: s->operations = number(optarg); break;
    case OPT_WITHOUT: without(s, optarg); break;
    case OPT_LOSS: loss(s, optarg); break;
    case OPT_PLANT:
        if (!planted_set(optarg))
            bad_usage("no such bug to plant in this build");
        break;
    case OPT_HELP: fputs(usage, stdout); exit(0);
    default: bad_usage("unknown option");
    }
}

static void check_options(const struct run *r)
{
    const struct smaller *s = &r->smaller;

    if (r->must_cover && (r->service || r->redis || r->large || r->wanders))
        bad_usage("--coverage chooses its own kinds of trial");
    if (r->must_take_paths && !r->redis && r->wanders != WANDER_ACROSS)
        bad_usage("--paths needs --redis or --across");
    if (r->must_take_paths && !COUNTS_PATHS)
        bad_usage("only sim_run without sanitizers counts paths");
    if (s->no_controller &&
        (r->service || r->redis || r->must_cover ||
         (r->wanders > WANDER_TYPES && r->wanders != WANDER_ADDRESSES)))
        bad_usage("this kind of trial needs the controller");
    if (s->nodes > CLUSTER_NODES_MAX || s->groups > CLUSTER_FIRST_GROUPS_MAX)
        bad_usage("at most 32 nodes and 8 groups");
    if (r->service && !service_find(r->service, 0))
        bad_usage("--service wants a row of service.c, or all");
    if (r->service && (r->shrink || r->large || r->wanders || s->nodes))
        bad_usage("--service chooses its own cluster and cannot be shrunk");
    if (r->redis && (r->service || r->large || r->wanders || s->users_ms))
        bad_usage("--redis cannot be combined with another kind of trial");
    if (r->library && (r->redis || r->service || r->large || r->wanders ||
                       r->must_cover || s->no_controller || s->users_ms))
        bad_usage("--library cannot be combined with another kind of trial");
    if (r->jobs < 1 || r->jobs > ATTEMPTS_MAX)
        bad_usage("--jobs wants 1 to 64");
}

static void print_tally(const struct run *r, FILE *out)
{
    double hours = (double)r->ms / 3600e3;
    double took = now_seconds() - r->began;
    uint64_t faults = 0;

    for (unsigned i = 0; i < FAULT_KINDS; i++)
        faults += r->faults[i];
    fprintf(out,
            "seeds %" PRIu64 ", failed %" PRIu64 ", %.2f simulated hours, "
            "%.0f times real time per process, %.0f requests and %.2f faults "
            "per simulated second;",
            r->done, r->failed, hours, (double)r->ms / 1e3 / took / r->jobs,
            (double)r->answered * 1e3 / (double)(r->ms + 1),
            (double)faults * 1e3 / (double)(r->ms + 1));
    for (unsigned i = 0; i < FAULT_KINDS; i++)
        fprintf(out, " %s %" PRIu64, fault_names[i], r->faults[i]);
    fputc(';', out);
    for (unsigned i = 0; i < ROW_KINDS; i++)
        fprintf(out, " %s %" PRIu64, row_names[i], r->rows[i]);
    fprintf(out, ", writes sent again %" PRIu64 ", answered again %" PRIu64,
            r->retries, r->repeated);
    for (unsigned i = 0; r->wanders == WANDER_STANDBY && i < STANDBY_COUNTS;
         i++)
        fprintf(out, ", %s %" PRIu64, standby_count_names[i], r->standby[i]);
    for (unsigned i = 0; r->redis && i < APP_KINDS; i++)
        fprintf(out, ", %s %" PRIu64, app_names[i], r->redis_replies[i]);
    for (unsigned i = 0; r->library && i < WORKLOAD_KINDS; i++)
        fprintf(out, ", %s %" PRIu64, workload_names[i], r->library_replies[i]);
    fputc('\n', out);
}

static void append_tally(const struct run *r, const char *text)
{
    FILE *f = r->tally ? fopen(r->tally, "a") : NULL;

    if (!f)
        return;
    if (text)
        fprintf(f, "FAILED %s\n", text);
    print_tally(r, f);
    fclose(f);
}

static void add(struct run *r, const struct attempt *a)
{
    coverage_add(&r->coverage, a);
    r->done++;
    r->failed += a->failed;
    r->ms += a->ms;
    r->answered += a->answered + a->refused + a->unknown;
    r->steps += a->steps;
    r->retries += a->retries;
    r->repeated += a->repeated;
    for (unsigned i = 0; i < ROW_KINDS; i++) {
        r->rows[i] += a->rows[i];
        r->answered += i == ROW_watches || i == ROW_consumers ? 0 : a->rows[i];
    }
    for (unsigned i = 0; i < FAULT_KINDS; i++)
        r->faults[i] += a->faults[i];
    for (unsigned i = 0; i < STANDBY_COUNTS; i++)
        r->standby[i] += a->standby[i];
    for (unsigned i = 0; i < APP_KINDS; i++) {
        r->redis_replies[i] += a->redis[i];
        r->answered += a->redis[i];
    }
    for (unsigned i = 0; i < WORKLOAD_KINDS; i++) {
        r->library_replies[i] += a->library[i];
        r->answered += a->library[i];
    }
}

static enum wanders kind_for(const struct run *r, uint64_t seed)
{
    return r->must_cover ? coverage_kind(seed) : r->wanders;
}

static struct course course_for(const struct run *r, uint64_t seed)
{
    struct course x =
        r->service ? service_course(service_find(r->service, seed), seed)
        : r->redis ? redis_course(seed)
        : r->library ? library_course(seed)
        : r->large ? course_large(seed)
                   : course_wandering(seed, kind_for(r, seed));

    smaller_apply(&r->smaller, &x);
    return x;
}

static void on_failure(struct run *r, uint64_t seed, const struct attempt *a)
{
    struct course x = course_for(r, seed);
    static const char *const wanders[] = {
        [WANDER_SOME] = "", [WANDER_NODES] = " --moves",
        [WANDER_SLOTS] = " --slots", [WANDER_GROUPS] = " --regroup",
        [WANDER_TYPES] = " --types", [WANDER_ACROSS] = " --across",
        [WANDER_EVICT] = " --evict", [WANDER_ADDRESSES] = " --addresses",
        [WANDER_STREAMS] = " --streams", [WANDER_ARCHIVE] = " --archive",
        [WANDER_STANDBY] = " --standby", [WANDER_GROWTH] = " --grow",
    };
    const char *large = r->large     ? " --large"
                        : r->redis   ? " --redis"
                        : r->library ? " --library"
                                     : wanders[kind_for(r, seed)];
    char again[2048];

    smaller_command(&r->smaller, seed, again, sizeof again);
    printf("FAILED: %s\nagain:  tests/sim/run%s%s%s\n", a->text,
           r->service ? " --service " : "", r->service ? r->service : large,
           again);
    append_tally(r, a->text);
    if (r->shrink) {
        shrink(&x, &r->smaller, &r->attempt);
        smaller_command(&r->smaller, seed, again, sizeof again);
        printf("smaller: tests/sim/run%s%s\n", large, again);
    }
    fflush(stdout);
}

static bool enough(const struct run *r)
{
    if (r->hours > 0)
        return (double)r->ms >= r->hours * 3600e3;
    return r->done + r->n_flight >= (r->seeds ? r->seeds : 1);
}

static void start_some(struct run *r)
{
    while (r->n_flight < r->jobs && !enough(r)) {
        struct course x = course_for(r, r->next++);
        while (r->pause_file && !access(r->pause_file, F_OK))
            sleep(1);
        r->flight[(r->head + r->n_flight++) % ATTEMPTS_MAX] =
            attempt_start(&x, &r->attempt);
    }
}

/* In the order of seeds, whichever is ready first: the same output always. */
static bool end_one(struct run *r)
{
    struct attempt_running *at = &r->flight[r->head];
    struct attempt a = attempt_end(at);

    r->head = (r->head + 1) % ATTEMPTS_MAX;
    r->n_flight--;
    add(r, &a);
    if (r->hashes)
        printf("seed %" PRIu64 " hash %016" PRIx64 "\n", at->seed, a.hash);
    if (r->service) {
        struct course x = course_for(r, at->seed);
        service_print(&x, a.longest_ms);
    }
    if (a.failed)
        on_failure(r, at->seed, &a);
    else if (r->done % 100 == 0)
        append_tally(r, NULL);
    return !a.failed || r->keep_going;
}

/* Prints the table after a long run. Returns false if it fails the run. */
static bool report_coverage(const struct run *r)
{
    enum { LONG_RUN_SEEDS = 100 };
    unsigned empty;

    if (!r->must_cover &&
        (r->done < LONG_RUN_SEEDS || r->service || r->redis || r->library))
        return true;
    empty = coverage_print(&r->coverage);
    if (!empty || !r->must_cover || r->failed)
        return true;
    printf("FAILED: %u cells of the table are 0\n", empty);
    return false;
}

/* Prints the paths if they are required. Returns false if one is missing. */
static bool report_paths(const struct run *r)
{
    unsigned missing;

    if (!COUNTS_PATHS || !(r->must_take_paths || r->must_cover))
        return true;
    missing =
        coverage_print_paths(&r->coverage, r->redis ? IN_REDIS : IN_ACROSS);
    if (!missing || r->failed)
        return true;
    printf("FAILED: %u paths were not taken under faults\n", missing);
    return false;
}

int main(int argc, char **argv)
{
    struct run r = {.seed = (uint64_t)time(NULL) * 1000003u, .jobs = 1};
    bool covered;
    int option;

    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1)
        take(&r, option);
    if (optind < argc)
        bad_usage("unknown argument");
    check_options(&r);
    r.began = now_seconds();
    r.next = r.seed;
    for (start_some(&r); r.n_flight && end_one(&r);)
        start_some(&r);
    for (; r.n_flight; r.n_flight--)
        attempt_drop(&r.flight[r.head++ % ATTEMPTS_MAX]);
    print_tally(&r, stdout);
    append_tally(&r, NULL);
    smaller_release(&r.smaller);
    covered = report_coverage(&r);
    return !report_paths(&r) || !covered || r.failed;
}
