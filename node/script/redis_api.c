/* redis_api.c - the table `redis` of scripts and functions. The sandbox also
 * gives it the name `server`, as Valkey does. */
#include "node/script/sandbox.h"

#include "node/script/sha.h"
#include "node/script/versions.h"
#include "proto/base/log.h"
#include "proto/call/score_text.h"
#include "proto/levels.h"

enum {
    LOG_NOTICE = 2,
    LOG_WARNING = 3,
    LOG_BYTES = 256, /* longest redis.log() message */
    REPL_ALL = 3,
};

static int raise_error(lua_State *L, const char *error)
{
    values_push_error(L, slice_str(error));
    return lua_error(L);
}

/* ---- commands ---- */

/* Stores the command's arguments as slices in the sandbox's `words`. Returns an
 * error message, or NULL on success. */
static const char *collect_arguments(lua_State *L)
{
    struct buf *words = &sandbox_of(L)->words;
    const unsigned level = sandbox_of(L)->context->level;
    int n = lua_gettop(L);
    char text[ANSWER_DOUBLE_SIZE];

    if (!n)
        return "ERR Please specify at least one argument for this redis lib "
               "call";
    buf_clear(words);
    for (int i = 1; i <= n; i++) {
        struct slice word;
        /* Format numbers here, because Lua would round them to 14 digits. */
        if (lua_type(L, i) == LUA_TNUMBER) {
            const double d = lua_tonumber(L, i);
            lua_pushlstring(L, text,
                            level && level < LEVEL_OF_SHORT_LUA_NUMBERS
                                ? answer_double_text(d, text)
                                : score_text_of_argument(d, text));
            lua_replace(L, i);
        }
        if (!lua_isstring(L, i))
            return "ERR Lua redis lib command arguments must be strings or "
                   "integers";
        word = sandbox_string(L, i);
        buf_append(words, &word, sizeof word);
    }
    return NULL;
}

/* Runs a command and pushes its reply. Returns false for an error reply. */
static bool command(lua_State *L)
{
    struct sandbox *s = sandbox_of(L);
    const char *error = collect_arguments(L);
    struct reader r;

    if (error) {
        values_push_error(L, slice_str(error));
        return false;
    }
    buf_clear(&s->text);
    if (!script_context_command(s->context, (const void *)s->words.data,
                                (uint32_t)lua_gettop(L), s->read_only,
                                &s->text))
        sandbox_check(L);
    lua_settop(L, 0);
    sandbox_expect(L, s->text.size);
    r = reader_of(buf_slice(&s->text));
    values_push(L, &r);
    return s->text.data[0] != ANSWER_ERROR;
}

static int call(lua_State *L)
{
    return command(L) ? 1 : lua_error(L);
}

static int protected_call(lua_State *L)
{
    command(L);
    return 1;
}

static int check_rights(lua_State *L)
{
    struct sandbox *s = sandbox_of(L);
    const char *error = collect_arguments(L);
    enum script_context_access leave;

    if (error)
        return raise_error(L, error);
    leave = script_context_allows(s->context, (const void *)s->words.data,
                                  (uint32_t)lua_gettop(L));
    if (leave == SCRIPT_CONTEXT_NO_COMMAND)
        return raise_error(L, "ERR Invalid command passed to "
                              "redis.acl_check_cmd()");
    lua_pushboolean(L, leave == SCRIPT_CONTEXT_ALLOWED);
    return 1;
}

/* ---- replies ---- */

static bool has_one_string(lua_State *L)
{
    if (lua_gettop(L) == 1 && lua_type(L, 1) == LUA_TSTRING)
        return true;
    values_push_error(L, slice_str("ERR wrong number or type of arguments"));
    return false;
}

static int error_reply(lua_State *L)
{
    if (has_one_string(L)) {
        const char *text = lua_tostring(L, 1);
        values_push_error(L, slice_str(text + (*text == '-')));
    }
    return 1;
}

static int status_reply(lua_State *L)
{
    if (has_one_string(L)) {
        lua_createtable(L, 0, 1);
        lua_pushvalue(L, 1);
        lua_setfield(L, -2, "ok");
    }
    return 1;
}

static int set_protocol(lua_State *L)
{
    int64_t protocol = sandbox_integer(lua_tonumber(L, 1));

    if (lua_gettop(L) != 1)
        return raise_error(L, "ERR redis.setresp() requires one argument.");
    if (protocol != 2 && protocol != 3)
        return raise_error(L, "ERR RESP version must be 2 or 3.");
    sandbox_of(L)->protocol = (int)protocol;
    return 0;
}

/* ---- other functions ---- */

