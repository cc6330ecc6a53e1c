/* cmd_group_merge.c - `group merge`: removes all but some groups, in one change
 * of the map. */
#include <stdlib.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/current_map.h"
#include "client/cli/admin/waiting.h"
#include "client/cli/cluster/cmd_group.h"
#include "client/cli/report.h"
#include "client/view/group_slots.h"
#include "proto/map/map_group.h"

static const char what[] = "group merge";
static const struct group_choice all = {.more = true};

struct cost {
    unsigned slots;
    uint64_t bytes, group_bytes; /* to move; of a merged group */
};

/* The cost is zero if `change` is illegal. The cluster then says why. */
static struct cost cost_of(const struct survey *s,
                           const struct map_change *change)
{
    struct cluster_map *then = map_copy(s->map);
    struct group_flow *v = NULL;
    struct cost c = {0};
    unsigned n = 0;

    if (map_change_apply(then, change, NULL, NULL) == STATUS_OK)
        n = group_flows(then, s, &all, &v);
    for (unsigned i = 0; i < n; i++) {
        c.slots += v[i].slots;
        c.bytes += v[i].bytes;
    }
    for (unsigned i = 1; i < s->map->n_groups; i++)
        if (!map_group_is_emptied(&s->map->groups[i]))
            c.group_bytes += survey_group(s, i).bytes / change->value;
    free(v);
    map_free(then);
    return c;
}

static int print_cost(struct cli *cli, const struct map_change *change,
                      struct cost *c)
{
    char bytes[16], rate[16], each[16];
    struct survey s;
    int code = survey_map(cli, &s);

    if (!code && !s.map)
        code = cli_fail(cli, what, COAT_NOT_INITIALISED, "");
    if (!code)
        code = current_map_need(cli, what, &s);
    if (!code && s.map) {
        survey_nodes(cli, &s);
        *c = cost_of(&s, change);
        size_format(c->bytes, bytes);
        size_format(s.map->move_rate, rate);
        size_format(c->group_bytes, each);
        if (c->slots && cli->output != OUTPUT_JSON)
            fprintf(cli->out, "%u slots (about %s) must move, at up to %s/s; a "
                    "group then holds about %s\n", c->slots, bytes, rate, each);
        fflush(cli->out);
    }
    survey_release(&s);
    return code;
}

static bool is_over(const struct waiting_poll *l, void *user, unsigned *left)
{
    const struct cluster_map *map = l->s->map;
    bool moving = map->n_moves;

    *(unsigned *)user = map_groups_staying(map);
    *left = group_slots_left(map, &all);
    for (unsigned i = 1; i < map->n_groups; i++)
        moving |= map->groups[i].placing;
    return !moving;
}

int group_merge(struct cli *cli, const struct group_args *a)
{
    struct change_map m = {
        .what = what, .dry_run = a->how.dry_run, .check_only = true,
        .change = {.kind = MAP_GROUP_MERGE, .value = a->value,
                   .replica = a->linger_ms}};
    const char *state = "merged", *text = "the groups are merged";
    struct cost c = {0};
    unsigned groups = 0;
    int code = print_cost(cli, &m.change, &c) ?: change_map(cli, &m);
    const struct waiting w = {.what = what, .unit = "slots", .bar = true,
                              .ms = a->how.ms, .epoch = m.epoch,
                              .by_plan = "slots will move", .done = is_over,
                              .user = &groups};

    if (a->how.dry_run) {
        state = "planned";
        text = "nothing was changed";
    } else if (a->how.wait) {
        code = code ?: wait_until(cli, &w);
    } else if (c.slots) {
        state = "merging";
        text = "the slots move in the background: see `coatcheck plan`";
    }
    if (code)
        return code;
    if (groups > a->value)
        return cli_error(cli, EXIT_REFUSED, "%s: it was cancelled, and %u "
                         "groups stay", what, groups);
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{ss si so so}", "state", state, "slots",
                             (int)c.slots, "bytes", json_u64(c.bytes),
                             "group_bytes", json_u64(c.group_bytes)), cli->out);
    else
        fprintf(cli->out, "%s\n", text);
    return EXIT_DONE;
}
