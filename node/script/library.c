/* library.c - runs a function library's code, which registers its functions.
 *
 * That code sees only `server` and `redis`, with register_function(), log() and
 * some constants. So it registers the same functions wherever it runs. */
#include "node/script/sandbox.h"

#include "node/machine/calls/script/library_set.h"

/* Raises an error that library_open() prefixes with "Error registering
 * functions". */
static int raise_text(lua_State *L, const char *text)
{
    lua_pushstring(L, text);
    return lua_error(L);
}

/* Raises an error that library_open() reports verbatim. `text` is static. */
static int raise_reply(lua_State *L, const char *text)
{
    sandbox_of(L)->library.refusal = text;
    return raise_text(L, text);
}

/* ---- server.register_function ---- */

/* Where the arguments are on the stack, in either form of the call. */
enum { AT_NAME = 1, AT_CALLBACK, AT_DESCRIPTION, AT_TABLE };

/* Returns the flags listed in the table on top of the stack. */
static uint8_t read_flags(lua_State *L)
{
    uint8_t flags = 0;

    if (!lua_istable(L, -1))
        raise_text(L, "flags argument to server.register_function must be a "
                      "table representing function flags");
    for (int i = 1; lua_rawgeti(L, -1, i), !lua_isnil(L, -1); i++) {
        struct slice word =
            lua_isstring(L, -1) ? sandbox_string(L, -1) : slice_str("");
        unsigned flag = 0;
        while (flag < LIBRARY_FLAGS &&
               !call_word_is(word, library_flag_names[flag]))
            flag++;
        if (flag == LIBRARY_FLAGS)
            raise_text(L, "unknown flag given");
        flags |= (uint8_t)(1u << flag);
        lua_pop(L, 1);
        sandbox_step(L);
    }
    lua_pop(L, 1);
    return flags;
}

/* Moves the top value to stack index `place`, or raises `error`. */
static void take(lua_State *L, int place, bool valid, const char *error)
{
    if (!valid)
        raise_text(L, error);
    lua_replace(L, place);
}

/* Handles the key and value on top of the stack, and pops the value. */
static void read_named_argument(lua_State *L, uint8_t *flags)
{
    struct slice key =
        lua_type(L, -2) == LUA_TSTRING ? sandbox_string(L, -2) : slice_str("");

    if (call_word_is(key, "function_name")) {
        take(L, AT_NAME, lua_isstring(L, -1),
             "function_name argument given to server.register_function must "
             "be a string");
    } else if (call_word_is(key, "description")) {
        take(L, AT_DESCRIPTION, lua_isstring(L, -1),
             "description argument given to server.register_function must be "
             "a string");
    } else if (call_word_is(key, "callback")) {
        take(L, AT_CALLBACK, lua_isfunction(L, -1),
             "callback argument given to server.register_function must be a "
             "function");
    } else if (call_word_is(key, "flags")) {
        *flags = read_flags(L);
        lua_pop(L, 1);
    } else {
        raise_text(L, lua_isstring(L, -2)
                          ? "unknown argument given to server.register_function"
                          : "named argument key given to "
                            "server.register_function is not a string");
    }
}

/* Moves the named arguments to their AT_* indexes and returns the flags. */
static uint8_t read_named_arguments(lua_State *L)
{
    uint8_t flags = 0;

    if (!lua_istable(L, 1))
        raise_text(L, "calling server.register_function with a single argument "
                      "is only applicable to Lua table (representing named "
                      "arguments).");
    while (lua_gettop(L) < AT_TABLE) {
        lua_pushnil(L);
        lua_insert(L, 1);
    }
    for (lua_pushnil(L); lua_next(L, AT_TABLE); sandbox_step(L))
        read_named_argument(L, &flags);
    if (lua_isnil(L, AT_NAME))
        raise_text(L, "server.register_function must get a function name "
                      "argument");
    if (lua_isnil(L, AT_CALLBACK))
        raise_text(L, "server.register_function must get a callback argument");
    return flags;
}

static void add_function(lua_State *L, const struct library_function *f)
{
    struct sandbox *s = sandbox_of(L);

    if (!library_name_is_valid(f->name))
        raise_reply(L, "ERR Function names can only contain letters, numbers, "
                       "or underscores(_) and must be at least one character "
                       "long");
    if (f->name.size > LIBRARY_NAME_MAX)
        raise_reply(L, "ERR a function name has at most 256 characters");
    if (s->library.functions.size + f->description.size > LIBRARY_CODE_MAX)
        raise_reply(L, "ERR not executed: the names and descriptions of a "
                       "library's functions have at most 1 MiB");
    lua_rawgeti(L, LUA_REGISTRYINDEX, s->library.callbacks);
    library_push_key(L, f->name);
    lua_pushvalue(L, -1);
    lua_rawget(L, -3);
    if (!lua_isnil(L, -1))
        raise_reply(L, "ERR Function already exists in the library");
    lua_pop(L, 1);
    lua_pushvalue(L, AT_CALLBACK);
    lua_rawset(L, -3);
    library_function_encode(f, &s->library.functions);
}

