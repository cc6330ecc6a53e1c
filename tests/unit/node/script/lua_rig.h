/* lua_rig.h - test fixture that runs real Lua scripts on in-memory records. Its
 * clock advances when it is read. Replies use caller.h's notation. */
#ifndef TESTS_UNIT_NODE_SCRIPT_LUA_RIG_H
#define TESTS_UNIT_NODE_SCRIPT_LUA_RIG_H

#include "node/machine/calls/script/script_run.h"
#include "node/script/interpreter.h"

enum { LUA_RIG_TASKS = 8, LUA_RIG_CLOCK_MS = 1000000 };

struct lua_rig {
    struct interpreter *lua;
    struct scratch_host *records;      /* the committed records */
    uint64_t clock_reads;             /* clock readings so far */
    uint64_t reads_per_ms;      /* 0: the clock is stopped */
    bool killed;
    unsigned walks;   /* key scans so far */
    unsigned visited; /* keys that they have passed */
    struct script_cursors cursors; /* by default, offsets into `places` */
    struct buf places;
    uint32_t (*draw)(void *arg, uint32_t keyspace, uint32_t chance,
                     struct buf *name);
    enum status walk_ends;        /* status returned at the end of a key scan */
    struct script_run script_run; /* the batch being built, or just run */
    struct script_task tasks[LUA_RIG_TASKS];
    struct operation operations[LUA_RIG_TASKS];
    struct buf values[LUA_RIG_TASKS];
    struct buf text;
};

struct lua_rig *lua_rig_new(void);
void lua_rig_free(struct lua_rig *t);
/* Switches to `keyspace` (initially 0) and drops all records. */
void lua_rig_use(struct lua_rig *t, uint32_t keyspace);

/* Starts an empty batch, with the limits for slow scripts and all slots
 * owned. */
void lua_rig_clear(struct lua_rig *t);
/* Adds a request to the batch. Returns its operation; `*value` is a buffer for
 * its encoding. */
struct operation *lua_rig_task(struct lua_rig *t, struct buf **value);
/* Adds a script to the batch. `rest` holds the key count, keys and
 * arguments. */
struct operation *lua_rig_script(struct lua_rig *t, const char *source,
                                 const char *rest);
/* Runs and commits the batch. Returns the space-separated replies, then
 * "!STATUS" if a script was refused. The text is valid until the next call. */
const char *lua_rig_run(struct lua_rig *t);
/* Runs one script without keys in a new batch, and returns its reply. */
const char *lua_rig_eval(struct lua_rig *t, const char *source);

#endif
