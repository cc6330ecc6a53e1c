/* json_scan.c - see json_scan.h. */
#include "proto/text/json_scan.h"

#include "proto/text/utf8.h"

/* Returns the byte at offset `at`, or 0 past the end of the text. */
static uint8_t peek(struct slice text, size_t at)
{
    return at < text.size ? text.data[at] : 0;
}

static bool skip(struct slice text, size_t *at, uint8_t c)
{
    bool found = peek(text, *at) == c;

    *at += found;
    return found;
}

size_t json_blanks(struct slice text, size_t at)
{
    while (at < text.size &&
           (text.data[at] == ' ' || text.data[at] == '\t' ||
            text.data[at] == '\n' || text.data[at] == '\r'))
        at++;
    return at;
}

/* ---- numbers ---- */

bool json_scan_digits(struct slice text, size_t *at)
{
    size_t start = *at, end = start;

    while (peek(text, end) >= '0' && peek(text, end) <= '9')
        end++;
    *at = end;
    return end > start;
}

bool json_scan_number(struct slice text, size_t *at)
{
    skip(text, at, '-');
    if (!skip(text, at, '0') && !json_scan_digits(text, at))
        return false;
    if (skip(text, at, '.') && !json_scan_digits(text, at))
        return false;
    if (!skip(text, at, 'e') && !skip(text, at, 'E'))
        return true;
    if (!skip(text, at, '+'))
        skip(text, at, '-');
    return json_scan_digits(text, at);
}

/* ---- strings ---- */

/* Reads an escape of the form "\uXXXX". */
static bool code_unit(struct slice text, size_t *at, uint32_t *out)
{
    *out = 0;
    if (peek(text, *at) != '\\' || peek(text, *at + 1) != 'u')
        return false;
    *at += 2;
    for (unsigned i = 0; i < 4; i++, ++*at) {
        uint32_t digit = (uint32_t)peek(text, *at) - '0';
        uint32_t letter = (peek(text, *at) | 0x20u) - 'a';
        if (digit > 9 && letter > 5)
            return false;
        *out = *out << 4 | (digit <= 9 ? digit : letter + 10);
    }
    return true;
}

/* Reads the code point of one escape, or of two that form a surrogate pair. */
static bool escape(struct slice text, size_t *at, uint8_t quote, uint32_t *c)
{
    static const char letters[] = "\\/bfnrt", bytes[] = "\\/\b\f\n\r\t";
    const char *letter = strchr(letters, peek(text, *at + 1));
    uint32_t low;
    size_t next;

    if (letter ? *letter : peek(text, *at + 1) == quote) {
        *c = letter ? (uint8_t)bytes[letter - letters] : quote;
        *at += 2;
        return true;
    }
    if (!code_unit(text, at, c))
        return false;
    next = *at;
    if ((*c & 0xfc00) == 0xd800 && code_unit(text, &next, &low) &&
        (low & 0xfc00) == 0xdc00) {
        *c = 0x10000 + ((*c & 0x3ff) << 10 | (low & 0x3ff));
        *at = next;
    }
    return true;
}

/* Returns the bytes up to the next quote, backslash or control character. */
static struct slice plain_run(struct slice text, size_t start, uint8_t quote)
{
    size_t i = start;

    while (peek(text, i) >= ' ' && text.data[i] != quote &&
           text.data[i] != '\\')
        i++;
    return slice_of(text.data + start, i - start);
}

enum json_scan_result json_scan_string(struct slice text, size_t *at,
                                       struct buf *out)
{
    return json_scan_quoted(text, at, '"', out);
}

const char *json_scan_error(enum json_scan_result result)
{
    static const char *const errors[] = {
        [JSON_SCAN_REPLACED] = "unpaired surrogate in a string",
        [JSON_SCAN_NOT_UTF8] = "invalid UTF-8",
        [JSON_SCAN_BAD_ESCAPE] = "invalid escape",
        [JSON_SCAN_UNTERMINATED] = "control character or unterminated string"};

    return errors[result];
}

enum json_scan_result json_scan_quoted(struct slice text, size_t *at,
                                       uint8_t quote, struct buf *out)
{
    enum json_scan_result result = JSON_SCAN_OK;

    for (;;) {
        struct slice plain = plain_run(text, *at, quote);
        uint32_t c;
        *at += plain.size;
        if (!utf8_is_valid(plain))
            return JSON_SCAN_NOT_UTF8;
        buf_append(out, plain.data, plain.size);
        if (skip(text, at, quote))
            return result;
        if (peek(text, *at) != '\\')
            return JSON_SCAN_UNTERMINATED;
        if (!escape(text, at, quote, &c))
            return JSON_SCAN_BAD_ESCAPE;
        if (c >= 0xd800 && c <= 0xdfff) {
            c = 0xfffd;
            result = JSON_SCAN_REPLACED;
        }
        utf8_append(out, c);
    }
}
