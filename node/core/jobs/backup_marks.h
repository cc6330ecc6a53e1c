/* backup_marks.h - sets and looks up the marker keys that a backup leaves in a
 * group (BACKUP_MARK and BACKUP_FIND_MARK in proto/backup/backup.h).
 *
 * A mark is an ordinary key with a deadline, in the script store's internal
 * keyspace. So it is replicated, moves with its slot and expires like any other
 * key, and a group that is rolled back loses it. */
#ifndef NODE_CORE_JOBS_BACKUP_MARKS_H
#define NODE_CORE_JOBS_BACKUP_MARKS_H

struct effects;
struct replica;
struct routed;
struct shard;

/* Handles, on the leader, a backup's request to set or look up a marker key.
 * Returns false for any other backup request. */
bool backup_marks_serve(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx);

#endif
