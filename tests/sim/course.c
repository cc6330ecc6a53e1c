/* course.c - see course.h. */
#include "tests/sim/course.h"

#include <inttypes.h>
#include <string.h>

#include "node/core/peer/quiesce.h"
#include "node/core/txn/coordinator_private.h"
#include "tests/sim/clients/users.h"
#include "tests/sim/faults/steward.h"
#include "tests/sim/growth.h"
#include "tests/sim/net/addresses.h"
#include "tests/sim/service.h"
#include "tests/sim/standby/scenario.h"

enum {
    FIRST_MS = 1500,        /* leaders are elected */
    PROGRESS_MS = 10 * 500, /* ten election timeouts */
    ANSWERED_MS = 4000,     /* beyond the longest deadline */
    AGAIN_MS = 10000,       /* an asker has waited for nothing, asks again */
    READ_MS = 2000,
    LULL_EVERY_MS = 2500,   /* between faults: groups come to rest again */
    CONVERGED_MS = 15000,
    UNLOCKED_MS = 15000,    /* after healing */
    FINE_MS = 3000,         /* without faults no request takes so long */
    MOVED_MS = 120000,      /* nodes and replicas are where they belong */
    VIEW_BYTES = 2600, /* more than any one command of rows needs */
    FIRST_NODES_MAX = 5,    /* of which a cluster is made */
};

/* ---- what a seed means ---- */

/* Few trials have transactions of 4 MiB, and files that hold them; not much
 * else, as these take long. */
static void make_heavy(struct course *x)
{
    enum { FILE_BYTES = 16 << 20 };

    x->o.segment_bytes = FILE_BYTES;
    x->o.nodes = x->o.replicas = 3;
    x->o.victims = MIN_OF(x->o.victims, 1u);
    x->o.groups = x->rounds = 1;
    x->o.flush_bytes = FILE_BYTES;
    x->o.view_bytes = 0;
    x->storm_ms = MIN_OF(x->storm_ms, 8000u);
    memset(x->askers, 0, sizeof x->askers);
    x->askers[ROW_tenants] = 2;
}

/* What was added later has draws of its own, and is not in every trial: so most
 * seeds still mean what they meant. */
static void draw_more(struct course *x, uint64_t seed)
{
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 6);
    if (!rng_below(&rng, 4))
        x->askers[ROW_tenants] = 1 + (unsigned)rng_below(
                                         &rng, ASKERS_OF_ROW_MAX);
    if (!rng_below(&rng, 4))
        x->askers[ROW_moments] = 1 + (unsigned)rng_below(
                                         &rng, ASKERS_OF_ROW_MAX);
    if (!rng_below(&rng, 6)) {
        x->askers[ROW_large] = ASKERS_OF_ROW_MAX;
        x->o.view_bytes = VIEW_BYTES;
    }
    x->o.uneven = !rng_below(&rng, 4);
    if (!rng_below(&rng, 3))
        x->writers = 1 + (unsigned)rng_below(&rng, WRITERS_MAX);
    if (!rng_below(&rng, 50))
        make_heavy(x);
    else if (!rng_below(&rng, 5))
        x->o.part_bytes = 50 + rng_below(&rng, 400);
}

/* The same again. */
static void draw_newest(struct course *x, uint64_t seed)
{
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 7);
    if (!rng_below(&rng, 4) && !x->o.segment_bytes)
        x->askers[ROW_together] = 1 + (unsigned)rng_below(
                                          &rng, ASKERS_OF_ROW_MAX);
}

unsigned course_pause_interval(uint64_t seed)
{
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 401);
    return rng_below(&rng, 2) ? 0 : 100u << rng_below(&rng, 6);
}

static void draw_lull(struct course *x, uint64_t seed)
{
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 19);
    if (!rng_below(&rng, 2) && x->o.nodes > 1)
        x->lull_ms = 4000 + (unsigned)rng_below(&rng, 12000);
}

/* With a short election timeout, only promises protect a lease. Without leases,
 * a clock may even stop. */
static void draw_leases(struct course *x, uint64_t seed)
{
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 101);
    x->o.leases = rng_below(&rng, 2);
    if (rng_below(&rng, 3))
        return;
    x->o.election_ms = x->o.leases ? 200 : 0;
    x->o.clocks_stop = !x->o.leases;
}

/* Where disks may be damaged a replica that goes might be one too many. The
 * stream is one that leaves the seeds of planted.txt as they were. */
