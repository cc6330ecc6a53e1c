/* backup_barrier.h - pauses a group's writes briefly, so that a backup captures
 * all groups at one point in time.
 *
 * After HOLD, the leader submits no new writes. It applies the earlier ones,
 * pins a view and replies. When all leaders have replied, each gets RELEASE, a
 * linearizable read that checks whether the view is still the group's state. If
 * all confirm this, there was a moment at which all views were current.
 * Otherwise the backup retries.
 *
 * A view with slot locks (txn/participant.h) may show half a transaction, so
 * HOLD and RELEASE then fail with NOT_MET. A HOLD also pauses the group's
 * coordinators briefly, so that the next attempt finds no locks. A failed
 * attempt sends RELEASE with version 0, which leaves the coordinators paused;
 * any other RELEASE resumes them.
 *
 * The pause only makes success likely. No clock is trusted, and a late or
 * duplicate HOLD is harmless. A group that is not released resumes after
 * BACKUP_HOLD_MS (proto/backup/backup.h), or immediately if the HOLD fails.
 *
 * Snapshots (request/snapshot_reads.h) use the same barrier. They share one
 * pause, give way to backups, and get at most a tenth of a group's time. */
#ifndef NODE_CORE_BACKUP_BARRIER_H
#define NODE_CORE_BACKUP_BARRIER_H

#include <stdint.h>

struct effects;
struct read;
struct replica;
struct request;
struct routed;
struct shard;

/* Handles, on the group's leader, a backup's request to pause writes (HOLD) or
 * to resume them (RELEASE). Returns false for any other backup request. */
bool backup_barrier_serve(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx);
/* Starts or joins the snapshots' pause. Otherwise returns false, and sets
 * `*wait_ms` unless a transaction is in the way. */
bool backup_barrier_join(struct shard *s, struct replica *r, uint64_t *wait_ms);
/* Ends that pause. The coordinators stay paused unless `resume` is set. */
void backup_barrier_leave(struct shard *s, struct replica *r, bool resume);
/* Returns true if the group is still at `version`, and has no locks. */
bool backup_barrier_is_at(const struct replica *r, uint64_t version);
/* Replies OK to `q` if that holds, once this leader is confirmed. */
void backup_barrier_confirm(struct shard *s, struct replica *r,
                            const struct request *q, uint64_t version,
                            struct effects *fx);
/* Called when a read fails. If a backup paused the group's writes for that
 * read, they resume now, because the backup will send no RELEASE. */
void backup_barrier_read_failed(struct shard *s, const struct read *x);
/* Returns true while a backup has paused the group's writes, so that `r` must
 * not submit its open batch. */
bool backup_barrier_blocks(struct shard *s, struct replica *r);
/* Resume the groups whose pause has timed out. */
void backup_barrier_turn(struct shard *s);

#endif
