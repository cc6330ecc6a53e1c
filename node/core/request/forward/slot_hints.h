/* slot_hints.h - the current owner of each slot, as far as this shard knows.
 *
 * The cluster map names the owners, but the groups of a move learn its outcome
 * before the map does. Their hints are used until a newer map arrives, so no
 * request has to wait for the meta group.
 *
 * After a slot has moved, a request to the new group must not overtake one that
 * the same connection sent to a former group before the move. While such a
 * write is outstanding, later requests wait (wait_slot.h). While such a read
 * is, later reads wait, because it may follow its slot and see a newer value.
 */
#ifndef NODE_CORE_REQUEST_FORWARD_SLOT_HINTS_H
#define NODE_CORE_REQUEST_FORWARD_SLOT_HINTS_H

#include <stdint.h>

struct cluster_map;
struct forwarded;
struct replica;
struct routed;
struct shard;

enum { SLOT_HINTS_BUCKETS = 251 };

struct slot_hints {
    uint32_t *now;       /* owner per slot; NULL if equal to the map */
    /* The previous owner per slot: 0 if none, UINT32_MAX if several. NULL until
     * a slot has moved. */
    uint32_t *former;
    uint32_t changes;    /* count of ownership changes */
    unsigned writes_out; /* forwarded writes in flight */
    unsigned former_out; /* those sent before the last owner change */
    /* Forwarded reads whose slot has moved since, by a hash of connections. */
    uint32_t detours[SLOT_HINTS_BUCKETS];
};

void slot_hints_release(struct slot_hints *o);

uint32_t slot_hints_group(const struct shard *s, uint16_t slot);

/* Records a former owner's hint that `group` now owns `slot`, and with it the
 * other slots of the same move. */
void slot_hints_set_owner(struct shard *s, uint16_t slot, uint32_t group);
/* Updates the hints when `r` has applied a slot handover, starts or changes its
 * role. */
void slot_hints_moved(struct shard *s, const struct replica *r);
/* Called when s->map has replaced `before`. Discards the hints from peers. */
void slot_hints_map(struct shard *s, const struct cluster_map *before);

/* Returns true if the connection has a write in flight at a former owner of the
 * slot. That write may still be executed there, or be retried. For a read, a
 * read at any former owner counts too. */
bool slot_hints_overtakes(struct shard *s, const struct routed *q);

/* Handles the owner hint `group` (0 if none) in the reply to `w`. */
void slot_hints_heard(struct shard *s, const struct forwarded *w,
                      uint32_t group);
/* Called when the forwarded write `w` is answered or abandoned. */
void slot_hints_answered(struct shard *s, const struct forwarded *w);
/* The same for a read that is `in_order`. */
void slot_hints_read_ended(struct shard *s, const struct forwarded *w);

#endif
