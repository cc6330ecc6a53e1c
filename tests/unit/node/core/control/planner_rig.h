/* planner_rig.h - test fixture: a cluster map with complete reports. */
#ifndef TESTS_UNIT_NODE_CORE_CONTROL_PLANNER_RIG_H
#define TESTS_UNIT_NODE_CORE_CONTROL_PLANNER_RIG_H

#include <string.h>

#include "node/core/control/plan/planner.h"
#include "tests/unit/node/core/core_test.h"
#include "tests/unit/proto/map_sample.h"

#define NOW UINT64_C(1000000000)
enum { STEPS_MAX = 20000 };

/* A cluster whose nodes initially all report as healthy. */
struct context {
    struct cluster_map *map;
    struct node_facts nodes[NODE_COUNT_MAX];
    struct group_facts groups[5];
    struct facts facts;
    struct plan *steps;
    unsigned n;
};

static inline void all_well(struct context *s)
{
    for (unsigned i = 0; i < s->map->n_nodes; i++)
        s->nodes[i] =
            (struct node_facts){s->map->nodes[i].id, NOW, UINT64_MAX};
    s->facts = (struct facts){.nodes = s->nodes, .n_nodes = s->map->n_nodes,
                              .since_ms = NOW - 3600000};
}

/* Simulates reports from all leaders: every replica votes unless it is being
 * created. */
static inline void all_told(struct context *s)
{
    assert_true(s->map->n_groups <= ARRAY_LEN(s->groups));
    for (unsigned i = 0; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];
        s->groups[i] = (struct group_facts){.group = g->id, .reported_ms = NOW,
                                            .n = g->n_replicas};
        for (unsigned k = 0; k < g->n_replicas; k++) {
            bool votes = g->replicas[k].state != REPLICA_CREATING;
            s->groups[i].replicas[k] = (struct replica_facts){
                .replica = g->replicas[k].id, .listed = true, .voter = votes,
                .in_step = votes};
        }
    }
    s->facts.groups = s->groups;
    s->facts.n_groups = s->map->n_groups;
}

static inline struct context *context(unsigned nodes, unsigned groups)
{
    struct context *s = xcalloc(1, sizeof *s);

    s->map = sample_map(nodes, groups, 0);
    s->steps = xcalloc(STEPS_MAX, sizeof *s->steps);
    map_activate(s->map);
    all_well(s);
    return s;
}

static inline void release(struct context *s)
{
    map_free(s->map);
    free(s->steps);
    free(s);
}

static inline struct map_node *node(struct context *s, uint32_t id)
{
    const struct map_node *n = map_node_find(s->map, id);

    assert_non_null(n);
    return &s->map->nodes[n - s->map->nodes];
}

static inline void join(struct context *s, unsigned id, const char *zone)
{
    struct map_change c = {.kind = MAP_NODE_ADD, .row = sample_node(id)};

    memcpy(c.row.zone, zone, strlen(zone) + 1);
    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    all_well(s);
}

/* Runs the planner to completion and stores the resulting map in `s`. */
static inline void run(struct context *s)
{
    struct cluster_map *end;

    s->n = planner_run(s->map, &s->facts, NOW, s->steps, STEPS_MAX, &end);
    assert_true(s->n < STEPS_MAX);
    assert_int_equal(map_check(end, NULL), STATUS_OK);
    map_free(s->map);
    s->map = end;
}

static inline unsigned replicas_on(const struct context *s, uint32_t id)
{
    unsigned n = 0;

    for (unsigned i = 0; i < s->map->n_groups; i++)
        n += map_replica_on(&s->map->groups[i], id) != NULL;
    return n;
}

static inline unsigned copies(const struct context *s)
{
    unsigned n = 0;

    for (unsigned i = 0; i < s->n; i++)
        n += s->steps[i].change.kind == MAP_REPLICA_ADD ||
             (s->steps[i].change.kind == MAP_REPLICA_LEAVE &&
              s->steps[i].change.node);
    return n;
}

static struct plan_shortage why; /* why can_spare() refused */

static inline enum status can_spare(const struct context *s, uint32_t id)
{
    return planner_can_spare(s->map, &s->facts, id, &why);
}

static inline uint32_t node_without(const struct map_group *g)
{
    uint32_t id = 1;

    while (map_replica_on(g, id))
        id++;
    return id;
}

#endif
