/* watch.c - see watch.h. */
#include "proto/op/watch.h"

#include <assert.h>

#include "proto/op/scan.h"

#define HAS_ANCHOR (UINT32_C(1) << 31) /* in a part's count of events */

static void put_anchor(struct buf *out, struct watch_anchor anchor)
{
    buf_u64(out, anchor.version);
    buf_u32(out, anchor.id);
}

void watch_encode(const struct watch_request *m, struct buf *out)
{
    uint8_t *at = buf_grow(out, WATCH_HEADER_BYTES);

    at[0] = (uint8_t)m->flags;
    at[1] = (uint8_t)m->kind;
    put_u16(at + 2, (uint16_t)(m->progress_ms / 10));
    put_u32(at + 4, m->group);
    put_u64(at + 8, m->after);
    put_u32(at + 16, (uint32_t)m->begin.size);
    put_u32(at + 20, (uint32_t)m->end.size);
    buf_append(out, m->begin.data, m->begin.size);
    buf_append(out, m->end.data, m->end.size);
    if (m->flags & WATCH_FOLLOWS)
        buf_u32(out, m->slot);
    if (m->flags & WATCH_ANCHORED)
        put_anchor(out, m->anchor);
    if (m->flags >> 8)
        buf_u8(out, (uint8_t)(m->flags >> 8));
}

static enum status check(const struct watch_request *m)
{
    if (m->flags & ~(unsigned)WATCH_FLAGS_ALL || !m->group ||
        m->progress_ms < WATCH_PROGRESS_MIN_MS ||
        m->progress_ms > WATCH_PROGRESS_MAX_MS || m->slot > WATCH_ANY_SLOT)
        return STATUS_INVALID;
    if (m->flags & WATCH_OWNER && m->slot == WATCH_ANY_SLOT)
        return STATUS_INVALID;
    if (m->flags & WATCH_KEYS_ONLY &&
        m->flags & (WATCH_PREVIOUS | WATCH_DOCUMENTS))
        return STATUS_INVALID;
    switch (m->kind) {
    case WATCH_KEY:
        if (m->end.size)
            return STATUS_INVALID;
        if (!m->begin.size)
            return STATUS_KEY_EMPTY;
        return m->begin.size > KEY_BYTES_MAX ? STATUS_KEY_TOO_LARGE
                                             : STATUS_OK;
    case WATCH_PREFIX:
        if (m->end.size)
            return STATUS_INVALID;
        return m->begin.size > KEY_BYTES_MAX ? STATUS_KEY_TOO_LARGE
                                             : STATUS_OK;
    case WATCH_RANGE:
        return m->begin.size > KEY_BYTES_MAX + 1u ||
                       m->end.size > KEY_BYTES_MAX + 1u
                   ? STATUS_KEY_TOO_LARGE
                   : STATUS_OK;
    default:
        return STATUS_INVALID;
    }
}

enum status watch_decode(struct slice bytes, struct watch_request *out)
{
    struct reader r = reader_of(bytes);
    uint32_t begin_size, end_size;

    *out = (struct watch_request){.flags = reader_u8(&r)};
    out->kind = (enum watch_kind)reader_u8(&r);
    out->progress_ms = reader_u16(&r) * 10u;
    out->group = reader_u32(&r);
    out->after = reader_u64(&r);
    begin_size = reader_u32(&r);
    end_size = reader_u32(&r);
    out->begin = reader_bytes(&r, begin_size);
    out->end = reader_bytes(&r, end_size);
    out->slot = out->flags & WATCH_FOLLOWS ? reader_u32(&r) : WATCH_ANY_SLOT;
    if (out->flags & WATCH_ANCHORED) {
        out->anchor.version = reader_u64(&r);
        out->anchor.id = reader_u32(&r);
    }
    if (reader_left(&r) && *r.at)
        out->flags |= (unsigned)reader_u8(&r) << 8;
    if (r.failed || reader_left(&r))
        return STATUS_BAD_MESSAGE;
    if (!out->progress_ms)
        out->progress_ms = WATCH_PROGRESS_DEFAULT_MS;
    return check(out);
}

/* ---- parts ---- */

void watch_event_encode(const struct watch_event *e, struct buf *out)
{
    uint8_t *at = buf_grow(out, WATCH_EVENT_BYTES);

    at[0] = (uint8_t)e->kind;
    at[1] = (uint8_t)e->flags;
    put_u16(at + 2, (uint16_t)e->key.size);
    put_u32(at + 4, (uint32_t)e->value.size);
    put_u32(at + 8, (uint32_t)e->previous.size);
    at[12] = e->key_event;
    at[13] = e->then;
    at[14] = e->type;
    at[15] = e->notes;
    put_u64(at + 16, e->version);
    buf_append(out, e->key.data, e->key.size);
    buf_append(out, e->value.data, e->value.size);
    buf_append(out, e->previous.data, e->previous.size);
}

