/* join.h - joins an uninitialized node to a running cluster.
 *
 * The node tries members one by one until one admits it (proto/codec/join.h)
 * and replies with the cluster map. It durably saves the map, then its
 * identity, and starts without replicas. After a crash between the two writes
 * it is still uninitialized, so it retries and gets the same node ID.
 *
 * With --join it retries until it is initialized, and logs each new error.
 * After an invitation, it reports the first refusal to the inviter. Main loop
 * only. */
#ifndef NODE_SHELL_PEER_JOIN_H
#define NODE_SHELL_PEER_JOIN_H

#include "proto/base/time.h"
#include "proto/codec/join.h"

struct node;

enum { JOIN_MEMBERS_MAX = 64 }; /* addresses in a member list */

/* Reports the result of a join. Borrows `detail`. On OK, n->id is set. */
typedef void join_done(struct node *n, void *arg, enum status st,
                       const char *detail);

/* Starts joining if the `join` setting is present. Call at startup. */
void join_start(struct node *n);

/* Starts joining on an invitation, whose sender waits until `until`. `done` is
 * called only if this returns OK.
 *
 * BUSY     another invitation is in progress
 * INVALID  the members' addresses cannot be parsed */
enum status join_invited(struct node *n, const struct invite *i, instant until,
                         join_done *done, void *arg, char *error);

void join_tick(struct node *n);
/* Records that `who` is a member of a running cluster. An uninitialized node
 * keeps the first such address in node.expected_by, and then takes no part in
 * forming a cluster. */
void join_note_member(struct node *n, const char *who);
/* Returns true if every address in `join` was tried without finding a
 * cluster. */
bool join_found_no_cluster(const struct node *n);
/* Returns the error that keeps the node from joining, or NULL if there is
 * none. */
const char *join_error(const struct node *n);

/* Saves `map`, which lists this data directory, makes the node a member of that
 * cluster and starts it. On failure, writes a message to
 * error[DATADIR_ERROR_SIZE]. */
enum status join_take_map(struct node *n, const struct cluster_map *map,
                          char *error);

#endif
