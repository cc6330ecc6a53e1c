/* cursor.h - where SCANs go on: each place has a number.
 *
 * A Redis cursor is a number, a place is a key of up to 64 KiB. Clients hand
 * cursors back when they like, through any connection, and never say that they
 * need one no more. So nothing may depend on what a node remembers: a cursor's
 * number follows from its place alone,
 *
 *     1 << 42 | after << 41 | try << 40 | 40 bits of a hash of database and key
 *
 * and is the same on every node and after a restart. All numbers are below
 * 2^53: some clients keep them as doubles (node-redis 4), others in 63 bits.
 *
 * The place just `after` a key has that key's hash. Without the bit, a node
 * that remembers it would skip the key for another node's cursor.
 *
 * A scan of a node's share adds tag << 43 (share.h), which the functions below
 * do not take.
 *
 * A number without bit 42 names no place, and starts the scan from the first
 * key. Clusters below feature level 3 returned such cursors.
 *
 * From a number back to its key. A node remembers the places it gave numbers
 * for, up to CURSORS_MAX and BUDGET_REDIS_CURSORS; those whose scan has gone on
 * make room first, so that a running scan holds one place however many pages it
 * has. A number that is not remembered (another node's, or from before a
 * restart, or pushed out) is looked for by scan_page.c: in the groups' keys,
 * first a little behind places that are remembered, as a scan that changes
 * nodes with each page is nearby, then from the first key on, as DBSIZE walks.
 *
 * WHY NO KEY IS MISSED, as Redis promises of keys that are there all the time:
 * keys are walked in byte order, whichever group they are in, so behind a
 * cursor there is all that was not returned yet. A search finds a key with the
 * number's hash. That is the place itself or, if two keys share a hash, the
 * first of them: then keys come twice, which Redis allows. If the place's key
 * was deleted and nothing remembers it, the scan begins anew; the same holds.
 * (A search that begins at a remembered place looks at some thousand keys; that
 * one of them, behind the place, shares the hash is as likely as 1 to 10^8.)
 *
 * WHY IT ENDS: numbers that a node remembers are unique there (`try` counts
 * up), and behind a search a page has another length than usual, so that no two
 * places can send a scan in circles.
 *
 * One table per node, for the connections of all loops; any thread. */
#ifndef NODE_FRONT_REDIS_COMMANDS_CURSOR_H
#define NODE_FRONT_REDIS_COMMANDS_CURSOR_H

#include <stdint.h>

#include "proto/base/bytes.h"

enum {
    CURSORS_MAX = 1 << 16,
    CURSOR_TAG_SHIFT = 43,
};

struct redis_cursors;
struct script_cursors;

struct redis_cursors *redis_cursors_new(void);
/* NULL is legal. */
void redis_cursors_free(struct redis_cursors *t);

/* The number of a place, which is the key to go on with. Remembers it (copies).
 * Never 0. */
uint64_t redis_cursors_put(struct redis_cursors *t, unsigned database,
                           struct slice next);
/* The place of a number: as often as one likes. The key is appended to `next`.
 * False: not remembered. */
bool redis_cursors_find(struct redis_cursors *t, uint64_t cursor,
                        unsigned database, struct buf *next);

/* Does it name a place? It may have a tag. */
bool redis_cursor_has_place(uint64_t cursor);
/* Is `key` where this cursor goes on? */
bool redis_cursor_is(uint64_t cursor, unsigned database, struct slice key);
/* The `i`-th place that is remembered of the database, the latest being 0;
 * appended to `next`. False: there are no more, or it would take long. */
bool redis_cursors_near(struct redis_cursors *t, unsigned database, unsigned i,
                        struct buf *next);

/* Gives scripts access to the table (script_context.h). */
void redis_cursors_lend(struct redis_cursors *t, unsigned database,
                        struct script_cursors *out);

#endif
