/* bloom_commands.c - the BF.* commands. */
#include "node/machine/calls/functions.h"

#include <inttypes.h>
#include <stdio.h>

#include "node/machine/types/bloom/bloom_value.h"

enum { EXPANSION_MAX = 32768 };

/* How a missing filter is created. */
struct options {
    double error;
    int64_t capacity;
    int64_t expansion; /* -1: not given; 0 means NONSCALING */
    bool nonscaling, nocreate;
};

static const struct options defaults = {0.01, 100, -1};

static void parse_error_rate(struct call *c, uint32_t i, struct options *o)
{
    if (call_double(c, i, "ERR bad error rate", &o->error) &&
        (o->error <= 0 || o->error >= 1))
        call_error(c, "ERR error rate must be above 0 and below 1");
}

static void parse_capacity(struct call *c, uint32_t i, struct options *o)
{
    call_integer_in(c, i, 1, INT64_MAX,
                    "ERR bad capacity: it must be a positive integer",
                    &o->capacity);
}

/* Parses options from argument `i`. Returns the index of ITEMS, or `c->n`. */
static uint32_t parse_options(struct call *c, uint32_t i, struct options *o)
{
    bool insert = c->kind->number == CALL_BF_INSERT;

    for (; i < c->n && !c->failed && !(insert && call_is(c, i, "ITEMS")); i++) {
        bool valued = i + 1 < c->n;

        if (call_is(c, i, "NONSCALING"))
            o->nonscaling = true;
        else if (valued && call_is(c, i, "EXPANSION"))
            call_integer_in(c, ++i, 0, EXPANSION_MAX,
                            "ERR bad expansion: it must be from 0 to 32768",
                            &o->expansion);
        else if (insert && call_is(c, i, "NOCREATE"))
            o->nocreate = true;
        else if (insert && valued && call_is(c, i, "ERROR"))
            parse_error_rate(c, ++i, o);
        else if (insert && valued && call_is(c, i, "CAPACITY"))
            parse_capacity(c, ++i, o);
        else
            call_syntax_error(c);
    }
    return i;
}

/* Fails the call, and returns false, if there is a reason. */
static bool accepted(struct call *c, const char *reason)
{
    if (reason)
        call_error(c, "ERR %s", reason);
    return !reason;
}

static bool create(struct call *c, const struct options *o,
                   struct bloom_value *v)
{
    uint32_t expansion = o->expansion < 0 ? 2 : (uint32_t)o->expansion;
    struct bloom b;

    return !call_over(c) &&
           accepted(c, bloom_init(&b, o->error, (uint64_t)o->capacity,
                                  expansion, expansion && !o->nonscaling)) &&
           bloom_value_create(c, c->words[1], &b, v);
}

static bool open_existing(struct call *c, struct bloom_value *v)
{
    return bloom_value_open(c, c->words[1], v) || accepted(c, "not found");
}

void call_bloom_reserve(struct call *c)
{
    struct options o = defaults;
    struct bloom_value v;

    parse_error_rate(c, 2, &o);
    parse_capacity(c, 3, &o);
    parse_options(c, 4, &o);
    if (o.nonscaling && o.expansion > 0)
        call_error(c, "ERR a NONSCALING filter cannot have an EXPANSION");
    if (bloom_value_open(c, c->words[1], &v))
        call_error(c, "ERR item exists");
    if (create(c, &o, &v))
        collection_end(v.k, KEY_EVENT_BF_RESERVE);
    answer_ok(c->out);
}

/* ---- items ---- */

/* Returns true if argument `i` exists, and the call may still hash it. */
static bool has_item(struct call *c, uint32_t i)
{
    return i < c->n && call_scans(c, c->words[i].size) && !call_aborted(c);
}

/* Adds the items from argument `first`. The reply ends with an error at the
 * first item that does not fit; earlier items stay. */
static void add_items(struct call *c, const struct options *o, uint32_t first)
{
    bool single = c->kind->number == CALL_BF_ADD;
    size_t array = single ? 0 : answer_begin(c->out, ANSWER_ARRAY, 0);
    const char *full = NULL;
    struct bloom_value v;
    uint32_t i = first;

    if (o->nocreate ? !open_existing(c, &v)
                    : !bloom_value_open(c, c->words[1], &v) &&
                          !create(c, o, &v))
        return;
    for (; !full && has_item(c, i); i++) {
        bool added = bloom_value_add(&v, c->words[i], &full);
        char text[96];

        if (!full) {
            answer_boolean(c->out, added);
        } else if (single) {
            accepted(c, full);
        } else {
            snprintf(text, sizeof text, "ERR %s", full);
            answer_text(c->out, ANSWER_ERROR, slice_str(text));
        }
    }
    if (!single)
        answer_count(c->out, array, i - first);
    collection_end(v.k, KEY_EVENT_BF_ADD);
}

void call_bloom_add(struct call *c)
{
    add_items(c, &defaults, 2);
}

void call_bloom_insert(struct call *c)
{
    struct options o = defaults;
    uint32_t first = parse_options(c, 2, &o) + 1;

    if (first >= c->n)
        call_arity_error(c);
    if (!c->failed)
        add_items(c, &o, first);
}

/* As in Redis, a key of another type has no items. */
void call_bloom_exists(struct call *c)
{
    struct bloom_value v;
    struct held h;
    bool exists = call_read_record(c, c->words[1], 0, &h) &&
                  h.type == LAYOUT_TYPE_BLOOM &&
                  bloom_value_open(c, c->words[1], &v);

    if (c->kind->number == CALL_BF_MEXISTS)
        answer_begin(c->out, ANSWER_ARRAY, c->n - 2);
    for (uint32_t i = 2; has_item(c, i); i++)
        answer_boolean(c->out, exists && bloom_value_has(&v, c->words[i]));
}

