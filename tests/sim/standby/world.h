/* world.h - several live clusters that share one archive.
 *
 * Each region is a whole trial, with its own shape, faults, clocks and
 * invariants. The usual workloads (rows.h) follow the primary, so their models
 * prove that a switch neither loses nor repeats a write.
 *
 *   world.c     regions, and requests to them
 *   bucket.c    the archive's files
 *   agent.c     two rival agents per region, and their followers
 *   shipping.c  what the agent of a primary does
 *   loading.c   a new standby's base
 *   operator.c  the commands that change roles
 *   roles.c     checks: at most one cluster is writable
 *   blackout.c  checks: after an outage, a primary waits for its agent
 *   cuts.c      checks: the archive and all clusters have the same records
 *   readers.c   checks: a standby's reads match a cut, and never go back */
#ifndef TESTS_SIM_STANDBY_WORLD_H
#define TESTS_SIM_STANDBY_WORLD_H

#include "proto/archive/lineage.h"
#include "proto/standby/standby.h"
#include "tests/sim/checks/replayed.h"
#include "tests/sim/standby/scenario.h"

enum {
    REGIONS_MAX = 4,
    WORKLOADS_MAX = 2, /* before and after a forced promotion */
    EXCHANGES_MAX = 1 << 14,
    OPERATORS = 2,
    WORLD_TICK_MS = 5,
};

/* A request and its reply. Starts zeroed, and outlives the trial. */
struct exchange {
    uint64_t id; /* 0: idle */
    uint64_t deadline;
    enum status status;
    uint64_t version, clock, argument;
    struct slice value; /* valid until the exchange is used again */
    struct buf bytes;
};

/* An archived cut. */
struct sim_cut {
    struct sim_cut *older;        /* in the list of all */
    const struct sim_cut *parent; /* the previous one, also across timelines */
    unsigned depth;               /* the number of its ancestors */
    struct archive_name timeline;
    struct replayed state;
    struct buf catalog;
};

struct standby_base {
    struct standby_base *older;
    struct archive_name timeline;
    struct archive_base plan;
    struct buf items;
};

struct region {
    struct world *w;
    struct trial *t;
    struct cluster *c;
    struct cluster_judge judge; /* the trial's own hooks */
    uint64_t offline_until;     /* its agents cannot reach the archive */

    /* The furthest applied state of each group. */
    struct cluster_map *map;
    uint64_t map_hash;
    struct standby_state state;
    struct region_group {
        uint64_t index;
        struct gate gate;
        bool open;
        uint64_t cut; /* the number of its latest */
    } groups[CLUSTER_GROUPS_MAX];
    bool compared; /* with its position, since its last change */

    struct standby_agent *agents;
    struct loading *loading;
    struct readers *readers;
    struct probe {
        struct exchange x;
        uint64_t written_at, version; /* of the last successful write */
        /* As of when the pending one was sent. */
        uint64_t sent_at, floor, epoch;
        bool was_primary;
        bool superseded; /* a later primary had acknowledged a write */
    } probe;
};

struct world {
    struct rng rng;
    uint64_t *counts; /* enum standby_count */
    struct region regions[REGIONS_MAX];
    unsigned n;

    /* Set by the scenario. */
    bool storm;    /* agents, commands and transfers fail */
    bool idle;     /* no probes */
    bool forced;   /* a forced promotion is under way */
    bool may_fork; /* a standby may have passed a promotion's parent cut */
    const struct sim_cut *drained; /* the promotion must have it; or NULL */
    uint64_t interval_ms, fence_ms;
    struct rows workloads[WORKLOADS_MAX];
    unsigned n_workloads;
    struct rows *rows; /* the current workload */

    struct region *promoted; /* most recently */
    struct region *serving;  /* gets the workload */
    uint64_t probe_version;  /* the highest acknowledged */
    struct archive_marker writer; /* the latest primary to acknowledge one */

    struct mem_table bucket;
    struct archive_lineage lineage; /* of the bucket */
    struct standby_base *bases;
    struct sim_cut *cuts;
    struct cut_stores *stores;
    struct operators *operators;

    uint64_t requests;
    struct exchange *exchanges[EXCHANGES_MAX]; /* by the low bits of the ID */
};

static inline uint64_t world_below(struct world *w, uint64_t n)
{
    return rng_below(&w->rng, n);
}

/* During storms, returns true about once in `ms` if called on every tick. */
static inline bool world_strikes(struct world *w, unsigned ms)
{
    return w->storm && !world_below(w, ms / WORLD_TICK_MS);
}

