/* rdb_module.c - see rdb_module.h. */
#include "proto/rdb/rdb_module.h"

#include <assert.h>
#include <stdio.h>

#include "proto/json/doc.h"
#include "proto/rdb/bloom.h"
#include "proto/rdb/rdb_cbor.h"

/* An ID has nine letters of 6 bits each, and then the encoding. */
#define JSON_ID UINT64_C(0x45e25238df912c00)  /* ReJSON-RL */
#define BLOOM_ID UINT64_C(0x3016e5a289bef800) /* MBbloom-- */
enum { ENCODINGS = 1024, JSON_TEXT = 3, JSON_CBOR = 4, BLOOM_ENCODING = 4 };

enum field { END, SIGNED, UNSIGNED, FLOAT, DOUBLE, STRING };

static const char damaged[] = "a module's data is damaged";

enum rdb_type rdb_module_type(uint64_t id)
{
    id -= id % ENCODINGS;
    return id == JSON_ID ? RDB_JSON : id == BLOOM_ID ? RDB_BLOOM : RDB_OTHER;
}

/* ---- reading ---- */

bool rdb_module_skip(struct rdb_parser *p)
{
    bool zeros = true;
    uint8_t number[8];
    uint64_t kind;

    while ((kind = rdb_read_length(&p->in)) != END && !p->in.error) {
        zeros &= kind <= UNSIGNED;
        if (kind == SIGNED || kind == UNSIGNED)
            zeros &= !rdb_read_length(&p->in);
        else if (kind == FLOAT || kind == DOUBLE)
            rdb_read(&p->in, number, kind == FLOAT ? 4 : 8);
        else if (kind == STRING)
            rdb_read_string_or_skip(&p->in, &p->value, 0);
        else
            rdb_fail(&p->in, damaged);
    }
    return zeros;
}

static void refuse(struct rdb_parser *p, bool for_encoding)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "abcdefghijklmnopqrstuvwxyz0123456789-_";
    char name[10] = "", detail[40] = "";

    for (unsigned i = 0; i < 9; i++)
        name[i] = letters[p->module >> (58 - 6 * i) & 63];
    if (for_encoding)
        snprintf(detail, sizeof detail, " in the unsupported encoding %u",
                 (unsigned)(p->module % ENCODINGS));
    snprintf(p->text, sizeof p->text, "it is module data (%s)%s", name, detail);
    p->unsupported = p->text;
}

static void expect(struct rdb_parser *p, enum field kind)
{
    if (rdb_read_length(&p->in) != kind)
        rdb_fail(&p->in, damaged);
}

static uint64_t read_unsigned(struct rdb_parser *p)
{
    expect(p, UNSIGNED);
    return rdb_read_length(&p->in);
}

static void read_double(struct rdb_parser *p, double *out)
{
    expect(p, DOUBLE);
    rdb_read(&p->in, out, sizeof *out);
}

static void read_document(struct rdb_parser *p, bool cbor)
{
    struct rdb_item item = {0};

    expect(p, STRING);
    /* CBOR's numbers can be longer than their text. */
    item.value = rdb_read_string_or_skip(
        &p->in, &p->pack, (size_t)DOC_BYTES_MAX * (cbor ? 2 : 1));
    if (!item.value.data) {
        p->unsupported = "it has a value or element of more than 16 MiB";
        item.value = slice_str("");
    }
    expect(p, END);
    if (cbor && !p->in.error && !p->unsupported)
        item.value = rdb_cbor_text(p, item.value);
    rdb_emit(p, &item);
}

struct filter_bytes {
    struct rdb_parser *p;
    uint64_t offset;
};

static void emit_bytes(void *arg, struct slice piece)
{
    struct filter_bytes *f = arg;

    rdb_emit(f->p, &(struct rdb_item){.value = piece, .count = f->offset});
    f->offset += piece.size;
}

