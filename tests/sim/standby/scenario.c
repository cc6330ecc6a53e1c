/* scenario.c - see scenario.h. */
#include <inttypes.h>

#include "proto/standby/diagnosis.h"
#include "tests/sim/clients/users.h"
#include "tests/sim/faults/steward.h"
#include "tests/sim/standby/world.h"

enum {
    STEP_MS = 20,
    PROGRESS_MS = 60000, /* exceeds an agent's lease plus a switch's deadline */
    MOVED_MS = 120000,
    CALM_INTERVAL_MS = 700, /* lets all replicas become equal between cuts */
    OFFSET_MS = 8000,       /* of a region's clocks, either way */
    USERS_MS = 1000,
    REGION_SEED_SHIFT = 40,
};

/* In 2027. A forced promotion derives its versions from the date, and in 1970
 * all would start at the same floor (restore_version()). */
#define DATE_MS INT64_C(1800000000000)

const char *const standby_count_names[STANDBY_COUNTS] = {
    "switches", "cancelled", "forced",   "deposed",
    "returned", "cuts",      "compared", "standby reads",
    "beside a new group", "beside a merge"};

/* ---- what a seed means ---- */

static struct course draw_region(uint64_t seed)
{
    struct course x = course_base(seed, WANDER_ACROSS);

    x.o.groups = MIN_OF(x.o.groups, 4u);
    x.o.contiguous = true;
    x.o.view_bytes = 0;
    x.o.padding_bytes = 100;
    /* Moves delay switches. */
    x.o.regroups = x.o.slots = x.o.moves && seed % 3 == 0;
    return x;
}

struct course standby_course(uint64_t seed)
{
    static const enum row_number optional[] = {
        ROW_conditions, ROW_expiry, ROW_locks,       ROW_tenants,
        ROW_together,   ROW_queue,  ROW_evaluations, ROW_token,
        ROW_jobs,       ROW_caches, ROW_stream};
    struct course x = draw_region(seed);
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 53);
    memset(x.askers, 0, sizeof x.askers);
    for (unsigned i = 0; i < ARRAY_LEN(optional); i++)
        x.askers[optional[i]] = rng_below(&rng, 4) ? 0 : ASKERS_OF_ROW_MAX;
    x.askers[ROW_counters] = x.askers[ROW_bank] = ASKERS_OF_ROW_MAX;
    x.askers[ROW_collections] = x.askers[ROW_pairs] = ASKERS_OF_ROW_MAX;
    x.askers[ROW_renames] = seed % 3 == 2 ? 2 : 0;
    x.askers[ROW_flushes] = seed % 5 == 3 ? ASKERS_OF_ROW_MAX : 0;
    x.askers[ROW_filters] = seed % 7 == 5 ? ASKERS_OF_ROW_MAX : 0;
    x.askers[ROW_ids] = course_ids(seed);
    x.asker_pause_max += 30;
    x.standby = true;
    x.rounds = seed % 2 ? 1 : 2;
    x.every_ms = 400u << rng_below(&rng, 4);
    return x;
}

static void add_region(struct world *w, const struct course *x, struct trial *t)
{
    static const unsigned checks[ROW_KINDS] = {[ROW_leftovers] = 1};
    struct cluster_options o = x->o;

    if (w->n) {
        o = draw_region(o.seed + ((uint64_t)w->n << REGION_SEED_SHIFT)).o;
        o.groups = 1 + (x->o.groups + (unsigned)world_below(w, 4)) % 5;
        o.lists = x->o.lists;
        o.retention = x->o.retention;
        o.verify_ms = x->o.verify_ms;
        o.users_ms = x->o.users_ms;
        o.reads_stall = x->o.reads_stall;
        o.writes_fail = x->o.writes_fail;
        o.verbose = x->o.verbose;
        t = xcalloc(1, sizeof *t);
    }
    if (!o.users_ms && x->o.seed % 3 == 1)
        o.users_ms = USERS_MS;
    if (world_below(w, 2))
        o.wall_offset_ms = (int64_t)world_below(w, OFFSET_MS) * 2 - OFFSET_MS;
    o.wall_offset_ms += DATE_MS;
    t->faults.skip = x->skip;
    t->faults.n_skip = x->n_skip;
    world_add(w, t, o);
    if (w->fence_ms) /* it relies on clocks that do not jump */
        t->faults.weights[FAULT_clock] = 0;
    rows_init(&t->rows, &t->c, &t->clients, &t->homes, checks, 0);
    if (o.leases)
        leases_switch(&t->leases, &t->c);
}

