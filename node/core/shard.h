/* shard.h - some groups of a node and all that moves them, as a function.
 *
 * shard_step(shard, event, effects): see event.h for what the two are and for
 * the contract of order. Pure and single-threaded; one shard never touches
 * another. */
#ifndef NODE_CORE_SHARD_H
#define NODE_CORE_SHARD_H

#include "node/core/event.h"
#include "node/store/layout.h"
#include "proto/codec/message.h"

struct read_call;
struct shard;
struct term_table;

/* An entry that no replica of its group can apply, which an operator has given
 * up: it is passed over. Means nothing for one that can be applied. */
struct skipped_entry {
    uint32_t group;
    uint64_t index;
};
enum { SKIPPED_ENTRIES_MAX = 16, ELECTION_MS_DEFAULT = 500 };

struct shard_options {
    uint32_t node;            /* this node's id in the map */
    unsigned shard, shards;   /* which of how many; 0 of 0 is 0 of 1 */
    uint64_t seed;
    duration election;        /* 0: 500 ms */
    duration heartbeat;       /* 0: 100 ms */
    size_t pending_bytes_max; /* of writes not submitted yet; 0: 64 MiB */
    size_t entry_bytes_max;   /* of commands in one log entry, unless it is
                                 one; 0: ENTRY_BYTES_MAX */
    size_t part_bytes;        /* a write of more than twice that is sent in
                                 parts of so many bytes; 0: 120 KiB */
    size_t view_bytes_max;    /* of records that an entry may look at, behind
                                 which they are cut off: equal on all replicas.
                                 0: VIEW_BYTES_MAX, always but in tests */
    unsigned pause_interval;  /* of long entries; 0: PAUSE_INTERVAL */
    size_t transaction_bytes_max; /* of a request to a coordinator, and of its
                                     writes; 0: TRANSACTION_BYTES_MAX */
    uint8_t value_steps_max;  /* the value limit that its memory can carry */
    uint8_t value_steps;      /* ... and that it asks for, if none was set */
    unsigned reads_max;       /* 0: 65,536 */
    unsigned forwards_max;    /* 0: 65,536 */
    size_t read_key_bytes_max; /* of keys that are being read; 0: 32 MiB */
    size_t forwards_bytes_max; /* of requests passed on; 0: 32 MiB */
    size_t tail_bytes_max;    /* entry cache; 0: 64 MiB */
    uint64_t group_flush_bytes; /* of log unflushed; 0: node_flush_bytes */
    uint64_t node_flush_bytes;  /* 0: 128 MiB */
    unsigned log_trailing;    /* flushed entries kept for slow followers;
                                 0: 4096 */
    uint64_t retained_entries_max; /* for members that are behind; 0: none */
    const struct group_retention *retention; /* borrowed; NULL, always but in
                                                tests: see retention.h */
    size_t recent_bytes_max;  /* of a group's changes kept for watches;
                                 0: 16 MiB, less with many groups */
    size_t uses_bytes_max;    /* of the evictor's tables; 0: 28 MiB */
    duration verify_every;    /* replicas compare all that they have, by */
    size_t verify_bytes;      /* ... pieces of about so many bytes. 0: a day,
                                 4 MiB */
    bool no_verify;           /* ... or never; only in tests */
    bool no_controller;       /* nobody changes member lists; only in tests */
    bool read_leases;         /* whatever the map says; only in tests */
    peek_ask *peek;           /* into the stores' memory; may be NULL */
    peek_expect *peek_expect; /* may be NULL */
    void *peek_arg;
    struct term_table *terms; /* shared by the node's shards; may be NULL */
    struct map_node self;     /* our addresses, as configured */
    struct skipped_entry skipped[SKIPPED_ENTRIES_MAX]; /* index 0: none */
};

/* Give each option that is 0 its default. Under a memory limit, some sizes are
 * lower than stated above: see budget.h. */
void shard_options_complete(struct shard_options *o);

/* `map` (copied) has this node in it. */
struct shard *shard_new(const struct shard_options *o,
                        const struct cluster_map *map);
void shard_free(struct shard *s);

/* What a replica starts from. Bytes are borrowed until return. */
struct replica_restore {
    uint32_t group;
    uint64_t replica;         /* 0, when it begins again: as it was */
    bool later;               /* its store cannot be opened or read just now,
                                 and nothing below counts: EFFECT_RESTART comes
                                 again */
    bool disk_error;          /* with `later`: the disk failed, as `broken`
                                 says; otherwise a resource is short */
    const char *broken;       /* NULL, or why it must not take part */
    bool unopened;            /* with `broken`: only its store is at fault, so
                                 it may run if that is opened again */
    bool lost;                /* with `broken`: missing, not damaged */
    bool store_damaged;       /* with `broken`: its store is wrong or missing */
    /* With `broken`: the store's records below are valid, and a recovery can
     * continue with this log (raft/wal/salvage.h). May be NULL. */
    const struct wal_salvage *salvage;
    bool refused;             /* instead: it is of an older copy of the node's
                                 data directory (lineage.h) */
    bool empty;               /* it joins its group, and has no store yet: of
                                 what follows only `raft` counts */
    unsigned damage;          /* of the last EFFECT_NOTE_DAMAGE */
    struct group_record record; /* as read from the store */
    uint64_t flushed;         /* the persisted record's index */
    uint64_t store_bytes;     /* 0: unknown */
    struct slice slots, map;  /* records of the store */
    const struct write_set *kept; /* puts: those of kinds 'k' and 'r' */
    struct group_restore raft;
};
/* Add a replica before the first event, or later when one was created. */
void shard_replica_add(struct shard *s, instant now,
                       const struct replica_restore *r, struct effects *fx);

