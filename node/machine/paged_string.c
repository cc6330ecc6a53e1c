/* paged_string.c - see paged_string.h. */
#include "node/machine/paged_string.h"

#include <assert.h>

static_assert(STRING_SPARSE_MAX / STRING_PAGE_BYTES / DIRECTORY_PAGES *
                      LINK_BYTES ==
                  STRING_PAGES_MAX / 8,
              "both forms fit into `stored`");

/* Returns how much of `stored` is in the record. */
static size_t map_bytes(const struct paged_string *s)
{
    const size_t last = paged_string_pages(s) - 1;

    return paged_string_is_sparse(s) ? (last / DIRECTORY_PAGES + 1) * LINK_BYTES
                                     : last / 8 + 1;
}

enum status paged_string_parse(struct slice body, struct paged_string *out)
{
    struct layout_collection head;
    uint32_t pages;

    if (layout_collection_parse(LAYOUT_TREE, body, &head) != STATUS_OK ||
        !paged_string_length(&head) || head.count > STRING_SPARSE_MAX ||
        (head.count <= STRING_DENSE_MAX && head.bytes > STRING_DENSE_MAX))
        return STATUS_CORRUPT;
    *out = (struct paged_string){
        head.tree, (uint32_t)paged_string_length(&head), .numbers = head.pages,
        .used = (uint32_t)(head.bytes / STRING_PAGE_BYTES)};
    pages = paged_string_pages(out);
    if (body.size != LAYOUT_TREE_HEAD_BYTES + map_bytes(out) ||
        (paged_string_is_sparse(out)
             ? out->used > head.pages
             : head.pages != pages ||
                   (pages % 8 && body.data[body.size - 1] >> pages % 8)))
        return STATUS_CORRUPT;
    memcpy(out->stored, body.data + LAYOUT_TREE_HEAD_BYTES, map_bytes(out));
    return STATUS_OK;
}

struct slice paged_string_body(const struct paged_string *s, uint8_t *at)
{
    const uint32_t pages = paged_string_pages(s);
    struct layout_collection head = {s->tree, pages, s->size, pages};
    size_t size;

    if (paged_string_is_sparse(s))
        head = (struct layout_collection){
            s->tree, s->size, (uint64_t)s->used * STRING_PAGE_BYTES,
            s->numbers};
    size = layout_collection_write(at, &head);
    memcpy(at + size, s->stored, map_bytes(s));
    return slice_of(at, size + map_bytes(s));
}

static enum status follow(const struct paged_string *s, uint32_t link,
                          paged_string_source *source, void *arg,
                          struct slice *out)
{
    enum status st = link ? source(arg, s->tree, link - 1, out) : STATUS_OK;

    if (st != STATUS_OK || !link)
        *out = (struct slice){0};
    else if (!out->size)
        st = STATUS_CORRUPT;
    return st == STATUS_NOT_FOUND ? STATUS_CORRUPT : st;
}

enum status paged_string_directory(const struct paged_string *s, uint32_t page,
                                   paged_string_source *source, void *arg,
                                   struct slice *out)
{
    const size_t at = (size_t)(page / DIRECTORY_PAGES) * LINK_BYTES;
    enum status st = follow(s, get_u32(s->stored + at), source, arg, out);

    if (!out->size || out->size == STRING_PAGE_BYTES)
        return st;
    *out = (struct slice){0};
    return STATUS_CORRUPT;
}

enum status paged_string_page(const struct paged_string *s, uint32_t page,
                              paged_string_source *source, void *arg,
                              struct string_page *out)
{
    const size_t at = (size_t)(page % DIRECTORY_PAGES) * LINK_BYTES;
    enum status st = STATUS_OK;
    struct slice bytes;
    uint32_t link;

    *out = (struct string_page){0};
    if (page >= paged_string_pages(s))
        return STATUS_OK;
    if (paged_string_is_sparse(s)) {
        st = paged_string_directory(s, page, source, arg, &bytes);
        link = bytes.size ? get_u32(bytes.data + at) : 0;
    } else {
        link = paged_string_has(s, page) ? page + 1 : 0;
    }
    if (!link)
        return st;
    st = follow(s, link, source, arg, &bytes);
    if (bytes.size > STRING_PAGE_BYTES ||
        (uint64_t)page * STRING_PAGE_BYTES + bytes.size > s->size)
        return STATUS_CORRUPT;
    *out = (struct string_page){link - 1, bytes};
    return st;
}

enum status paged_string_read(const struct paged_string *s, size_t at,
                              size_t size, uint8_t *out,
                              paged_string_source *source, void *arg)
{
    enum status result = STATUS_OK;

    for (size_t n; size; at += n, out += n, size -= n) {
        const size_t skip = at % STRING_PAGE_BYTES;
        struct string_page page;
        size_t copied = 0;
        enum status st = paged_string_page(
            s, (uint32_t)(at / STRING_PAGE_BYTES), source, arg, &page);

        n = MIN_OF(size, STRING_PAGE_BYTES - skip);
        if (st == STATUS_INCOMPLETE) {
            result = st;
        } else if (st != STATUS_OK) {
            return st;
        } else if (page.bytes.size > skip) {
            copied = MIN_OF(n, page.bytes.size - skip);
            memcpy(out, page.bytes.data + skip, copied);
        }
        memset(out + copied, 0, n - copied);
    }
    return result;
}
