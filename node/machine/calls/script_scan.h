/* script_scan.h - KEYS and SCAN inside of a script.
 *
 * They tell of keys as the script context has them: the group's records, with
 * what was written on its draft. All keys that can match have to be in one
 * slot, and the script's sender has to be allowed to read them all; the
 * pattern's beginning decides both, and only keys with that beginning are
 * walked.
 *
 * SCAN goes by the keys' hashes: a page has the lowest from its cursor on, and
 * the next cursor is one more than its last. So a cursor is a small number,
 * good in any script on any node, and each key that stays is told once. The
 * price: each page walks all keys with that beginning.
 *
 * No check can say that other keys have not come: see `lists` in script_run.h.
 * Pure. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_SCAN_H
#define NODE_MACHINE_CALLS_SCRIPT_SCAN_H

#include "node/machine/calls/script_context.h"

enum { SCRIPT_SCAN_PAGE_MIN = 1000 }; /* keys, unless they are very long */

/* Each appends its answer, which may be an error, unless the script context
 * stops. */
void script_scan_keys(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer);
void script_scan_scan(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer);

/* Would its sender's rights do for one of these two? */
bool script_scan_is_allowed(const struct script_context *c,
                            const struct slice *words, uint32_t n);

#endif
