/* interpreter.c - see interpreter.h. */
#include "node/script/interpreter.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/script/sandbox.h"
#include "node/script/sha.h"
#include "node/script/shebang.h"

enum {
    KEPT_BYTES = 8 << 20, /* of the state, between scripts */
    KEPT_SCRIPTS = 1024,
    KEPT_SCRATCH = 64 << 10,
};

struct interpreter {
    struct sandbox sandbox;
    int compiled;       /* in the registry: functions by their sources */
    unsigned n_compiled;

    /* Of the script at hand. */
    struct slice source;
    const struct eval *script; /* NULL: it is only compiled */
    struct buf *answer;
    char where[96];     /* of its error; empty: unknown */
};

struct interpreter *interpreter_new(void)
{
    return xcalloc(1, sizeof(struct interpreter));
}

void interpreter_free(struct interpreter *i)
{
    if (!i)
        return;
    sandbox_close(&i->sandbox);
    free(i);
}

static struct interpreter *interpreter_of(lua_State *L)
{
    return CONTAINER_OF(sandbox_of(L), struct interpreter, sandbox);
}

/* ---- errors ---- */

/* Of the function that failed, as Redis has it: its sort calls none. */
static int failed_level(lua_State *L)
{
    lua_Debug frame;
    bool own;

    if (!lua_getstack(L, 1, &frame))
        return 1;
    lua_getinfo(L, "f", &frame);
    own = lua_tocfunction(L, -1) == builtins_less;
    lua_pop(L, 1);
    return own ? 2 : 1;
}

/* The handler: it notes the line of the script. */
static int note_error(lua_State *L)
{
    struct interpreter *i = interpreter_of(L);
    int first = failed_level(L);
    lua_Debug frame;

    for (int level = first;
         level <= first + 1 && lua_getstack(L, level, &frame); level++) {
        lua_getinfo(L, "Sl", &frame);
        snprintf(i->where, sizeof i->where, "%.64s:%d", frame.source,
                 frame.currentline);
        if (strcmp(frame.what, "C") != 0)
            break;
    }
    return 1;
}

static void answer_error(lua_State *L, struct interpreter *i)
{
    char sha[EVAL_SHA_BYTES + 1] = "";

    if (lua_istable(L, -1)) {
        lua_pushliteral(L, "err");
        lua_rawget(L, -2);
        if (!lua_isstring(L, -1))
            lua_pushliteral(L, "ERR unknown error");
    } else {
        lua_pushfstring(L, "ERR %s",
                        lua_isstring(L, -1)    ? lua_tostring(L, -1)
                        : !lua_isboolean(L, -1) ? luaL_typename(L, -1)
                        : lua_toboolean(L, -1)  ? "true"
                                                : "false");
    }
    sha_of(i->source, sha);
    if (i->where[0])
        lua_pushfstring(L, "%s script: %s, on %s.", lua_tostring(L, -1), sha,
                        i->where);
    values_line(i->answer, ANSWER_ERROR, sandbox_string(L, -1));
}

static bool refuse(struct interpreter *i, const char *error)
{
    values_line(i->answer, ANSWER_ERROR, slice_str(error));
    return false;
}

/* ---- a script ---- */

/* Push its function; false: an error is answered instead. */
static bool compile(lua_State *L, struct interpreter *i, size_t skipped)
{
    lua_rawgeti(L, LUA_REGISTRYINDEX, i->compiled);
    sandbox_push(L, i->source);
    lua_pushvalue(L, -1);
    lua_rawget(L, -3);
    if (!lua_isnil(L, -1))
        return true;
    lua_pop(L, 1);
    if (sandbox_compile(L, slice_of(i->source.data + skipped,
                                    i->source.size - skipped), "@user_script"))
        return refuse(i, lua_pushfstring(L, "ERR Error compiling script (new "
                                            "function): %s",
                                         lua_tostring(L, -1)));
    lua_pushvalue(L, -2);
    lua_pushvalue(L, -2);
    lua_rawset(L, -5);
    i->n_compiled++;
    return true;
}

