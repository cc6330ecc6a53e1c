/* interpreter.c - see interpreter.h. */
#include "node/script/interpreter.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/script/sandbox.h"
#include "node/script/sha.h"
#include "node/script/shebang.h"

enum {
    KEPT_BYTES = 8 << 20, /* Lua memory retained between scripts */
    /* An event loop retains less, because a full garbage collection cannot be
     * interrupted. */
    LOOP_KEPT_BYTES = 1 << 20,
    KEPT_SCRIPTS = 1024,
    KEPT_SCRATCH = 64 << 10,
};

struct interpreter {
    struct sandbox sandbox;
    int compiled;       /* registry reference: compiled functions by source */
    unsigned n_compiled;
    const struct library_set *libraries;
    int opened;         /* registry reference: callback tables by library */
    uint64_t version;   /* version of `libraries` that `opened` reflects */
    size_t counted;     /* its part of `total_bytes` */

    /* The current script: */
    struct slice source;       /* for FCALL, the function's name */
    const struct eval *script; /* NULL to compile without running */
    /* output: the functions of a library being loaded */
    struct buf *functions;
    struct buf *answer;
    char where[96];     /* source and line of the error; empty if unknown */
};

struct interpreter *interpreter_new(void)
{
    return xcalloc(1, sizeof(struct interpreter));
}

static atomic_size_t total_bytes;

static void count_memory(struct interpreter *i, size_t bytes)
{
    atomic_fetch_add_explicit(&total_bytes, bytes - i->counted,
                              memory_order_relaxed);
    i->counted = bytes;
}

size_t interpreter_total_bytes(void)
{
    return atomic_load(&total_bytes);
}

void interpreter_free(struct interpreter *i)
{
    if (!i)
        return;
    count_memory(i, 0);
    sandbox_close(&i->sandbox);
    free(i);
}

static struct interpreter *interpreter_of(lua_State *L)
{
    return CONTAINER_OF(sandbox_of(L), struct interpreter, sandbox);
}

/* ---- errors ---- */

/* Returns the stack level of the function that failed. Skips builtins_less(),
 * because table.sort in Redis has no such frame. */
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

/* Error handler that records the failing source line in `where`. */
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
    char name[LIBRARY_NAME_MAX + 1] = ""; /* function name or script SHA */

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
    if (i->script->flags & EVAL_FUNCTION)
        memcpy(name, i->source.data, i->source.size);
    else
        sha_of(i->source, name);
    if (i->where[0])
        lua_pushfstring(L, "%s script: %s, on %s.", lua_tostring(L, -1), name,
                        i->where);
    values_line(i->answer, ANSWER_ERROR, sandbox_string(L, -1));
}

static bool refuse(struct interpreter *i, const char *error)
{
    values_line(i->answer, ANSWER_ERROR, slice_str(error));
    return false;
}

static const char writes_in_read_only[] =
    "ERR Can not execute a script with write flag using *_ro command.";

/* ---- a script ---- */

/* Pushes the compiled script. On failure, writes an error reply and returns
 * false. */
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

static void push_words(lua_State *L, struct reader *r, uint32_t n)
{
    lua_createtable(L, (int)n, 0);
    for (uint32_t k = 0; k < n; k++) {
        sandbox_push(L, eval_word(r));
        lua_rawseti(L, -2, (int)k + 1);
    }
}

/* Push the table of keys and the table of arguments. */
static void push_arguments(lua_State *L, const struct eval *e)
{
    struct reader r = reader_of(e->words);

    eval_word(&r);
    push_words(L, &r, e->n_keys);
    push_words(L, &r, e->n_words - e->n_keys - 1);
}

/* Pops two values into KEYS and ARGV, and restores the thread's globals, which
 * an earlier script may have replaced with setfenv(). */
static void set_globals(lua_State *L, const struct interpreter *i)
{
    lua_rawgeti(L, LUA_REGISTRYINDEX, i->sandbox.globals);
    lua_insert(L, -3);
    lua_setfield(L, -3, "ARGV");
    lua_setfield(L, -2, "KEYS");
    lua_pop(L, 1);
    lua_rawgeti(L, LUA_REGISTRYINDEX, i->sandbox.proxy);
    lua_replace(L, LUA_GLOBALSINDEX);
}

/* Calls the Lua function that lies below its `n` arguments on the stack, and
 * writes its result as the reply. */
static void call(lua_State *L, struct interpreter *i, int n)
{
    lua_pushcfunction(L, note_error);
    lua_insert(L, -2 - n);
    i->where[0] = '\0';
    if (!lua_pcall(L, n, 1, -2 - n))
        values_answer(L, i->answer);
    else if (i->sandbox.context->stop == STATUS_OK)
        answer_error(L, i);
}

static int run_script(lua_State *L)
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
        return refuse(i, writes_in_read_only);
    i->sandbox.read_only = asked || first.no_writes;
    if (i->script) {
        push_arguments(L, i->script);
        set_globals(L, i);
        lua_pushvalue(L, LUA_GLOBALSINDEX);
        lua_setfenv(L, -2);
        call(L, i, 0);
        return 0;
    }
    sha_of(i->source, sha);
    answer_bytes(i->answer, slice_of(sha, sizeof sha));
    return 0;
}

/* ---- a function ---- */

/* Pushes the callback of `f`. On failure, writes an error reply and returns
 * false. A library's code runs on the first call of one of its functions. */
