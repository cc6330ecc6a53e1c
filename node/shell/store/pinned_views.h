/* pinned_views.h - the views that a loop keeps for readers of long answers
 * (proto/call/pieces.h), and for how long.
 *
 * A view holds memory and old versions (store_view.h). So there are
 * BOOKMARKS_MAX at most, and each goes when it was not asked for in
 * BOOKMARK_IDLE_MS, or is BOOKMARK_LIFE_MS old. While all are taken, a new
 * reader gets the place of one that is SLOW: that has let the loop wait for
 * BOOKMARK_CREDIT_MS more than BOOKMARK_PIECE_MS a piece. Time in which its
 * pieces are made does not count, so a loop with much to do drops nobody.
 *
 * Pure: `now` is an argument, and views are only held and handed back. */
#ifndef NODE_SHELL_STORE_PINNED_VIEWS_H
#define NODE_SHELL_STORE_PINNED_VIEWS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/time.h"

struct store_view;

enum {
    BOOKMARKS_MAX = 64,
    BOOKMARK_CREDIT_MS = 5000,
    BOOKMARK_PIECE_MS = 250,
    BOOKMARK_IDLE_MS = 30000,
    BOOKMARK_LIFE_MS = 600000,
};

struct bookmark {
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
struct bookmarks {
    void (*let_go)(struct store_view *view);
    struct bookmark v[BOOKMARKS_MAX];
};

/* The first piece was made. `m` is set up to `clock_ms`, with a number that
 * is new for its reader. Takes the view. False: there is no room.
 *
 * What the reader has stays: of copies of a first question nobody here knows
 * which is the one whose answer it got. The others are never asked for, so they
 * are soon slow. */
bool bookmarks_add(struct bookmarks *b, struct bookmark m, instant now);
/* NULL: there is none. Good until the next change. */
struct bookmark *bookmarks_find(struct bookmarks *b, uint64_t reader,
                                uint32_t number);
/* A free place is legal. */
void bookmarks_remove(struct bookmarks *b, struct bookmark *m);
void bookmarks_remove_reader(struct bookmarks *b, uint64_t reader);
/* Remove those whose time is over. */
void bookmarks_expire(struct bookmarks *b, instant now);

/* A later piece is being made; it is done. Behind the `last` one the view stays
 * only for a question that is repeated. */
void bookmark_asked(struct bookmark *m, instant now);
void bookmark_answered(struct bookmark *m, bool last, instant now);

#endif
