/* requests.h - routes a request to its group: serves, forwards or refuses
 * it. */
#ifndef NODE_CORE_REQUEST_REQUESTS_H
#define NODE_CORE_REQUEST_REQUESTS_H

#include "node/core/event.h"
#include "node/core/peer/peer_item.h"
#include "node/core/receivers.h"

enum { UPDATE_EVERY_MS = 1000 }; /* retry interval of address updates */

struct peer;
struct replica;
struct shard;

/* A request whose keyspace, slot and group have been resolved. */
struct routed {
    struct origin from;
    uint32_t keyspace;
    const struct operation *operation;
    const struct session *session;
    instant deadline;
    uint16_t slot;
    uint32_t group;
    uint32_t entry_node; /* or 0; see control/leaders/client_meter.h */
    /* If forwarded: how many refused writes the sender knew of (FORWARD in
     * peer_item.h). */
    uint32_t seen;
    /* If forwarded: the sender's replica and term, which can spare a read its
     * ReadIndex round (forward_term.h). */
    struct replica_term forwarder;
    enum op asked; /* the client's original op; 0 if unchanged */
    /* May be forwarded once more, because the forwarding shard could not have
     * known that the slot had moved. */
    bool goes_on;
    bool expires; /* as in struct request */
    struct blob *memory; /* holds the operation's bytes; may be NULL */
};

static inline enum op routed_op(const struct routed *q)
{
    return q->asked ? q->asked : q->operation->op;
}

/* Handles a request from a frontend. */
void requests_take(struct shard *s, const struct request *q,
                   struct effects *fx);
/* Resumes the requests that wait for an unknown keyspace (parked.h), after a
 * newer map has arrived. */
void requests_resume(struct shard *s, struct effects *fx);
/* Resumes or times out the requests that wait for an unknown keyspace. Call
 * once per loop iteration. */
void requests_turn(struct shard *s, struct effects *fx);
/* Handles a request that `p` forwarded. It names its keyspace by ID. */
void requests_forwarded(struct shard *s, struct peer *p,
                        const struct forward *f, struct effects *fx);

/* Serves `q` here, forwards it to its group's leader, or refuses it. It may
 * first wait in the queue of wait_slot.h. */
void requests_route(struct shard *s, const struct routed *q,
                    struct effects *fx);
/* Like requests_route(), for a request that was routed before. */
void requests_again(struct shard *s, const struct routed *q,
                    struct effects *fx);
/* Like requests_route(), but bypasses the queue of wait_slot.h. */
void requests_go(struct shard *s, const struct routed *q, struct effects *fx);
/* Rechecks waiting requests when slot ownership changes or is about to. */
void requests_recheck(struct shard *s);
/* Sends an internal request to the meta group. `to` gets the reply. */
void requests_meta(struct shard *s, const struct operation *o,
                   enum receiver to, struct effects *fx);

/* Times out all requests that are past their deadline. */
void requests_sweep(struct shard *s, struct effects *fx);

/* Sends this node's addresses to the meta group if the map's are outdated. A
 * new client or peer address is sent only after EVENT_ADDRESS_CONFIRMED. */
void requests_publish_self(struct shard *s, struct effects *fx);

#endif
