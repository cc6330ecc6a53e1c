/* paged_string.h - the format of a string that is stored in pages (feature
 * level 7; docs/decisions/0126).
 *
 * Its record has the type LAYOUT_TYPE_PAGED and the flag LAYOUT_TREE, so it is
 * moved, deleted and counted like a large collection. The body is
 *
 *   layout_collection | one bit per page, lowest first: the page is stored
 *
 * with `bytes` the string's length, and `count` and `pages` the number of pages
 * that cover it. Page n (layout_page_key) holds the bytes from
 * n * STRING_PAGE_BYTES on. A stored page is not empty, but may be short. Bytes
 * that no page holds are zero.
 *
 * A string above STRING_DENSE_MAX is *sparse* (level 9), and its record also
 * has SPARSE_RECORD_FLAG. Its pages are numbered as they are first written, and
 * found through directory pages of DIRECTORY_PAGES links each. The body is
 *
 *   layout_collection | one link per directory
 *
 * with `count` the string's length, and `bytes` STRING_PAGE_BYTES for each
 * stored page or directory. A link is a u32: 0 for a hole, or 1 + the number in
 * the tree. Pure. */
#ifndef NODE_MACHINE_PAGED_STRING_H
#define NODE_MACHINE_PAGED_STRING_H

#include "node/store/layout.h"
#include "proto/op/sparse_string.h"

enum {
    STRING_PAGE_BYTES = 4096,
    STRING_FLAT_MAX = 16 << 10, /* a paged string is longer than this */
    STRING_PAGES_MAX = STRING_DENSE_MAX / STRING_PAGE_BYTES, /* if dense */
    LINK_BYTES = 4,
    DIRECTORY_PAGES = STRING_PAGE_BYTES / LINK_BYTES,
    PAGED_STRING_BODY_MAX = LAYOUT_TREE_HEAD_BYTES + STRING_PAGES_MAX / 8,
};

struct paged_string {
    uint64_t tree;
    uint32_t size;                        /* length of the string */
    /* Bitmap of the stored pages, or a sparse string's links to directories;
     * zero beyond the last. */
    uint8_t stored[STRING_PAGES_MAX / 8];
    uint32_t numbers; /* sparse: all numbers in the tree are below this */
    uint32_t used;    /* sparse: how many of them exist */
};

static inline bool paged_string_is_sparse(const struct paged_string *s)
{
    return s->size > STRING_DENSE_MAX;
}

/* Returns the length of a paged string, given the start of its body. */
static inline size_t paged_string_length(const struct layout_collection *head)
{
    return head->count > STRING_DENSE_MAX ? head->count : head->bytes;
}

static inline uint32_t paged_string_pages(const struct paged_string *s)
{
    return (s->size + STRING_PAGE_BYTES - 1) / STRING_PAGE_BYTES;
}

/* Returns false if a dense string's page is a hole. `page` must be below
 * STRING_PAGES_MAX. */
static inline bool paged_string_has(const struct paged_string *s, uint32_t page)
{
    return s->stored[page / 8] >> page % 8 & 1;
}

/* Parses a record's whole body. Returns OK or CORRUPT. */
enum status paged_string_parse(struct slice body, struct paged_string *out);
/* Write the body to `at`, which has PAGED_STRING_BODY_MAX bytes of room. */
struct slice paged_string_body(const struct paged_string *s, uint8_t *at);

/* Read a stored page, which is borrowed until the next call. */
typedef enum status paged_string_source(void *arg, uint64_t tree, uint32_t page,
                                        struct slice *out);

/* Reads the directory that covers a page of a sparse string. It is empty if all
 * its pages are holes. Errors are those of paged_string_read(). */
enum status paged_string_directory(const struct paged_string *s, uint32_t page,
                                   paged_string_source *source, void *arg,
                                   struct slice *out);

struct string_page {
    uint32_t number;    /* in the tree; undefined for a hole */
    struct slice bytes; /* empty for a hole, and after an error */
};

/* Reads a page of the string. Errors are those of paged_string_read(). */
enum status paged_string_page(const struct paged_string *s, uint32_t page,
                              paged_string_source *source, void *arg,
                              struct string_page *out);

/* Copies `size` bytes from offset `at` to `out`, with zeroes past the string's
 * end. Pages are read in ascending order. Returns any error of `source`; after
 * INCOMPLETE, the other pages are still requested. Returns CORRUPT if a page is
 * NOT_FOUND or has an invalid size. */
enum status paged_string_read(const struct paged_string *s, size_t at,
                              size_t size, uint8_t *out,
                              paged_string_source *source, void *arg);

#endif
