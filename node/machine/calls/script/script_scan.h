/* script_scan.h - KEYS, SCAN, DBSIZE and RANDOMKEY inside a script or MULTI.
 *
 * They report keys as the script's context sees them: the group's records plus
 * the writes in its scratch host. The group must own all keys that can match,
 * and the script's sender must be allowed to read them. The pattern's prefix
 * decides both, and only keys with that prefix are visited.
 *
 * SCAN reads bounded ranges of keys in the order of their names, and shares the
 * cursors of plain SCAN. For a cursor that the node does not know, each call
 * searches one range, and returns no keys and the same cursor until it is
 * found.
 *
 * No check can prove that no other keys have appeared: see `lists` in
 * script_run.h. Pure. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_SCRIPT_SCAN_H
#define NODE_MACHINE_CALLS_SCRIPT_SCRIPT_SCAN_H

#include "node/machine/calls/script/script_context.h"

/* The keys per SCAN page for a lower COUNT, unless they are long or sparse. */
enum { SCRIPT_SCAN_PAGE_MIN = 1000 };
/* This bit marks a cursor that names a place, also outside scripts. */
enum { SCAN_PLACE_SHIFT = 42 };

/* Each function appends a reply or an error, unless the context stops. */
void script_scan_keys(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer);
void script_scan_scan(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer);
void script_scan_dbsize(struct script_context *c, const struct slice *words,
                        uint32_t n, struct buf *answer);
void script_scan_randomkey(struct script_context *c, const struct slice *words,
                           uint32_t n, struct buf *answer);

/* Likewise for a step of a MULTI (proto/call/listing.h). `room` is scratch. */
void script_scan_step(struct script_context *c, const struct operation *step,
                      struct buf *room, struct buf *answer);

/* Frees the keys that SCAN has read ahead. Call it when a script ends. */
void script_scan_end(struct script_context *c);

/* Returns true if the script's sender has the rights for this KEYS or SCAN. */
bool script_scan_is_allowed(const struct script_context *c,
                            const struct slice *words, uint32_t n);

#endif
