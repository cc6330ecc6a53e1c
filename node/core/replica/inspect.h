/* inspect.h - stores are read through because an operator asks.
 *
 * Before one replica goes on alone, and the data of all others goes, `recover`
 * has to know whose store is whole. That needs no leader: the replica makes a
 * checkpoint, which is read like one for a snapshot, and drops it.
 *
 *   NONE --asked--> PENDING --its turn, read--> SOUND | DAMAGED | FAILED
 *
 * A shard reads one store at a time, and only while somebody keeps asking. What
 * was found counts for INSPECT_KEPT_MS; a failure is told to one question, and
 * the next one tries again. */
#ifndef NODE_CORE_REPLICA_INSPECT_H
#define NODE_CORE_REPLICA_INSPECT_H

#include "node/core/event.h"
#include "proto/codec/message.h"

enum {
    INSPECT_WANTED_MS = 30000, /* after the last question */
    INSPECT_KEPT_MS = 3600000,
};

struct replica;
struct shard;

/* Of each replica. */
struct inspect {
    enum inspection state; /* never DAMAGED: that is replica.bad_block */
    instant until;         /* it is wanted, or what was found counts */
    uint32_t era;          /* of the store that this is about */
    uint64_t token;        /* of the checkpoint that is under way; 0: none */
};

/* EVENT_INSPECT */
void inspect_on_asked(struct shard *s, const struct event *e,
                      struct effects *fx);
/* EVENT_CHECKPOINT. False: it is a snapshot's. */
bool inspect_on_checkpoint(struct shard *s, const struct event *e,
                           struct effects *fx);

/* Does anybody still wait for its store to be read? */
bool inspect_is_wanted(const struct shard *s, const struct replica *r);
/* For its status. */
enum inspection inspect_state(const struct replica *r);

/* A damaged block stays known through a restart: the replica begins with what
 * was noted, and notes each change. */
void inspect_recall_damage(const struct shard *s, struct replica *r,
                           unsigned found);
void inspect_note_damage(struct replica *r, struct effects *fx);

#endif
