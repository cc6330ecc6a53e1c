/* multi.h - MULTI, DISCARD (multi.c); EXEC (exec.c); WATCH, UNWATCH (watch.c).
 *
 * The frontend queues the commands. All commands with keys become one OP_EXEC
 * (proto/call/exec.h), which is an ordinary operation: it has a session, is
 * retried, and does not hold up a pipeline.
 *
 * Scripts, flushes and LISTINGS, such as KEYS, are steps of an OP_EVAL instead.
 * A listing with no other step and no watch runs like a keyless command, since
 * it shows one moment by itself, and then needs no locks.
 *
 * KEYLESS commands, such as INFO and PUBLISH, run as ordinary commands after
 * the OP_EXEC, and their replies are interleaved with its results. As in a
 * pipeline, they wait while the client does not read. Meanwhile the EXEC stays
 * in the connection's input:
 *
 *   CLOSED -MULTI-> OPEN -EXEC-> DECIDING -executed-> REPLYING -> CLOSED
 *
 * In a transaction that writes, a PUBLISH also adds a MESSAGE call, so that the
 * leader publishes in commit order. The PUBLISH itself then only counts the
 * receivers. If the EXEC got a cached reply, the PUBLISH sends the message.
 *
 * A GUARD (coat/guards.h) adds a step too: before its command, or before all
 * steps if it comes from a marker.
 *
 * WATCH reads versions and deadlines, which a writing EXEC carries as checks. A
 * read-only EXEC rereads them after its own reads: a key that is the same
 * before and after did not change in between. Its watched keys may therefore be
 * in any group and database. */
#ifndef NODE_FRONT_REDIS_COMMANDS_MULTI_H
#define NODE_FRONT_REDIS_COMMANDS_MULTI_H

#include "node/core/order/message_window.h"
#include "node/front/redis/across.h"
#include "node/front/redis/coat/guards.h"
#include "proto/op/absence.h"

enum redis_phase {
    REDIS_CLOSED,
    REDIS_OPEN,
    REDIS_DECIDING,
    REDIS_REPLYING,
};

struct redis_watched {
    uint32_t at, size; /* the key's range in `keys` */
    unsigned database;
    struct key_state seen;
};

/* A client's watched keys. Zeroed, the set is empty. */
struct redis_watches {
    struct redis_watched *v;
    uint32_t n, cap;
    struct buf keys;
    struct redis_keys places; /* maps a key's hash to 1 + its index in `v` */
    bool broken;              /* a WATCH failed, so EXEC must abort */
};

/* A client's transaction state, allocated on first use. */
struct redis_multi {
    enum redis_phase phase;
    bool spoiled;         /* a command was refused: EXECABORT */
    bool writes, alone;
    bool has_large;       /* a command needs a raised value limit */
    bool scripts;         /* it is sent as one OP_EVAL */
    bool lists_in_place;  /* its listings are steps, and are in `n_calls` */
    bool changes_libraries; /* a queued FUNCTION command changes a library */
    bool logs_in;         /* AUTH or HELLO AUTH is queued */
    /* A leading SELECT takes effect at once, because rights and routes depend
     * on it. `database_before` returns unless the transaction is executed. */
    bool selects;
    unsigned database_before;
    uint32_t n_calls, n_keyless, n_listings;
    /* PUBLISH commands for the leader to send; not in `n_calls` */
    uint32_t n_messages;
    struct message_claim claim; /* of those messages */
    uint32_t n_guards;    /* guard steps; not in `n_calls` */
    struct write_guard guard; /* from markers */
    bool guarded;         /* the first step is that guard */
    const char *unguardable; /* the error of EXEC if there are markers */
    uint64_t offset;      /* of MULTI in the input, like `c->taken` */
    bool first_reply;     /* no earlier reply was unsent or owed at MULTI */
    unsigned exec_tick;   /* when replies were last held; outlasts the EXEC */
    uint64_t buckets;
    struct redis_spread spread;
    struct buf key;       /* routing key */
    struct buf calls;     /* encoded as in `struct exec` */
    struct buf messages;  /* encoded publications not yet in `calls` */
    /* For each publication and guard in `calls`, a u32 count of the commands
     * before it. EXEC uses it to omit that step's result from the reply. */
    struct buf skips;
    /* The queued commands without keys. Each is a u32 count of the commands
     * with keys before it, followed by the command in RESP. Listings are here
     * even if they are steps. */
    struct buf keyless;
    struct redis_watches watches;
    size_t counted;       /* bytes accounted for in `door->queued` */

