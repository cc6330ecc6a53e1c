/* sandbox.c - see sandbox.h. */
#include "node/script/sandbox.h"

#include <lualib.h>
#include <stdlib.h>

/* Declared here, because only Debian's package of lua-bitop has a header. */
int luaopen_bit(lua_State *L);

/* Intervals between checks of a script's limits. They are short, because one
 * instruction may compare strings of many MiB. */
enum { HOOK_INSTRUCTIONS = 250, LOOP_HOOK_INSTRUCTIONS = 32, CHECK_STEPS = 16 };

/* ---- limits ---- */

static void hook(lua_State *L, lua_Debug *where);

static void hook_every(lua_State *L, int instructions)
{
    lua_sethook(L, hook, LUA_MASKCALL | LUA_MASKCOUNT, instructions);
}

/* Returns the largest allowed allocation. Bounding the size of strings bounds
 * the time of one instruction. */
static size_t block_max(const struct sandbox *s)
{
    return s->on_loop && !s->grace ? SCRIPT_CONTEXT_LOOP_BYTES
                                   : SCRIPT_CONTEXT_SLOW_MEMORY;
}

static void *allocate(void *arg, void *old, size_t old_size, size_t size)
{
    struct sandbox *s = arg;

    if (s->context && size > old_size &&
        (size > block_max(s) ||
         s->used + size - old_size > s->limit + s->grace)) {
        script_context_out_of_memory(s->context);
        s->tainted = true; /* do not reuse a Lua state that hit the limit */
        return NULL;
    }
    s->used += size - old_size;
    /* The allocator cannot collect garbage, so make the debug hook do it at the
     * very next instruction: each instruction could allocate several MiB. */
    if (s->context && size > old_size && s->used > s->collect_at)
        hook_every(s->running, 1);
    if (size)
        return xrealloc(old, size);
    _Static_assert(LUAI_EXTRASPACE == 0, "a coroutine begins its block");
    if (old == s->running) /* do not keep a pointer to a freed coroutine */
        s->running = s->L;
    if (old) /* Lua frees many empty arrays */
        free(old);
    return NULL;
}

/* Collects garbage and sets the next threshold below the memory limit, because
 * Lua 5.1 does not collect by itself when memory runs out. */
static void collect(lua_State *L, struct sandbox *s)
{
    lua_gc(L, LUA_GCCOLLECT, 0);
    s->collect_at =
        s->used + (s->limit - MIN_OF(s->limit, s->used)) / 2 + s->limit / 64;
}

void sandbox_check(lua_State *L)
{
    if (script_context_may_continue(sandbox_of(L)->context))
        return;
    lua_pushnil(L);
    lua_error(L);
}

void sandbox_need_thread(lua_State *L)
{
    if (!sandbox_of(L)->on_loop)
        return;
    script_context_stop(sandbox_of(L)->context, STATUS_INCOMPLETE, NULL);
    sandbox_check(L);
}

void sandbox_step(lua_State *L)
{
    if (++sandbox_of(L)->steps % CHECK_STEPS == 0)
        sandbox_check(L);
}

/* Lua 5.1 interns every string, but hashes only a sample of a long one, so it
 * compares similar strings with each other. Its API has no way around that.
 * Measure the time, so that a script that runs out of it learns why. Very long
 * strings are left out: few of them fit, and copying them takes time too. */
void sandbox_push(lua_State *L, struct slice text)
{
    enum { HASHED_BYTES = 31, MEASURED_BYTES_MAX = 32 << 10 };
    struct sandbox *s = sandbox_of(L);
    const struct script_context_tools *t = s->context->tools;
    const bool measured = s->context->slow && text.size > HASHED_BYTES &&
                          text.size <= MEASURED_BYTES_MAX;
    uint64_t before;

    sandbox_step(L);
    before = measured ? t->spent_ms(t->arg) : 0;
    lua_pushlstring(L, text.size ? (const char *)text.data : "", text.size);
    if (measured)
        s->interning_ms += t->spent_ms(t->arg) - before;
}

