/* across.h - sends requests whose keys are in several groups to their
 * keyspace's coordinator (proto/op/round.h).
 *
 * The map usually shows this before the first attempt. Otherwise a group
 * replies CROSS_GROUP, and the request is sent to the coordinator under a new
 * ID. */
#ifndef CLIENT_ENGINE_ACROSS_H
#define CLIENT_ENGINE_ACROSS_H

#include "client/engine/engine.h"

/* Returns the slot whose leader coordinates the keyspace's transactions across
 * groups. The client must have a map. */
uint16_t across_slot(const struct coat_client *c);

/* Routes a request to the transaction coordinator if its keys are in several
 * groups. Call before it is sent; the client must have a map. */
void across_plan(struct coat_client *c, struct request *r);

/* Returns true if the reply redirects `r` to the coordinator. `r` is then ready
 * to be sent there. */
engine_reaction across_escalates;

#endif