static inline bool region_is_readable_standby(const struct region *g)
{
    return g->map->role.kind == CLUSTER_STANDBY && !g->map->restoring;
}

/* ---- world.c ---- */

/* Starts a cluster in `t`. All but the first are standbys. */
struct region *world_add(struct world *w, struct trial *t,
                         struct cluster_options o);
/* Frees all trials but the first, which cannot run any more. */
void world_release(struct world *w);
struct region *world_find(struct world *w, const uint8_t cluster[ID_BYTES]);
/* Fails the trial unless a decoder returned OK. */
void region_must(const struct region *g, enum status st);

/* Sends `o` to the node `n` at once. */
void exchange_send_to(struct exchange *x, struct region *g, struct sim_node *n,
                      const struct operation *o);
/* Sends an operation with the key "-", mostly to the leader of `group`. During
 * storms it may arrive seconds late, or twice. */
void exchange_send(struct exchange *x, struct region *g, uint32_t group,
                   enum op op, struct slice value);
void exchange_archive(struct exchange *x, struct region *g,
                      struct archive_request request);
void exchange_standby(struct exchange *x, struct region *g,
                      const struct standby_request *request);
/* Returns true once per request, when it is answered or has timed out. */
bool exchange_done(struct exchange *x, const struct region *g);
/* Ignores any reply to come, and frees the last one. */
void exchange_cancel(struct exchange *x);

/* ---- bucket.c ---- */

void bucket_put(struct mem_table *bucket, const char *name, struct slice bytes);
bool bucket_get(const struct mem_table *bucket, const char *name,
                struct slice *bytes);
/* Appends the entries of a folder, each followed by a NUL. */
void bucket_list(const struct mem_table *bucket, const char *folder,
                 struct buf *out);
void bucket_put_marker(struct world *w, struct archive_name name);

/* ---- agent.c ---- */

void agents_start(struct region *g);
void agents_tick(struct region *g);
void agents_free(struct region *g);

/* ---- shipping.c ---- */

struct shipping *shipping_new(struct region *g, uint64_t agent);
/* Acts on a new status of a cluster that is no standby. */
void shipping_control(struct shipping *s, const struct standby_status *status);
void shipping_tick(struct shipping *s);
/* Forgets everything, as in a crash. */
void shipping_reset(struct shipping *s);

/* ---- loading.c ---- */

void loading_tick(struct region *g, uint64_t agent);
void loading_free(struct region *g);

/* ---- operator.c ---- */

void operators_start(struct world *w);
void operators_tick(struct world *w);
void operators_stop(struct world *w);
/* Returns what a running command waits for, or NULL if none runs. */
const char *operators_wait(const struct world *w);
/* Each replaces an operator's command. */
void operators_switch(struct region *from, struct region *to);
void operators_force(struct region *g, unsigned number, bool drain);

/* ---- roles.c ---- */

/* `t` is the furthest applied state of the group. */
void roles_applied(struct region *g, uint32_t group, const struct mem_table *t);
bool roles_is_writable(const struct region *g);
/* Sends the workload to `g`. */
void roles_redirect(struct world *w, struct region *g);
/* Tries to write, whatever the region's role. */
void roles_probe(struct region *g);

/* ---- blackout.c ---- */

/* Takes a calm primary's majority for long enough for a promotion. It must then
 * refuse the probes until its agents reach the archive, and no longer. */
void blackout_run(struct region *g);

/* ---- cuts.c ---- */

void cuts_applied(struct region *g, uint32_t group, const struct mem_table *t);
/* `catalog` is that of its first cut. */
void cuts_add_timeline(struct region *g, const struct lineage_timeline *t,
                       struct slice catalog);
/* Checks the timeline's new log files, up to the first missing one. */
void cuts_extend(struct region *g, const char *timeline);
/* Compares a standby with its position, unless a file is in progress. */
void cuts_compare(struct region *g);
bool cuts_has(const struct world *w, uint64_t id);
/* Fails the trial if the cut is not archived. */
const struct sim_cut *cuts_find(const struct region *g, uint64_t id);
/* Returns the timeline's last cut up to `sequence`. */
const struct sim_cut *cuts_last(const struct world *w, const char *timeline,
                                uint64_t sequence);
/* Returns the last cut of the newest timeline, or NULL. */
const struct sim_cut *cuts_head(const struct world *w);
bool cuts_descends(const struct sim_cut *cut, const struct sim_cut *ancestor);
void cuts_free(struct world *w);

/* ---- readers.c ---- */

/* `t` is the furthest applied state of a group. */
void readers_applied(struct region *g, const struct mem_table *t);
void readers_tick(struct region *g);
void readers_free(struct region *g);

#endif
