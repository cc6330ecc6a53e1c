/* restore.h - groups of a cluster that was made for a backup get their slots
 * from it. What is asked: proto/backup/restore.h.
 *
 * To a group's log that is a move like any other (node/machine/move/move.h):
 * the leader makes its steps and pages of what it is told, and answers when
 * they are applied. */
#ifndef NODE_CORE_MOVE_RESTORE_H
#define NODE_CORE_MOVE_RESTORE_H

#include <stdbool.h>

struct effects;
struct replica;
struct request;
struct routed;
struct shard;

/* Answer an OP_RESTORE, or propose what answers it; the group is led here. */
void restore_asked(struct shard *s, struct replica *r, const struct routed *q,
                   struct effects *fx);
/* Does the cluster wait for a backup, and is this not for it? Then it has been
 * answered. */
bool restore_refuses(struct shard *s, const struct request *q,
                     struct effects *fx);

#endif
