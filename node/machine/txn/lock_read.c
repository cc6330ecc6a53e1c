/* lock_read.c - see lock_read.h. */
#include "node/machine/txn/lock_read.h"

#include "proto/base/glob.h"
#include "proto/op/round.h"
#include "proto/slot.h"

enum {
    LOOP_ITEMS_BYTES = 16 << 10,
    LOOP_BYTES = 256 << 10,
    LIST_KEYS = 65536, /* keys visited per reply */
    MATCH_STEPS = 8,   /* per byte of a key and of the pattern */
};

struct reading {
    const struct read_call *l;
    struct buf *out;
    uint32_t want;
    unsigned visited;
    bool more;
    bool peeks;
};

static bool may_read(const struct reading *x, struct slice key)
{
    const struct read_call *l = x->l;
    uint16_t slot = slot_in(l->keyspace, key);

    return (x->peeks || slot_set_has(l->locked, slot)) &&
           l->slots[slot / 8] >> (slot % 8) & 1;
}

static void append_record(struct slice record, size_t size, uint32_t want,
                          struct buf *out)
{
    record.size = MIN_OF(record.size, (size_t)want);
    lock_record_encode(
        &(struct lock_record){LOCK_PRESENT, (uint32_t)size, record}, out);
}

struct listing {
    struct reading *x;
    struct buf keys; /* u32 size | key */
    size_t bytes;
    struct lock_list asked;
    const struct slot_set *outside; /* of a count */
    uint64_t found, found_max;
    unsigned visited_max;
};

/* Returns false if `key` does not match. A costly match is left to the script,
 * which has a time limit. */
static bool may_match(const struct lock_list *list, struct slice key)
{
    int64_t steps = MATCH_STEPS * (int64_t)(key.size + list->pattern.size);

    return !list->pattern.size ||
           glob_go_on(&(struct glob){0}, list->pattern, key, &steps) != GLOB_NO;
}

static struct slice user_part(struct slice key)
{
    return slice_of(key.data + LAYOUT_DATA_PREFIX_BYTES,
                    key.size - LAYOUT_DATA_PREFIX_BYTES);
}

/* Limits a LOCK_RANGE to twice this group's share of its keys, because the
 * range ends at the lowest key at which any group stops. */
static void limit_range(struct listing *list)
{
    enum { SPARE_KEYS = 16 };
    const struct read_call *l = list->x->l;
    const uint64_t keys = MAX_OF((uint32_t)list->asked.number, 1u);
    const uint64_t share =
        slot_is_decided(l->keyspace, user_part(list->asked.prefix))
            ? keys
            : keys * slot_set_count(l->locked) / SLOT_COUNT;

    list->found_max = MIN_OF(keys, 2 * share + SPARE_KEYS);
    list->visited_max = list->x->visited + LOCK_RANGE_VISITS;
}

/* Adds a key to the listing if the transaction may read it. The key that ends a
 * full reply is always added, because the next request resumes there. */
static bool list_key(void *arg, struct slice key, struct slice record)
{
    struct listing *list = arg;
    struct reading *x = list->x;
    struct slice user = user_part(key);

    (void)record;
    x->more = ++x->visited >= list->visited_max ||
              list->found == list->found_max ||
              list->bytes >= LOCK_REPLY_BYTES / 2;
    if (x->more || list->asked.kind == LOCK_HINTS ||
        (may_match(&list->asked, user) && may_read(x, user))) {
        buf_u32(&list->keys, (uint32_t)key.size);
        buf_append(&list->keys, key.data, key.size);
        list->bytes += key.size + x->want;
        list->found++;
    }
    return !x->more;
}

static enum status list(struct reading *x, struct slice name,
                        scratch_host_read *read, scratch_host_walk *walk,
                        void *arg)
{
    struct listing found = {.x = x,
                            .asked = lock_list_of(name),
                            .found_max = UINT64_MAX,
                            .visited_max = LIST_KEYS};
    struct slice prefix = found.asked.prefix, from = found.asked.from, record;
    struct buf end = {0}, bytes = {0};
    struct reader r;
    enum status st = STATUS_OK;
    size_t size;

    layout_prefix_end(&end, prefix);
    x->more = false;
    if (found.asked.kind == LOCK_RANGE)
        limit_range(&found);
    if (slice_compare(from, buf_slice(&end)) < 0)
        st = walk(arg, slice_compare(from, prefix) > 0 ? from : prefix,
                  buf_slice(&end), list_key, &found);
    buf_u8(&bytes, x->more);
    r = reader_of(buf_slice(&found.keys));
    while (st == STATUS_OK && reader_left(&r)) {
        struct slice key = reader_bytes(&r, reader_u32(&r));
        buf_u32(&bytes, (uint32_t)key.size);
        buf_append(&bytes, key.data, key.size);
        if (x->more && !reader_left(&r))
            lock_record_encode(&(struct lock_record){LOCK_ELSEWHERE}, &bytes);
        else if ((st = read(arg, key, x->want, &record, &size)) == STATUS_OK)
            append_record(record, size, x->want, &bytes);
    }
    append_record(buf_slice(&bytes), bytes.size, UINT32_MAX, x->out);
    buf_release(&found.keys);
    buf_release(&end);
    buf_release(&bytes);
    return st;
}