/* ---- descriptions ---- */

void call_bloom_card(struct call *c)
{
    struct bloom_value v;

    answer_integer(
        c->out, bloom_value_open(c, c->words[1], &v) ? (int64_t)v.b.items : 0);
}

void call_bloom_debug(struct call *c)
{
    struct bloom_value v;
    char text[192];

    if (!open_existing(c, &v))
        return;
    answer_begin(c->out, ANSWER_ARRAY, (uint32_t)v.b.n_layers + 1);
    snprintf(text, sizeof text, "size:%" PRIu64, v.b.items);
    answer_bytes(c->out, slice_str(text));
    for (uint64_t i = 0; i < v.b.n_layers; i++) {
        const struct bloom_layer *l = &v.b.layers[i];

        snprintf(text, sizeof text,
                 "bytes:%" PRIu64 " bits:%" PRIu64 " hashes:%" PRIu64
                 " hashwidth:64 capacity:%" PRIu64 " size:%" PRIu64 " ratio:%g",
                 l->bytes, l->bits, l->hashes, l->capacity, l->items, l->error);
        answer_bytes(c->out, slice_str(text));
    }
}

struct field {
    const char *option, *title;
    uint64_t value; /* UINT64_MAX: null */
};

static void answer_fields(struct buf *out, enum answer_kind kind,
                          const struct field *f, uint32_t n)
{
    for (answer_begin(out, kind, n); n--; f++) {
        if (kind == ANSWER_MAP)
            answer_text(out, ANSWER_STATUS, slice_str(f->title));
        if (f->value == UINT64_MAX)
            answer_null(out);
        else
            answer_integer(out, (int64_t)f->value);
    }
}

static void answer_info(struct call *c, const struct bloom_value *v)
{
    const struct bloom *b = &v->b;
    struct field fields[] = {
        {"CAPACITY", "Capacity"},
        /* With the overhead that Redis reports. */
        {"SIZE", "Size", v->size + 32 + 64 * b->n_layers},
        {"FILTERS", "Number of filters", b->n_layers},
        {"ITEMS", "Number of items inserted", b->items},
        {"EXPANSION", "Expansion rate",
         b->options & BLOOM_NONSCALING ? UINT64_MAX : b->expansion}};
    size_t chosen = 0, begun;

    for (uint64_t i = 0; i < b->n_layers; i++)
        fields[0].value += b->layers[i].capacity;
    while (chosen < ARRAY_LEN(fields) && !call_is(c, 2, fields[chosen].option))
        chosen++;
    if (c->n == 2) {
        answer_fields(c->out, ANSWER_MAP, fields, ARRAY_LEN(fields));
    } else if (chosen == ARRAY_LEN(fields)) {
        call_syntax_error(c);
    } else {
        begun = answer_resp3_begin(c->out);
        answer_fields(c->out, ANSWER_MAP, &fields[chosen], 1);
        answer_resp3_end(c->out, begun);
        answer_fields(c->out, ANSWER_ARRAY, &fields[chosen], 1);
    }
}

void call_bloom_info(struct call *c)
{
    struct bloom_value v;

    if (c->n > 3)
        call_arity_error(c);
    else if (open_existing(c, &v))
        answer_info(c, &v);
}

/* ---- chunks ---- */

static bool parse_iterator(struct call *c, int64_t *out)
{
    return call_integer_in(c, 2, 0, INT64_MAX, "ERR invalid iterator", out);
}

void call_bloom_scandump(struct call *c)
{
    struct bloom_value v;
    int64_t iterator;
    uint64_t offset;
    size_t size;

    if (!parse_iterator(c, &iterator) || !open_existing(c, &v))
        return;
    answer_begin(c->out, ANSWER_ARRAY, 2);
    if (!iterator) {
        struct buf header = {0};

        bloom_encode(&v.b, &header);
        answer_integer(c->out, BLOOM_HEADER_ITERATOR);
        answer_bytes(c->out, buf_slice(&header));
        buf_release(&header);
        return;
    }
    offset = (uint64_t)iterator - BLOOM_HEADER_ITERATOR;
    size = bloom_value_next(&v, &offset);
    answer_integer(c->out, size ? bloom_iterator(offset, size) : 0);
    answer_begin(c->out, ANSWER_BYTES, (uint32_t)size);
    bloom_value_read(&v, offset, size, buf_grow(c->out, size));
}

static bool decode_header(struct call *c, struct slice header, struct bloom *b)
{
    const char *invalid = bloom_decode(header, b);

    return accepted(c, bloom_value_refusal(c, b->n_layers)) &&
           accepted(c, invalid);
}

/* A header replaces an existing filter, whose bits would otherwise remain in
 * the ranges that a dump leaves out. */
void call_bloom_loadchunk(struct call *c)
{
    struct slice key = c->words[1], chunk = c->words[3];
    struct bloom_value v;
    struct bloom b;
    int64_t iterator;
    uint64_t offset;

    if (!parse_iterator(c, &iterator))
        return;
    if (iterator == BLOOM_HEADER_ITERATOR) {
        if (!collection_open(c, key, LAYOUT_TYPE_BLOOM) ||
            !decode_header(c, chunk, &b) ||
            !bloom_value_create(c, key, &b, &v))
            return;
    } else if (!open_existing(c, &v)) {
        return;
    } else if (bloom_chunk_offset(&v.b, iterator, chunk.size, &offset)) {
        bloom_value_write(&v, offset, chunk);
    } else {
        call_error(c, "ERR invalid chunk: it is not within a layer of the "
                      "filter");
    }
    collection_end(v.k, KEY_EVENT_BF_LOADCHUNK);
    answer_ok(c->out);
}
