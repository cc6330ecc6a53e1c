/* users.h - distributes the document of users and roles (proto/auth/access.h)
 * to every node.
 *
 * The map holds the epoch of the document's last change. If a node's copy is
 * older, its first shard takes the document from the local meta replica, or
 * requests it from other nodes with backoff, and saves it (EFFECT_ACCESS_SAVE).
 * It never accepts a document newer than its map, because the rules refer to
 * the map's keyspaces.
 *
 *   ITEM_ACCESS_ASK   u64 epoch of the requester's document
 *   ITEM_ACCESS_DATA  a newer document; there is no negative reply
 *
 * After a recovery, the meta group's document may be older than the nodes'
 * copies. Its leader then logs the newest one available, under a new epoch. If
 * the version that the map names is lost, login becomes mandatory even if no
 * user is left; the admin socket still gives access. The initial admin of a new
 * cluster reaches the log in the same way. */
#ifndef NODE_CORE_JOBS_USERS_H
#define NODE_CORE_JOBS_USERS_H

#include "node/core/event.h"

struct peer;
struct replica;
struct shard;

struct users_job {
    struct buf document; /* this node's newest copy; may be empty */
    struct buf told;     /* a stable copy that pending replies point into */
    unsigned lent;       /* loop iterations until `told` may change */
    uint64_t wanted;     /* the epoch being fetched */
    instant since;       /* when that fetch began */
    unsigned asked;      /* requests sent for that epoch */
    duration waited;     /* backoff before the next request */
    instant next;        /* time of the next request, or INSTANT_NEVER */
    instant repair_at;
};

/* Returns true if the meta group's map was installed from outside, as by a
 * recovery, since its document of users and roles last changed. Nodes may then
 * have a different document. */
bool users_need_repair(const struct replica *r);
/* Call once per loop iteration. */
void users_turn(struct shard *s, struct effects *fx);
/* These return false if the message is malformed. */
bool users_on_ask(struct shard *s, struct peer *p, struct slice body);
bool users_on_data(struct shard *s, struct slice body, struct effects *fx);

/* Returns OK if the meta group's leader `r` may propose this change of users or
 * roles. Returns WRONG_VERSION if not all nodes support it, and BUSY while the
 * user list is being repaired after a recovery. */
enum status users_admit(const struct replica *r, struct slice value);
/* Returns the reply to a read of the users and roles, which is BUSY while they
 * are being repaired. Its bytes stay valid until it is sent, whatever is
 * applied meanwhile. */
struct reply users_read(struct shard *s, const struct replica *r);

#endif
