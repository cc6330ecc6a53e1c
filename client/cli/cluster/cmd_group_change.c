/* cmd_group_change.c - `group add`, `remove`, `keep` and `weight`. Each changes
 * the map; the cluster then moves the slots automatically. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/waiting.h"
#include "client/cli/cluster/cmd_group.h"
#include "client/cli/report.h"
#include "client/view/group_slots.h"
#include "client/view/history.h"
#include "proto/map/map_group.h"
#include "proto/map/slot_balance.h"

struct group_job {
    struct cli *cli;
    const struct group_args *a;
    char what[64];
    enum map_change_kind kind;
    struct group_choice groups; /* the affected groups */
    uint32_t *ids;              /* IDs of the new groups; 0: since removed */
    uint64_t n;                 /* length of `ids` */
    uint32_t next;              /* lower bound for the next new group's ID */
    /* Lowest group ID not assigned in any map seen. */
    uint32_t unseen;
    struct change_map *asking;
    json_t *notes;              /* why a removal may take longer */
    bool stopped;               /* see was_stopped() */
};

/* ---- planning the change ---- */

/* Counts the groups whose ID is at least `first`. */
static unsigned count_new(const struct cluster_map *map, uint32_t first)
{
    unsigned n = 0;

    for (unsigned i = 1; i < map->n_groups; i++)
        n += map->groups[i].id >= first;
    return n;
}

/* Returns the group that an unanswered attempt has created, or 0. A new ID
 * alone does not prove that, because a group that failed to start is recreated
 * under one. The number of groups must have grown too. */
static uint32_t unanswered(const struct cluster_map *map,
                           const struct group_job *w)
{
    if (count_new(map, w->groups.first) <= w->n)
        return 0;
    for (unsigned i = 1; i < map->n_groups; i++)
        if (map->groups[i].id >= w->next)
            return map->groups[i].id;
    return 0;
}

static void note_group(struct group_job *w, uint32_t group)
{
    w->ids[w->n++] = group;
    w->next = group + 1;
}

static bool is_ours(const struct group_job *w, uint32_t group)
{
    for (uint64_t i = 0; i < w->n; i++)
        if (w->ids[i] == group)
            return true;
    return false;
}

/* Updates w->ids for groups that failed to start and were recreated under a new
 * ID. The map does not link the two IDs, so assume the first one that is new
 * since the last poll. */
static void track_recreated(struct group_job *w, const struct cluster_map *map)
{
    for (uint64_t i = 0; i < w->n; i++) {
        uint32_t was = w->ids[i];
        if (was >= map->next_group || map_group_find(map, was))
            continue;
        w->ids[i] = 0;
        for (unsigned k = 1; k < map->n_groups && !w->ids[i]; k++) {
            uint32_t id = map->groups[k].id;
            if (id > was && id >= w->unseen && !is_ours(w, id))
                w->ids[i] = id;
        }
    }
    w->unseen = MAX_OF(w->unseen, map->next_group);
}

/* Plans one more group. Other operators may add groups too, and a map may be
 * stale, so a group in the map counts as ours only after an unanswered
 * attempt. */
static int plan_add(const struct cluster_map *map, struct map_change *c,
                    void *user)
{
    struct group_job *w = user;
    uint32_t group;

    c->value = w->a->weight;
    if (map->epoch <= w->asking->unknown_epoch)
        /* Resending cannot add a second group: at most one attempt per map
         * epoch takes effect. */
        return 0;
    group = w->asking->unknown_epoch ? unanswered(map, w) : 0;
    if (group) {
        note_group(w, group);
        return CHANGED_ALREADY;
    }
    w->asking->unknown_epoch = 0;
    track_recreated(w, map);
    w->next = MAX_OF(w->next, map->next_group);
    if (!w->n)
        w->groups.first = w->next;
    return 0;
}

static int plan(const struct cluster_map *map, struct map_change *c,
                void *user)
{
    struct group_job *w = user;
    const struct group_args *a = w->a;

    c->group = a->group;
    c->value = w->kind == MAP_GROUP_LEAVE ? a->linger_ms : a->value;
    json_array_clear(w->notes);
    if (w->kind == MAP_GROUP_LEAVE && map_group_find(map, a->group))
        history_linger_notes(map, a->group, a->linger_ms, w->notes);
    if (w->kind == MAP_GROUP_LEAVE && map_group_find(map, a->group) &&
        map->group_bytes)
        json_array_append_new(
            w->notes, json_string("this turns automatic groups off: "
                                  "`coatcheck auto-groups on` restores them"));
    if (map_group_find(map, a->group))
        return 0;
    if (w->kind == MAP_GROUP_LEAVE && a->group < map->next_group)
        return CHANGED_ALREADY;
    return cli_error(w->cli, EXIT_NOT_FOUND, "%s: %s", w->what,
                     a->group < map->next_group
                         ? "that group was removed"
                         : "there is no such group: see `coatcheck group "
                           "list`");
}

