/* answer.h - the encoded result of a Redis command: a tree of typed items.
 *
 * An answer is the value of an operation's reply, is stored in cached replies,
 * and is converted to RESP2, RESP3, Lua values or a struct coat_answer. Each
 * item is a u8 kind followed by little-endian data:
 *
 *   NULL, NO_ARRAY                      nothing
 *   INTEGER, BOOLEAN                    i64
 *   DOUBLE                              its 64 bits
 *   BYTES, STATUS, ERROR, BIG, VERBATIM u32 size, the bytes
 *   DECIMAL                             likewise
 *   ARRAY, SET                          u32 n, then n items
 *   MAP, PAIRS, KEYED                   u32 n, then 2 n items
 *
 * From feature level 8, an item that has another shape in RESP3 is preceded by
 *
 *   u8 ANSWER_RESP3 | u32 size | the answer that replaces it and its children
 *
 * Pure. The reader checks bounds; any thread. */
#ifndef PROTO_CALL_ANSWER_H
#define PROTO_CALL_ANSWER_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum answer_kind {
    ANSWER_NULL = 0,
    ANSWER_NO_ARRAY = 1, /* null where an array is expected: RESP2's *-1 */
    ANSWER_INTEGER = 2,
    ANSWER_DOUBLE = 3,
    ANSWER_BYTES = 4,
    ANSWER_STATUS = 5,   /* a simple string such as "OK" */
    ANSWER_ERROR = 6,    /* includes the code: "ERR syntax error" */
    ANSWER_ARRAY = 7,
    ANSWER_SET = 8,
    ANSWER_MAP = 9,
    ANSWER_PAIRS = 10,   /* RESP2: one flat array; RESP3: arrays of two */
    ANSWER_BOOLEAN = 11, /* RESP2: 0 or 1 */
    ANSWER_BIG = 12,     /* the digits of a large integer */
    ANSWER_VERBATIM = 13, /* a string prefixed with "txt:" */
    ANSWER_KEYED = 14,   /* RESP2: arrays of two; RESP3: a map */
    ANSWER_DECIMAL = 15, /* the text of a float wider than DOUBLE; level 8 */
    ANSWER_LAST = ANSWER_DECIMAL,
};

enum { ANSWER_RESP3 = 16 }; /* a prefix, not a kind */
enum { ANSWER_DEPTH_MAX = 128 }; /* maximum nesting depth */

/* ---- writing: each function appends an item or a container's header ---- */

static inline void answer_null(struct buf *out)
{
    buf_u8(out, ANSWER_NULL);
}

static inline void answer_no_array(struct buf *out)
{
    buf_u8(out, ANSWER_NO_ARRAY);
}

void answer_integer(struct buf *out, int64_t n);
void answer_boolean(struct buf *out, bool yes);
void answer_double(struct buf *out, double d);
/* Appends a string item: BYTES, STATUS, ERROR, BIG, VERBATIM or DECIMAL. */
void answer_text(struct buf *out, enum answer_kind kind, struct slice text);

static inline void answer_bytes(struct buf *out, struct slice bytes)
{
    answer_text(out, ANSWER_BYTES, bytes);
}

static inline void answer_ok(struct buf *out)
{
    answer_text(out, ANSWER_STATUS, slice_str("OK"));
}

/* Begins a container of `n` items or pairs. Returns its offset, so that
 * answer_count() can set the count later. */
size_t answer_begin(struct buf *out, enum answer_kind kind, uint32_t n);

static inline void answer_count(struct buf *out, size_t place, uint32_t n)
{
    put_u32(out->data + place + 1, n);
}

/* The item between these two calls replaces the next one in RESP3. */
size_t answer_resp3_begin(struct buf *out);
void answer_resp3_end(struct buf *out, size_t begun);

/* ---- reading ---- */

struct answer_item {
    enum answer_kind kind;
    int64_t integer;    /* INTEGER, BOOLEAN */
    double number;      /* DOUBLE */
    struct slice bytes; /* string kinds; borrowed */
    uint32_t n;         /* number of child items; a pair counts as 2 */
    struct slice resp3; /* its replacement in RESP3, or empty */
};

/* Reads the next item, but not its children. Fails with BAD_MESSAGE. */
enum status answer_read(struct reader *r, struct answer_item *out);
/* Like answer_read(), but does not check `n` against the remaining input,
 * because the children may be in later pieces (pieces.h). */
enum status answer_read_in_piece(struct reader *r, struct answer_item *out);
/* Skips the next item and its children. Fails with BAD_MESSAGE if the item is
 * malformed or nested deeper than ANSWER_DEPTH_MAX. */
enum status answer_skip(struct reader *r);
/* Skips the children of the item that was just read. */
enum status answer_skip_children(struct reader *r,
                                 const struct answer_item *item);
/* Returns true if `bytes` is exactly one complete answer. */
bool answer_is_whole(struct slice bytes);

/* Formats a double like a Redis 7.0 score: 17 digits, "inf" or "-inf". Returns
 * the length; `text` is NUL-terminated. */
enum { ANSWER_DOUBLE_SIZE = 32 };
size_t answer_double_text(double d, char text[ANSWER_DOUBLE_SIZE]);

#endif
