/* history.h - connects the state machine to the rows of kind '~' (layout.h).
 * See docs/internals/history.md. Pure. */
#ifndef NODE_MACHINE_HISTORY_HISTORY_H
#define NODE_MACHINE_HISTORY_HISTORY_H

#include "node/machine/machine.h"

/* Frees and resets the state, before it is loaded or the machine is
 * released. */
void history_clear(struct machine *m);

/* Loads a HISTORY_KEPT record. Fails with CORRUPT or WRONG_VERSION. */
enum status history_load(struct machine *m, struct slice key,
                         struct slice value);

/* Adds an entry's rows after its last command, before the group gains slots.
 * They count toward no limit. */
static inline void history_entry_end(struct machine *m, struct machine_step *s)
{
    if (m->images.on)
        images_entry_end(m, s);
    if (m->events.n)
        event_logs_append(m, s);
    if (m->events.reconfigured)
        s->ends |= event_logs_adopt(m);
}

#endif
