/* restore.h - loads a backup into the groups of a new cluster. The requests are
 * defined in proto/backup/restore.h.
 *
 * In a group's log, a restore is an ordinary slot move
 * (node/machine/move/move.h). The leader turns each request into a step or a
 * page, and replies when that is applied. */
#ifndef NODE_CORE_MOVE_RESTORE_H
#define NODE_CORE_MOVE_RESTORE_H

struct effects;
struct replica;
struct request;
struct routed;
struct shard;

/* Handles an OP_RESTORE on the group's leader. */
void restore_serve(struct shard *s, struct replica *r, const struct routed *q,
                   struct effects *fx);
/* Refuses `q` and returns true if the cluster is waiting for a restore, or is a
 * new standby that has yet to catch up, and `q` is not allowed until then. */
bool restore_refuses(struct shard *s, const struct request *q,
                     struct effects *fx);

#endif