static int sha_hex(lua_State *L)
{
    char sha[EVAL_SHA_BYTES];

    if (lua_gettop(L) != 1)
        return raise_error(L, "ERR wrong number of arguments");
    sha_of(lua_isstring(L, 1) ? sandbox_string(L, 1) : slice_str(""), sha);
    lua_pushlstring(L, sha, sizeof sha);
    return 1;
}

/* redis.log(). Replaces quotes and unprintable characters, so that a script
 * cannot forge a log line or field. */
static int write_log(lua_State *L)
{
    int64_t level = sandbox_integer(lua_tonumber(L, 1));
    char line[LOG_BYTES];
    size_t n = 0;

    if (lua_gettop(L) < 2)
        return raise_error(L, "ERR redis.log() requires two arguments or "
                              "more.");
    if (!lua_isnumber(L, 1))
        return raise_error(L, "ERR First argument must be a number (log "
                              "level).");
    if (level < 0 || level > LOG_WARNING)
        return raise_error(L, "ERR Invalid debug level.");
    if (sandbox_of(L)->context->guessed)
        return 0;
    /* Move the script to a thread before logging. A run on an event loop may be
     * repeated, which would log the line twice. */
    sandbox_need_thread(L);
    for (int i = 2; i <= lua_gettop(L); i++) {
        const char *at = lua_isstring(L, i) ? lua_tostring(L, i) : "";
        if (n && n < sizeof line)
            line[n++] = ' ';
        for (; *at && n < sizeof line; at++)
            line[n++] = (char)(*at < ' ' || *at > '~' || strchr("\"\\", *at)
                                   ? '?'
                                   : *at);
    }
    log_write(level == LOG_WARNING  ? LOG_LEVEL_WARN
              : level == LOG_NOTICE ? LOG_LEVEL_INFO
                                    : LOG_LEVEL_DEBUG,
              "script_says", "text=\"%.*s\"", (int)n, line);
    return 0;
}

/* redis.set_repl() only validates its argument: writes are always
 * replicated. */
static int set_replication(lua_State *L)
{
    if (lua_gettop(L) != 1)
        return raise_error(L, "ERR redis.set_repl() requires two arguments.");
    if (sandbox_integer(lua_tonumber(L, 1)) & ~(int64_t)REPL_ALL)
        return raise_error(L, "ERR Invalid replication flags. Use REPL_AOF, "
                              "REPL_REPLICA, REPL_ALL or REPL_NONE.");
    return 0;
}

static int return_true(lua_State *L)
{
    lua_pushboolean(L, 1);
    return 1;
}

/* redis.breakpoint() and redis.debug() act as in Redis without a debugger. */
static int return_false(lua_State *L)
{
    lua_pushboolean(L, 0);
    return 1;
}

static int return_nothing(lua_State *L)
{
    (void)L;
    return 0;
}

void redis_api_open(lua_State *L)
{
    static const luaL_Reg functions[] = {
        {"call", call},                {"pcall", protected_call},
        {"error_reply", error_reply},  {"status_reply", status_reply},
        {"setresp", set_protocol},     {"acl_check_cmd", check_rights},
        {"sha1hex", sha_hex},          {"log", write_log},
        {"set_repl", set_replication}, {"replicate_commands", return_true},
        {"breakpoint", return_false},        {"debug", return_nothing},
        {NULL, NULL}};
    static const struct {
        const char *name;
        int number;
    } constants[] = {
        {"LOG_DEBUG", 0},           {"LOG_VERBOSE", 1},
        {"LOG_NOTICE", LOG_NOTICE}, {"LOG_WARNING", LOG_WARNING},
        {"REPL_NONE", 0},           {"REPL_AOF", 1},
        {"REPL_SLAVE", 2},          {"REPL_REPLICA", 2},
        {"REPL_ALL", REPL_ALL},     {"VALKEY_VERSION_NUM", VALKEY_VERSION_NUM},
        {"REDIS_VERSION_NUM", REDIS_VERSION_NUM},
    };

    luaL_register(L, "redis", functions);
    for (size_t i = 0; i < ARRAY_LEN(constants); i++) {
        lua_pushinteger(L, constants[i].number);
        lua_setfield(L, -2, constants[i].name);
    }
    lua_pushliteral(L, REDIS_VERSION);
    lua_setfield(L, -2, "REDIS_VERSION");
    lua_pushliteral(L, VALKEY_VERSION);
    lua_setfield(L, -2, "VALKEY_VERSION");
    lua_pushliteral(L, "valkey");
    lua_setfield(L, -2, "SERVER_NAME");
    lua_pop(L, 1);
}
