/* deposed.h - decides what the agent of a deposed cluster does about markers.
 *
 * It writes the successor's marker if the archive lacks it. For a forced
 * promotion, it confirms, writes the cluster's own marker, and sends RETURN
 * once that is the last. It gives up if a rival's is later. Each step follows
 * from a status and a later listing, so agents may crash or overlap. Pure. */
#ifndef CLIENT_AGENT_DEPOSED_H
#define CLIENT_AGENT_DEPOSED_H

#include "proto/archive/lineage.h"
#include "proto/standby/standby.h"

struct deposed_step {
    struct archive_marker marker; /* write it, unless it is zeroed */
    /* Send it, unless it has no kind. A CONFIRM must follow a successful write.
     * To a RETURN, add the timeline that has its cut, if there is one. */
    struct standby_request request;
};

/* `stalled`: the cluster's last changes are not being archived. */
struct deposed_step deposed_next(const struct standby_status *s,
                                 const struct archive_lineage *l, bool stalled);

/* Returns the rival's highest known version. `logged` is that of its last log
 * file, or 0, and `alive_ms` the latest time that it has written. */
uint64_t deposed_rival_version(uint64_t logged, uint64_t alive_ms);

#endif
