/* copy_page.h - what a move copies travels in pages: asking, format, reading.
 *
 * The target asks for the page that follows where it stands (move.h);
 * copy_run.h makes it from a view of the source; it is the value of an
 * OP_IMPORT in the target's log as it is. Little-endian:
 *
 *   page  u8 format | u8 flags | u16 0 | u32 pass | u64 move | u64 after |
 *         u64 clock | u64 version | u32 marked keys | u32 marked bytes | items
 *
 * Items: proto/backup/copy_item.h. Their `mark` is which pass left the mark
 * that brought the item; 0 in pass 1. A place in a pass is that number,
 * big-endian, and the key of the last item before it; `after` is copy_place()
 * of where the page begins (whole keys would leave no room for the largest
 * records). Pure. */
#ifndef NODE_MACHINE_MOVE_COPY_PAGE_H
#define NODE_MACHINE_MOVE_COPY_PAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/backup/copy_item.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/limits.h"
#include "proto/op/operation.h"

enum {
    COPY_BYTES = ENTRY_BYTES_MAX, /* of a page; its only item may be larger */
    COPY_HEAD_BYTES = 48,
    COPY_MARKED_MAX = 20000,      /* more marks are not counted */
    /* A page whose one item is as large as any. */
    COPY_PAGE_BYTES_MAX = OPERATION_PAGE_BYTES_MAX,
};

struct copy_ask {
    uint64_t move;
    uint32_t pass;
    uint32_t bytes;    /* of the page, about; 0: COPY_BYTES */
    struct slice at;   /* the target's move.at; borrowed */
    /* Not told to others, for a backup: */
    bool owned;        /* all that the group owns, no move's; pass 1 */
    uint64_t known;    /* COPY_SAME of values up to this version; 0: of none */
};
void copy_ask_encode(const struct copy_ask *a, struct buf *out);
/* Borrows. BAD_MESSAGE */
MUST_CHECK enum status copy_ask_decode(struct slice bytes,
                                       struct copy_ask *out);

enum copy_flag {
    COPY_END = 1,      /* the pass ends with this page */
    COPY_FROZEN = 2,   /* the slots are nobody's in its view */
    COPY_REMEMBERS = 4, /* with FROZEN: the source lists what was before
                           (OP_REMEMBER), so the target has to */
};

struct copy_head {
    unsigned flags;
    uint32_t pass;
    uint64_t move;
    uint64_t after;
    uint64_t clock;    /* the view's, ms */
    uint64_t version;  /* of the source's FREEZE; 0: not frozen */
    /* With END: what has marks for the next pass, keys (COPY_MARKED_MAX: or
     * more) and bytes of their records; of a frozen one 0. */
    uint32_t marked_keys, marked_bytes;
};

/* Writing a page: the head, COPY_HEAD_BYTES at `at`, and items behind it. */
void copy_head_write(const struct copy_head *h, uint8_t *at);

/* Reading a page; borrows from it. */
struct copy_reader {
    struct copy_head head;
    struct reader bytes;
    enum status status; /* OK, CORRUPT, WRONG_VERSION */
};
struct copy_reader copy_reader_of(struct slice page);
/* The next item; false at the end or on an error: look at `status`. */
bool copy_next(struct copy_reader *r, struct copy_item *out);

/* Is the page whole, with everything in it as the machine has to have it? What
 * is not would stop the target's replicas. CORRUPT, WRONG_VERSION */
MUST_CHECK enum status copy_check(struct slice page, struct copy_head *out);

/* Of a whole one: has it something that came with feature level 5? */
bool copy_has_types(struct slice page);
/* ... a collection with this enum layout_flag? */
bool copy_has_flag(struct slice page, unsigned flag);
bool copy_has_paged_string(struct slice page);

/* What `after` is for a place. */
uint64_t copy_place(struct slice at);

#endif
