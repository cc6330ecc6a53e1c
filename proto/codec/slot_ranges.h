/* slot_ranges.h - the field `slots` of a ClusterMap, without protobuf-c.
 *
 * A map created below feature level 8 has thousands of ranges, and they are
 * nearly all of its bytes. The encoding is exactly that of protobuf-c.
 * `owner` has SLOT_COUNT elements: the group of each slot. */
#ifndef PROTO_CODEC_SLOT_RANGES_H
#define PROTO_CODEC_SLOT_RANGES_H

#include <stdint.h>

#include "proto/base/bytes.h"

/* Appends a complete ClusterMap to `out`. `rest` is a ClusterMap without
 * ranges, with its fields in ascending order. */
void slot_ranges_insert(struct slice rest, const uint32_t *owner,
                        struct buf *out);

/* Fill `owner` from a ClusterMap, and append its other fields to `rest`. False
 * if it is malformed, or unless its ranges cover every slot once, in order. */
bool slot_ranges_extract(struct slice map, uint32_t *owner, struct buf *rest);

#endif
