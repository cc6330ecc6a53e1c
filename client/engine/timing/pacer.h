/* pacer.h - slows a bulk job down to its user's rate limit.
 *
 * From the first refusal on, only a window of requests is in flight, and the
 * others are held in order. A refusal closes the window until all are answered.
 * It reopens at one request, and grows by one per round trip. Deadlines move
 * as long as nodes serve the job or refuse it for its rate, so an outage still
 * ends it. Not for clients with watches, which would fill the window. */
#ifndef CLIENT_ENGINE_TIMING_PACER_H
#define CLIENT_ENGINE_TIMING_PACER_H

#include "client/engine/request.h"

struct outcome;

struct pacer {
    bool enabled; /* set by the owner, before the first request */
    bool active;  /* a request was refused */
    unsigned window, served;
    instant credited_at;
    /* PARKED. Writes in doubt go first, because their IDs expire. */
    struct request_list doubtful, held;
    const struct request *released;
};

/* Notes the reply to a SENT request. Returns true if the rate limit refused it,
 * and it will be sent again. */
bool pacer_takes(struct coat_client *c, struct request *r,
                 const struct outcome *o);
/* Returns true if `r`, which could be sent now, was parked instead. */
bool pacer_holds(struct coat_client *c, struct request *r);
/* Makes the next held request READY. Returns false if none may go. */
bool pacer_releases(struct coat_client *c);

#endif
