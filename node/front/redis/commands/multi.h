/* multi.h - MULTI, DISCARD (multi.c); EXEC (exec.c); WATCH, UNWATCH (watch.c).
 *
 * The door queues. All commands that name keys become ONE OP_EXEC
 * (proto/call/exec.h), which is a command like any other: it has a session, is
 * asked again, and does not hold up a pipeline.
 *
 * Commands that name no keys (INFO, KEYS, PUBLISH ...) are GUESTS. They run as
 * ordinary commands when the rest has been executed, and their replies stand
 * between its answers; as in a pipeline they wait while the client does not
 * read. Meanwhile the EXEC stays in the connection's input:
 *
 *   CLOSED -MULTI-> OPEN -EXEC-> DECIDING -executed-> REPLYING -> CLOSED
 *
 * A PUBLISH in a transaction that writes is also a MESSAGE call, so that the
 * leader publishes it in the order of commits. Its guest then only counts the
 * receivers. If the reply came from the cache, the guest publishes.
 *
 * WATCH reads versions and deadlines; an EXEC that writes has them as its
 * checks. One that does not write reads them again behind its own reads: what
 * is the same before and after was so between. So those keys may be in any
 * group and database. */
#ifndef NODE_FRONT_REDIS_COMMANDS_MULTI_H
#define NODE_FRONT_REDIS_COMMANDS_MULTI_H

#include "node/front/redis/across.h"
#include "proto/op/absence.h"

enum redis_phase {
    REDIS_CLOSED,
    REDIS_OPEN,
    REDIS_DECIDING,
    REDIS_REPLYING,
};

struct redis_watched {
    uint32_t at, size; /* its key in `keys` */
    unsigned database;
    struct key_state seen;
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
    bool changes_libraries; /* function.h */
    bool logs_in;         /* AUTH or HELLO AUTH is among its guests */
    uint32_t n_calls, n_guests;
    uint32_t n_messages;  /* they do not count as calls */
    uint64_t buckets;
    struct redis_spread spread;
    struct buf key;       /* by which it is routed */
    struct buf calls;     /* as struct exec has them */
    struct buf messages;  /* MESSAGE calls that are not among those yet */
    struct buf skips;     /* of each one that is: u32 calls before it */
    struct buf guests;    /* u32 calls before it, the command in RESP */
    struct redis_watches watches;
    size_t counted;       /* of all that, in door->queued */

    /* While it is decided and replies. */
    struct blob *request; /* the key and the value of its operation */
    struct buf answers;
    bool published;       /* its messages were */
    bool begun;           /* the array has */
    uint32_t told;        /* answers */
    size_t answers_at, guests_at, skips_at;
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
/* Move `messages` to `calls`. */
void redis_multi_add_messages(struct redis_multi *m);
/* At least the size of its operation's value. */
size_t redis_multi_bytes(const struct redis_multi *m);
/* The most commands, and the most watched keys, that it may have. */
unsigned redis_multi_items_max(const struct redis_client *c);

/* ---- exec.c ---- */

/* EXEC behind a MULTI. False: it has to wait, and comes again. */
bool redis_multi_exec(struct redis_client *c, const struct redis_args *a);

/* ---- watch.c ---- */

void redis_watches_release(struct redis_watches *w);
/* Append them as checks of an EXEC. False: one is of another database. */
bool redis_watches_encode(const struct redis_watches *w, unsigned database,
                          struct buf *out);
/* Add its watched keys to `s`. True: one of them has a token. */
bool redis_watches_spread(const struct redis_client *c, struct redis_spread *s);
/* May this read ask for a token? UNAVAILABLE: its database is being made. */
enum status redis_watch_ready(struct redis_cmd *cmd, struct slice key);
/* The read of the `i`th; sets cmd->database. */
void redis_watched_read(struct redis_cmd *cmd, uint32_t i, struct operation *o);
/* Is `r`, OK or NOT_FOUND, what that read said at its WATCH? */
bool redis_watched_is(const struct redis_watched *w,
                      const struct operation_reply *r);

#endif
