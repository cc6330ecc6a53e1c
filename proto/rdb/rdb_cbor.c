/* rdb_cbor.c - see rdb_cbor.h. */
#include "proto/rdb/rdb_cbor.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "proto/call/score_text.h"
#include "proto/json/doc.h"

enum major { UNSIGNED, NEGATIVE, BYTES, TEXT, ARRAY, MAP, TAG, SIMPLE };

/* Costs, in the bytes of a doc_budget. */
enum { ITEM_COST = 32, FLOAT_COST = 128, EXTREME_COST = 4096 };

static const char not_json[] = "it is a JSON document whose CBOR is damaged, "
                               "or has an item that JSON lacks";

struct head {
    enum major major;
    size_t width; /* of the argument; 0 if it is in the first byte */
    uint64_t argument;
};

static struct head read_head(struct reader *r)
{
    enum { ONE_BYTE = 24, EIGHT_BYTES = 27 };
    unsigned first = reader_u8(r), info = first & 31;
    struct head h = {first >> 5, 0, info < ONE_BYTE ? info : 0};

    if (info > EIGHT_BYTES) /* reserved, or an indefinite length */
        r->failed = true;
    else if (info >= ONE_BYTE)
        h.width = (size_t)1 << (info - ONE_BYTE);
    for (size_t i = 0; i < h.width; i++)
        h.argument = h.argument << 8 | reader_u8(r);
    return h;
}

/* Counts an item. Returns false if the conversion must end. */
static bool proceed(struct rdb_parser *p, const struct reader *r)
{
    p->work += ITEM_COST;
    if (r->failed)
        p->unsupported = not_json;
    else if (p->value.size > DOC_BYTES_MAX)
        p->unsupported = "it is a JSON document of more than 16 MiB";
    else if (p->work_max && p->work >= p->work_max)
        p->unsupported = "its CBOR is too much work for one command";
    return !p->unsupported;
}

static void put(struct rdb_parser *p, const char *text)
{
    buf_append(&p->value, text, strlen(text));
}

/* A negative integer is -1 - n. */
static void put_integer(struct rdb_parser *p, bool negative, uint64_t n)
{
    char text[24] = "-18446744073709551616";

    if (!negative || n != UINT64_MAX)
        snprintf(text + 1, sizeof text - 1, "%" PRIu64, n + negative);
    put(p, text + !negative);
}

static double half_of(uint64_t bits)
{
    uint64_t exponent = bits >> 10 & 31, units = bits & 1023;

    if (exponent)
        units = (units | 1024) << (exponent - 1);
    return exponent == 31 ? NAN
                          : (double)units * (bits >> 15 ? -0x1p-24 : 0x1p-24);
}

static void put_float(struct rdb_parser *p, uint64_t bits, size_t width)
{
    char text[ANSWER_DOUBLE_SIZE];
    float single;
    double x;

    put_u32(&single, (uint32_t)bits);
    put_u64(&x, bits);
    x = width == 2 ? half_of(bits) : width == 4 ? single : x;
    if (!isfinite(x)) {
        p->unsupported = not_json;
        return;
    }
    put(p, signbit(x) ? "-" : "");
    x = fabs(x);
    p->work += x && (x > 0x1p62 || x <= 0x1p-64) ? EXTREME_COST : FLOAT_COST;
    score_text(x, text);
    put(p, text);
    put(p, doc_is_integer(slice_str(text)) ? ".0" : "");
}

static void put_typed_array(struct rdb_parser *p, struct reader *r,
                            uint64_t tag)
{
    enum { IS_SIGNED = 8, IS_FLOAT = 16 };
    static const uint8_t widths[] = {[64] = 1, [69] = 2, [70] = 4, [71] = 8,
                                     [72] = 1, [77] = 2, [78] = 4, [79] = 8,
                                     [84] = 2, [85] = 4, [86] = 8};
    const size_t width = tag < sizeof widths ? widths[tag] : 0;
    struct head h;

    if (!width) {
        snprintf(p->text, sizeof p->text, "it is a JSON document with the "
                 "unknown CBOR tag %" PRIu64, tag);
        p->unsupported = p->text;
        return;
    }
    h = read_head(r);
    r->failed |= h.major != BYTES || h.argument % width;
    put(p, "[");
    for (uint64_t at = 0; at < h.argument && proceed(p, r); at += width) {
        uint64_t bits = 0, sign = UINT64_C(1) << (8 * width - 1);

        for (size_t i = 0; i < width; i++)
            bits |= (uint64_t)reader_u8(r) << 8 * i;
        put(p, at ? "," : "");
        if (tag & IS_FLOAT)
            put_float(p, bits, width);
        else if (tag & IS_SIGNED && bits & sign)
            put_integer(p, true, ~bits & (sign - 1));
        else
            put_integer(p, false, bits);
    }
    put(p, "]");
}

static void put_item(struct rdb_parser *p, struct reader *r, unsigned depth)
{
    enum { FIRST_WORD = 20 };
    static const char *const words[] = {"false", "true", "null"};
    const struct head h = read_head(r);

    if (depth > DOC_DEPTH_MAX) {
        p->unsupported = "it is a JSON document more than 128 levels deep";
    } else if (h.major == ARRAY || h.major == MAP) {
        put(p, h.major == MAP ? "{" : "[");
        for (uint64_t i = 0; i < h.argument && proceed(p, r); i++) {
            put(p, i ? "," : "");
            if (h.major == MAP) {
                put_item(p, r, depth + 1);
                put(p, ":");
            }
            put_item(p, r, depth + 1);
        }
        put(p, h.major == MAP ? "}" : "]");
    } else if (h.major == UNSIGNED || h.major == NEGATIVE) {
        put_integer(p, h.major == NEGATIVE, h.argument);
    } else if (h.major == TEXT) {
        doc_quote(reader_bytes(r, h.argument), &p->value);
    } else if (h.major == TAG) {
        put_typed_array(p, r, h.argument);
    } else if (h.major == SIMPLE && h.width > 1) {
        put_float(p, h.argument, h.width);
    } else if (h.major == SIMPLE &&
               h.argument - FIRST_WORD < ARRAY_LEN(words)) {
        put(p, words[h.argument - FIRST_WORD]);
    } else {
        r->failed = true;
    }
}

struct slice rdb_cbor_text(struct rdb_parser *p, struct slice cbor)
{
    struct reader r = reader_of(cbor);

    buf_clear(&p->value);
    put_item(p, &r, 0);
    p->work += p->value.size;
    if (proceed(p, &r) && reader_left(&r))
        p->unsupported = not_json;
    return buf_slice(&p->value);
}
