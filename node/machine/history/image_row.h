/* image_row.h - the rows in which a group keeps its changes for the archive.
 *
 *   '~i' cut:u64be slot:u16be since:u64be patch:u8 storekey      an image
 *   '~s' cut:u64be      a seal: u64 id | u64 version | u64 clock | slots
 *   '~Ki'               the state: u8 format | u8 1 on, 2 bits | five u64
 *
 * An IMAGE is the last state of a record between cut `cut` and the next. Its
 * value is the record, or empty if that was deleted. With `patch` 1, only the
 * deadline changed, and the value is the record's new header. The changes from
 * cut A to cut B are the images with A <= cut < B. Apply those of one slot in
 * the order of cut, since, patch and store key.
 *
 * Images cover keys ('d'), fencing tokens ('f'), trees ('t', as in
 * copy_item.h), the tree counter ('n') and cached replies ('r').
 *
 * A write of a Bloom filter's page also has a CHANGE: a row whose key is the
 * image's, followed by version:u64be count:u32be. If the write only set bits,
 * the value has them (page_bits.h), and the image is not written. Otherwise the
 * value is empty, which says that the image supersedes the earlier changes.
 *
 * A flush by range has one image: the key 'u' keyspace in IMAGE_SLOT_FLUSH,
 * whose value is the group's slots (proto/archive/images.h).
 *
 * A SEAL is written with its cut, but counts only once `sealed` has reached it.
 * Pure. */
#ifndef NODE_MACHINE_HISTORY_IMAGE_ROW_H
#define NODE_MACHINE_HISTORY_IMAGE_ROW_H

#include "node/machine/history/images.h"
#include "node/store/layout.h"
#include "proto/archive/images.h"

enum {
    IMAGE_CUT_KEY_BYTES = 10,
    IMAGE_PREFIX_BYTES = IMAGE_CUT_KEY_BYTES + 11,
    IMAGE_CHANGE_KEY_BYTES = LAYOUT_PAGE_KEY_BYTES + 12, /* after the prefix */
    IMAGE_SLOT_ALL = SLOT_COUNT, /* 'n' and 'r', which every group needs */
    IMAGE_SLOT_FLUSH,
};

struct image_key {
    uint64_t cut;
    uint16_t slot;
    uint64_t since; /* orders two owners of the slot between the same cuts */
    bool patch;
    struct slice key; /* borrowed */
};

/* Returns the key of a seal (HISTORY_SEAL), or the prefix of a cut's images
 * (HISTORY_IMAGE). */
static inline struct slice image_cut_key(uint8_t at[IMAGE_CUT_KEY_BYTES],
                                         enum layout_history kind, uint64_t cut)
{
    at[0] = LAYOUT_HISTORY;
    at[1] = (uint8_t)kind;
    put_be64(at + 2, cut);
    return slice_of(at, IMAGE_CUT_KEY_BYTES);
}

/* Writes what precedes k->key in an image's key. */
static inline struct slice image_prefix(uint8_t at[IMAGE_PREFIX_BYTES],
                                        const struct image_key *k)
{
    image_cut_key(at, HISTORY_IMAGE, k->cut);
    at[10] = (uint8_t)(k->slot >> 8);
    at[11] = (uint8_t)k->slot;
    put_be64(at + 12, k->since);
    at[20] = k->patch;
    return slice_of(at, IMAGE_PREFIX_BYTES);
}

static inline bool image_is_change(const struct image_key *k)
{
    return k->key.data[0] == LAYOUT_PAGE &&
           k->key.size == IMAGE_CHANGE_KEY_BYTES;
}

/* Fails with CORRUPT if `key` is not the key of an image. */
enum status image_key_parse(struct slice key, struct image_key *out);

/* Converts an image to a COPY_RECORD, COPY_GONE, COPY_FLUSH or COPY_SAME item.
 * The last applies only to a record of the same version. The item borrows from
 * the key, `value` and `scratch`. */
struct copy_item image_item(const struct image_key *k, struct slice value,
                            struct buf *scratch);

/* The key of the state. A group without this record has a zeroed state. */
struct slice image_state_key(void);
void image_state_encode(const struct images *state, struct buf *out);
/* Fails with CORRUPT or WRONG_VERSION. */
enum status image_state_decode(struct slice value, struct images *out);

#endif
