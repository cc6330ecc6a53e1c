/* scan.c - see scan.h. */
#include "proto/op/scan.h"

#include <assert.h>

#include "proto/base/glob.h"
#include "proto/call/calls.h"

#define IS_DOCUMENT (UINT32_C(1) << 16) /* beside a record's key size */

void scan_encode(const struct scan *s, struct buf *out)
{
    uint8_t *at = buf_grow(out, SCAN_HEADER_BYTES);

    at[0] = (uint8_t)s->flags;
    at[1] = (uint8_t)(!s->typeless + 2 * s->flush);
    put_u16(at + 2, (uint16_t)s->key.size);
    put_u32(at + 4, s->group);
    put_u32(at + 8, s->keys_max);
    put_u32(at + 12, s->bytes_max);
    put_u32(at + 16, (uint32_t)s->begin.size);
    put_u32(at + 20, (uint32_t)s->end.size);
    put_u32(at + 24, (uint32_t)s->pattern.size);
    buf_append(out, s->key.data, s->key.size);
    buf_append(out, s->begin.data, s->begin.size);
    buf_append(out, s->end.data, s->end.size);
    buf_append(out, s->pattern.data, s->pattern.size);
    if (s->flags & SCAN_LISTING) {
        buf_u32(out, s->listing.offset);
        buf_u8(out, s->listing.types);
        buf_u8(out, (uint8_t)s->listing.delimiter.size);
        buf_append(out, s->listing.delimiter.data, s->listing.delimiter.size);
    }
    if (s->documents)
        buf_u8(out, 1);
}

enum status scan_decode(struct slice bytes, struct scan *out)
{
    struct reader r = reader_of(bytes);
    const uint8_t *at = reader_bytes(&r, SCAN_HEADER_BYTES).data;

    *out = (struct scan){0};
    if (r.failed)
        return STATUS_BAD_MESSAGE;
    out->flags = at[0];
    out->typeless = !at[1];
    out->flush = at[1] / 2;
    out->group = get_u32(at + 4);
    out->keys_max = get_u32(at + 8);
    out->bytes_max = get_u32(at + 12);
    out->key = reader_bytes(&r, get_u16(at + 2));
    out->begin = reader_bytes(&r, get_u32(at + 16));
    out->end = reader_bytes(&r, get_u32(at + 20));
    out->pattern = reader_bytes(&r, get_u32(at + 24));
    if (out->flags & SCAN_LISTING) {
        out->listing.offset = reader_u32(&r);
        out->listing.types = reader_u8(&r);
        out->listing.delimiter = reader_bytes(&r, reader_u8(&r));
    }
    out->documents = reader_left(&r) == 1 && *r.at == 1 && reader_u8(&r);
    if (r.failed || reader_left(&r))
        return STATUS_BAD_MESSAGE;
    if (out->flags & ~(unsigned)SCAN_FLAGS_ALL ||
        out->bytes_max > SCAN_PAGE_BYTES_MAX ||
        MAX_OF(out->begin.size, out->end.size) > SCAN_BOUND_BYTES_MAX ||
        out->pattern.size > SCAN_PATTERN_BYTES_MAX || glob_check(out->pattern))
        return STATUS_INVALID;
    if (out->listing.delimiter.size > SCAN_DELIMITER_BYTES_MAX ||
        (out->flags & SCAN_LISTING && out->flags & SCAN_COUNT_ONLY))
        return STATUS_INVALID;
    if (out->flags & SCAN_POSITION && out->flags & SCAN_STALE)
        return STATUS_INVALID;
    /* Rights are checked by the bounds, which a sample does not keep to. */
    if (out->flags & SCAN_SAMPLE &&
        (!(out->flags & SCAN_COUNT_ONLY) || out->begin.size || out->end.size ||
         out->pattern.size))
        return STATUS_INVALID;
    if (!out->group && !out->key.size)
        return STATUS_KEY_EMPTY;
    if (!out->bytes_max)
        out->bytes_max = SCAN_PAGE_BYTES_DEFAULT;
    return STATUS_OK;
}

bool scan_is_get(const struct scan *s)
{
    return s->flags == SCAN_POSITION && !s->group && !s->flush &&
           slice_equal(s->begin, s->key) && s->end.size == s->key.size + 1 &&
           slice_equal(slice_of(s->end.data, s->key.size), s->key) &&
           !s->end.data[s->key.size];
}

void scan_prefix_end(struct slice prefix, struct buf *out)
{
    size_t n = prefix.size;

    while (n > 0 && prefix.data[n - 1] == 0xff)
        n--;
    if (!n)
        return;
    buf_append(out, prefix.data, n);
    out->data[out->size - 1]++;
}

struct slice scan_common_prefix(const struct scan_listing *l, struct slice key)
{
    const uint8_t *at = NULL;

    if (l->delimiter.size && key.size > l->offset)
        at = memmem(key.data + l->offset, key.size - l->offset,
                    l->delimiter.data, l->delimiter.size);
    return slice_of(key.data,
                    at ? (size_t)(at - key.data) + l->delimiter.size : 0);
}

/* ---- pages ---- */

bool scan_type_is(uint8_t type, struct slice name)
{
    return call_word_is(name, value_type_name(type));
}

enum status scan_page_decode(struct slice bytes, struct scan_page *out)
{
    struct reader r = reader_of(bytes);
    uint32_t next_size;

