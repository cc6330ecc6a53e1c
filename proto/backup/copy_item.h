/* copy_item.h - records as they travel to another group, or into a backup.
 *
 *   item  u8 kind | u8 0 | u16 0 | u32 mark | u32 key's size |
 *         u32 value's size | key | value
 *
 * Little-endian. Keys and values are those of a group's store, as
 * node/store/layout.h has them; what others have to know of them is here. A
 * move's pages are made of items (node/machine/move/copy_page.h), and so are
 * the chunks of a backup.
 *
 * TREES, which large collections are, come behind all else. Their items have
 * keys of the kind 't' and say whose they are, which pages in a store do not:
 *
 *   't' keyspace tree        the value of its record 'w': u8 0 | the user's key
 *   't' keyspace tree page   u16 slot | the page
 *
 * The former comes before any page of its tree. As COPY_SAME it stands for the
 * tree with all its pages. Pure. */
#ifndef PROTO_BACKUP_COPY_ITEM_H
#define PROTO_BACKUP_COPY_ITEM_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    COPY_ITEM_BYTES = 16,
    /* Of a key's record: how it begins, and where its version stands. */
    COPY_VALUE_HEADER_BYTES = 20,
    COPY_VALUE_VERSION_AT = 4,
    COPY_TREE_KEY_BYTES = 13,
    COPY_PAGE_KEY_BYTES = 17,
    COPY_PAGE_SLOT_BYTES = 2,
};

enum copy_kind {
    COPY_RECORD = 1,   /* this key has this value: 'd', 'f', 'k', 'n', 't' */
    COPY_GONE,         /* it has none */
    /* Of a record 'r', behind whose key stands u16be how many of its results
     * were looked at: */
    COPY_RESULT,       /* u64 sequence | u64 not_after | reply */
    COPY_CLIENT,       /* what its sender has: u64 acknowledged |
                          u64 not_after_max */
    COPY_HERE,         /* nothing; the walk stands here */
    COPY_SAME,         /* of a backup: the beginning of this key's record. The
                          value behind it is in an earlier backup, with this
                          version */
    COPY_KIND_LAST = COPY_SAME,
};

struct copy_item {
    enum copy_kind kind;
    uint32_t mark;     /* of a move: which pass left the mark that brought it */
    struct slice key;
    struct slice value;
};

void copy_item_append(const struct copy_item *i, struct buf *out);
/* Read one; borrows. CORRUPT; WRONG_VERSION: a kind that is not known. */
MUST_CHECK enum status copy_item_read(struct reader *r, struct copy_item *out);

/* `at` becomes the place behind an item: the mark, big-endian, and its key. */
void copy_behind(const struct copy_item *i, struct buf *at);

/* Whose it is. */
enum copy_owner {
    COPY_OF_SLOT,  /* the record of a key, of its fence, of its tree */
    COPY_OF_ALL,   /* of a keyspace, of who writes, the next tree's number: any
                      group may need it */
};
/* `*slot` and `*keyspace` of the former. CORRUPT: a key that is none. */
MUST_CHECK enum status copy_item_owner(const struct copy_item *i,
                                       enum copy_owner *owner, uint16_t *slot,
                                       uint32_t *keyspace);
/* Is it the record of a user's key (not a fence)? */
bool copy_item_is_data(const struct copy_item *i);
/* ... of a tree, or of one of its pages? */
bool copy_item_is_tree(const struct copy_item *i);

#endif
