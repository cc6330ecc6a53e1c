/* pinned_views.h - the store views that an event loop keeps for readers of long
 * replies (proto/call/pieces.h).
 *
 * A view holds on to memory and old versions (store_view.h), so there are at
 * most PINNED_VIEWS_MAX. A view is released when it has been unused for
 * PINNED_VIEW_IDLE_MS or is PINNED_VIEW_LIFE_MS old. When all are in use, a new
 * reader evicts a SLOW one: a reader that has kept the loop waiting for
 * PINNED_VIEW_CREDIT_MS beyond its allowance of PINNED_VIEW_PIECE_MS per piece.
 * The time spent producing its pieces does not count, so a busy loop does not
 * cause evictions.
 *
 * Pure: `now` is an argument, and views are only held and handed back. */
#ifndef NODE_SHELL_STORE_PINNED_VIEWS_H
#define NODE_SHELL_STORE_PINNED_VIEWS_H

#include <stdint.h>

#include "proto/base/time.h"

struct store_view;

enum {
    PINNED_VIEWS_MAX = 64,
    PINNED_VIEW_CREDIT_MS = 5000,
    PINNED_VIEW_PIECE_MS = 250,
    PINNED_VIEW_IDLE_MS = 30000,
    PINNED_VIEW_LIFE_MS = 600000,
};

struct pinned_view {
    struct store_view *view; /* NULL if the entry is free */
    uint64_t reader;         /* hash of the reader's first request */
    uint32_t number;         /* random; tells one reader's views apart */
    uint32_t group;
    uint64_t clock_ms;       /* the time that decides which keys have expired */

    unsigned making;         /* pieces of the reply being produced */
    /* Time after `since` until the view may be evicted. */
    duration credit;
    instant born, since;     /* creation time; completion of the latest piece */
    bool ended;              /* the last piece has been produced */
};

/* To initialize, zero the struct and set `release`. */
struct pinned_views {
    void (*release)(struct store_view *view);
    struct pinned_view v[PINNED_VIEWS_MAX];
};

/* Pins the view of a long reply after its first piece was produced. The caller
 * sets the fields of `m` up to `clock_ms`, with a number that is new for this
 * reader. Takes the view. Returns false if there is no room.
 *
 * The reader's other views are kept: if its first request was duplicated, we
 * cannot know which reply it received. The unused views soon become
 * evictable. */
bool pinned_views_add(struct pinned_views *b, struct pinned_view m,
                      instant now);
/* Returns the entry, valid until `b` next changes, or NULL. */
struct pinned_view *pinned_views_find(struct pinned_views *b, uint64_t reader,
                                      uint32_t number);
/* Releases the view of `m` and frees the entry, unless it is already free. */
void pinned_views_remove(struct pinned_views *b, struct pinned_view *m);
void pinned_views_remove_reader(struct pinned_views *b, uint64_t reader);
/* Removes the views that are idle or too old. */
void pinned_views_expire(struct pinned_views *b, instant now);

/* Call these before and after producing each piece but the first. After the
 * `last` piece, the view is kept only briefly, in case of a retry. */
void pinned_view_asked(struct pinned_view *m, instant now);
void pinned_view_answered(struct pinned_view *m, bool last, instant now);

#endif
