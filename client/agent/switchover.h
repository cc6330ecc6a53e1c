/* switchover.h - decides the steps of a planned switch.
 *
 * The switch waits until the standby has proved that it follows, demotes the
 * primary, waits until the standby has the final cut, makes the primary yield,
 * and promotes the standby. All progress is in the two clusters, so a run may
 * be dropped at any step, and several may overlap. Pure. */
#ifndef CLIENT_AGENT_SWITCHOVER_H
#define CLIENT_AGENT_SWITCHOVER_H

#include "client/agent/step.h"

/* One run of the command. */
struct switchover {
    const char *from_name, *to_name; /* for messages */
    uint64_t pause_ms; /* the primary resumes by itself after this time */
    bool cancel;       /* may change between steps */
    bool dry_run;      /* do not depose a primary that was replaced */
    bool ignore_clocks;

    /* Private, and zero at first. */
    enum role_phase phase;
    bool saw_from, saw_to, sent_demote;
    uint64_t from_epoch; /* in the first status */
    uint64_t probe;      /* the cut that the standby must reach first */
};

/* Before each call, read the status of `to` and then that of `from`. Pass NULL
 * for a cluster that did not answer. */
struct role_step switchover_next(struct switchover *s,
                                 const struct standby_status *from,
                                 const struct standby_status *to);

/* Says which of the two clusters takes writes. */
void switchover_describe_writer(const struct switchover *s,
                                const struct standby_status *from,
                                const struct standby_status *to, char *text,
                                size_t size);

#endif
