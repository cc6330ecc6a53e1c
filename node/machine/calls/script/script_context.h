/* script_context.h - what a running script sees: its commands, which run on a
 * scratch host with the sender's rights, and its limits. Part of a script run
 * (script_run.h).
 *
 * A context may STOP, for example when its time is up or a key belongs to
 * another group. The script must then end as soon as possible, and none of its
 * effects count. Pure. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_SCRIPT_CONTEXT_H
#define NODE_MACHINE_CALLS_SCRIPT_SCRIPT_CONTEXT_H

#include "node/machine/calls/scratch_host.h"
#include "proto/call/eval.h"

enum {
    SCRIPT_CONTEXT_QUICK_MS = 50,
    SCRIPT_CONTEXT_SLOW_MS = 5000,
    SCRIPT_CONTEXT_QUICK_MEMORY = 16 << 20, /* interpreter heap */
    SCRIPT_CONTEXT_SLOW_MEMORY = 64 << 20,
    SCRIPT_CONTEXT_LOOP_MEMORY = 256 << 10,
    SCRIPT_CONTEXT_LOOP_BYTES = 64 << 10, /* per request, command or reply */
};

struct script_context;

enum script_place {
    SCRIPT_PLACE_KNOWN,  /* the scan continues there */
    SCRIPT_PLACE_NEAR,   /* the cursor's key may follow soon after it */
    SCRIPT_PLACE_SEARCH, /* the search for the cursor's key continues there */
};

/* The node's table of SCAN cursors, which plain SCAN uses too. A place is the
 * key at which a scan continues. */
struct script_cursors {
    void *table;
    unsigned database;
    /* Returns the cursor of a place, and remembers it. */
    uint64_t (*put)(const struct script_cursors *t, struct slice place);
    /* Appends a place. For an unknown cursor, only searched() changes it. */
    enum script_place (*find)(const struct script_cursors *t, uint64_t cursor,
                              struct buf *place);
    /* Returns true if `key` is the cursor's place. */
    bool (*is)(const struct script_cursors *t, uint64_t cursor,
               struct slice key);
    /* Records where the search for an unknown cursor continues. */
    void (*searched)(const struct script_cursors *t, uint64_t cursor,
                     struct slice place);
};

/* Limits a listing to the user keys in [from, end). The walk chooses `end`:
 * after about `keys` matches, or after a bounded number of other keys. */
struct key_range {
    struct slice from;
    uint32_t keys, found;
    struct buf end; /* empty: no keys follow */
};

struct script_context_tools {
    scratch_host_read *read; /* reads a fixed view of the group's store */
    scratch_host_walk *walk; /* iterates over the same view */
    /* Sets `name` to a key from the store's sample, which stands for the
     * returned number of keys. Equal calls draw the same key. May be NULL. */
    uint32_t (*draw)(void *arg, uint32_t keyspace, uint32_t chance,
                     struct buf *name);
    void *arg;
    struct script_cursors cursors; /* without a table, SCAN is refused */
    /* Returns the time since the script run began. Called very often. */
    uint64_t (*spent_ms)(void *arg);
    /* Returns true if SCRIPT KILL has arrived; polled only for long-running
     * scripts. With `on_loop`, returns true if the script must leave the event
     * loop. */
    bool (*killed)(void *arg);
    /* Appends the node's reply to a server command such as INFO, unless the
     * context stops. May block. NULL if no node is available. */
    void (*query)(void *arg, struct script_context *c,
                  const struct slice *words, uint32_t n, struct buf *answer);
    /* Optional replacement for scratch_host_run() on the context's `scratch`.
     * It has the same result, but reads a command's uncached records from the
     * disk concurrently. */
    enum status (*run_command)(void *arg, struct script_context *c,
                               const struct call_words *w, uint32_t chance,
                               struct buf *answer);
    /* This node's limits on a script's Lua heap and on the records that it
     * holds, or 0 for the defaults. Only a script's effects are logged, so
     * nodes may differ. */
    size_t lua_max, scratch_max;
    /* The script runs on an event loop. It has lower limits, and stops with
     * INCOMPLETE before anything that may take long or cannot be undone. */
    bool on_loop;