/* Each workload takes its keys from another region. */
static void add_workload(struct world *w, const struct course *x)
{
    struct trial *t = w->promoted->t;
    struct clients *keys = &w->regions[w->n_workloads].t->clients;
    unsigned askers[ROW_KINDS];

    memcpy(askers, x->askers, sizeof askers);
    if (w->n_workloads) /* their keyspaces exist already */
        askers[ROW_tenants] = askers[ROW_caches] = askers[ROW_flushes] = 0;
    if (keys->c->o.groups == 1)
        askers[ROW_token] = 0;
    w->rows = &w->workloads[w->n_workloads++];
    rows_init(w->rows, &t->c, keys, &t->homes, askers, x->asker_pause_max);
    roles_redirect(w, w->promoted);
}

/* ---- conditions: each returns what a region still lacks, or NULL ---- */

typedef const char *condition(struct region *g);

static void await(struct world *w, condition *lacks, uint64_t ms)
{
    uint64_t end = w->regions[0].c->now + ms;

    for (struct region *g = w->regions; g < w->regions + w->n; g++) {
        for (const char *what; (what = lacks(g)); trial_run(g->t, STEP_MS))
            if (g->c->now >= end)
                cluster_fail(g->c, "%s at cut %" PRIu64 " (%s) waited in vain: "
                             "%s", cluster_role_name(g->map->role.kind),
                             g->state.position.cut.sequence, g->state.text,
                             what);
    }
}

static const char *archive(struct region *g)
{
    return g->w->cuts ? NULL : "a first cut";
}

static const char *loaded(struct region *g)
{
    return g->map->restoring ? "a base" : NULL;
}

static const char *moves(struct region *g)
{
    return g->map->role.kind == CLUSTER_PRIMARY ? steward_waits(g->c) : NULL;
}

/* Runs the command again if a switch was interrupted after its commit point.
 * Before that point, the primary must resume by itself. */
static void finish_switch(struct region *g)
{
    const struct standby_status s = {.role = g->map->role, .state = g->state};

    if (g == g->w->promoted && standby_awaits_successor(&s))
        operators_switch(g, world_find(g->w, s.state.successor.cluster));
}

static const char *one_primary(struct region *any)
{
    struct world *w = any->w;
    struct region *primary = NULL;

    if (operators_wait(w))
        return operators_wait(w);
    for (struct region *g = w->regions; g < w->regions + w->n; g++) {
        enum cluster_role role = g->map->role.kind;
        bool drains =
            g->state.draining && g->state.trouble != STANDBY_TROUBLE_FORK;
        if ((role == CLUSTER_STANDBY && !drains) ||
            (role == CLUSTER_DEPOSED && g->state.final_cut.id))
            continue;
        if (primary)
            return "only one primary";
        primary = g;
    }
    finish_switch(primary ? primary : w->promoted);
    if (!primary || !roles_is_writable(primary) ||
        primary->probe.written_at + 500 < primary->c->now ||
        cuts_head(w)->state.c != primary->c)
        return "a primary that takes writes and archives them";
    w->promoted = primary;
    return NULL;
}

static const char *replies(struct region *g)
{
    return rows_waiting(g->w->rows) ? "the workload's replies" : NULL;
}

