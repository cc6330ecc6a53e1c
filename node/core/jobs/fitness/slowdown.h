/* slowdown.h - slows a group's writes down before a store has to reject them.
 *
 * Each node measures the pressure on its stores (node/store/rocks/pressure.h).
 * A leader limits the bytes per second that clients add to its log, by the
 * highest pressure among the group's voters. Writes above that rate wait in
 * order/wait_slot.h. Heartbeats, applying and the meta group are never delayed,
 * and safety does not depend on any of this. A long snapshot counts like a
 * follower under pressure (log_pacing.h), as does a Redis client or a node's
 * feed that reads a burst of key events too slowly.
 *
 * PRESSURE: u32 pressure. A node's first shard sends it to all shards on every
 * tick while it is not 0, and once when it ends. Other shards send it while
 * they have a higher one of their own (trimmer.h). */
#ifndef NODE_CORE_JOBS_FITNESS_SLOWDOWN_H
#define NODE_CORE_JOBS_FITNESS_SLOWDOWN_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/time.h"
#include "proto/op/operation_table.h"

struct peer;
struct replica;
struct shard;

enum { SLOWDOWN_RETRY_MS = 10 };

struct slowdown {
    instant reported_until; /* expiry of the latest peer report */
    unsigned readers;       /* pressure from lagging readers of key events */
    instant readers_until;
    bool active;            /* some group has a limit */
};

struct group_slowdown {
    uint32_t rate;          /* bytes per second; 0: no limit */
    /* When the writes accepted so far would finish if they ran at `rate`. */
    uint64_t paid_until_us;
    bool for_stores;        /* a store sets the rate, not a reader or feed */
    struct {
        uint64_t id;
        unsigned pressure;
        instant until;
    } feed;                 /* the one that is furthest behind */
};

/* How long a rate-limited write has waited. NEW: no request of its connection
 * was waiting when it arrived. QUEUED: one was. OVERDUE: it has waited for the
 * maximum time. */
enum slowdown_wait { SLOWDOWN_NEW, SLOWDOWN_QUEUED, SLOWDOWN_OVERDUE };

/* Bytes per second for one group, from 64 MiB down to 64 KiB; 0: no limit. */
uint32_t slowdown_rate(unsigned pressure);

/* Updates the rate limits from local pressures. Call ten times a second. */
void slowdown_on_disk(struct shard *s, unsigned of_node, unsigned of_shard);
/* Slows all groups for a moment. A frontend on the same thread calls this. */
void slowdown_for_reader(struct shard *s, unsigned pressure, instant now);
/* Slows a group while feed `id` has much of its history of `max` bytes left to
 * read. Call with each reply to a feed. */
void slowdown_for_feed(struct shard *s, struct replica *r, uint64_t id,
                       size_t unread, size_t max);
/* Call when a replica has become leader, or has ceased to be. */
void slowdown_role(struct shard *s);
/* Handles ITEM_PRESSURE. Returns false if it is malformed. */
bool slowdown_on_report(struct shard *s, struct peer *p, struct slice body);

/* Returns true if a command with this `op` is to be charged. */
bool slowdown_counts(const struct replica *r, enum op op);
/* Charges `bytes` of accepted writes against the group's rate. */
void slowdown_charge(struct shard *s, struct replica *r, size_t bytes);
/* Returns true if a write to `group` must wait. Retry in SLOWDOWN_RETRY_MS. */
bool slowdown_blocks(struct shard *s, uint32_t group, enum slowdown_wait wait);

#endif
