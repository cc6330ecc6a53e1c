/* rdb_value.c - see rdb_value.h. Streams are in rdb_stream.c, and the values of
 * modules in rdb_module.c. */
#include "proto/rdb/rdb_value.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/op/operation_limit.h"
#include "proto/op/sparse_string.h"
#include "proto/rdb/rdb_module.h"
#include "proto/rdb/rdb_pack.h"
#include "proto/rdb/rdb_stream.h"
#include "proto/rdb/rdb_template.h"

const char rdb_cancelled[] = "reading was stopped";
const char rdb_damaged_pack[] = "a listpack or ziplist is damaged";

enum trait {
    NODES = 1 << 0,        /* a quicklist: a node count, then the nodes */
    PLAIN_NODES = 1 << 1,  /* each node says whether it is packed */
    BINARY_SCORE = 1 << 2,
    DEADLINES = 1 << 3,    /* hash fields have deadlines */
    EARLIEST = 1 << 4,     /* the value starts with the earliest deadline */
};

static const struct encoding {
    bool known;
    uint8_t type, packing, traits;
} encodings[UINT8_MAX + 1] = {
    [RDB_CODE_STRING] = {true, RDB_STRING},
    [RDB_CODE_LIST] = {true, RDB_LIST},
    [RDB_CODE_SET] = {true, RDB_SET},
    [RDB_CODE_ZSET] = {true, RDB_ZSET},
    [RDB_CODE_HASH] = {true, RDB_HASH},
    [RDB_CODE_ZSET_BINARY] = {true, RDB_ZSET, RDB_UNPACKED, BINARY_SCORE},
    [RDB_CODE_MODULE] = {true, RDB_OTHER},
    [9] = {true, RDB_HASH, RDB_ZIPMAP},
    [10] = {true, RDB_LIST, RDB_ZIPLIST},
    [11] = {true, RDB_SET, RDB_INTSET},
    [12] = {true, RDB_ZSET, RDB_ZIPLIST},
    [13] = {true, RDB_HASH, RDB_ZIPLIST},
    [14] = {true, RDB_LIST, RDB_ZIPLIST, NODES},
    [RDB_CODE_STREAM] = {true, RDB_STREAM},
    [16] = {true, RDB_HASH, RDB_LISTPACK},
    [17] = {true, RDB_ZSET, RDB_LISTPACK},
    [18] = {true, RDB_LIST, RDB_LISTPACK, NODES | PLAIN_NODES},
    [RDB_CODE_STREAM_2] = {true, RDB_STREAM},
    [20] = {true, RDB_SET, RDB_LISTPACK},
    [RDB_CODE_STREAM_3] = {true, RDB_STREAM},
    [RDB_CODE_HASH_VALKEY] = {true, RDB_HASH, RDB_UNPACKED, DEADLINES},
    [23] = {true, RDB_HASH, RDB_LISTPACK, DEADLINES},
    [RDB_CODE_HASH_EXPIRING] = {true, RDB_HASH, RDB_UNPACKED,
                                DEADLINES | EARLIEST},
    [25] = {true, RDB_HASH, RDB_LISTPACK, DEADLINES | EARLIEST},
    [RDB_CODE_STREAM_4] = {true, RDB_STREAM},
    [RDB_CODE_STREAM_5] = {true, RDB_STREAM},
    [RDB_CODE_ARRAY] = {true, RDB_OTHER},
    [RDB_CODE_TEMPLATE_PACK] = {true, RDB_HASH},
    [RDB_CODE_TEMPLATE_PACK_REF] = {true, RDB_HASH},
    [RDB_CODE_TEMPLATE_PLAIN] = {true, RDB_HASH},
    [RDB_CODE_TEMPLATE_PLAIN_REF] = {true, RDB_HASH},
};

bool rdb_code_is_known(uint8_t code, unsigned version)
{
    if (version >= RDB_VERSION_VALKEY_9 && code > RDB_CODE_HASH_VALKEY)
        return false;
    return encodings[code].known &&
           (code <= RDB_CODE_ARRAY || version >= RDB_VERSION_REDIS_8_10);
}

enum rdb_type rdb_type_of(uint8_t code)
{
    return encodings[code].known ? encodings[code].type : RDB_OTHER;
}

enum rdb_type rdb_value_type(struct rdb_parser *p, uint8_t code)
{
    if (code != RDB_CODE_MODULE)
        return rdb_type_of(code);
    if (!p->has_module)
        p->module = rdb_read_length(&p->in);
    p->has_module = true;
    return p->no_modules ? RDB_OTHER : rdb_module_type(p->module);
}

enum rdb_type rdb_payload_type(struct slice payload)
{
    struct rdb_parser p = {.in = rdb_in_of(payload)};

    return rdb_value_type(&p, rdb_read_u8(&p.in));
}

