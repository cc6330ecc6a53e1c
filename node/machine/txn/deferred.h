/* deferred.h - results that the coordinator does not send until it has to.
 *
 * Programs store a union under a temporary key, read a page of it, and delete
 * it in the same transaction. So the large result of a STORE command across
 * slots stays on the scratch host at first. Its participant gets a PLACEHOLDER:
 * an ASSIGN of one element, with the command's key events. Watches and WATCH
 * thus see every change in its order. Further writes to that key alone record
 * placeholders too, and a DEL simply deletes the last one.
 *
 * The value is sent, without events, before any other write names the key, or
 * when the transaction ends. */
#ifndef NODE_MACHINE_TXN_DEFERRED_H
#define NODE_MACHINE_TXN_DEFERRED_H

#include "node/machine/calls/call.h"

struct pass;

enum { DEFERRED_MAX = 16 }; /* further results are sent at once */

/* The keys of the current transaction that may hold a placeholder. */
struct deferred {
    struct deferred_key {
        struct buf key;
        struct rng rng; /* from which the value's hash seed was drawn */
    } keys[DEFERRED_MAX];
    unsigned n;
    struct rng rng; /* the same for the current call */
};

/* Precedes a writing call, and sends the values that it needs. Returns true if
 * the call's result may be deferred. The call must then run with the new
 * `*chance`, and not be replayed. */
bool deferred_prepare(struct pass *x, const struct call_words *w,
                      bool is_replayed, uint32_t *chance);
/* Follows such a call, and records a placeholder for the key that it wrote.
 * Returns false if the value must be sent now. */
bool deferred_record(struct pass *x, const struct call_words *w);
/* Sends all remaining values. A failure stops the context. */
void deferred_send_all(struct pass *x);

#endif
