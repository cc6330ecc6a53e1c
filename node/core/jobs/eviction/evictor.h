/* evictor.h - leaders evict keys from keyspaces that are over their limits.
 *
 * A leader takes its group's share of the excess (eviction_plan.h), has a
 * worker read the first lines of the eviction index, and proposes an EVICT for
 * them (node/machine/state/eviction.h). Each group has one scan or EVICT in
 * flight per keyspace. Before it can evict, it counts and indexes the keys that
 * predate the keyspace's limit or policy.
 *
 * With the policies UNUSED and VOLATILE_LRU, the scans circle through the
 * index, and pass keys that were used recently (hand.h).
 *
 * While such a keyspace is too full, writes wait at the leader
 * (order/wait_slot.h). They are refused only if the policy is TTL or
 * VOLATILE_LRU, and no key has a deadline (tenancy.c). */
#ifndef NODE_CORE_JOBS_EVICTION_EVICTOR_H
#define NODE_CORE_JOBS_EVICTION_EVICTOR_H

#include "node/core/jobs/quota.h"

struct effects;
struct event;
struct eviction;
struct operation;
struct replica;
struct reply;
struct routed;
struct shard;

struct evictor {
    struct eviction *v; /* per keyspace and led group; sorted by keyspace */
    unsigned n;
    unsigned full;      /* elements of `v` that make writes wait */
    bool review;        /* `v` must be rebuilt */
    bool counting;      /* a worker is reading a whole keyspace */
    size_t uses_bytes;  /* of all tables of recent uses */
    instant next, rested;
};

void evictor_release(struct evictor *j);

/* Runs the due work. Returns true if waiting writes should be rechecked. */
bool evictor_turn(struct shard *s, struct effects *fx);
/* Handles EVENT_COPIED. Returns false if the event is for another job. */
bool evictor_on_copied(struct shard *s, const struct event *e,
                       struct effects *fx);
/* Handles the result of an OP_EVICT that was proposed here. */
void evictor_decided(struct shard *s, uint32_t group, uint32_t keyspace,
                     const struct reply *r);

/* Called after entries are applied or another group reports its usage. */
void evictor_wake(struct shard *s);
/* Called when the role or store of `r` changes, or with NULL for a new map. */
void evictor_review(struct shard *s, const struct replica *r);

/* Notes that `o` uses its keys in a group that is led here. */
void evictor_note(struct shard *s, uint32_t group, uint32_t keyspace,
                  const struct operation *o);
/* Returns the memory that the notes take. */
size_t evictor_bytes(const struct shard *s);

/* Returns true if the request must wait until eviction has made room. */
bool evictor_blocks(const struct shard *s, const struct routed *q);
/* Returns KEYSPACE_NO_KEYS and KEYSPACE_NO_BYTES for the limits that the
 * keyspace exceeds while nothing can be evicted. */
uint8_t evictor_refusals(const struct shard *s, uint32_t group,
                         uint32_t keyspace);
/* Fills in, for a group led here: the time (of its write or deadline) by which
 * its next key to evict is ranked, and how much it is about to evict. */
void evictor_report(const struct shard *s, const struct replica *r,
                    struct quota_use *u);
/* Notes that `u` is being sent to the other groups. */
void evictor_reported(struct shard *s, const struct quota_use *u);

#endif
