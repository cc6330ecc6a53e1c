/* builtins.c - replaces or guards the standard Lua functions that could escape
 * the sandbox. They access files or bytecode, bypass metatables, run for long
 * without triggering the hook, or fail on extreme arguments. */
#include "node/script/sandbox.h"

#include <limits.h>
#include <math.h>

enum { CHECK_EVERY = 4096 }; /* loop iterations between limit checks */

/* ---- errors ---- */

/* pcall(). As in Redis, it returns a command's error as a string. */
static int protected_call(lua_State *L)
{
    int n = sandbox_guarded(L);

    /* An error may have skipped switch_to()'s reset. */
    sandbox_of(L)->running = L;
    sandbox_check(L);
    if (!lua_toboolean(L, 1) && lua_istable(L, 2)) {
        lua_getfield(L, 2, "err");
        if (lua_isstring(L, -1))
            lua_replace(L, 2);
        lua_settop(L, 2);
    }
    return n;
}

/* Calls the xpcall() handler, unless the script is being aborted. After the
 * debug hook that enforces limits has raised an error, Lua disables it, so
 * nothing could interrupt the handler. */
static int handle(lua_State *L)
{
    if (sandbox_of(L)->context->stop != STATUS_OK)
        return 1;
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_insert(L, 1);
    lua_call(L, lua_gettop(L) - 1, 1);
    return 1;
}

static int handled_call(lua_State *L)
{
    luaL_checkany(L, 2);
    lua_settop(L, 2);
    lua_pushcclosure(L, handle, 1);
    return sandbox_guarded(L);
}

/* ---- coroutines ---- */

/* Keeps s->running up to date across a resume. If an error unwinds this call,
 * pcall() restores the field, or the hook does when xpcall() calls its handler.
 * A return hook would slow down every call. */
static int switch_to(lua_State *L, lua_State *coroutine)
{
    struct sandbox *s = sandbox_of(L);
    int n;

    s->running = coroutine ? coroutine : L;
    n = sandbox_guarded(L);
    s->running = L;
    return n;
}

static int resume(lua_State *L)
{
    return switch_to(L, lua_tothread(L, 1));
}

static int resume_wrapped(lua_State *L)
{
    return switch_to(L, lua_tothread(L, lua_upvalueindex(1)));
}

/* coroutine.wrap(). Calls the original, and wraps the resulting function in
 * resume_wrapped(), as sandbox_guard() would. That also gets the coroutine,
 * which is the function's upvalue. */
static int wrap(lua_State *L)
{
    sandbox_guarded(L);
    lua_getupvalue(L, -1, 1);
    lua_insert(L, -2);
    lua_pushcclosure(L, resume_wrapped, 2);
    return 1;
}

/* ---- code ---- */

static int load_text(lua_State *L)
{
    struct slice text = sandbox_string(L, 1);
    const char *name = luaL_optstring(L, 2, lua_tostring(L, 1));

    if (!sandbox_compile(L, text, name))
        return 1;
    lua_pushnil(L);
    lua_insert(L, -2);
    return 2;
}

static int load_pieces(lua_State *L)
{
    luaL_Buffer all;

    luaL_checktype(L, 1, LUA_TFUNCTION);
    lua_pushstring(L, luaL_optstring(L, 2, "=(load)"));
    lua_insert(L, 2);
    lua_settop(L, 2);
    luaL_buffinit(L, &all);
    for (;;) {
        lua_pushvalue(L, 1);
        lua_call(L, 0, 1);
        if (!lua_isnil(L, -1) && !lua_isstring(L, -1))
            return luaL_error(L, "reader function must return a string");
        if (!lua_objlen(L, -1))
            break;
        luaL_addvalue(&all);
    }
    lua_pop(L, 1);
    luaL_pushresult(&all);
    lua_replace(L, 1);
    return load_text(L);
}

static int collect(lua_State *L)
{
    const char *what = luaL_optstring(L, 1, "collect");

    sandbox_of(L)->tainted |= !strncmp(what, "set", 3) || !strcmp(what, "stop");
    return sandbox_guarded(L);
}

