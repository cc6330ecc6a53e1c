/* rdb_writer.c - see rdb_writer.h. */
#include "proto/rdb/rdb_writer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/rdb/rdb_module.h"
#include "proto/rdb/rdb_pack.h"

enum { NODE_ENTRIES = 100, NODE_BYTES = 4096 }; /* Redis' defaults */

/* A GROUP, CONSUMER or PENDING item. Its name is in the writer's `names`. */
struct kept {
    enum rdb_item_kind kind;
    size_t name_at, name_size;
    rdb_id id;
    uint64_t time, active_time, count;
};

void rdb_writer_start(struct rdb_writer *w, enum rdb_type type)
{
    w->type = type;
    w->items = w->bytes = w->nodes = w->node.entries = 0;
    w->has_deadlines = false;
    w->earliest = RDB_FIELD_DEADLINE_MAX;
    w->entries = (struct rdb_entries){0};
    w->stream = (struct rdb_item){0};
    buf_clear(&w->body);
    buf_clear(&w->groups);
    buf_clear(&w->names);
}

void rdb_writer_release(struct rdb_writer *w)
{
    buf_release(&w->body);
    buf_release(&w->node.items);
    buf_release(&w->node.names);
    buf_release(&w->groups);
    buf_release(&w->names);
}

static struct slice next_text(struct reader *r)
{
    return reader_bytes(r, reader_u32(r));
}

size_t rdb_item_bytes_max(enum rdb_type type, const struct rdb_item *item)
{
    size_t bytes = item->name.size + item->value.size + 128;
    struct reader r = reader_of(item->value);

    /* Add 6 bytes for each long string of a stream entry: its overhead is up to
     * 10 bytes in a listpack, but only 4 in `value`. */
    while (type == RDB_STREAM && reader_left(&r) && !r.failed)
        bytes += next_text(&r).size < 4096 ? 0 : 6;
    return bytes;
}

/* ---- the entries of streams ---- */

void rdb_write_raw_id(struct buf *out, rdb_id id)
{
    put_be64(buf_grow(out, 8), (uint64_t)(id >> 64));
    put_be64(buf_grow(out, 8), (uint64_t)id);
}

void rdb_write_id(struct buf *out, rdb_id id)
{
    rdb_write_length(out, (uint64_t)(id >> 64));
    rdb_write_length(out, (uint64_t)id);
}

static void add_text(const struct rdb_writer *w, struct buf *items,
                     struct slice text)
{
    const size_t digits = text.size == 16378 ? 2 : text.size == 2097146 ? 3 : 0;

    rdb_listpack_add_text(items, text);
    if (digits && w->short_trailers) { /* 00 ff ff becomes 7f ff */
        items->size--;
        items->data[items->size - digits] = 0x7f;
    }
}

/* Appends the entry's field names as listpack items; returns their number. */
static uint64_t add_names(const struct rdb_writer *w, struct buf *items,
                          struct slice entry)
{
    uint64_t n = 0;

    for (struct reader r = reader_of(entry); reader_left(&r) && !r.failed;
         n++) {
        add_text(w, items, next_text(&r));
        next_text(&r);
    }
    return n;
}

void rdb_writer_end_node(struct rdb_writer *w)
{
    if (!w->node.entries)
        return;
    /* Patch the entry count. */
    w->node.items.data[0] = (uint8_t)w->node.entries;
    rdb_write_length(&w->body, sizeof(rdb_id));
    rdb_write_raw_id(&w->body, w->node.base);
    rdb_listpack_finish(buf_slice(&w->node.items), w->node.n_items, &w->body);
    w->node.entries = 0;
    w->nodes++;
}

static void node_open(struct rdb_writer *w, const struct rdb_item *first)
{
    struct buf *items = &w->node.items;
    uint64_t n;

    buf_clear(items);
    buf_clear(&w->node.names);
    n = add_names(w, &w->node.names, first->value);
    rdb_listpack_add_integer(items, 0); /* entry count; set at the end */
    rdb_listpack_add_integer(items, 0); /* deleted entries */
    rdb_listpack_add_integer(items, (int64_t)n);
    buf_append(items, w->node.names.data, w->node.names.size);
    rdb_listpack_add_integer(items, 0);
    w->node.n_items = n + 4;
    w->node.base = first->id;
}

