/* vitals.h - a shard's health and statistics, for probes, alarms and metrics.
 *
 * None of the shard's decisions depends on this. For a latency, the operation
 * carries its start time and is counted when it ends. */
#ifndef NODE_CORE_VITALS_H
#define NODE_CORE_VITALS_H

#include <stdint.h>

#include "node/core/history/history_vitals.h"
#include "proto/base/latency_buckets.h"
#include "proto/base/time.h"
#include "proto/limits.h"

struct buf;
struct machine_step;
struct message;
struct replica;
struct shard;

enum {
    VITALS_LAG_ENTRIES = 256, /* more than is normally in flight */
    VITALS_SILENT_MS = 5000,  /* many gossip intervals (0.5 s each) */
    VITALS_LOCK_MS = 30000,   /* the largest transactions need about 20 s */
};

/* How a leader knew that it still led when a read arrived. */
enum confirmed_by {
    CONFIRMED_BY_READ_ROUND,   /* the leader asked the other voters */
    CONFIRMED_BY_FORWARD, /* the voter that forwarded the read sent its term */
    CONFIRMED_BY_LEASE,
    CONFIRMED_BY_KINDS
};

enum flush_cause {
    FLUSH_FOR_SIZE,     /* much has been applied since the last flush */
    FLUSH_FOR_MEMORY,
    FLUSH_FOR_LOG,      /* to free the oldest log segment */
    FLUSH_FOR_SNAPSHOT,
    FLUSH_FOR_DELETES,
    FLUSH_CAUSES
};

/* A shard's cumulative counters. */
struct shard_counts {
    struct latency_buckets commit;     /* latency from proposal to commit */
    struct latency_buckets read_round; /* latency of ReadIndex rounds */
    uint64_t reads[CONFIRMED_BY_KINDS]; /* linearizable reads */
    uint64_t flushes[FLUSH_CAUSES];
    uint64_t expired;            /* keys expired in groups led here */
    uint64_t expired_fields;     /* hash fields expired in groups led here */
    uint64_t leader_changes;     /* as seen by this shard's replicas */
    uint64_t evicted;            /* keys evicted in groups led here */
    uint64_t rounds, transactions; /* cross-group work coordinated here */
};

/* What requests wait for under load. */
enum wait_cause {
    WAIT_FOR_TURN, /* reads: request/read_queue.h */
    WAIT_FOR_LOG,  /* expensive writes: order/admission.h */
    WAIT_FOR_SCRIPTS, /* request/script_queue.h */
    WAIT_CAUSES
};

struct queue_waits {
    unsigned waiting;             /* now */
    uint64_t requests, waited_ms; /* since the start */
    uint64_t longest_ms;          /* the age of the oldest that waits now */
    uint32_t longest_node;        /* the other node that forwarded it, or 0 */
};

void queue_waits_add(struct queue_waits *sum, struct queue_waits w);

/* Replica roles for metrics, coarser than those in the status output. */
enum vital_role {
    VITAL_LEADER,
    VITAL_FOLLOWER,
    VITAL_CANDIDATE,   /* includes replicas that start or await recovery */
    VITAL_LEARNER,     /* non-voters, including rebuilding replicas */
    VITAL_INSTALLING,
    VITAL_QUARANTINED, /* includes failed and refused replicas */
    VITAL_LOST,
    VITAL_ROLES
};

/* The number of groups with a given problem, and the lowest of their IDs. */
struct troubled {
    unsigned n;
    uint32_t group;
};

/* The slots that a transaction round has locked in a group. */
struct lock_vitals {
    uint32_t group, coordinator;
    char keyspace[KEYSPACE_NAME_MAX + 1];
    unsigned slots;
    uint64_t round, age_ms;
};

/* The share of its recent time in which a keyspace's coordinator ran full
 * rounds while more transactions waited. */
struct coordinator_vitals {
    unsigned busy_percent;
    char keyspace[KEYSPACE_NAME_MAX + 1];
};
enum { VITALS_BUSY_PERCENT = 80 };

/* Why a node is not meant to lead any group. The first that applies counts. */
enum not_leading {
    NOT_LEADING_NONE,
    NOT_LEADING_DISK_HUNG,
    NOT_LEADING_DRAINED,
    NOT_LEADING_LEAVING,
    NOT_LEADING_DISK_LOW,
    NOT_LEADING_SLOW_DISK,
    NOT_LEADING_SLOW_NETWORK,
    NOT_LEADING_PAUSES,
    NOT_LEADING_NOT_PREFERRED,
    NOT_LEADING_REASONS
};

struct leading_vitals {
    enum not_leading reason;
    /* Only for a slow node: */
    uint32_t own_us, peers_us;
    uint64_t returns_in_ms; /* time until it may lead; 0 while still slow */
};

