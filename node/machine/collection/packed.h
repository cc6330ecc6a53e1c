/* packed.h - a small collection, whose elements stand in its key's record.
 *
 * Behind the note (collection.h) the record has one page (page.h) of level 0.
 * Its strings are cells (cell.h) without hashes, with nothing apart; so the
 * page uses 4 bytes more than quotas count. Their order:
 *
 *   hashes, lists          as they were put
 *   sorted sets, streams   element_compare()
 *   sets                   packed_set_order()
 *
 * Damage stops the call as CORRUPT. */
#ifndef NODE_MACHINE_COLLECTION_PACKED_H
#define NODE_MACHINE_COLLECTION_PACKED_H

#include "node/machine/calls/call.h"
#include "node/machine/collection/cell.h"
#include "node/machine/collection/page.h"

enum {
    PACKED_COUNT_MAX = 128,
    PACKED_BYTES_MAX = 2048, /* as quotas count */
    PACKED_FRONT_MAX = 96,   /* of a body, before the page */
};

struct packed {
    struct call *call;
    uint8_t type;     /* enum layout_type */
    uint8_t has;      /* enum cell_has */
    struct page page; /* the host's bytes, until they change */
    uint8_t *own;     /* from then on */
};

void packed_init(struct packed *p, struct call *c, enum layout_type type);
/* Behind packed_init(). Borrows `rest`. False: it is damaged. */
MUST_CHECK bool packed_load(struct packed *p,
                            const struct layout_collection *head,
                            struct slice rest);
struct layout_collection packed_head(const struct packed *p);
/* The record's body, which begins with `front`. Empty: the call has stopped. */
struct slice packed_body(struct packed *p, struct slice front);

/* Shorter names first, which sorts integers, as Redis' small sets do; so those
 * that begin with a minus come before the others, the other way round. */
int packed_set_order(struct slice a, struct slice b);

/* `place` is below the count. False: the call has stopped. */
MUST_CHECK bool packed_at(struct packed *p, uint32_t place,
                          struct element *out);
/* False: no element has that name. */
MUST_CHECK bool packed_find(struct packed *p, struct slice name,
                            uint32_t *place);
/* As collection_search(). */
uint32_t packed_search(struct packed *p, collection_before *before,
                       const void *arg);

/* The `drop` elements from `place` on give way to `e` (NULL: to none), which
 * goes where it belongs: in hashes and lists that is `place`. False, with
 * nothing changed: it would be too large. */
MUST_CHECK bool packed_splice(struct packed *p, uint32_t place, uint32_t drop,
                              const struct element *e);

#endif
