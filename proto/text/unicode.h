/* unicode.h - text with a byte-order mark, or in UTF-16 or UTF-32. Pure. */
#ifndef PROTO_TEXT_UNICODE_H
#define PROTO_TEXT_UNICODE_H

#include "proto/base/bytes.h"

struct unicode_form {
    const char *name; /* as iconv knows it */
    const char *mark;
    unsigned mark_bytes, unit_bytes;
    bool big_endian;
};

/* Returns the form that a byte-order mark shows, or zeros beside the first two
 * characters, or else NULL. Sets `*mark` to the size of the text's mark. */
const struct unicode_form *unicode_detect(struct slice text, size_t *mark);

/* Converts text in such a form to UTF-8 without a mark, which may borrow from
 * the empty `room`. Other text stays as it is. Returns NULL, or a static error
 * message. */
MUST_CHECK const char *unicode_to_utf8(struct slice *text, struct buf *room);

#endif