/* Totals over any number of shards. Start from a zeroed struct. */
struct shard_vitals {
    struct shard_counts counts;
    struct queue_waits waits[WAIT_CAUSES];
    unsigned roles[VITAL_ROLES];
    uint64_t lag_max; /* maximum of vitals_lag() */
    uint64_t retained_bytes; /* log retained for lagging members */
    /* The next two fields ignore replicas that are being created. */
    struct troubled leaderless;
    struct troubled lagging; /* local replica, or a voter of a led group */
    struct troubled quarantined, lost;
    /* Groups whose local replica still serves, although its store has a bad
     * block or cannot be flushed. */
    struct troubled bad_block, unflushed;
    struct troubled disputed; /* led here; no majority of its replicas agrees */
    struct troubled thin;     /* led here; it has fewer replicas than wanted */
    struct troubled large;     /* led here; twice the size it should have */
    struct troubled zone_risk; /* led here; the loss of one zone stops it */
    /* The zone whose loss would stop zone_risk.group. */
    char risky_zone[ZONE_NAME_MAX + 1];
    char stall[96];           /* see control/stalls.h; empty if none */
    struct troubled ahead;    /* led here; the group clock is ahead */
    uint64_t ahead_ms;        /* most that a group clock is ahead of ours */
    unsigned store_pressure;  /* see node/store/rocks/pressure.h */
    /* In groups that are led here: */
    unsigned throttled_groups;
    uint64_t locked_slots;
    unsigned stuck_locks;     /* older than VITALS_LOCK_MS */
    struct lock_vitals oldest_lock;
    struct coordinator_vitals coordinator; /* the busiest */
    /* Groups whose replica on this node does not vote, knows no leader, or lags
     * behind it. */
    struct troubled unready;
    const char *unready_why; /* static reason for unready.group */
    const char *raise_waits; /* static; see control/raise.h. NULL: it serves */
    struct leading_vitals leading;
    struct history_vitals history;
};

enum { VITALS_CLOCK_MS = 5000 }; /* tolerated clock difference */

/* Adds this shard's figures to `sum`. */
void vitals_add(const struct shard *s, struct shard_vitals *sum);

/* Adds only its queues. Takes time in proportion to the waiting connections. */
void vitals_add_waits(const struct shard *s,
                      struct queue_waits sum[WAIT_CAUSES]);

/* Keys that expired, or were evicted, in groups while this shard led them. */
uint64_t vitals_expired(const struct shard *s);
uint64_t vitals_expired_fields(const struct shard *s);
uint64_t vitals_evicted(const struct shard *s);

/* Returns the entries that the local replica has yet to receive or apply. On a
 * leader, returns the lag of the slowest voter if that is larger. */
uint64_t vitals_lag(const struct shard *s, uint32_t group);

/* Adds the slot locks of all the shard's replicas to `all`, an array of struct
 * lock_status. The STATUS_LOCKS_MAX oldest are kept. */
void vitals_list_locks(const struct shard *s, struct buf *all);

struct peer_vitals {
    uint32_t node;
    bool up;        /* connected, and heard within VITALS_SILENT_MS */
    unsigned level; /* supported feature level; valid if `up` */
};
/* Lists the map's other nodes in out[NODE_COUNT_MAX]. Returns their number. */
unsigned vitals_peers(const struct shard *s, struct peer_vitals *out);

/* Returns true if this node and its live peers hold a majority of some data
 * group. Leaders are ignored, so an election does not change the result. */
bool vitals_reaches_majority(const struct shard *s);

/* Returns how many ms this node's wall clock is ahead of its peers' median
 * (negative if behind). With two middle values the nearer one counts, so that
 * one wrong clock is blamed only on its own node. */
int64_t vitals_clock_skew(const struct shard *s);

struct keyspace_vitals {
    uint32_t id;
    char name[KEYSPACE_NAME_MAX + 1];
    uint64_t bytes_max; /* 0: no limit */
    uint64_t keys, bytes;
};
/* Adds the usage in the groups led here to the `n` keyspaces in `v`, which are
 * sorted by ID. */
void vitals_add_keyspaces(const struct shard *s, struct keyspace_vitals *v,
                          unsigned n);

/* Sets the time of the following events, in microseconds that may wrap. If it
 * is never called, all measured latencies are 0. */
void vitals_stamp(struct shard *s, uint32_t us);

/* ---- for the core itself; replica.c counts commits and leaders ---- */

/* Updates the longest wait in `w` for a request of the origin `conn`. */
void vitals_note_wait(const struct shard *s, struct queue_waits *w,
                      uint64_t conn, instant since);
/* Records that a majority has confirmed the ReadIndex round of `r`. */
void vitals_confirmed(struct shard *s, const struct replica *r);
/* Records the leader's commit index from a Raft message to `r`. */
void vitals_received(struct replica *r, const struct message *m);

#endif
