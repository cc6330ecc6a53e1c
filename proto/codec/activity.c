/* activity.c - see activity.h.
 *
 * The slow log stores its entries encoded, and a reply embeds them as they are.
 * So these messages use wire.h, not the generated code. */
#include "proto/codec/activity.h"

#include <stddef.h>
#include <stdlib.h>

#include "proto/codec/codec_parts.h"
#include "proto/codec/top.h"

/* ---- fields that are a uint64_t or a slice of a struct ---- */

struct field {
    uint32_t number;
    enum wire_type type;
    size_t offset;
};

#define NUMBER(number, of, member) {number, WIRE_VARINT, offsetof(of, member)}
#define TEXT(number, of, member) {number, WIRE_BYTES, offsetof(of, member)}

static void put_number(struct buf *out, uint32_t field, uint64_t v)
{
    encode_end(out,
               wire_put_number(buf_reserve(out, WIRE_FIELD_MAX), field, v));
}

static void put_bytes(struct buf *out, uint32_t field, struct slice s)
{
    encode_end(out, wire_put_bytes(buf_reserve(out, WIRE_FIELD_MAX + s.size),
                                   field, s));
}

/* Encodes the listed fields of `m`, except for zeros and empty strings. */
static void put_fields(struct buf *out, const struct field *fields, size_t n,
                       const void *m)
{
    for (const struct field *f = fields; f < fields + n; f++) {
        const void *member = (const char *)m + f->offset;
        const struct slice *text = member;
        const uint64_t *number = member;
        if (f->type == WIRE_BYTES && text->size)
            put_bytes(out, f->number, *text);
        else if (f->type == WIRE_VARINT && *number)
            put_number(out, f->number, *number);
    }
}

static void take_field(struct reader *r, const struct wire_field *got,
                       const struct field *fields, size_t n, void *m)
{
    for (const struct field *f = fields; f < fields + n; f++) {
        void *member = (char *)m + f->offset;
        if (f->number == got->number && f->type == WIRE_BYTES)
            wire_take_bytes(r, got, member);
        else if (f->number == got->number)
            wire_take_u64(r, got, member);
    }
}

static enum status status_of(const struct reader *r)
{
    return r->failed ? STATUS_BAD_MESSAGE : STATUS_OK;
}

/* ---- SlowRequest ---- */

enum { SLOW_SLOT = 16, SLOW_ARGUMENTS = 17 };

static const struct field slow_fields[] = {
    NUMBER(1, struct slow_request, id),
    NUMBER(2, struct slow_request, ended_ms),
    NUMBER(3, struct slow_request, duration_us),
    TEXT(4, struct slow_request, protocol),
    TEXT(5, struct slow_request, command),
    TEXT(6, struct slow_request, keyspace),
    TEXT(7, struct slow_request, user),
    TEXT(8, struct slow_request, address),
    TEXT(9, struct slow_request, client_name),
    TEXT(10, struct slow_request, error),
    TEXT(11, struct slow_request, retried),
    NUMBER(12, struct slow_request, request_bytes),
    NUMBER(13, struct slow_request, reply_bytes),
    NUMBER(14, struct slow_request, sync_us),
};

void slow_request_encode(const struct slow_request *m, struct buf *out)
{
    put_fields(out, slow_fields, ARRAY_LEN(slow_fields), m);
    if (m->has_slot)
        put_number(out, SLOW_SLOT, m->slot);
    for (unsigned i = 0; i < m->n_arguments; i++)
        put_bytes(out, SLOW_ARGUMENTS, m->arguments[i]);
}

enum status slow_request_decode(struct slice bytes, struct slow_request *m)
{
    struct reader r = reader_of(bytes);
    struct wire_field f;

    *m = (struct slow_request){0};
    while (wire_next(&r, &f)) {
        take_field(&r, &f, slow_fields, ARRAY_LEN(slow_fields), m);
        m->has_slot |= f.number == SLOW_SLOT;
        if (f.number == SLOW_SLOT)
            wire_take_u64(&r, &f, &m->slot);
        if (f.number == SLOW_ARGUMENTS && m->n_arguments < SLOW_ARGUMENTS_MAX)
            wire_take_bytes(&r, &f, &m->arguments[m->n_arguments++]);
    }
    return status_of(&r);
}

/* ---- TopReport ---- */

static const struct field top_fields[] = {
    NUMBER(1, struct top_row, kind),
    TEXT(2, struct top_row, name),
    TEXT(3, struct top_row, keyspace),
    NUMBER(4, struct top_row, keyspace_id),
    TEXT(5, struct top_row, user),
    NUMBER(6, struct top_row, size),
    NUMBER(7, struct top_row, checksum),
    NUMBER(8, struct top_row, slot),
    NUMBER(9, struct top_row, group),
    NUMBER(10, struct top_row, requests),
    NUMBER(11, struct top_row, bytes_in),
    NUMBER(12, struct top_row, bytes_out),
    NUMBER(13, struct top_row, delayed),
    NUMBER(14, struct top_row, delay_ms),
};