static void draw_moves(struct course *x, uint64_t seed, bool always)
{
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 235657);
    x->o.moves = (!rng_below(&rng, 2) || always) && x->o.nodes > 1 &&
                 !x->o.victims && !x->o.segment_bytes;
    x->o.level = FEATURE_LEVEL;
    /* With moves, an older cluster raises its level, and is then upgraded. */
    if (!rng_below(&rng, 8)) {
        x->o.level = SERVING_LEVEL_MIN - (x->o.moves && seed % 2);
        x->o.no_controller = !x->o.moves;
    }
    if (!x->o.moves)
        return;
    x->o.outside = (unsigned)rng_below(&rng, 3);
    x->o.nodes += x->o.outside;
    x->clients = MAX_OF(x->clients, x->o.nodes);
}

/* Slots do in every second trial in which nodes and replicas do. */
static void draw_slots(struct course *x, uint64_t seed, enum wanders what)
{
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 13);
    x->o.slots = x->o.moves && x->o.groups > 1 && what != WANDER_NODES &&
                 (!rng_below(&rng, 2) || what == WANDER_SLOTS);
    /* What moves takes several pages, or one; the files of the log are small,
     * too. */
    x->o.copy_bytes = rng_below(&rng, 3) ? 200u << rng_below(&rng, 6) : 16384;
}

/* Groups do in every second trial in which slots do; backups are taken then. */
static void draw_groups(struct course *x, uint64_t seed, enum wanders what)
{
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 17);
    x->o.regroups = what == WANDER_GROUPS
                        ? x->o.moves
                        : what == WANDER_SOME && x->o.slots &&
                              !rng_below(&rng, 2);
    x->o.slots |= x->o.regroups;
    if (x->o.regroups)
        x->askers[ROW_backups] = ASKERS_OF_ROW_MAX;
}

/* Adds the workloads of collections. Gives what comes and goes. */
static enum wanders draw_types(struct course *x, uint64_t seed)
{
    static const enum wanders with[] = {WANDER_NODES, WANDER_SLOTS,
                                        WANDER_SLOTS, WANDER_GROUPS,
                                        WANDER_GROUPS};
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 23);
    x->o.victims = 0;
    x->o.nodes = MAX_OF(x->o.nodes, 3u);
    x->o.replicas = MAX_OF(x->o.replicas, 3u);
    if (x->o.segment_bytes)
        return WANDER_SOME;
    x->askers[ROW_collections] = ASKERS_OF_ROW_MAX;
    x->askers[ROW_queue] = rng_below(&rng, 2) ? ASKERS_OF_ROW_MAX : 0;
    x->askers[ROW_leftovers] = 1;
    x->askers[ROW_stream] = seed % 3 == 1 ? ASKERS_OF_ROW_MAX : 0;
    x->askers[ROW_evaluations] = seed % 3 ? 0 : ASKERS_OF_ROW_MAX;
    x->askers[ROW_blocking] = x->askers[ROW_queue] ? 0 : ASKERS_OF_ROW_MAX;
    return with[rng_below(&rng, ARRAY_LEN(with))];
}

/* Rows that have no part in transactions are mostly left out: their keys have
 * the same slots, and so they would only wait. Gives what comes and goes. */
static enum wanders draw_across(struct course *x, uint64_t seed)
{
    static const enum row_number rows[] = {
        ROW_bank,  ROW_expiry, ROW_collections, ROW_pairs,
        ROW_token, ROW_jobs,   ROW_evaluations};
    enum wanders what;
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 29);
    x->o.across = true;
    x->o.segment_bytes = 0;
    x->o.groups = MAX_OF(x->o.groups, 2u);
    what = draw_types(x, seed);
    for (unsigned i = 0; i < ROW_KINDS; i++)
        if (i != ROW_leftovers && i != ROW_caches && i != ROW_stream &&
            i < ROW_consumers && rng_below(&rng, 2))
            x->askers[i] = 0;
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        x->askers[rows[i]] = rng_below(&rng, 2) ? ASKERS_OF_ROW_MAX : 0;
    x->askers[ROW_backups] = rng_below(&rng, 4) ? 0 : ASKERS_OF_ROW_MAX;
    if (x->askers[ROW_backups])
        x->askers[ROW_bank] = ASKERS_OF_ROW_MAX;
    x->askers[ROW_renames] = seed % 4 == 3 ? 2 : 0;
    x->askers[ROW_flushes] = seed % 4 == 2 ? ASKERS_OF_ROW_MAX : 0;
    x->askers[ROW_filters] = seed % 7 == 5 ? ASKERS_OF_ROW_MAX : 0;
    x->o.lists = rng_below(&rng, 2);
    x->o.entry_bytes = rng_below(&rng, 3) ? 600u << rng_below(&rng, 4) : 0;
    x->o.part_bytes = rng_below(&rng, 2) ? 200 + rng_below(&rng, 800) : 0;
    return what;
}

