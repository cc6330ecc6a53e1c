/* remember.h - makes a group record previous values, or the text of documents,
 * while a watch needs them.
 *
 * The leader enables this with an OP_REMEMBER, for a few minutes at a time, and
 * renews it while such a watch exists. */
#ifndef NODE_CORE_WATCH_REMEMBER_H
#define NODE_CORE_WATCH_REMEMBER_H

#include <stdint.h>

#include "node/machine/machine.h"

struct effects;
struct replica;
struct shard;

/* Called when a watch on a group led here requests previous values. */
void remember_want(struct shard *s);
/* Includes `key`, a large string stored in pages, in the next proposal to
 * record previous values. */
void remember_want_key(struct replica *r, uint32_t keyspace, struct slice key);
/* Returns true if `r` leads and the group will keep recording previous values
 * for more than a minute. */
bool remember_stands(struct shard *s, const struct replica *r);
/* The same for the text of documents. */
bool remember_has_documents(struct shard *s, const struct replica *r);
/* Handles the result of our proposal to record previous values. */
void remember_decided(struct shard *s, uint32_t group);
/* Proposes that groups start or keep recording previous values, where due. */
void remember_turn(struct shard *s, struct effects *fx);

/* The state machine's callback that decides whether to record the value of a
 * large string with its change. `arg` is the replica. */
machine_wants_value remember_wants_value;

#endif
