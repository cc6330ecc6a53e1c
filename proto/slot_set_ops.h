/* slot_set_ops.h - combines a set of slots with a bitmap of the same layout.
 * Without `restrict`, the compiler would go byte by byte. Pure. */
#ifndef PROTO_SLOT_SET_OPS_H
#define PROTO_SLOT_SET_OPS_H

#include "proto/slot_set.h"

void slot_set_unite(struct slot_set *restrict s, const uint8_t *restrict bits);
void slot_set_intersect(struct slot_set *restrict s,
                        const uint8_t *restrict bits);
void slot_set_subtract(struct slot_set *restrict s,
                       const uint8_t *restrict bits);

#endif
