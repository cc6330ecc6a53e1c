/* large_slots.h - the slots that hold much of a group's data.
 *
 * A keyspace that is kept together, a hash tag or one collection can make a
 * slot that large. The other slots are assumed to be of equal size. */
#ifndef PROTO_LARGE_SLOTS_H
#define PROTO_LARGE_SLOTS_H

#include <stdint.h>

enum { LARGE_SLOTS_MAX = 16 };

struct large_slots {
    unsigned n;
    struct large_slot {
        uint16_t slot;
        uint32_t mib; /* on disk */
    } v[LARGE_SLOTS_MAX];
};

#endif