    /* Returns the reply to a PUBLISH, which is 0 without `subscribers`. */
    uint64_t (*count_subscribers)(void *subscribers, uint32_t scope,
                                  bool sharded, struct slice channel);
    void *subscribers;
    uint32_t scope;

    void *interpreter;
    /* Runs an EVAL_SCRIPT and appends its reply, unless the context stops. */
    void (*run)(void *interpreter, struct script_context *c,
                const struct eval *script, struct buf *answer);
    /* Appends the source's SHA as BYTES, or an ERROR if it does not compile. */
    void (*compile)(void *interpreter, struct script_context *c,
                    struct slice source, struct buf *answer);
    /* Run a library's code, and append what it registers to `functions`, as
     * library_set.h stores it; or else append an ERROR to `answer`. */
    void (*load_library)(void *interpreter, struct script_context *c,
                         struct slice code, struct buf *functions,
                         struct buf *answer);
};

/* The current task's guards; see script_guard.h. */
struct script_guards {
    struct buf items;  /* to log (proto/call/exec.h) */
    struct buf fenced; /* the guard steps that made it start again */
    bool repeated;     /* it has returned kept answers */
    bool forgotten;    /* a flush took its records from the scratch host */
    bool ignores_kill; /* it has guards, but no script */
};

/* The steps under one guard, while they run. */
struct guarded_write {
    bool runs;
    bool polls;        /* it has ONCE_IF_CHANGED */
    bool lacks_script; /* a step has answered NOSCRIPT */
    uint64_t token;    /* or 0 */
    /* The context's, when they began: */
    uint32_t n_calls;
    unsigned denied;
    size_t messages;
};

struct script_context {
    const struct script_context_tools *tools;
    const struct eval *eval; /* the request, with the sender's rights */
    const struct eval *step; /* the script that runs in a MULTI, or NULL */
    struct scratch_host *scratch;
    uint32_t keyspace;
    unsigned database;       /* see struct script_run */
    uint64_t clock_ms;
    /* The current script's TIME; each further script gets one more. If 0, all
     * get `clock_ms`. */
    uint64_t time_us;
    uint64_t next_us;        /* the last `time_us` that was read plus 1, or 0 */
    struct rng rng;
    unsigned level;          /* feature level; see struct script_run */
    bool slow;
    /* At a size limit, stop with CROSS_GROUP so that the script is retried on
     * the transaction coordinator, which has higher limits. */
    bool may_cross;
    bool read_only;          /* a write command stops it with READONLY */
    bool lists_any;          /* KEYS and SCAN may cover all slots */
    size_t memory_max;       /* 0: the default, which depends on `slow` */
    size_t long_answer_max;  /* 0: the script's result must fit in one reply */
    uint64_t limit_ms;       /* 0: the default, which depends on `slow` */
    /* Runs a call like scratch_host_run() and records its writes. If NULL,
     * writing calls are appended to `calls`. */
    enum status (*run_call)(struct script_context *c,
                            const struct call_words *w, uint32_t chance,
                            struct buf *answer);
    /* Discards what `run_call` has recorded for the task. */
    void (*forget_calls)(struct script_context *c);
    /* Empties the keyspace. NULL within one group. */
    void (*flush)(struct script_context *c);
    /* Returns the number of keys without a walk, except for the encoded slots
     * `outside`. NULL within one group. */
    int64_t (*count)(struct script_context *c, struct slice outside);
    /* The bitmap of the group's slots, or NULL if some may be unreadable. */
    const uint8_t *slots;
    uint64_t begun_ms; /* spent_ms() when the script began */

    /* OK while running. INCOMPLETE means that the script must run again with
     * higher time and memory limits. */
    enum status stop;
    const char *error;       /* static error reply if `stop` is INVALID */