static void add_entry(struct rdb_writer *w, const struct rdb_item *entry)
{
    struct buf *items = &w->node.items;
    uint64_t n, n_items;
    size_t start;
    bool same;

    if (w->node.entries == NODE_ENTRIES ||
        items->size + entry->value.size > NODE_BYTES)
        rdb_writer_end_node(w);
    if (!w->node.entries++)
        node_open(w, entry);
    start = items->size;
    n = add_names(w, items, entry->value);
    same = slice_equal(slice_of(items->data + start, items->size - start),
                       buf_slice(&w->node.names));
    items->size = start;
    rdb_listpack_add_integer(items, same ? RDB_ENTRY_SAME_FIELDS : 0);
    rdb_listpack_add_integer(
        items, (int64_t)((entry->id >> 64) - (w->node.base >> 64)));
    rdb_listpack_add_integer(items, (int64_t)(entry->id - w->node.base));
    if (!same)
        rdb_listpack_add_integer(items, (int64_t)n);
    for (struct reader r = reader_of(entry->value);
         reader_left(&r) && !r.failed;) {
        struct slice name = next_text(&r);

        if (!same)
            add_text(w, items, name);
        add_text(w, items, next_text(&r));
    }
    n_items = same ? 3 + n : 4 + 2 * n;
    rdb_listpack_add_integer(items, (int64_t)n_items);
    w->node.n_items += n_items + 1;
    if (!w->entries.count++)
        w->entries.first = entry->id;
    /* Derive the stream's metadata from its entries until the STREAM item
     * arrives. */
    w->stream.id = entry->id;
    w->stream.count++;
}

void rdb_writer_counters(const struct rdb_writer *w, uint8_t code,
                         struct buf *out)
{
    rdb_write_length(out, w->entries.count);
    rdb_write_id(out, w->stream.id);
    if (code >= RDB_CODE_STREAM_2) {
        rdb_write_id(out, w->entries.first);
        rdb_write_id(out, w->stream.max_deleted);
        rdb_write_length(out, w->stream.count);
    }
}

/* ---- adding ---- */

static void write_score(struct buf *out, double score)
{
    enum { PLUS_INFINITY = 254, MINUS_INFINITY };
    char text[32];

    if (isinf(score)) {
        buf_u8(out, score > 0 ? PLUS_INFINITY : MINUS_INFINITY);
        return;
    }
    snprintf(text, sizeof text, "%.17g", score);
    /* A score is a length byte and the text, which is also how a string this
     * short is encoded. */
    rdb_write_string(out, slice_str(text));
}

static void add_element(struct rdb_writer *w, const struct rdb_item *item)
{
    if (w->type == RDB_HASH) {
        rdb_write_length(&w->body, MIN_OF(item->time, RDB_FIELD_DEADLINE_MAX));
        w->has_deadlines |= item->time != 0;
        if (item->time)
            w->earliest = MIN_OF(w->earliest, item->time);
    }
    if (w->type != RDB_STRING && w->type != RDB_LIST)
        rdb_write_string(&w->body, item->name);
    if (w->type == RDB_ZSET)
        write_score(&w->body, item->score);
    else if (w->type != RDB_SET)
        rdb_write_string(&w->body, item->value);
}

static void keep(struct rdb_writer *w, const struct rdb_item *item)
{
    const struct kept k = {item->kind, w->names.size,     item->name.size,
                           item->id,   item->time,        item->active_time,
                           item->count};

    buf_append(&w->groups, &k, sizeof k);
    buf_append(&w->names, item->name.data, item->name.size);
}

