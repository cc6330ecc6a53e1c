/* backup_marks.h - BACKUP_MARK and BACKUP_FIND_MARK (proto/backup/backup.h).
 *
 * A mark is an ordinary key with a deadline, in the keyspace that no map has.
 * So it is replicated, moves with its slot and expires like any other, and a
 * group whose history goes back loses it. */
#ifndef NODE_CORE_JOBS_BACKUP_MARKS_H
#define NODE_CORE_JOBS_BACKUP_MARKS_H

#include <stdbool.h>

struct effects;
struct replica;
struct routed;
struct shard;

/* An OP_BACKUP has come to the leader `r`. False: it is not about marks. */
bool backup_marks_asked(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx);

#endif
