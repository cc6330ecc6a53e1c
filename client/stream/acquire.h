/* acquire.h - takes a lock, for coat_lock_wait(), elections and frontends.
 *
 *            +-- held: wait for our turn at the leader, or poll --+
 *            v                                                    |
 *   start -> SET IF_ABSENT ---------------------------------------+
 *            +-- taken --> renew if the reply was late --> result
 *            +-- taken, but cancelled or too late --> release --> result
 *
 * One request is outstanding at a time. A SET that may have been executed is
 * awaited like a pop, so its outcome is known even after an outage. Any result
 * but OK and UNKNOWN therefore means that no lock was left behind.
 *
 * A request with a caller's ID may have copies at other nodes. They share one
 * place in the queue, and all get the token. None releases the lock or shortens
 * its lease, because another may have reported it. A repeated reply does not
 * tell how much time is left, so a renewal follows it. A waiter with an ID also
 * keeps its time of arrival in a guard record, which outlasts the leader. */
#ifndef CLIENT_STREAM_ACQUIRE_H
#define CLIENT_STREAM_ACQUIRE_H

#include "client/coatcheck.h"
#include "proto/base/macros.h"
#include "proto/op/guard.h"

enum {
    LOCK_TTL_MIN = 10,
    LOCK_RENEWALS_MAX = 3, /* in a row, whose replies outlast the lease */
};

#define ACQUIRE_LOST "this request took the lock before, and has lost it since"

struct acquisition;

struct acquire_result {
    enum coat_status status;
    const char *detail; /* valid during the callback */
    uint64_t token;     /* with NOT_MET the holder's, or 0 */
    uint64_t asked_at;  /* when the lease began, by lease_now() */
    bool lost;          /* with NOT_MET: the request's own token is outdated */
};

typedef void acquire_callback(const struct acquire_result *r, void *user);

struct acquire_request {
    struct coat_bytes name, owner; /* copied */
    uint64_t ttl, patience;        /* ms */
    uint64_t release;     /* if set, only release the lock with this token */
    /* If set, make one attempt to renew the lock with this token, or without
     * a `ttl` to release it. */
    uint64_t token;
    /* From once_of_id(), or zero: the caller's ID, and an owner that the caller
     * chose. The first that is set names the waiter, which can then return to
     * its place after a cancellation. */
    struct once id, owner_id;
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
