/* tree_owner.h - whose a tree is, as a view of the store shows it.
 *
 * Pages do not say which key, and so which slot, they belong to: the record 'w'
 * does. There are no pages without one. A tree LIVES while that key's record
 * names it; one that has ceased to never lives again. Pure. */
#ifndef NODE_MACHINE_STATE_TREE_OWNER_H
#define NODE_MACHINE_STATE_TREE_OWNER_H

#include "node/machine/move/copy_run.h"

/* Zero-initialised is none; may be used again and again. */
struct tree_owner {
    uint32_t keyspace;
    uint64_t tree;
    uint16_t slot;
    struct buf value; /* of its record 'w' */
};

void tree_owner_release(struct tree_owner *o);

/* Take a record 'w' apart; copies. CORRUPT, WRONG_VERSION */
MUST_CHECK enum status tree_owner_parse(struct tree_owner *o, struct slice key,
                                        struct slice value);

/* OK: it lives, and `*version` is its key's. NOT_FOUND: it does not. The walk
 * stays where it is. CORRUPT, WRONG_VERSION */
MUST_CHECK enum status tree_owner_lives(const struct tree_owner *o,
                                        const struct copy_source *in,
                                        uint64_t *version);

/* The tree that a key's record names; 0: none. CORRUPT, WRONG_VERSION */
MUST_CHECK enum status tree_named_by(struct slice record, uint64_t *tree);

/* Of a tree's id: what its group counted. */
uint64_t tree_number(uint64_t tree);
/* The record 'n': u8 format | 7 x 0 | u64 the number of the group's last tree.
 * CORRUPT, WRONG_VERSION */
enum { TREE_LAST_FORMAT = 1, TREE_LAST_BYTES = 16 };
MUST_CHECK enum status tree_last_parse(struct slice value, uint64_t *out);

/* Does the walk stand at a page of this tree? Then that is its number. */
bool tree_page_here(const struct copy_source *in, uint32_t keyspace,
                    uint64_t tree, uint32_t *page);

#endif
