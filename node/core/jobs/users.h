/* users.h - the document of users and roles (proto/auth/access.h) comes to
 * every node.
 *
 * The map says at which epoch it last changed. A node's first shard, whose own
 * is older, takes it from its replica of the meta group, or asks other nodes
 * in turn, ever more seldom; then it has the shell keep it
 * (EFFECT_ACCESS_SAVE). It never takes one that is younger than its map, whose
 * keyspaces the rules name.
 *
 *   ITEM_ACCESS_ASK   u64: the epoch of the one that the asker has
 *   ITEM_ACCESS_DATA  a younger document; who has none says nothing
 *
 * When the meta group has lost its majority, what is left of it may be older
 * than what nodes have. Its leader then puts the youngest that is to be had
 * into the log, under a new epoch. If the one that the map names cannot be had
 * everybody has to log in, even if no user is left: the admin socket gets in.
 * The initial admin of a new cluster reaches the log in the same way. */
#ifndef NODE_CORE_JOBS_USERS_H
#define NODE_CORE_JOBS_USERS_H

#include "node/core/event.h"

struct peer;
struct replica;
struct shard;

struct users_job {
    struct buf document; /* the youngest that this node has; empty: none */
    struct buf told;     /* the one that replies borrow, ... */
    unsigned lent;       /* ... for so many more turns */
    uint64_t wanted;     /* the epoch that is being asked for, ... */
    instant since;       /* ... since then, */
    unsigned asked;      /* ... so often */
    duration waited;     /* in vain, as far as it delays the next question */
    instant next;        /* when there is something to do, or NEVER */
    instant mend_again;
};

/* Each turn. */
void users_turn(struct shard *s, struct effects *fx);
/* False: the item is malformed. */
bool users_on_ask(struct shard *s, struct peer *p, struct slice body);
bool users_on_data(struct shard *s, struct slice body, struct effects *fx);

/* May the leader `r` of the meta group propose this OP_ACCESS?
 * WRONG_VERSION  not all nodes know it
 * BUSY           its document is being mended */
MUST_CHECK enum status users_admit(const struct replica *r, struct slice value);
/* Its answer to OP_ACCESS_READ; BUSY as above. The bytes stay until the
 * reply has left, whatever is applied meanwhile. */
struct reply users_read(struct shard *s, const struct replica *r);

#endif
