/* pager.h - allocates, reads and writes the pages of one large collection.
 *
 * A queue allocates and frees pages for years, so page numbers are reused, last
 * freed first. A few free numbers are kept in the collection's record:
 *
 *   u32 first page of the chain | u8 n | 16 x u32: n numbers, then zeroes
 *
 * The rest are in a chain of pages, of which all but the first are full:
 *
 *   u8 255 | u8 0 | u16 n | u32 next page | n x u32, up to 1,022 | zeroes
 *
 * A new number is used only if none is free, so `next` is the collection's peak
 * page count. PAGE_NONE ends the chain.
 *
 * Any failure stops the call (call.h). Nothing is written after that, but reads
 * continue as long as the only problem is missing pages. */
#ifndef NODE_MACHINE_COLLECTION_PAGER_H
#define NODE_MACHINE_COLLECTION_PAGER_H

#include "node/machine/calls/call.h"
#include "node/machine/collection/page.h"

#define PAGE_NONE UINT32_MAX
enum { PAGER_SPARE_MAX = 16, PAGER_BYTES = 5 + 4 * PAGER_SPARE_MAX };
enum { PAGER_CHAIN_LEVEL = 255 }; /* first byte of a free-list page */

struct pager {
    struct call *call;
    uint64_t id;   /* tree ID, assigned by the host */
    uint32_t next; /* lowest page number never used */
    uint32_t chain;
    uint32_t n_spare;
    bool refused;  /* the host accepts no more page requests */
    uint32_t spare[PAGER_SPARE_MAX];
};

/* Initializes an empty pager with a new tree ID for `key`. */
void pager_create(struct pager *p, struct call *c, struct slice key);
/* These decode and encode the PAGER_BYTES in a record. pager_load() returns
 * false if they are corrupt. */
MUST_CHECK bool pager_load(struct pager *p, struct call *c,
                           const struct layout_collection *head,
                           const uint8_t *at);
void pager_save(const struct pager *p, uint8_t *at);

static inline bool pager_stopped(const struct pager *p)
{
    return p->call->stop != STATUS_OK || p->call->failed;
}

/* Stops the call with CORRUPT and returns false. */
bool pager_damaged(struct pager *p);

/* Reads a page, valid until it is written. Returns false if the call has
 * stopped. */
MUST_CHECK bool pager_read(struct pager *p, uint32_t number, struct slice *out);
/* Replaces the out-of-line reference in `*s` (cell.h) with the bytes that it
 * refers to. Otherwise like pager_read(). */
MUST_CHECK bool pager_read_apart(struct pager *p, struct slice *s);
/* Resizes a page, keeping its first `kept` bytes, and returns it for writing.
 * Returns NULL if the command is aborted. */
uint8_t *pager_write(struct pager *p, uint32_t number, size_t size,
                     size_t kept);
/* Returns a page of which the caller changes only the four bytes at `offset`,
 * or NULL if the command is aborted. */
uint8_t *pager_patch(struct pager *p, uint32_t number, size_t size,
                     size_t offset);
/* Changes one byte behind an out-of-line reference that has been read. */
void pager_patch_apart(struct pager *p, struct slice where, size_t offset,
                       uint8_t byte);
/* Allocates a page, which the caller must write. Returns PAGE_NONE if the call
 * has stopped. */
uint32_t pager_take(struct pager *p);
/* Deletes a page and frees its number. */
void pager_drop(struct pager *p, uint32_t number);

/* Writes `bytes` to a new page and returns its number, or PAGE_NONE. If `at` is
 * not NULL, it receives a writable pointer to the page. */
uint32_t pager_add(struct pager *p, struct slice bytes, uint8_t **at);

#endif
