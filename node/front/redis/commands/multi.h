/* multi.h - MULTI, EXEC, DISCARD (multi.c); WATCH, UNWATCH (watch.c).
 *
 * The door queues. All commands that name keys become ONE OP_EXEC
 * (proto/call/exec.h), which is a command like any other: it has a session, is
 * asked again, and does not hold up a pipeline.
 *
 * Commands that name no keys (PING, INFO, PUBLISH ...) are GUESTS. They run as
 * ordinary commands when the rest has been executed, and their replies stand
 * between its answers; as in a pipeline they wait while the client does not
 * read. Meanwhile the EXEC stays in the connection's input:
 *
 *   CLOSED -MULTI-> OPEN -EXEC-> DECIDING -executed-> REPLYING -> CLOSED
 *
 * WATCH reads versions and deadlines; an EXEC that writes has them as its
 * checks. One that does not write reads them again behind its own reads: what
 * is the same before and after was so between. So those keys may be in any
 * group and database. */
#ifndef NODE_FRONT_REDIS_COMMANDS_MULTI_H
#define NODE_FRONT_REDIS_COMMANDS_MULTI_H

#include "node/front/redis/redis.h"

enum redis_phase {
    REDIS_CLOSED,
    REDIS_OPEN,
    REDIS_DECIDING,
    REDIS_REPLYING,
};

enum { REDIS_QUEUED_ALL = 256 << 20 }; /* bytes of all clients of a loop */

struct redis_watched {
    uint32_t at, size; /* its key in `keys` */
    unsigned database;
    uint64_t version, deadline;
};

/* Zeroed: nothing is watched. */
struct redis_watches {
    struct redis_watched *v;
    uint32_t n, cap;
    struct buf keys;
    struct redis_keys places; /* in `v`, plus 1 */
    bool broken;              /* a WATCH has failed: no EXEC is executed */
};

/* Of a client that has used one of these commands. */
struct redis_multi {
    enum redis_phase phase;
    bool spoiled;         /* a command was refused: EXECABORT */
    bool writes, alone;
    bool scripts;         /* it has some: all of it is one OP_EVAL */
    uint32_t n_calls, n_guests;
    uint64_t buckets;
    struct buf key;       /* by which it is routed */
    struct buf calls;     /* as struct exec has them */
    struct buf guests;    /* u32 calls before it, the command in RESP */
    struct redis_watches watches;
    size_t counted;       /* of all that, in door->queued */

    /* While it is decided and replies. */
    struct buf value;     /* of its OP_EXEC */
    struct buf answers;
    bool begun;           /* the array has */
    uint32_t told;        /* answers */
    size_t answers_at, guests_at;
};

/* Is what it says now queued? */
static inline bool redis_multi_is_open(const struct redis_client *c)
{
    return c->multi && c->multi->phase == REDIS_OPEN;
}

/* Is the array of an EXEC partly written? Nothing may come between. */
static inline bool redis_multi_is_replying(const struct redis_client *c)
{
    return c->multi && c->multi->phase >= REDIS_DECIDING;
}

/* ---- multi.c ---- */

/* Made if it has none. */
struct redis_multi *redis_multi_of(struct redis_client *c);
/* Forget what is queued and watched. */
void redis_multi_end(struct redis_client *c);
/* The client has gone. */
void redis_multi_free(struct redis_client *c);
/* Count what it holds now. False: all clients together hold too much. */
bool redis_multi_count(struct redis_client *c);

/* Queue a command that it may run, and whose arity fits; or say why not. */
void redis_multi_queue(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a, struct buf *out);
/* EXEC behind a MULTI. False: it has to wait, and comes again. */
bool redis_multi_exec(struct redis_client *c, const struct redis_args *a);

/* ---- watch.c ---- */

void redis_watches_release(struct redis_watches *w);
/* Append them as checks of an EXEC. False: one is of another database. */
bool redis_watches_encode(const struct redis_watches *w, unsigned database,
                          struct buf *out);
/* The read of the `i`th; sets cmd->database. */
void redis_watched_read(struct redis_cmd *cmd, uint32_t i, struct operation *o);
/* Is `r`, OK or NOT_FOUND, what that read said at its WATCH? */
bool redis_watched_is(const struct redis_watched *w,
                      const struct operation_reply *r);

#endif