void top_encode(const struct top_report *t, struct buf *out)
{
    struct buf row = {0};

    for (unsigned i = 0; i < t->n; i++) {
        buf_clear(&row);
        put_fields(&row, top_fields, ARRAY_LEN(top_fields), &t->rows[i]);
        put_bytes(out, 1, buf_slice(&row));
    }
    buf_release(&row);
}

/* Returns false if `bytes` is malformed. */
static bool take_top_row(struct slice bytes, struct top_report *t)
{
    const struct slice none = slice_str("");
    struct top_row row = {.name = none, .keyspace = none, .user = none};
    struct reader r = reader_of(bytes);
    struct wire_field f;

    while (wire_next(&r, &f))
        take_field(&r, &f, top_fields, ARRAY_LEN(top_fields), &row);
    if (row.kind < TOP_KINDS)
        top_add(t, &row);
    return !r.failed;
}

enum status top_decode(struct slice bytes, struct top_report *t)
{
    struct reader r = reader_of(bytes);
    unsigned before = t->n;
    struct wire_field f;

    while (wire_next(&r, &f))
        if (f.number == 1 && wire_is(&r, &f, WIRE_BYTES))
            r.failed = !take_top_row(f.bytes, t);
    if (r.failed)
        t->n = before;
    return status_of(&r);
}

/* ---- ActivityRequest ---- */

void activity_request_encode(struct activity_request m, struct buf *out)
{
    put_number(out, 1, m.slow_max);
    if (m.top)
        put_number(out, 2, 1);
}

enum status activity_request_decode(struct slice bytes,
                                    struct activity_request *m)
{
    struct reader r = reader_of(bytes);
    struct wire_field f;
    uint64_t top = 0;

    m->slow_max = 0;
    while (wire_next(&r, &f))
        if (f.number == 1)
            wire_take_u32(&r, &f, &m->slow_max);
        else if (f.number == 2)
            wire_take_u64(&r, &f, &top);
    m->top = top;
    return status_of(&r);
}

/* ---- ActivityReply ---- */

enum {
    STATUS = 1, DURATIONS = 12, SYNCS = 13, KEYSPACES = 14, SLOW = 15,
    READS = 16, WRITES = 17, TOP = 30,
};

static const struct field activity_fields[] = {
    NUMBER(2, struct activity, node),
    NUMBER(3, struct activity, map_epoch),
    NUMBER(4, struct activity, uptime_us),
    NUMBER(5, struct activity, cpu_us),
    NUMBER(6, struct activity, resident_bytes),
    NUMBER(7, struct activity, leaders),
    NUMBER(8, struct activity, connections),
    NUMBER(9, struct activity, requests),
    NUMBER(10, struct activity, errors),
    NUMBER(11, struct activity, slow_requests),
    NUMBER(18, struct activity, disk_free_bytes),
    NUMBER(19, struct activity, certificate_expires_ms),
    NUMBER(20, struct activity, wall_ms),
    NUMBER(21, struct activity, transactions),
    NUMBER(22, struct activity, accepts_plain),
    TEXT(23, struct activity, waivers),
    TEXT(24, struct activity, unsafe_filesystem),
    NUMBER(31, struct activity, read_queue.waiting),
    NUMBER(32, struct activity, read_queue.longest_ms),
    NUMBER(33, struct activity, write_queue.waiting),
    NUMBER(34, struct activity, write_queue.longest_ms),
    NUMBER(35, struct activity, script_queue.waiting),
    NUMBER(36, struct activity, script_queue.longest_ms),
}, keyspace_fields[] = {
    TEXT(1, struct keyspace_requests, name),
    NUMBER(2, struct keyspace_requests, requests),
};

/* Returns `array`, which has `n` items, with room for one more. The capacity
 * doubles whenever `n` is a power of two. */
static void *with_room(void *array, unsigned n, size_t size)
{
    return n & (n - 1) ? array : xrealloc(array, (n ? 2ul * n : 1) * size);
}

void activity_add_keyspace(struct activity *m, struct keyspace_requests k)
{
    m->keyspaces = with_room(m->keyspaces, m->n_keyspaces, sizeof k);
    m->keyspaces[m->n_keyspaces++] = k;
}

void activity_add_slow(struct activity *m, struct slice encoded)
{
    m->slow = with_room(m->slow, m->n_slow, sizeof encoded);
    m->slow[m->n_slow++] = encoded;
}

