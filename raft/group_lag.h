/* group_lag.h - which followers could serve at once if they led.
 *
 * A new leader answers nothing until it has applied its log. Entries differ in
 * cost, so a replica measures its LAG in time: how long ago the entries were
 * committed that it has all applied. It reports that with each append result.
 * A follower is READY if its lag exceeds the leader's own by little, so a load
 * that keeps all replicas busy does not prevent a transfer.
 *
 * The report takes spare bits of `features`. */
#ifndef RAFT_GROUP_LAG_H
#define RAFT_GROUP_LAG_H

#include <stdint.h>

struct group;

/* As leader: `replica` has answered in this term, and is ready. Says nothing
 * about the entries that it lacks: see group_caught_up(). */
bool group_ready(const struct group *g, uint64_t replica);

/* As follower: it would not be ready for a leader without lag. */
bool group_lags(const struct group *g);

#endif
