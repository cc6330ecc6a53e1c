/* rescue.c - see rescue.h. */
#include "client/cli/rescue/rescue.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/archive/moment.h"
#include "client/cli/backup/backup_dir.h"
#include "client/cli/dump/transfer.h"
#include "client/cli/rescue/grants.h"
#include "client/cli/rescue/target.h"
#include "client/cli/rescue/temp_node.h"

#define RESUME_ADVICE "run the same command within a day to continue, or delete"

/* Saved in the workspace, which only this release on this machine reads. */
struct state {
    enum { STEP_EXTRACT, STEP_PREPARE, STEP_LOAD } step;
    /* Of the source; set before the temporary node gets any data. */
    uint64_t clock_ms, time_ms;
    bool same_cluster;
    /* From STEP_PREPARE on. */
    uint64_t dumped;
    unsigned steps; /* that the dumped keys need; see value_limit.h */
    struct rescue_result result;
    struct map_keyspace source;
    /* In STEP_LOAD. */
    uint32_t target_id;
};

struct rescue {
    struct cli *cli; /* its keyspace is the target */
    const struct rescue_options *options;
    struct workspace workspace;
    struct target target;
    struct state state;
    bool partly_extracted; /* the temporary node's data is worth keeping */
};

/* ---- the workspace ---- */

static char interrupt_message[PATH_MAX];

static void on_interrupt(int number)
{
    ssize_t ignored UNUSED =
        write(STDERR_FILENO, interrupt_message, strlen(interrupt_message));

    signal(number, SIG_DFL);
    raise(number);
}

static void handle_interrupts(sighandler_t handler)
{
    static const int signals[] = {SIGINT, SIGTERM};

    for (size_t i = 0; i < ARRAY_LEN(signals); i++)
        if (signal(signals[i], handler) == SIG_IGN)
            signal(signals[i], SIG_IGN);
}

/* Tells apart backups that had the same path. Appends nothing for an archive,
 * or after an error, which the restore then reports. */
static void append_backup_id(const char *location, struct buf *out)
{
    struct backup_dir dir = {0};

    if (backup_dir_open(&dir, location))
        buf_append(out, dir.m.id, ID_BYTES);
    backup_dir_close(&dir);
}

static int open_workspace(struct rescue *r)
{
    const struct restore_options *o = &r->options->source;
    char *path = realpath(o->location, NULL);
    const char *words[] = {COAT_VERSION, path ? path : o->location, o->at,
                           o->timeline, o->only, r->options->into};
    struct buf command = {0};
    int code;

    buf_append(&command, r->target.cluster, ID_BYTES);
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        const char *word = words[i] ? words[i] : "";
        buf_append(&command, word, strlen(word) + 1);
    }
    if (!o->at)
        append_backup_id(o->location, &command);
    code = workspace_open(&r->workspace, r->cli, buf_slice(&command));
    buf_release(&command);
    free(path);
    return code;
}

static int save(struct rescue *r)
{
    return workspace_save(&r->workspace, &r->state, sizeof r->state)
               ? 0
               : workspace_report_unwritten(r->cli);
}

/* ---- from the source to a dump ---- */

static int write_dump(struct rescue *r, struct cli node)
{
    struct target source;
    int code;

    node.keyspace = r->options->source.only;
    code = target_inspect(&node, &source);
    if (code)
        return code;
    if (!source.has_keys)
        return cli_error(r->cli, EXIT_NOT_FOUND, "restore: keyspace %s was "
                         "empty at that time: choose another time or backup",
                         node.keyspace);
    r->state.source = source.keyspace;
    fputs("step 2 of 3: exporting its keys\n", r->cli->err);
    node.out = fopen(workspace_path(&r->workspace, WRITE_BACK_DUMP).text, "we");
    if (!node.out)
        return workspace_report_unwritten(r->cli);
    code = dump_keyspace(&node, &r->state.dumped, &r->state.steps);
    errno = ENOSPC; /* ferror() does not keep the cause */
    if (fflush(node.out) || ferror(node.out) || fsync(fileno(node.out)))
        code = workspace_report_unwritten(r->cli);
    fclose(node.out);
    return code;
}

