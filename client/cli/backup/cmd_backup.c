/* cmd_backup.c - the `backup` command: saves all keys, settings and sessions to
 * a folder, or verifies such a folder. */
#include "client/cli/backup/cmd_backup.h"

#include <argp.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/current_map.h"
#include "client/cli/admin/survey.h"
#include "client/cli/backup/backup_chain.h"
#include "client/cli/backup/backup_create.h"
#include "client/cli/backup/backup_restore.h"
#include "client/cli/backup/backup_series.h"
#include "client/cli/backup/backup_users.h"
#include "client/cli/options.h"
#include "client/cli/report.h"

/* Limits the wait for the map, during which the groups' pinned read views get
 * no keepalive. */
enum { CONFIRM_MS_MAX = 15000 };
enum { BARRIER_MS_MIN = 20000 };

struct backup_args {
    const char *path, *base;
    bool verify, consistent, no_consistent;
    bool for_archive; /* neither printed nor counted as the latest backup */
    uint64_t rate, keep;
    uint64_t *level; /* if `for_archive`, gets the manifest's */
};

static const struct option_row rows[] = {
    {"base", "OLD", OPTION_TEXT(backup_args, base),
     "Make an incremental backup of the values written since the backup in "
     "OLD; a restore needs both"},
    {"consistent", NULL, OPTION_FLAG(backup_args, consistent),
     "Fail if the groups cannot be captured at one point in time (the "
     "default)"},
    {"no-consistent", NULL, OPTION_FLAG(backup_args, no_consistent),
     "Capture each group at its own point in time. Writes do not pause, but "
     "the backup may contain half of a transaction across groups"},
    {"keep", "N", OPTION_NUMBER(backup_args, keep, parse_u64, 1, UINT64_MAX),
     "Write the backup to a subdirectory of DIR that is named by the time, "
     "verify it, and delete all but the newest N such backups and the newest "
     "consistent one",
     .error = "--keep must be at least 1, not '%.50s'"},
    {"rate", "SIZE",
     OPTION_NUMBER(backup_args, rate, parse_size, 1024, UINT64_MAX),
     "Read at most SIZE bytes per second, such as 20M (default: no limit)",
     .error = "--rate must be a size of at least 1K, such as 20M, not '%.50s'"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct backup_args *a = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (state->arg_num > 1 || (state->arg_num && strcmp(a->path, "verify")))
            argp_error(state, "expected only one directory");
        a->verify = state->arg_num;
        a->path = arg;
        return 0;
    case ARGP_KEY_END:
        if (!a->path || (!a->verify && !strcmp(a->path, "verify")))
            argp_error(state, "missing backup directory");
        if (a->keep && a->base)
            argp_error(state, "--keep takes full backups: leave out --base");
        if (a->consistent && a->no_consistent)
            argp_error(state, "give either --consistent or --no-consistent");
        if (a->verify && (a->base || a->consistent || a->no_consistent ||
                          a->rate || a->keep))
            argp_error(state, "verify takes only a directory");
        return 0;
    default:
        return options_take(rows, a, key, arg, state);
    }
}

static const struct argp argp = {
    options, take, "DIR\nverify DIR",
    "Back up the whole cluster into the new directory DIR. The backup can be "
    "restored into a cluster of any size. `verify` reads a backup and reports "
    "any damage. DIR and OLD can also be on an rclone remote: REMOTE:PATH.\v"
    "All groups are captured at one point in time, which pauses writes "
    "briefly. "
    "A backup contains all keyspaces with their settings, all keys with "
    "deadlines and versions, fencing tokens, the sessions that let clients "
    "retry writes safely, loaded scripts, function libraries, "
    "notify-keyspace-events, value-limit, follow-clients, the size of "
    "automatic groups, and the users with the hashes of their secrets. "
    "Only the owner of DIR can read it. The backup is complete once the file "
    "`manifest` exists, which is written last.",
    cli_common, NULL, NULL};

/* ---- creating a backup ---- */

static uint64_t wall_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* A backup that is being made. */
struct new_backup {
    struct backup_create take;
    /* All nodes of the last map, in the format of -e, in case the user's
     * endpoints fail. */
    struct buf nodes;
    struct cluster_map *map; /* the last map fetched */
    bool confirmed;          /* the meta group confirmed `map` as current */
    bool for_archive;
};

