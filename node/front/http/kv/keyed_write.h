/* keyed_write.h - a write to one key while its Idempotency-Key needs a claim
 * (claim.h). */
#ifndef NODE_FRONT_HTTP_KV_KEYED_WRITE_H
#define NODE_FRONT_HTTP_KV_KEYED_WRITE_H

#include "client/coatcheck.h"
#include "node/front/http/claim.h"
#include "node/front/http/kv/query.h"

/* Exactly one of these is called, maybe before kv_keyed_write() returns. */
struct keyed_events {
    /* `reply` is NULL if a response was sent, or the exchange is gone. */
    coat_on_reply *on_reply;
    /* Send `o` with a guard instead. The exchange must be deferred anew. */
    void (*on_guarded)(const struct operation *o, void *user);
};

/* Executes `o` at most once, in the keyspace and within the timeout of `q`.
 * Copies `key`, `q` and `o`, and defers the exchange. */
void kv_keyed_write(struct exchange *x, struct slice key,
                    const struct kv_query *q, const struct operation *o,
                    const struct keyed_events *events, void *user);

#endif
