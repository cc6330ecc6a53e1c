/* matrix.c - runs the cells of the load matrix, each in a copy of one cluster.
 *
 *     sim_matrix           one cell of each row
 *     sim_matrix PATTERN   all cells whose names match, with their figures */
#include "tests/sim/matrix/matrix.h"

#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/core/request/routes.h"
#include "node/front/redis/commands/command.h"
#include "proto/base/log.h"

/* A cell's name is "PORT FORM SHAPE ROW". It must fail exactly the checks of
 * the entries that match it. */
static const struct {
    const char *cells;
    unsigned checks;
    const char *cause;
} gaps[] = {
    {"^native .* scan$", UNDRIVEN,
     "its cursors are the Redis frontend's, which these nodes lack"},
};

/* Rows that have no cell. */
static const struct {
    const char *rows, *reason;
} left_out[] = {
    {"^(CALL|LOOK|EXEC|EVAL|AWAIT|LOCK|COMMIT)$", "the commands use them"},
    {"^coat.(changes|scan)$", "they send WATCH and SCAN"},
    {"^(PART|JOIN|DOWNLOAD)$", "they need values of megabytes"},
    {"^(LEAVE|RESOLVE|NODE_UPDATE)$", "they follow a close, fault or restart"},
    {"^(KEYSPACE|MAP|PLAN|ACCESS|ACCESS_READ|BACKUP|RESTORE|ARCHIVE)$",
     "only an operator or an agent sends them, a few at a time"},
    {"^(restore|restore-asking|bf.loadchunk|xgroup.import)$",
     "their arguments are binary"},
};

static const struct {
    const char *name;
    enum host_port port;
    enum form form;
} ways[] = {
    {"ordinary plain", PORT_ORDINARY, PLAIN},
    {"ordinary multi", PORT_ORDINARY, IN_MULTI},
    {"ordinary script", PORT_ORDINARY, IN_SCRIPT},
    {"ordinary across", PORT_ORDINARY, ACROSS},
    {"cluster plain", PORT_CLUSTER, PLAIN},
    {"cluster multi", PORT_CLUSTER, IN_MULTI},
    {"cluster script", PORT_CLUSTER, IN_SCRIPT},
    {"native plain", PORT_NATIVE, PLAIN},
    {"native script", PORT_NATIVE, IN_SCRIPT},
    {"native across", PORT_NATIVE, ACROSS},
};

static const char *pattern;
static bool native;
static unsigned cells, failures;

static bool matches(const char *expression, const char *text)
{
    regex_t r;
    bool found;

    if (regcomp(&r, expression, REG_EXTENDED | REG_NOSUB))
        app_fail("%s is no regular expression", expression);
    found = !regexec(&r, text, 0, NULL, 0);
    regfree(&r);
    return found;
}

/* Returns true if the child succeeds. */
static bool in_child(bool (*run)(const struct cell *c), const struct cell *c)
{
    pid_t child;
    int status;

    fflush(NULL);
    child = fork();
    if (!child) {
        status = !run(c);
        fflush(NULL);
        _exit(status);
    }
    return child > 0 && waitpid(child, &status, 0) == child && !status;
}

static bool judge(const struct cell *c)
{
    static const char *const checks[] = {"UNDRIVEN", "TURN", "WAIT",
                                         "ERRORS",   "WORK", "MEMORY"};
    char figures[400];
    const unsigned failed = cell_run(c, figures, sizeof figures);
    unsigned known = 0;

    for (size_t i = 0; i < ARRAY_LEN(gaps); i++)
        known |= matches(gaps[i].cells, c->name) ? gaps[i].checks : 0;
    if (!pattern && failed == known)
        return true;
    printf("%s:", c->name);
    for (unsigned i = 0; i < ARRAY_LEN(checks); i++)
        if ((failed | known) >> i & 1)
            printf(" %s%s", checks[i],
                   !(failed >> i & 1) ? " (no longer a gap)"
                   : known >> i & 1   ? " (a known gap)"
                                      : "");
    printf(" %s\n", figures);
    return failed == known;
}

static bool has_way(const struct cell *c)
{
    if (!c->doc)
        return c->port == PORT_NATIVE &&
               (c->form == PLAIN ||
                (c->form == ACROSS && c->op == OP_TRANSACT));
    return c->port != PORT_NATIVE || c->form != PLAIN ||
           call_kind_named(slice_of(c->doc->name, strcspn(c->doc->name, "|")));
}

static void run_row(struct cell c, const char *row)
{
    struct cell all[2 * ARRAY_LEN(ways)];
    unsigned n = 0, sample = 0;

    for (size_t i = 0; i < ARRAY_LEN(left_out); i++)
        if (matches(left_out[i].rows, row))
            return;
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        c.port = ways[i / 2].port;
        c.form = ways[i / 2].form;
        c.herd = i % 2;
        snprintf(c.name, sizeof c.name, "%s %s %s", ways[i / 2].name,
                 c.herd ? "herd" : "pipeline", row);
        if (has_way(&c))
            all[n++] = c;
    }
    for (const char *at = row; *at; at++) /* a new row moves no other sample */
        sample = 31 * sample + (unsigned)*at;
    for (unsigned i = 0; i < n; i++) {
        if ((all[i].port == PORT_NATIVE) != native ||
            !(pattern ? matches(pattern, all[i].name) : i == sample % n))
            continue;
        cells++;
        if (in_child(judge, &all[i]))
            continue;
        printf("FAILED: sim_matrix '^%s$'\n", all[i].name);
        failures++;
    }
}

/* The frontend's own commands take no simulated time, unless they read keys.
 * tests/system/capacity/test_load_matrix.py has them all. */
static void run_commands(void)
{
    const struct command_doc *const end = command_docs + command_docs_count;
    const struct redis_command *what = NULL;
    const char *group = NULL;

    for (const struct command_doc *d = command_docs; d < end; d++) {
        if (d->group) {
            what = redis_command_find(slice_str(d->name));
            group = d->group;
        }
        if (d->group && d + 1 < end && !d[1].group)
            continue; /* its subcommands follow */
        if (what && (what->call || what->flags & REDIS_READONLY))
            run_row((struct cell){.doc = d, .group = group,
                                  .scans = !what->call}, d->name);
    }
}

static void run_operations(void)
{
    for (enum op op = 1; op < OP_NEXT; op++) {
        const struct route *r = route_of(op);
        if (operation_is(op, KIND_CLIENT) || r->check || r->locate ||
            r->serve || r->traits)
            run_row((struct cell){.op = op, .scans = op == OP_SCAN},
                    operation_kind(op)->name);
    }
}

static void drop_line(enum log_level level UNUSED, const char *line UNUSED)
{
}

static bool run_frontend(const struct cell *none UNUSED)
{
    cell_prepare(native);
    run_commands();
    run_operations();
    printf("%s frontend: %u cells, %u failed\n", native ? "native" : "Redis",
           cells, failures);
    return !failures;
}

int main(int argc, char **argv)
{
    bool passed;

    pattern = argc > 1 ? argv[1] : NULL;
    log_set(drop_line, LOG_LEVEL_INFO);
    redis_table_init();
    passed = in_child(run_frontend, NULL);
    native = true;
    return !(in_child(run_frontend, NULL) && passed);
}