void activity_release(struct activity *m)
{
    free(m->keyspaces);
    free(m->slow);
    *m = (struct activity){0};
}

static void put_buckets(struct buf *out, uint32_t field,
                        const struct latency_buckets *d)
{
    for (unsigned i = 0; i <= LATENCY_BUCKETS_ENDS; i++)
        put_number(out, field, d->buckets[i]);
}

void activity_encode(const struct activity *m, struct buf *out)
{
    struct buf row = {0};

    put_number(out, STATUS, STATUS_OK);
    put_fields(out, activity_fields, ARRAY_LEN(activity_fields), m);
    put_buckets(out, DURATIONS, &m->durations);
    put_buckets(out, SYNCS, &m->syncs);
    put_buckets(out, READS, &m->reads);
    put_buckets(out, WRITES, &m->writes);
    for (unsigned i = 0; i < m->n_keyspaces; i++) {
        buf_clear(&row);
        put_fields(&row, keyspace_fields, ARRAY_LEN(keyspace_fields),
                   &m->keyspaces[i]);
        put_bytes(out, KEYSPACES, buf_slice(&row));
    }
    for (unsigned i = 0; i < m->n_slow; i++)
        put_bytes(out, SLOW, m->slow[i]);
    if (m->has_top)
        put_bytes(out, TOP, m->top);
    buf_release(&row);
}

void top_copy_reply(struct slice reply, const struct holder *viewer,
                    struct buf *out)
{
    struct reader r = reader_of(reply);
    struct wire_field f;

    for (const uint8_t *at = r.at; wire_next(&r, &f); at = r.at) {
        struct top_report t = {0};
        struct buf hidden = {0};
        if (f.number != TOP) {
            buf_append(out, at, (size_t)(r.at - at));
        } else if (wire_is(&r, &f, WIRE_BYTES) &&
                   top_decode(f.bytes, &t) == STATUS_OK) {
            top_hide(&t, viewer);
            top_encode(&t, &hidden);
            put_bytes(out, TOP, buf_slice(&hidden));
        }
        buf_release(&hidden);
        top_release(&t);
    }
}

/* Returns false if `bytes` is malformed. */
static bool take_top(struct slice bytes, struct activity *m)
{
    struct top_report t = {0};

    m->top = bytes;
    m->has_top = top_decode(bytes, &t) == STATUS_OK;
    top_release(&t);
    return m->has_top;
}

/* Returns false if `bytes` is malformed. */
static bool take_keyspace(struct slice bytes, struct activity *m)
{
    struct keyspace_requests k = {.name = slice_str("")};
    struct reader r = reader_of(bytes);
    struct wire_field f;

    while (wire_next(&r, &f))
        take_field(&r, &f, keyspace_fields, ARRAY_LEN(keyspace_fields), &k);
    activity_add_keyspace(m, k);
    return !r.failed;
}

enum status activity_decode(struct slice bytes, struct activity *m)
{
    struct reader r = reader_of(bytes);
    unsigned durations = 0, syncs = 0, reads = 0, writes = 0;
    uint64_t status = STATUS_BAD_MESSAGE;
    struct wire_field f;

    *m = (struct activity){0};
    while (wire_next(&r, &f)) {
        if (f.number == STATUS)
            wire_take_u64(&r, &f, &status);
        else if (f.number == DURATIONS && durations <= LATENCY_BUCKETS_ENDS)
            wire_take_u64(&r, &f, &m->durations.buckets[durations++]);
        else if (f.number == SYNCS && syncs <= LATENCY_BUCKETS_ENDS)
            wire_take_u64(&r, &f, &m->syncs.buckets[syncs++]);
        else if (f.number == READS && reads <= LATENCY_BUCKETS_ENDS)
            wire_take_u64(&r, &f, &m->reads.buckets[reads++]);
        else if (f.number == WRITES && writes <= LATENCY_BUCKETS_ENDS)
            wire_take_u64(&r, &f, &m->writes.buckets[writes++]);
        else if (f.number == KEYSPACES && wire_is(&r, &f, WIRE_BYTES))
            r.failed = !take_keyspace(f.bytes, m);
        else if (f.number == SLOW && wire_is(&r, &f, WIRE_BYTES))
            activity_add_slow(m, f.bytes);
        else if (f.number == TOP && wire_is(&r, &f, WIRE_BYTES))
            r.failed = !take_top(f.bytes, m);
        else
            take_field(&r, &f, activity_fields, ARRAY_LEN(activity_fields), m);
    }
    return status == STATUS_OK ? status_of(&r) : STATUS_BAD_MESSAGE;
}