/* ---- --dry-run ---- */

static void print_flows(struct cli *cli, const struct group_flow *v, unsigned n)
{
    json_t *j = json_object(), *list = json_array();
    unsigned slots = 0;
    uint64_t bytes = 0;
    char size[16];

    for (unsigned i = 0; i < n; i++) {
        json_t *row = json_object();
        slots += v[i].slots;
        bytes += v[i].bytes;
        size_format(v[i].bytes, size);
        if (cli->output != OUTPUT_JSON)
            fprintf(cli->out, "group %u would give %u slot%s (about %s) to "
                              "group %u\n", v[i].from, v[i].slots,
                    v[i].slots == 1 ? "" : "s", size, v[i].to);
        json_object_set_new(row, "from", json_integer(v[i].from));
        json_object_set_new(row, "to", json_integer(v[i].to));
        json_object_set_new(row, "slots", json_integer(v[i].slots));
        json_object_set_new(row, "bytes", json_u64(v[i].bytes));
        json_array_append_new(list, row);
    }
    json_object_set_new(j, "slots", json_integer(slots));
    json_object_set_new(j, "bytes", json_u64(bytes));
    json_object_set_new(j, "moves", list);
    size_format(bytes, size);
    if (cli->output == OUTPUT_JSON)
        json_print(json_incref(j), cli->out);
    else
        fprintf(cli->out, "%u slots, about %s; nothing was changed\n", slots,
                size);
    json_decref(j);
}

/* Asks the cluster whether it would refuse the change, and computes the slot
 * moves from a local copy of the map. */
static int show(struct cli *cli, struct group_job *w, struct change_map *m)
{
    struct group_flow *v = NULL;
    struct cluster_map *then = NULL;
    const char *why = "";
    struct survey s = {0};
    int code = change_map(cli, m);

    if (code)
        return code == CHANGED_ALREADY ? EXIT_DONE : code;
    code = survey_map(cli, &s);
    if (!code && s.map) {
        survey_nodes(cli, &s);
        then = map_copy(s.map);
    }
    m->change.epoch = 0;
    for (uint64_t i = 0; then && !code &&
                         i < (w->kind == MAP_GROUP_ADD ? w->a->value : 1); i++)
        if (map_change_apply(then, &m->change, NULL, &why))
            code = cli_error(cli, EXIT_REFUSED, "%s: refused: %s", w->what,
                             why);
    if (then && !code) {
        unsigned n = group_flows(then, &s, &w->groups, &v);
        print_flows(cli, v, n);
    }
    free(v);
    map_free(then);
    survey_release(&s);
    return code;
}

/* ---- --wait ---- */

/* Returns true if an affected group will stay far from its share, or is no
 * longer being removed. */
static bool was_stopped(const struct cluster_map *map,
                        const struct group_job *w)
{
    struct slot_balance *b = slot_balance_new(map);
    bool stopped = false;

    slot_balance_settle(b);
    for (unsigned i = 1; i < b->n; i++) {
        const struct slot_holder *h = &b->groups[i];

        if (!group_is_chosen(&w->groups, h->group))
            continue;
        if (w->kind == MAP_GROUP_LEAVE)
            stopped |= map->groups[i].state != GROUP_LEAVING;
        else if (!w->asking->same && !map->compacting)
            stopped |= abs(h->held - h->share) > 2 * h->share / SLOT_PIECES + 1;
    }
    free(b);
    return stopped;
}

/* Returns true once each affected group has its final share of the slots. */
static bool are_placed(const struct waiting_poll *l, void *user, unsigned *left)
{
    struct group_job *w = user;
    const struct cluster_map *map = l->s->map;
    bool done = true;

    for (unsigned i = 1; i < map->n_groups; i++)
        done &= !group_is_chosen(&w->groups, map->groups[i].id) ||
                (!map->groups[i].placing && map->groups[i].state != GROUP_BORN);
    for (unsigned i = 0; i < map->n_moves; i++)
        done &= !group_is_chosen(&w->groups, map->moves[i].from) &&
                !group_is_chosen(&w->groups, map->moves[i].to);
    *left = done ? 0 : group_slots_left(map, &w->groups);
    if (w->groups.more)
        track_recreated(w, map);
    w->stopped = done && was_stopped(map, w);
    return done;
}

