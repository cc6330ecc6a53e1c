/* vitals.h - a node's health and metrics, summed over all its loops.
 *
 * struct vitals points to no mutable shared state, so it can be passed between
 * loops and evaluated on any of them (node/front/health.h). */
#ifndef NODE_SHELL_RESOURCES_VITALS_H
#define NODE_SHELL_RESOURCES_VITALS_H

#include "node/core/vitals.h"
#include "node/shell/log/log_writer.h"
#include "node/shell/resources/meter.h"
#include "node/shell/resources/overload.h"
#include "node/shell/security/certificates.h"
#include "node/shell/security/credential_watch.h"
#include "node/shell/settings/ignored_settings.h"
#include "proto/codec/message.h"

enum node_condition {
    CONDITION_UNINITIALIZED,
    CONDITION_INITIALISING, /* cluster init is under way */
    CONDITION_SERVING,
    CONDITION_STOPPING,
    CONDITION_REFUSED,      /* the cluster refuses its data directory */
    CONDITION_WITHOUT_MAP,
    CONDITIONS
};

/* How much to collect. Each level includes the previous ones. */
enum vitals_depth {
    VITALS_HEALTH,  /* for probes and alarms; queries no store or socket */
    VITALS_METRICS,
    VITALS_GROUPS,  /* adds metrics for each group */
};

struct frontend_vitals {
    const char *name; /* static; NULL if the entry is unused */
    struct frontend_usage usage;
};

struct group_vitals {
    uint32_t group, leader;
    uint64_t term, applied, lag, store_bytes, keys;
};

struct vitals {
    enum vitals_depth depth;
    enum node_condition condition;
    uint64_t uptime_ms, wall_ms, map_epoch, last_backup_ms;
    unsigned map_level; /* feature level; 0 without a map */
    struct shard_vitals shards;
    struct overload overload;
    struct peer_vitals peers[NODE_COUNT_MAX];
    struct {
        uint32_t via;   /* the first node that relays; 0: none */
        unsigned count; /* number of relayed channels to the peer, 0 to 2 */
    } tunnels[NODE_COUNT_MAX]; /* indexed like `peers` */
    unsigned n_peers;
    struct link_vitals *links; /* only from the main loop to loop 0 */
    bool cut_off;       /* the node cannot reach a majority */
    bool restoring;     /* the cluster waits for a restore */
    bool users_unknown; /* the node has yet to fetch the current users */
    struct frontend_vitals frontends[FRONTENDS_MAX];

    bool disk_low;
    uint64_t disk_free, disk_reserve; /* bytes; disk_free is 0 until measured */
    uint64_t log_bytes;
    char log_damage[160];             /* empty if the log is intact */
    /* Static warning about a jump of the wall clock, or NULL. */
    const char *clock_note;
    int64_t clock_skew_ms;            /* wall clock minus the peers' median */
    /* A member that contacted this uninitialized node. */
    char expected_by[80];
    /* Why the node's advertised addresses are not in the map, or "". */
    char address_problem[256];
    /* A node that claims that this one is outdated or was removed, or 0. */
    uint32_t disputed_by;
    struct log_drops log_drops;
    unsigned syncs, slow_syncs;       /* recent log syncs; see meter_recent() */
    uint64_t unsynced_ms;             /* age of the oldest unsynced log write */
    struct certificates_state security;
    bool insecure;                    /* the `insecure` setting */
    struct credential_report credentials;
    char ignored_settings[IGNORED_TEXT_SIZE]; /* "" if there are none */
    /* The cluster's value limit, and the highest that this node can carry. */
    size_t value_bytes, value_bytes_max;

    /* Only with VITALS_METRICS or above: */
    uint64_t access_epoch;
    uint64_t longest_turn_us;
    struct meter meter;
    struct conn_traffic peer_traffic;
    uint64_t peers_turned_away;
    /* Indexed like `peers`; 0: unknown. */
    uint32_t round_trip_us[NODE_COUNT_MAX];
    uint64_t store_bytes, keys;
    struct node_memory memory;
    /* Keyspaces whose usage is counted, ordered by ID. */
    struct keyspace_vitals *keyspaces;
    unsigned n_keyspaces;

    /* With VITALS_GROUPS: */
    struct group_vitals *groups;
    unsigned n_groups;
};

/* Adds the node's data to `v`, which starts zeroed except for `depth`. Call on
 * the main loop, then vitals_of_loop() on each loop, from loop 0. */
void vitals_of_node(struct loop *main, struct vitals *v);
void vitals_of_loop(struct loop *l, struct vitals *v);
void vitals_release(struct vitals *v);

/* Collects the vitals of all loops. Call on any loop. `done` runs there,
 * possibly before this returns, and borrows `v`. It never runs if a loop is
 * stuck or has exited. */
typedef void vitals_done(struct loop *l, const struct vitals *v);
void vitals_gather(struct loop *l, enum vitals_depth depth, vitals_done *done);

#endif
