/* claim.h - idempotency keys below LEVEL_OF_GUARDS, and just after the upgrade.
 *
 * A request first CLAIMS its key. The claim is a no-op write, under a session
 * that is derived from the user and the key. It carries this record, which is
 * echoed as its reply:
 *
 *   fingerprint of the request [16] | random client ID [16] | u64 not_after
 *
 * Every later claim receives the first record as the cached reply. All copies
 * of the request then send their write under the session in that record, so the
 * write is executed once and all get the same reply.
 *
 * After the upgrade, a first claim has a MARK in place of the random bytes. All
 * copies then use a guard (proto/op/guard.h) instead of the session. */
#ifndef NODE_FRONT_HTTP_CLAIM_H
#define NODE_FRONT_HTTP_CLAIM_H

#include "node/front/http/submission.h"
#include "proto/op/guard.h"

/* Returns true while keys of the old protocol may be in use. */
bool claim_is_needed(struct exchange *x);

/* A request's claim on its idempotency key. The caller zeroes it, and describes
 * the request with claim_add(). */
struct claim {
    /* The session for the request's write; valid once the claim is granted. */
    struct session session;
    bool repeated; /* an earlier request used the same key */
    bool guarded;  /* the record has the mark: ignore both of these */

    /* Reports the outcome, and may free `c`. If `granted` is false, an error
     * response has already been sent. */
    void (*done)(struct claim *c, bool granted);
    struct submission submission;
    struct once print; /* only its fingerprint */
    uint64_t clock_offset; /* the group's clock minus the monotonic one */
    struct buf value;
};

/* Adds a part of the request to its fingerprint. */
static inline void claim_add(struct claim *c, struct slice part)
{
    once_describe(&c->print, part);
}

/* Registers the idempotency key in the cluster, or finds its earlier use.
 * Progress extends a `patient` timeout. `done` may be called before this
 * returns. */
void claim_start(struct claim *c, struct exchange *x, struct slice key,
                 duration timeout, bool patient,
                 void (*done)(struct claim *c, bool granted));
/* Frees the claim's buffer, and cancels the claim if it is pending. */
void claim_release(struct claim *c);

#endif
