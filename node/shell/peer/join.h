/* join.h - this node is blank, and wants to be one of a running cluster.
 *
 * It asks members, one after the other, until one has let it in
 * (proto/codec/join.h): the reply is the cluster's map. That is made durable,
 * then the identity, and the node begins, without replicas. Should it end
 * between the two it is blank still, asks again, and gets the same node id.
 *
 * With --join it asks for as long as it is blank, and tells each new trouble in
 * the log; who has invited it is told the first refusal. Main loop. */
#ifndef NODE_SHELL_PEER_JOIN_H
#define NODE_SHELL_PEER_JOIN_H

#include "proto/base/time.h"
#include "proto/codec/join.h"

struct node;

enum { JOIN_MEMBERS_MAX = 64 }; /* that may be named */

/* How it ended; `detail` is borrowed until return. OK: this is node n->id. */
typedef void join_done(struct node *n, void *arg, enum status st,
                       const char *detail);

/* At the start: do what the options say. */
void join_start(struct node *n);

/* Somebody has invited this node, and waits until `until`.
 * BUSY     another invitation is being followed
 * INVALID  the members' addresses cannot be read
 * else as join_done, which is not called then */
MUST_CHECK enum status join_invited(struct node *n, const struct invite *i,
                                    instant until, join_done *done, void *arg,
                                    char *error);

void join_tick(struct node *n);
/* `who` is a member of a running cluster. A blank node remembers the first one
 * in node.expected_by, and then takes no part in forming a cluster. */
void join_note_member(struct node *n, const char *who);
/* Has it tried every address in `join` without a sign of a cluster? */
bool join_found_no_cluster(const struct node *n);
/* What keeps it from joining, for status; NULL: nothing, or it does not. */
const char *join_trouble(const struct node *n);

/* A map that has this data directory is here: keep it, count the node as one of
 * that cluster, and begin. On failure a line in error[DATADIR_ERROR_SIZE]. */
MUST_CHECK enum status join_take_map(struct node *n,
                                     const struct cluster_map *map,
                                     char *error);

#endif
