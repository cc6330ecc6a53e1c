/* tenancy.h - passes keyspace settings and quotas from the map to the
 * groups. */
#ifndef NODE_CORE_JOBS_TENANCY_H
#define NODE_CORE_JOBS_TENANCY_H

#include "node/core/jobs/quota.h"
#include "proto/op/operation.h"

struct effects;
struct map_keyspace;
struct replica;
struct shard;

struct tenancy {
    struct quotas quotas;      /* usage of keyspaces with limits */
    /* When the next extra usage report is due, and when the last was sent. */
    instant next, told_at;
    bool ask;                  /* the next report requests the peers' usage */
    unsigned next_keyspace;    /* map index where the next report starts */
    unsigned unreported;       /* keyspaces since the last regular report */
    /* These belong to order/recount.c. */
    instant next_recount;
    struct buf questions;
    uint64_t tickets;
    bool review;               /* all reservations are to be looked at */
};

/* ---- for requests ---- */

/* Returns OK if the keyspace allows proposing a client's command, and otherwise
 * NO_KEYSPACE, BUSY or UNAVAILABLE. May first add the keyspace's settings to
 * the batch. */
enum status tenancy_admit(struct shard *s, struct replica *r,
                          uint32_t keyspace, struct effects *fx);
/* Lowers `*keys` and `*bytes`, which the caller must initialize, to the known
 * room under the keyspace's limits. A keyspace with an eviction policy has
 * unlimited room, or none while it refuses writes. */
void tenancy_room(const struct shard *s, const struct replica *r,
                  uint32_t keyspace, uint64_t *keys, uint64_t *bytes);
/* Returns NULL unless several groups share the keyspace's limits, and the level
 * allows recounts. Valid until `quotas` changes. */
struct recount *tenancy_recount(const struct shard *s, uint32_t keyspace);

/* ---- logging settings ---- */

/* Proposes the settings of `k` and the group's share of its limits, if the
 * group lacks them or they have changed. Returns BUSY if proposing fails. */
enum status tenancy_tell(struct shard *s, struct replica *r,
                         const struct map_keyspace *k, struct effects *fx);
/* Proposes a change of a RESERVED share: see struct keyspace_limits. */
bool tenancy_reserve(struct shard *s, struct replica *r,
                     const struct map_keyspace *k, struct amount more,
                     struct amount most, bool drops, struct effects *fx);
/* Forgets which settings were proposed, so that they are proposed again. */
void tenancy_tell_again(struct replica *r);

/* ---- usage ---- */

/* Returns true if the group has yet to count keys that predate the limit. */
bool tenancy_is_counting(const struct replica *r, const struct map_keyspace *k);
/* Updates `quotas` for the groups led here, if groups share the limits of
 * `k`. */
void tenancy_update_quotas(struct shard *s, const struct map_keyspace *k);
/* Returns the group's usage, and fills the empty `out` with its USE item. */
struct holding tenancy_holding(const struct shard *s, const struct replica *r,
                              uint32_t keyspace, struct buf *out);
/* Returns the checksum of a slot table, or with NULL, of all slots. Those of
 * disjoint tables add up. */
uint64_t tenancy_checksum(const uint8_t *slots);
/* Schedules a usage report within 20 ms. `ask` requests the peers' usage
 * too. */
void tenancy_tell_soon(struct shard *s, bool ask);
/* Schedules a usage report for the next multiple of `interval`, so that a
 * node's shards report together. */
void tenancy_tell_within(struct shard *s, duration interval);
/* Reports the usage of the groups led here, if `regular` is set or an extra
 * report is due. */
void tenancy_turn(struct shard *s, bool regular);
/* Reports the usage without delay if the group has applied a flush, so that the
 * other groups can use the freed space by the time that the client writes. */
void tenancy_applied(struct shard *s, struct replica *r);
/* Handles another shard's usage report (ITEM_USE). Returns false if it is
 * malformed. */
bool tenancy_on_use(struct shard *s, struct slice body);
/* Called when the cluster map changes. */
void tenancy_map(struct shard *s);

#endif
