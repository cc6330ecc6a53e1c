/* diagnosis.h - interprets a cluster's standby status, for alarms and for the
 * command line. Pure. */
#ifndef PROTO_STANDBY_DIAGNOSIS_H
#define PROTO_STANDBY_DIAGNOSIS_H

#include "proto/standby/standby.h"

/* Each but the first is an alarm. */
enum standby_condition {
    STANDBY_HEALTHY,
    STANDBY_BEHIND,
    STANDBY_STOPPED,
    STANDBY_NO_PRIMARY,
    STANDBY_DEPOSED,
};

struct standby_diagnosis {
    enum standby_condition condition;
    /* The moment of a standby's data on the primary's clock, and its age. Both
     * are 0 in other roles, and while loading. */
    uint64_t time_ms, lag_ms;
    char text[STANDBY_TEXT_BYTES + 128]; /* what the cluster does, or awaits */
    const char *advice;                  /* static; NULL: nothing to do */
};
struct standby_diagnosis standby_diagnose(const struct standby_status *s);

bool standby_takes_writes(const struct standby_status *s);
/* Only the data groups know whether their fence has expired. Returns a clause
 * to follow "takes writes" if that is likely, or else "". */
const char *standby_fence_caveat(const struct standby_status *s);
/* Returns true if the cluster has yielded, and has received nothing since. */
bool standby_awaits_successor(const struct standby_status *s);
/* Returns true if the last promotion of `a` deposes `b`. */
bool standby_outranks(const struct standby_status *a,
                      const struct standby_status *b);
/* The time until a demoting cluster's deadline, rounded up. */
uint64_t standby_seconds_to_resume(const struct standby_status *s);

#endif
