/* reporter.h - tells nodes how requests ended, for their metrics.
 *
 * A node counts a prompt first attempt that succeeds, so the usual request
 * needs no report. Only the client knows the latency and the outcome of any
 * other request (proto/codec/report.h). Reports are best effort. */
#ifndef CLIENT_ENGINE_OUTCOME_REPORTER_H
#define CLIENT_ENGINE_OUTCOME_REPORTER_H

#include "client/engine/engine.h"

/* Call this immediately before sending `r` on `l`. */
void reporter_sending(struct link *l, struct request *r, instant now);
/* Call this first for any reply on `l`. */
void reporter_heard(struct link *l, enum status status);
/* Call this for each reply to `r`. */
void reporter_replied(struct request *r, enum status status);
/* Reports the end of `r`, unless a node has counted it. */
void reporter_ended(struct coat_client *c, const struct request *r,
                    enum status status);

#endif
