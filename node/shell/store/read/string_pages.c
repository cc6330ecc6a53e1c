/* string_pages.c - see string_pages.h. */
#include "node/shell/store/read/string_pages.h"

#include "node/shell/cold/prefetch.h"

enum { INLINE_BYTES_MAX = 1 << 20 };

/* Once a read has blocked, prefetches the following pages. Holes and pages past
 * the end cost little, because the files' filters rule them out. */
static enum status read_from_view(struct string_pages *p, uint64_t tree,
                                  uint32_t page, struct slice key)
{
    uint64_t began;
    enum status st;

    if (p->timer.cold_until_us && (tree != p->tree || page >= p->prefetched)) {
        uint8_t bytes[LAYOUT_PAGE_KEY_BYTES];
        struct prefetch batch = {0};
        p->tree = tree;
        p->prefetched = page + READ_POOL_DEPTH;
        for (uint32_t i = page; i < p->prefetched; i++)
            prefetch_add(&batch, layout_page_key(bytes, p->keyspace, tree, i),
                         SIZE_MAX);
        prefetch_wait(&batch, p->store);
    }
    began = inline_reads_begin(&p->timer);
    st = store_get(p->store, p->view, key, STORE_ANY, &p->page);
    inline_reads_end(&p->timer, began);
    return st;
}

enum status string_pages_read(void *arg, uint64_t tree, uint32_t page,
                              struct slice *out)
{
    struct string_pages *p = arg;
    uint8_t bytes[LAYOUT_PAGE_KEY_BYTES];
    const struct slice key = layout_page_key(bytes, p->keyspace, tree, page);
    enum status st;

    if (p->incomplete)
        return STATUS_INCOMPLETE;
    store_value_release(&p->page);
    st = p->view ? read_from_view(p, tree, page, key)
                 : inline_reads_get(p->near, p->store, key, SIZE_MAX, &p->page);
    p->incomplete = st == STATUS_INCOMPLETE;
    *out = p->page.bytes;
    return st;
}

enum status string_pages_flatten(struct string_pages *p,
                                 struct store_value *value)
{
    enum status st = STATUS_INCOMPLETE;
    struct blob *flat = NULL;

    if (p->view || record_length(value->bytes, value->size) <= INLINE_BYTES_MAX)
        st = flat_record_new(value->bytes, SIZE_MAX, string_pages_read, p,
                             &flat);
    store_value_release(&p->page);
    store_value_release(value);
    if (flat)
        *value = (struct store_value){
            .bytes = blob_slice(flat), .size = flat->size, .page = flat};
    return st;
}
