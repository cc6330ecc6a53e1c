/* no_change.h - finds the reply of a write that would change nothing, such as a
 * pop from an empty list, without applying it.
 *
 * Writes that do change something must stay cheap. A SET, DELETE or EXPIRE that
 * can fail needs one record, which applying it would read too. A call gets a
 * trial run if the keys that it takes from are absent. Other calls are sampled:
 * a trial in vain exempts the next NO_CHANGE_PAUSE calls of that command.
 *
 * Pure, except for the peek. A zeroed struct is ready. */
#ifndef NODE_MACHINE_OPS_NO_CHANGE_H
#define NODE_MACHINE_OPS_NO_CHANGE_H

#include "node/machine/calls/read_call.h"
#include "node/machine/machine.h"

enum { NO_CHANGE_PAUSE = 127 };

struct no_change {
    /* The caller sets these four. The store must be as recent as `machine`, and
     * the write's keys must not be locked. */
    const struct machine *machine;
    const struct peek *peek;
    uint32_t keyspace;
    uint64_t now_ms;

    struct read_call_context call;
    struct buf key, record;
    size_t size;        /* full size of `record` */
    enum status status; /* of the last peek */
    uint8_t pauses[CALL_NEXT];
};

void no_change_release(struct no_change *x);

/* Returns true if no_change_reply() supports `o`. Reads nothing. */
bool no_change_is_possible(const struct operation *o);

/* Returns true if `o` certainly changes nothing. `*out` is then its reply,
 * valid until the next call. Returns false if a record is large, is not in
 * memory or has a deadline that has passed, since only the log expires keys. */
bool no_change_reply(struct no_change *x, const struct operation *o,
                     struct operation_reply *out);

#endif