void rdb_writer_add(struct rdb_writer *w, const struct rdb_item *item)
{
    enum { KEPT_BYTES = 41 }; /* minimum size of a pending entry */

    if (item->kind == RDB_ITEM_STREAM)
        w->stream = *item;
    else if (w->type == RDB_JSON || w->type == RDB_BLOOM)
        buf_append(item->kind == RDB_ITEM_FILTER ? &w->names : &w->body,
                   item->value.data, item->value.size);
    else if (item->kind != RDB_ITEM_ELEMENT)
        keep(w, item);
    else if (w->type == RDB_STREAM)
        add_entry(w, item);
    else
        add_element(w, item);
    w->items++;
    w->bytes = w->body.size + (w->node.entries ? w->node.items.size : 0) +
               w->names.size +
               w->groups.size / sizeof(struct kept) * KEPT_BYTES;
}

/* ---- the groups of streams ---- */

static const struct kept *kept_of(const struct rdb_writer *w, size_t *n)
{
    *n = w->groups.size / sizeof(struct kept);
    return (const void *)w->groups.data;
}

/* Counts the items of `kind` that belong to the group or consumer k[0]. */
static size_t count_below(const struct kept *k, size_t n,
                          enum rdb_item_kind kind)
{
    size_t count = 0;

    for (size_t i = 1; i < n && k[i].kind > k[0].kind; i++)
        count += k[i].kind == kind;
    return count;
}

static struct slice name_of(const struct rdb_writer *w, const struct kept *k)
{
    return k->name_size ? slice_of(w->names.data + k->name_at, k->name_size)
                        : slice_str("");
}

