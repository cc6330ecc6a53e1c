/* remember.h - a group lists old values with its changes while a watch asks.
 *
 * The group's leader proposes that (OP_REMEMBER), for some minutes at a time,
 * and renews it while such a watch stands. */
#ifndef NODE_CORE_WATCH_REMEMBER_H
#define NODE_CORE_WATCH_REMEMBER_H

#include <stdbool.h>
#include <stdint.h>

#include "node/machine/machine.h"

struct effects;
struct replica;
struct shard;

/* A watch of a group that is led here asks what was before. */
void remember_want(struct shard *s);
/* The next REMEMBER should cover the values of this paged string. */
void remember_want_key(struct replica *r, uint32_t keyspace, struct slice key);
/* Are old values listed for all that is applied from now on? */
bool remember_stands(struct shard *s, const struct replica *r);
/* A REMEMBER that was proposed here was applied, or came to nothing. */
void remember_decided(struct shard *s, uint32_t group);
/* When the turn comes: propose what it is time for. */
void remember_turn(struct shard *s, struct effects *fx);

/* For the steps of the replica `arg`. */
machine_wants_value remember_wants_value;

#endif
