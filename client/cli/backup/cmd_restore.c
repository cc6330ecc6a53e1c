/* cmd_restore.c - the `restore` command: loads a backup into a new cluster. */
#include <argp.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/survey.h"
#include "client/cli/backup/backup_restore.h"
#include "client/cli/backup/backup_users.h"
#include "client/cli/progress.h"
#include "client/cli/report.h"
#include "proto/op/round.h"

enum { KEY_SKIP_UNLISTED = 300 };

struct restore_args {
    const char *path;
    bool skip_unlisted;
};

static const struct argp_option options[] = {
    {"skip-unlisted", KEY_SKIP_UNLISTED, NULL, 0,
     "Restore a backup whose manifest lacks some keyspaces, and skip their "
     "keys",
     0},
    {0},
};

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct restore_args *a = state->input;

    switch (key) {
    case KEY_SKIP_UNLISTED:
        a->skip_unlisted = true;
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num)
            argp_error(state, "expected only one directory");
        a->path = arg;
        return 0;
    case ARGP_KEY_END:
        if (!a->path)
            argp_error(state, "missing backup directory");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp argp = {
    options, take, "DIR",
    "Restore the backup in the directory DIR into a new cluster created with "
    "`coatcheck cluster init --for-restore`. The cluster can have any number "
    "of nodes and groups. It serves no clients until the restore is complete.\v"
    "The backup and its base backups are verified first. If any of them is "
    "damaged, the damage is reported and nothing is restored. Run the command "
    "again to continue an interrupted restore.",
    cli_common, NULL, NULL};

/* Returns the nonzero number that identifies the backup in the cluster map. */
static uint64_t number_of(const struct backup_chain *chain)
{
    return get_u64(chain->dirs[0].m.id) | 1;
}

/* Returns nonzero if the cluster cannot hold the whole backup. Earlier releases
 * allowed keyspaces to be created and dropped before a restore had finished,
 * which may have used up an ID that the backup needs. IDs are never reused, and
 * groups reject the records of a dropped keyspace. */
static int check_conflicts(struct cli *cli, const struct cluster_map *map,
                           const struct backup_manifest *m)
{
    if (m->access.size && m->access.data[0] == ACCESS_FORMAT_EXTENDED &&
        map->level < ACCESS_EXTENDED_LEVEL)
        return cli_error(cli, EXIT_REFUSED, "restore: refused: the backup's "
                         "users need feature level 7: run `coatcheck upgrade`");
    if (map->recovered)
        return cli_error(cli, EXIT_REFUSED, "restore: refused: this cluster "
                         "was recovered before its restore finished: create a "
                         "new cluster");
    for (unsigned i = 0; i < m->n_keyspaces; i++) {
        const struct map_keyspace *k = &m->keyspaces[i];
        const struct map_keyspace *has =
            map_keyspace_named(map, slice_str(k->name));
        if ((k->evict || k->counted_late) && map->level < LEVEL_OF_EVICTION)
            return cli_error(cli, EXIT_REFUSED, "restore: refused: the "
                             "backup's keyspace '%s' needs feature level 6: "
                             "run `coatcheck upgrade`", k->name);
        if (k->stream_ms && map->level < LEVEL_OF_CHANGE_STREAMS)
            return cli_error(cli, EXIT_REFUSED, "restore: refused: the "
                             "backup's keyspace '%s' needs feature level 7: "
                             "run `coatcheck upgrade`", k->name);
        if (has ? has->id != k->id : map_keyspace_given(map, k->id))
            return cli_error(cli, EXIT_REFUSED, "restore: refused: this "
                             "cluster has or had a keyspace that conflicts "
                             "with the backup's '%s': create a new cluster",
                             k->name);
    }
    return 0;
}