static int on_origin(const struct restore_origin *origin, void *user)
{
    struct rescue *r = user;
    struct state *s = &r->state;
    const int code = grants_save(r->cli, &r->workspace, origin->access);

    s->clock_ms = origin->clock_ms;
    s->time_ms = MAX_OF(origin->time_ms, origin->clock_ms);
    s->same_cluster = !memcmp(origin->cluster, r->target.cluster, ID_BYTES);
    return code ? code : save(r);
}

static int extract(struct rescue *r)
{
    struct restore_options source = r->options->source;
    struct rescue_result *result = &r->state.result;
    const bool repeated =
        !access(workspace_path(&r->workspace, TEMP_NODE_DATA).text, F_OK);
    struct temp_node node;
    int code;

    fprintf(r->cli->err, "step 1 of 3: restoring keyspace %s into a temporary "
            "node in %s\n", r->options->source.only, r->workspace.path);
    code = temp_node_start(&node, r->cli, &r->workspace);
    if (!code) {
        source.on_origin = on_origin;
        source.user = r;
        source.temporary = true;
        code = restore_run(&node.cli, &source, &result->source);
        r->partly_extracted = code && (repeated || result->source.began);
    }
    if (!code)
        code = write_dump(r, node.cli);
    temp_node_stop(&node, code != 0);
    if (code)
        return code;
    result->resumed = result->source.resumed || result->source.unchanged;
    r->state.step = STEP_PREPARE;
    return save(r);
}

/* ---- from the dump to the cluster ---- */

static int check_target(struct rescue *r)
{
    if (!r->target.has_keys || r->options->overwrite)
        return 0;
    return cli_error(r->cli, EXIT_REFUSED, "restore: keyspace %s has keys: "
                     "choose a new name for --into, or add --overwrite to "
                     "replace the keys that have the same names",
                     r->options->into);
}

/* Checks the target again, because the extraction may have taken long. */
static int prepare(struct rescue *r)
{
    int code = target_inspect(r->cli, &r->target);

    if (!code && r->target.steps < r->state.steps)
        return cli_error(r->cli, EXIT_REFUSED, "restore: nothing was restored: "
                         "the largest value or element needs `coatcheck "
                         "value-limit %uM`",
                         (r->state.steps + 1) * (VALUE_BYTES_MAX >> 20));
    if (!code && !r->target.exists) {
        r->state.result.created = true;
        code = save(r);
        if (!code)
            code = target_create(r->cli, &r->target, &r->state.source);
    }
    if (!code)
        code = check_target(r);
    if (code)
        return code;
    r->state.target_id = r->target.keyspace.id;
    r->state.step = STEP_LOAD;
    return save(r);
}

/* Writes every key, also those that an earlier run has written: they may have
 * been destroyed again. */
static int load(struct rescue *r)
{
    struct state *s = &r->state;
    const uint64_t ms = s->result.source.time_ms;
    const struct load_step step = {
        .has_ttl = r->target.keyspace.default_ttl_ms != 0,
        .clock_ms = s->clock_ms,
        .ttl_from_ms = r->options->remaining_ttl ? s->time_ms : 0};
    int code;

    fprintf(r->cli->err, "step 3 of 3: writing %" PRIu64 " keys%s%s to "
            "keyspace %s\n", s->dumped, ms ? " of " : "",
            ms ? moment_format(ms).text : "", r->options->into);
    code = write_back(r->cli, &r->workspace, step, &s->result.counts);
    if (!code && s->result.created)
        code = target_configure(r->cli, &s->source);
    if (code)
        return code;
    s->result.complete = true;
    if (!strcmp(r->options->into, r->options->source.only) &&
        !(s->same_cluster && s->source.id == s->target_id))
        s->result.grants = grants_missing(r->cli, &r->workspace,
                                          s->same_cluster, s->source.id,
                                          s->target_id);
    return s->result.counts.failed ? EXIT_REFUSED : 0;
}

