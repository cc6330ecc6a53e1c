/* paged_string.c - see paged_string.h. */
#include "node/machine/paged_string.h"

enum status paged_string_parse(struct slice body, struct paged_string *out)
{
    struct layout_collection head;
    uint32_t pages;

    if (layout_collection_parse(LAYOUT_TREE, body, &head) != STATUS_OK ||
        !head.bytes || head.bytes > VALUE_BYTES_MAX)
        return STATUS_CORRUPT;
    *out = (struct paged_string){head.tree, (uint32_t)head.bytes};
    pages = paged_string_pages(out);
    if (head.pages != pages ||
        body.size != LAYOUT_TREE_HEAD_BYTES + (pages + 7) / 8 ||
        (pages % 8 && body.data[body.size - 1] >> pages % 8))
        return STATUS_CORRUPT;
    memcpy(out->stored, body.data + LAYOUT_TREE_HEAD_BYTES, (pages + 7) / 8);
    return STATUS_OK;
}

struct slice paged_string_body(const struct paged_string *s, uint8_t *at)
{
    const uint32_t pages = paged_string_pages(s);
    const struct layout_collection head = {
        .tree = s->tree, .count = pages, .bytes = s->size, .pages = pages};
    const size_t size = layout_collection_write(at, &head);

    memcpy(at + size, s->stored, (pages + 7) / 8);
    return slice_of(at, size + (pages + 7) / 8);
}

bool paged_string_fits(const struct paged_string *s, uint32_t page, size_t size)
{
    return size && size <= STRING_PAGE_BYTES &&
           (uint64_t)page * STRING_PAGE_BYTES + size <= s->size;
}

enum status paged_string_read(const struct paged_string *s, size_t at,
                              size_t size, uint8_t *out,
                              paged_string_source *source, void *arg)
{
    enum status result = STATUS_OK;

    for (size_t n; size; at += n, out += n, size -= n) {
        const uint32_t page = (uint32_t)(at / STRING_PAGE_BYTES);
        const size_t skip = at % STRING_PAGE_BYTES;
        size_t copied = 0;

        n = MIN_OF(size, STRING_PAGE_BYTES - skip);
        if (at < s->size && paged_string_has(s, page)) {
            struct slice bytes;
            enum status st = source(arg, s->tree, page, &bytes);

            if (st == STATUS_INCOMPLETE) {
                result = st;
            } else if (st != STATUS_OK) {
                return st == STATUS_NOT_FOUND ? STATUS_CORRUPT : st;
            } else if (!paged_string_fits(s, page, bytes.size)) {
                return STATUS_CORRUPT;
            } else if (bytes.size > skip) {
                copied = MIN_OF(n, bytes.size - skip);
                memcpy(out, bytes.data + skip, copied);
            }
        }
        memset(out + copied, 0, n - copied);
    }
    return result;
}
