/* cmd_group_list.c - `group list`: prints the groups, their sizes and their
 * moving slots. */
#include <inttypes.h>

#include "client/cli/admin/survey.h"
#include "client/cli/cluster/cmd_group.h"
#include "client/cli/report.h"

struct line {
    const struct map_group *g;
    struct survey_group now;
    unsigned slots, voters;
    unsigned incoming, outgoing; /* slots moving in and out */
};

static const char *state_name(enum group_state s)
{
    static const char *const names[] = {"serving", "born", "leaving"};

    return names[s];
}

static struct line line_of(const struct survey *s, unsigned i)
{
    const struct cluster_map *map = s->map;
    struct line l = {.g = &map->groups[i], .now = survey_group(s, i),
                     .slots = map_slots_of(map, map->groups[i].id)};

    for (unsigned k = 0; k < l.g->n_replicas; k++)
        l.voters += l.g->replicas[k].state == REPLICA_ACTIVE;
    for (unsigned k = 0; k < map->n_moves; k++) {
        const struct map_move *m = &map->moves[k];
        if (m->taken || m->cancelled)
            continue;
        l.incoming += m->to == l.g->id ? slot_set_count(&m->slots) : 0;
        l.outgoing += m->from == l.g->id ? slot_set_count(&m->slots) : 0;
    }
    return l;
}

static void moving(const struct line *l, char *text, size_t size)
{
    *text = 0;
    if (l->incoming && l->outgoing)
        snprintf(text, size, "%u come, %u go", l->incoming, l->outgoing);
    else if (l->incoming || l->outgoing)
        snprintf(text, size, "%u %s", l->incoming + l->outgoing,
                 l->incoming ? "come" : "go");
}

static void print_list(struct cli *cli, const struct survey *s)
{
    static const struct report_column columns[] = {
        {"GROUP", true}, {"STATE", false}, {"WEIGHT", true}, {"SLOTS", true},
        {"SIZE", true}, {"KEYS", true}, {"REPLICAS", true}, {"LEADER", true},
        {"MOVING", false}};
    struct report r;

    report_init(&r, columns, ARRAY_LEN(columns));
    for (unsigned i = 1; i < s->map->n_groups; i++) {
        const struct line l = line_of(s, i);
        char size[16], move[64];
        size_format(l.now.bytes, size);
        moving(&l, move, sizeof move);
        report_row(&r, NULL);
        report_number(&r, "group", "GROUP", l.g->id);
        report_text(&r, "state", "STATE", state_name(l.g->state));
        report_number(&r, "weight", "WEIGHT", l.g->weight);
        report_number(&r, "slots", "SLOTS", l.slots);
        report_number(&r, "slots_coming", NULL, l.incoming);
        report_number(&r, "slots_going", NULL, l.outgoing);
        report_text(&r, NULL, "MOVING", move);
        report_put(&r, "bytes", json_u64(l.now.bytes), "SIZE", "%s", size);
        report_put(&r, "keys_estimate", json_u64(l.now.keys), "KEYS",
                   "%" PRIu64, l.now.keys);
        report_put(&r, "replicas", json_integer(l.voters), "REPLICAS",
                   "%u/%" PRIu32, l.voters, l.g->wanted);
        report_number(&r, "replicas_wanted", NULL, l.g->wanted);
        report_put(&r, "leader", json_integer(l.now.leader), "LEADER",
                   l.now.leader ? "%" PRIu32 : "none", l.now.leader);
    }
    report_print_as(&r, cli->output == OUTPUT_JSON, cli->out);
    report_release(&r);
}

int group_list(struct cli *cli, const struct group_args *a)
{
    struct survey s;
    int code = survey_map(cli, &s);

    (void)a;
    if (!code && !s.map)
        code = cli_fail(cli, "group list", COAT_NOT_INITIALISED, "");
    if (!code) {
        survey_nodes_promptly(cli, &s);
        print_list(cli, &s);
    }
    survey_release(&s);
    return code;
}
