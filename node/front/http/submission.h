/* submission.h - retries one write under a given session until its outcome is
 * known.
 *
 * The client library is unsuitable, because it cancels the writes that it
 * abandons, and another node may be sending the same write. Loop 0 only. */
#ifndef NODE_FRONT_HTTP_SUBMISSION_H
#define NODE_FRONT_HTTP_SUBMISSION_H

#include "node/core/event.h"
#include "node/front/http/exchange.h"

/* A write that is retried until its outcome is known. The caller sets the first
 * four fields and zeroes the rest. */
struct submission {
    struct exchange *x;
    /* The write, with `from` unset. Its slices are borrowed until the
     * submission ends. It is checked against the rights of `x`, unless it is in
     * the internal keyspace. */
    struct request request;
    /* Receives the outcome, and may free or restart `s`. The status is UNKNOWN
     * if an attempt got no reply and no later attempt had a definite
     * outcome. */
    void (*done)(struct submission *s, const struct reply *r);
    /* While a busy group or a long transaction makes progress, the deadline is
     * kept this far ahead. With 0, the deadline is fixed. */
    duration patience;

    uint32_t place; /* index in `places` + 1; 0 if not running */
    unsigned refusals; /* rejections due to a full session table */
    bool waiting, lost;
};

/* A server's running submissions, at most one per connection. A zeroed table is
 * empty. */
struct submissions {
    struct submission_place *places;
    uint32_t count, free; /* `free` is the first free index + 1 */
};

/* Sends the write's first attempt. `done` may be called before this returns. */
void submission_start(struct submission *s);
/* Stops retrying; does nothing if `s` is not running. No callback follows, but
 * the write may still be executed. */
void submission_cancel(struct submission *s);

/* The HTTP frontend calls these from its struct frontend callbacks. */
void submissions_reply(struct loop *l, const struct effect *e);
void submissions_tick(struct loop *l);
void submissions_release(struct loop *l);

#endif
