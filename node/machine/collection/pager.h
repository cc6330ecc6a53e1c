/* pager.h - the pages of one large collection: their numbers, and the host.
 *
 * A queue takes and gives back pages for years, so numbers are used again, the
 * last one first. A few SPARE ones stand in the collection's record:
 *
 *   u32 the first page of more | u8 n | 16 x u32: n numbers, then zeroes
 *
 * The others stand in a chain of pages, of which all but the first are full:
 *
 *   u8 255 | u8 0 | u16 n | u32 the next | n x u32, up to 1,022 | zeroes
 *
 * A number is new only if there is no spare one, so `next` is the most pages
 * that the collection ever had at once. PAGE_NONE ends the chain.
 *
 * What goes wrong stops the call (call.h). From then on nothing is written, but
 * pages are still asked for as long as the host only lacks them. */
#ifndef NODE_MACHINE_COLLECTION_PAGER_H
#define NODE_MACHINE_COLLECTION_PAGER_H

#include "node/machine/calls/call.h"
#include "node/machine/collection/page.h"

#define PAGE_NONE UINT32_MAX
enum { PAGER_SPARE_MAX = 16, PAGER_BYTES = 5 + 4 * PAGER_SPARE_MAX };
enum { PAGER_CHAIN_LEVEL = 255 }; /* with which a page of the chain begins */

struct pager {
    struct call *call;
    uint64_t id;   /* of its tree, as the host knows it */
    uint32_t next; /* all its pages have numbers below */
    uint32_t chain;
    uint32_t n_spare;
    bool refused;  /* the host takes no more names */
    uint32_t spare[PAGER_SPARE_MAX];
};

/* Without pages, and with a new id for `key`. */
void pager_plant(struct pager *p, struct call *c, struct slice key);
/* From and to the PAGER_BYTES of a record. False: they are damaged. */
MUST_CHECK bool pager_load(struct pager *p, struct call *c,
                           const struct layout_collection *head,
                           const uint8_t *at);
void pager_save(const struct pager *p, uint8_t *at);

static inline bool pager_stopped(const struct pager *p)
{
    return p->call->stop != STATUS_OK || p->call->failed;
}

/* Stop the call for what was read; gives false. */
bool pager_damaged(struct pager *p);

/* False: the call has stopped. Lent until that page is written. */
MUST_CHECK bool pager_read(struct pager *p, uint32_t number, struct slice *out);
/* The same of what is apart (cell.h): `*s` says where, and becomes that. */
MUST_CHECK bool pager_read_apart(struct pager *p, struct slice *s);
/* As the host's page_write. NULL: the call has stopped. */
uint8_t *pager_write(struct pager *p, uint32_t number, size_t size,
                     size_t kept);
/* The same of its page_patch. */
uint8_t *pager_patch(struct pager *p, uint32_t number, size_t size,
                     size_t offset);
/* A number for a page that is written next. PAGE_NONE: the call has stopped. */
uint32_t pager_take(struct pager *p);
/* The page goes, and its number is spare. */
void pager_drop(struct pager *p, uint32_t number);

/* A new page of these bytes; gives its number, or PAGE_NONE. `*at`, unless that
 * is NULL, is where they can still be changed. */
uint32_t pager_add(struct pager *p, struct slice bytes, uint8_t **at);

#endif
