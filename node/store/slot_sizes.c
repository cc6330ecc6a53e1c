/* slot_sizes.c - see slot_sizes.h. */
#include "node/store/slot_sizes.h"

#include <stdlib.h>

#include "node/store/rocks/large_values.h"
#include "node/store/store_iter.h"
#include "proto/slot.h"

enum {
    LARGE_PART = 32,
    RANGE_PART = 128,
    DEPTH_MAX = 128,
    SPLITS_MAX = 4096,
};

struct search {
    struct store *store;
    struct store_iter *it; /* over data records, or over the trees' owners */
    uint64_t range_bytes;  /* larger ranges are split */
    unsigned splits;
    struct buf begin, end;
    uint64_t bytes[SLOT_COUNT];
};

/* The first or last record of a range. The key is empty after an error. */
struct bound {
    struct buf key;
    uint16_t slot;
};

static struct bound bound_at(const struct store_iter *it)
{
    struct bound b = {0};
    struct slice key, name;
    size_t skip = LAYOUT_DATA_PREFIX_BYTES;

    if (!store_iter_valid(it))
        return b;
    name = key = store_iter_key(it);
    if (key.data[0] == LAYOUT_OWNER) {
        name = store_iter_value(it);
        skip = name.size && name.data[0] ? 17 : 1; /* a staged tree's round */
    }
    if (key.size < LAYOUT_DATA_PREFIX_BYTES || name.size < skip)
        return b;
    buf_append(&b.key, key.data, key.size);
    b.slot = slot_in(get_be32(key.data + 1),
                     slice_of(name.data + skip, name.size - skip));
    return b;
}

/* Returns the size of the records, with their large values or pages. */
static uint64_t size_of(struct search *x, struct slice first, struct slice last)
{
    if (first.data[0] == LAYOUT_DATA) {
        large_values_key(&x->begin, first);
        large_values_key(&x->end, last);
        buf_u8(&x->end, 0);
    } else {
        buf_clear(&x->begin);
        buf_clear(&x->end);
        buf_append(&x->begin, first.data, first.size);
        buf_append(&x->end, last.data, last.size);
        buf_u32(&x->end, UINT32_MAX);
        x->begin.data[0] = x->end.data[0] = LAYOUT_PAGE;
    }
    return store_file_bytes(x->store, first, last) +
           store_file_bytes(x->store, buf_slice(&x->begin), buf_slice(&x->end));
}

/* Seeks to a key that is above `first`, and not above `last`. */
static void seek_between(struct search *x, struct slice first,
                         struct slice last)
{
    size_t n = 0;

    while (n < first.size && first.data[n] == last.data[n])
        n++;
    buf_clear(&x->begin);
    buf_append(&x->begin, last.data, n);
    buf_u8(&x->begin, n < first.size
                          ? (uint8_t)((first.data[n] + last.data[n] + 1) / 2)
                          : 0);
    store_iter_seek(x->it, buf_slice(&x->begin));
}

static void bisect(struct search *x, const struct bound *first,
                   const struct bound *last, unsigned depth)
{
    const struct slice a = buf_slice(&first->key), z = buf_slice(&last->key);
    struct bound below, above;
    uint64_t bytes;

    if (!a.size || !z.size)
        return;
    bytes = size_of(x, a, z);
    if (bytes <= x->range_bytes || slice_compare(a, z) >= 0 ||
        (keyspace_is_together(get_be32(a.data + 1)) &&
         !memcmp(a.data, z.data, LAYOUT_DATA_PREFIX_BYTES)) ||
        depth == DEPTH_MAX || x->splits == SPLITS_MAX) {
        x->bytes[first->slot] += first->slot == last->slot ? bytes : 0;
        return;
    }
    x->splits++;
    seek_between(x, a, z);
    above = bound_at(x->it);
    if (above.key.size)
        store_iter_prev(x->it);
    below = bound_at(x->it);
    bisect(x, first, &below, depth + 1);
    bisect(x, &above, last, depth + 1);
    buf_release(&below.key);
    buf_release(&above.key);
}

static enum status measure_kind(struct search *x, struct store_view *view,
                                uint8_t kind)
{
    const uint8_t next = kind + 1;
    const struct store_iter_options o = {
        .lower = slice_of(&kind, 1), .upper = slice_of(&next, 1),
        .tier = STORE_ANY, .want = kind == LAYOUT_DATA ? 1 : 0,
        .keep_cache = true};
    struct bound first, last;
    enum status st;

    x->it = store_iter_new(view, &o);
    store_iter_first(x->it);
    first = bound_at(x->it);
    store_iter_last(x->it);
    last = bound_at(x->it);
    bisect(x, &first, &last, 0);
    st = store_iter_status(x->it);
    store_iter_free(x->it);
    buf_release(&first.key);
    buf_release(&last.key);
    return st;
}

enum status slot_sizes_measure(struct store_view *view, uint64_t file_bytes,
                               struct large_slots *out)
{
    struct search *x = xcalloc(1, sizeof *x);
    enum status st;

    x->store = store_view_store(view);
    x->range_bytes = file_bytes / RANGE_PART;
    st = measure_kind(x, view, LAYOUT_DATA);
    if (st == STATUS_OK)
        st = measure_kind(x, view, LAYOUT_OWNER);
    for (out->n = 0; out->n < LARGE_SLOTS_MAX; out->n++) {
        unsigned top = 0;

        for (unsigned s = 1; s < SLOT_COUNT; s++)
            top = x->bytes[s] > x->bytes[top] ? s : top;
        if (x->bytes[top] < MAX_OF(file_bytes / LARGE_PART, UINT64_C(1) << 20))
            break;
        out->v[out->n] =
            (struct large_slot){(uint16_t)top, (uint32_t)(x->bytes[top] >> 20)};
        x->bytes[top] = 0;
    }
    buf_release(&x->begin);
    buf_release(&x->end);
    free(x);
    return st;
}
