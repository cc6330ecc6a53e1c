/* report.h - what a sentinel tells the others, twice a second and when it
 * changes.
 *
 * It is a MAIL frame for the Redis frontend:
 *
 *   u8 SENTINEL_REPORT_KIND | u8 state | u8 size | address | u64 names digest |
 *   u16 n | n x {u32 node, u8 state} | names (names.h)
 *
 * The names are left out if the receiver has the same digest.
 *
 * If there are assignments (assignments.h), the top bit of the sender's state
 * is set, and `u16 n | n x assignment` precedes the names. Every report has
 * them, so a sentinel never learns the nodes' states without them. Pure. */
#ifndef NODE_FRONT_REDIS_SENTINEL_REPORT_H
#define NODE_FRONT_REDIS_SENTINEL_REPORT_H

#include "node/front/redis/sentinel/view.h"

enum {
    SENTINEL_REPORT_KIND = 128, /* distinct from all broadcast kinds */
    SENTINEL_REFERRAL_KIND = 130, /* from 0.5.0, and ignored */
};

struct sentinel_report {
    enum sentinel_state state;
    struct address address; /* the sender's Sentinel port */
    uint64_t names_digest;
    /* The nodes whose own reports reach the sender. */
    unsigned n_heard;
    struct sentinel_heard {
        uint32_t node;
        enum sentinel_state state;
    } heard[NODE_COUNT_MAX];
    struct slice assignments; /* encoded; borrowed */
};

/* Appends the encoded report. The caller may append master names (names.h). */
void sentinel_report_encode(const struct sentinel_report *r, struct buf *out);
/* Returns BAD_MESSAGE if `bytes` is malformed. `*names` is validated, and
 * borrows from `bytes`. */
enum status sentinel_report_decode(struct slice bytes,
                                   struct sentinel_report *out,
                                   struct slice *names);

#endif