static void hook(lua_State *L, lua_Debug *where)
{
    struct sandbox *s = sandbox_of(L);
    int interval = s->on_loop ? LOOP_HOOK_INSTRUCTIONS : HOOK_INSTRUCTIONS;

    (void)where;
    s->running = L; /* track the active coroutine for allocate() */
    if (lua_gethookcount(L) != interval)
        hook_every(L, interval);
    if (!s->context)
        return;
    s->grace = 0;
    sandbox_check(L);
    if (s->used > s->collect_at)
        collect(L, s);
}

void sandbox_expect(lua_State *L, size_t bytes)
{
    struct sandbox *s = sandbox_of(L);

    if (bytes <= s->limit - MIN_OF(s->limit, s->used))
        return;
    collect(L, s);
    if (bytes > s->limit - MIN_OF(s->limit, s->used))
        script_context_out_of_memory(s->context);
    sandbox_check(L);
}

uint8_t *sandbox_text(lua_State *L, size_t size)
{
    struct buf *text = &sandbox_of(L)->text;

    sandbox_expect(L, MIN_OF(size, SIZE_MAX / 2) + text->size);
    buf_reserve(text, size + 1); /* never return NULL, even for size 0 */
    return buf_grow(text, size);
}

void sandbox_enter(struct sandbox *s, struct script_context *c)
{
    s->limit = s->used + script_context_memory_max(c);
    s->collect_at = s->used + script_context_memory_max(c) / 2;
    s->grace = 0;
    s->running = s->L;
    s->steps = 0;
    s->interning_ms = 0;
    s->on_loop = c->tools->on_loop;
    s->protocol = 2;
    s->random = rng_next(&c->rng);
    s->context = c;
}

/* Feeds the compiler in small pieces, to check the time limit between them. */
static const char *next_piece(lua_State *L, void *arg, size_t *size)
{
    enum { PIECE_BYTES = 1024 };
    struct reader *r = arg;

    *size = script_context_may_continue(sandbox_of(L)->context)
                ? MIN_OF(reader_left(r), (size_t)PIECE_BYTES)
                : 0;
    return (const char *)reader_bytes(r, *size).data;
}

int sandbox_compile(lua_State *L, struct slice text, const char *name)
{
    struct reader r = reader_of(text);
    int failed;

    if (text.size && text.data[0] == LUA_SIGNATURE[0]) {
        lua_pushliteral(L, "byte code cannot be loaded");
        return LUA_ERRSYNTAX;
    }
    failed = lua_load(L, next_piece, &r, name);
    sandbox_check(L); /* abort if the time limit cut the source short */
    return failed;
}

/* ---- read-only tables ---- */

static int refuse_change(lua_State *L)
{
    return luaL_error(L, "Attempt to modify a readonly table");
}

static int refuse_global(lua_State *L)
{
    if (!lua_isstring(L, 2))
        return luaL_error(L, "a global variable is named by a string");
    return luaL_error(L,
                      "Script attempted to access nonexistent global variable "
                      "'%s'", lua_tostring(L, 2));
}

bool sandbox_real(lua_State *L, int index)
{
    if (!lua_istable(L, index) || !lua_getmetatable(L, index))
        return false;
    lua_pop(L, 1);
    lua_pushvalue(L, index);
    lua_rawgeti(L, LUA_REGISTRYINDEX, sandbox_of(L)->reals);
    lua_insert(L, -2);
    lua_rawget(L, -2);
    lua_remove(L, -2);
    if (lua_istable(L, -1))
        return true;
    lua_pop(L, 1);
    return false;
}

void sandbox_writable(lua_State *L, int index)
{
    if (sandbox_real(L, index))
        refuse_change(L);
}

/* Replaces the top table with a read-only proxy. getmetatable() on the proxy
 * returns the value at index `shown`, or false if `shown` is 0. */