/* ---- tables ---- */

static int change_raw(lua_State *L)
{
    sandbox_writable(L, 1);
    return sandbox_guarded(L);
}

static int read_raw(lua_State *L)
{
    if (sandbox_real(L, 1))
        lua_replace(L, 1);
    return sandbox_guarded(L);
}

static int all_pairs(lua_State *L)
{
    if (!sandbox_real(L, 1))
        return sandbox_guarded(L);
    lua_rawgeti(L, LUA_REGISTRYINDEX, sandbox_of(L)->globals);
    lua_getfield(L, -1, "next");
    lua_pushvalue(L, 1);
    lua_pushnil(L);
    return 3;
}

static int unpack_all(lua_State *L)
{
    int64_t first, last;

    luaL_checktype(L, 1, LUA_TTABLE);
    first = luaL_optint(L, 2, 1);
    last = luaL_opt(L, luaL_checkint, 3, (int)lua_objlen(L, 1));
    if (last - first >= LUAI_MAXCSTACK ||
        !lua_checkstack(L, (int)MAX_OF(last - first + 1, 0)))
        return luaL_error(L, "too many results to unpack");
    for (int64_t i = first; i <= last; i++)
        lua_rawgeti(L, 1, (int)i);
    return (int)MAX_OF(last - first + 1, 0);
}

static int highest_index(lua_State *L)
{
    double most = 0;

    luaL_checktype(L, 1, LUA_TTABLE);
    for (lua_pushnil(L); lua_next(L, 1); lua_pop(L, 1)) {
        sandbox_step(L);
        if (lua_type(L, -2) == LUA_TNUMBER)
            most = MAX_OF(most, lua_tonumber(L, -2));
    }
    lua_pushnumber(L, most);
    return 1;
}

/* Returns the length of the table in argument 1, clamped because even a small
 * table can report a huge one. */
static int length_of(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    return (int)MIN_OF(lua_objlen(L, 1), (size_t)INT_MAX - 1);
}

static void move(lua_State *L, int from, int to)
{
    if (to % CHECK_EVERY == 0)
        sandbox_check(L);
    lua_rawgeti(L, 1, from);
    lua_rawseti(L, 1, to);
}

static int insert(lua_State *L)
{
    int end = length_of(L) + 1, at = end;

    sandbox_writable(L, 1);
    if (lua_gettop(L) == 3)
        at = luaL_checkint(L, 2);
    else if (lua_gettop(L) != 2)
        return luaL_error(L, "wrong number of arguments to 'insert'");
    for (int i = end; i > at; i--)
        move(L, i - 1, i);
    lua_rawseti(L, 1, at);
    return 0;
}

static int remove_element(lua_State *L)
{
    int last = length_of(L), at = luaL_optint(L, 2, last);

    if (at < 1 || at > last)
        return 0;
    lua_rawgeti(L, 1, at);
    for (int i = at; i < last; i++)
        move(L, i + 1, i);
    lua_pushnil(L);
    lua_rawseti(L, 1, last);
    return 1;
}

int builtins_less(lua_State *L)
{
    lua_pushboolean(L, lua_lessthan(L, 1, 2));
    return 1;
}

/* table.sort(). Always passes a comparison function, so that the debug hook
 * checks the time limit at each step. */
static int sort(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    if (lua_objlen(L, 1) > INT_MAX / 2)
        return luaL_error(L, "array too big");
    if (lua_isnoneornil(L, 2)) {
        lua_settop(L, 1);
        lua_pushcfunction(L, builtins_less);
    }
    return sandbox_guarded(L);
}

/* ---- strings and numbers ---- */

static int repeat(lua_State *L)
{
    struct sandbox *s = sandbox_of(L);
    struct slice text = sandbox_string(L, 1);
    int n = luaL_checkint(L, 2);
    size_t size = n > 0 ? text.size * (size_t)n : 0, have = text.size;
    uint8_t *at;

    buf_clear(&s->text);
    at = sandbox_text(L, size);
    if (size)
        memcpy(at, text.data, have);
    for (; have < size; have *= 2)
        memcpy(at + have, at, MIN_OF(have, size - have));
    sandbox_push(L, slice_of(at, size));
    return 1;
}

