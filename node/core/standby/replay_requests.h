/* replay_requests.h - serves the requests of a standby's agent
 * (proto/standby/replay.h) on a data group's leader, and limits the time for
 * which its runs hold up reads. */
#ifndef NODE_CORE_STANDBY_REPLAY_REQUESTS_H
#define NODE_CORE_STANDBY_REPLAY_REQUESTS_H

#include "proto/base/time.h"

/* A run holds up reads of a single slot for this long. */
enum { REPLAY_HOLD_MS = 1000 };

struct effects;
struct replica;
struct restore_request;
struct routed;
struct shard;

/* Answers a RESTORE_POSITION, or proposes the page of a RESTORE_CHANGES. An
 * outdated position is harmless, because the group checks each page. */
void replay_requests_serve(struct shard *s, struct replica *r,
                           const struct routed *q,
                           const struct restore_request *request,
                           struct effects *fx);

/* Returns when to call the next function, which eases a hold that is too old.
 * Call it after `r` has applied entries or changed its role. */
instant replay_requests_ease_at(const struct shard *s, struct replica *r);
void replay_requests_ease(struct shard *s, struct replica *r,
                          struct effects *fx);

#endif
