/* dump.c - DUMP: a key's value in the format of Redis (proto/rdb/). */
#include "node/machine/calls/functions.h"
#include "node/machine/calls/size_error.h"
#include "node/machine/types/bloom/bloom_value.h"
#include "node/machine/types/hash_fields.h"
#include "node/machine/types/json/json_value.h"
#include "node/machine/types/stream/stream.h"
#include "proto/rdb/rdb_writer.h"

struct dumping {
    struct call *c;
    struct rdb_writer writer;
};

static size_t reply_max(const struct call *c)
{
    return CALL_ANSWER_MAX + value_limit_room(c->host->limit.peak_steps);
}

static void too_large(struct call *c)
{
    call_error(c, "ERR not executed: %s" CALL_DUMP_LIMIT,
               size_error_advises(c) ? VALUE_LIMIT_UNLESS : "");
}

static bool add(struct dumping *d, const struct rdb_item *item)
{
    if (!call_over(d->c))
        rdb_writer_add(&d->writer, item);
    /* Give up early only at twice the reply limit, because `bytes` is an
     * estimate. */
    if (d->writer.bytes > 2 * reply_max(d->c))
        too_large(d->c);
    return !call_aborted(d->c);
}

static bool add_element(void *arg, const struct element *e)
{
    return add(arg, &(struct rdb_item){.name = e->name, .value = e->value,
                                       .score = e->score, .time = e->deadline});
}

static void add_consumers(struct dumping *d, struct stream_state *s,
                          struct slice group)
{
    struct stream_cursor consumers = stream_consumers(s, group, slice_str(""));
    struct stream_consumer x;
    struct stream_pending p;

    while (!call_aborted(d->c) && stream_next_consumer(&consumers, &x)) {
        struct stream_cursor pending =
            stream_pendings(s, group, &x.name, 0, STREAM_ID_MAX);

        add(d, &(struct rdb_item){.kind = RDB_ITEM_CONSUMER, .name = x.name,
                                  .time = (uint64_t)x.seen,
                                  .active_time = (uint64_t)x.active});
        while (!call_aborted(d->c) && stream_next_pending(&pending, &p))
            add(d, &(struct rdb_item){.kind = RDB_ITEM_PENDING, .id = p.id,
                                      .time = (uint64_t)p.time,
                                      .count = p.deliveries});
    }
}

static void add_stream(struct dumping *d)
{
    struct stream_state s;
    struct stream_cursor rows;
    struct stream_entry e;
    struct stream_group g;

    if (!stream_open(d->c, d->c->words[1], &s))
        return;
    rows = stream_entries(&s, 0, STREAM_ID_MAX);
    while (!call_aborted(d->c) && stream_next_entry(&rows, &e))
        add(d, &(struct rdb_item){.id = e.id, .value = e.fields});
    add(d, &(struct rdb_item){.kind = RDB_ITEM_STREAM, .id = s.last,
                              .max_deleted = s.deleted, .count = s.added});
    rows = stream_groups(&s, slice_str(""));
    while (!call_aborted(d->c) && stream_next_group(&rows, &g)) {
        add(d, &(struct rdb_item){.kind = RDB_ITEM_GROUP, .name = g.name,
                                  .id = g.last, .count = (uint64_t)g.read});
        add_consumers(d, &s, g.name);
    }
}

static void add_document(struct dumping *d)
{
    struct json_value v;

    if (json_value_open(d->c, d->c->words[1], &v) && json_value_read(d->c, &v))
        add(d, &(struct rdb_item){.value = v.text});
}

static void add_filter(struct dumping *d)
{
    struct buf bytes = {0};
    struct bloom_value v;

    if (!bloom_value_open(d->c, d->c->words[1], &v))
        return;
    if (v.size > reply_max(d->c)) {
        too_large(d->c);
        return;
    }
    bloom_value_read(&v, 0, v.size, buf_grow(&bytes, v.size));
    add(d, &(struct rdb_item){.value = buf_slice(&bytes)});
    buf_clear(&bytes);
    bloom_encode(&v.b, &bytes);
    add(d, &(struct rdb_item){.kind = RDB_ITEM_FILTER,
                              .value = buf_slice(&bytes)});
    buf_release(&bytes);
}

static void add_value(struct dumping *d, const struct held *h)
{
    enum rdb_type type = 0;
    struct collection *k;

    while (type < RDB_OTHER && rdb_layout_types[type] != h->type)
        type++;
    if (type == RDB_OTHER) {
        call_stop(d->c, STATUS_CORRUPT);
        return;
    }
    rdb_writer_start(&d->writer, type);
    if (h->type == LAYOUT_TYPE_BYTES)
        add(d, &(struct rdb_item){.value = h->body});
    else if (h->type == LAYOUT_TYPE_STREAM)
        add_stream(d);
    else if (h->type == LAYOUT_TYPE_JSON)
        add_document(d);
    else if (h->type == LAYOUT_TYPE_BLOOM)
        add_filter(d);
    else if ((k = collection_open(d->c, d->c->words[1], h->type)))
        hash_fields_walk(d->c, k, add_element, d); /* works for any type */
}

void call_key_dump(struct call *c)
{
    struct dumping d = {.c = c};
    struct buf payload = {0};
    struct held h;

    if (call_read(c, c->words[1], HELD_WHOLE, &h))
        add_value(&d, &h);
    if (d.writer.items && !call_over(c))
        rdb_writer_finish(&d.writer, &payload);
    if (payload.size + 5 > reply_max(c))
        too_large(c);
    else if (payload.size)
        answer_bytes(c->out, buf_slice(&payload));
    else
        answer_null(c->out);
    buf_release(&payload);
    rdb_writer_release(&d.writer);
}