/* Stores the nodes' addresses. Returns true if they have changed. */
static bool note_nodes(struct buf *nodes, const struct survey *s)
{
    struct buf text = {0};
    bool other;

    survey_addresses(s, CLI_NODES_MAX, &text);
    buf_u8(&text, 0);
    other = !slice_equal(buf_slice(&text), buf_slice(nodes));
    buf_release(nodes);
    *nodes = text;
    return other;
}

/* Returns the CLI settings with all nodes as endpoints; borrows k->nodes. If
 * the endpoint is an admin socket, it stays the only one, because the rights
 * that it grants do not extend to other nodes. */
static struct cli to_all(const struct new_backup *k)
{
    struct cli all = *k->take.cli;

    if (strncmp(all.endpoints, "unix:/", 6) != 0)
        all.endpoints = (const char *)k->nodes.data;
    return all;
}

static int ask_map(struct cli *cli, struct survey *s)
{
    int code = survey_map(cli, s);

    return code || s->map ? code
                          : cli_fail(cli, "backup", COAT_NOT_INITIALISED, "");
}

/* Fetches the newest map among the nodes that reply promptly. */
static int newest_map(struct new_backup *k, struct survey *s)
{
    struct cli all = to_all(k);
    int code = ask_map(&all, s);

    if (code || !note_nodes(&k->nodes, s))
        return code;
    survey_release(s);
    all = to_all(k);
    return ask_map(&all, s);
}

/* Sets k->map to a map that the meta group confirms as current, because a
 * node's copy may lack the latest keyspace. If that group has no leader, uses
 * the newest available map, which check_list() validates against the
 * records. */
static int renew_map(struct new_backup *k)
{
    struct cli *cli = k->take.cli;
    struct survey s;
    int code = newest_map(k, &s);

    if (!code) {
        map_free(k->map);
        k->map = current_map(cli, s.map,
                             MIN_OF(cli->timeout, (unsigned)CONFIRM_MS_MAX));
        k->confirmed = k->map;
        if (!k->map)
            k->map = map_copy(s.map);
    }
    survey_release(&s);
    return code;
}

static int keep_users(struct new_backup *k)
{
    struct cli all = to_all(k);

    return backup_users_save(&all, &k->take.dir->m);
}

static bool has_all_listed(const struct cluster_map *map,
                           const struct backup_manifest *m)
{
    for (unsigned i = 0; i < m->n_keyspaces; i++) {
        const struct map_keyspace *k =
            map_keyspace_find(map, m->keyspaces[i].id);
        if (!k || k->state != KEYSPACE_ACTIVE)
            return false;
    }
    return true;
}

/* Lists the keyspaces in the manifest, just after the groups have pinned their
 * read views. The map then has every keyspace in the read views, and each
 * active keyspace is complete in them. All groups share one list, so they must
 * restart if a keyspace was dropped between their read views. */
static int keep_keyspaces(struct backup_create *t, bool partly)
{
    struct new_backup *k = CONTAINER_OF(t, struct new_backup, take);
    struct backup_manifest *m = &t->dir->m;
    struct cli *cli = t->cli;
    int code = renew_map(k);

    if (!code && k->map->access_epoch) {
        /* Fetch the map again after the users, so that it knows every keyspace
         * ID in their access rules. A restored cluster could otherwise give
         * such an ID to a new keyspace. */
        code = keep_users(k);
        if (!code)
            code = renew_map(k);
    }
    if (!code && memcmp(m->cluster, k->map->cluster, ID_BYTES) != 0)
        code = cli_error(cli, EXIT_REFUSED, "backup: a different cluster now "
                         "answers at %s: check the endpoints, and run the "
                         "backup again", to_all(k).endpoints);
    if (!code && m->recovered != k->map->recovered)
        code = cli_error(cli, EXIT_REFUSED, "backup: groups were recovered "
                         "during the backup: run it again");
    if (!code && t->consistent && !k->confirmed &&
        current_map_is_supported(k->map))
        code = cli_error(cli, EXIT_UNAVAILABLE, "backup: no backup was made: "
                         "the meta group did not confirm the list of "
                         "keyspaces: see `coatcheck status`, or add "
                         "--no-consistent for a backup that has all keys, but "
                         "may lack the latest keyspace changes");
    if (!code && partly && !has_all_listed(k->map, m))
        code = BACKUP_CREATE_AGAIN;
    if (!code) {
        m->next_keyspace = k->map->next_keyspace;
        m->next_together = k->map->next_together;
        m->notify = k->map->notify;
        /* A base leaves them to the archive's catalogs. */
        m->policies = k->for_archive ? 0 : backup_policies_encode(k->map);
        m->keyspaces = xrealloc(m->keyspaces,
                                k->map->n_keyspaces * sizeof *m->keyspaces);
        m->n_keyspaces = 0;
        for (unsigned i = 0; i < k->map->n_keyspaces; i++)
            if (k->map->keyspaces[i].state == KEYSPACE_ACTIVE)
                m->keyspaces[m->n_keyspaces++] = k->map->keyspaces[i];
    }
    return code;
}

