/* scan_cover.h - do the pages of several groups have every key once?
 *
 * A slot that goes from group to group may be seen in both, or in none: it was
 * no more here, and not yet there. But each page says which slots its group had
 * (scan_page.ownership). If those of a group's pages are all the same, and the
 * groups together had every slot once, then each place in the order of keys was
 * read in the group that had the slot.
 *
 * Pure. */
#ifndef PROTO_OP_SCAN_COVER_H
#define PROTO_OP_SCAN_COVER_H

#include <stdbool.h>
#include <stdint.h>

/* Of one group. Zero-initialised: no page has come. */
struct scan_owner {
    bool told;
    uint64_t owns;
};

/* Of all groups together. Zero-initialised is empty. */
struct scan_cover {
    uint64_t sum;
    bool moved;  /* a group's pages differ */
};

void scan_cover_page(struct scan_cover *c, struct scan_owner *o,
                     uint64_t ownership);
/* Once there is a page of each group. False: begin anew. */
bool scan_cover_whole(const struct scan_cover *c);

#endif
