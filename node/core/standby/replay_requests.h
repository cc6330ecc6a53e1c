/* replay_requests.h - serves the requests of a standby's agent
 * (proto/standby/replay.h) on a data group's leader. */
#ifndef NODE_CORE_STANDBY_REPLAY_REQUESTS_H
#define NODE_CORE_STANDBY_REPLAY_REQUESTS_H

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

#endif
