/* role_log.h - the meta group applies the requests of proto/standby/standby.h.
 *
 * They are logged as OP_CUT_LOG, because a role change also starts or ends the
 * list of cuts. The role is in the map, and the rest in one row:
 *
 *   '~Kr'  see standby_state_encode()
 *
 * All functions take the meta group's machine. Pure and deterministic. */
#ifndef NODE_MACHINE_STANDBY_ROLE_LOG_H
#define NODE_MACHINE_STANDBY_ROLE_LOG_H

#include "proto/standby/standby.h"

struct doing;
struct machine;

/* Fails with CORRUPT or WRONG_VERSION. */
enum status role_log_load(struct machine *m, struct slice value);

/* Never NULL. */
const struct standby_state *role_log_state(const struct machine *m);
/* Fills in the replicated part of `out`, and clears the rest. */
void role_log_status(const struct machine *m, uint64_t now_ms,
                     struct standby_status *out);
/* Returns true while STANDBY_HOLD_MOVES is in effect. */
bool role_log_holds_moves(const struct machine *m, uint64_t now_ms);
/* Returns true if the role change needs its final or first cut. A cluster that
 * is not a primary takes no other cuts. */
bool role_log_awaits_cut(const struct machine *m);
/* Returns true if `recover` may have rolled back data since the role
 * changed. */
bool role_log_is_recovered(const struct machine *m);

enum status role_log_apply(struct doing *d, const struct standby_request *r);
/* Called when a cut that was begun in the current role is committed. */
void role_log_on_cut(struct doing *d, const struct archive_cut *cut);

#endif
