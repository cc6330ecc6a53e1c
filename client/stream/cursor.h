/* cursor.h - where a scan or a watch stands, as text that callers may keep.
 *
 * base64url without padding over: u8 kind | u32 crc of the rest |
 * u32 identity | body. The identity is a checksum of what is scanned or
 * watched, so that a cursor of something else is refused instead of going on
 * in the wrong place.
 * Pure. */
#ifndef CLIENT_STREAM_CURSOR_H
#define CLIENT_STREAM_CURSOR_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"
#include "proto/op/watch.h"

enum cursor_kind {
    CURSOR_SCAN = 'S',
    CURSOR_SCAN_BOUND = 'B', /* between keys, where a budget ran out */
    CURSOR_SNAPSHOT = 'V',   /* either of them, with a snapshot's views */
    CURSOR_WATCH = 'W',
    CURSOR_WATCH_PACKED = 'P',
    CURSOR_WATCH_ANCHORED = 'A', /* with anchors */
};

/* A NUL-terminated text; the caller frees it. */
char *cursor_text(enum cursor_kind kind, uint32_t identity,
                  struct slice body);

/* Take a text apart: the body is appended to `out`.
 * BAD_CURSOR  malformed, of another kind or identity */
enum status cursor_parse(const char *text, enum cursor_kind kind,
                         uint32_t identity, struct buf *out);

/* An identity is the crc over its parts, each with its size before it. */
uint32_t cursor_identity(uint32_t so_far, struct slice part);

/* The default keyspace has two names, "" and "default", and a cursor may have
 * either in its identity. Returns the other one, or else `keyspace`. */
const char *cursor_keyspace_alias(const char *keyspace);

/* ---- cursors of watches ---- */

/* Returns the identity of a watch with these options. */
uint32_t cursor_watch_identity(const char *keyspace, enum watch_kind kind,
                               struct slice begin, struct slice end,
                               struct slice tag);

/* A watch's position in one group. watch_tools.c has two more kinds of row. */
struct cursor_row {
    uint32_t group;
    uint32_t count;       /* events of `in_progress` that were delivered */
    uint64_t version;     /* all changes up to here were delivered */
    uint64_t in_progress; /* a partly delivered version, or 0 */
    struct watch_anchor anchor;
    uint64_t arrival;     /* see watch_anchors.h */
};

/* A list of rows is kept in a buffer. */
void cursor_add(struct buf *rows, struct cursor_row row);
size_t cursor_count(const struct buf *rows);
struct cursor_row cursor_row_at(const struct buf *rows, size_t index);

/* Gives the rows as text. Without anchors, it has a format that release 3
 * reads: the short one if `packed` is set. */
char *cursor_write(uint32_t identity, const struct buf *rows, bool packed);
/* Appends the rows of a cursor in any format. BAD_CURSOR as cursor_parse(). */
enum status cursor_read(const char *text, uint32_t identity, struct buf *rows);

#endif
