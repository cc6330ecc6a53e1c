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

/* Returns the length that bit commands may address at the call's level. */
size_t string_bit_bytes_max(struct call *c);

/* Opens a string; an absent key is empty. The command may use only its first
 * `want` bytes. Below feature level 7 they are all read now, so that they count
 * toward the command's limits as on older replicas. Returns false after a
 * WRONGTYPE error. */
bool string_open(struct call *c, struct slice key, uint32_t want,
                 struct string_value *s);

/* Declares that the call will read only the bytes [at, end), and no other
 * key. */
void string_select(struct string_value *s, size_t at, size_t end);
/* Declares that the call will read all of it. Other keys may be read too. */
void string_select_all(struct string_value *s);
/* Copies bytes to `out`, with zeroes past the string's end. */
void string_get(struct string_value *s, size_t at, size_t size, uint8_t *out);
/* Returns a borrowed, non-empty prefix of the range [at, end). If its `data` is
 * NULL, the bytes are all zero. */
struct slice string_span(struct string_value *s, size_t at, size_t end);

/* Prepares the string for changes, and pads it with zeroes to at least `size`
 * bytes (at most STRING_SPARSE_MAX). Returns false if the call has failed or
 * stopped. */
MUST_CHECK bool string_edit(struct string_value *s, size_t size);
/* Begins a paged string of `size` zeroes, ready for changes. string_save()
 * makes it the value of `key`, which the call must have read. */
void string_create(struct call *c, struct slice key, size_t size,
                   struct string_value *s);
/* Overwrites bytes, which must lie within the string. */
void string_put(struct string_value *s, size_t at, struct slice bytes);
/* Write the key's record, and report the event unless it is NONE. Required if
 * the string has grown or changed. */
void string_save(struct string_value *s, enum key_event key_event);

/* Copies the paged string `from` and its deadline to `to`, which the call must
 * have read. */
void string_copy_pages(struct call *c, struct slice from, struct slice to);

#endif
