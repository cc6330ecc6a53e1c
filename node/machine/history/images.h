/* images.h - a data group's part in the archive: cuts, seals and trimming.
 *
 * From its first CUT on, a group stores an image of each record that it changes
 * (image_row.h), under the number of its latest cut. The changes from cut A to
 * cut B can be read if trimmed <= A and B <= sealed. See
 * docs/internals/history.md.
 *
 * OP_CUT: `argument` is the cut's number, and `value` is u64 id | u64 number of
 * the last archived cut. The result is OK if this raised the group's number,
 * and otherwise NOT_MET, which voids the cut. The result's `argument` is the
 * group's number. A CUT trims what is archived, and ends its apply step.
 *
 * Pure. */
#ifndef NODE_MACHINE_HISTORY_IMAGES_H
#define NODE_MACHINE_HISTORY_IMAGES_H

#include "proto/op/operation.h"

enum { IMAGES_CUT_BYTES = 16 };

/* Replicated state. The numbers, except `since`, are those of cuts. */
struct images {
    bool on;
    /* Filters' pages have changes, and flushes one image (image_row.h). A CUT
     * of level 9 sets this until the archive stops, unless its value has one
     * more byte: no agent of that level has asked its leader for images. */
    bool bits;
    uint64_t cut;      /* the latest; never decreases */
    uint64_t sealed;   /* images below this are final */
    uint64_t trimmed;  /* images and seals below this are missing */
    uint64_t archived; /* as the latest CUT reported it */
    uint64_t since;    /* the version at which it last took slots or flushed */
};

/* Returns the cut number to pass on to other groups, or 0. */
static inline uint64_t images_current_cut(const struct images *images)
{
    return images->on ? images->cut : 0;
}

struct doing;
struct lock;
struct machine;
struct machine_step;
struct result;

/* Returns an OP_CUT that borrows `value`. */
struct operation images_cut_operation(uint8_t value[IMAGES_CUT_BYTES],
                                      uint64_t number, uint64_t id,
                                      uint64_t archived);

/* The rest is for the state machine's operations. */

enum status images_cut_known(const struct machine *m,
                             const struct operation *o);
void images_cut(struct doing *d, const struct operation *o, struct result *r);

/* Deletes the images and seals of cuts below `below`. If that includes the
 * latest cut, nothing is recorded until the next. */
void images_trim(struct doing *d, uint64_t below);

/* Deletes all images and seals, and stops recording. A later CUT starts again,
 * and `trimmed` then shows the gap. */
void images_stop(struct doing *d);

/* Raises a move's target to the cut number of its source, which is 0 if that
 * does not record. */
void images_inherit(struct doing *d, uint64_t cut);

/* Notes that the group takes slots at `version`. Slots from a backup have no
 * images, so they leave a gap. */
void images_take(struct doing *d, uint64_t version);

/* Records that the round of `k` has deleted its keyspace as a range. Call it
 * after images_record(). */
void images_flush(struct doing *d, const struct lock *k);

/* Records the entry's writes, and seals the cuts that no lock holds open. */
void images_entry_end(struct machine *m, struct machine_step *s);

/* Stores images, under `cut`, of the entry's writes since the previous call.
 * Call it only between commands, and before the state or the slots change. */
void images_record(struct machine *m, struct machine_step *s, uint64_t cut);

#endif
