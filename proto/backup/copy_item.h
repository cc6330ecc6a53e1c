/* copy_item.h - the encoding of store records in slot moves and backups.
 *
 *   item  u8 kind | u8 0 | u16 0 | u32 mark | u32 key's size |
 *         u32 value's size | key | value
 *
 * Little-endian. Keys and values have the store's format (node/store/layout.h);
 * the parts needed outside the store are defined here. The pages of a move
 * (node/machine/move/copy_page.h) and the chunks of a backup consist of items.
 *
 * Trees, which hold large collections, come last. Their items have keys of kind
 * 't' and, unlike pages in a store, identify their owner:
 *
 *   't' keyspace tree        the value of its record 'w': u8 0 | the user's key
 *   't' keyspace tree page   u16 slot | the page
 *
 * The first form precedes all pages of its tree. With kind COPY_SAME, it
 * represents the whole tree. Pure. */
#ifndef PROTO_BACKUP_COPY_ITEM_H
#define PROTO_BACKUP_COPY_ITEM_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    COPY_ITEM_BYTES = 16,
    /* Header size of a user key's record, and the offset of its version. */
    COPY_VALUE_HEADER_BYTES = 20,
    COPY_VALUE_VERSION_AT = 4,
    COPY_FLUSH_KEY_BYTES = 5,
    COPY_TREE_KEY_BYTES = 13,
    COPY_PAGE_KEY_BYTES = 17,
    COPY_PAGE_SLOT_BYTES = 2,
};

enum copy_kind {
    /* A store record: user data ('d'), a fencing token ('f'), a keyspace ('k'),
     * the tree counter ('n') or part of a tree ('t'). */
    COPY_RECORD = 1,
    COPY_GONE,         /* the key has no value */
    /* The next kinds describe an 'r' record (cached replies). Their key ends in
     * a u16be count of the replies already visited. */
    COPY_RESULT,       /* u64 sequence | u64 not_after | reply */
    COPY_CLIENT,       /* client state: u64 acknowledged | u64 not_after_max */
    COPY_HERE,         /* no data; only advances the position */
    /* Incremental backups only: just the record's header, because an earlier
     * backup has the value with the same version. */
    COPY_SAME,
    /* Level 9: deletes all keys and trees of a keyspace. The key is 'u'
     * keyspace. Fencing tokens stay. In a backup, see backup_file.h. */
    COPY_FLUSH,
    /* Archives only (level 9): sets bits in a tree's page. The value is u16
     * slot | runs (page_bits.h). It is ignored if the page is absent or too
     * short, as in a base that is ahead of the log. */
    COPY_BITS,
    COPY_KIND_LAST = COPY_BITS,
};

struct copy_item {
    enum copy_kind kind;
    /* A slot move copies changed records in repeated passes. This is the pass
     * that marked the record for copying. */
    uint32_t mark;
    struct slice key;
    struct slice value;
};

void copy_item_append(const struct copy_item *i, struct buf *out);
/* Decodes one item, which points into the input. Fails with CORRUPT, or with
 * WRONG_VERSION for an unknown kind. */
enum status copy_item_read(struct reader *r, struct copy_item *out);

/* Sets `at` to the position after an item: its big-endian mark, then its
 * key. */
void copy_position_after(const struct copy_item *i, struct buf *at);

/* Whether an item belongs to one slot or to all groups. */
enum copy_owner {
    COPY_OF_SLOT,  /* a key's record, fencing token or B+tree */
    /* keyspace, session or next tree number, which any group may need */
    COPY_OF_ALL,
};
/* Sets `*owner`, and for COPY_OF_SLOT also `*slot` and `*keyspace`. Fails with
 * CORRUPT if the item is malformed. */
enum status copy_item_owner(const struct copy_item *i, enum copy_owner *owner,
                            uint16_t *slot, uint32_t *keyspace);
/* Returns true for the record of a user key (not of its fencing token). */
bool copy_item_is_data(const struct copy_item *i);
/* The same, except for receipts (proto/op/round.h), which users never see. */
bool copy_item_is_counted(const struct copy_item *i);
/* Returns true for the record of a tree or of a tree page. */
bool copy_item_is_tree(const struct copy_item *i);

/* Returns what follows the slot in the value of a tree's page. */
static inline struct slice copy_item_page(const struct copy_item *i)
{
    return slice_of(i->value.data + COPY_PAGE_SLOT_BYTES,
                    i->value.size - COPY_PAGE_SLOT_BYTES);
}

/* Returns the feature level that an item needs, or 0 if SERVING_LEVEL_MIN will
 * do. A form that no release has written needs the unreleased level. */
unsigned copy_item_level(const struct copy_item *i);
/* Returns the highest level of these items. */
unsigned copy_items_level(struct slice items);
/* Returns the value limit (value_limit.h) that an item needs. It is too low for
 * a paged string, and for an element that is just above a limit. */
unsigned copy_item_steps(const struct copy_item *i);
/* The message for a cluster that is below such a level. */
#define COPY_NEEDS_UPGRADE                                                     \
    "this data needs feature level 11: upgrade all nodes, then run "           \
    "`coatcheck upgrade`"

#endif
