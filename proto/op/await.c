/* await.c - see await.h. */
#include "proto/op/await.h"

#include "proto/op/key_filter.h"

struct operation await_encode(const struct await *a, uint8_t room[AWAIT_BYTES])
{
    room[0] = (uint8_t)a->kind;
    room[1] = a->type;
    put_u16(room + 2, 0);
    put_u32(room + 4, a->takes);
    put_u32(room + 8, a->group);
    if (a->kind == AWAIT_GROUP)
        put_u64(room + 4, a->consumer_group);
    put_u64(room + 12, a->since);
    put_u64(room + 20, a->after);
    return (struct operation){.op = OP_AWAIT, .argument = a->id, .key = a->key,
                              .value = slice_of(room, AWAIT_BYTES)};
}

void await_append_key(struct buf *value, struct slice key)
{
    buf_u16(value, (uint16_t)key.size);
    buf_append(value, key.data, key.size);
}

struct slice await_next_key(struct reader *more_keys)
{
    struct slice key = reader_bytes(more_keys, reader_u16(more_keys));

    return more_keys->failed ? slice_str("") : key;
}

static bool more_keys_are_valid(const struct await *a)
{
    struct reader r = reader_of(a->more_keys);

    for (unsigned n = 1; reader_left(&r); n++)
        if (a->kind == AWAIT_KEY_EVENTS || a->kind == AWAIT_OVER ||
            a->kind == AWAIT_LOCK || n == AWAIT_KEYS_MAX ||
            !await_next_key(&r).size)
            return false;
    return true;
}

enum status await_decode(const struct operation *o, struct await *out)
{
    const uint8_t *at = o->value.data;
    bool of_group;

    if (o->flags || o->value.size < AWAIT_BYTES || get_u16(at + 2) ||
        at[0] < AWAIT_ELEMENTS || at[0] > AWAIT_LOCK)
        return STATUS_BAD_MESSAGE;
    *out = (struct await){.kind = (enum await_kind)at[0], .id = o->argument,
                          .key = o->key, .type = at[1],
                          .takes = get_u32(at + 4), .group = get_u32(at + 8),
                          .since = get_u64(at + 12), .after = get_u64(at + 20)};
    if (out->kind == AWAIT_GROUP) {
        out->consumer_group = get_u64(at + 4);
        out->takes = out->group = 0;
    }
    out->more_keys = slice_of(at + AWAIT_BYTES, o->value.size - AWAIT_BYTES);
    if (await_is_filtered(out)) {
        out->filter = out->more_keys;
        out->more_keys.size = 0;
    }
    of_group = out->kind == AWAIT_KEY_EVENTS;
    if (of_group != (out->group != 0) || of_group != !o->key.size ||
        (out->kind == AWAIT_ELEMENTS && !(out->takes && out->type)) ||
        (out->kind == AWAIT_LOCK && out->takes) ||
        !more_keys_are_valid(out) || !key_filter_is_valid(out->filter))
        return STATUS_BAD_MESSAGE;
    return STATUS_OK;
}

void key_events_header(uint8_t *at, const struct key_events *d)
{
    put_u32(at, d->missing);
    put_u32(at + 4, d->former);
    put_u64(at + 8, d->until);
}

void key_events_append(struct buf *out, const struct key_event_row *row)
{
    buf_u32(out, row->keyspace);
    buf_u8(out, (uint8_t)row->key_event);
    buf_u8(out, row->version != 0);
    buf_u16(out, (uint16_t)row->key.size);
    buf_append(out, row->key.data, row->key.size);
    if (row->version)
        buf_u64(out, row->version);
}

bool key_events_next(struct key_events *d, struct key_event_row *out)
{
    struct reader *r = &d->rows;
    uint8_t has_version;

    if (r->failed || !reader_left(r))
        return false;
    out->keyspace = reader_u32(r);
    out->key_event = (enum key_event)reader_u8(r);
    has_version = reader_u8(r);
    out->key = reader_bytes(r, reader_u16(r));
    out->version = has_version ? reader_u64(r) : 0;
    if (has_version != (out->version != 0))
        r->failed = true;
    return !r->failed;
}

enum status key_events_decode(struct slice value, struct key_events *out)
{
    struct key_event_row row;
    struct key_events all;

    if (value.size < KEY_EVENTS_HEADER_BYTES || get_u32(value.data) > 1)
        return STATUS_BAD_MESSAGE;
    *out = (struct key_events){
        .missing = value.data[0],
        .former = get_u32(value.data + 4),
        .until = get_u64(value.data + 8),
        .rows = reader_of(slice_of(value.data + KEY_EVENTS_HEADER_BYTES,
                                   value.size - KEY_EVENTS_HEADER_BYTES))};
    all = *out;
    while (key_events_next(&all, &row))
        continue;
    return all.rows.failed ? STATUS_BAD_MESSAGE : STATUS_OK;
}
