/* restore_run.c - see restore_run.h. */
#include "client/cli/backup/restore_run.h"

#include <assert.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/survey.h"
#include "client/cli/archive/archive_plan.h"
#include "client/cli/backup/backup_restore.h"
#include "client/cli/backup/backup_users.h"
#include "client/cli/backup/restore_setup.h"
#include "proto/backup/restore.h"
#include "proto/base/crc.h"
#include "proto/op/keyspace.h"
#include "proto/op/round.h"

static uint64_t wall_clock_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* A temporary node does not know the time. */
static uint64_t now_ms_of(const struct survey *s,
                          const struct restore_options *o)
{
    return o->temporary ? wall_clock_ms() : s->clock_ms;
}

/* ---- checks ---- */

/* Returns nonzero if the cluster cannot hold the whole backup. Earlier releases
 * allowed keyspaces to be created and dropped before a restore had finished,
 * which may have used up an ID that the backup needs. IDs are never reused, and
 * groups reject the records of a dropped keyspace. */
static int check_conflicts(struct cli *cli, const struct cluster_map *map,
                           const struct backup_manifest *m)
{
    if (map->recovered)
        return cli_error(cli, EXIT_REFUSED, "restore: refused: this cluster "
                         "was recovered before its restore finished: create a "
                         "new cluster");
    for (unsigned i = 0; i < m->n_keyspaces; i++) {
        const struct map_keyspace *k = &m->keyspaces[i];
        const struct map_keyspace *has =
            map_keyspace_named(map, slice_str(k->name));
        if (has ? has->id != k->id : map_keyspace_given(map, k->id))
            return cli_error(cli, EXIT_REFUSED, "restore: refused: this "
                             "cluster has or had a keyspace that conflicts "
                             "with the backup's '%s': create a new cluster",
                             k->name);
    }
    return 0;
}

static int check_level(struct cli *cli, const struct cluster_map *map,
                       unsigned needed)
{
    return map->level >= needed
               ? 0
               : cli_error(cli, EXIT_REFUSED, "restore: nothing was restored: "
                           "%s", COPY_NEEDS_UPGRADE);
}

/* Warns if a group's clock in the backup is far ahead of the cluster's. The
 * restored groups do not continue from such a clock. */
static void warn_of_clocks(struct cli *cli, const struct backup_manifest *m,
                           uint64_t now_ms)
{
    for (unsigned i = 0; now_ms && i < m->n_groups; i++)
        if (m->groups[i].clock > now_ms + GROUP_SKEW_MAX_MS)
            fprintf(cli->err, "coatcheck: restore: warning: the clock of group "
                    "%u in the backup is %lu s ahead of this cluster; TTLs "
                    "that were set by that clock last that much longer\n",
                    m->groups[i].group,
                    (unsigned long)((m->groups[i].clock - now_ms) / 1000));
}

static int refuse_keyspace(struct cli *cli, const struct backup_manifest *m,
                           const char *name)
{
    char names[400] = "";
    size_t size = 0;

    for (unsigned i = 0; i < m->n_keyspaces && size < sizeof names; i++)
        size += (size_t)snprintf(names + size, sizeof names - size, "%s%s",
                                 i ? ", " : "", m->keyspaces[i].name);
    return cli_error(cli, EXIT_REFUSED, "restore: there was no keyspace '%s' "
                     "at that time, only %s%s", name, names,
                     size < sizeof names ? "" : "...");
}

/* Removes all keyspaces but one. */
static int keep_only(struct cli *cli, struct backup_manifest *m,
                     const char *name)
{
    for (unsigned i = 0; i < m->n_keyspaces; i++) {
        if (strcmp(m->keyspaces[i].name, name) != 0)
            continue;
        m->keyspaces[0] = m->keyspaces[i];
        m->n_keyspaces = 1;
        return 0;
    }
    return refuse_keyspace(cli, m, name);
}

static int prepare_catalog(struct cli *cli, const struct cluster_map *map,
                           struct backup_manifest *m,
                           const struct restore_options *o,
                           struct restore_origin origin)
{
    int code;

    origin.access = buf_slice(&m->access);
    code = o->on_origin ? o->on_origin(&origin, o->user) : 0;
    if (o->temporary) {
        m->policies = m->notify = 0;
        buf_clear(&m->access);
    }
    if (!code && o->only)
        code = keep_only(cli, m, o->only);
    return code ? code : check_conflicts(cli, map, m);
}

/* On success, s->map is set. Release `s` in either case. */
static int read_cluster(struct cli *cli, struct survey *s)
{
    int code = survey_map(cli, s);

    if (code || s->map)
        return code;
    code = cli_fail(cli, "restore", COAT_NOT_INITIALISED, "");
    assert(code);
    return code;
}

