/* backup.h - the requests that `coatcheck backup` sends to a group.
 *
 * BACKUP and RESTORE (restore.h) are operations whose value holds the group
 * number and the request. They never appear in a log.
 *
 * The group's leader pins a view, a point-in-time image of its store, and
 * returns the records page by page. A view is local to its node. It is dropped
 * BACKUP_IDLE_MS after its last use, or with the replica. After that, or after
 * a leader change, requests fail with NOT_FOUND and the group's backup starts
 * over.
 *
 *   request  u8 what | 3 x 0 | u32 group | u64 view | u64 known |
 *            u32 bytes | at
 *   view     u64 id | u64 version | u64 clock | u64 keys | SLOT_SET_BYTES
 *   page     u32 flags | u32 0 | items (copy_item.h)
 *
 * Little-endian. Pure. */
#ifndef PROTO_BACKUP_BACKUP_H
#define PROTO_BACKUP_BACKUP_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/slot_set.h"

enum {
    BACKUP_IDLE_MS = 60000,
    BACKUP_HOLD_MS = 500,
    BACKUP_PAGE_BYTES = 1 << 20, /* a single large record may exceed this */
    BACKUP_REQUEST_BYTES = 28,       /* request size, excluding `at` */
    BACKUP_VIEW_BYTES = 32 + SLOT_SET_BYTES,
    BACKUP_PAGE_HEAD_BYTES = 8,
    BACKUP_MARK_BYTES = 24,      /* size of the key that BACKUP_MARK writes */
};

enum backup_what {
    BACKUP_PIN = 1, /* create and return a view; BUSY if there are too many */
    BACKUP_PAGE,    /* return the records after `at` (empty: from the start) */
    BACKUP_KEEP,    /* reset the view's idle timer */
    BACKUP_DROP,    /* release the view; OK even if it is unknown */
    /* Like PIN, but also pauses the group's writes until RELEASE or for
     * BACKUP_HOLD_MS. `view` is an id that the client picks for the pause. */
    BACKUP_HOLD,
    /* Resumes writes. Returns OK if none was executed since the view with
     * version `known`, or NOT_MET if one may have been. */
    BACKUP_RELEASE,
    /* Writes a hidden key named `at` (a mark) into the slot `view`. It proves
     * to a later incremental backup that the group still has this backup's
     * history. */
    BACKUP_MARK,
    /* Returns OK if the mark exists, and keeps it for another
     * BACKUP_MARK_MS. */
    BACKUP_FIND_MARK,
    BACKUP_WHAT_LAST = BACKUP_FIND_MARK,
};
#define BACKUP_MARK_MS (UINT64_C(100) * 24 * 3600 * 1000)

struct backup_request {
    enum backup_what what;
    uint32_t group;
    uint64_t view;
    /* For an incremental backup, BACKUP_PAGE returns only the header of values
     * up to this version. For BACKUP_RELEASE, this is backup_view.version. */
    uint64_t known;
    uint32_t bytes;   /* approximate page size; 0: BACKUP_PAGE_BYTES */
    struct slice at;  /* copy_position_after() of the last item; borrowed */
};
void backup_request_encode(const struct backup_request *a, struct buf *out);
/* Fails with BAD_MESSAGE, or with INVALID if a field is out of range. */
enum status backup_request_decode(struct slice bytes,
                                  struct backup_request *out);

struct backup_view {
    uint64_t id;
    uint64_t version; /* upper bound on the records' versions */
    uint64_t clock;   /* group clock, in ms */
    uint64_t keys;    /* estimated key count; 0: unknown */
    struct slot_set slots; /* slots that the group owns in this view */
};
void backup_view_encode(const struct backup_view *v, struct buf *out);
enum status backup_view_decode(struct slice bytes, struct backup_view *out);

enum backup_page_flag { BACKUP_PAGE_END = 1 /* this is the last page */ };
/* Writes a page header of BACKUP_PAGE_HEAD_BYTES to `at`. */
void backup_page_head(unsigned flags, uint8_t *at);
/* `items` points into `bytes`. Fails with BAD_MESSAGE. */
enum status backup_page_decode(struct slice bytes, unsigned *flags,
                               struct slice *items);

#endif