    *out = (struct scan_page){.flags = reader_u32(&r)};
    out->records = reader_u32(&r);
    out->counted = reader_u64(&r);
    out->index = reader_u64(&r);
    out->clock_ms = reader_u64(&r);
    out->ownership = reader_u64(&r);
    next_size = reader_u32(&r);
    out->gap = reader_u32(&r);
    if (out->flags & SCAN_PAGE_POSITION) {
        if (reader_left(&r) < SCAN_POSITION_BYTES)
            return STATUS_BAD_MESSAGE;
        r.end -= SCAN_POSITION_BYTES;
        out->position =
            (struct scan_position){get_u64(r.end), get_u64(r.end + 8),
                                   get_u32(r.end + 16), get_u32(r.end + 20)};
    }
    if (r.failed || next_size > reader_left(&r) ||
        next_size > SCAN_BOUND_BYTES_MAX)
        return STATUS_BAD_MESSAGE;
    out->rows = reader_of(slice_of(r.at, reader_left(&r) - next_size));
    out->next = slice_of(out->rows.end, next_size);
    return STATUS_OK;
}

bool scan_page_record(struct scan_page *p, struct scan_record *out)
{
    const uint8_t *at;
    uint32_t key_size, size;
    bool document, has_value;

    if (!reader_left(&p->rows))
        return false;
    at = reader_bytes(&p->rows, SCAN_RECORD_BYTES).data;
    if (p->rows.failed)
        return false;
    key_size = get_u32(at);
    out->type = (uint8_t)(key_size >> 24);
    document = out->type == LAYOUT_TYPE_JSON && key_size & IS_DOCUMENT;
    key_size &= document ? 0xffff : 0xffffff;
    size = get_u32(at + 4);
    out->value_size = out->type && !document ? 0 : size;
    out->length = size - out->value_size;
    out->version = get_u64(at + 8);
    out->expire_at = get_u64(at + 16);
    if (key_size > KEY_BYTES_MAX || !key_size)
        p->rows.failed = true;
    out->key = reader_bytes(&p->rows, key_size);
    has_value = p->flags & SCAN_PAGE_VALUES &&
                !(document && size > LISTED_DOCUMENT_BYTES_MAX);
    out->value = reader_bytes(&p->rows, has_value ? out->value_size : 0);
    return !p->rows.failed;
}

void scan_writer_begin(struct scan_writer *w, struct buf *out, bool values)
{
    *w = (struct scan_writer){out, out->size, 0, values};
    memset(buf_grow(out, SCAN_PAGE_HEADER_BYTES), 0, SCAN_PAGE_HEADER_BYTES);
}

void scan_writer_add(struct scan_writer *w, const struct scan_record *r)
{
    const bool document = r->type == LAYOUT_TYPE_JSON && r->value_size;
    size_t value_size = w->values ? r->value.size : 0;
    uint8_t *at =
        buf_grow(w->out, SCAN_RECORD_BYTES + r->key.size + value_size);

    put_u32(at, (uint32_t)r->key.size | (uint32_t)r->type << 24 |
                    (document ? IS_DOCUMENT : 0));
    put_u32(at + 4, r->type && !document ? r->length : r->value_size);
    put_u64(at + 8, r->version);
    put_u64(at + 16, r->expire_at);
    memcpy(at + SCAN_RECORD_BYTES, r->key.data, r->key.size);
    if (value_size)
        memcpy(at + SCAN_RECORD_BYTES + r->key.size, r->value.data,
               value_size);
    w->records++;
}

void scan_writer_end(struct scan_writer *w, const struct scan_page *p)
{
    uint8_t *at;

    assert(!(p->flags & SCAN_PAGE_VALUES));
    buf_append(w->out, p->next.data, p->next.size);
    if (p->flags & SCAN_PAGE_POSITION)
        scan_position_write(buf_grow(w->out, SCAN_POSITION_BYTES) +
                                SCAN_POSITION_BYTES, &p->position);
    at = w->out->data + w->begun;
    put_u32(at, p->flags | (w->values ? SCAN_PAGE_VALUES : 0));
    put_u32(at + 4, w->records);
    put_u64(at + 8, p->counted);
    put_u64(at + 16, p->index);
    put_u64(at + 24, p->clock_ms);
    put_u64(at + 32, p->ownership);
    put_u32(at + 40, (uint32_t)p->next.size);
    put_u32(at + 44, p->gap);
}

void scan_position_write(uint8_t *page_end, const struct scan_position *p)
{
    uint8_t *at = page_end - SCAN_POSITION_BYTES;

    put_u64(at, p->version);
    put_u64(at + 8, p->expired_ms);
    put_u32(at + 16, p->group);
    put_u32(at + 20, p->anchor_id);
}

/* A bijection that spreads bits well (the finalizer of splitmix64; Steele, Lea,
 * Flood: "Fast splittable pseudorandom number generators", 2014). */
uint64_t scan_ownership_of(uint16_t slot)
{
    uint64_t x = (slot + UINT64_C(1)) * UINT64_C(0x9e3779b97f4a7c15);

    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

uint64_t scan_ownership_all(void)
{
    static _Atomic uint64_t known;
    uint64_t all = known;

    if (all)
        return all;
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        all ^= scan_ownership_of((uint16_t)i);
    known = all;
    return all;
}
