/* across.h - sends requests whose keys are in several groups to their
 * keyspace's coordinator (proto/op/round.h).
 *
 * The map usually tells that before the first try. If a group answers
 * CROSS_GROUP instead, the request goes there under a new id. */
#ifndef CLIENT_ENGINE_ACROSS_H
#define CLIENT_ENGINE_ACROSS_H

#include "client/engine/engine.h"

/* The slot of the coordinator. There is a map. */
uint16_t across_slot(const struct coat_client *c);

/* Choose the route of a request that is about to be sent. There is a map. */
void across_plan(struct coat_client *c, struct request *r);

/* Does this reply send `r` to the coordinator? Then it is ready for that. */
bool across_escalates(struct coat_client *c, struct request *r,
                      const struct outcome *o);

#endif
