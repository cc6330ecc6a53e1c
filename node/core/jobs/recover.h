/* recover.h - groups that have lost their majority for ever, as the map has
 * them (proto/map/map_recover.h): what their replicas do.
 *
 * Those of a SEALED group neither hear, nor say, nor time anything; what they
 * have stays as it is. The one that the map lets go on alone begins again, from
 * its disk, under its new id (raft/group.h, `alone`), and commits all that is
 * in its log. Clients are served when that has an OP_RECOVER: of the meta group
 * it brings the map that was made while that had no leader, of others it raises
 * the versions and says which slots are theirs. */
#ifndef NODE_CORE_JOBS_RECOVER_H
#define NODE_CORE_JOBS_RECOVER_H

#include "node/core/event.h"
#include "proto/map/claims.h"

struct cluster_map;
struct replica;
struct shard;

/* There is a younger map. */
void recover_map(struct shard *s, struct effects *fx);
/* The shard has just adopted the map that follows `before`, and its hints. Who
 * goes on alone does so from its own term and entry, which may be earlier than
 * what was heard of the lost ones: forget that, or its leader would be taken
 * for a deposed one. */
void recover_forget(struct shard *s, const struct cluster_map *before);
/* Has its log still to get an OP_RECOVER? */
bool recover_waits(const struct shard *s, const struct replica *r);
/* Every now and then: propose it, if this replica leads. */
void recover_turn(struct shard *s, struct replica *r, struct effects *fx);

/* Which slots are the group's, by what this replica has applied? False: it
 * cannot tell, as it does not run. */
MUST_CHECK bool recover_claim(const struct shard *s, const struct replica *r,
                              struct claim *out);

#endif
