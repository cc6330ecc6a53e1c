/* page_fill.c - see page_fill.h. */
#include "node/shell/store/read/page_fill.h"

#include "node/shell/store/stores.h"
#include "node/store/memory/page_cache.h"

enum {
    ENTRY_BYTES = 4 + LAYOUT_PAGE_KEY_BYTES,
    CACHE_SHARE = 8,
    /* A read that misses fewer can run on the loop next time, and then caches
     * its pages itself. */
    PAGES_MIN = 16,
    QUEUE_BYTES_MAX = ENTRY_BYTES << 18,
    STEP_PAGES = 64, /* about 0.2 ms */
};

void page_fill_note(struct page_fill *f, const struct store_view *view,
                    struct slice key, const struct store_value *value)
{
    if (!layout_is_page_key(key) || value->size > PAGE_CACHE_BYTES_MAX)
        return;
    f->bytes += value->size;
    if (value->page || f->missed.size >= QUEUE_BYTES_MAX ||
        f->bytes > store_view_cache_bytes(view) / CACHE_SHARE)
        return;
    buf_u32(&f->missed, (uint32_t)store_tag(store_view_store(view)));
    buf_append(&f->missed, key.data, key.size);
}

void page_fill_release(struct page_fill *f)
{
    buf_release(&f->missed);
    f->bytes = 0;
}

void page_fill_enqueue(struct page_fill *queue, struct page_fill *f)
{
    if (f->missed.size / ENTRY_BYTES >= PAGES_MIN &&
        queue->missed.size + f->missed.size <= QUEUE_BYTES_MAX)
        buf_append(&queue->missed, f->missed.data, f->missed.size);
    page_fill_release(f);
}

void page_fill_step(struct page_fill *queue, const struct loop *l)
{
    struct buf *b = &queue->missed;

    for (unsigned i = 0; i < STEP_PAGES && b->size; i++) {
        const uint8_t *entry = b->data + (b->size -= ENTRY_BYTES);
        struct store *store = stores_find(l, get_u32(entry));
        struct store_value v;

        /* A get without a view caches what it finds. */
        if (store &&
            store_get(store, NULL, slice_of(entry + 4, LAYOUT_PAGE_KEY_BYTES),
                      STORE_CACHE_ONLY, &v) == STATUS_OK)
            store_value_release(&v);
    }
    if (!b->size)
        page_fill_release(queue);
}