void watch_event_limit(struct watch_event *e, unsigned content)
{
    if (!(content & CONTENT_DOCUMENTS)) {
        e->notes &= (uint8_t)~WATCH_LISTED;
        if (e->type == LAYOUT_TYPE_JSON)
            e->value = slice_of(NULL, 0);
        if (e->notes & WATCH_HAD_DOCUMENT) {
            e->flags = WATCH_HAD_LARGE;
            e->previous = slice_of(NULL, 0);
        }
    }
    if (!(content & CONTENT_PREVIOUS)) {
        e->notes &= (uint8_t)~WATCH_HAD_DOCUMENT;
        e->flags = 0;
        e->previous = slice_of(NULL, 0);
    }
}

void watch_mark_encode(const struct watch_mark *m, struct buf *value)
{
    buf_u64(value, m->last);
    buf_u64(value, m->first);
    buf_u32(value, m->other);
    buf_u32(value, m->left);
}

enum status watch_mark_decode(const struct watch_event *e,
                              struct watch_mark *out)
{
    struct reader r = reader_of(e->value);

    *out = (struct watch_mark){.kind = e->kind, .at = e->version};
    out->last = reader_u64(&r);
    out->first = reader_u64(&r);
    out->other = reader_u32(&r);
    out->left = reader_u32(&r);
    return !watch_is_mark(e->kind) || r.failed || reader_left(&r)
               ? STATUS_BAD_MESSAGE
               : STATUS_OK;
}

uint32_t watch_owned(const uint8_t slots[SLOT_COUNT / 8])
{
    uint64_t sum = 0;

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slots[s / 8] >> (s % 8) & 1)
            sum ^= scan_ownership_of((uint16_t)s);
    return (uint32_t)sum;
}

uint32_t watch_owned_all(void)
{
    return (uint32_t)scan_ownership_all();
}

size_t watch_part_begin(struct buf *out)
{
    size_t begun = out->size;

    buf_grow(out, WATCH_PART_HEADER_BYTES);
    return begun;
}

void watch_part_end(struct buf *out, size_t begun, uint64_t through,
                    uint64_t clock_ms, uint32_t events)
{
    uint8_t *at = out->data + begun;

    assert(out->size >= begun + WATCH_PART_HEADER_BYTES);
    put_u64(at, through);
    put_u64(at + 8, clock_ms);
    put_u32(at + 16, events);
    put_u32(at + 20, 0);
}

void watch_part_owned(struct buf *out, size_t begun, uint32_t owned)
{
    put_u32(out->data + begun + 20, owned);
}

void watch_part_anchor(struct buf *part, struct watch_anchor anchor)
{
    put_u32(part->data + 16, get_u32(part->data + 16) | HAS_ANCHOR);
    put_anchor(part, anchor);
}

enum status watch_part_decode(struct slice bytes, struct watch_part *out)
{
    out->rows = reader_of(bytes);
    out->through = reader_u64(&out->rows);
    out->clock_ms = reader_u64(&out->rows);
    out->events = reader_u32(&out->rows);
    out->owned = reader_u32(&out->rows);
    out->anchor = (struct watch_anchor){0};
    if (out->events & HAS_ANCHOR) {
        if (reader_left(&out->rows) < WATCH_ANCHOR_BYTES)
            return STATUS_BAD_MESSAGE;
        out->events &= ~HAS_ANCHOR;
        out->rows.end -= WATCH_ANCHOR_BYTES;
        out->anchor.version = get_u64(out->rows.end);
        out->anchor.id = get_u32(out->rows.end + 8);
    }
    return out->rows.failed ? STATUS_BAD_MESSAGE : STATUS_OK;
}

bool watch_part_event(struct watch_part *p, struct watch_event *out)
{
    struct reader *r = &p->rows;
    uint16_t key_size;
    uint32_t value_size, previous_size;

    if (!reader_left(r))
        return false;
    out->kind = (enum change_kind)reader_u8(r);
    out->flags = reader_u8(r);
    key_size = reader_u16(r);
    value_size = reader_u32(r);
    previous_size = reader_u32(r);
    out->key_event = reader_u8(r);
    out->then = reader_u8(r);
    out->type = reader_u8(r);
    out->notes = reader_u8(r);
    out->version = reader_u64(r);
    out->key = reader_bytes(r, key_size);
    out->value = reader_bytes(r, value_size);
    out->previous = reader_bytes(r, previous_size);
    if (out->kind < CHANGE_PUT || out->kind > CHANGE_STEP ||
        !key_size != (watch_is_mark(out->kind) || out->kind >= CHANGE_END))
        r->failed = true;
    return !r->failed;
}