const enum layout_type rdb_layout_types[RDB_OTHER] = {
    [RDB_STRING] = LAYOUT_TYPE_BYTES, [RDB_LIST] = LAYOUT_TYPE_LIST,
    [RDB_SET] = LAYOUT_TYPE_SET,      [RDB_ZSET] = LAYOUT_TYPE_ZSET,
    [RDB_HASH] = LAYOUT_TYPE_HASH,    [RDB_STREAM] = LAYOUT_TYPE_STREAM,
    [RDB_JSON] = LAYOUT_TYPE_JSON,    [RDB_BLOOM] = LAYOUT_TYPE_BLOOM};
static_assert((int)RDB_OTHER == LAYOUT_TYPES, "each type needs an RDB form");

const char *rdb_type_name(enum rdb_type type)
{
    return type < RDB_OTHER ? value_type_name(rdb_layout_types[type]) : "other";
}

void rdb_parser_release(struct rdb_parser *p)
{
    buf_release(&p->name);
    buf_release(&p->value);
    buf_release(&p->pack);
    buf_release(&p->pending);
    buf_release(&p->templates);
    buf_release(&p->fields);
}

void rdb_emit(struct rdb_parser *p, const struct rdb_item *item)
{
    if (p->visit && !p->in.error && !p->unsupported && !p->visit(p->arg, item))
        rdb_fail(&p->in, rdb_cancelled);
}

size_t rdb_value_max(const struct rdb_parser *p)
{
    return p->value_max ? p->value_max : VALUE_BYTES_MAX;
}

void rdb_exceeds(struct rdb_parser *p, const char *what)
{
    snprintf(p->text, sizeof p->text, "it has %s of more than %zu MiB%s", what,
             rdb_value_max(p) >> 20,
             p->value_max ? "; " VALUE_LIMIT_ADVICE : "");
    p->unsupported = p->text;
}

static struct slice text_up_to(struct rdb_parser *p, struct buf *scratch,
                               size_t max)
{
    struct slice text = rdb_read_string_or_skip(&p->in, scratch, max);

    if (text.data)
        return text;
    rdb_exceeds(p, "a value or element");
    return slice_str("");
}

struct slice rdb_text(struct rdb_parser *p, struct buf *scratch)
{
    return text_up_to(p, scratch, rdb_value_max(p));
}

struct slice rdb_packed(struct rdb_parser *p)
{
    /* The largest element must fit together with its neighbors. */
    return text_up_to(
        p, &p->pack,
        MAX_OF((size_t)RDB_PACK_BYTES_MAX, rdb_value_max(p) + VALUE_BYTES_MAX));
}

/* ---- elements ---- */

static void emit_element(struct rdb_parser *p, const struct rdb_item *item)
{
    if (isnan(item->score))
        rdb_fail(&p->in, "a score is not a number");
    rdb_emit(p, item);
}

static double score_of(struct slice text)
{
    char copy[UINT8_MAX + 1], *end;
    double score;

    if (!text.size || text.size >= sizeof copy)
        return NAN;
    memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    score = strtod(copy, &end);
    return end == copy + text.size ? score : NAN;
}

static double read_score(struct rdb_in *in, bool binary)
{
    enum { NOT_A_NUMBER = 253, PLUS_INFINITY, MINUS_INFINITY };
    uint8_t text[NOT_A_NUMBER], size;
    double score;

    if (binary) {
        rdb_read(in, &score, sizeof score);
        return score;
    }
    size = rdb_read_u8(in);
    if (size >= NOT_A_NUMBER)
        return size == NOT_A_NUMBER    ? NAN
               : size == PLUS_INFINITY ? INFINITY
                                       : -INFINITY;
    rdb_read(in, text, size);
    return score_of(slice_of(text, size));
}

/* Reads and emits one element. Valkey writes a hash field's deadline after its
 * value; Redis writes it first, relative to `earliest`. */
static void read_element(struct rdb_parser *p, const struct encoding *e,
                         uint64_t earliest)
{
    bool valkey = p->version >= RDB_VERSION_VALKEY_9;
    struct rdb_item item = {0};

    if (e->traits & DEADLINES && !valkey) {
        item.time = rdb_read_length(&p->in);
        item.time += item.time ? earliest - 1 : 0;
    }
    if (e->type != RDB_STRING && e->type != RDB_LIST)
        item.name = rdb_text(p, &p->name);
    if (e->type == RDB_ZSET)
        item.score = read_score(&p->in, e->traits & BINARY_SCORE);
    else if (e->type != RDB_SET)
        item.value = rdb_text(p, &p->value);
    if (e->traits & DEADLINES && valkey) {
        item.time = rdb_read_u64(&p->in);
        item.time = item.time == UINT64_MAX ? 0 : MAX_OF(item.time, 1u);
    }
    emit_element(p, &item);
}