unsigned course_ids(uint64_t seed)
{
    return seed % 17 == 14 ? ASKERS_OF_ROW_MAX : 0;
}

static struct course draw(uint64_t seed, enum wanders what)
{
    static const unsigned nodes[] = {3, 3, 5, 3, 1, 5, 3, 5};
    struct rng rng;
    struct course x = {.o.seed = seed};
    struct cluster_options *o = &x.o;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 5);
    o->nodes = nodes[rng_below(&rng, ARRAY_LEN(nodes))];
    o->loops = 1 + (unsigned)rng_below(&rng, 3);
    o->groups = 1 + (unsigned)rng_below(&rng, 4);
    if (rng_below(&rng, 8) == 0)
        o->groups = CLUSTER_FIRST_GROUPS_MAX;
    o->replicas = o->nodes == 1 ? 1 : 3;
    if (o->nodes == 5 && rng_below(&rng, 2))
        o->replicas = 5;
    o->flush_bytes = 2000 + rng_below(&rng, 7) * 5000;
    o->trailing = 1 + (unsigned)rng_below(&rng, 5) * 10;
    if (rng_below(&rng, 4) == 0) { /* logs are cut all the time */
        o->flush_bytes = 200;
        o->trailing = rng_below(&rng, 2) ? 1 : o->trailing;
    }
    o->padding_bytes = rng_below(&rng, 6) ? 100 : 600000;
    o->clocks = rng_below(&rng, 2) ? 1000000 : 0;
    o->contiguous = rng_below(&rng, 8) > 0;
    if (rng_below(&rng, 2))
        o->victims = (o->replicas - 1) / 2;
    x.clients = FIRST_NODES_MAX + (unsigned)rng_below(&rng, 4);
    (void)rng_below(&rng, 7); /* so that recorded seeds keep their options */
    x.depth = 1 + (unsigned)rng_below(&rng, 6);
    x.pause_max = 20 + (unsigned)rng_below(&rng, 120);
    x.rounds = 1 + (unsigned)rng_below(&rng, 3);
    x.storm_ms = 6000 + (unsigned)rng_below(&rng, 14000);
    x.every_ms = 100u << rng_below(&rng, 5);
    x.registers = rng_below(&rng, 2);
    x.asker_pause_max = 10 + (unsigned)rng_below(&rng, 100);
    for (unsigned i = 0; i < ROW_tenants; i++)
        x.askers[i] = (unsigned)rng_below(&rng, ASKERS_OF_ROW_MAX + 1);
    o->recent_bytes = rng_below(&rng, 2) ? 0 : 200 << 10;
    if (o->nodes > 1)
        x.finale_ms = 3000 + (unsigned)rng_below(&rng, 6000);
    draw_more(&x, seed);
    draw_newest(&x, seed);
    x.o.pause_interval = course_pause_interval(seed);
    draw_lull(&x, seed);
    draw_leases(&x, seed);
    if (what == WANDER_TYPES)
        what = draw_types(&x, seed);
    else if (what == WANDER_ACROSS || what == WANDER_EVICT)
        what = draw_across(&x, seed);
    draw_moves(&x, seed, what != WANDER_SOME);
    draw_slots(&x, seed, what);
    draw_groups(&x, seed, what);
    if (o->across)
        o->level = FEATURE_LEVEL;
    x.askers[ROW_ids] = course_ids(seed);
    o->no_controller &= o->level < FEATURE_LEVEL;
    return x;
}

struct course course_of(uint64_t seed)
{
    return draw(seed, WANDER_SOME);
}

static struct course draw_streams(uint64_t seed)
{
    struct course x = draw(seed, seed % 4 ? WANDER_TYPES : WANDER_ACROSS);