/* Like read_cluster(), for the command `restore`. */
static int read_target(struct cli *cli, struct survey *s)
{
    int code = read_cluster(cli, s);

    if (code || s->map->role.kind != CLUSTER_STANDBY)
        return code;
    return cli_error(cli, EXIT_REFUSED, "restore: refused: this cluster is a "
                     "standby, which gets its data from `coatcheck archive run "
                     "LOCATION`");
}

static int refuse_in_use(struct cli *cli)
{
    return cli_error(cli, EXIT_REFUSED, "restore: refused: this cluster is in "
                     "use; restore into a new one, created with `coatcheck "
                     "cluster init --for-restore`, or restore one keyspace "
                     "with --only and --into");
}

static int check(struct cli *cli, struct backup_chain *chain)
{
    unsigned damaged = backup_restore_check(cli, "restore", chain, true);

    if (chain->remote_failed)
        return cli_error(cli, EXIT_REFUSED, "restore: nothing was restored: "
                         "the backup could not be read");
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
static int announce(struct backup_restore *g, uint64_t number)
{
    struct change_map c = {.what = "restore",
                           .change = {.kind = MAP_RESTORE_BEGIN,
                                      .value = number}};
    const int code = change_map(g->cli, &c);

    g->epoch = c.epoch;
    return code;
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

/* Restores a verified source, which `number` identifies. */
static int load(struct backup_restore *g, const struct backup_manifest *catalog,
                uint64_t number, struct restore_result *out)
{
    int code = restore_setup(g, catalog, number);

    if (code)
        return code;
    code = announce(g, number);
    if (!code)
        code = restore_keyspaces(g->cli, catalog);
    if (!code && !g->standby)
        code = restore_notify(g->cli, catalog);
    if (!code)
        code = backup_restore_run(g);
    if (!code && !g->standby)
        code = start_serving(g->cli, catalog);
    out->began = true;
    out->resumed |= g->resumed;
    out->keys = g->keys;
    out->groups = g->groups;
    out->keyspaces = catalog->n_keyspaces;
    return code;
}

/* ---- backups ---- */

/* Returns the odd number that identifies the backup in the cluster map. */
static uint64_t number_of(const struct backup_manifest *m, const char *only)
{
    return (get_u64(m->id) ^ (only ? crc32c(0, only, strlen(only)) : 0)) | 1;
}

static int restore_chain(struct cli *cli, const struct restore_options *o,
                         struct backup_chain *chain, struct restore_result *out)
{
    struct backup_manifest *m = &chain->dirs[0].m;
    struct backup_restore g = {.cli = cli, .chain = chain};
    const struct restore_origin origin = {
        .cluster = m->cluster,
        .clock_ms = restore_clock(m->clock, m->created_ms),
        .time_ms = m->created_ms};
    uint64_t number = number_of(m, o->only);
    struct survey s;
    int code = read_target(cli, &s);

    if (!code && !s.map->restoring)
        code = s.map->backup == number ? CHANGED_ALREADY : refuse_in_use(cli);
    if (!code)
        code = prepare_catalog(cli, s.map, m, o, origin);
    if (!code) {
        g.clock_ms = now_ms_of(&s, o);
        g.temporary = o->temporary;
        warn_of_clocks(cli, m, g.clock_ms);
        code = check(cli, chain);
    }
    if (!code)
        code = check_level(cli, s.map, chain->level);
    survey_release(&s);
    if (!code && !o->only)
        code = backup_restore_unlisted(cli, "restore", chain, o->skip_unlisted);
    return code ? code : load(&g, m, number, out);
}

/* A base is taken without a pause, and only the log makes it consistent. */
static bool is_base(const char *location)
{
    char *path = xstrdup(location);
    uint64_t first;
    uint32_t tag;
    const bool base = archive_parse_base(basename(path), &first, &tag);

    free(path);
    return base;
}

static int restore_backup(struct cli *cli, const struct restore_options *o,
                          struct restore_result *out)
{
    struct backup_chain chain;
    int code;

    if (!o->no_consistent && is_base(o->location))
        return cli_error(cli, EXIT_REFUSED, "restore: nothing was restored: "
                         "this is an archive's base, and may hold half a "
                         "transaction: name the archive instead, or accept "
                         "that with --no-consistent (for `dump`: --stale)");
    code = backup_chain_open(&chain, o->location)
               ? restore_chain(cli, o, &chain, out)
               : cli_error(cli, EXIT_REFUSED, "restore: %s", chain.why);
    backup_chain_close(&chain);
    return code;
}

/* ---- archives ---- */

/* Returns CHANGED_ALREADY if the cluster was restored to that cut. */
static int choose_cut(struct archive_plan *p, const struct cluster_map *map)
{
    int code;

    if (!map->restoring && (!map->backup || map->backup & 1))
        return refuse_in_use(p->cli);
    if (!map->backup)
        return archive_plan_choose(p);
    code = archive_plan_recall(p, map->backup);
    return code || map->restoring ? code : CHANGED_ALREADY;
}

/* Shows the moment before the verification, while the user can still change it.
 * An unreadable file is left for the verification to report. */
static void print_choice(const struct archive_plan *p, uint64_t now_ms)
{
    struct archive_log cut;

    if (archive_index_header(p->index, p->timeline, p->sequence, &cut) !=
        ARCHIVE_READ_OK)
        return;
    fprintf(p->cli->err, "%s %s (timeline %s, restore point %" PRIu64 ")\n",
            p->ticket ? "resuming the restore to" : "restoring to",
            moment_format(cut.time_ms).text, p->timeline->name.text,
            p->sequence);
    if (now_ms && cut.clock > now_ms + GROUP_SKEW_MAX_MS)
        fprintf(p->cli->err, "coatcheck: restore: warning: a clock in the "
                "archive is %" PRIu64 " s ahead of this cluster; TTLs that "
                "were set by that clock last that much longer\n",
                (cut.clock - now_ms) / 1000);
}

static int restore_archive(struct archive_plan *p, struct restore_result *out)
{
    struct backup_restore g = {.cli = p->cli, .chain = &p->chain, .plan = p};
    struct survey s;
    int code = read_target(p->cli, &s);

    if (!code)
        code = choose_cut(p, s.map);
    if (!code) {
        g.clock_ms = now_ms_of(&s, p->options);
        g.temporary = p->options->temporary;
        out->resumed = p->ticket;
        print_choice(p, g.clock_ms);
        code = archive_plan_verify(p);
    }
    if (!code)
        code = check_level(p->cli, s.map, p->level);
    if (!code)
        code = prepare_catalog(
            p->cli, s.map, &p->catalog, p->options,
            (struct restore_origin){
                .cluster = p->chain.dirs[0].m.cluster,
                .clock_ms = restore_clock(p->cut.clock,
                                          MIN_OF(p->cut.time_ms, g.clock_ms)),
                .time_ms = p->cut.time_ms});
    survey_release(&s);
    if (!code)
        code = load(&g, &p->catalog, p->ticket, out);
    if (p->base) {
        out->keys = code ? 0 : p->base->record.keys;
        out->changes = p->changes;
        out->sequence = p->sequence;
        out->time_ms = p->cut.time_ms;
        out->timeline = p->timeline->name;
    }
    archive_plan_release(p);
    return code;
}

int restore_read_ticket(struct cli *cli, uint64_t *ticket)
{
    struct survey s;
    int code = read_cluster(cli, &s);

    *ticket = code ? 0 : s.map->backup;
    survey_release(&s);
    return code;
}

int restore_load_standby(struct archive_plan *p)
{
    struct backup_restore g = {.cli = p->cli, .chain = &p->chain, .plan = p,
                               .standby = true};

    return load(&g, &p->catalog, p->ticket, &(struct restore_result){0});
}

int restore_run(struct cli *cli, const struct restore_options *o,
                struct restore_result *out)
{
    struct restore_options timed = *o;
    struct archive_index index = {0};
    struct archive_plan plan = {.cli = cli, .index = &index, .options = &timed};
    struct storage *storage;
    struct stat st;
    int code;

    *out = (struct restore_result){0};
    timed.at = o->at ? o->at : "latest";
    if (!moment_parse(timed.at, wall_clock_ms(), &plan.moment))
        return cli_error(cli, EXIT_USAGE, "restore: --at: %s", plan.moment.why);
    if (!stat(o->location, &st) && S_ISREG(st.st_mode))
        return cli_error(cli, EXIT_REFUSED, "restore: %s is a file, but a "
                         "backup is a directory: use `coatcheck load` for an "
                         "RDB file or a dump, and unpack a tar file first",
                         o->location);
    storage = storage_open(o->location, 0, &index.error);
    if (!storage || !archive_index_load(&index, storage))
        code = cli_error(cli, EXIT_REFUSED, "restore: %s", index.error.text);
    else if (index.is_archive)
        code = restore_archive(&plan, out);
    else if (o->at || o->timeline)
        code = cli_error(cli, EXIT_REFUSED, "restore: %s is not an archive, so "
                         "--at and --timeline do not apply", o->location);
    else
        code = restore_backup(cli, o, out);
    archive_index_release(&index);
    storage_close(storage);
    out->unchanged = code == CHANGED_ALREADY;
    return out->unchanged ? 0 : code;
}