static const char *caught_up(struct region *g)
{
    const struct sim_cut *head = cuts_head(g->w), *at;
    struct slice key = slice_str("probe");

    if (g->map->role.kind == CLUSTER_DEPOSED)
        return cuts_has(g->w, g->state.final_cut.id) ? NULL : "its last cut";
    if (g->map->role.kind != CLUSTER_STANDBY)
        return NULL;
    if (loaded(g))
        return loaded(g);
    at = cuts_find(g, g->state.position.cut.id);
    if (g->w->may_fork && !cuts_descends(head, at))
        return g->state.trouble == STANDBY_TROUBLE_FORK ? NULL : "an alarm";
    if (!cuts_descends(head, at) || g->state.file.cut.id || !g->compared ||
        replayed_value(&at->state, key).version < g->w->promoted->probe.version)
        return "the primary's last write";
    return NULL;
}

/* Checks the stores as soon as they are equal: cuts keep changing them. */
static const char *checked(struct region *g)
{
    bool serves = g == g->w->serving && !g->w->forced;
    const char *what = users_waits(g->c);
    struct trial *t = g->t;

    trial_verify(t, false);
    if (!what && !invariants_converged(&t->invariants))
        what = "equal replicas";
    if (!what && g->map->role.kind == CLUSTER_DEPOSED)
        return NULL;
    what = what ? what : steward_waits(g->c);
    what = what ? what : rows_unsettled(&t->rows);
    what = what || !serves ? what : rows_unsettled(g->w->rows);
    what = what ? what : invariants_left_over(&t->invariants);
    if (what)
        return what;
    homes_quiet(&t->homes, g->map);
    rows_quiet(&t->rows);
    row_caches.quiet(&t->rows, NULL); /* usage counters and eviction indexes */
    if (serves)
        rows_quiet(g->w->rows);
    return NULL;
}

/* ---- phases ---- */

static void begin_load(struct world *w)
{
    w->idle = false;
    w->interval_ms = 100u << world_below(w, 3);
    rows_run(w->rows);
}

static void begin_storm(struct world *w, const struct course *x)
{
    begin_load(w);
    w->storm = true;
    for (struct region *g = w->regions; g < w->regions + w->n; g++) {
        g->t->leases.storm = true;
        trial_verify(g->t, true);
        /* Faults prevent most switches, so some trials have only those that
         * roles.c aims at role changes. */
        if (x->o.seed % 4 != 2)
            faults_plan(&g->t->faults, x->storm_ms, x->every_ms);
    }
}

static void calm(struct world *w)
{
    w->storm = false;
    w->interval_ms = CALM_INTERVAL_MS;
    rows_stop(w->rows);
    for (struct region *g = w->regions; g < w->regions + w->n; g++) {
        g->t->leases.storm = false;
        g->offline_until = 0;
        cluster_heal(g->c);
    }
    if (w->forced)
        rows_abandon(w->rows);
    await(w, moves, MOVED_MS);
    await(w, one_primary, PROGRESS_MS);
    await(w, replies, PROGRESS_MS);
    w->idle = true;
    await(w, caught_up, PROGRESS_MS);
    await(w, checked, MOVED_MS);
}

static void storm(struct world *w, const struct course *x)
{
    begin_storm(w, x);
    trial_run(w->regions[0].t, x->storm_ms);
    if (world_below(w, 2))
        operators_stop(w);
    calm(w);
}

/* Returns NULL if no standby follows the primary. */
static struct region *any_standby(struct world *w)
{
    uint64_t first = world_below(w, w->n);

    for (unsigned i = 0; i < w->n; i++) {
        struct region *g = &w->regions[(first + i) % w->n];
        if (region_is_readable_standby(g) &&
            g->state.trouble != STANDBY_TROUBLE_FORK)
            return g;
    }
    return NULL;
}

static void finish_force(struct world *w, uint64_t storm_ms)
{
    trial_run(w->regions[0].t, storm_ms + 2 * w->fence_ms);
    calm(w);
    w->forced = false;
    w->drained = NULL;
    w->probe_version = w->promoted->probe.version;
}

/* An orderly promotion drains the archive. Others may overlap with a switch or
 * a rival promotion, and skip the archive unless a fence depends on it. */
