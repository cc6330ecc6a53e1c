/* recover_force.h - recover --force: groups that have lost their majority go on
 * with what one replica has (proto/map/map_recover.h).
 *
 * Each step is a change of the map, which may be there already: so whoever
 * stops, or is stopped, begins anew and comes to what is left to do. While the
 * meta group has a leader the changes stand in its log. If it has lost its
 * majority, too, the map is changed here and given to all nodes. */
#ifndef CLIENT_CLI_CLUSTER_RECOVER_FORCE_H
#define CLIENT_CLI_CLUSTER_RECOVER_FORCE_H

#include "client/cli/admin/survey.h"
#include "proto/map/claims.h"
#include "proto/map/recover.h"

/* What was found: `q` has its nodes' answers. Gives the exit code; what is not
 * 0 was said. `*said`: what became of slots that were on their way. */
MUST_CHECK int recover_force(struct cli *cli, const struct survey *found,
                             const struct recover_ask *q,
                             struct claims_said *said);

/* The answers of a survey, one for each node; the caller's to free. */
struct recover_told *recover_answers(const struct survey *s);

#endif
