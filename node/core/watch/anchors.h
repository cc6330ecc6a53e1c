/* anchors.h - issues and checks the anchors with which a watch detects a
 * rollback (proto/op/watch.h). */
#ifndef NODE_CORE_WATCH_ANCHORS_H
#define NODE_CORE_WATCH_ANCHORS_H

#include "node/core/watch/watches.h"

/* Returns the id of an anchor at an applied version, or 0 if it is too old. */
uint32_t anchors_id_at(const struct shard *s, const struct replica *r,
                       uint32_t keyspace, uint64_t version);

/* Returns true if the request has no anchor, or one in the group's history.
 * Otherwise replies COMPACTED. Makes a group without a leader id log one. */
bool anchors_admit(struct shard *s, struct replica *r, struct origin from,
                   uint32_t keyspace, const struct watch_request *m,
                   struct effects *fx);

/* Adds the group's current anchor to the finished part in `w->sending`. If the
 * watch has not asked for anchors, any part but the first offers them. */
void anchors_stamp(struct shard *s, struct watch *w);

#endif
