/* idempotency.h - the Idempotency-Key header (decision 0108).
 *
 * A request first CLAIMS its key. The claim is a no-op write, under a session
 * that is derived from the user and the key. It carries this record, which is
 * echoed as its reply:
 *
 *   fingerprint of the request [16] | random client ID [16] | u64 not_after
 *
 * Every later claim receives the first record as the cached reply. All copies
 * of the request then send their write under the session in that record, so the
 * write is executed once and all get the same reply. */
#ifndef NODE_FRONT_HTTP_IDEMPOTENCY_H
#define NODE_FRONT_HTTP_IDEMPOTENCY_H

#include "node/front/http/submission.h"

enum {
    IDEMPOTENCY_KEY_MAX = 255,
    /* The lifetime of a key. The margin allows for skew between group
     * clocks. */
    IDEMPOTENCY_MS = SESSION_AHEAD_MAX_MS - 30000,
};

/* Points `*key` at the header's value, or makes it empty if the header is
 * absent. Returns an error message if the header is malformed, or else NULL. */
const char *idempotency_key_parse(const struct http_request *r,
                                  struct slice *key);

/* A request's claim on its idempotency key. The caller zeroes it, and describes
 * the request with claim_add(). */
struct claim {
    /* The session for the request's write; valid once the claim is granted. */
    struct session session;
    bool repeated; /* an earlier request used the same key */

    /* Reports the outcome, and may free `c`. If `granted` is false, an error
     * response has already been sent. */
    void (*done)(struct claim *c, bool granted);
    struct submission submission;
    uint8_t fingerprint[16];
    uint64_t clock_offset; /* the group's clock minus the monotonic one */
    struct buf value;
};

/* Adds a part of the request to its fingerprint. */
void claim_add(struct claim *c, struct slice part);
/* Registers the idempotency key in the cluster, or finds its earlier use.
 * Progress extends a `patient` timeout. `done` may be called before this
 * returns. */
void claim_start(struct claim *c, struct exchange *x, struct slice key,
                 duration timeout, bool patient,
                 void (*done)(struct claim *c, bool granted));
/* Frees the claim's buffer, and cancels the claim if it is pending. */
void claim_release(struct claim *c);

#endif