/* Counts a key, or saves it in `keys` as the one to continue at. */
static bool count_key(void *arg, struct slice key, struct slice record)
{
    struct listing *list = arg;
    struct layout_value v;

    if (list->x->visited++ >= list->visited_max)
        buf_append(&list->keys, key.data, key.size);
    else if (may_read(list->x, user_part(key)) &&
             !slot_set_has(list->outside,
                           slot_in(list->x->l->keyspace, user_part(key))))
        list->found += layout_value_parse(record, &v) != STATUS_OK ||
                       !layout_value_expired(&v, list->asked.number);
    return !list->keys.size;
}

static enum status count(struct reading *x, struct slice name,
                         scratch_host_walk *walk, void *arg)
{
    const struct read_call *l = x->l;
    struct slot_set slots, outside;
    struct listing n = {.x = x,
                        .outside = &outside,
                        .asked = lock_list_of(name),
                        .visited_max = x->visited + LIST_KEYS};
    struct slice from = n.asked.from;
    struct buf end = {0}, bytes = {0};
    enum status st = STATUS_TOO_LARGE;

    if (slot_set_decode(n.asked.pattern, &outside) != STATUS_OK)
        return STATUS_BAD_MESSAGE;
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        slots.bits[i] = l->locked->bits[i] & l->slots[i] & ~outside.bits[i];
    if (l->count && !from.size)
        st = l->count(arg, l->keyspace, &slots, n.asked.number, &n.found);
    layout_prefix_end(&end, n.asked.prefix);
    if (st == STATUS_TOO_LARGE)
        st = walk(arg, from.size ? from : n.asked.prefix, buf_slice(&end),
                  count_key, &n);
    buf_u8(&bytes, st == STATUS_INCOMPLETE || n.keys.size);
    buf_u64(&bytes, n.found);
    buf_append(&bytes, n.keys.data, n.keys.size);
    append_record(buf_slice(&bytes), bytes.size, UINT32_MAX, x->out);
    buf_release(&n.keys);
    buf_release(&end);
    buf_release(&bytes);
    return st == STATUS_INCOMPLETE ? STATUS_OK : st;
}

static enum status read_one(struct reading *x, const struct lock_item *item,
                            scratch_host_read *read, void *arg)
{
    enum { TOKEN_BYTES = 9 }; /* including the type byte */
    struct lock_record none = {LOCK_ELSEWHERE};
    struct slice name = item->name, key, record = {0};
    enum status st = STATUS_OK;
    size_t size = 0;

    if (lock_item_key(item, &key) && !may_read(x, key)) {
        lock_record_encode(&none, x->out);
        return STATUS_OK;
    }
    if (name.data[0] == LOCK_ABSENCE)
        name = slice_of(name.data + TOKEN_BYTES, name.size - TOKEN_BYTES);
    if (name.data[0] != LOCK_ABSENCE_BROKEN)
        st = read(arg, name, x->want, &record, &size);
    none.state = LOCK_ABSENT;
    if (st == STATUS_OK)
        append_record(record, size, x->want, x->out);
    else if (st == STATUS_NOT_FOUND)
        lock_record_encode(&none, x->out);
    return st == STATUS_NOT_FOUND ? STATUS_OK : st;
}

enum status lock_read_run(const struct read_call *l, enum read_call_where where,
                          scratch_host_read *read, scratch_host_walk *walk,
                          void *arg, struct buf *out)
{
    bool loop = where == READ_CALL_ON_LOOP;
    struct reading x = {.l = l, .out = out};
    uint8_t room[HANDOVER_BYTES];
    struct lock_request request;
    struct lock_item item;
    enum status st = lock_request_decode(l->operation.value, &request);
    struct reader r = reader_of(request.items);

    if (loop && request.items.size > LOOP_ITEMS_BYTES)
        return STATUS_INCOMPLETE;
    x.peeks = request.mode == LOCK_PEEK;
    buf_append(out, room, handover_encode(l->handover, room).size);
    lock_cut_encode(l->cut, out);
    for (unsigned n = 0; st == STATUS_OK && lock_item_read(&r, &item); n++) {
        size_t before = out->size;
        bool lists = lock_name_is_list(item.name);
        if (loop && lists)
            return STATUS_INCOMPLETE;
        if (!l->locked && (item.name.data[0] == LOCK_RANGE ||
                           item.name.data[0] == LOCK_COUNT))
            return STATUS_BAD_MESSAGE;
        x.want = MAX_OF(item.want, (uint32_t)LAYOUT_VALUE_HEADER_BYTES);
        if (item.name.data[0] == LOCK_COUNT)
            st = count(&x, item.name, walk, arg);
        else
            st = lists ? list(&x, item.name, read, walk, arg)
                       : read_one(&x, &item, read, arg);
        if (loop && out->size > LOOP_BYTES)
            return STATUS_INCOMPLETE;
        if (n && out->size > LOCK_REPLY_BYTES)
            out->size = before;
        if (out->size == before)
            break;
    }
    return st;
}
