/* tree_owner.h - finds the key that owns a tree, in a view of the store.
 *
 * Pages do not identify their key or slot; the tree's owner record 'w' does,
 * and no pages exist without one. A tree is live while that key's record refers
 * to it. A dead tree never becomes live again.
 *
 * The owner record is u8 0 | key. A tree that a round stages for a key
 * (proto/op/staging.h) has u8 1 | round | key, until the COMMIT makes it live.
 * It is dead once that round holds no locks. Pure. */
#ifndef NODE_MACHINE_STATE_TREE_OWNER_H
#define NODE_MACHINE_STATE_TREE_OWNER_H

#include "node/machine/move/copy_run.h"
#include "proto/op/round.h"

/* A parsed owner record. Zero it before first use; it can be reused. */
struct tree_owner {
    uint32_t keyspace;
    uint64_t tree;
    uint16_t slot;
    struct round_id round; /* that staged it; number 0 if it has been live */
    struct buf value;      /* value of the owner record, without the round */
};

void tree_owner_release(struct tree_owner *o);

/* Parses and copies an owner record. Returns OK, CORRUPT or WRONG_VERSION. */
enum status tree_owner_parse(struct tree_owner *o, struct slice key,
                             struct slice value);

/* Returns OK and the key's version if the tree is live, NOT_FOUND if it is
 * dead, or CORRUPT or WRONG_VERSION. Does not move the iterator. */
enum status tree_owner_lives(const struct tree_owner *o,
                             const struct copy_source *in, uint64_t *version);

void tree_owner_encode_staged(struct round_id round, struct slice key,
                              struct buf *out);
/* Sets `*out` if the tree is staged, and its round may still commit. Returns
 * OK, CORRUPT or WRONG_VERSION. Moves the iterator. */
enum status tree_owner_is_staging(const struct tree_owner *o,
                                  const struct copy_source *in, bool *out);

/* Gets the ID of the tree to which a key's record refers, or 0. Returns OK,
 * CORRUPT or WRONG_VERSION. */
enum status tree_named_by(struct slice record, uint64_t *tree);

/* Returns the counter part of a tree ID, without the group. */
uint64_t tree_number(uint64_t tree);
/* Parses the record of the last tree number that the group assigned: u8 format
 * | 7 x 0 | u64 number. Returns OK, CORRUPT or WRONG_VERSION. */
enum { TREE_LAST_FORMAT = 1, TREE_LAST_BYTES = 16 };
enum status tree_last_parse(struct slice value, uint64_t *out);

/* Returns true and sets `*page` if the iterator is at a page of this tree. */
bool tree_page_here(const struct copy_source *in, uint32_t keyspace,
                    uint64_t tree, uint32_t *page);

#endif
