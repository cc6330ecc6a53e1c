/* http_body.c - see http_body.h. */
#include "rpc/text/http_body.h"

enum {
    COMPLETE,
    SIZE,
    SIZE_END, /* blanks before an extension */
    SKIPPED,  /* the rest of an extension or a trailer */
    LINE_FEED,
    DATA,
    DATA_END,
    TRAILER,  /* at the start of a line after the last chunk */
};

enum { DIGITS_MAX = 16 };

static const char bad_size[] = "a chunk's size is not a hexadecimal number";

struct http_body http_body_begin(const struct http_request *r)
{
    return (struct http_body){
        .state = r->chunked ? SIZE : r->length ? DATA : COMPLETE,
        .chunked = r->chunked, .left = r->length, .announced = r->length};
}

/* These functions consume one byte, and return an error or NULL. */

static const char *skip_byte(struct http_body *b, uint8_t c)
{
    if (c == '\r') {
        b->state = LINE_FEED;
        return NULL;
    }
    if ((c < ' ' && c != '\t') || c == 0x7f)
        return "a chunk extension or trailer has a control character";
    return ++b->extras > HTTP_BODY_EXTRAS_MAX
               ? "the chunk extensions and trailers are larger than 8 KiB"
               : NULL;
}

static const char *end_size(struct http_body *b, uint8_t c)
{
    if (c != ';' && c != ' ' && c != '\t' && c != '\r')
        return bad_size;
    b->state = c == ';' ? SKIPPED : SIZE_END;
    return skip_byte(b, c);
}

static const char *read_size(struct http_body *b, uint8_t c)
{
    int digit = http_hex_digit(c);

    if (digit >= 0) {
        b->left = MIN_OF(b->left * 16 + (unsigned)digit, HTTP_LENGTH_MAX);
        return ++b->digits > DIGITS_MAX ? "a chunk's size has too many digits"
                                        : NULL;
    }
    if (!b->digits)
        return bad_size;
    b->digits = 0;
    b->announced += b->left;
    b->after_line = b->left ? DATA : TRAILER;
    return end_size(b, c);
}

static const char *read_framing(struct http_body *b, uint8_t c)
{
    switch (b->state) {
    case SIZE:
        return read_size(b, c);
    case SIZE_END:
        return end_size(b, c);
    case LINE_FEED:
        b->state = b->after_line;
        return c == '\n' ? NULL : "a chunk's line does not end with CR LF";
    case DATA_END:
        b->state = LINE_FEED;
        b->after_line = SIZE;
        return c == '\r' ? NULL : "a chunk's data is not followed by CR LF";
    case TRAILER:
        b->state = SKIPPED;
        b->after_line = c == '\r' ? COMPLETE : TRAILER;
        return skip_byte(b, c);
    default:
        return skip_byte(b, c);
    }
}

enum http_result http_body_read(struct http_body *b, struct slice bytes,
                                struct buf *out, size_t *taken)
{
    size_t at = 0;

    while (b->state != COMPLETE && !b->why && at < bytes.size) {
        size_t n = (size_t)MIN_OF(b->left, (uint64_t)(bytes.size - at));
        if (b->state != DATA) {
            b->why = read_framing(b, bytes.data[at++]);
            continue;
        }
        if (out)
            buf_append(out, bytes.data + at, n);
        at += n;
        b->left -= n;
        if (!b->left)
            b->state = b->chunked ? DATA_END : COMPLETE;
    }
    *taken = at;
    return b->why ? HTTP_REFUSED : b->state ? HTTP_INCOMPLETE : HTTP_REQUEST;
}