static void read_pack(struct rdb_parser *p, const struct encoding *e)
{
    struct rdb_pack pack = rdb_pack_open(rdb_packed(p), e->packing);

    while (!p->in.error && rdb_pack_more(&pack)) {
        struct rdb_atom name, value;
        struct rdb_item item = {0};

        if (e->type != RDB_LIST)
            item.name = rdb_pack_text(&pack, &name);
        if (e->type == RDB_ZSET)
            item.score = score_of(rdb_pack_text(&pack, &value));
        else if (e->type != RDB_SET)
            item.value = rdb_pack_text(&pack, &value);
        if (e->traits & DEADLINES)
            item.time = (uint64_t)rdb_pack_integer(&pack);
        if (!pack.r.failed)
            emit_element(p, &item);
    }
    if (pack.r.failed && !p->unsupported)
        rdb_fail(&p->in, rdb_damaged_pack);
}

static void read_node(struct rdb_parser *p, const struct encoding *e)
{
    enum { PLAIN = 1, PACKED = 2 };
    uint64_t kind = e->traits & PLAIN_NODES ? rdb_read_length(&p->in) : PACKED;

    if (kind == PACKED)
        read_pack(p, e);
    else if (kind == PLAIN)
        read_element(p, e, 0);
    else
        rdb_fail(&p->in, "a list node has an unknown format");
}

static void read_collection(struct rdb_parser *p, const struct encoding *e)
{
    uint64_t earliest = e->traits & EARLIEST ? rdb_read_u64(&p->in) : 1;

    if (e->packing && !(e->traits & NODES)) {
        read_pack(p, e);
        return;
    }
    for (uint64_t n = rdb_read_length(&p->in); n && !p->in.error; n--) {
        if (e->packing)
            read_node(p, e);
        else
            read_element(p, e, earliest);
    }
}

struct string_reading {
    struct rdb_parser *p;
    uint64_t offset;
};

static void on_string_piece(void *arg, struct slice piece)
{
    struct string_reading *r = arg;
    struct rdb_parser *p = r->p;
    const uint64_t length = p->in.string_bytes;

    if (length > STRING_SPARSE_MAX)
        p->unsupported = "it is a string of more than 512 MiB";
    else if (length <= STRING_DENSE_MAX)
        buf_append(&p->value, piece.data, piece.size);
    else
        rdb_emit(p, &(struct rdb_item){.value = piece, .count = r->offset,
                                       .length = length});
    r->offset += piece.size;
}

static void read_string_in_pieces(struct rdb_parser *p)
{
    struct string_reading r = {p, 0};

    buf_clear(&p->value);
    rdb_read_pieces(&p->in, &p->name, on_string_piece, &r);
    if (r.offset <= STRING_DENSE_MAX)
        rdb_emit(p, &(struct rdb_item){.value = r.offset ? buf_slice(&p->value)
                                                         : slice_str("")});
}

/* ---- types that are only skipped ---- */

static void skip_array(struct rdb_parser *p)
{
    enum { INTEGER = 1, DOUBLE = 2 };
    uint64_t n = rdb_read_length(&p->in);

    p->unsupported = "it is an array, a type that Coatcheck does not have";
    if (rdb_read_length(&p->in)) /* skip ARINSERT's position, if any */
        rdb_read_length(&p->in);
    for (; n && !p->in.error; n--) {
        uint64_t kind;

        rdb_read_length(&p->in); /* skip the element's index */
        kind = rdb_read_length(&p->in);
        if (kind == INTEGER || kind == DOUBLE)
            rdb_read_u64(&p->in);
        else
            rdb_read_string_or_skip(&p->in, &p->value, 0);
    }
}

bool rdb_value_read(struct rdb_parser *p, uint8_t code, rdb_visit *visit,
                    void *arg)
{
    const struct encoding *e = &encodings[code];

    p->visit = visit;
    p->arg = arg;
    p->unsupported = NULL;
    if (!rdb_code_is_known(code, p->version))
        rdb_fail(&p->in, "the type of the value is unknown");
    else if (code == RDB_CODE_MODULE)
        rdb_module_read(p, rdb_value_type(p, code));
    else if (code == RDB_CODE_ARRAY)
        skip_array(p);
    else if (code >= RDB_CODE_TEMPLATE_PACK)
        rdb_template_read_hash(p, code);
    else if (e->type == RDB_STREAM)
        rdb_stream_read(p, code);
    else if (e->type == RDB_STRING && p->in_pieces)
        read_string_in_pieces(p);
    else if (e->type == RDB_STRING)
        read_element(p, e, 0);
    else
        read_collection(p, e);
    p->has_module = false;
    return !p->in.error;
}