    x.o.level = FEATURE_LEVEL;
    x.o.no_controller = false;
    x.askers[ROW_consumers] = ASKERS_OF_ROW_MAX;
    x.askers[ROW_backups] = 0;
    return x;
}

static struct course draw_archive(uint64_t seed)
{
    struct course x = seed % 3 ? draw(seed, WANDER_ACROSS) : draw_streams(seed);

    if (x.o.segment_bytes) /* its log files would have several parts */
        x = draw(seed, WANDER_ACROSS);
    x.askers[ROW_archive] = x.askers[ROW_bank] = ASKERS_OF_ROW_MAX;
    x.askers[ROW_caches] = seed % 3 == 1 ? ASKERS_OF_ROW_MAX : 0;
    x.askers[ROW_tenants] = seed % 5 == 4 ? 2 : 0;
    if (x.askers[ROW_caches])
        x.askers[ROW_backups] = 0;
    x.o.view_bytes = x.askers[ROW_large] = 0; /* too small for this row */
    /* Few cuts succeed in a heavy storm, so prefer many light trials. */
    if (seed % 8) {
        x.rounds = x.depth = 1;
        x.writers = x.lull_ms = 0;
        x.askers[ROW_scans] = x.askers[ROW_conditions] = 0;
        x.askers[ROW_counters] = x.askers[ROW_moments] = 0;
        x.storm_ms = MIN_OF(x.storm_ms, 10000u);
        x.every_ms = MAX_OF(x.every_ms, 400u);
        x.o.groups = MIN_OF(MAX_OF(x.o.groups, 2u), 4u);
        x.o.contiguous = true;
    }
    return x;
}

struct course course_base(uint64_t seed, enum wanders what)
{
    bool addresses = what == WANDER_ADDRESSES;
    struct course x = draw(seed, addresses ? WANDER_NODES : what);

    if (what == WANDER_STREAMS)
        return draw_streams(seed);
    if (what == WANDER_ARCHIVE)
        return draw_archive(seed);
    if (what == WANDER_STANDBY)
        return standby_course(seed);
    if (what == WANDER_GROWTH)
        return growth_course(seed);
    x.o.addresses = addresses;
    if (what == WANDER_EVICT) { /* a restored cache goes on evicting */
        x.askers[ROW_caches] = ASKERS_OF_ROW_MAX;
        x.askers[ROW_backups] = 0;
    }
    return x;
}

struct course course_wandering(uint64_t seed, enum wanders what)
{
    struct course x = course_base(seed, what);

    if (what < WANDER_TYPES || what > WANDER_STREAMS || seed % 4 != 2)
        return x;
    /* Disk damage takes the place of moves, as in draw_moves(). */
    x.o.victims = (x.o.replicas - 1) / 2;
    x.o.moves = x.o.slots = x.o.regroups = false;
    x.o.nodes -= x.o.outside;
    x.o.outside = 0;
    x.o.level = FEATURE_LEVEL;
    if (seed % 8 == 2) /* permanent losses would be too rare otherwise */
        x.losses = UINT64_MAX;
    return x;
}

struct course course_large(uint64_t seed)
{
    struct course x = course_of(seed);

    x.o.nodes = 5;
    x.o.outside = 0;
    x.o.groups = 8;
    x.o.replicas = 3;
    x.o.victims = (unsigned)(seed % 2);
    x.o.moves &= !x.o.victims;
    x.o.slots &= x.o.moves;
    x.o.regroups &= x.o.moves;
    return x;
}

/* ---- after a storm ---- */

/* How every replica of a group is. */
static void say_group(struct trial *t, uint32_t group)
{
    for (unsigned i = 0; i < t->c.o.nodes; i++) {
        struct sim_node *n = &t->c.nodes[i];
        struct replica *r = n->up ? trial_replica(n, group) : NULL;
        if (!r)
            continue;
        cluster_say(&t->c,
                    "group %u on node %u: replica %" PRIu64 " %s, mode %d, "
                    "role %d, term %" PRIu64 ", leader %" PRIu64
                    ", log ..%" PRIu64 ", committed %" PRIu64
                    ", applied %" PRIu64 ", members at %" PRIu64
                    ", %zu wait, %u in flight",
                    group, n->id, r->id,
                    !r->raft                              ? "out"
                    : group_is_voter(r->raft, r->id)      ? "voter"
                                                          : "standby",
                    (int)r->mode, (int)r->role, r->term, r->leader,
                    r->raft ? group_last(r->raft) : 0, r->committed,
                    r->applied, r->change_index, (size_t)r->proposals.waiting,
                    proposals_in_flight(&r->proposals));
    }
}

