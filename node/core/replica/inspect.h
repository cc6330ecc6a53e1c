/* inspect.h - reads whole stores to check them, at an operator's request.
 *
 * Before `recover` picks one survivor and discards the other replicas, it must
 * know whose store is intact. That needs no leader: the replica creates a
 * checkpoint, reads it as it would for a snapshot, and drops it.
 *
 *   NONE --requested--> PENDING --read--> SOUND | DAMAGED | FAILED
 *
 * A shard reads one store at a time, and only while requests keep arriving. A
 * result is valid for INSPECT_KEPT_MS. A failure is reported once, and the next
 * request tries again.
 *
 * A request for a store that could not be opened reopens it instead. The state
 * is PENDING until the replica runs or has failed again. */
#ifndef NODE_CORE_REPLICA_INSPECT_H
#define NODE_CORE_REPLICA_INSPECT_H

#include "node/core/event.h"
#include "proto/codec/message.h"

enum {
    INSPECT_WANTED_MS = 30000, /* a request expires after this time */
    INSPECT_KEPT_MS = 3600000,
};

struct replica;
struct shard;

/* Per-replica state. */
struct inspect {
    /* Never DAMAGED: inspect_state() derives that from replica.bad_block. */
    enum inspection state;
    instant until;         /* expiry of the request or the result */
    uint32_t era;          /* replica.era, to detect a change of store */
    uint64_t token;        /* ID of the checkpoint in flight; 0 if none */
    bool reopening;        /* a request has reopened the store */
};

/* Handles EVENT_INSPECT. */
void inspect_on_request(struct shard *s, const struct event *e,
                        struct effects *fx);
/* Handles EVENT_CHECKPOINT. Returns false if it is for a snapshot instead. */
bool inspect_on_checkpoint(struct shard *s, const struct event *e,
                           struct effects *fx);

/* Returns true if an unexpired request waits for the inspection of `r`. */
bool inspect_is_wanted(const struct shard *s, const struct replica *r);
/* Returns the inspection state to show in the replica's status. */
enum inspection inspect_state(const struct replica *r);

/* These remember across restarts that a store is damaged. The first loads the
 * saved flags, and the second saves them if they have changed. */
void inspect_recall_damage(const struct shard *s, struct replica *r,
                           unsigned found);
void inspect_note_damage(struct replica *r, struct effects *fx);

#endif
