/* site.h - whether a location holds a primary's archive.
 *
 * The cluster discards the changes that an agent has saved. If they go to the
 * wrong place, the real archive gets a gap, and its standbys end. Pure. */
#ifndef CLIENT_AGENT_SITE_H
#define CLIENT_AGENT_SITE_H

#include "proto/standby/standby.h"

/* What the location had after the cluster's status was read. */
struct site_facts {
    bool is_archive; /* it has a label, or an intact file `timeline` */
    bool has_timeline;
    /* The highest in this primary's timelines; 0: it has none. */
    uint64_t last, last_ms;
    uint64_t parent_last; /* of the timeline that it was promoted from */
};

enum site {
    SITE_FITS,
    /* An archive may begin here, unless another agent has the previous one. */
    SITE_LAST_RESORT,
    SITE_MISSING,
    SITE_STALE,
};
enum site site_judge(const struct standby_status *s,
                     const struct site_facts *f);

#endif