[[noreturn]] static void no_progress(struct trial *t, const size_t *asked,
                                     unsigned probes)
{
    const struct history *h = &t->clients.h;
    unsigned bad = 0;

    network_say(&t->c);
    for (unsigned i = 0; i < probes; i++) {
        const struct past *p = asked[i] < h->n ? &h->v[asked[i]] : NULL;
        if (cluster_is_out(&t->c.nodes[i % t->c.o.nodes]))
            continue;
        if (p && p->state == PAST_ANSWERED && p->status == STATUS_OK)
            continue;
        if (!bad++)
            say_group(t, i / t->c.o.nodes + 1);
        cluster_say(&t->c, "no progress: node %u, group %u: %s",
                    t->c.nodes[i % t->c.o.nodes].id, i / t->c.o.nodes + 1,
                    !p                              ? "not asked"
                    : p->state == PAST_ANSWERED     ? status_name(p->status)
                                                    : "no answer");
    }
    cluster_fail(&t->c, "no progress: %u of %u probes", bad, probes);
}

/* Has the node a replica with writes of which it will hear no more, as its
 * group has put it out? Their connection waits until the map says that. */
static bool waits_for_the_map(struct trial *t, struct sim_node *n)
{
    for (uint32_t group = 1; group < CLUSTER_GROUPS_MAX; group++) {
        const struct replica *r = trial_replica(n, group);
        struct sim_node *leader = trial_leader(t, group);
        if (r && proposals_in_flight(&r->proposals) && leader &&
            !members_find(group_members(trial_replica(leader, group)->raft),
                          r->id))
            return true;
    }
    return false;
}

/* Sets through each node to each group until all succeed. */
static void progress(struct trial *t)
{
    unsigned probes = t->c.o.nodes * t->c.o.groups, good = 0;
    size_t asked[CLUSTER_NODES_MAX * CLUSTER_GROUPS_MAX];
    uint64_t end = t->c.now + PROGRESS_MS, latest = end + PROGRESS_MS;
    struct history *h = &t->clients.h;

    memset(asked, 0xff, sizeof asked);
    while (good < probes) {
        for (unsigned i = 0; i < t->c.o.nodes && t->c.now >= end; i++)
            if (waits_for_the_map(t, &t->c.nodes[i]))
                end = latest;
        if (t->c.now >= end)
            no_progress(t, asked, probes);
        for (unsigned i = 0; i < probes; i++) {
            unsigned at = i % t->c.o.nodes;
            struct sim_node *n = &t->c.nodes[at];
            unsigned key = i / t->c.o.nodes * KEYS_PER_GROUP;
            const struct past *p = asked[i] < h->n ? &h->v[asked[i]] : NULL;
            if (cluster_is_out(n) ||
                (p && (p->state == PAST_PENDING || p->status == STATUS_OK)))
                continue;
            if (p)
                cluster_say(&t->c, "probe of group %u by node %u: %s",
                            i / t->c.o.nodes + 1, n->id,
                            status_name(p->status));
            if (t->clients.v[at].outstanding < CLIENT_DEPTH_MAX)
                asked[i] = clients_ask(&t->clients, at, n, OP_SET,
                                       READ_LINEARIZABLE, key);
        }
        cluster_run(&t->c, t->c.now + 50);
        homes_calm(&t->homes);
        good = 0;
        for (unsigned i = 0; i < probes; i++)
            good += cluster_is_out(&t->c.nodes[i % t->c.o.nodes]) ||
                    (asked[i] < h->n && h->v[asked[i]].status == STATUS_OK &&
                     h->v[asked[i]].state == PAST_ANSWERED);
    }
}

/* Returns true if a damaged replica has yet to be rebuilt. A node that has lost
 * its identity needs an operator, and so does damage without a controller. */
static bool awaits_repair(struct trial *t)
{
    bool waits = false;

    for (unsigned i = 0; i < t->c.o.victims; i++) {
        struct sim_node *n = &t->c.nodes[i];
        if (cluster_is_out(n) || t->c.o.no_controller)
            return false;
        for (unsigned k = 0; k < n->n_replicas; k++)
            waits |= !invariants_counts(n, n->replicas[k].group);
        for (unsigned k = 0; n->damaged && k < n->map->n_groups; k++)
            waits |= placement_lacks(n->map, n->map->groups[k].id);
    }
    return waits;
}

