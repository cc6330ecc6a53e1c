/* restore_setup.c - see restore_setup.h. */
#include "client/cli/backup/restore_setup.h"

#include "client/cli/admin/activity.h"
#include "client/cli/admin/change_map.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/archive/archive_plan.h"
#include "client/cli/report.h"
#include "proto/backup/restore_split.h"

enum { POLL_MS = 100, GROUP_WAIT_MS = 60000 };

/* ---- disk space ---- */

/* Refuses only what cannot fit: stores compress less than the sample was, and
 * a node that does not report its space counts as large enough. */
static int check_space(struct cli *cli, const struct survey *s,
                       const struct backup_chain *c)
{
    const uint64_t size = (uint64_t)((double)c->bytes * (double)c->compressed /
                                     (double)MAX_OF(c->sampled, UINT64_C(1)));
    const uint64_t need = size * s->map->groups[1].n_replicas;
    struct cluster_activity a;
    char needs[16], has[16];
    uint64_t room = 0;

    cluster_activity_ask(s, (struct activity_request){0}, MS(1000), &a);
    for (const struct node_activity *n = a.nodes; n < a.nodes + a.n_nodes; n++)
        room += MIN_OF(size, n->activity.disk_free_bytes ?: size);
    cluster_activity_release(&a);
    if (room >= need)
        return 0;
    size_format(need, needs);
    size_format(room, has);
    return cli_error(cli, EXIT_REFUSED, "restore: nothing was restored: the "
                     "replicas need at least %s of disk space, but the nodes "
                     "have %s for them: enlarge the disks, or raise "
                     "disk-quota-mib", needs, has);
}

/* ---- policies ---- */

static int set(struct cli *cli, const char *what, enum map_change_kind kind,
               uint64_t value)
{
    struct change_map c = {.what = what,
                           .change = {.kind = kind, .value = value}};

    return change_map(cli, &c);
}

static int set_limit(struct cli *cli, uint8_t steps)
{
    const size_t bytes = value_limit_bytes((struct value_limit){steps, 0});
    char what[48];

    snprintf(what, sizeof what, "restore: value-limit %zuM", bytes >> 20);
    return set(cli, what, MAP_VALUE_LIMIT, bytes);
}

int restore_raise_limit(struct cli *cli, struct value_limit to, bool standby)
{
    struct survey s;
    int code = survey_map(cli, &s);
    const struct value_limit own = !code && s.map ? s.map->value_limit : to;

    survey_release(&s);
    if (own.peak_steps >= to.peak_steps)
        return code;
    if (own.peak_steps)
        to.steps = standby ? MAX_OF(to.steps, own.steps) : own.steps;
    code = set_limit(cli, to.peak_steps);
    return code || to.steps == to.peak_steps ? code : set_limit(cli, to.steps);
}

/* Returns the value limit that the restored keyspaces need. */
static uint8_t steps_of(const struct buf *large,
                        const struct backup_manifest *catalog)
{
    uint8_t most = 0;

    for (struct reader r = reader_of(buf_slice(large)); reader_left(&r);) {
        const uint32_t keyspace = reader_u32(&r);
        const uint8_t steps = reader_u8(&r);

        if (restore_split_wants(catalog, keyspace))
            most = MAX_OF(most, steps);
    }
    return most;
}

/* Nodes that lack the memory for the saved limit may have enough for the data.
 * An older backup does not state its limit. */
static int restore_limit(const struct backup_restore *g,
                         struct value_limit saved, uint8_t needed)
{
    int code;

    if (saved.peak_steps > needed) {
        code = restore_raise_limit(g->cli, saved, g->standby);
        if (code != EXIT_REFUSED)
            return code;
        fputs("coatcheck: restore: warning: the backup's value-limit is not "
              "restored\n", g->cli->err);
    }
    saved.steps = saved.peak_steps == needed ? saved.steps : needed;
    saved.peak_steps = needed;
    code = needed ? restore_raise_limit(g->cli, saved, g->standby) : 0;
    return code != EXIT_REFUSED
               ? code
               : cli_error(g->cli, code, "restore: nothing was restored: the "
                           "backup's largest value needs that limit");
}

/* ---- groups ---- */

/* Counts as auto_groups.c does: without the largest slot, which no number of
 * groups divides, and with room to grow by a quarter. */