/* Checks that the manifest lists the keyspace of every record read. With a map
 * that the meta group confirmed, only keyspaces lost in a recovery can be
 * missing, and that is accepted. */
static int check_list(const struct new_backup *k)
{
    const struct backup_create *t = &k->take;
    const struct backup_manifest *m = &t->dir->m;

    if (!(k->confirmed && m->recovered) &&
        (backup_is_unlisted(m, t->last_keyspace) ||
         backup_is_unlisted(m, t->last_together)))
        return cli_error(t->cli, EXIT_UNAVAILABLE, "backup: some keys belong "
                         "to a keyspace that the reachable nodes do not know "
                         "yet: see `coatcheck status`, and run the backup "
                         "again");
    if (!k->confirmed)
        fputs("coatcheck: backup: the meta group did not confirm the list of "
              "keyspaces: all keys are in the backup, but the latest keyspace "
              "changes may not be\n", t->cli->err);
    return 0;
}

static int begin(struct new_backup *k, struct backup_manifest *m)
{
    struct survey s;
    int code = ask_map(k->take.cli, &s);

    if (!code) {
        (void)note_nodes(&k->nodes, &s);
        memcpy(m->cluster, s.map->cluster, ID_BYTES);
        m->recovered = s.map->recovered;
        m->created_ms = wall_ms();
        if (getrandom(m->id, ID_BYTES, 0) != ID_BYTES)
            abort(); /* a request this small is never cut short */
    }
    survey_release(&s);
    return code;
}

/* Opens the bases, reading only their manifests, and refuses a chain that could
 * not be restored. */
static int open_base(struct cli *cli, const char *path,
                     struct backup_chain *bases, struct backup_manifest *m)
{
    const struct backup_manifest *base;

    if (!backup_chain_open(bases, path))
        return cli_error(cli, EXIT_USAGE, "backup: %s", bases->why);
    base = &bases->dirs[0].m;
    if (memcmp(base->cluster, m->cluster, ID_BYTES) != 0)
        return cli_error(cli, EXIT_REFUSED, "backup: %s is a backup of another "
                         "cluster, or was taken before this cluster was "
                         "restored: take a full backup without --base", path);
    if (base->recovered != m->recovered)
        return cli_error(cli, EXIT_REFUSED, "backup: %s was taken before "
                         "groups were recovered: take a full backup without "
                         "--base", path);
    if (bases->n == BACKUP_CHAIN_MAX)
        return cli_error(cli, EXIT_REFUSED, "backup: a chain can have at most "
                         "%d backups: use an earlier one as --base, or take a "
                         "full backup", BACKUP_CHAIN_MAX);
    memcpy(m->base_id, base->id, ID_BYTES);
    m->base = storage_is_remote(bases->dirs[0].storage) ? xstrdup(path)
                                                        : realpath(path, NULL);
    if (!m->base)
        return cli_error(cli, EXIT_USAGE, "backup: cannot resolve the full "
                         "path of the base backup, which a restore needs: %s: "
                         "%s",
                         strerror(errno), path);
    return 0;
}

