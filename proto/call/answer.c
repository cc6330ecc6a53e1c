/* answer.c - see answer.h. */
#include "proto/call/answer.h"

#include <stdio.h>

static void fixed(struct buf *out, enum answer_kind kind, uint64_t bits)
{
    uint8_t *at = buf_grow(out, 9);

    at[0] = (uint8_t)kind;
    put_u64(at + 1, bits);
}

void answer_integer(struct buf *out, int64_t n)
{
    fixed(out, ANSWER_INTEGER, (uint64_t)n);
}

void answer_boolean(struct buf *out, bool yes)
{
    fixed(out, ANSWER_BOOLEAN, yes);
}

void answer_double(struct buf *out, double d)
{
    uint64_t bits;

    memcpy(&bits, &d, sizeof bits);
    fixed(out, ANSWER_DOUBLE, bits);
}

size_t answer_resp3_begin(struct buf *out)
{
    buf_u8(out, ANSWER_RESP3);
    buf_u32(out, 0);
    return out->size;
}

void answer_resp3_end(struct buf *out, size_t begun)
{
    put_u32(out->data + begun - 4, (uint32_t)(out->size - begun));
}

size_t answer_begin(struct buf *out, enum answer_kind kind, uint32_t n)
{
    uint8_t *at = buf_grow(out, 5);

    at[0] = (uint8_t)kind;
    put_u32(at + 1, n);
    return out->size - 5;
}

void answer_text(struct buf *out, enum answer_kind kind, struct slice text)
{
    answer_begin(out, kind, (uint32_t)text.size);
    buf_append(out, text.data, text.size);
}

static enum status read_count(struct reader *r, unsigned each, uint32_t *out)
{
    uint64_t n = (uint64_t)reader_u32(r) * each;

    if (r->failed || n > UINT32_MAX)
        return STATUS_BAD_MESSAGE;
    *out = (uint32_t)n;
    return STATUS_OK;
}

enum status answer_read_in_piece(struct reader *r, struct answer_item *out)
{
    uint64_t bits;

    *out = (struct answer_item){.kind = reader_u8(r)};
    if ((unsigned)out->kind == ANSWER_RESP3) {
        out->resp3 = reader_bytes(r, reader_u32(r));
        out->kind = reader_u8(r);
    }
    switch (out->kind) {
    case ANSWER_NULL:
    case ANSWER_NO_ARRAY:
        break;
    case ANSWER_INTEGER:
    case ANSWER_BOOLEAN:
        out->integer = (int64_t)reader_u64(r);
        break;
    case ANSWER_DOUBLE:
        bits = reader_u64(r);
        memcpy(&out->number, &bits, sizeof bits);
        break;
    case ANSWER_BYTES:
    case ANSWER_STATUS:
    case ANSWER_ERROR:
    case ANSWER_BIG:
    case ANSWER_VERBATIM:
    case ANSWER_DECIMAL:
        out->bytes = reader_bytes(r, reader_u32(r));
        break;
    case ANSWER_ARRAY:
    case ANSWER_SET:
        return read_count(r, 1, &out->n);
    case ANSWER_MAP:
    case ANSWER_PAIRS:
    case ANSWER_KEYED:
        return read_count(r, 2, &out->n);
    default:
        return STATUS_BAD_MESSAGE;
    }
    return r->failed ? STATUS_BAD_MESSAGE : STATUS_OK;
}

/* Reads one item, and rejects a child count above the number of bytes left,
 * since each child takes at least a byte. */
enum status answer_read(struct reader *r, struct answer_item *out)
{
    enum status st = answer_read_in_piece(r, out);

    return st == STATUS_OK && out->n > reader_left(r) ? STATUS_BAD_MESSAGE : st;
}

enum status answer_skip(struct reader *r)
{
    uint32_t left[ANSWER_DEPTH_MAX + 1]; /* set up to `depth` */
    unsigned depth = 0;

    left[0] = 1;
    while (depth || left[0]) {
        struct answer_item item;
        if (!left[depth]) {
            depth--;
            continue;
        }
        left[depth]--;
        if (answer_read(r, &item) != STATUS_OK ||
            (item.n && depth == ANSWER_DEPTH_MAX))
            return STATUS_BAD_MESSAGE;
        if (item.n)
            left[++depth] = item.n;
    }
    return STATUS_OK;
}

enum status answer_skip_children(struct reader *r,
                                 const struct answer_item *item)
{
    enum status st = STATUS_OK;

    for (uint32_t i = 0; i < item->n && st == STATUS_OK; i++)
        st = answer_skip(r);
    return st;
}

bool answer_is_whole(struct slice bytes)
{
    struct reader r = reader_of(bytes);

    return answer_skip(&r) == STATUS_OK && !reader_left(&r);
}

size_t answer_double_text(double d, char text[ANSWER_DOUBLE_SIZE])
{
    /* Format integers by hand, because most scores are integers and printf is
     * slow. Zero is left to printf, which keeps the sign of -0. */
    if (d > -1e17 && d < 1e17 && d != 0 && d == (double)(int64_t)d) {
        char digits[ANSWER_DOUBLE_SIZE], *end = digits + sizeof digits - 1;
        char *at = end;
        *at = '\0';
        for (uint64_t n = (uint64_t)(d < 0 ? -d : d); n; n /= 10)
            *--at = (char)('0' + n % 10);
        if (d < 0)
            *--at = '-';
        memcpy(text, at, (size_t)(end - at) + 1);
        return (size_t)(end - at);
    }
    return (size_t)snprintf(text, ANSWER_DOUBLE_SIZE, "%.17g", d);
}
