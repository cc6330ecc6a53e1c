/* propose.h - appends writes to the log of a group that is led here.
 *
 * Writes join the group's open batch (proposals.h). It is submitted as one
 * entry at the end of the loop iteration, or earlier if it is full. */
#ifndef NODE_CORE_REQUEST_PROPOSE_H
#define NODE_CORE_REQUEST_PROPOSE_H

#include "node/core/receivers.h"
#include "proto/op/operation.h"

struct effects;
struct entry_writer;
struct replica;
struct routed;
struct shard;
struct waiter;

/* Adds a client's write to the open batch, or refuses it. */
void propose_write(struct shard *s, struct replica *r, const struct routed *q,
                   struct effects *fx);

/* Adds a copy of an internal command, whose reply goes to `to`. Returns false,
 * keeping nothing, if it cannot be proposed now. */
bool propose_own(struct shard *s, struct replica *r, const struct operation *o,
                 enum receiver to, struct effects *fx);
/* Like propose_own() for the mover's OP_IMPORT, which goes in parts if it is
 * too large for a log entry. */
bool propose_own_page(struct shard *s, struct replica *r,
                      const struct operation *o, struct effects *fx);
/* Like propose_own(), for a command on a key in `keyspace`. */
bool propose_own_key(struct shard *s, struct replica *r, uint32_t keyspace,
                     const struct operation *o, enum receiver to,
                     struct effects *fx);

/* Submit the open batch if it is time. */
void propose_submit(struct shard *s, struct replica *r, struct effects *fx);

/* Submits an entry now, ahead of the open batch, and sets `*stamp` to its time.
 * Copies `waiters`, one per command. Returns false, keeping nothing, if it
 * cannot be submitted now. */
bool propose_ahead(struct shard *s, struct replica *r,
                   struct entry_writer *entry, const struct waiter *waiters,
                   uint64_t *stamp, struct effects *fx);

/* Submits an internal command now, in an entry of its own. Its reply goes to
 * `to`, under `id`. Returns the entry's index, or 0 if nothing was kept.
 * `o` must not change any key or slot. */
uint64_t propose_own_now(struct shard *s, struct replica *r,
                         const struct operation *o, enum receiver to,
                         uint64_t id, struct effects *fx);
/* Returns the index of the last entry that is not from propose_own_now(). */
uint64_t propose_last_change(const struct replica *r);

/* Refuses the unsubmitted writes after a loss of leadership. */
void propose_deposed(struct shard *s, struct replica *r, struct effects *fx);

#endif