static int register_function(lua_State *L)
{
    struct library_function f = {0};

    if (!sandbox_of(L)->library.callbacks) {
        values_push_error(L, slice_str("ERR server.register_function can only "
                                       "be called on FUNCTION LOAD command"));
        return lua_error(L);
    }
    if (lua_gettop(L) == 1)
        f.flags = read_named_arguments(L);
    else if (lua_gettop(L) != 2)
        raise_text(L, "wrong number of arguments to server.register_function");
    if (!lua_isstring(L, AT_NAME))
        raise_text(L, "first argument to server.register_function must be a "
                      "string");
    if (!lua_isfunction(L, AT_CALLBACK))
        raise_text(L, "second argument to server.register_function must be a "
                      "function");
    f.name = sandbox_string(L, AT_NAME);
    if (lua_isstring(L, AT_DESCRIPTION)) {
        f.description = sandbox_string(L, AT_DESCRIPTION);
        f.flags |= LIBRARY_DESCRIBED;
    }
    add_function(L, &f);
    return 0;
}

/* ---- running a library ---- */

void library_push_key(lua_State *L, struct slice name)
{
    uint8_t room[LIBRARY_NAME_MAX];

    sandbox_push(L, library_lowercase(name, room));
}

void library_push_globals(lua_State *L)
{
    static const char *const shared[] = {
        "log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING",
        "SERVER_NAME", "VALKEY_VERSION", "VALKEY_VERSION_NUM",
        "REDIS_VERSION", "REDIS_VERSION_NUM"};

    lua_newtable(L);
    lua_newtable(L);
    lua_getglobal(L, "redis");
    for (size_t i = 0; i < ARRAY_LEN(shared); i++) {
        lua_getfield(L, -1, shared[i]);
        lua_setfield(L, -3, shared[i]);
    }
    lua_pop(L, 1);
    lua_pushcfunction(L, register_function);
    lua_setfield(L, -2, "register_function");
    sandbox_seal(L);
    lua_pushvalue(L, -1);
    lua_setfield(L, -3, "redis");
    lua_setfield(L, -2, "server");
    sandbox_seal(L);
}

/* Pushes the error reply for the Lua error on top of the stack. */
static void push_failure(lua_State *L)
{
    static const char prefix[] = "ERR Error registering functions:";
    const char *refusal = sandbox_of(L)->library.refusal;

    if (refusal) {
        lua_pushstring(L, refusal);
    } else if (lua_istable(L, -1)) { /* raised by server.log() */
        lua_getfield(L, -1, "err");
        lua_pushfstring(L, "%s %s", prefix, lua_tostring(L, -1));
    } else {
        lua_pushfstring(L, "%s ERR %s", prefix, lua_tostring(L, -1));
    }
}

bool library_open(lua_State *L, struct slice code)
{
    struct sandbox *s = sandbox_of(L);
    size_t header = 0;
    int failed;

    while (header < code.size && code.data[header] != '\n')
        header++;
    if (sandbox_compile(L, slice_of(code.data + header, code.size - header),
                        "@user_function")) {
        lua_pushfstring(L, "ERR Error compiling function: %s",
                        lua_tostring(L, -1));
        return false;
    }
    lua_rawgeti(L, LUA_REGISTRYINDEX, s->proxy);
    lua_setfenv(L, -2);
    lua_newtable(L);
    lua_pushvalue(L, -1);
    s->library.callbacks = luaL_ref(L, LUA_REGISTRYINDEX);
    s->library.refusal = NULL;
    buf_clear(&s->library.functions);
    lua_insert(L, -2);
    sandbox_show_globals(L, s->library.globals);
    failed = lua_pcall(L, 0, 0, 0);
    sandbox_show_globals(L, s->globals);
    luaL_unref(L, LUA_REGISTRYINDEX, s->library.callbacks);
    s->library.callbacks = 0;
    sandbox_check(L);
    if (failed)
        push_failure(L);
    else if (!s->library.functions.size)
        lua_pushliteral(L, "ERR No functions registered");
    return !failed && s->library.functions.size;
}
