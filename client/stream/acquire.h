/* acquire.h - takes a lock, for coat_lock_wait(), elections and the HTTP API.
 *
 *            +-- held: wait for our turn at the leader, or poll --+
 *            v                                                    |
 *   start -> SET IF_ABSENT ---------------------------------------+
 *            +-- taken --> renew if the reply was late --> result
 *            +-- taken, but cancelled or too late --> release --> result
 *
 * One request is outstanding at a time. A SET that may have been executed is
 * awaited like a pop, so its outcome is known even after an outage. Any result
 * but OK and UNKNOWN therefore means that no lock was left behind. */
#ifndef CLIENT_STREAM_ACQUIRE_H
#define CLIENT_STREAM_ACQUIRE_H

#include "client/coatcheck.h"
#include "proto/base/macros.h"

enum {
    LOCK_TTL_MIN = 10,
    LOCK_RENEWALS_MAX = 3, /* in a row, whose replies outlast the lease */
};

struct acquisition;

struct acquire_result {
    enum coat_status status;
    const char *detail; /* valid during the callback */
    uint64_t token;     /* with NOT_MET the holder's, or 0 */
    uint64_t asked_at;  /* when the lease began, by lease_now() */
};

typedef void acquire_callback(const struct acquire_result *r, void *user);

struct acquire_request {
    struct coat_bytes name, owner; /* copied */
    uint64_t ttl, patience;        /* ms */
    uint64_t release;     /* if set, only release the lock with this token */
    struct coat_call how; /* of each request */
    /* Called once, from the loop. The acquisition is then invalid. */
    acquire_callback *on_result;
    /* Optional. Reports each failed attempt before the result. */
    acquire_callback *on_progress;
    /* Optional. Called last, when the client is no longer used. After an
     * UNKNOWN result, that includes finding and releasing the lock. */
    coat_on_close *on_freed;
    void *user;
};

/* Returns OK if acquire_start() would accept `q`, or else sets the refusal. */
enum status acquire_admit(struct coat_client *c,
                          const struct acquire_request *q);
/* On failure, sets the client's refusal and calls nothing. If the client's
 * timeout is firm, the result comes at most that long after `patience`. */
MUST_CHECK enum coat_status acquire_start(struct coat_client *c,
                                          const struct acquire_request *q,
                                          struct acquisition **out);
/* Gives up. The result is not OK, and comes within the client's timeout. */
void acquire_cancel(struct acquisition *a);

#endif