static void warn_of_level(struct cli *cli, const struct cluster_map *map,
                          const struct backup_manifest *m)
{
    for (unsigned i = 0; i < m->n_keyspaces; i++)
        if (m->keyspaces[i].atomic && map->level < LEVEL_OF_ATOMIC_KEYSPACES)
            fprintf(cli->err, "coatcheck: restore: keyspace %s: it is atomic "
                    "in the backup, but per-key in this cluster, which is "
                    "below feature level 6\n", m->keyspaces[i].name);
}

/* Warns if a group's clock in the backup is far ahead of the cluster's, which
 * makes keys expire early. All restored groups start at the latest clock in the
 * backup, since any of them may get keys that had already expired by that
 * clock. */
static void warn_of_clocks(struct cli *cli, const struct backup_manifest *m,
                           uint64_t now_ms)
{
    for (unsigned i = 0; now_ms && i < m->n_groups; i++)
        if (m->groups[i].clock > now_ms + GROUP_SKEW_MAX_MS)
            fprintf(cli->err, "coatcheck: restore: warning: the clock of group "
                    "%u in the backup is %lu s ahead of this cluster; all "
                    "restored keys that expire within that time are lost: "
                    "prefer an earlier backup, or `dump` and `load`\n",
                    m->groups[i].group,
                    (unsigned long)((m->groups[i].clock - now_ms) / 1000));
}

/* Checks that the cluster is waiting for a restore. Returns CHANGED_ALREADY if
 * this backup has already been restored. */
static int check_cluster(struct cli *cli, struct backup_restore *g)
{
    struct survey s;
    int code = survey_map(cli, &s);

    if (!code && !s.map)
        code = cli_fail(cli, "restore", COAT_NOT_INITIALISED, "");
    else if (!code && !s.map->restoring && s.map->backup == number_of(g->chain))
        code = CHANGED_ALREADY;
    else if (!code && !s.map->restoring)
        code = cli_error(cli, EXIT_REFUSED, "restore: refused: this cluster is "
                         "in use; restore into a new one, created with "
                         "`coatcheck cluster init --for-restore`");
    else if (!code)
        code = check_conflicts(cli, s.map, &g->chain->dirs[0].m);
    if (!code)
        warn_of_level(cli, s.map, &g->chain->dirs[0].m);
    g->clock_ms = code ? 0 : s.clock_ms;
    warn_of_clocks(cli, &g->chain->dirs[0].m, g->clock_ms);
    survey_release(&s);
    return code;
}

/* ---- verification ---- */

struct checking {
    struct cli *cli;
    struct progress progress;
    uint64_t whole;
};

static void on_progress(uint64_t chunks, const char *damage, void *user)
{
    struct checking *c = user;

    if (damage)
        (void)cli_error(c->cli, EXIT_REFUSED, "restore: %s", damage);
    progress_at(&c->progress, chunks, chunks, c->whole);
}

static int check(struct cli *cli, struct backup_chain *chain)
{
    struct checking c = {.cli = cli, .whole = backup_chain_chunks(chain)};
    unsigned damaged;

    progress_begin(&c.progress, cli->err, cli->err_is_terminal, "chunks read");
    damaged = backup_chain_check(chain, on_progress, &c);
    progress_clear(&c.progress);
    if (!damaged && !backup_chain_fits(chain))
        return cli_error(cli, EXIT_REFUSED, "restore: nothing was restored: %s",
                         chain->why);
    return damaged ? cli_error(cli, EXIT_REFUSED, "restore: nothing was "
                               "restored: %u chunk%s of the backup %s damaged",
                               damaged, damaged == 1 ? "" : "s",
                               damaged == 1 ? "is" : "are")
                   : 0;
}

/* ---- the map ---- */

/* Records the backup in the map, so that the cluster accepts no other
 * backup. */
static int announce(struct cli *cli, const struct backup_chain *chain)
{
    struct change_map c = {.what = "restore",
                           .change = {.kind = MAP_RESTORE_BEGIN,
                                      .value = number_of(chain)}};

    return change_map(cli, &c);
}

