/* test_founding.c - concurrent attempts to found a cluster form exactly one. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/map/founding.h"
#include "tests/unit/proto/map_sample.h"

enum { NODES = 5, DRIVERS = 3, MAPS = 2048, SEEDS = 400 };

/* A process that tries to found the cluster. It queries each node's state, and
 * then sends its requests, one node per step. */
struct driver {
    struct founder survey[NODES];
    unsigned first, at; /* index of its first node; current step */
    struct founding_action action;
    struct cluster_map *proposal;
};

struct world {
    unsigned seed, n, n_maps;
    struct founder nodes[NODES];
    struct driver drivers[DRIVERS];
    struct cluster_map *maps[MAPS]; /* owned; all other pointers borrow */
};

static unsigned below(struct world *w, unsigned n)
{
    return (unsigned)rand_r(&w->seed) % n;
}

static void wipe(struct world *w, unsigned i)
{
    w->nodes[i] = (struct founder){.answered = true, .row = sample_node(i + 1),
                                   .level = FEATURE_LEVEL};
    for (unsigned k = 0; k < ID_BYTES; k++)
        w->nodes[i].row.directory[k] = (uint8_t)below(w, 256);
}

static struct world *world_new(unsigned seed, unsigned n)
{
    struct world *w = xcalloc(1, sizeof *w);

    w->seed = seed;
    w->n = n;
    for (unsigned i = 0; i < n; i++)
        wipe(w, i);
    for (unsigned i = 0; i < DRIVERS; i++)
        w->drivers[i].first = below(w, n);
    return w;
}

static void world_free(struct world *w)
{
    while (w->n_maps)
        map_free(w->maps[--w->n_maps]);
    free(w);
}

static struct cluster_map *new_map(struct world *w, const struct founder *v,
                                   unsigned n)
{
    struct map_plan plan = {.data_groups = 1, .cluster[ID_BYTES - 1] = 1};
    const char *why;

    assert_true(w->n_maps < MAPS);
    put_u64(plan.cluster, w->n_maps);
    assert_int_equal(founding_map(v, n, plan, &w->maps[w->n_maps], &why), 0);
    return w->maps[w->n_maps++];
}

static void deliver(struct founder *f, enum init_step step,
                    struct cluster_map *map)
{
    if (!map_node_of_directory(map, f->row.directory) ||
        (f->map && f->map != map) || founding_advance(&f->state, step))
        return;
    f->map = f->state == INIT_STATE_BLANK ? NULL : map;
    memcpy(f->cluster, map->cluster, ID_BYTES);
}

static void step(struct world *w, struct driver *d)
{
    unsigned i = d->at % w->n;
    struct founder *f = &w->nodes[(d->first + i) % w->n];

    if (d->at == w->n) {
        d->action = founding_next(d->survey, w->n, d == w->drivers);
        if (d->action.verdict == FOUNDING_NEW)
            d->proposal = new_map(w, d->survey, w->n);
        else if (d->action.map)
            d->proposal = w->maps[get_u64(d->action.map->cluster)];
    }
    if (d->at < w->n)
        d->survey[i] = *f;
    else if (d->action.targets[i])
        deliver(f, d->action.step,
                d->survey[i].map ? d->survey[i].map : d->proposal);
    d->at = (d->at + 1) % (2 * w->n);
}

/* Counts the active nodes. Fails if they are in different clusters. */
static unsigned count_active(const struct world *w)
{
    const struct cluster_map *map = NULL;
    unsigned n = 0;

    for (const struct founder *f = w->nodes; f < w->nodes + w->n; f++) {
        if (f->state != INIT_STATE_ACTIVE)
            continue;
        assert_true(!map || map == f->map);
        map = f->map;
        n++;
    }
    return n;
}

static void finish(struct world *w)
{
    for (unsigned i = 0; i < 40 * w->n; i++)
        step(w, &w->drivers[1]);
}

/* Returns true if the cluster formed with a directory that was since wiped. */
static bool needs_replacement(const struct world *w)
{
    for (unsigned i = 0; i < w->n; i++)
        for (unsigned k = 0; k < w->n; k++)
            if (w->nodes[i].state == INIT_STATE_ACTIVE &&
                !map_node_of_directory(w->nodes[i].map,
                                       w->nodes[k].row.directory))
                return true;
    return false;
}