    unsigned denied;         /* missing rights: USE_READ, USE_WRITE */
    struct buf reads;        /* with EVAL_TRACKED: the keys read */
    struct buf calls;        /* write commands, encoded for the log */
    uint32_t n_calls;        /* also counts flushes and those of `run_call` */
    bool adds;               /* one of `calls` may add data */
    bool tried_write;        /* a write was attempted during this run */
    /* Some records were missing, so the script will run again. */
    bool guessed;
    unsigned flushed;         /* the highest enum flushdb_kind that ran */
    bool lists;               /* the script has listed keys */
    struct slice pattern;     /* of the walk; empty if its prefix is enough */
    struct key_range *range;  /* of the walk; NULL: all keys with the prefix */
    unsigned draws;           /* the script's RANDOMKEYs from the sample */
    struct script_scan *scan; /* the SCAN that has more pages, or NULL */
    uint64_t expired_ms;     /* latest deadline of a key omitted as expired */
    struct buf *messages;    /* to publish; see struct script_task */
    struct script_guards guards;
    struct guarded_write guarded;
    struct buf value;        /* scratch */
};

/* ---- for interpreters ---- */

/* Executes a command and appends its reply, which may be an error. Returns
 * false if the context has stopped. */
bool script_context_command(struct script_context *c, const struct slice *words,
                            uint32_t n, bool read_only, struct buf *answer);

enum script_context_access {
    SCRIPT_CONTEXT_NO_COMMAND,
    SCRIPT_CONTEXT_DENIED,
    SCRIPT_CONTEXT_ALLOWED
};
/* Checks whether the script's sender has the rights for a command. */
enum script_context_access script_context_allows(const struct script_context *c,
                                                 const struct slice *words,
                                                 uint32_t n);

/* Returns the script's TIME in microseconds. */
uint64_t script_context_time(struct script_context *c);

/* Checks the time limit and SCRIPT KILL. Returns false if the context has
 * stopped. */
bool script_context_may_continue(struct script_context *c);

static inline size_t
script_context_slow_memory(const struct script_context_tools *tools)
{
    return tools->lua_max ? tools->lua_max : SCRIPT_CONTEXT_SLOW_MEMORY;
}

static inline size_t script_context_memory_max(const struct script_context *c)
{
    if (c->tools->on_loop)
        return SCRIPT_CONTEXT_LOOP_MEMORY;
    return c->memory_max ? c->memory_max
           : c->slow     ? script_context_slow_memory(c->tools)
                         : SCRIPT_CONTEXT_QUICK_MEMORY;
}

/* Stops the context because the interpreter has reached its memory limit. */
void script_context_out_of_memory(struct script_context *c);
/* Stops the context because the script's reads, writes or result would not fit
 * in an entry or a reply. */
void script_context_too_large(struct script_context *c);

/* ---- for script runs ---- */

/* The error for keys that the script's sender may not use. */
extern const char script_context_no_right[];
extern const char script_context_not_allowed[];
/* The error after a SCRIPT KILL. */
extern const char script_context_killed[];
/* The error at the time limit. */
extern const char script_context_too_slow[];

/* Stops the context unless `why` is OK. The first reason wins. */
void script_context_stop(struct script_context *c, enum status why,
                         const char *error);
/* Like script_context_command(), for a call with a valid arity. */
bool script_context_call(struct script_context *c, const struct call_words *w,
                         uint32_t chance, struct buf *answer);

/* Runs a script or a single Redis command, and appends its reply. */
void script_context_step(struct script_context *c, const struct operation *o,
                         struct buf *answer);

/* Runs at most `n` of a MULTI's next steps, and appends their replies. */
void script_context_run_steps(struct script_context *c, struct reader *steps,
                              uint32_t n, struct buf *answer);
/* Runs the steps of a MULTI, and appends an ARRAY of their replies. */
void script_context_steps(struct script_context *c, const struct eval *multi,
                          struct buf *answer);

#endif
