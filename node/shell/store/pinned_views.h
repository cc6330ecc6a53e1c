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

#include <stdbool.h>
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
    struct store_view *view; /* NULL: the place is free */
    uint64_t reader;         /* a hash of all that it asked first */
    uint32_t number;         /* by chance; of this view of that reader's */
    uint32_t group;
    uint64_t clock_ms;       /* by which keys have expired in it */

    unsigned making;         /* pieces */
    duration credit;         /* as of `since` */
    instant born, since;     /* ...; from when on the reader is waited for */
    bool ended;              /* its last piece was made */
};

/* Zero-initialised but for `let_go` is empty. */
struct pinned_views {
    void (*let_go)(struct store_view *view);
    struct pinned_view v[PINNED_VIEWS_MAX];
};

/* The first piece was made. `m` is set up to `clock_ms`, with a number that
 * is new for its reader. Takes the view. False: there is no room.
 *
 * What the reader has stays: of copies of a first question nobody here knows
 * which is the one whose answer it got. The others are never asked for, so they
 * are soon slow. */
bool pinned_views_add(struct pinned_views *b, struct pinned_view m,
                      instant now);
/* NULL: there is none. Good until the next change. */
struct pinned_view *pinned_views_find(struct pinned_views *b, uint64_t reader,
                                      uint32_t number);
/* A free place is legal. */
void pinned_views_remove(struct pinned_views *b, struct pinned_view *m);
void pinned_views_remove_reader(struct pinned_views *b, uint64_t reader);
/* Remove those whose time is over. */
void pinned_views_expire(struct pinned_views *b, instant now);

/* A later piece is being made; it is done. Behind the `last` one the view stays
 * only for a question that is repeated. */
void pinned_view_asked(struct pinned_view *m, instant now);
void pinned_view_answered(struct pinned_view *m, bool last, instant now);

#endif