/* bit.tohex(). Clamps the digit count: INT_MIN cannot be negated, and would
 * make the library overrun its buffer. */
static int to_hex(lua_State *L)
{
    double digits = lua_isnone(L, 2) ? 8 : luaL_checknumber(L, 2);

    luaL_checknumber(L, 1);
    lua_settop(L, 1);
    lua_pushnumber(L, digits < -8 ? -8 : digits <= 8 ? digits : 8);
    return sandbox_guarded(L);
}

/* Returns a random number in [0, 1). Uses the drand48(3) generator, so a seed
 * yields the same numbers as in Redis. */
static double next_random(struct sandbox *s)
{
    s->random = (s->random * 0x5deece66du + 11) & ((UINT64_C(1) << 48) - 1);
    return (double)((s->random >> 17) % INT32_MAX) / INT32_MAX;
}

static int math_random(lua_State *L)
{
    double r = next_random(sandbox_of(L)), low, high;
    int n = lua_gettop(L);

    if (n > 2)
        return luaL_error(L, "wrong number of arguments");
    if (n) {
        low = n == 2 ? luaL_checkint(L, 1) : 1;
        high = luaL_checkint(L, n);
        luaL_argcheck(L, low <= high, n, "interval is empty");
        r = floor(r * (high - low + 1)) + low;
    }
    lua_pushnumber(L, r);
    return 1;
}

static int seed(lua_State *L)
{
    sandbox_of(L)->random =
        (uint64_t)(uint32_t)luaL_checkint(L, 1) << 16 | 0x330e;
    return 0;
}

/* ---- time ---- */

/* os.clock(). Unlike TIME, it advances while the script runs, because scripts
 * use it to bound their loops. Each rerun of a script that spans groups starts
 * from the same value. */
static int read_clock(lua_State *L)
{
    struct script_context *c = sandbox_of(L)->context;
    uint64_t elapsed_ms = c->tools->spent_ms(c->tools->arg) - c->begun_ms;

    lua_pushnumber(L,
                   (double)(script_context_time(c) + elapsed_ms * 1000) / 1e6);
    return 1;
}

void builtins_open(lua_State *L)
{
    static const luaL_Reg os[] = {{"clock", read_clock}, {NULL, NULL}};
    /* newproxy() is removed because it allows finalizers, in which Lua does not
     * call the hook that enforces the time limit. */
    static const char *const gone[] = {"dofile", "loadfile", "print",
                                       "newproxy"};
    static const struct {
        const char *library, *name;
        lua_CFunction function;
    } own[] = {
        {"_G", "pcall", protected_call},    {"_G", "xpcall", handled_call},
        {"_G", "loadstring", load_text},    {"_G", "load", load_pieces},
        {"_G", "collectgarbage", collect},  {"_G", "rawset", change_raw},
        {"_G", "setmetatable", change_raw}, {"_G", "rawget", read_raw},
        {"_G", "next", read_raw},           {"_G", "pairs", all_pairs},
        {"_G", "unpack", unpack_all},       {"table", "insert", insert},
        {"table", "remove", remove_element},      {"table", "sort", sort},
        {"table", "foreach", read_raw},     {"table", "maxn", highest_index},
        {"coroutine", "resume", resume},    {"coroutine", "wrap", wrap},
        {"string", "rep", repeat},          {"bit", "tohex", to_hex},
        {"math", "random", math_random},           {"math", "randomseed", seed},
    };

    luaL_register(L, "os", os);
    lua_pop(L, 1);
    for (size_t i = 0; i < ARRAY_LEN(gone); i++) {
        lua_pushnil(L);
        lua_setglobal(L, gone[i]);
    }
    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        lua_getglobal(L, own[i].library);
        sandbox_guard(L, own[i].name, own[i].function);
        lua_pop(L, 1);
    }
}
