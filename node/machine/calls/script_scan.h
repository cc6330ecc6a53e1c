/* script_scan.h - KEYS, SCAN, DBSIZE and RANDOMKEY inside a script.
 *
 * They report keys as the script's context sees them: the group's records plus
 * the writes in its scratch host. Within one group all keys that can match must
 * be in one slot, and the script's sender must be allowed to read all of them.
 * The pattern's prefix decides both, and only keys with that prefix are
 * visited.
 *
 * SCAN orders keys by hash. A page holds the lowest hashes from its cursor on,
 * and the next cursor is the page's last hash plus one. A cursor is therefore a
 * small number that is valid in any script on any node, and each key that
 * exists throughout the scan is returned once. Finding a page visits all keys
 * with the prefix, so a script that continues its own scan reads ahead: one
 * walk then finds megabytes of keys, and serves many pages.
 *
 * No check can prove that no other keys have appeared: see `lists` in
 * script_run.h. Pure. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_SCAN_H
#define NODE_MACHINE_CALLS_SCRIPT_SCAN_H

#include "node/machine/calls/script_context.h"

/* The minimum number of keys per SCAN page, unless they are very long. */
enum { SCRIPT_SCAN_PAGE_MIN = 1000 };

/* Each function appends a reply or an error, unless the context stops. */
void script_scan_keys(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer);
void script_scan_scan(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer);
/* These two visit all keys, like KEYS *. */
void script_scan_dbsize(struct script_context *c, const struct slice *words,
                        uint32_t n, struct buf *answer);
void script_scan_randomkey(struct script_context *c, const struct slice *words,
                           uint32_t n, struct buf *answer);

/* Frees the keys that SCAN has read ahead. Call it when a script ends. */
void script_scan_end(struct script_context *c);

/* Returns true if the script's sender has the rights for this KEYS or SCAN. */
bool script_scan_is_allowed(const struct script_context *c,
                            const struct slice *words, uint32_t n);

#endif
