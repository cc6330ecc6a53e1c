/* forward_term.h - confirms a leader by the term sent with a forwarded read.
 *
 * ReadIndex needs a quorum that was still in the leader's term at some time
 * after the read was issued. The forwarding node looks up its replica's term
 * after it has received the read, and the leader compares that with its own
 * term later still. If the two replicas form a quorum, the read needs no
 * ReadIndex round. It still waits for its read index and keeps its place in the
 * queue. No clock is involved. */
#ifndef NODE_CORE_REQUEST_FORWARD_FORWARD_TERM_H
#define NODE_CORE_REQUEST_FORWARD_FORWARD_TERM_H

#include "node/core/request/requests.h"

/* Returns the term to forward to `to` with `q`, valid for this attempt only. */
struct replica_term forward_term_for(const struct shard *s,
                                     const struct peer *to,
                                     const struct routed *q);
/* Returns true if the term sent with `q` lets `r` skip the ReadIndex round. */
bool forward_term_confirms(const struct shard *s, const struct replica *r,
                           const struct routed *q);

#endif
