/* slot_hints.h - the current owner of each slot, as far as this shard knows.
 *
 * The cluster map names the owners, but the groups of a move learn its outcome
 * before the map does. Their hints are used until a newer map arrives, so no
 * request has to wait for the meta group.
 *
 * After a slot has moved, a request to the new group must not overtake one that
 * the same connection sent to a former group before the move. While such a
 * request is outstanding, later ones wait (wait_slot.h). */
#ifndef NODE_CORE_REQUEST_SLOT_HINTS_H
#define NODE_CORE_REQUEST_SLOT_HINTS_H

#include <stdbool.h>
#include <stdint.h>

struct cluster_map;
struct forwarded;
struct replica;
struct routed;
struct shard;

struct slot_hints {
    uint32_t *now;       /* by slot; NULL: as the map has it */
    uint32_t *former;    /* by slot: the group that had it before; 0: none;
                            UINT32_MAX: several, one after the other. NULL: no
                            slot has moved */
    uint32_t changes;    /* how often some slot's group has changed */
    unsigned writes_out; /* writes passed on and not answered; */
    unsigned former_out; /* ... of them, since before the last change */
};

void slot_hints_release(struct slot_hints *o);

uint32_t slot_hints_group(const struct shard *s, uint16_t slot);

/* `group` has this slot, as one says that had it; so it has whatever else moves
 * there with it. */
void slot_hints_told(struct shard *s, uint16_t slot, uint32_t group);
/* A replica here has applied that slots came for good, or went; or it begins,
 * and may have. */
void slot_hints_moved(struct shard *s, const struct replica *r);
/* s->map is a younger one than `before`. What others have told is forgotten. */
void slot_hints_map(struct shard *s, const struct cluster_map *before);

/* Has the connection something out to a group that had the slot before? It may
 * still be executed there, or come again. */
bool slot_hints_overtakes(struct shard *s, const struct routed *q);

/* What was passed on was answered, with a hint who has its slot; 0: none. */
void slot_hints_heard(struct shard *s, const struct forwarded *w,
                      uint32_t group);
/* It was a write, or nobody waits for one any more. */
void slot_hints_answered(struct shard *s, const struct forwarded *w);

#endif
