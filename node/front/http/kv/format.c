/* format.c - see format.h. */
#include "node/front/http/kv/format.h"
#include "proto/text/utf8.h"

void kv_format_digits(struct buf *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;

    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number);
    buf_append(out, digits + at, sizeof digits - at);
}

void kv_format_string(struct buf *out, const char *before, const char *text)
{
    json_text_raw(out, before);
    json_text_string(out, slice_str(text));
}

/* Returns true for UTF-8 without control characters other than tab, LF and CR.
 * The others would need six bytes each in JSON. */
static bool is_text(struct slice s)
{
    for (size_t i = 0; i < s.size; i++) {
        uint8_t c = s.data[i];
        if (c < ' ' && c != '\t' && c != '\n' && c != '\r')
            return false;
    }
    return utf8_is_valid(s);
}

/* Copies eight or more bytes of ASCII that JSON need not escape, or returns
 * false. Each term of the test sets the high bit of one kind of other byte. */
static bool copy_plain(uint8_t *to, struct slice s)
{
    const uint64_t ones = 0x0101010101010101;

    for (size_t i = 0; i < s.size && s.size >= 8; i += 8) {
        size_t at = MIN_OF(i, s.size - 8);
        uint64_t w = get_u64(s.data + at);
        if ((w | (w - ones * ' ') | ((w ^ ones * '"') - ones) |
             ((w ^ ones * '\\') - ones)) & ones * 0x80)
            return false;
        put_u64(to + at, w);
    }
    return s.size >= 8;
}

void kv_format_after_name(struct buf *out, struct slice s)
{
    uint8_t *at = buf_reserve(out, s.size + 4);

    if (copy_plain(at + 3, s)) {
        at[0] = at[2] = at[3 + s.size] = '"';
        at[1] = ':';
        out->size += s.size + 4;
    } else if (is_text(s)) {
        json_text_raw(out, "\":");
        json_text_string(out, s);
    } else {
        json_text_raw(out, "_base64\":");
        json_text_base64(out, s);
    }
}

void kv_format_key(struct buf *out, struct coat_bytes key, uint64_t version)
{
    buf_u8(out, '{');
    kv_format_bytes(out, "key", key);
    kv_format_number(out, ",\"version\":\"", version);
    buf_u8(out, '"');
}

/* Returns the error message for an HTTP client. It replaces the library's
 * messages that refer to the C API. */
static const char *message_of(enum coat_status st, const char *detail)
{
    switch (st) {
    case COAT_WRONG_TYPE:
        return "the key does not hold a string: use /v1/json for a document, "
               "and /redis for other types";
    case COAT_CANCELLED:
    case COAT_CLOSED:
        return "the request was interrupted before it was executed";
    default:
        return detail[0] ? detail : coat_status_text(st);
    }
}

void kv_format_error(struct buf *out, enum coat_status st, const char *detail)
{
    kv_format_string(out, "{\"error\":{\"code\":", coat_status_name(st));
    kv_format_string(out, ",\"message\":", message_of(st, detail));
    json_text_raw(out, ",\"maybe_executed\":false}");
}

void kv_fail(struct exchange *x, enum coat_status st, const char *detail)
{
    exchange_fail(x, (enum status)st, message_of(st, detail));
}

void kv_fail_document(struct exchange *x, enum coat_status st,
                      const char *detail)
{
    if (st == COAT_WRONG_TYPE)
        exchange_fail(x, STATUS_WRONG_TYPE, detail);
    else if (st == COAT_TOO_LARGE)
        kv_fail(x, st, "the request takes too much work, or its response "
                       "exceeds 16 MiB: use a narrower path");
    else
        kv_fail(x, st, detail);
}