static void print_created(struct cli *cli, const struct backup_create *t)
{
    const struct backup_manifest *m = &t->dir->m;
    char size[16], id[33];
    json_t *j;

    if (cli->output != OUTPUT_JSON) {
        size_format(t->bytes, size);
        fprintf(cli->out, "%s: %" PRIu64 " keys from %u group%s, %s\n",
                t->dir->path, t->keys, m->n_groups, m->n_groups == 1 ? "" : "s",
                size);
        return;
    }
    j = json_object();
    id_format(m->id, id);
    json_set_bytes(j, "path", slice_str(t->dir->path));
    json_object_set_new(j, "id", json_string(id));
    json_object_set_new(j, "keys", json_u64(t->keys));
    json_object_set_new(j, "bytes", json_u64(t->bytes));
    json_object_set_new(j, "groups", json_integer(m->n_groups));
    json_object_set_new(j, "keyspaces", json_integer(m->n_keyspaces));
    json_object_set_new(j, "consistent", json_boolean(t->consistent));
    json_print(j, cli->out);
}

/* Writes the backup to a->path, and returns the exit code. `m` holds the
 * manifest fields that are known so far. */
static int write_to(struct new_backup *k, const struct backup_args *a,
                    const struct backup_manifest *m)
{
    struct backup_create *t = &k->take;
    struct cli *cli = t->cli;
    struct backup_dir d;
    int code = backup_dir_make(&d, a->path)
                   ? 0
                   : cli_error(cli, EXIT_REFUSED, "backup: %s", d.why);

    t->dir = &d;
    d.m = *m;
    if (!code && !a->for_archive)
        storage_warn(d.storage, "backup", cli->err);
    if (!code)
        code = backup_create(t);
    if (!code)
        code = check_list(k);
    /* The cluster's level covers every feature, also one that the records do
     * not show. A base omits it, so that a standby of the last release can load
     * what it knows. */
    if (!code && a->for_archive)
        *a->level = d.m.level = MAX_OF(d.m.level, (unsigned)SERVING_LEVEL_MIN);
    else if (!code)
        d.m.level = MAX_OF(d.m.level, MIN_OF((unsigned)k->map->level,
                                             (unsigned)FEATURE_LEVEL));
    if (!code && !backup_dir_finish(&d))
        code = cli_error(cli, EXIT_REFUSED, "backup: %s", d.why);
    if (!code && t->unproven)
        fputs("coatcheck: backup: some groups could not confirm that their "
              "data continues from the base backup (after a rollback, or if "
              "the base is from an earlier release or was unused for 100 "
              "days): their values were copied in full\n",
              cli->err);
    if (!code && !a->for_archive)
        print_created(cli, t);
    backup_dir_close(&d);
    t->dir = NULL;
    return code;
}

/* Records the time for the alert on backup age. The backup is valid without it,
 * so a failure is only a warning. */
static void record_time(const struct new_backup *k, uint64_t created_ms)
{
    struct cli all = to_all(k);
    struct change_map m = {
        .what = "backup: recording its time",
        .change = {.kind = MAP_BACKUP_DONE, .value = created_ms}};

    if (!k->confirmed) /* do not wait for the meta group a second time */
        all.timeout = MIN_OF(all.timeout, (unsigned)CURRENT_MAP_QUICK_MS);
    all.output = OUTPUT_TABLE;
    if (change_map(&all, &m))
        fputs("coatcheck: backup: warning: the backup is complete, but the "
              "metrics may not show it\n", all.err);
}

static int verify(struct cli *cli, const char *path, bool quiet);

/* Makes one backup, and returns the exit code. With --keep, `series` is set,
 * and the backup is deleted unless it passes verification. */
static int make(struct cli *cli, const struct backup_args *a,
                struct backup_series *series)
{
    struct backup_manifest m = {0};
    struct backup_chain bases = {0};
    struct new_backup k = {.take = {
        .cli = cli, .consistent = !a->no_consistent,
        .barrier_timeout = MS(MAX_OF(cli->timeout, (unsigned)BARRIER_MS_MIN)),
        .rate = a->rate, .on_views = keep_keyspaces},
        .for_archive = a->for_archive};
    int code = begin(&k, &m);

