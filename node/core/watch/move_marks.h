/* move_marks.h - marks the points in a group's history at which slots left or
 * arrived.
 *
 * A mark is stored in the history (recent.h) as a change without a key. Its
 * value has the format in proto/op/watch.h, followed by a bitmap of the slots.
 * Every replica adds it in the step that gave away or took over the slots. */
#ifndef NODE_CORE_WATCH_MOVE_MARKS_H
#define NODE_CORE_WATCH_MOVE_MARKS_H

#include "node/core/watch/watches.h"

/* Returns the history event that marks the slot handover just applied. It
 * borrows from `value`. */
struct change move_marks_change(const struct replica *r, uint64_t version,
                                struct buf *value);

enum mark_for {
    MARK_OF_OTHERS, /* none of the watch's keys are in the moved slots */
    MARK_DELIVERED,
    MARK_ENDS,      /* the watch cannot follow moved slots, so it ends */
};
enum mark_for move_marks_for(const struct watch *w,
                             const struct watch_event *e);

/* Returns a slot handover event as a watch receives it, without the slot
 * bitmap. */
struct watch_event move_marks_view(const struct watch_event *e);

/* Checks that the watch's keys are in this group. Returns MOVED if the watch
 * wants the slot's owner and that is another group. Returns WRONG_VERSION if
 * the client computed the wrong slot, or does not support keyspaces whose keys
 * share one slot. */
enum status move_marks_refuse(const struct replica *r, uint32_t keyspace,
                              const struct watch_request *m);

/* The slot of all keys of this watch, or WATCH_ANY_SLOT. */
uint32_t move_marks_slot(uint32_t keyspace, const struct watch_request *m);

/* Counts the slots in a bitmap. */
uint32_t move_marks_slots_owned(const uint8_t *slots);

#endif
