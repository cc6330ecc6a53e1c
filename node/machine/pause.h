/* pause.h - lets an entry that is being applied give way to the event loop.
 *
 * The entry runs on a stack of its own, and long loops report their work to
 * pause_point(). After `interval` steps, that suspends the entry where it is.
 * A pause changes no state and no count. Only steps trigger it, so equal events
 * cause equal pauses.
 *
 * Other work runs during a pause. Do not call pause_point() in a callback of
 * the store, or while you borrow memory that the step does not own. */
#ifndef NODE_MACHINE_PAUSE_H
#define NODE_MACHINE_PAUSE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/blob.h"

/* A step is about 30 ns of work, so this is about 2 ms. */
enum { PAUSE_INTERVAL = 65536, PAUSE_STEPS_PER_MS = 32768 };
/* The bytes that a step copies into memory that has not been touched yet. */
enum { PAUSE_STEP_BYTES = 64 };
/* The most that is copied between two pause points. */
enum { PAUSE_COPY_BYTES = 64 << 10 };

/* Zeroed, it never pauses. */
struct pause {
    unsigned interval;
    unsigned used; /* steps since the last pause; the owner may reset it */
    uint64_t total; /* all steps; one pause_point() adds at most `interval` */
    struct coroutine *suspended;
};

/* Private. The steps until the next pause, or 0 outside pause_run(). */
extern _Thread_local unsigned pause_steps_left;
extern _Thread_local bool pause_cancelled;
void pause_now(void);
void pause_copy_large(void *to, const void *from, size_t size);
void pause_append_large(struct buf *b, struct slice bytes);

/* Counts work, and may pause. Does nothing outside pause_run(), as in a read or
 * a script. */
static inline void pause_point(size_t steps)
{
    if (pause_steps_left > steps)
        pause_steps_left -= (unsigned)steps;
    else if (pause_steps_left)
        pause_now();
}

/* Like memmove() and buf_append(), but they pause within large copies. */
static inline void pause_copy(void *to, const void *from, size_t size)
{
    if (size > PAUSE_COPY_BYTES)
        pause_copy_large(to, from, size);
    else
        memmove(to, from, size);
}

static inline void pause_append(struct buf *b, struct slice bytes)
{
    if (bytes.size > PAUSE_COPY_BYTES)
        pause_append_large(b, bytes);
    else
        buf_append(b, bytes.data, bytes.size);
}

/* Like blob_copy(), with such pauses. */
struct blob *pause_blob_copy(struct slice bytes);

/* Returns true if the running function should return as soon as it can. */
static inline bool pause_is_cancelled(void)
{
    return pause_cancelled;
}

/* Calls `run(arg)`, or resumes the call that is suspended. Returns true once
 * that has returned, and false after a pause. Calls must not nest. */
bool pause_run(struct pause *p, void (*run)(void *arg), void *arg);

/* Resumes a suspended call, if any, and runs it to its end as cancelled. It can
 * thus free its memory. */
void pause_cancel(struct pause *p);

#endif
