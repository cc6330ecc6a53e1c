/* quiesce.h - replaces the heartbeats of idle groups with one node heartbeat.
 *
 * A shard sends a node heartbeat (PULSE) to each shard with which it shares
 * groups, as often as a leader sends Raft heartbeats. A PULSE asserts that
 * everything the sender's replicas have said since this SERIES of pulses began
 * still holds: leaders still lead and followers still follow. When that stops
 * being true for any replica, or a connection breaks, a new series begins and
 * all groups send their own heartbeats for a while.
 *
 * A follower counts a pulse as a heartbeat if it has received a real one in
 * that series and the sender's gossip still names the group. A leader sends
 * only one heartbeat in five seconds if its followers have been up to date for
 * a second and are sending pulses. Without pulses the timers run as usual, so a
 * failure is detected just as quickly.
 *
 * Safety does not depend on this. A wrong pulse delays an election by at most
 * 15 s, and reads are confirmed by rounds (rounds.h) or leases (lease.h). */
#ifndef NODE_CORE_PEER_QUIESCE_H
#define NODE_CORE_PEER_QUIESCE_H

#include "node/core/event.h"

struct message;
struct peer;
struct replica;
struct shard;

enum {
    QUIESCE_AFTER_MS = 1000,
    QUIESCE_HEARTBEAT_MS = 5000,
    QUIESCE_TRUST_MS = 3 * QUIESCE_HEARTBEAT_MS,
};

/* Sends node heartbeats if they are due. Call once per loop iteration. */
void quiesce_turn(struct shard *s);
instant quiesce_wake_at(const struct shard *s);

/* Handles ITEM_PULSE. Returns false if it is malformed. */
bool quiesce_on_pulse(struct shard *s, struct peer *p, struct slice body);
/* Records that the latest gossip from `p` lists it as the leader of `group`. */
void quiesce_on_leads(struct shard *s, const struct peer *p, uint32_t group);
/* Called when the control connection to `node` opens or closes. */
void quiesce_on_link(struct shard *s, uint32_t node);

/* Credits a follower with the node heartbeats received since the last call.
 * Call before its Raft group handles a message or a timeout. */
void quiesce_vouch(struct shard *s, struct replica *r);
/* Called after `r` has received the Raft message `m` from `p`. */
void quiesce_received(struct shard *s, struct replica *r, struct peer *p,
                      const struct message *m);
/* Call when r->deadline is reached. Returns true if node heartbeats have
 * postponed the deadline, so the Raft timer must not fire. */
bool quiesce_timer(struct shard *s, struct replica *r);

#endif
