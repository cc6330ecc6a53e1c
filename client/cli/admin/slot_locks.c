/* slot_locks.c - see slot_locks.h. */
#include "client/cli/admin/slot_locks.h"

#include <inttypes.h>

#include "client/cli/report.h"
#include "proto/op/round.h"

enum { RUNS_SHOWN = 6, RUNS_SIZE = RUNS_SHOWN * sizeof ",16382-16383" };

/* The node whose report of this group counts; NULL: there is none. */
static const struct node_status *reporter_of(const struct survey *s,
                                             unsigned index)
{
    uint32_t leader = survey_group(s, index).leader;
    const struct node_status *best = NULL;
    uint64_t applied = 0;

    for (unsigned i = 0; i < s->n_nodes; i++) {
        const struct node_status *n = &s->nodes[i].status;
        const struct replica_status *r =
            s->nodes[i].answered
                ? survey_replica(s, n->node, s->map->groups[index].id)
                : NULL;
        if (r && (leader ? n->node == leader : r->applied_index > applied)) {
            best = n;
            applied = r->applied_index;
        }
    }
    return best;
}

typedef void lock_visit(void *arg, const struct cluster_map *map,
                        const struct lock_status *k);

/* Gives how many were visited. */
static unsigned each_lock(const struct survey *s, uint64_t age_ms,
                          lock_visit *visit, void *arg)
{
    unsigned count = 0;

    for (unsigned i = 0; s->map && i < s->map->n_groups; i++) {
        const struct node_status *n = reporter_of(s, i);
        for (unsigned k = 0; n && k < n->n_locks; k++) {
            if (n->locks[k].group != s->map->groups[i].id ||
                n->locks[k].age_ms < age_ms)
                continue;
            visit(arg, s->map, &n->locks[k]);
            count++;
        }
    }
    return count;
}

static const char *keyspace_of(const struct cluster_map *map,
                               const struct lock_status *k)
{
    const struct map_keyspace *space = map_keyspace_find(map, k->keyspace);

    return space ? space->name : "?";
}

/* "7,20-29,..." into text[RUNS_SIZE]. */
static void runs_format(const struct slot_set *slots, char *text)
{
    unsigned first, last, n = 0;
    int at = 0;

    text[0] = 0;
    for (unsigned slot = 0;
         n <= RUNS_SHOWN && slot_set_run(slots, slot, &first, &last);
         slot = last + 1, n++) {
        size_t room = (size_t)(RUNS_SIZE - at);
        const char *comma = n ? "," : "";
        if (n == RUNS_SHOWN)
            at += snprintf(text + at, room, ",...");
        else if (first == last)
            at += snprintf(text + at, room, "%s%u", comma, first);
        else
            at += snprintf(text + at, room, "%s%u-%u", comma, first, last);
    }
}

static void add_row(void *report, const struct cluster_map *map,
                    const struct lock_status *k)
{
    char group[16], age[32], round[24], coordinator[24], count[16],
        runs[RUNS_SIZE];
    const char *cells[] = {group, keyspace_of(map, k), age, round, coordinator,
                           count, runs};

    snprintf(group, sizeof group, "%" PRIu32, k->group);
    time_format(k->age_ms, age);
    snprintf(round, sizeof round, "%" PRIu64, k->round);
    snprintf(coordinator, sizeof coordinator, "group %" PRIu32,
             map->owner[round_slot(k->keyspace)]);
    snprintf(count, sizeof count, "%u", slot_set_count(&k->slots));
    runs_format(&k->slots, runs);
    report_row(report, cells);
}

void slot_locks_print(const struct survey *s, uint64_t age_ms,
                      const char *before, FILE *out)
{
    static const struct report_column columns[] = {
        {"GROUP", true}, {"KEYSPACE", false}, {"AGE", true}, {"ROUND", true},
        {"COORDINATOR", false}, {"LOCKED", true}, {"SLOTS", false}};
    struct report r;

    report_init(&r, columns, ARRAY_LEN(columns));
    if (each_lock(s, age_ms, add_row, &r)) {
        fputs(before, out);
        report_print(&r, out);
    }
    report_release(&r);
}

static void add_object(void *list, const struct cluster_map *map,
                       const struct lock_status *k)
{
    json_t *j = json_object(), *runs = json_array();
    unsigned first, last;

    for (unsigned slot = 0; slot_set_run(&k->slots, slot, &first, &last);
         slot = last + 1)
        json_array_append_new(
            runs, json_pack("{sisi}", "first", (int)first, "last", (int)last));
    json_object_set_new(j, "group", json_integer(k->group));
    json_object_set_new(j, "keyspace", json_string(keyspace_of(map, k)));
    json_object_set_new(j, "age_ms", json_u64(k->age_ms));
    json_object_set_new(j, "round", json_u64(k->round));
    json_object_set_new(j, "coordinator",
                        json_integer(map->owner[round_slot(k->keyspace)]));
    json_object_set_new(j, "locked", json_integer(slot_set_count(&k->slots)));
    json_object_set_new(j, "slots", runs);
    json_array_append_new(list, j);
}

json_t *slot_locks_json(const struct survey *s, uint64_t age_ms)
{
    json_t *list = json_array();

    each_lock(s, age_ms, add_object, list);
    return list;
}
