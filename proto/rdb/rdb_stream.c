/* rdb_stream.c - parses streams; see rdb_stream.h. */
#include "proto/rdb/rdb_stream.h"

#include <stdlib.h>

#include "proto/rdb/rdb_pack.h"

enum { ID_SIZE = 16 };

struct stream {
    struct rdb_parser *p;
    uint8_t code;
    struct rdb_entries entries;
    rdb_id last_id;
};

/* A consumer group's pending entry, buffered because the file names its
 * consumer only later. */
struct pending {
    uint8_t id[ID_SIZE];
    uint64_t time, deliveries;
    bool has_consumer;
};

static rdb_id id_of_bytes(const uint8_t *bytes)
{
    return (rdb_id)get_be64(bytes) << 64 | get_be64(bytes + 8);
}

static rdb_id read_id(struct rdb_in *in)
{
    rdb_id ms = rdb_read_length(in);

    return ms << 64 | rdb_read_length(in);
}

uint64_t rdb_entries_read_estimate(const struct rdb_entries *entries,
                                   rdb_id last_id, rdb_id delivered)
{
    if (!entries->count || delivered == last_id)
        return entries->count;
    return delivered > entries->first ? UINT64_MAX
                                      : delivered == entries->first;
}

/* ---- entries ---- */

struct node {
    struct rdb_pack pack;
    struct rdb_pack names; /* cursor at the node's first field name */
    uint64_t n_names;
    rdb_id base;
};

static void add_text(struct rdb_parser *p, struct rdb_pack *from)
{
    struct rdb_atom room;
    struct slice text = rdb_pack_text(from, &room);

    if (p->value.size + text.size > rdb_value_max(p)) {
        rdb_exceeds(p, "an entry");
        return;
    }
    buf_u32(&p->value, (uint32_t)text.size);
    buf_append(&p->value, text.data, text.size);
}

static void read_entry(struct stream *s, struct node *node)
{
    struct rdb_parser *p = s->p;
    struct rdb_pack *pack = &node->pack, names = node->names;
    int64_t flags = rdb_pack_integer(pack);
    uint64_t ms = (uint64_t)(node->base >> 64) + rdb_pack_integer(pack);
    uint64_t sequence = (uint64_t)node->base + rdb_pack_integer(pack);
    bool same = flags & RDB_ENTRY_SAME_FIELDS;
    uint64_t n = same ? node->n_names : (uint64_t)rdb_pack_integer(pack);
    rdb_id id = (rdb_id)ms << 64 | sequence;
    struct rdb_atom unused;

    buf_clear(&p->value);
    for (uint64_t i = 0; i < n && !pack->r.failed; i++) {
        if (flags & RDB_ENTRY_DELETED) {
            rdb_pack_next(same ? &names : pack, &unused);
            rdb_pack_next(pack, &unused);
        } else {
            add_text(p, same ? &names : pack);
            add_text(p, pack);
        }
    }
    if ((uint64_t)rdb_pack_integer(pack) != (same ? 3 + n : 4 + 2 * n) || !n)
        pack->r.failed = true;
    if (pack->r.failed || flags & RDB_ENTRY_DELETED)
        return;
    if (id <= s->entries.last)
        rdb_fail(&p->in, "the IDs of a stream are not in order");
    if (!s->entries.count++)
        s->entries.first = id;
    s->entries.last = id;
    rdb_emit(p, &(struct rdb_item){.id = id, .value = buf_slice(&p->value)});
}

static void read_node(struct stream *s)
{
    struct rdb_parser *p = s->p;
    struct slice base = rdb_read_string_or_skip(&p->in, &p->name, ID_SIZE);
    struct rdb_atom unused;
    struct node node;
    uint64_t expected;

    if (base.size != ID_SIZE) {
        rdb_fail(&p->in, "a stream ID has the wrong size");
        return;
    }
    node.base = id_of_bytes(base.data);
    node.pack = rdb_pack_open(rdb_packed(p), RDB_LISTPACK);
    expected = s->entries.count + (uint64_t)rdb_pack_integer(&node.pack);
    rdb_pack_integer(&node.pack); /* skip the count of deleted entries */
    node.n_names = (uint64_t)rdb_pack_integer(&node.pack);
    node.names = node.pack;
    for (uint64_t i = 0; i < node.n_names && !node.pack.r.failed; i++)
        rdb_pack_next(&node.pack, &unused);
    rdb_pack_integer(&node.pack);
    while (!p->in.error && !p->unsupported && rdb_pack_more(&node.pack))
        read_entry(s, &node);
    if (!p->unsupported && (node.pack.r.failed || s->entries.count != expected))
        rdb_fail(&p->in, rdb_damaged_pack);
}

