/* group_slots.h - how many slots still have to move because of some groups. */
#ifndef CLIENT_VIEW_GROUP_SLOTS_H
#define CLIENT_VIEW_GROUP_SLOTS_H

#include "client/view/survey.h"

/* These: one, or all from an id on. */
struct group_choice {
    uint32_t first;
    bool more;
};
static inline bool group_is_chosen(const struct group_choice *c, uint32_t group)
{
    return group == c->first || (c->more && group > c->first);
}

/* What one group gives to another. */
struct group_flow {
    uint32_t from, to;
    unsigned slots;
    uint64_t bytes; /* about: as if each of `from`'s slots had as many */
};

/* By `map`, as if all that are to serve did. `s` (NULL: bytes do not matter):
 * what the groups have. Gives how many flows in `*out`, to be freed. */
unsigned group_flows(const struct cluster_map *map, const struct survey *s,
                     const struct group_choice *c, struct group_flow **out);

/* The sum of their slots. */
unsigned group_slots_left(const struct cluster_map *map,
                          const struct group_choice *c);

/* An estimate of the bytes in so many of a group's slots. */
uint64_t group_slots_bytes(const struct survey *s, uint32_t group,
                           unsigned slots);

#endif
