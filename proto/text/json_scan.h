/* json_scan.h - scans the tokens of a JSON text (RFC 8259).
 *
 * It serves parsers that must keep a number's digits, which jansson would round
 * or reject. A function that takes `*at` starts at that offset, and advances it
 * past the token or to the error. Pure. */
#ifndef PROTO_TEXT_JSON_SCAN_H
#define PROTO_TEXT_JSON_SCAN_H

#include "proto/base/bytes.h"

enum json_scan_result {
    JSON_SCAN_OK,
    /* The string was decoded, with U+FFFD for each unpaired surrogate. */
    JSON_SCAN_REPLACED,
    JSON_SCAN_NOT_UTF8,
    JSON_SCAN_BAD_ESCAPE,
    JSON_SCAN_UNTERMINATED, /* a control character, or no closing quote */
};

/* Returns the offset of the first byte from `at` on that is not whitespace. */
size_t json_blanks(struct slice text, size_t at);
/* Skips decimal digits. Returns false if there are none. */
bool json_scan_digits(struct slice text, size_t *at);
/* Skips a number, or returns false. In "01", the number ends after the 0. */
bool json_scan_number(struct slice text, size_t *at);
/* Decodes the string whose opening quote precedes `*at`, and appends it to
 * `out`. After an error, `out` may hold a part of the string. */
MUST_CHECK enum json_scan_result json_scan_string(struct slice text, size_t *at,
                                                  struct buf *out);
/* Likewise for a string of JSONPath, whose `quote` may be an apostrophe. */
MUST_CHECK enum json_scan_result json_scan_quoted(struct slice text, size_t *at,
                                                  uint8_t quote,
                                                  struct buf *out);
/* Describes a result other than JSON_SCAN_OK. */
const char *json_scan_error(enum json_scan_result result);

/* Returns the offset of the next double quote, backslash or control character
 * from `at` on, or the text's size. With `ascii`, also stops above 127. */
static inline size_t json_plain_end(struct slice text, size_t at, bool ascii)
{
    const uint64_t ones = UINT64_MAX / 255;

    /* Test eight bytes at once. A subtraction sets the top bit of a byte that
     * is too small, and its borrow affects only later bytes. */
    for (; at + 8 <= text.size; at += 8) {
        uint64_t x = get_u64(text.data + at);
        uint64_t low = ((x ^ ones * '"') - ones) | ((x ^ ones * '\\') - ones) |
                       (x - ones * ' ');
        uint64_t found = (ascii ? low | x : low & ~x) & ones * 0x80;

        if (found)
            return at + (size_t)__builtin_ctzll(found) / 8;
    }
    while (at < text.size && text.data[at] >= ' ' && text.data[at] != '"' &&
           text.data[at] != '\\' && (!ascii || text.data[at] < 0x80))
        at++;
    return at;
}

#endif
