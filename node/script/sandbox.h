/* sandbox.h - the Lua state that scripts run in; private to this folder.
 *
 * Once a script's context has stopped, the hook raises an error at every
 * function call and every few instructions, so pcall cannot keep the script
 * alive.
 *
 * Stock Lua has no read-only tables. Instead of the globals and libraries,
 * scripts see empty proxy tables whose metatables read from the real ones.
 * builtins.c makes the functions that bypass metatables aware of proxies. */
#ifndef NODE_SCRIPT_SANDBOX_H
#define NODE_SCRIPT_SANDBOX_H

#include <lauxlib.h>
#include <lua.h>

#include "node/machine/calls/script/script_context.h"

struct sandbox {
    lua_State *L;        /* NULL while the sandbox is closed */
    lua_State *running;  /* L or the active coroutine; each has its own hook */
    /* NULL between scripts, when no limits apply. */
    struct script_context *context;
    size_t used, limit;  /* memory of the Lua state, in bytes */
    size_t grace;        /* bytes allowed above `limit` during a cjson call */
    size_t collect_at;
    bool tainted;        /* the state is unfit for reuse and must be closed */
    /* Registry references: the real globals, their proxy, and a table that maps
     * each proxy to its real table. */
    int globals, proxy, reals;
    struct {                      /* state of library.c */
        /* Registry reference: globals for library code. */
        int globals;
        /* Registry reference: the table of callbacks that the loading library
         * has registered. 0 unless a library is loading. */
        int callbacks;
        struct buf functions;     /* registered so far; see library_set.h */
        /* Static error reply of a failed registration. */
        const char *refusal;
    } library;

    /* The current script: */
    bool on_loop;        /* it runs on an event loop */
    bool read_only;
    int protocol;        /* RESP version, set by redis.setresp() */
    uint64_t random;
    unsigned steps;      /* calls of sandbox_step() */
    uint64_t interning_ms; /* see sandbox_push() */
    int sparse_ratio, sparse_safe; /* cjson's sparse array settings */
    bool json_instances;           /* cjson.new() has been called */
    /* Scratch buffers; running any Lua code may overwrite them. */
    struct buf words, text;
};

/* Creates the Lua state and loads its libraries. */
void sandbox_open(struct sandbox *s);
void sandbox_close(struct sandbox *s);
/* Resets the limits and per-script state for a script that runs in `c`. */
void sandbox_enter(struct sandbox *s, struct script_context *c);

static inline struct sandbox *sandbox_of(lua_State *L)
{
    void *s;

    lua_getallocf(L, &s);
    return s;
}

/* ---- limits: these raise an error if the script context stops ---- */

void sandbox_check(lua_State *L);
/* Calls sandbox_check() every few steps. A loop must call this for each string
 * that it creates and each table key that it visits: Lua's hash skips bytes of
 * long strings, so one step may scan every existing string. */
void sandbox_step(lua_State *L);
/* Aborts the script if it runs on an event loop, so that it reruns on a
 * thread. */
void sandbox_need_thread(lua_State *L);
/* Stops the script unless `bytes` more fit in its memory limit. */
void sandbox_expect(lua_State *L, size_t bytes);
/* Extends the scratch buffer `text` by `size` bytes and returns them. */
uint8_t *sandbox_text(lua_State *L, size_t size);

/* ---- for libraries ---- */

/* Compiles `text` like lua_load(), but rejects bytecode. */
int sandbox_compile(lua_State *L, struct slice text, const char *name);

/* If the value at `index` is a proxy, pushes its real table and returns
 * true. */
bool sandbox_real(lua_State *L, int index);
/* Raises an error if the value at `index` is a read-only proxy. */
void sandbox_writable(lua_State *L, int index);

/* Replaces the top table with a read-only proxy, in which reading a missing
 * field is an error. */
void sandbox_seal(lua_State *L);
/* Makes the table with this registry reference the globals that Lua code
 * sees. */
void sandbox_show_globals(lua_State *L, int reference);

/* Replaces the function `name` in the top table with the wrapper `guard`. */
void sandbox_guard(lua_State *L, const char *name, lua_CFunction guard);
/* From a sandbox_guard() wrapper, calls the original function on the same
 * stack. */
static inline int sandbox_guarded(lua_State *L)
{
    return lua_tocfunction(L, lua_upvalueindex(2))(L);
}

static inline struct slice sandbox_string(lua_State *L, int index)
{
    size_t size;
    const char *text = luaL_checklstring(L, index, &size);

    return slice_of(text, size);
}

/* Pushes a string. Calls sandbox_step(), so it needs a running script and may
 * raise an error. */
void sandbox_push(lua_State *L, struct slice text);

/* Truncates `d` to an integer. Returns INT64_MIN if it is out of range, as a
 * cast does on x86. Scripts rely on that. */
static inline int64_t sandbox_integer(double d)
{
    return d >= -0x1p63 && d < 0x1p63 ? (int64_t)d : INT64_MIN;
}

/* Each function installs its library in the globals. */
void builtins_open(lua_State *L);
void patterns_open(lua_State *L);
void redis_api_open(lua_State *L);
void json_open(lua_State *L);
void msgpack_open(lua_State *L);
void structs_open(lua_State *L);

/* The default comparison function of table.sort. */
int builtins_less(lua_State *L);

/* ---- library.c ---- */

/* Push the globals for a library's code. */
void library_push_globals(lua_State *L);
/* Runs a library's code and pushes the table of its callbacks. On failure,
 * pushes an error reply and returns false. */
bool library_open(lua_State *L, struct slice code);
/* Pushes the callback table's key for `name`, a valid function name. */
void library_push_key(lua_State *L, struct slice name);

/* ---- values.c ---- */

/* Reads one complete reply from `r` and pushes it as a Lua value. */
void values_push(lua_State *L, struct reader *r);
/* Pushes the table {err = "CODE text"}. A single word gets the code "ERR". */
void values_push_error(lua_State *L, struct slice error);
/* Pops the top value and appends it to `out` as a reply. */
void values_answer(lua_State *L, struct buf *out);
/* Appends a single-line reply, replacing CR and LF with spaces. */
void values_line(struct buf *out, enum answer_kind kind, struct slice text);

#endif
