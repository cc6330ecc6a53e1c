/* write_set.c - see write_set.h. */
#include "node/store/write_set.h"

#include <assert.h>

#include "node/store/layout.h"
#include "proto/base/memory.h"
#include "proto/value_limit.h"

enum { RECORD_BYTES_MAX = LAYOUT_VALUE_BYTES_MAX + LARGE_VALUE_ROOM };

enum {
    RECORD_HEADER_BYTES = 9,
    KEPT_BYTES_MAX = 1024 * 1024,
    /* In place of an op: a PUT with a struct far instead of its value. */
    PUT_FAR = 0x80 | WRITE_PUT,
    DELETE_ONCE = 0x80 | WRITE_DELETE,
};

struct far {
    const uint8_t *value;
    struct blob *memory;
};

/* Take a reference to the memory of each far value, or give it back. */
static void each_memory(const struct write_set *w, bool ref)
{
    struct write_record r;
    size_t at = 0;

    while (w->far && write_set_next(w, &at, &r)) {
        if (ref)
            blob_ref(r.memory);
        else
            blob_unref(r.memory);
    }
}

void write_set_release(struct write_set *w)
{
    each_memory(w, false);
    buf_release(&w->records);
    w->count = 0;
    w->far = 0;
}

void write_set_clear(struct write_set *w)
{
    each_memory(w, false);
    if (w->records.cap > KEPT_BYTES_MAX)
        buf_release(&w->records);
    else
        buf_clear(&w->records);
    w->count = 0;
    w->far = 0;
}

void write_set_done(struct write_set *w)
{
    struct write_record r;
    size_t at = 0;

    while (w->far && write_set_next(w, &at, &r)) /* all come together */
        memory_prefetch_line(r.memory);
    for (at = 0; w->far && write_set_next(w, &at, &r);) {
        if (!r.memory || !layout_is_page_key(r.key))
            continue;
        blob_unref(r.memory);
        memset(w->records.data + at - sizeof(struct far), 0,
               sizeof(struct far));
        w->far -= r.value.size;
    }
}

/* The place of a new record's key and value. */
static uint8_t *record_add(struct write_set *w, enum write_op op,
                           size_t key_size, size_t value_size)
{
    uint8_t *at;

    assert(key_size > 0 && key_size <= LAYOUT_KEY_BYTES_MAX);
    assert(value_size <= RECORD_BYTES_MAX);
    at = buf_grow(&w->records, RECORD_HEADER_BYTES + key_size + value_size);
    at[0] = (uint8_t)op;
    put_u32(at + 1, (uint32_t)key_size);
    put_u32(at + 5, (uint32_t)value_size);
    w->count++;
    return at + RECORD_HEADER_BYTES;
}

void write_set_put(struct write_set *w, struct slice key, struct slice value)
{
    uint8_t *at = record_add(w, WRITE_PUT, key.size, value.size);

    memcpy(at, key.data, key.size);
    if (value.size)
        memcpy(at + key.size, value.data, value.size);
}

void write_set_put_far(struct write_set *w, struct slice key,
                       struct slice value, struct blob *memory)
{
    struct far far = {value.data, blob_ref(memory)};
    uint8_t *at = record_add(w, WRITE_PUT, key.size, sizeof far);

    assert(value.size && value.size <= RECORD_BYTES_MAX);
    memcpy(at, key.data, key.size);
    memcpy(at + key.size, &far, sizeof far);
    at -= RECORD_HEADER_BYTES;
    at[0] = PUT_FAR;
    put_u32(at + 5, (uint32_t)value.size);
    w->far += value.size;
}

void write_set_delete(struct write_set *w, struct slice key)
{
    uint8_t *at = record_add(w, WRITE_DELETE, key.size, 0);

    memcpy(at, key.data, key.size);
}

void write_set_delete_once(struct write_set *w, struct slice key)
{
    size_t at = w->records.size;

    write_set_delete(w, key);
    w->records.data[at] = DELETE_ONCE;
}

void write_set_delete_range(struct write_set *w, struct slice begin,
                            struct slice end)
{
    uint8_t *at;

    /* RocksDB takes an inverted range as an error of the whole batch. */
    if (slice_compare(begin, end) >= 0)
        return;
    assert(end.size <= LAYOUT_KEY_BYTES_MAX);
    at = record_add(w, WRITE_DELETE_RANGE, begin.size, end.size);
    memcpy(at, begin.data, begin.size);
    memcpy(at + begin.size, end.data, end.size);
}

void write_set_patch(struct write_set *w, struct slice key,
                     struct slice begin)
{
    uint8_t *at = record_add(w, WRITE_PATCH, key.size, begin.size);

    assert(begin.size && begin.size <= WRITE_PATCH_BYTES_MAX);
    memcpy(at, key.data, key.size);
    memcpy(at + key.size, begin.data, begin.size);
}

uint8_t *write_set_put_reserve(struct write_set *w, struct slice key,
                               size_t value_size)
{
    uint8_t *at = record_add(w, WRITE_PUT, key.size, value_size);

    memcpy(at, key.data, key.size);
    return at + key.size;
}

uint8_t *write_set_put_in_place(struct write_set *w, size_t key_size,
                                size_t value_size)
{
    return record_add(w, WRITE_PUT, key_size, value_size);
}

void write_set_append(struct write_set *w, const struct write_set *from)
{
    assert(w != from);
    each_memory(from, true);
    if (from->count)
        buf_append(&w->records, from->records.data, from->records.size);
    w->count += from->count;
    w->far += from->far;
}

void write_set_expect_append(const struct write_set *w,
                             const struct write_set *from)
{
    size_t size = MIN_OF(from->records.size, 2ul * EXPECT_BYTES);

    if (w->records.cap - w->records.size >= size && size)
        memory_prefetch(w->records.data + w->records.size, size);
}

bool write_set_next(const struct write_set *w, size_t *at,
                    struct write_record *out)
{
    const uint8_t *p;
    size_t key_size, value_size;

    assert(*at <= w->records.size);
    if (*at == w->records.size)
        return false;
    p = w->records.data + *at;
    key_size = get_u32(p + 1);
    value_size = get_u32(p + 5);
    out->key = slice_of(p + RECORD_HEADER_BYTES, key_size);
    out->value = slice_of(p + RECORD_HEADER_BYTES + key_size, value_size);
    out->memory = NULL;
    out->once = p[0] == DELETE_ONCE;
    if (p[0] == PUT_FAR) {
        struct far far;
        memcpy(&far, out->value.data, sizeof far);
        out->value.data = far.value;
        out->memory = far.memory;
        value_size = sizeof far;
    }
    out->op = (enum write_op)(p[0] & 0x7f);
    *at += RECORD_HEADER_BYTES + key_size + value_size;
    assert(*at <= w->records.size);
    return true;
}