static int restore_keyspaces(struct cli *cli, const struct backup_manifest *m)
{
    struct change_map c = {.what = "restore",
                           .change = {.kind = MAP_RESTORE_KEYSPACE}};
    int code = 0;

    for (unsigned i = 0; i < m->n_keyspaces && !code; i++) {
        c.change.keyspace = m->keyspaces[i];
        code = change_map(cli, &c);
    }
    return code;
}

static int restore_notify(struct cli *cli, const struct backup_manifest *m)
{
    struct change_map c = {.what = "restore",
                           .change = {.kind = MAP_NOTIFY, .value = m->notify}};

    return m->notify ? change_map(cli, &c) : 0;
}

/* Skips the change if the cluster is already open to clients: an earlier
 * attempt may have succeeded although its reply was lost. */
static int unless_open(const struct cluster_map *map,
                       struct map_change *c UNUSED, void *user UNUSED)
{
    return map->restoring ? 0 : CHANGED_ALREADY;
}

/* Opens the cluster to clients. */
static int start_serving(struct cli *cli, const struct backup_manifest *m)
{
    struct change_map c = {.what = "restore",
                           .plan = unless_open,
                           .change = {.kind = MAP_RESTORED,
                                      .value = m->next_keyspace,
                                      .replica = m->next_together}};
    int code =
        m->access.size ? backup_users_restore(cli, m) : change_map(cli, &c);

    return code == CHANGED_ALREADY ? 0 : code;
}

static void print_done(struct cli *cli, const struct backup_restore *g)
{
    json_t *j;

    if (cli->output != OUTPUT_JSON) {
        fprintf(cli->out, "%" PRIu64 " keys restored into %u group%s; the "
                "cluster is serving\n", g->keys, g->groups,
                g->groups == 1 ? "" : "s");
        return;
    }
    j = json_object();
    json_object_set_new(j, "keys", json_u64(g->keys));
    json_object_set_new(j, "groups", json_integer(g->groups));
    json_object_set_new(j, "keyspaces",
                        json_integer(g->chain->dirs[0].m.n_keyspaces));
    json_object_set_new(j, "resumed", json_boolean(g->resumed));
    json_print(j, cli->out);
}

static void print_unchanged(struct cli *cli)
{
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{sb}", "changed", false), cli->out);
    else
        fputs("this backup has already been restored into the cluster; nothing "
              "was changed\n",
              cli->out);
}

int cmd_restore(struct cli *cli, int argc, char **argv)
{
    struct backup_chain chain;
    struct backup_restore g = {.cli = cli, .chain = &chain};
    struct restore_args a = {0};
    struct stat st;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    if (cli->keyspace)
        return cli_error(cli, EXIT_USAGE, "restore: -k does not apply: a "
                         "backup contains all keyspaces; use load to import "
                         "one");
    if (!stat(a.path, &st) && S_ISREG(st.st_mode))
        return cli_error(cli, EXIT_REFUSED, "restore: %s is a file, but a "
                         "backup is a directory: use `coatcheck load` for an "
                         "RDB file or a dump, and unpack an archive first",
                         a.path);
    code = backup_chain_open(&chain, a.path)
               ? check_cluster(cli, &g)
               : cli_error(cli, EXIT_REFUSED, "restore: %s", chain.why);
    if (!code)
        code = check(cli, &chain);
    if (!code)
        code = backup_restore_unlisted(cli, "restore", &chain, a.skip_unlisted);
    if (!code)
        code = announce(cli, &chain);
    if (!code)
        code = restore_keyspaces(cli, &chain.dirs[0].m);
    if (!code)
        code = restore_notify(cli, &chain.dirs[0].m);
    if (!code)
        code = backup_restore_run(&g);
    if (!code)
        code = start_serving(cli, &chain.dirs[0].m);
    if (!code)
        print_done(cli, &g);
    if (code == CHANGED_ALREADY)
        print_unchanged(cli);
    backup_chain_close(&chain);
    return code == CHANGED_ALREADY ? 0 : code;
}
