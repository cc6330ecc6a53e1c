/* overview.h - reads an archive's label, its lineage and one timeline's head,
 * without blocking. Pure. */
#ifndef CLIENT_AGENT_FOLLOW_OVERVIEW_H
#define CLIENT_AGENT_FOLLOW_OVERVIEW_H

#include "client/agent/follow/transfers.h"
#include "proto/archive/lineage.h"

enum { OVERVIEW_READS_MAX = 16 };

/* Starts zeroed. */
struct overview {
    struct archive_lineage lineage;
    bool has_label;
    struct archive_label label;
    uint64_t head;                /* its sequence number; 0: unknown */
    struct follow_trouble damage; /* a timeline that cannot be read */

    /* Private. */
    struct transfer *top, *markers, *label_file, *head_file;
    struct transfer *timelines[OVERVIEW_READS_MAX];
    size_t offset; /* of the next entry of `top` */
};
void overview_release(struct overview *o);

enum overview_result { OVERVIEW_PENDING, OVERVIEW_DONE, OVERVIEW_FAILED };

/* Call either function until it is no longer pending, or cancel it. A failure
 * sets `trouble`. A timeline's own file is read only once. */
enum overview_result overview_read(struct overview *o, struct transfers *t,
                                   const char *timeline,
                                   struct follow_trouble *trouble);
enum overview_result overview_read_markers(struct overview *o,
                                           struct transfers *t,
                                           struct follow_trouble *trouble);
void overview_cancel(struct overview *o);

#endif
