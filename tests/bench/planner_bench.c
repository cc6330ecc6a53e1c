/* planner_bench.c - measures the planner's CPU time per step.
 *
 *     planner_bench [NODES [GROUPS]]
 *
 * One node of a cluster (by default 256 nodes and 1,024 groups) has been silent
 * long enough to be replaced. Runs the plan to completion, each step on a copy
 * of the map. No test checks the timings. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "node/core/control/plan/planner.h"
#include "tests/unit/proto/map_sample.h"

#define NOW UINT64_C(1000000000)

struct plays {
    unsigned steps, copies;
    double all_ms, most_ms;
};

static double now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static struct plays play(struct cluster_map **map, const struct facts *facts)
{
    struct plays p = {0};

    for (;;) {
        struct cluster_map *end;
        struct plan step;
        double began = now_ms(), took;
        unsigned n = planner_run(*map, facts, NOW, &step, 1, &end);
        took = now_ms() - began;
        map_free(*map);
        *map = end;
        p.all_ms += took;
        p.most_ms = took > p.most_ms ? took : p.most_ms;
        if (!n)
            return p;
        p.steps++;
        p.copies += step.change.kind == MAP_REPLICA_ADD ||
                    (step.change.kind == MAP_REPLICA_LEAVE && step.change.node);
    }
}

int main(int argc, char **argv)
{
    unsigned nodes = argc > 1 ? (unsigned)atoi(argv[1]) : NODE_COUNT_MAX;
    unsigned groups = argc > 2 ? (unsigned)atoi(argv[2]) : GROUP_COUNT_MAX;
    static struct node_facts heard[NODE_COUNT_MAX];
    static struct group_facts told[GROUP_COUNT_MAX + 1];
    struct facts facts = {.nodes = heard, .n_nodes = nodes, .groups = told};
    struct cluster_map *map =
        nodes && nodes <= NODE_COUNT_MAX ? sample_map(nodes, groups, 0) : NULL;
    unsigned had = 0;
    struct plays p;

    if (!map) {
        fprintf(stderr, "planner_bench: 1 to 256 nodes, 1 to 1024 groups\n");
        return 2;
    }
    map_activate(map);
    for (unsigned i = 0; i < nodes; i++)
        heard[i] = (struct node_facts){map->nodes[i].id, NOW, UINT64_MAX};
    facts.n_groups = map->n_groups;
    for (unsigned i = 0; i < map->n_groups; i++) /* 1 to 16 GiB */
        told[i] = (struct group_facts){
            .group = i, .bytes = (UINT64_C(1) + i * 7 % 16) << 30};
    (void)play(&map, &facts); /* start from a balanced cluster */
    map->nodes[0].silent_since = heard[0].heard_ms = 1;
    for (unsigned i = 0; i < map->n_groups; i++)
        had += map_replica_on(&map->groups[i], map->nodes[0].id) != NULL;
    p = play(&map, &facts);
    printf("%u nodes, %u groups, one node with %u replicas lost: %u steps, %u "
           "copies; a step takes %.2f ms of a core, at most %.2f ms\n", nodes,
           groups, had, p.steps, p.copies, p.all_ms / (p.steps + 1),
           p.most_ms);
    map_free(map);
    return 0;
}
