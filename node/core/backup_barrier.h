/* backup_barrier.h - a group executes nothing for a moment, so that a backup
 * can have the same moment of all groups.
 *
 * Its leader submits nothing that comes after HOLD, has applied what came
 * before, pins a view and answers. When all leaders have answered each gets
 * RELEASE, which is a linearizable read: is the view still the group's state?
 * If all say so there was a moment at which each view was; else the backup
 * tries again. So holding only makes that likely: no clock is believed, and a
 * HOLD that comes late or twice does no harm. What is not released goes on
 * after BACKUP_HOLD_MS (proto/backup/backup.h); after a HOLD that fails, at
 * once. */
#ifndef NODE_CORE_BACKUP_BARRIER_H
#define NODE_CORE_BACKUP_BARRIER_H

#include <stdbool.h>

struct effects;
struct read;
struct replica;
struct routed;
struct shard;

/* A question of a backup, to the group's leader: HOLD and RELEASE are done
 * here. False: it is another one. */
bool backup_barrier_asked(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx);
/* This read ends with another status than OK. If it is a HOLD's, nobody will
 * release the group: it goes on. */
void backup_barrier_read_failed(struct shard *s, const struct read *x);
/* Shall nothing be submitted? */
bool backup_barrier_stands(struct shard *s, struct replica *r);
/* Groups whose time to hold is over go on. */
void backup_barrier_turn(struct shard *s);

#endif
