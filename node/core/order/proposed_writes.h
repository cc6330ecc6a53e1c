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

#include <stdint.h>

#include "node/core/event.h"

struct replica;
struct routed;
struct shard;

/* The last batch in which an origin has a write, per group. */
struct proposed_writes {
    uint64_t conn;             /* the connection; 0 if unused */
    uint64_t *seq;             /* indexed by replica.number */
    unsigned n;
};

/* Returns the last batch (proposals.h) of `r` with a write from `conn`, or
 * 0. */
uint64_t proposed_writes_last(struct shard *s, uint64_t conn,
                              const struct replica *r);

/* Records that `from` has a write in batch `seq` of `r`. */
void proposed_writes_note(struct shard *s, struct origin from,
                          struct replica *r, uint64_t seq);

/* Returns true if `from` may have a write that `r` has not applied yet. Unlike
 * proposed_writes_last(), it distinguishes the clients of a remote shard. */
bool proposed_writes_is_pending(struct shard *s, struct origin from,
                                struct replica *r);

/* Returns true if `q` would overtake a write that may have to be resent.
 * For forwarded writes, see FORWARD in peer_item.h. */
bool proposed_writes_overtakes(struct shard *s, const struct routed *q,
                               const struct replica *r);

/* Returns true if a newer connection has reused the index of `conn`. Leftover
 * work of `conn`, such as a large write, must not be attributed to the new
 * one. */
bool proposed_writes_is_gone(const struct shard *s, uint64_t conn);

/* Called when a request to `group` is answered with `why`. If that refuses a
 * forwarded write, records the fact: the write may be resent, so later writes
 * must not run first. */
void proposed_writes_refused(struct shard *s, struct origin to, enum op op,
                             uint32_t group, enum status why);

/* Returns the lowest free replica.number, and resets the state kept under
 * it. */
unsigned proposed_writes_number(struct shard *s);

#endif
