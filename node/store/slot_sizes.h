/* slot_sizes.h - finds the large slots of a store without reading all of it.
 *
 * Keys are not ordered by slot, but those of a large slot are mostly adjacent.
 * The keys are bisected into ranges of small size, which the files' indexes
 * give. A range counts for a slot if its first and last key are in that slot.
 * This takes some hundred seeks. It underestimates a hash tag whose keys
 * alternate with others. */
#ifndef NODE_STORE_SLOT_SIZES_H
#define NODE_STORE_SLOT_SIZES_H

#include "node/store/store_view.h"
#include "proto/large_slots.h"

/* Lists the largest slots that have at least 1 MiB and 1/32 of `file_bytes`,
 * the size of the store's files. WAITS for the disk. Fails as an iterator. */
enum status slot_sizes_measure(struct store_view *view, uint64_t file_bytes,
                               struct large_slots *out);

#endif
