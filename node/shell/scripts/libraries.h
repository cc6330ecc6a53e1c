/* libraries.h - this node's copy of the function libraries.
 *
 * The copy is never trusted: before each script run that calls a function, a
 * linearizable read confirms its version, and fetches the libraries if they
 * have changed. So a run never uses code that was replaced before it began.
 *
 * Any loop's thread; the list of requests has a lock. */
#ifndef NODE_SHELL_SCRIPTS_LIBRARIES_H
#define NODE_SHELL_SCRIPTS_LIBRARIES_H

#include "node/machine/calls/script/library_set.h"
#include "node/shell/frontend.h"

/* The origin.conn of this module's reads. No frontend has this number. */
enum { LIBRARIES_CONN = FRONTENDS_MAX - 1 };

struct libraries;

struct libraries_request {
    struct libraries_request *next;
    /* Runs on the requesting loop. Takes a reference to `current`, which is
     * NULL if the libraries could not be read. */
    void (*done)(struct libraries_request *q, struct library_set *current);
};

struct libraries *libraries_new(void);

/* Checks that the cached function libraries are current, and fetches them if
 * not. `q->done` may run before this returns. */
void libraries_confirm(struct libraries *all, struct loop *l,
                       struct libraries_request *q);
/* Handles an EFFECT_REPLY addressed to LIBRARIES_CONN. */
void libraries_on_reply(struct libraries *all, struct loop *l,
                        const struct effect *e);

/* Drop the copy. Returns the list of unfinished requests, whose `done` will
 * never run. */
struct libraries_request *libraries_stop(struct libraries *all);

#endif
