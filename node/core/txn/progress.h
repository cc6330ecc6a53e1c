/* progress.h - tells every shard that work is slow, but making progress.
 *
 * A timeout cannot tell a busy group from one that is down. So a shard reports
 * every PROGRESS_EVERY_MS while it works off a backlog, and a coordinator while
 * its keyspace's transactions are slow but advance. While reports arrive:
 *
 * - A write that is logged or forwarded outlives its deadline, because a
 *   timeout would leave its outcome unknown.
 * - Other requests are refused at their deadline, and frontends retry them
 *   without counting that time.
 * - The client library sends no second copy of a request.
 *
 * Reports affect only how long a request waits, so they may be lost.
 *
 * PROGRESS: u32 keyspace, or UINT32_MAX for a backlog. The latter is followed
 * by the u32 IDs of the working groups that the shard leads, or led when it
 * logged writes that still wait. While its read queue advances, its node's own
 * shards also get the IDs of all its replicas, with PROGRESS_STALE. */
#ifndef NODE_CORE_TXN_PROGRESS_H
#define NODE_CORE_TXN_PROGRESS_H

#include "proto/base/bytes.h"
#include "proto/base/time.h"

struct peer;
struct replica;
struct shard;

enum {
    PROGRESS_EVERY_MS = 250,
};

/* Returns when the last report about `keyspace` or any backlog arrived, or 0 if
 * unknown. */
instant progress_reported(const struct shard *s, struct slice keyspace);
/* The same, but only a backlog at the owner of `slot` counts. */
instant progress_reported_for(const struct shard *s, struct slice keyspace,
                              uint16_t slot);
/* The same, and transactions do not count. */
instant progress_of_owner(const struct shard *s, uint16_t slot);
/* These return true while reports keep arriving. */
bool progress_in_group(const struct shard *s, uint32_t group);
bool progress_in_rounds(const struct shard *s, uint32_t keyspace);
/* Returns true while `r` is applying, and writes that it committed as leader
 * still wait for their results. */
bool progress_at_former_leader(const struct shard *s, const struct replica *r);
/* Returns true while `p` reports that of one of its replicas. */
bool progress_of_former_leader(const struct shard *s, const struct peer *p);
/* Appends the payload of a client's PROGRESS frame, if any group is busy. */
void progress_list_groups(const struct shard *s, struct buf *out);

/* Call when work that has waited since `began` advances. */
void progress_report_entry(struct shard *s, instant began);
/* Call whenever an entry of `r` pauses or has been applied. */
void progress_report_log(struct shard *s, const struct replica *r);

/* Handles ITEM_PROGRESS from `p`, or from this shard if that is NULL. Returns
 * false if it is malformed. */
bool progress_on_report(struct shard *s, struct peer *p, struct slice body);

#endif