/* NULL: for nothing. */
static const char *waits_for(struct trial *t)
{
    const char *what = users_waits(&t->c);

    if (!what)
        what = addresses_waits(&t->c);
    if (!what)
        what = steward_waits(&t->c);
    if (!what && awaits_repair(t))
        what = "a damaged replica is rebuilt";
    if (!what && !invariants_converged(&t->invariants))
        what = "equal replicas";
    return what ? what : rows_unsettled(&t->rows);
}

static void converge(struct trial *t)
{
    bool moves = t->c.o.moves || (t->c.o.victims && !t->c.o.no_controller);
    uint64_t end = t->c.now + (moves ? MOVED_MS : CONVERGED_MS);
    const char *what;

    while ((what = waits_for(t))) {
        if (t->c.now >= end) {
            network_say(&t->c);
            for (uint32_t g = 0; g < CLUSTER_GROUPS_MAX; g++)
                say_group(t, g);
            cluster_fail(&t->c, "waited in vain: %s", what);
        }
        homes_calm(&t->homes);
        trial_run(t, t->c.o.across ? 20 : 1); /* to look takes long */
    }
}

static void answer_askers(struct trial *t)
{
    uint64_t end = t->c.now + AGAIN_MS;

    while (rows_waiting(&t->rows)) {
        if (t->c.now >= end)
            rows_waited(&t->rows);
        trial_run(t, 1);
    }
}

/* 0: no group has locks of a transaction. */
static uint32_t locked_group(struct trial *t)
{
    for (uint32_t g = 1; g < CLUSTER_GROUPS_MAX; g++) {
        struct sim_node *n = trial_leader(t, g);
        if (n && locks_overlap(&trial_replica(n, g)->machine.locks, NULL))
            return g;
    }
    return 0;
}

static void await_unlocked(struct trial *t)
{
    uint32_t group;

    while ((group = locked_group(t))) {
        if (t->c.now >= t->homes.healed_at + UNLOCKED_MS)
            cluster_fail(&t->c, "group %u still has locks", group);
        trial_run(t, 1);
    }
}

/* All who belong to the cluster have the same one. */
static const struct cluster_map *some_map(const struct trial *t)
{
    const struct sim_node *n = t->c.nodes;

    while (cluster_is_out(n))
        n++;
    return n->map;
}

void course_heal(struct trial *t)
{
    cluster_heal(&t->c);
    homes_healed(&t->homes);
    clients_stop(&t->clients);
    rows_stop(&t->rows);
    progress(t);
    cluster_run(&t->c, t->c.now + ANSWERED_MS);
    if (clients_waiting(&t->clients))
        cluster_fail(&t->c, "%u requests were never answered",
                     clients_waiting(&t->clients));
    answer_askers(t);
}

void course_calm(struct trial *t)
{
    course_heal(t);
    trial_verify(t, false);
    await_unlocked(t);
    converge(t);
    homes_quiet(&t->homes, some_map(t));
    rows_quiet(&t->rows);
}

/* ---- the end ---- */

/* A node that still belongs to the cluster. */
static struct sim_node *some_node(struct trial *t)
{
    unsigned first = (unsigned)cluster_random(&t->c, t->c.o.nodes - 1);
    struct sim_node *n;

    do
        n = &t->c.nodes[first++ % t->c.o.nodes];
    while (cluster_is_out(n));
    return n;
}

static bool was_read(struct trial *t, size_t number)
{
    const struct past *p = &t->clients.h.v[number];

    return p->state == PAST_ANSWERED &&
           (p->status == STATUS_OK || p->status == STATUS_NOT_FOUND);
}

/* Every key, from several nodes at once. A store that turns out to be damaged
 * only now costs its group a new leader. */
