/* copy_page.h - the pages in which a slot move copies records.
 *
 * The target requests the page after its cursor (move.h). copy_run.h builds
 * that page from a view of the source, and it enters the target's log unchanged
 * as the value of an OP_IMPORT. Little-endian:
 *
 *   page  u8 format | u8 flags | u16 0 | u32 pass | u64 move | u64 after |
 *         u64 clock | u64 version | u32 marked keys | u32 marked bytes | items
 *
 * For items, see proto/backup/copy_item.h. An item's `mark` is the pass in
 * which its record was marked as changed, or 0 in pass 1. A cursor is the last
 * item's mark, big-endian, followed by its key. `after` is the hash
 * (copy_cursor_hash()) of the page's starting cursor, because a whole key would
 * leave no room for the largest records. Pure. */
#ifndef NODE_MACHINE_MOVE_COPY_PAGE_H
#define NODE_MACHINE_MOVE_COPY_PAGE_H

#include <stdint.h>

#include "proto/backup/copy_item.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/limits.h"
#include "proto/op/operation.h"

enum {
    COPY_BYTES = ENTRY_BYTES_MAX, /* page size; a single item may exceed it */
    COPY_HEAD_BYTES = 48,
    COPY_MARKED_MAX = 20000,      /* counting of changed keys stops here */
    /* The size of a page with one item of the maximum size. */
    COPY_PAGE_BYTES_MAX = OPERATION_PAGE_BYTES_MAX,
};

struct copy_request {
    uint64_t move;
    uint32_t pass;
    uint32_t bytes;    /* approximate page size; 0: COPY_BYTES */
    struct slice at;   /* the target's cursor (move.at); borrowed */
    /* Only for backups, and not encoded: */
    bool owned;        /* make a full copy of all of the group's slots */
    /* Values up to this version are in an earlier backup, so only their headers
     * are copied (COPY_SAME). 0 copies all values. */
    uint64_t known;
};
void copy_request_encode(const struct copy_request *a, struct buf *out);
/* Borrows from `bytes`. Returns OK or BAD_MESSAGE. */
enum status copy_request_decode(struct slice bytes, struct copy_request *out);

enum copy_flag {
    COPY_END = 1,      /* last page of this copy pass over the slots */
    COPY_FROZEN = 2,   /* the source had frozen the slots */
    /* With FROZEN: the source reports previous values to watches (OP_REMEMBER),
     * so the target must too. */
    COPY_REMEMBERS = 4,
    /* Changes from an archive (level 7). As in a later pass, they replace
     * earlier records. A COPY_SAME sets the deadline of a record that has its
     * version. */
    COPY_REPLAY = 8,
    /* With REPLAY: for the slots that a standby's group owns, and not part of a
     * move (standby/replay_page.h). */
    COPY_OWNED = 16,
    COPY_DOCUMENTS = 32, /* like REMEMBERS, for documents (level 10) */
};

struct copy_head {
    unsigned flags;
    uint32_t pass;
    uint64_t move;
    uint64_t after;
    uint64_t clock;    /* group clock of the view, in ms */
    uint64_t version;  /* the source's version when it froze the slots, or 0 */
    /* With END: the keys that the next pass must copy, capped at
     * COPY_MARKED_MAX, and their bytes. Both are 0 if the source is frozen. */
    uint32_t marked_keys, marked_bytes;
    /* The cut number of a source that records images (level 7), else 0. It is
     * encoded in place of those two if FROZEN, and else of `version`. */
    uint64_t cut;
};

/* Writes a page's header, COPY_HEAD_BYTES, to `at`. The items follow it. */
void copy_head_write(const struct copy_head *h, uint8_t *at);

/* An iterator over a page's items. It borrows from the page. */
struct copy_reader {
    struct copy_head head;
    struct reader bytes;
    enum status status; /* OK, CORRUPT, WRONG_VERSION */
};
struct copy_reader copy_reader_of(struct slice page);
/* Reads the next item. Returns false at the end or on an error (r->status). */
bool copy_next(struct copy_reader *r, struct copy_item *out);

/* Validates a page and all its items, because an invalid page would stop the
 * target's replicas. Returns OK, CORRUPT or WRONG_VERSION. */
enum status copy_check(struct slice page, struct copy_head *out);

/* Returns the hash of a cursor, as stored in copy_head.after. */
uint64_t copy_cursor_hash(struct slice at);

#endif
