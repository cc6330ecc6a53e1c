/* proposed_writes.h - tracks each connection's writes, so that later requests
 * do not overtake them.
 *
 * Writes from one connection to one group are executed in order or not at all.
 * A rejected write may be sent again, and a write proposed under an earlier
 * leadership may still be rejected. Writes that follow either kind are
 * therefore rejected too. A read waits for its connection's earlier writes.
 *
 * There is one record per frontend connection, and one per remote shard for all
 * requests that it forwards. chains.h does the same for requests that this
 * shard forwards. */
#ifndef NODE_CORE_ORDER_PROPOSED_WRITES_H
#define NODE_CORE_ORDER_PROPOSED_WRITES_H

#include <stdbool.h>
#include <stdint.h>

#include "node/core/event.h"

struct replica;
struct shard;

/* The last batch in which an origin has a write, per group. */
struct proposed_writes {
    uint64_t conn;             /* whose; 0 free */
    uint64_t *seq;             /* by replica.number */
    unsigned n;
};

/* The number of that batch (proposals.h) for this group; 0: none. */
uint64_t proposed_writes_last(struct shard *s, uint64_t conn,
                              const struct replica *r);

/* The connection has a write in the batch `seq` of this group. */
void proposed_writes_note(struct shard *s, uint64_t conn,
                          const struct replica *r, uint64_t seq);

/* Would a write of this connection overtake one that may have to be sent again?
 * `seen`: of one that was passed on, see FORWARD in peer_item.h. */
bool proposed_writes_overtakes(struct shard *s, uint64_t conn, uint32_t seen,
                               const struct replica *r);

/* Has a later connection its place by now? What it left here, a large write
 * mostly, must not be taken for that one's. */
bool proposed_writes_is_gone(const struct shard *s, uint64_t conn);

/* What `to` asked of this group is answered with `why`. Counts a write that
 * another shard passed on and that is refused: it can be sent again, so what
 * was sent behind it must not be executed before. */
void proposed_writes_refused(struct shard *s, struct origin to, enum op op,
                             uint32_t group, enum status why);

/* A number for a new replica (replica.number): the lowest that is free. What
 * was kept by it is forgotten. */
unsigned proposed_writes_number(struct shard *s);

#endif
