/* time_gap.h - finds periods without restore points in a timeline.
 *
 * Either the cluster took no cuts then, or its clock jumped forward; the
 * archive does not show which. After a jump, the clock runs at half speed until
 * it is right again (node/core/replica/clock.h). So the times of the cuts after
 * a gap may be too late, for as long again as the gap. A sole voter follows a
 * jump at double speed, without a gap; only the half speed shows. Blocking. */
#ifndef CLIENT_CLI_ARCHIVE_TIME_GAP_H
#define CLIENT_CLI_ARCHIVE_TIME_GAP_H

#include "client/cli/archive/archive_index.h"

struct time_gap {
    enum {
        TIME_GAP_NONE,
        TIME_GAP_AROUND, /* the time is in a gap */
        TIME_GAP_AHEAD,  /* the clock may have been ahead then */
    } kind;
    char text[512]; /* for the user, unless there is none */
};

/* Finds out whether the last cut at or before `ms` may have a much older state
 * than that time. A cut's own time always means that cut. Fails only if the
 * storage does. */
MUST_CHECK bool time_gap_find(struct archive_index *x,
                              const struct indexed_timeline *t, uint64_t ms,
                              struct time_gap *out);

#endif
