/* page.h - a row of byte strings: a page of a tree, or a packed collection.
 *
 *   u8 level | u8 0 | u16 n | n x u16: where each ends | the strings | zeroes
 *
 * Ends count from the first string's beginning. No string is empty. Leaves have
 * level 0. The zeroes of a packed one make up one of few sizes (page_padded):
 * a store can write it over itself as it grows; readers take any number.
 *
 * Pure. Opening a page looks at its head only; each string is checked when it
 * is used, so damage costs nothing until it is met. */
#ifndef NODE_MACHINE_COLLECTION_PAGE_H
#define NODE_MACHINE_COLLECTION_PAGE_H

#include "proto/base/bytes.h"

enum { PAGE_HEAD_BYTES = 4, PAGE_BYTES_MAX = UINT16_MAX };

struct page {
    const uint8_t *data;
    uint32_t n;
    uint32_t used; /* bytes without the zeroes */
    uint32_t size; /* ... and with them */
};

/* Where the first `n` strings end. */
static inline uint32_t page_end(const struct page *p, uint32_t n)
{
    return n ? get_u16(p->data + PAGE_HEAD_BYTES + 2 * (size_t)(n - 1)) : 0;
}

static inline uint32_t page_base(const struct page *p)
{
    return PAGE_HEAD_BYTES + 2 * p->n;
}

/* False: it is no page of that level. Borrows. */
static inline bool page_open(struct slice bytes, unsigned level,
                             struct page *out)
{
    if (bytes.size < PAGE_HEAD_BYTES || bytes.size > PAGE_BYTES_MAX + 1 ||
        get_u16(bytes.data) != level)
        return false;
    *out = (struct page){.data = bytes.data, .n = get_u16(bytes.data + 2),
                         .size = (uint32_t)bytes.size};
    if (page_base(out) > out->size)
        return false;
    out->used = page_base(out) + page_end(out, out->n);
    return out->used <= out->size;
}

/* String `i`, which is below n. Empty: the page is damaged. */
static inline struct slice page_string(const struct page *p, uint32_t i)
{
    uint32_t from = page_base(p) + page_end(p, i);
    uint32_t to = page_base(p) + page_end(p, i + 1);

    return from <= to && to <= p->used ? slice_of(p->data + from, to - from)
                                       : slice_of(p->data, 0);
}

/* `size` rounded up to an eighth of the next power of two, or to 16. */
size_t page_padded(size_t size);

/* Make the `size` bytes at `data` an empty page. */
void page_init(struct page *p, uint8_t *data, size_t size, unsigned level);

/* What a page uses when the `drop` strings from `at` on have given way to one
 * of `size` bytes (0: to none). 0: it has no such strings, or is damaged. */
size_t page_used_after(const struct page *p, uint32_t at, uint32_t drop,
                       size_t size);

/* These change a page in place; `data` is p->data. False, with nothing changed:
 * one is damaged, or p->size is too little. */

/* As page_used_after() says. `string` lies elsewhere. */
MUST_CHECK bool page_splice(struct page *p, uint8_t *data, uint32_t at,
                            uint32_t drop, struct slice string);
/* It gets the strings of another from `at` on, behind its own. */
MUST_CHECK bool page_append(struct page *p, uint8_t *data,
                            const struct page *from, uint32_t at);

#endif