static void force(struct world *w, const struct course *x)
{
    uint64_t before_ms = world_below(w, x->storm_ms / 2);
    bool orderly = world_below(w, 2), drain = orderly || w->fence_ms;

    w->forced = orderly;
    w->may_fork = !orderly;
    begin_storm(w, x);
    if (orderly && world_below(w, 2)) /* leaves something to drain */
        any_standby(w)->offline_until = w->promoted->c->now + before_ms;
    trial_run(w->regions[0].t, before_ms);
    w->forced = true;
    w->drained = orderly ? cuts_head(w) : NULL;
    if (world_below(w, w->fence_ms ? 8 : 2))
        w->promoted->offline_until = UINT64_MAX;
    operators_force(any_standby(w), 0, drain || !world_below(w, 3));
    if (!orderly && w->n > 2)
        operators_force(any_standby(w), 1, drain || world_below(w, 2));
    finish_force(w, x->storm_ms - before_ms);
}

/* It must keep all its data, and outrank a rival that may still be writing. */
static void bring_back(struct world *w, const struct course *x)
{
    struct region *g = w->regions;

    while (g->map->role.kind != CLUSTER_DEPOSED)
        if (++g == w->regions + w->n)
            return;
    w->forced = w->may_fork = true;
    w->drained = cuts_find(g, g->state.final_cut.id);
    begin_storm(w, x);
    rows_stop(w->rows);
    if (world_below(w, 2))
        w->promoted->offline_until = UINT64_MAX;
    operators_force(g, 0, true);
    finish_force(w, x->storm_ms);
    if (w->promoted != g)
        cluster_fail(g->c, "the deposed cluster has not returned");
}

static void calm_switch(struct world *w)
{
    struct region *to = any_standby(w);

    begin_load(w);
    operators_switch(w->promoted, to);
    await(w, one_primary, PROGRESS_MS);
    if (w->promoted != to)
        cluster_fail(to->c, "a switch without faults has failed");
    trial_run(to->t, CALM_INTERVAL_MS);
    calm(w);
}

static void add_totals(struct trial *first, const struct world *w)
{
    for (unsigned i = 1; i < w->n; i++) {
        first->c.hash ^= w->regions[i].c->hash;
        for (unsigned k = 0; k < FAULT_KINDS; k++)
            first->faults.count[k] += w->regions[i].t->faults.count[k];
    }
    for (unsigned i = 0; i < w->n_workloads; i++) {
        first->rows.count.retries += w->workloads[i].count.retries;
        first->rows.count.repeated += w->workloads[i].count.repeated;
        for (unsigned k = 0; k < ROW_KINDS; k++)
            first->rows.count.row[k] += w->workloads[i].count.row[k];
    }
}

void standby_run(struct trial *first, const struct course *x,
                 uint64_t counts[STANDBY_COUNTS])
{
    struct world *w = xcalloc(1, sizeof *w);

    rng_init(&w->rng, x->o.seed * 0xd1342543de82ef95u + 54);
    w->counts = counts;
    w->interval_ms = CALM_INTERVAL_MS;
    w->fence_ms = x->o.seed % 7 < 2 ? ARCHIVE_FENCE_MIN_MS : 0;
    w->promoted = w->regions;
    operators_start(w);
    while (w->n < (x->o.seed % 5 ? 2 : 3))
        add_region(w, x, first);
    add_workload(w, x);
    await(w, archive, PROGRESS_MS);
    if (world_below(w, 3)) { /* leaves more of the storm for switches */
        begin_load(w);
        await(w, loaded, PROGRESS_MS);
    }
    for (unsigned i = 0; i < x->rounds; i++)
        storm(w, x);
    if (x->o.seed % 2) {
        force(w, x);
        if (x->o.seed % 4 == 1)
            bring_back(w, x);
        add_region(w, x, NULL);
        add_workload(w, x);
        storm(w, x);
    }
    calm_switch(w);
    if (x->o.seed % 2 == 0) {
        begin_load(w);
        blackout_run(w->promoted);
        calm(w);
    }
    add_totals(first, w);
    world_release(w);
    free(w);
}