static void read_counters(struct stream *s)
{
    struct rdb_in *in = &s->p->in;
    struct rdb_item item = {.kind = RDB_ITEM_STREAM,
                            .count = rdb_read_length(in)};

    item.id = s->last_id = read_id(in);
    if (!s->p->unsupported &&
        (item.count != s->entries.count || item.id < s->entries.last))
        rdb_fail(in, "a stream's length or last ID contradicts its entries");
    if (s->code >= RDB_CODE_STREAM_2) {
        read_id(in); /* skip the first entry's ID */
        item.max_deleted = read_id(in);
        item.count = rdb_read_length(in);
    }
    rdb_emit(s->p, &item);
}

/* ---- groups ---- */

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, ID_SIZE);
}

static void read_pending_list(struct rdb_parser *p)
{
    uint64_t n = rdb_read_length(&p->in);
    struct pending previous = {0};

    buf_clear(&p->pending);
    if (n > RDB_PENDING_MAX)
        p->unsupported = "a group has more than 10,000,000 pending entries";
    for (uint64_t i = 0; i < n && !p->in.error; i++) {
        struct pending one = {0};

        rdb_read(&p->in, one.id, ID_SIZE);
        one.time = rdb_read_u64(&p->in);
        one.deliveries = rdb_read_length(&p->in);
        if (i && compare_ids(&one, &previous) <= 0)
            rdb_fail(&p->in, "the pending IDs of a group are not in order");
        if (!p->unsupported)
            buf_append(&p->pending, &one, sizeof one);
        previous = one;
    }
}

/* Reads the IDs of `n` pending entries, which belong to the last consumer. */
static uint64_t read_owned(struct rdb_parser *p, uint64_t n)
{
    size_t all = p->pending.size / sizeof(struct pending);

    for (uint64_t i = 0; i < n && !p->in.error; i++) {
        uint8_t id[ID_SIZE];
        struct pending *one = NULL;

        rdb_read(&p->in, id, ID_SIZE);
        if (p->unsupported)
            continue;
        if (all)
            one = bsearch(id, p->pending.data, all, sizeof *one, compare_ids);
        if (!one || one->has_consumer) {
            rdb_fail(&p->in, "a consumer's pending entry is not in its group's "
                             "list, or has two consumers");
            break;
        }
        one->has_consumer = true;
        rdb_emit(p, &(struct rdb_item){.kind = RDB_ITEM_PENDING,
                                       .id = id_of_bytes(id), .time = one->time,
                                       .count = one->deliveries});
    }
    return n;
}

static void read_group(struct stream *s)
{
    struct rdb_parser *p = s->p;
    struct rdb_item item = {.kind = RDB_ITEM_GROUP,
                            .name = rdb_text(p, &p->name)};
    uint64_t owned = 0, n;

    item.id = read_id(&p->in);
    item.count =
        s->code >= RDB_CODE_STREAM_2
            ? rdb_read_length(&p->in)
            : rdb_entries_read_estimate(&s->entries, s->last_id, item.id);
    rdb_emit(p, &item);
    read_pending_list(p);
    for (n = rdb_read_length(&p->in); n && !p->in.error; n--) {
        item = (struct rdb_item){.kind = RDB_ITEM_CONSUMER};
        item.name = rdb_text(p, &p->name);
        item.time = rdb_read_u64(&p->in);
        item.active_time =
            s->code >= RDB_CODE_STREAM_3 ? rdb_read_u64(&p->in) : item.time;
        rdb_emit(p, &item);
        owned += read_owned(p, rdb_read_length(&p->in));
    }
    /* Entries that XNACK released have no consumer. They get one with an empty
     * name, which is what XPENDING shows for them in Redis. */
    if (s->code >= RDB_CODE_STREAM_5 && (n = rdb_read_length(&p->in))) {
        rdb_emit(p, &(struct rdb_item){.kind = RDB_ITEM_CONSUMER,
                                       .name = slice_str(""),
                                       .active_time = UINT64_MAX});
        owned += read_owned(p, n);
    }
    if (!p->unsupported && owned != p->pending.size / sizeof(struct pending))
        rdb_fail(&p->in, "a pending entry has no consumer");
}

/* Skips the state that XADD IDMP uses to detect duplicate messages. */
static void skip_producers(struct rdb_parser *p)
{
    struct rdb_in *in = &p->in;

    read_id(in); /* skip two settings, encoded like an ID */
    for (uint64_t n = rdb_read_length(in); n && !in->error; n--) {
        rdb_read_string_or_skip(in, &p->name, 0);
        for (uint64_t m = rdb_read_length(in); m && !in->error; m--) {
            rdb_read_string_or_skip(in, &p->name, 0);
            read_id(in);
        }
    }
    read_id(in); /* skip two counters, encoded like an ID */
}

void rdb_stream_read(struct rdb_parser *p, uint8_t code)
{
    struct stream s = {.p = p, .code = code};

    for (uint64_t n = rdb_read_length(&p->in); n && !p->in.error; n--)
        read_node(&s);
    read_counters(&s);
    for (uint64_t n = rdb_read_length(&p->in); n && !p->in.error; n--)
        read_group(&s);
    if (code >= RDB_CODE_STREAM_4)
        skip_producers(p);
}
