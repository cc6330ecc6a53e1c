/* watch_anchors.h - lets a watch detect that the cluster was rolled back.
 *
 * For each group, a watch keeps the latest anchor (proto/op/watch.h) and sends
 * it back when it resumes. An anchor is never behind the delivered changes.
 *
 * When slots leave a group, the watch may drop that group and its anchor before
 * the new group has sent an anchor that covers the move. It then requires the
 * new group to report the same move at the same version. */
#ifndef CLIENT_STREAM_WATCH_ANCHORS_H
#define CLIENT_STREAM_WATCH_ANCHORS_H

#include "proto/op/watch.h"

struct strand;

struct strand_anchor {
    struct watch_anchor latest;
    uint64_t arrival; /* `first` of the TAKEN mark that must come, or 0 */
    uint64_t floor;   /* `arrival` when the current request was sent */
};

/* Adds the anchor to a request that is about to be sent. */
void watch_anchors_ask(struct strand *x, struct watch_request *m);

/* Takes the anchor of a part that has arrived. Returns false, and fails the
 * watch, if the part shows that a slot move was undone. */
bool watch_anchors_on_part(struct strand *x, const struct watch_part *part);

/* Call when a watch has followed mark `m` of strand `from`. `to` is its strand
 * in the other group, or NULL; for a single-slot watch it may be `from`. */
void watch_anchors_on_mark(struct strand *from, struct strand *to,
                           const struct watch_mark *m);

#endif