static void proxy(lua_State *L, int shown)
{
    int real = lua_gettop(L);

    lua_newtable(L);
    lua_newtable(L);
    lua_pushvalue(L, real);
    lua_setfield(L, -2, "__index");
    lua_pushcfunction(L, refuse_change);
    lua_setfield(L, -2, "__newindex");
    if (shown)
        lua_pushvalue(L, shown);
    else
        lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_setmetatable(L, -2);
    lua_rawgeti(L, LUA_REGISTRYINDEX, sandbox_of(L)->reals);
    lua_pushvalue(L, -2);
    lua_pushvalue(L, real);
    lua_rawset(L, -3);
    lua_pop(L, 1);
    lua_replace(L, real);
}

static void refuse_missing_fields(lua_State *L)
{
    lua_newtable(L);
    lua_pushcfunction(L, refuse_global);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, -2);
}

void sandbox_seal(lua_State *L)
{
    refuse_missing_fields(L);
    proxy(L, 0);
}

void sandbox_show_globals(lua_State *L, int reference)
{
    lua_rawgeti(L, LUA_REGISTRYINDEX, sandbox_of(L)->proxy);
    lua_getmetatable(L, -1);
    lua_rawgeti(L, LUA_REGISTRYINDEX, reference);
    lua_setfield(L, -2, "__index");
    lua_pop(L, 2);
}

static void protect(lua_State *L, struct sandbox *s)
{
    static const char *const libraries[] = {
        "bit", "cjson", "cmsgpack", "coroutine", "math", "os", "redis",
        "string", "struct", "table"};
    int shown;

    lua_newtable(L);
    s->reals = luaL_ref(L, LUA_REGISTRYINDEX);
    lua_newtable(L);
    proxy(L, 0);
    shown = lua_gettop(L);
    for (size_t i = 0; i < ARRAY_LEN(libraries); i++) {
        lua_getglobal(L, libraries[i]);
        proxy(L, shown);
        lua_setglobal(L, libraries[i]);
    }
    lua_getglobal(L, "redis");
    lua_setglobal(L, "server");
    library_push_globals(L);
    s->library.globals = luaL_ref(L, LUA_REGISTRYINDEX);
    lua_pushliteral(L, "");
    lua_getmetatable(L, -1);
    lua_newtable(L);
    lua_getglobal(L, "string");
    lua_setfield(L, -2, "__index");
    proxy(L, shown);
    lua_setfield(L, -2, "__metatable");

    lua_pushvalue(L, LUA_GLOBALSINDEX);
    proxy(L, shown);
    lua_pushvalue(L, -1);
    lua_setglobal(L, "_G");
    s->proxy = luaL_ref(L, LUA_REGISTRYINDEX);
    lua_pushvalue(L, LUA_GLOBALSINDEX);
    refuse_missing_fields(L);
    s->globals = luaL_ref(L, LUA_REGISTRYINDEX);
}

/* ---- setup and teardown ---- */

void sandbox_guard(lua_State *L, const char *name, lua_CFunction guard)
{
    lua_getfield(L, -1, name);
    if (!lua_getupvalue(L, -1, 1))
        lua_pushnil(L);
    lua_insert(L, -2);
    lua_pushcclosure(L, guard, 2);
    lua_setfield(L, -2, name);
}

/* No memory limit applies yet, so none of these Lua calls can raise an
 * error. */
void sandbox_open(struct sandbox *s)
{
    static const lua_CFunction stock[] = {luaopen_base, luaopen_table,
                                          luaopen_string, luaopen_math,
                                          luaopen_bit};
    lua_State *L = lua_newstate(allocate, s);

    for (size_t i = 0; i < ARRAY_LEN(stock); i++) {
        lua_pushcfunction(L, stock[i]);
        lua_call(L, 0, 0);
    }
    builtins_open(L);
    patterns_open(L);
    redis_api_open(L);
    json_open(L);
    msgpack_open(L);
    structs_open(L);
    protect(L, s);
    lua_settop(L, 0);
    hook_every(L, HOOK_INSTRUCTIONS);
    s->L = L;
}

void sandbox_close(struct sandbox *s)
{
    s->context = NULL;
    if (s->L)
        lua_close(s->L);
    buf_release(&s->words);
    buf_release(&s->text);
    buf_release(&s->library.functions);
    *s = (struct sandbox){0};
}