TEST(random_interleavings_form_one_cluster)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct world *w = world_new(seed, 1 + seed % NODES);
        for (unsigned turns = below(w, 100); turns--;) {
            struct driver *d = &w->drivers[below(w, DRIVERS)];
            for (unsigned k = 1u << below(w, 5); k--; count_active(w))
                step(w, d);
            if (!below(w, 10))
                d->at = 0; /* Simulate a restart of this driver. */
            if (seed % 2 && !below(w, count_active(w) ? 60 : 8))
                wipe(w, below(w, w->n));
        }
        finish(w);
        if (count_active(w) != w->n && !needs_replacement(w))
            fail_msg("seed %u: %s", seed, w->drivers[1].action.why);
        world_free(w);
    }
}

/* Breaks if nodes that accepted different initial maps never form a cluster.
 * Concurrent inits of an earlier release could leave that state. */
TEST(founders_with_different_maps_start_over)
{
    struct world *w = world_new(1, 3);

    for (unsigned i = 0; i < 2; i++)
        deliver(&w->nodes[i], INIT_ACCEPT, new_map(w, w->nodes, 3));
    finish(w);
    assert_int_equal(count_active(w), 3);
    world_free(w);
}

TEST(an_incomplete_survey_changes_nothing)
{
    struct world *w = world_new(1, 3);

    deliver(&w->nodes[0], INIT_ACCEPT, new_map(w, w->nodes, 3));
    assert_int_equal(founding_next(w->nodes, 2, true).verdict,
                     FOUNDING_BAD_LIST);
    w->nodes[2] = (struct founder){.address = "c:1"};
    assert_int_equal(founding_next(w->nodes, 3, true).verdict,
                     FOUNDING_BLOCKED);
    world_free(w);
}

TEST(founders_must_agree_and_be_ready)
{
    struct world *w = world_new(1, 3);
    struct founder *v = w->nodes, swapped[] = {v[1], v[0]};
    const struct map_plan usual = {0}, four = {.data_groups = 4};
    char why[FOUNDING_WHY_SIZE];

    founding_describe(v, 2, &usual, false, v[0].plan);
    founding_describe(swapped, 2, &four, false, v[1].plan);
    v[0].ready = true;
    assert_false(founding_agreed(v, 2, v[0].plan, why));
    v[1].ready = true;
    assert_true(founding_agreed(v, 2, v[0].plan, why));
    founding_describe(v + 1, 2, &usual, false, v[1].plan);
    assert_false(founding_agreed(v, 2, v[0].plan, why));
    founding_describe(v, 2, &usual, true, v[1].plan);
    assert_false(founding_agreed(v, 2, v[0].plan, why));
    world_free(w);
}

TEST(standalone_founders_start_with_one_group)
{
    static const struct {
        struct map_plan plan;
        unsigned standalone, groups;
        bool on_demand, automatic;
    } cases[] = {
        {{.data_groups = 0}, 3, 1, true, true},
        {{.data_groups = 0}, 2, 12, false, true},
        {{.data_groups = 1}, 3, 1, false, false},
        {{.on_demand = true}, 0, 1, true, true},
        {{.on_demand = true, .data_groups = 5}, 0, 5, true, true},
        {{.standby = true}, 3, 1, true, true},
        {{.restoring = true, .replicas = 1}, 3, 12, true, true},
    };
    struct world *w = world_new(1, 3);
    struct founding_action action;
    struct cluster_map *m;
    const char *why;

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        struct map_plan plan = cases[i].plan;

        plan.cluster[0] = 1;
        for (unsigned k = 0; k < 3; k++) {
            w->nodes[k].threads = 4;
            w->nodes[k].standalone = k < cases[i].standalone;
        }
        assert_int_equal(founding_map(w->nodes, 3, plan, &m, &why), STATUS_OK);
        assert_int_equal(m->n_groups - 1, cases[i].groups);
        assert_int_equal(m->on_demand, cases[i].on_demand);
        assert_int_equal(m->group_bytes != 0, cases[i].automatic);
        map_free(m);
    }
    w->nodes[1].level = SERVING_LEVEL_MIN - 1;
    assert_int_equal(founding_map(w->nodes, 3, cases[3].plan, &m, &why),
                     STATUS_INVALID);
    assert_non_null(strstr(why, "before 0.5.0"));
    action = founding_next(w->nodes, 3, false);
    assert_int_equal(action.verdict, FOUNDING_BLOCKED);
    assert_non_null(strstr(action.why, "before 0.5.0"));
    world_free(w);
}
