/* move_pages.h - pages of a move on their way into the target's log.
 *
 * While one page is being applied the next one is made, from where the one
 * before it ends: up to MOVE_PAGES_AHEAD are in the log and not decided. One
 * that the log has no room for is kept until it has. Nothing of this counts:
 * the machine takes a page only where it stands (move.h), and who begins anew
 * begins there.
 *
 * A page that is late may be lost, or on a narrow line, where each copy of it
 * delays the next page. So it is asked for ever more seldom, and the next one
 * is given twice the time that it took. Pure. */
#ifndef NODE_CORE_MOVE_MOVE_PAGES_H
#define NODE_CORE_MOVE_MOVE_PAGES_H

#include "node/machine/move/copy_page.h"
#include "node/machine/move/move.h"
#include "proto/base/time.h"

enum { MOVE_PAGES_AHEAD = 2, MOVE_PAGE_WAIT_MAX_MS = 8000 };

struct move_pages {
    struct buf kept; /* the log had no room for it yet; empty: none */
    struct buf at;   /* the place behind the last one in the log, ... */
    unsigned out;    /* ... of so many that are not decided; 0: see move.at */
    bool ends;       /* no other one comes before they are decided: the pass
                        ends with the last, or one was refused */
};

void move_pages_release(struct move_pages *p);

/* Where the next page begins. Borrowed until the next call. */
static inline struct slice move_pages_at(const struct move_pages *p,
                                         const struct move *own)
{
    return buf_slice(p->out ? &p->at : &own->at);
}
/* Is there nothing to ask for now? */
static inline bool move_pages_wait(const struct move_pages *p)
{
    return p->out && (p->ends || p->out >= MOVE_PAGES_AHEAD);
}

/* Does a page with this head come next? */
bool move_pages_fits(const struct move_pages *p, const struct move *own,
                     const struct copy_head *h);
/* This one, which fits, was proposed. */
void move_pages_proposed(struct move_pages *p, const struct move *own,
                         struct slice page);
/* One of them was decided: was it taken? */
void move_pages_decided(struct move_pages *p, bool taken);

/* Who is asked for pages. When any of it changes, what was asked is lost. */
struct move_whom {
    uint32_t node; /* 0: nobody can be reached */
    uint64_t term;
    uint64_t connections[2];
};

/* The last question for a page. Zero-initialised: there was none. */
struct move_question {
    struct move_whom whom;
    uint32_t pass;
    uint64_t place;      /* copy_place() */
    bool open;           /* its page may be on the way */
    instant first, last; /* when it was put */
    duration wait;
};

/* Is it time to ask for this page? Then that counts as done. An open question
 * is not repeated to the same one before `least` has passed. */
bool move_question_put(struct move_question *q, const struct move_whom *whom,
                       const struct copy_ask *a, duration least, instant now);
/* Is a page with this head what was asked for? */
static inline bool move_question_is_for(const struct move_question *q,
                                        const struct copy_head *h)
{
    return h->pass == q->pass && h->after == q->place;
}
/* Its page has come. */
void move_question_answered(struct move_question *q, instant now);

#endif