/* Into the table on top. */
static void set_words(lua_State *L, const char *name, struct reader *r,
                      uint32_t n)
{
    lua_createtable(L, (int)n, 0);
    for (uint32_t k = 0; k < n; k++) {
        sandbox_push(L, eval_word(r));
        lua_rawseti(L, -2, (int)k + 1);
    }
    lua_setfield(L, -2, name);
}

/* Its function is on top. The one before it may have used setfenv(). */
static void call(lua_State *L, struct interpreter *i)
{
    const struct eval *e = i->script;
    struct reader r = reader_of(e->words);

    eval_word(&r);
    lua_rawgeti(L, LUA_REGISTRYINDEX, i->sandbox.globals);
    set_words(L, "KEYS", &r, e->n_keys);
    set_words(L, "ARGV", &r, e->n_words - e->n_keys - 1);
    lua_pop(L, 1);
    lua_rawgeti(L, LUA_REGISTRYINDEX, i->sandbox.stand_in);
    lua_pushvalue(L, -1);
    lua_replace(L, LUA_GLOBALSINDEX);
    lua_setfenv(L, -2);
    lua_pushcfunction(L, note_error);
    lua_insert(L, -2);
    i->where[0] = '\0';
    if (!lua_pcall(L, 0, 1, -2))
        values_answer(L, i->answer);
    else if (i->sandbox.context->stop == STATUS_OK)
        answer_error(L, i);
}

static int play(lua_State *L)
{
    struct interpreter *i = interpreter_of(L);
    bool asked = i->script && i->script->flags & EVAL_READ_ONLY;
    char sha[EVAL_SHA_BYTES];
    struct shebang first;

    if (!shebang_parse(i->source, &first))
        return refuse(i, first.error);
    if (!compile(L, i, first.size))
        return 0;
    if (asked && first.size && !first.no_writes)
        return refuse(i, "ERR Can not execute a script with write flag using "
                         "*_ro command.");
    i->sandbox.read_only = asked || first.no_writes;
    if (i->script) {
        call(L, i);
        return 0;
    }
    sha_of(i->source, sha);
    answer_bytes(i->answer, slice_of(sha, sizeof sha));
    return 0;
}

static void tidy(struct interpreter *i, bool stopped)
{
    struct sandbox *s = &i->sandbox;

    s->context = NULL;
    lua_settop(s->L, 0);
    if (!stopped && !s->spoiled && s->used > KEPT_BYTES)
        lua_gc(s->L, LUA_GCCOLLECT, 0);
    if (stopped || s->spoiled || s->used > KEPT_BYTES ||
        i->n_compiled > KEPT_SCRIPTS)
        sandbox_close(s);
    if (s->text.cap > KEPT_SCRATCH)
        buf_release(&s->text);
}

static void perform(struct interpreter *i, struct script_context *c)
{
    struct sandbox *s = &i->sandbox;

    if (!s->L) {
        sandbox_open(s);
        lua_newtable(s->L);
        i->compiled = luaL_ref(s->L, LUA_REGISTRYINDEX);
        i->n_compiled = 0;
    }
    sandbox_enter(s, c);
    if (lua_cpcall(s->L, play, NULL))
        script_context_stop(c, STATUS_INVALID,
                            "ERR Script has exceeded a limit of Lua: "
                            "nothing was written");
    tidy(i, c->stop != STATUS_OK);
}

static void run(void *interpreter, struct script_context *c,
                const struct eval *script, struct buf *answer)
{
    struct interpreter *i = interpreter;
    struct reader r = reader_of(script->words);

    i->source = eval_word(&r);
    i->script = script;
    i->answer = answer;
    perform(i, c);
}

static void only_compile(void *interpreter, struct script_context *c,
                         struct slice source, struct buf *answer)
{
    struct interpreter *i = interpreter;

    i->source = source;
    i->script = NULL;
    i->answer = answer;
    perform(i, c);
}

void interpreter_lend(struct interpreter *i, struct script_context_tools *tools)
{
    tools->interpreter = i;
    tools->run = run;
    tools->compile = only_compile;
}