    /* Used by EXEC. */
    struct blob *request; /* the operation's key and value */
    size_t uncopied;      /* trailing bytes of `calls` not yet in `request` */
    bool foreign_watch;   /* it writes, and watches another database */
    struct buf answers;
    bool published;       /* the leader has published the messages */
    bool begun;           /* the reply's array header is written */
    uint32_t n_replied;        /* number of call results written */
    size_t answers_at, keyless_at, skips_at;
};

/* Returns true if the client's commands are being queued. */
static inline bool redis_multi_is_open(const struct redis_client *c)
{
    return c->multi && c->multi->phase == REDIS_OPEN;
}

/* Returns true if the client has commands in flight, or an EXEC whose request
 * is still being built. */
static inline bool redis_has_unfinished(const struct redis_client *c)
{
    return c->count || (redis_multi_is_open(c) && c->multi->request);
}

/* Returns true if an EXEC's reply may be partly written, so that no other
 * output may be inserted. */
static inline bool redis_multi_is_replying(const struct redis_client *c)
{
    return c->multi && c->multi->phase >= REDIS_DECIDING;
}

/* ---- multi.c ---- */

/* Returns the client's transaction state, and allocates it if necessary. */
struct redis_multi *redis_multi_of(struct redis_client *c);
/* Discards the queued commands and the watches. */
void redis_multi_end(struct redis_client *c);
/* Frees the transaction state of a disconnected client. */
void redis_multi_free(struct redis_client *c);
/* Updates the memory accounting. Returns false if the transactions of all
 * clients together exceed their budget, and this one is not small. */
bool redis_multi_count(struct redis_client *c);
/* Returns true if the transaction is small, including the current command. */
static inline bool redis_multi_is_small(const struct redis_client *c)
{
    return (c->multi ? c->multi->counted : 0) + (c->ends - c->taken) <=
           REDIS_SMALL_BYTES;
}

/* Queues a command, or writes an error. Its rights and arity must have been
 * checked. */
void redis_multi_queue(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a, struct buf *out);
/* Returns true for a listing that is queued as a step. */
bool redis_multi_is_listing(const struct redis_multi *m,
                            const struct redis_command *what);
/* Appends the queued publications (`messages`) to `calls`, so that the leader
 * publishes them when it commits the transaction. */
void redis_multi_add_messages(struct redis_multi *m);
/* Returns the step that makes the leader publish. It borrows `d->value`. */
struct operation redis_message_step(struct redis *d,
                                    const struct redis_command *what,
                                    const struct redis_args *a);
/* Call at EXEC. Adds the guard step for the markers, unless there are none or
 * the transaction only reads. Returns a static error, or NULL. */
const char *redis_multi_guard(struct redis_client *c);
/* Returns an upper bound on the size of the operation's value. */
size_t redis_multi_bytes(const struct redis_multi *m);
/* Returns the size up to which the operation can go to a single group. */
size_t redis_multi_group_bytes(const struct redis_client *c);

/* ---- exec.c ---- */

/* Runs EXEC after MULTI. Returns false if the client must wait; the caller then
 * repeats the call later. */
bool redis_multi_exec(struct redis_client *c, const struct redis_args *a);

/* ---- watch.c ---- */

void redis_watches_release(struct redis_watches *w);
/* Appends the watches as checks of an EXEC. Returns false if a key is in
 * another database. */
bool redis_watches_encode(const struct redis_watches *w, unsigned database,
                          struct buf *out);
/* Adds the watched keys' groups to `s`. Returns true if any key was absent and
 * has a token to verify that it stayed so (proto/op/absence.h). */
bool redis_watches_spread(const struct redis_client *c, struct redis_spread *s);
/* Returns UNAVAILABLE while the database is being created for a WATCH, else OK.
 * Only in an existing database can EXEC verify that a key stayed absent. */
enum status redis_watch_ready(struct redis_cmd *cmd, struct slice key);
/* Builds the read of watched key `i`, and sets `cmd->database`. */
void redis_watched_read(struct redis_cmd *cmd, uint32_t i, struct operation *o);
/* Returns true if `r`, an OK or NOT_FOUND, shows no change since WATCH. */
bool redis_watched_is(const struct redis_watched *w,
                      const struct operation_reply *r);

#endif