static int wait_for(struct cli *cli, struct group_job *w, uint64_t epoch)
{
    const struct waiting wait = {.what = w->what, .unit = "slots", .bar = true,
                                 .ms = w->a->how.ms, .done = are_placed,
                                 .by_plan = "replicas and slots will move",
                                 .epoch = epoch, .user = w};
    const int code = wait_until(cli, &wait);

    return code || !w->stopped
               ? code
               : cli_error(cli, EXIT_REFUSED, "%s: it was cancelled before all "
                           "slots had moved: see `coatcheck group list`",
                           w->what);
}

/* ---- output ---- */

static void print_result(struct cli *cli, const struct group_job *w,
                         uint32_t group, bool waited)
{
    const char *text, *state;

    if (w->groups.more && !group)
        return; /* the new group was removed meanwhile */
    switch (w->kind) {
    case MAP_GROUP_ADD:
        state = waited ? "serving" : "born";
        text = waited ? "group %u has its share of the slots\n"
                      : "group %u is being added; it gets its share of the "
                        "slots once its replicas are ready\n";
        break;
    case MAP_GROUP_LEAVE:
        state = "leaving";
        text = waited ? "group %u has no slots left and is being removed\n"
                      : "group %u will be removed after its slots have moved "
                        "to other groups\n";
        break;
    case MAP_GROUP_KEEP:
        state = "serving";
        text = "group %u will be kept\n";
        break;
    default:
        state = "serving";
        text = waited ? "group %u has its share of the slots\n"
                      : "group %u will gain or lose slots to match its "
                        "weight\n";
        break;
    }
    if (cli->output == OUTPUT_JSON) {
        json_t *j = json_object();
        json_object_set_new(j, "group", json_integer(group));
        json_object_set_new(j, "state", json_string(state));
        json_print(j, cli->out);
    } else {
        fprintf(cli->out, text, group);
        for (size_t i = 0; i < json_array_size(w->notes); i++)
            fprintf(cli->out, "%s\n",
                    json_string_value(json_array_get(w->notes, i)));
    }
    fflush(cli->out);
}

static enum map_change_kind kind_of(const char *verb)
{
    return !strcmp(verb, "add")      ? MAP_GROUP_ADD
           : !strcmp(verb, "remove") ? MAP_GROUP_LEAVE
           : !strcmp(verb, "keep")   ? MAP_GROUP_KEEP
                                     : MAP_GROUP_WEIGHT;
}

int group_change(struct cli *cli, const struct group_args *a)
{
    struct group_job w = {.cli = cli, .a = a, .kind = kind_of(a->verb),
                          .groups = {.first = a->group}};
    struct change_map m = {.what = w.what, .plan = plan, .user = &w,
                           .dry_run = a->how.dry_run, .check_only = true,
                           .change = {.kind = w.kind}};
    int code;

    w.asking = &m;
    w.groups.more = w.kind == MAP_GROUP_ADD;
    if (w.kind == MAP_GROUP_ADD) {
        m.plan = plan_add;
        snprintf(w.what, sizeof w.what, "group add %" PRIu64, a->value);
    } else {
        snprintf(w.what, sizeof w.what, "group %s %u", a->verb, a->group);
    }
    w.notes = json_array();
    if (a->how.dry_run) {
        code = show(cli, &w, &m);
        json_decref(w.notes);
        return code;
    }
    w.ids = xcalloc(a->value + 1, sizeof *w.ids);
    do {
        code = change_map(cli, &m);
        if (!code)
            note_group(&w, (uint32_t)m.id);
        if (code == CHANGED_ALREADY)
            code = EXIT_DONE;
    } while (!code && w.kind == MAP_GROUP_ADD && w.n < a->value);
    for (uint64_t i = 0; code && i < w.n; i++)
        /* Report the groups that were added before the error. */
        print_result(cli, &w, w.ids[i], false);
    if (!code && a->how.wait)
        code = wait_for(cli, &w, m.epoch);
    for (uint64_t i = 0; !code && i < MAX_OF(w.n, UINT64_C(1)); i++)
        print_result(cli, &w, w.groups.more ? w.ids[i] : w.groups.first,
                     a->how.wait);
    json_decref(w.notes);
    free(w.ids);
    return code;
}
