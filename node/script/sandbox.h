/* sandbox.h - the Lua state that scripts run in; for this folder only.
 *
 * A script ends when its context stops: from then on every call of a function,
 * and every few instructions, raise an error, so that no pcall keeps it alive.
 *
 * Stock Lua has no read-only tables. Scripts see empty stand-ins of the globals
 * and the libraries, whose metatables read from the real ones. The functions
 * that pass by metatables know of them (builtins.c). */
#ifndef NODE_SCRIPT_SANDBOX_H
#define NODE_SCRIPT_SANDBOX_H

#include <lauxlib.h>
#include <lua.h>

#include "node/machine/calls/script_context.h"

struct sandbox {
    lua_State *L;        /* NULL: closed */
    lua_State *running;  /* that, or a coroutine: each has a hook of its own */
    struct script_context *context; /* NULL between scripts: then nothing is
                                       limited */
    size_t used, limit;  /* bytes of the state */
    size_t grace;        /* beyond that, for what must not fail */
    size_t collect_at;
    bool spoiled;        /* the script has changed what others would see */
    int globals, stand_in, reals; /* in the registry */
    struct {                      /* library.c */
        int globals;              /* in the registry: those of its code */
        int callbacks;            /* there too, while that runs; else 0 */
        struct buf functions;     /* that it has registered: library_set.h */
        const char *refusal;      /* why it must not; static */
    } library;

    /* Of the script at hand. */
    bool on_loop;        /* as its tools say */
    bool read_only;
    int protocol;        /* as redis.setresp() has set it */
    uint64_t random;
    unsigned steps;      /* of sandbox_step() */
    int sparse_ratio, sparse_safe; /* json.c */
    bool json_instances;           /* cjson.new() has been called */
    struct buf words, text;        /* scratch: not across calls of Lua code */
};

/* Open the state with its libraries, or close it. */
void sandbox_open(struct sandbox *s);
void sandbox_close(struct sandbox *s);
/* A script begins. */
void sandbox_enter(struct sandbox *s, struct script_context *c);

static inline struct sandbox *sandbox_of(lua_State *L)
{
    void *s;

    lua_getallocf(L, &s);
    return s;
}

/* ---- limits: these raise an error if the script context stops ---- */

void sandbox_check(lua_State *L);
/* That, now and then: for each string that a loop makes and each key that it
 * passes. Lua's hash skips bytes of long strings, so one such step may have to
 * go by all strings that there are. */
void sandbox_step(lua_State *L);
/* Stop the script if it runs on an event loop. */
void sandbox_need_thread(lua_State *L);
/* So many more bytes are going to be needed. */
void sandbox_expect(lua_State *L, size_t bytes);
/* `size` more bytes at the end of the scratch `text`. */
uint8_t *sandbox_text(lua_State *L, size_t size);

/* ---- for libraries ---- */

/* Push the function of a text, never of byte code; as lua_load(). */
int sandbox_compile(lua_State *L, struct slice text, const char *name);

/* If the value at `index` is a stand-in, push the real table and say so. */
bool sandbox_real(lua_State *L, int index);
/* Raise an error if it is one. */
void sandbox_writable(lua_State *L, int index);

/* Replace the table on top with a stand-in, in which reading a missing field is
 * an error. */
void sandbox_seal(lua_State *L);
/* Lua code sees the table with this registry reference as its globals. */
void sandbox_show_globals(lua_State *L, int reference);

/* The function `name` of the table on top becomes `guard`, ... */
void sandbox_guard(lua_State *L, const char *name, lua_CFunction guard);
/* ... which goes on with the former one so, on the same stack. */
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

/* It is a sandbox_step(): only within a script, and it may raise an error. */
static inline void sandbox_push(lua_State *L, struct slice text)
{
    sandbox_step(L);
    lua_pushlstring(L, text.size ? (const char *)text.data : "", text.size);
}

/* As x86 has it, on which scripts have come to rely: the least integer for what
 * is out of range. */
static inline int64_t sandbox_integer(double d)
{
    return d >= -0x1p63 && d < 0x1p63 ? (int64_t)d : INT64_MIN;
}

/* Each adds its part to the globals. */
void builtins_open(lua_State *L);
void patterns_open(lua_State *L);
void redis_api_open(lua_State *L);
void json_open(lua_State *L);
void msgpack_open(lua_State *L);
void structs_open(lua_State *L);

/* What table.sort calls if the script gives it no function. */
int builtins_less(lua_State *L);

/* ---- library.c ---- */

/* Push the globals for a library's code. */
void library_push_globals(lua_State *L);
/* Run a library's code and push the table of its callbacks. False: an error
 * reply is pushed instead. */
bool library_open(lua_State *L, struct slice code);
/* Push the key in that table for a valid function name. */
void library_push_key(lua_State *L, struct slice name);

/* ---- values.c ---- */

/* Push the next answer of `r`, which is whole. */
void values_push(lua_State *L, struct reader *r);
/* Push the table of an error: "CODE text", or with one word "ERR word". */
void values_push_error(lua_State *L, struct slice error);
/* Append the value on top as an answer, and pop it. */
void values_answer(lua_State *L, struct buf *out);
/* Append an item with a text that has to stay on one line. */
void values_line(struct buf *out, enum answer_kind kind, struct slice text);

#endif