static int compare_ids(const void *a, const void *b)
{
    const struct kept *x = a, *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

/* Writes the pending entries of the group k[0], sorted by ID. */
static void write_pending(const struct kept *k, size_t n, struct buf *out)
{
    size_t count = count_below(k, n, RDB_ITEM_PENDING), taken = 0;
    struct kept *sorted = xcalloc(count + 1, sizeof *sorted);

    for (size_t i = 1; taken < count; i++)
        if (k[i].kind == RDB_ITEM_PENDING)
            sorted[taken++] = k[i];
    qsort(sorted, count, sizeof *sorted, compare_ids);
    rdb_write_length(out, count);
    for (size_t i = 0; i < count; i++) {
        rdb_write_raw_id(out, sorted[i].id);
        buf_u64(out, sorted[i].time);
        rdb_write_length(out, sorted[i].count);
    }
    free(sorted);
}

static void write_groups(const struct rdb_writer *w, uint8_t code,
                         struct buf *out)
{
    size_t n, groups = 0;
    const struct kept *k = kept_of(w, &n);

    for (size_t i = 0; i < n; i++)
        groups += k[i].kind == RDB_ITEM_GROUP;
    rdb_write_length(out, groups);
    for (; n; n--, k++) {
        if (k->kind == RDB_ITEM_PENDING) {
            rdb_write_raw_id(out, k->id);
            continue;
        }
        rdb_write_string(out, name_of(w, k));
        if (k->kind == RDB_ITEM_GROUP) {
            rdb_write_id(out, k->id);
            if (code >= RDB_CODE_STREAM_2)
                rdb_write_length(out, k->count);
            write_pending(k, n, out);
            rdb_write_length(out, count_below(k, n, RDB_ITEM_CONSUMER));
        } else {
            buf_u64(out, k->time);
            if (code >= RDB_CODE_STREAM_3)
                buf_u64(out, k->active_time);
            rdb_write_length(out, count_below(k, n, RDB_ITEM_PENDING));
        }
    }
}

static uint8_t stream_code(const struct rdb_writer *w)
{
    bool counters =
        w->stream.max_deleted || w->stream.count != w->entries.count;
    size_t n;

    for (const struct kept *k = kept_of(w, &n); n; n--, k++) {
        if (k->kind == RDB_ITEM_CONSUMER && k->active_time != k->time)
            return RDB_CODE_STREAM_3;
        if (k->kind == RDB_ITEM_GROUP)
            counters |= k->count != rdb_entries_read_estimate(
                                        &w->entries, w->stream.id, k->id);
    }
    return counters ? RDB_CODE_STREAM_2 : RDB_CODE_STREAM;
}

/* Keeps only the last consumer group and consumer, which the next payload must
 * repeat because more of their items may follow. */
static void keep_current(struct rdb_writer *w)
{
    struct rdb_writer next = {0};
    const struct kept *current[2] = {NULL, NULL};
    size_t n;

    for (const struct kept *k = kept_of(w, &n); n; n--, k++) {
        if (k->kind == RDB_ITEM_GROUP)
            current[0] = k;
        if (k->kind != RDB_ITEM_PENDING)
            current[1] = k->kind == RDB_ITEM_CONSUMER ? k : NULL;
    }
    for (size_t i = 0; i < 2 && current[i]; i++) {
        const struct kept *k = current[i];

        keep(&next, &(struct rdb_item){.kind = k->kind, .name = name_of(w, k),
                                       .id = k->id, .time = k->time,
                                       .active_time = k->active_time,
                                       .count = k->count});
    }
    buf_release(&w->groups);
    buf_release(&w->names);
    w->groups = next.groups;
    w->names = next.names;
}

/* ---- finishing; each writer returns the RDB version that it needs ---- */

static unsigned write_stream(struct rdb_writer *w, struct buf *out)
{
    uint8_t code = stream_code(w);

    rdb_writer_end_node(w);
    buf_u8(out, code);
    rdb_write_length(out, w->nodes);
    buf_append(out, w->body.data, w->body.size);
    rdb_writer_counters(w, code, out);
    write_groups(w, code, out);
    keep_current(w);
    return code == RDB_CODE_STREAM     ? RDB_VERSION_REDIS_5
           : code == RDB_CODE_STREAM_2 ? RDB_VERSION_REDIS_7
                                       : RDB_VERSION_REDIS_7_2;
}

static unsigned write_hash(const struct rdb_writer *w, struct buf *out)
{
    struct rdb_in in = rdb_in_of(buf_slice(&w->body));
    struct buf unused = {0}; /* stays empty: these strings are read in place */

    buf_u8(out, w->has_deadlines ? RDB_CODE_HASH_EXPIRING : RDB_CODE_HASH);
    if (w->has_deadlines)
        buf_u64(out, w->earliest);
    rdb_write_length(out, w->items);
    for (uint64_t i = 0; i < w->items; i++) {
        uint64_t deadline = rdb_read_length(&in);

        if (w->has_deadlines)
            rdb_write_length(out, deadline ? deadline - w->earliest + 1 : 0);
        rdb_write_string(out, rdb_read_string(&in, &unused, SIZE_MAX));
        rdb_write_string(out, rdb_read_string(&in, &unused, SIZE_MAX));
    }
    return w->has_deadlines ? RDB_VERSION_REDIS_7_4 : RDB_VERSION_REDIS_2;
}

static unsigned write_plain(const struct rdb_writer *w, struct buf *out)
{
    static const uint8_t codes[RDB_TYPES] = {
        [RDB_STRING] = RDB_CODE_STRING, [RDB_LIST] = RDB_CODE_LIST,
        [RDB_SET] = RDB_CODE_SET,       [RDB_ZSET] = RDB_CODE_ZSET};

    buf_u8(out, codes[w->type]);
    if (w->type != RDB_STRING)
        rdb_write_length(out, w->items);
    buf_append(out, w->body.data, w->body.size);
    return RDB_VERSION_REDIS_2;
}

static unsigned write_module(const struct rdb_writer *w, struct buf *out)
{
    if (w->type == RDB_JSON)
        rdb_module_write_document(buf_slice(&w->body), out);
    else
        rdb_module_write_filter(buf_slice(&w->names), buf_slice(&w->body), out);
    return RDB_VERSION_REDIS_5;
}

void rdb_writer_finish(struct rdb_writer *w, struct buf *out)
{
    size_t start = out->size;
    bool of_module = w->type == RDB_JSON || w->type == RDB_BLOOM;
    unsigned version = w->type == RDB_STREAM ? write_stream(w, out)
                       : w->type == RDB_HASH ? write_hash(w, out)
                       : of_module           ? write_module(w, out)
                                             : write_plain(w, out);

    rdb_payload_finish(out, start, version);
    w->items = w->bytes = w->nodes = 0;
    w->entries = (struct rdb_entries){0};
    buf_clear(&w->body);
}