static unsigned groups_for(const struct backup_chain *c,
                           const struct cluster_map *map, uint64_t limit)
{
    uint64_t bytes = c->bytes, n;

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        bytes = MIN_OF(bytes, c->bytes - c->slot_bytes[i]);
    if (bytes / (map->n_groups - 1) <= limit)
        return map->n_groups - 1;
    n = (bytes + bytes / 4) / limit + map->n_nodes;
    return (unsigned)MIN_OF(n - n % map->n_nodes, (uint64_t)GROUP_COUNT_MAX);
}

static int unless_enough(const struct cluster_map *map,
                         struct map_change *c UNUSED, void *wanted)
{
    return map->n_groups > *(unsigned *)wanted ? CHANGED_ALREADY : 0;
}

/* Waits while the new groups keep getting their replicas. */
static int await_groups(struct cli *cli, uint64_t epoch)
{
    uint64_t end = meta_request_now() + GROUP_WAIT_MS;

    for (; meta_request_now() < end; meta_request_pause(POLL_MS)) {
        struct survey s;
        const int code = survey_map(cli, &s);
        bool ready = !code && s.map && s.map->epoch >= epoch;

        if (ready && s.map->epoch > epoch) {
            epoch = s.map->epoch;
            end = meta_request_now() + GROUP_WAIT_MS;
        }
        for (unsigned i = 1; ready && i < s.map->n_groups; i++)
            ready = s.map->groups[i].state != GROUP_BORN;
        survey_release(&s);
        if (code || ready)
            return code;
    }
    return cli_error(cli, EXIT_UNAVAILABLE, "restore: nothing was restored: "
                     "the new groups lack replicas: see `coatcheck plan`, and "
                     "repeat the command, or run `coatcheck auto-groups off` "
                     "to restore without them");
}

static int add_groups(const struct backup_restore *g,
                      const struct cluster_map *map, uint64_t limit)
{
    unsigned wanted = groups_for(g->chain, map, limit);
    struct change_map c = {.what = "restore: adding a group",
                           .plan = unless_enough, .user = &wanted,
                           .change = {.kind = MAP_GROUP_ADD}};
    int code = 0;

    if (wanted >= map->n_groups)
        fprintf(g->cli->err, "the data needs %u groups: adding them\n", wanted);
    while (!code)
        code = change_map(g->cli, &c);
    return code == CHANGED_ALREADY ? await_groups(g->cli, c.epoch) : code;
}

/* ---- the whole ---- */

static int set_up(const struct backup_restore *g, const struct survey *s,
                  const struct backup_manifest *catalog)
{
    const struct backup_policies saved =
        backup_policies_decode(catalog->policies);
    const uint8_t needed =
        MAX_OF(steps_of(&g->chain->large, catalog),
               g->plan ? steps_of(&g->plan->large, catalog) : 0);
    const struct cluster_map *map = s->map;
    uint64_t limit = map->group_bytes;
    int code =
        map->backup || g->temporary ? 0 : check_space(g->cli, s, g->chain);

    if (!code)
        code = restore_limit(g, saved.value_limit, needed);
    if (code || map->backup)
        return code;
    if (saved.ignores_clients)
        code = set(g->cli, "restore", MAP_FOLLOW_CLIENTS, false);
    if (!code && saved.group_bytes && limit == GROUP_BYTES_USUAL) {
        limit = saved.group_bytes;
        code = set(g->cli, "restore", MAP_AUTO_GROUPS, limit);
    }
    if (code || !limit || g->standby)
        return code;
    /* Its programs may rely on one group: see auto_groups.c. */
    if (g->chain->dirs[0].m.n_groups == 1 &&
        (needed || saved.value_limit.peak_steps))
        return 0;
    return add_groups(g, map, limit);
}

int restore_setup(const struct backup_restore *g,
                  const struct backup_manifest *catalog, uint64_t number)
{
    struct survey s;
    int code = survey_map(g->cli, &s);

    /* MAP_RESTORE_BEGIN refuses all other cases. */
    if (!code && s.map && s.map->restoring &&
        (!s.map->backup || s.map->backup == number))
        code = set_up(g, &s, catalog);
    survey_release(&s);
    return code;
}
