/* scan_cover.h - checks that a scan of several groups saw every slot once.
 *
 * A slot that moves during a scan may be seen in both groups or in neither. So
 * each page identifies the slots that its group owned (scan_page.ownership).
 * The scan is complete if all pages of each group agree, and the groups
 * together owned every slot exactly once.
 *
 * Pure. */
#ifndef PROTO_OP_SCAN_COVER_H
#define PROTO_OP_SCAN_COVER_H

#include <stdint.h>

/* The slot ownership that one group reported; zero before its first page. */
struct scan_owner {
    bool told;
    uint64_t owns;
};

/* The combined slot ownership of all groups. Starts zeroed. */
struct scan_cover {
    uint64_t sum;
    bool moved;  /* a group's ownership changed between pages */
};

void scan_cover_page(struct scan_cover *c, struct scan_owner *o,
                     uint64_t ownership);
/* Returns true if the scan saw every slot exactly once; otherwise it must
 * restart. Call after at least one page per group. */
bool scan_cover_whole(const struct scan_cover *c);

#endif
