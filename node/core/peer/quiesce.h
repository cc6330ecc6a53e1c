/* quiesce.h - groups to which nothing is written have no heartbeats of their
 * own.
 *
 * A shard sends each shard that it shares groups with a PULSE as often as a
 * leader sends heartbeats. It says: what my replicas have told you since this
 * SERIES of pulses began still holds; who led leads, who followed follows. When
 * that is no longer so for one of them, or a connection breaks, a new series
 * begins, and all groups speak for themselves again for a while.
 *
 * So a follower takes a pulse for a heartbeat, if it has had a real one in that
 * series and the sender's gossip still names the group; and a leader whose
 * followers have had everything for a second, and send pulses, leaves its
 * heartbeats out, but for one in five seconds. Without pulses timers run as
 * ever: a failure is noticed as soon.
 *
 * Nothing that is safe depends on this. A pulse that is wrong delays an
 * election, by 15 s at most; reads are confirmed by rounds (rounds.h). Earlier
 * releases get no pulses and send none: their groups never rest. */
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

/* The turn: pulses go out, if it is time. */
void quiesce_turn(struct shard *s);
instant quiesce_wake_at(const struct shard *s);

/* A PULSE came. False: it is malformed. */
bool quiesce_on_pulse(struct shard *s, struct peer *p, struct slice body);
/* The gossip that has just come from `p` says that it leads `group`. */
void quiesce_on_leads(struct shard *s, const struct peer *p, uint32_t group);
/* The control connection with `node` has ended, or is a new one. */
void quiesce_on_link(struct shard *s, uint32_t node);

/* Give the group what pulses have said since it was last asked: before it gets
 * a message, and before its timer is believed. */
void quiesce_vouch(struct shard *s, struct replica *r);
/* The group has got `m` from `p`. */
void quiesce_received(struct shard *s, struct replica *r, struct peer *p,
                   const struct message *m);
/* r->deadline has come. True: pulses stand in, and it is a later one now. */
bool quiesce_timer(struct shard *s, struct replica *r);

#endif