/* Checks the target again if it was emptied or replaced since the last run. */
static int resume(struct rescue *r)
{
    struct state *s = &r->state;
    const bool same = r->target.exists && r->target.keyspace.id == s->target_id;

    fputs("resuming an earlier run of this command\n", r->cli->err);
    s->result.resumed = true;
    if (s->step == STEP_LOAD && !(same && r->target.has_keys)) {
        s->step = STEP_PREPARE;
        s->result.created &= same;
    }
    /* No application uses a keyspace that was created under a new name. */
    if (s->step != STEP_LOAD || r->options->overwrite ||
        (s->result.created &&
         strcmp(r->options->into, r->options->source.only) != 0))
        return 0;
    return cli_error(r->cli, EXIT_REFUSED, "restore: clients may have written "
                     "to keyspace %s since then: add --overwrite to continue",
                     r->options->into);
}

static int run_steps(struct rescue *r)
{
    int code = 0;

    workspace_load(&r->workspace, &r->state, sizeof r->state);
    if (r->state.step != STEP_EXTRACT)
        code = resume(r);
    else if (!(code = check_target(r)))
        code = extract(r);
    if (!r->partly_extracted)
        workspace_delete(&r->workspace, TEMP_NODE_DATA);
    if (!code && r->state.step == STEP_PREPARE)
        code = prepare(r);
    return code ? code : load(r);
}

int rescue_run(struct cli *cli, const struct rescue_options *o,
               struct rescue_result *out)
{
    struct rescue r = {.cli = cli, .options = o};
    bool resumable;
    int code;

    *out = (struct rescue_result){0};
    cli->keyspace = o->into;
    code = target_inspect(cli, &r.target);
    if (!code)
        code = open_workspace(&r);
    if (code)
        return code;
    snprintf(interrupt_message, sizeof interrupt_message,
             "\ncoatcheck: restore: interrupted: " RESUME_ADVICE " %s\n",
             r.workspace.path);
    handle_interrupts(on_interrupt);
    code = run_steps(&r);
    handle_interrupts(SIG_DFL);
    resumable = r.state.step != STEP_EXTRACT || r.partly_extracted;
    if (code && !resumable)
        (void)cli_error(cli, code, "restore: the cluster was not changed");
    else if (code)
        (void)cli_error(cli, code, "restore: not finished: " RESUME_ADVICE
                        " %s", r.workspace.path);
    workspace_close(&r.workspace, code && resumable);
    *out = r.state.result;
    return code;
}

/* ---- dump --backup ---- */

static int on_clock(const struct restore_origin *origin, void *clock_ms)
{
    *(uint64_t *)clock_ms = origin->clock_ms;
    return 0;
}

int rescue_read(struct cli *cli, const struct restore_options *source,
                rescue_reader *read, void *user)
{
    const uint64_t unique[] = {(uint64_t)getpid(), (uint64_t)time(NULL)};
    struct restore_options o = *source;
    struct restore_result result;
    struct workspace workspace;
    struct temp_node node;
    uint64_t clock_ms = 0;
    int code = workspace_open(&workspace, cli, slice_of(unique, sizeof unique));

    if (code)
        return code;
    snprintf(interrupt_message, sizeof interrupt_message,
             "\ncoatcheck: dump: interrupted: delete %s\n", workspace.path);
    handle_interrupts(on_interrupt);
    fprintf(cli->err, "restoring into a temporary node in %s\n",
            workspace.path);
    o.temporary = true;
    o.on_origin = on_clock;
    o.user = &clock_ms;
    code = temp_node_start(&node, cli, &workspace);
    if (!code)
        code = restore_run(&node.cli, &o, &result);
    node.cli.keyspace = cli->keyspace;
    if (!code)
        code = read(&node.cli, MAX_OF(clock_ms, (uint64_t)time(NULL) * 1000),
                    user);
    temp_node_stop(&node, code != 0);
    workspace_close(&workspace, false);
    handle_interrupts(SIG_DFL);
    return code;
}