static void read_filter(struct rdb_parser *p)
{
    struct filter_bytes bytes = {p, 0};
    struct bloom b = {0};

    b.items = read_unsigned(p);
    b.n_layers = read_unsigned(p);
    b.options = read_unsigned(p);
    b.expansion = read_unsigned(p);
    for (uint64_t i = 0; i < b.n_layers && !p->in.error; i++) {
        /* bloom_check() refuses a filter with more layers. */
        struct bloom_layer *l = &b.layers[i % BLOOM_LAYERS_MAX];
        uint64_t start = bytes.offset;

        l->capacity = read_unsigned(p);
        read_double(p, &l->error);
        l->hashes = read_unsigned(p);
        read_double(p, &l->bits_per_item);
        l->bits = read_unsigned(p);
        l->exponent = read_unsigned(p);
        expect(p, STRING);
        rdb_read_pieces(&p->in, &p->value, emit_bytes, &bytes);
        l->bytes = bytes.offset - start;
        l->items = read_unsigned(p);
    }
    expect(p, END);
    if (!p->in.error && !p->unsupported) {
        p->layers = b.n_layers;
        p->unsupported = bloom_check(&b);
    }
    if (p->in.error || p->unsupported)
        return;
    buf_clear(&p->value);
    bloom_encode(&b, &p->value);
    rdb_emit(p, &(struct rdb_item){.kind = RDB_ITEM_FILTER,
                                   .value = buf_slice(&p->value)});
}

void rdb_module_read(struct rdb_parser *p, enum rdb_type type)
{
    const uint64_t encoding = p->module % ENCODINGS;

    if (type == RDB_JSON && (encoding == JSON_TEXT || encoding == JSON_CBOR)) {
        read_document(p, encoding == JSON_CBOR);
    } else if (type == RDB_BLOOM && encoding == BLOOM_ENCODING) {
        read_filter(p);
    } else {
        refuse(p, type != RDB_OTHER);
        rdb_module_skip(p);
    }
}

void rdb_module_read_aux(struct rdb_parser *p)
{
    p->unsupported = NULL;
    p->module = rdb_read_length(&p->in);
    read_unsigned(p); /* whether it was saved before or after the keys */
    if (!rdb_module_skip(p))
        refuse(p, false);
}

/* ---- writing ---- */

static void write_unsigned(struct buf *out, uint64_t n)
{
    buf_u8(out, UNSIGNED);
    rdb_write_length(out, n);
}

static void write_double(struct buf *out, double x)
{
    buf_u8(out, DOUBLE);
    buf_append(out, &x, sizeof x);
}

void rdb_module_write_document(struct slice text, struct buf *out)
{
    buf_u8(out, RDB_CODE_MODULE);
    rdb_write_length(out, JSON_ID + JSON_TEXT);
    buf_u8(out, STRING);
    rdb_write_string(out, text);
    buf_u8(out, END);
}

void rdb_module_write_filter_fields(const struct bloom *b, uint64_t layer,
                                    struct buf *out)
{
    const struct bloom_layer *l = b->layers + layer;

    if (layer) {
        write_unsigned(out, l[-1].items);
    } else {
        rdb_write_length(out, BLOOM_ID + BLOOM_ENCODING);
        write_unsigned(out, b->items);
        write_unsigned(out, b->n_layers);
        write_unsigned(out, b->options);
        write_unsigned(out, b->expansion);
    }
    if (layer == b->n_layers) {
        buf_u8(out, END);
        return;
    }
    write_unsigned(out, l->capacity);
    write_double(out, l->error);
    write_unsigned(out, l->hashes);
    write_double(out, l->bits_per_item);
    write_unsigned(out, l->bits);
    write_unsigned(out, l->exponent);
    buf_u8(out, STRING);
    rdb_write_length(out, l->bytes);
}

void rdb_module_write_filter(struct slice header, struct slice bits,
                             struct buf *out)
{
    struct reader r = reader_of(bits);
    struct bloom b;

    if (bloom_decode(header, &b))
        assert(!"an invalid header");
    buf_u8(out, RDB_CODE_MODULE);
    for (uint64_t i = 0; i < b.n_layers; i++) {
        const struct slice bytes = reader_bytes(&r, b.layers[i].bytes);

        rdb_module_write_filter_fields(&b, i, out);
        buf_append(out, bytes.data, bytes.size);
    }
    rdb_module_write_filter_fields(&b, b.n_layers, out);
    assert(!r.failed);
}