static bool push_callback(lua_State *L, struct interpreter *i,
                          const struct library_function *f)
{
    if (i->version != i->libraries->version) {
        lua_newtable(L);
        lua_rawseti(L, LUA_REGISTRYINDEX, i->opened);
        i->version = i->libraries->version;
    }
    lua_rawgeti(L, LUA_REGISTRYINDEX, i->opened);
    lua_rawgeti(L, 1, (int)f->library + 1);
    if (lua_isnil(L, -1)) {
        if (!library_open(L, i->libraries->libraries[f->library].code))
            return refuse(i, lua_tostring(L, -1));
        lua_pushvalue(L, -1);
        lua_rawseti(L, 1, (int)f->library + 1);
    }
    library_push_key(L, f->name);
    lua_rawget(L, -2);
    return lua_isfunction(L, -1) || refuse(i, library_set_damaged);
}

static int run_function(lua_State *L)
{
    struct interpreter *i = interpreter_of(L);
    const struct library_function *f =
        library_set_find(i->libraries, i->source);

    if (!f)
        return refuse(i, i->libraries->damaged ? library_set_damaged
                                               : "ERR Function not found");
    i->source = f->name;
    i->sandbox.read_only = f->flags & LIBRARY_NO_WRITES;
    if (i->script->flags & EVAL_READ_ONLY && !i->sandbox.read_only)
        return refuse(i, writes_in_read_only);
    lua_settop(L, 0);
    if (!push_callback(L, i, f))
        return 0;
    lua_pushnil(L); /* hide the previous script's KEYS and ARGV */
    lua_pushnil(L);
    set_globals(L, i);
    push_arguments(L, i->script);
    call(L, i, 2);
    return 0;
}

static int list_functions(lua_State *L)
{
    struct interpreter *i = interpreter_of(L);
    const struct buf *functions = &i->sandbox.library.functions;

    if (!library_open(L, i->source))
        return refuse(i, lua_tostring(L, -1));
    buf_append(i->functions, functions->data, functions->size);
    return 0;
}

/* ---- runs ---- */

static void clean_up(struct interpreter *i, bool stopped)
{
    struct sandbox *s = &i->sandbox;
    size_t kept = s->on_loop ? LOOP_KEPT_BYTES : KEPT_BYTES;
    /* Discard the Lua state after an abort, which may leave a function
     * library's variables half updated. Event loops run no libraries, so theirs
     * is kept. */
    bool discard = s->tainted || (stopped && !s->on_loop);

    s->context = NULL;
    lua_settop(s->L, 0);
    if (!discard && s->used > (s->on_loop ? 2 * kept : kept)) {
        lua_gc(s->L, LUA_GCCOLLECT, 0);
        discard = s->used > kept;
    }
    if (discard || i->n_compiled > KEPT_SCRIPTS)
        sandbox_close(s);
    if (s->text.cap > KEPT_SCRATCH)
        buf_release(&s->text);
    count_memory(i, s->used);
}

static const char too_many_similar_strings[] =
    "ERR Script ended after 5 seconds: nothing was written. Lua is slow with "
    "many long strings that differ in few bytes. Read them in batches; in "
    "Laravel, set migration_batch_size to 1000";

static void perform(struct interpreter *i, struct script_context *c,
                    lua_CFunction what)
{
    struct sandbox *s = &i->sandbox;

    if (!s->L) {
        sandbox_open(s);
        lua_newtable(s->L);
        i->compiled = luaL_ref(s->L, LUA_REGISTRYINDEX);
        i->n_compiled = 0;
        lua_newtable(s->L);
        i->opened = luaL_ref(s->L, LUA_REGISTRYINDEX);
    }
    sandbox_enter(s, c);
    if (lua_cpcall(s->L, what, NULL))
        script_context_stop(c, STATUS_INVALID,
                            "ERR Script has exceeded a limit of Lua: "
                            "nothing was written");
    if (c->stop == STATUS_INVALID && c->error == script_context_too_slow &&
        what != list_functions && s->interning_ms > SCRIPT_CONTEXT_SLOW_MS / 3)
        c->error = too_many_similar_strings;
    clean_up(i, c->stop != STATUS_OK);
}

static void run(void *interpreter, struct script_context *c,
                const struct eval *script, struct buf *answer)
{
    struct interpreter *i = interpreter;
    struct reader r = reader_of(script->words);

    i->source = eval_word(&r);
    i->script = script;
    i->answer = answer;
    if (!(script->flags & EVAL_FUNCTION))
        perform(i, c, run_script);
    else if (i->libraries)
        perform(i, c, run_function);
    else
        script_context_stop(c, STATUS_UNAVAILABLE, NULL);
}

static void only_compile(void *interpreter, struct script_context *c,
                         struct slice source, struct buf *answer)
{
    struct interpreter *i = interpreter;

    i->source = source;
    i->script = NULL;
    i->answer = answer;
    perform(i, c, run_script);
}

static void load_library(void *interpreter, struct script_context *c,
                         struct slice code, struct buf *functions,
                         struct buf *answer)
{
    struct interpreter *i = interpreter;

    i->source = code;
    i->functions = functions;
    i->answer = answer;
    perform(i, c, list_functions);
}

void interpreter_use_libraries(struct interpreter *i,
                               const struct library_set *set)
{
    i->libraries = set;
}

void interpreter_set_tools(struct interpreter *i,
                           struct script_context_tools *tools)
{
    tools->interpreter = i;
    tools->run = run;
    tools->compile = only_compile;
    tools->load_library = load_library;
}
