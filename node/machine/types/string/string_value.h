/* string_value.h - reads and changes parts of a string, flat or paged.
 *
 * A flat string lies in its key's record. It becomes paged (paged_string.h)
 * when it is edited and longer than STRING_FLAT_MAX, if the host allows that.
 *
 *   string_open, string_select, then string_get or string_span
 *   string_open, string_edit, then also string_put, and last string_save
 *
 * Once the call has stopped, unknown bytes are zero and nothing is written, but
 * the host still learns which pages are missing. */
#ifndef NODE_MACHINE_TYPES_STRING_STRING_VALUE_H
#define NODE_MACHINE_TYPES_STRING_STRING_VALUE_H

#include "node/machine/calls/call.h"

struct string_value {
    struct call *call;
    struct slice key;
    bool present, is_paged;
    uint64_t deadline;
    size_t size;
    struct slice window; /* flat: the known bytes, from `window_at` on */
    size_t window_at;
    uint8_t *edited;     /* flat: the window, after string_edit() */
    struct paged_string paged;
};

/* An absent key is empty. `want` bytes cover all that the call may use: below
 * feature level 7 they are read at once, because the limits of logged calls
 * count them. False: the key has another type, and the call has failed. */
bool string_open(struct call *c, struct slice key, uint32_t want,
                 struct string_value *s);

/* The call will read only from `at` to before `end`, and no other key. */
void string_select(struct string_value *s, size_t at, size_t end);
/* Copy bytes to `out`. Zeroes follow the string's end. */
void string_get(struct string_value *s, size_t at, size_t size, uint8_t *out);
/* Borrow the next bytes from `at` to at most `end`, which is greater. They are
 * not empty. If `data` is NULL, they are all zero. */
struct slice string_span(struct string_value *s, size_t at, size_t end);

/* Begin to change it, and pad it with zeroes to at least `size` bytes, which is
 * at most VALUE_BYTES_MAX. False: the call is over. */
MUST_CHECK bool string_edit(struct string_value *s, size_t size);
/* Overwrite bytes within its size. */
void string_put(struct string_value *s, size_t at, struct slice bytes);
/* Write the key's record, and report the event unless it is NONE. Required if
 * the string has grown or changed. */
void string_save(struct string_value *s, enum key_event key_event);

/* `to`, which was read, gets the paged string and the deadline of `from`. */
void string_copy_pages(struct call *c, struct slice from, struct slice to);

#endif
