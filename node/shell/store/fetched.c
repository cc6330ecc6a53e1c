/* fetched.c - see fetched.h. */
#include "node/shell/store/fetched.h"

#include <stdlib.h>

#include "node/machine/host/spill.h"
#include "node/shell/cold/prefetch.h"
#include "node/store/rocks/large_values.h"
#include "proto/base/memory.h"

_Static_assert((int)FETCH_SMALL_BYTES <= (int)LARGE_VALUES_BYTES,
               "small records are read whole");

struct fetched_records fetched_of(const struct effect *e)
{
    return (struct fetched_records){
        .keys = e->fetch.keys,
        .want = e->fetch.want,
        .n = e->fetch.n,
        .bytes_max = e->fetch.bytes_max,
        .some = e->fetch.some,
        .records = xcalloc(e->fetch.n, sizeof(struct fetched)),
        .values = xcalloc(e->fetch.n, sizeof(struct store_value)),
        .copied = xcalloc(e->fetch.n, sizeof(size_t)),
    };
}

static void unpin(struct fetched_records *f)
{
    for (unsigned i = 0; i < f->n; i++) {
        store_value_release(&f->values[i]);
        blob_unref(f->records[i].shared);
        f->records[i].shared = NULL;
    }
    buf_clear(&f->copies);
}

void fetched_free(struct fetched_records *f)
{
    unpin(f);
    free(f->records);
    free(f->values);
    free(f->copied);
    buf_release(&f->copies);
}

/* Keep the record's first `n` bytes alone. */
static void copy(struct fetched_records *f, unsigned i, size_t n)
{
    struct store_value *v = &f->values[i];

    n = MIN_OF(v->bytes.size, n);
    f->copied[i] = f->copies.size;
    if (n)
        buf_append(&f->copies, v->bytes.data, n);
    f->records[i].record = slice_of(NULL, n);
    store_value_release(v);
}

/* Gives the record memory of its own, which the receiver may keep. */
static void share(struct fetched_records *f, unsigned i)
{
    f->records[i].shared = blob_copy(f->values[i].bytes);
    f->records[i].record = blob_slice(f->records[i].shared);
    store_value_release(&f->values[i]);
}

/* Nothing is copied any more: the buffer does not move. */
static void point(struct fetched_records *f)
{
    for (unsigned i = 0; i < f->n; i++)
        if (f->records[i].record.size && !f->records[i].record.data)
            f->records[i].record.data = f->copies.data + f->copied[i];
}

void fetched_batch(const struct fetched_records *f, unsigned first,
                   struct store *store, const struct store_view *view,
                   struct prefetch *batch)
{
    for (unsigned i = first; i < f->n && i - first < FETCHED_BATCH_KEYS; i++) {
        struct store_value v;
        if (store_get_some(store, view, f->keys[i], 1, STORE_OWN, &v) ==
            STATUS_INCOMPLETE)
            prefetch_add(batch, f->keys[i], f->want[i] & ~FETCH_SMALL);
        store_value_release(&v);
    }
}

static enum status get_from_view(struct fetched_records *f, unsigned i,
                                 struct store *store,
                                 const struct store_view *view)
{
    if (f->prefetches && i % FETCHED_BATCH_KEYS == 0) {
        struct prefetch batch = {0};
        fetched_batch(f, i, store, view, &batch);
        prefetch_wait(&batch, store);
    }
    return store_get_some(store, view, f->keys[i], f->want[i] & ~FETCH_SMALL,
                          STORE_ANY, &f->values[i]);
}

static enum status read_all(struct fetched_records *f, struct store *store,
                            const struct store_view *view,
                            struct inline_reads *near)
{
    size_t sum = 0;
    unsigned i;

    for (i = 0; i < f->n && !(f->some && sum >= f->bytes_max); i++) {
        struct store_value *v = &f->values[i];
        size_t asked = f->want[i] & ~FETCH_SMALL;
        enum status st =
            view ? get_from_view(f, i, store, view)
                 : inline_reads_get(near, store, f->keys[i], asked, v);
        size_t size = v->size, want = fetch_wanted(size, f->want[i]);
        if (!view && i % EXPECT_MAX == 0 && i + 2 < f->n)
            store_expect(store, f->keys + i + 1, f->n - i - 1);
        f->records[i] = (struct fetched){st == STATUS_OK, size, v->bytes};
        if (st == STATUS_NOT_FOUND)
            continue;
        if (st == STATUS_OK && !view && f->some && want > FETCH_COPY_BYTES)
            st = STATUS_INCOMPLETE;
        if (st != STATUS_OK) {
            unpin(f);
            return st;
        }
        if (f->some) /* for calls, which may ask for pages next */
            prefetch_observe(f->keys[i], v->bytes);
        if (sum >= f->bytes_max)
            copy(f, i, FETCH_CUT_BYTES);
        else if (size < FETCHED_PIN_MIN || size > want)
            copy(f, i, fetch_given(size, f->want[i]));
        else if (f->some && size > FETCH_COPY_BYTES)
            share(f, i);
        sum += want;
    }
    for (; i < f->n; i++)
        f->records[i] = (struct fetched){.unread = true};
    point(f);
    return STATUS_OK;
}

enum status fetched_read(struct fetched_records *f, struct store *store,
                         const struct store_view *view,
                         struct inline_reads *near)
{
    struct spill spill = {0};
    enum status st;

    spill_enter(&spill);
    st = read_all(f, store, view, near);
    spill_end(&spill);
    return st;
}