    if (!code && a->base)
        code = open_base(cli, a->base, &bases, &m);
    if (!code && a->base)
        k.take.base = &bases.dirs[0].m;
    if (!code)
        code = write_to(&k, a, &m);
    else
        backup_manifest_release(&m);
    if (!code && series) {
        code = verify(cli, a->path, true);
        if (code)
            backup_series_discard(cli, series);
    }
    if (!code && !a->for_archive)
        record_time(&k, m.created_ms);
    backup_chain_close(&bases);
    buf_release(&k.nodes);
    map_free(k.map);
    return code;
}

/* ---- verification ---- */

static void print_verified(struct cli *cli, const struct backup_chain *c)
{
    const struct backup_manifest *m = &c->dirs[0].m;
    time_t created = (time_t)(m->created_ms / 1000);
    char when[32] = "", size[16];
    uint64_t keys = 0, bytes = 0;
    struct tm utc;
    json_t *j;

    for (unsigned i = 0; i < m->n_groups; i++) {
        keys += m->groups[i].keys;
        bytes += m->groups[i].bytes;
    }
    if (gmtime_r(&created, &utc))
        strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &utc);
    size_format(bytes, size);
    if (cli->output != OUTPUT_JSON) {
        fprintf(cli->out, "%s is intact: %" PRIu64 " keys from %u group%s, %s, "
                "taken %s%s%s\n", c->dirs[0].path, keys, m->n_groups,
                m->n_groups == 1 ? "" : "s", size, when,
                m->flags & BACKUP_CONSISTENT ? ", at one point in time"
                                             : ", not consistent across groups",
                c->n > 1 ? "; its base backups are intact too" : "");
        return;
    }
    j = json_object();
    json_set_bytes(j, "path", slice_str(c->dirs[0].path));
    json_object_set_new(j, "whole", json_true());
    json_object_set_new(j, "created", json_string(when));
    json_object_set_new(j, "keys", json_u64(keys));
    json_object_set_new(j, "bytes", json_u64(bytes));
    json_object_set_new(j, "groups", json_integer(m->n_groups));
    json_object_set_new(j, "keyspaces", json_integer(m->n_keyspaces));
    json_object_set_new(j, "consistent",
                        json_boolean(m->flags & BACKUP_CONSISTENT));
    json_object_set_new(j, "backups", json_integer(c->n));
    json_print(j, cli->out);
}

static int verify(struct cli *cli, const char *path, bool quiet)
{
    struct backup_chain c;
    int code = 0;

    if (!backup_chain_open(&c, path)) {
        code = cli_error(cli, EXIT_REFUSED, "backup verify: %s", c.why);
        backup_chain_close(&c);
        return code;
    }
    if (backup_restore_check(cli, "backup verify", &c, false))
        code = EXIT_REFUSED; /* it has printed the errors */
    else if (!backup_chain_fits(&c))
        code = cli_error(cli, EXIT_REFUSED, "backup verify: %s", c.why);
    else
        code = backup_restore_unlisted(cli, "backup verify", &c, false);
    if (!code && !quiet)
        print_verified(cli, &c);
    backup_chain_close(&c);
    return code;
}

int backup_write_base(struct cli *cli, const char *location, uint64_t rate,
                      uint64_t *level)
{
    const struct backup_args a = {.path = location, .no_consistent = true,
                                  .for_archive = true, .rate = rate,
                                  .level = level};

    return make(cli, &a, NULL);
}

int backup_verify(struct cli *cli, const char *location)
{
    return verify(cli, location, true);
}

static int make_and_prune(struct cli *cli, struct backup_args a)
{
    struct backup_series s;
    int code = backup_series_open(cli, &s, a.path, wall_ms());

    a.path = s.next;
    if (!code)
        code = make(cli, &a, &s);
    if (!code)
        code = backup_series_prune(cli, &s, a.keep);
    backup_series_close(&s);
    return code;
}

int cmd_backup(struct cli *cli, int argc, char **argv)
{
    struct backup_args a = {0};

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    if (cli->keyspace)
        return cli_error(cli, EXIT_USAGE, "backup: -k does not apply: a backup "
                         "contains all keyspaces; use dump to export one");
    if (a.keep)
        return make_and_prune(cli, a);
    return a.verify ? verify(cli, a.path, false) : make(cli, &a, NULL);
}
