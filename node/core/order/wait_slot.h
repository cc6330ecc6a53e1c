/* wait_slot.h - requests for keys whose slot is on its way to another group.
 *
 * While a slot is frozen no group has it (node/machine/move/move.h). What is
 * asked of its leader then waits there, mostly some milliseconds, and goes on
 * to whoever has the slot next; so clients see a pause, and no refusal that
 * they would have to repeat, behind what they have sent meanwhile.
 *
 * The same is for what would overtake, on its way to the new group, something
 * that its connection has still out to the former one (slot_hints.h).
 *
 * What waits keeps its order: no write and no linearizable read of a key passes
 * by one of its connection, whatever its slot, and if one is refused so are
 * those that wait behind it (large_write.c may begin its own anew). All that
 * another shard passes on is one connection here. Bounded in number, bytes and
 * time: beyond that the answer is BUSY. */
#ifndef NODE_CORE_ORDER_WAIT_SLOT_H
#define NODE_CORE_ORDER_WAIT_SLOT_H

#include <stdbool.h>

#include "proto/base/time.h"

struct effects;
struct routed;
struct shard;
struct wait_slot;

struct wait_slot *wait_slot_new(void);
void wait_slot_free(struct wait_slot *w);

/* Finds out who has the slot of this request's key: `q->group`. True: it has to
 * wait; it was copied, or refused. */
bool wait_slot_takes(struct shard *s, struct routed *q, struct effects *fx);

/* Something has happened that some may wait for. */
void wait_slot_look(struct shard *s);
/* The turn ends: who need not wait any more goes its way. */
void wait_slot_turn(struct shard *s, struct effects *fx);
instant wait_slot_wake_at(const struct shard *s);

#endif