/* Answers EFFECT_RESTART: the group begins again from what is on disk now. */
void shard_replica_restart(struct shard *s, instant now,
                           const struct replica_restore *r,
                           struct effects *fx);

/* The map has this replica no more. Everybody is answered; EFFECT_DROPPED comes
 * when nothing of it is used any more, and then it is gone. Not here, or on its
 * way out already: does nothing. */
void shard_replica_drop(struct shard *s, instant now, uint32_t group,
                        struct effects *fx);

void shard_step(struct shard *s, const struct event *e, struct effects *fx);

/* Call just before reading the store for an EFFECT_READ that is no look. If the
 * result is not OK, it is the answer. */
enum status shard_get(struct shard *s, uint64_t token);

/* What the EFFECT_READ of a look with this token asks, and the state of its
 * group as the store is now. The operation is good until EVENT_READ, slots
 * until the next step. UNAVAILABLE, NO_KEYSPACE: that is its answer. */
enum status shard_look(struct shard *s, uint64_t token, struct read_call *out);

/* Is the EFFECT_CHECKPOINT with this token still of use, if only to learn that
 * the store is sound? One that is not may be answered CANCELLED. */
bool shard_wants_checkpoint(struct shard *s, uint32_t group, uint64_t token);

/* When EVENT_TURN is wanted even if nothing happens. */
instant shard_wake_at(const struct shard *s);

/* ---- questions, for status and for doors ---- */

const struct cluster_map *shard_map(const struct shard *s);
/* Of a node's first shard: the youngest document of users and roles that it has
 * (proto/auth/access.h), until the next step; empty: none. */
struct slice shard_access(const struct shard *s);
/* Before its first event: the one that was kept. Copies. */
void shard_access_restore(struct shard *s, struct slice document);
/* The node that leads `group` as far as is known; 0: unknown. */
uint32_t shard_leader_node(const struct shard *s, uint32_t group);
/* Grows when a group has a new leader, and when requests that waited for the
 * former one have been released. Failed requests are then worth retrying. */
uint32_t shard_leader_changes(const struct shard *s);
/* Does a replica of this shard lead it? One that was deposed is still named
 * above until another is known: each group has a node that answers for it. */
bool shard_leads(const struct shard *s, uint32_t group);
/* Fill at most `max`; gives how many. Texts are static or live as long as the
 * shard is not stepped. store_bytes and keys_estimate are left 0. */
unsigned shard_replicas(const struct shard *s, struct replica_status *out,
                        unsigned max);
/* Add to `sum` what it holds: entry_cache, watches and sessions. */
void shard_add_memory(const struct shard *s, struct node_memory *sum);
/* Append what this group says of its slots (proto/map/claims.h); nothing: it is
 * not led here. */
void shard_claim(const struct shard *s, uint32_t group, struct buf *out);
/* Why this group's replica takes no part, or what troubles one that does; NULL:
 * nothing, or it is not here. */
const char *shard_replica_reason(const struct shard *s, uint32_t group);
/* Nodes with a live control channel. */
unsigned shard_peers_up(const struct shard *s, uint32_t *out, unsigned max);
/* Is every replica of a group this node should have taking part? */
bool shard_healthy(const struct shard *s);
/* How many replicas have lost what they had acknowledged, as far as is known,
 * and do not have it back yet. */
unsigned shard_doubts(const struct shard *s);
/* The cluster's clock as far as this node knows: the median of what the nodes
 * have told; ms since 1970. */
uint64_t shard_clock(const struct shard *s);
/* What an operator should know of the clock, static text, or NULL. */
const char *shard_clock_note(const struct shard *s);
/* How long the batches of clients' writes took that were decided here since
 * this was asked last, from their first command to their results: how many by
 * their ms, and longer ones in the last place. Parts of large writes do not
 * count. */
enum { SHARD_WAITS_MS = 256 };
struct shard_waits {
    unsigned by_ms[SHARD_WAITS_MS];
    unsigned urgency; /* the highest group_snapshot_urgency() now */
};
void shard_take_waits(struct shard *s, struct shard_waits *out);
/* Requests taken since the start. */
uint64_t shard_requests(const struct shard *s);

#endif
