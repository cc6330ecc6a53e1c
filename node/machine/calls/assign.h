/* assign.h - the internal calls ASSIGN and EXTRACT: a key's whole value.
 *
 * A command whose keys are in several groups cannot run in any of them, nor can
 * a large RESTORE. Its coordinator runs it, and each key that it has written
 * gets the result by ASSIGN (txn/split.c). A large value takes several, one for
 * each piece.
 *
 *   ASSIGN key head piece
 *     head   u8 type, or ASSIGN_ABSENT | u8 1 if it is the first piece |
 *            2 x u8 key event | u64 deadline | the collection's note
 *     piece  a string's next bytes, or elements:
 *            {u32 size | name | u32 size | value | the 64 bits of the score}
 *            A hash's field has its deadline there, or 0.
 *            A sparse string (level 9) has the type LAYOUT_TYPE_PAGED, and
 *            u32 its length | {u32 offset | u32 size | bytes}
 *
 * From level 9 on, a collection arrives as its record and pages. The head's
 * type is then one of these forms, and the piece starts with u64 tree:
 *
 *   ASSIGN_RECORD   u32 last page | u8 type | u16 flags | u32 n | body | parts
 *                   Replaces the key's value. If `tree` is 0, the parts are all
 *                   its pages. Otherwise those were staged in that tree.
 *   ASSIGN_PAGES    parts. Stages them (proto/op/staging.h), without the key.
 *   ASSIGN_REWRITE  u32 first | u32 end. Writes these pages of the key's tree
 *                   again if the archive or a slot move needs that. Both see
 *                   only the pages that are written together with their key.
 *
 *   part            u32 page | u32 its size | u32 offset | u32 n | bytes
 *
 *   EXTRACT key   answers an ARRAY of BYTES: the head, then all pieces
 *
 * Pure. */
#ifndef NODE_MACHINE_CALLS_ASSIGN_H
#define NODE_MACHINE_CALLS_ASSIGN_H

#include "proto/base/bytes.h"

enum {
    ASSIGN_REWRITE = 252,
    ASSIGN_PAGES,
    ASSIGN_RECORD,
    ASSIGN_ABSENT,
    ASSIGN_ELEMENT_BYTES = 16,     /* overhead per element */
    /* Bytes of elements per piece. A single element may be larger. */
    ASSIGN_PIECE_BYTES = 64 << 10,
    /* Bytes per piece of a string, and per part of a page; large, because each
     * rewrites the whole. */
    ASSIGN_STRING_BYTES = 8 << 20,
};

struct assign_head {
    uint8_t type; /* enum layout_type */
    bool first;
    uint8_t events[2]; /* enum key_event */
    uint64_t deadline;
    struct slice note;
};

void assign_head_encode(const struct assign_head *h, struct buf *out);
/* Returns false if the head is malformed. */
MUST_CHECK bool assign_head_decode(struct slice bytes, struct assign_head *out);

struct assign_part {
    uint32_t page, size, offset;
    struct slice bytes;
};

void assign_part_encode(const struct assign_part *p, struct buf *out);
/* Returns false at the end, or on malformed input (`r->failed`). */
bool assign_part_read(struct reader *r, struct assign_part *out);

/* Executes an ASSIGN of one of the three forms, except for its key events. */
struct call;
void assign_pages(struct call *c, const struct assign_head *head);

#endif
