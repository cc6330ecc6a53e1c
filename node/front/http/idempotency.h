/* idempotency.h - the Idempotency-Key header (decision 0108).
 *
 * A request first CLAIMS its key. The claim is a write without effect, under a
 * session that is derived from the user and the key. Its reply is a record that
 * it carries itself:
 *
 *   fingerprint of the request [16] | random client ID [16] | u64 not_after
 *
 * The session table returns the first such record to every later claim. All
 * copies of the request then send their one write under the record's session,
 * so any of them may execute it, and all get the same reply. */
#ifndef NODE_FRONT_HTTP_IDEMPOTENCY_H
#define NODE_FRONT_HTTP_IDEMPOTENCY_H

#include "node/front/http/submission.h"

enum {
    IDEMPOTENCY_KEY_MAX = 255,
    /* The margin is for differences between the groups' clocks. */
    IDEMPOTENCY_MS = SESSION_AHEAD_MAX_MS - 30000,
};

/* Borrows `*key`, which is empty without the header. Returns why the header is
 * malformed, or NULL. */
const char *idempotency_key_parse(const struct http_request *r,
                                  struct slice *key);

/* Zero it, and describe the request with claim_add(). */
struct claim {
    /* Once it is granted: */
    struct session session;
    bool repeated; /* an earlier request made the claim */

    /* Not `granted`: the exchange was answered with an error. May free `c`. */
    void (*done)(struct claim *c, bool granted);
    struct submission submission;
    uint8_t fingerprint[16];
    uint64_t clock_offset; /* the group's clock minus the monotonic one */
    struct buf value;
};

/* Adds a part of the request to its fingerprint. */
void claim_add(struct claim *c, struct slice part);
/* `done` may be called before this returns. */
void claim_start(struct claim *c, struct exchange *x, struct slice key,
                 duration timeout, void (*done)(struct claim *c, bool granted));
/* Also cancels it. */
void claim_release(struct claim *c);

#endif
