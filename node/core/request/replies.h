/* replies.h - answers on their way back to who asked.
 *
 * An origin is a connection of a door here, a shard that passed the request on,
 * or this shard itself. Each request gets exactly one answer. */
#ifndef NODE_CORE_REQUEST_REPLIES_H
#define NODE_CORE_REQUEST_REPLIES_H

#include "node/core/event.h"
#include "node/machine/result.h"

struct read;
struct replica;
struct shard;
struct waiter;

/* Give `r` to who asked for `op`. Its value is borrowed until the effects have
 * been carried out. To a shard that is gone, or that has no room for a value,
 * it is not given, or as BUSY (a read) or UNKNOWN (a write). From level 7 on,
 * the `argument` of that BUSY is the size of the value. */
void replies_send(struct shard *s, struct origin to, enum op op,
                  const struct reply *r, struct effects *fx);

/* Answer with a status alone, and with a hint who to ask instead where that is
 * the trouble. `group`: whose request it was; 0 also for none. */
void replies_refuse(struct shard *s, struct origin to, enum op op,
                    uint32_t group, enum status why, struct effects *fx);

/* The status for a client whose keyspace has gone, as its group says. By
 * `conn` of this shard's doors: UNAVAILABLE while our own map still has it, as
 * there may be a new one of that name. Else NO_KEYSPACE. */
enum status replies_no_keyspace(struct shard *s, uint64_t conn,
                                uint32_t keyspace);

/* A write is decided; `arg` is a struct answering (replica.h). */
void replies_on_result(void *arg, const struct waiter *w,
                       struct result result);
/* The same for a read that is not answered from the store (reads.h). */
void replies_on_read_ended(void *arg, struct read *x, enum status why);

#endif