static void read_everything(struct trial *t)
{
    enum { TRIES = 6 };
    size_t asked[CLIENT_KEYS_MAX];
    unsigned left = t->clients.n_keys;

    memset(asked, 0xff, sizeof asked);
    for (unsigned try = 0; left && try < TRIES; try++) {
        for (unsigned key = 0; key < t->clients.n_keys; key++) {
            struct sim_node *n = some_node(t);
            if (asked[key] != SIZE_MAX && was_read(t, asked[key]))
                continue;
            asked[key] = clients_ask(&t->clients, n->place, n, OP_GET,
                                     READ_LINEARIZABLE, key);
            if (key % 6 == 5)
                cluster_run(&t->c, t->c.now + 200);
        }
        cluster_run(&t->c, t->c.now + READ_MS);
        left = 0;
        for (unsigned key = 0; key < t->clients.n_keys; key++)
            left += !was_read(t, asked[key]);
        /* A leader may yet go to where the last change of the map wants it. */
        if (left && !t->c.o.victims && (try || !t->c.o.moves))
            break;
    }
    if (left)
        cluster_fail(&t->c, "%u keys cannot be read in calm weather", left);
}

/* Everybody asks, and what was planned goes wrong; then all is well again. */
static void storm(struct trial *t, unsigned ms)
{
    trial_verify(t, true);
    clients_run(&t->clients);
    rows_run(&t->rows);
    t->leases.storm = true;
    trial_run(t, ms);
    t->leases.storm = false;
    course_calm(t);
}

static bool slow_round_runs(const struct cluster *c)
{
    for (const struct sim_node *n = c->nodes; n < c->nodes + c->o.nodes; n++)
        for (unsigned k = 0; k < n->n_loops && n->up; k++) {
            const struct shard *s = n->loops[k].shard;
            const struct txn_round *round = s ? s->coordinators->slow : NULL;
            if (round && round->state == TXN_RUNNING)
                return true;
        }
    return false;
}

/* Everybody asks and nothing goes wrong: contention starves no request. Slow
 * scripts run one at a time, so their own time does not count. */
static void fine_weather(struct trial *t)
{
    enum { STEP_MS = 10 };
    unsigned bound_ms = FINE_MS;

    clients_run(&t->clients);
    rows_run(&t->rows);
    t->rows.deadline_ms = FINE_MS;
    for (unsigned ms = 0; ms < bound_ms + 500; ms += STEP_MS) {
        trial_run(t, STEP_MS);
        if (bound_ms < 2 * FINE_MS && slow_round_runs(&t->c))
            bound_ms += STEP_MS;
    }
    rows_none_waits(&t->rows, bound_ms);
    t->rows.deadline_ms = 0;
    course_calm(t);
}

/* Under a storm's writes no data group rests (node/core/peer/quiesce.h). */
static void lull(struct trial *t, unsigned ms)
{
    unsigned resting = 0;

    trial_run(t, UINT64_C(2) * QUIESCE_AFTER_MS);
    for (uint32_t g = 1; g < CLUSTER_GROUPS_MAX; g++) {
        struct sim_node *n = trial_leader(t, g);
        resting += n && trial_replica(n, g)->rest.rests;
    }
    cluster_say(&t->c, "a lull: %u data groups rest", resting);
    faults_plan(&t->faults, ms, LULL_EVERY_MS);
    trial_run(t, ms);
    course_calm(t);
}

static void storms(struct trial *t, const struct course *x)
{
    if (x->o.leases)
        leases_switch(&t->leases, &t->c);
    t->clients.n = MAX_OF(x->clients, x->o.nodes > FEW_NODES ? x->o.nodes : 0);
    t->clients.depth = x->depth;
    t->clients.pause_max = x->pause_max;
    t->clients.registers = x->registers;
    t->clients.begun_max = x->operations_max;
    clients_writers(&t->clients, x->writers);
    rows_init(&t->rows, &t->c, &t->clients, &t->homes, x->askers,
              x->asker_pause_max);
    trial_run(t, FIRST_MS);
    if (x->o.grows) {
        growth_run(t, x);
        return;
    }
    for (unsigned round = 0; round < x->rounds; round++) {
        faults_plan(&t->faults, x->storm_ms, x->every_ms);
        storm(t, x->storm_ms);
    }
    if (x->finale_ms) {
        faults_finale(&t->faults, x->finale_ms);
        storm(t, x->finale_ms);
    }
    if (x->o.across)
        fine_weather(t);
    if (x->lull_ms)
        lull(t, x->lull_ms);
}

void course_run(struct trial *t, const struct course *x)
{
    t->faults.skip = x->skip;
    t->faults.n_skip = x->n_skip;
    t->faults.only = x->losses;
    trial_init(t, &x->o);
    if (x->service) {
        service_run(t, x);
        course_calm(t);
    } else {
        storms(t, x);
    }
    read_everything(t);
    trial_judge(t);
}
