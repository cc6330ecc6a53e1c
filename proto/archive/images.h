/* images.h - a data group's replies to ARCHIVE_SEAL and ARCHIVE_IMAGES.
 *
 * The leader answers each request from a fresh view of its store, and keeps no
 * state. Sealed images never change, so a reader may continue on a new leader.
 * Besides the errors of any read, both requests can fail with:
 *
 *   NOT_MET    cut `to` is not sealed yet; ask again
 *   COMPACTED  the seal, or some images from cut `from` on, were trimmed
 *   NOT_FOUND  the group is past cut `to`, but did not take part in it
 *   INVALID    `at` is not a position between the cuts
 *   WRONG_VERSION  the images have a kind of item that the agent's level lacks
 *
 *   seal  u64 id | u64 version | u64 clock | slots (slot_set.h)
 *   page  u64 id | u32 size, rows | next
 *   row   u16 slot | u64 cut | u64 since | item (copy_item.h)
 *
 * Little-endian. Pure. */
#ifndef PROTO_ARCHIVE_IMAGES_H
#define PROTO_ARCHIVE_IMAGES_H

#include "proto/backup/copy_item.h"
#include "proto/slot_set.h"

/* A group at a cut, as it is stored and sent. Transactions that held locks then
 * may commit before the cut with later versions, which restore_version()
 * covers. */
struct archive_seal {
    uint64_t id, version, clock_ms;
    /* Includes frozen slots, which their target may list as well. */
    struct slot_set slots;
};
void archive_seal_encode(const struct archive_seal *s, struct buf *out);
/* Fails with CORRUPT. */
enum status archive_seal_decode(struct slice bytes, struct archive_seal *out);

/* The last state of a record between cut `cut` and the group's next one.
 *
 * Or a COPY_FLUSH, whose value is the slots (slot_set.h) that the group emptied
 * with a range deletion. It supersedes their keys and trees with a lower cut,
 * or with the same cut and a lower `since`. Its `slot` is SLOT_COUNT. */
struct archive_image {
    uint16_t slot;  /* SLOT_COUNT for a record that every group needs */
    uint64_t cut;
    uint64_t since; /* orders two owners of the slot between the same cuts */
    struct copy_item item; /* of any kind but COPY_HERE */
};
void archive_image_append(const struct archive_image *i, struct buf *out);
/* Decodes the next row, borrowing from the input. Fails with BAD_MESSAGE. */
enum status archive_image_read(struct reader *in, struct archive_image *out);
/* Compares by slot, cut and `since`, but flushes come first. To merge the pages
 * of several groups, keep each group's order among equal rows. */
int archive_image_compare(const struct archive_image *a,
                          const struct archive_image *b);

/* Returns true if an image belongs in its log file, which has one flush per
 * keyspace, and no superseded images. Call it for the images of all groups, in
 * order. `flushes` keeps its state, and is empty at the start of each file. */
bool archive_image_admit(struct buf *flushes, const struct archive_image *i);

/* Some of the images with `from` <= cut < `to`, in the order to apply them. */
struct archive_page {
    uint64_t id;       /* of cut `to`, in the view that the rows came from */
    struct slice rows; /* empty only if there are no images at all */
    struct slice next; /* `at` for the next page; empty after the last */
};
/* Starts a page in the empty `out`. Append its rows, and then end it. */
void archive_page_begin(uint64_t id, struct buf *out);
void archive_page_end(struct slice next, struct buf *out);
/* Borrows from `bytes`. Fails with BAD_MESSAGE. */
enum status archive_page_decode(struct slice bytes, struct archive_page *out);

#endif
