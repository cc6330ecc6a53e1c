/* slot_balance.h - which slots have to go where when groups come, go or weigh
 * something else.
 *
 * A slot goes from a group that has more than its share to one that has less,
 * and only where the hash ring (slot.h) would have it. But who has none, or
 * lacks more than a quarter, gets all of its share: a ring's shares differ by
 * as much. So a group that joins takes its share, all others only give, and the
 * ring and what is may differ for good. What a group has that is to go, goes
 * whole. Pure. */
#ifndef PROTO_MAP_SLOT_BALANCE_H
#define PROTO_MAP_SLOT_BALANCE_H

#include "proto/slot.h"

/* How many slots are each member's share: they add up to SLOT_COUNT, and are in
 * proportion to the weights. */
void place_shares(const struct ring_member *members, unsigned n,
                  uint32_t *shares);

/* Who should have each slot, `owner` being who has it: in `wanted`, which has
 * SLOT_COUNT groups and may be `owner`. Owners that are not among the members,
 * which are sorted by group, are to go. Gives how many slots move. Needs
 * n > 0. Asked again about what it said, it moves nothing. */
unsigned slot_balance(const uint32_t *owner, const struct ring_member *members,
                     unsigned n, uint32_t *wanted);

#endif
