/* values.c - converts between replies and Lua values, by the rules of Redis 7.0
 * for the RESP version that the script has chosen. See sandbox.h. */
#include "node/script/sandbox.h"
#include "proto/call/score_text.h"

/* The nesting limit of a script's reply. Leaves room for the array that
 * encloses the replies of a MULTI. */
enum { DEPTH_MAX = ANSWER_DEPTH_MAX - 2 };

/* ---- to Lua ---- */

/* Replaces the top value with the table {name = value}. */
static void wrap(lua_State *L, const char *name)
{
    lua_createtable(L, 0, 1);
    lua_insert(L, -2);
    lua_setfield(L, -2, name);
}

void values_push_error(lua_State *L, struct slice error)
{
    while (error.size && (error.data[error.size - 1] == '\r' ||
                          error.data[error.size - 1] == '\n'))
        error.size--;
    lua_pushstring(L, error.size && memchr(error.data, ' ', error.size)
                          ? ""
                          : "ERR ");
    sandbox_push(L, error);
    lua_concat(L, 2);
    wrap(L, "err");
}

static void push_array(lua_State *L, struct reader *r, uint32_t n)
{
    lua_createtable(L, (int)n, 0);
    for (uint32_t i = 0; i < n; i++) {
        values_push(L, r);
        lua_rawseti(L, -2, (int)i + 1);
    }
}

static void push_pairs(lua_State *L, struct reader *r, uint32_t n)
{
    lua_createtable(L, (int)n / 2, 0);
    for (uint32_t i = 0; i < n / 2; i++) {
        push_array(L, r, 2);
        lua_rawseti(L, -2, (int)i + 1);
    }
}

static void push_keyed(lua_State *L, struct reader *r, uint32_t n, bool set)
{
    lua_newtable(L);
    for (uint32_t i = 0; i < n; i += set ? 1 : 2) {
        values_push(L, r);
        if (set)
            lua_pushboolean(L, 1);
        else
            values_push(L, r);
        lua_rawset(L, -3);
    }
    wrap(L, set ? "set" : "map");
}

static void push_many(lua_State *L, struct reader *r,
                      const struct answer_item *item, bool resp3)
{
    if (item->kind == (resp3 ? ANSWER_PAIRS : ANSWER_KEYED))
        push_pairs(L, r, item->n);
    else if (resp3 && item->kind != ANSWER_ARRAY)
        push_keyed(L, r, item->n, item->kind == ANSWER_SET);
    else
        push_array(L, r, item->n);
}

static void push_verbatim(lua_State *L, struct slice text, bool resp3)
{
    struct reader r = reader_of(text);
    const struct slice format = reader_bytes(&r, strlen("txt"));

    (void)reader_u8(&r); /* the colon */
    sandbox_push(L, reader_bytes(&r, reader_left(&r)));
    if (!resp3)
        return;
    wrap(L, "string");
    sandbox_push(L, format);
    lua_setfield(L, -2, "format");
    wrap(L, "verbatim_string");
}

static void push_score(lua_State *L, double score)
{
    char text[ANSWER_DOUBLE_SIZE];

    lua_pushlstring(L, text, score_text(score, text));
}

void values_push(lua_State *L, struct reader *r)
{
    bool resp3 = sandbox_of(L)->protocol == 3;
    struct answer_item item;

    luaL_checkstack(L, 4, "an answer is too deep");
    if (answer_read(r, &item) != STATUS_OK)
        luaL_error(L, "an answer cannot be read");
    if (resp3 && item.resp3.size && !answer_skip_children(r, &item)) {
        struct reader form = reader_of(item.resp3);
        values_push(L, &form);
        return;
    }
    switch (item.kind) {
    case ANSWER_NULL:
    case ANSWER_NO_ARRAY:
        if (resp3)
            lua_pushnil(L);
        else
            lua_pushboolean(L, 0);
        break;
    case ANSWER_INTEGER:
    case ANSWER_BOOLEAN:
        if (resp3 && item.kind == ANSWER_BOOLEAN)
            lua_pushboolean(L, item.integer != 0);
        else
            lua_pushnumber(L, (double)item.integer);
        break;
    case ANSWER_DOUBLE:
        if (resp3) {
            lua_pushnumber(L, item.number);
            wrap(L, "double");
        } else {
            push_score(L, item.number);
        }
        break;
    case ANSWER_DECIMAL:
        sandbox_push(L, item.bytes);
        if (resp3) {
            lua_pushnumber(L, lua_tonumber(L, -1));
            lua_remove(L, -2);
            wrap(L, "double");
        }
        break;
    case ANSWER_BYTES:
    case ANSWER_BIG:
        sandbox_push(L, item.bytes);
        break;
    case ANSWER_VERBATIM:
        push_verbatim(L, item.bytes, resp3);
        break;
    case ANSWER_STATUS:
        sandbox_push(L, item.bytes);
        wrap(L, "ok");
        break;
    case ANSWER_ERROR:
        values_push_error(L, item.bytes);
        break;
    default:
        push_many(L, r, &item, resp3);
    }
}

/* ---- from Lua ---- */

void values_line(struct buf *out, enum answer_kind kind, struct slice text)
{
    if (text.size)
        text.size = strnlen((const char *)text.data, text.size);
    answer_text(out, kind, text);
    for (size_t i = out->size - text.size; i < out->size; i++)
        if (out->data[i] == '\r' || out->data[i] == '\n')
            out->data[i] = ' ';
}

/* If field `name` of the top table has this type, pushes it and returns
 * true. */
static bool has(lua_State *L, const char *name, int type)
{
    lua_pushstring(L, name);
    lua_rawget(L, -2);
    if (lua_type(L, -1) == type)
        return true;
    lua_pop(L, 1);
    return false;
}

static void add(lua_State *L, struct buf *out, unsigned depth);

static bool add_verbatim(lua_State *L, struct buf *out)
{
    char format[] = "   :";
    struct slice text;

    if (!has(L, "verbatim_string", LUA_TTABLE) ||
        !has(L, "format", LUA_TSTRING))
        return false;
    memcpy(format, lua_tostring(L, -1), strnlen(lua_tostring(L, -1), 3));
    lua_pop(L, 1);
    if (!has(L, "string", LUA_TSTRING))
        return false;
    text = sandbox_string(L, -1);
    answer_begin(out, ANSWER_VERBATIM, (uint32_t)text.size + 4);
    buf_append(out, format, 4);
    buf_append(out, text.data, text.size);
    return true;
}

static void add_keyed(lua_State *L, struct buf *out, enum answer_kind kind,
                      unsigned depth)
{
    size_t place = answer_begin(out, kind, 0);
    uint32_t n = 0;

    for (lua_pushnil(L); lua_next(L, -2); n++) {
        sandbox_step(L);
        lua_pushvalue(L, -2);
        add(L, out, depth + 1);
        if (kind == ANSWER_MAP)
            add(L, out, depth + 1);
        else
            lua_pop(L, 1);
    }
    answer_count(out, place, n);
}

/* Appends the elements of the top table, up to the first nil. */
static void add_array(lua_State *L, struct buf *out, unsigned depth)
{
    size_t place = answer_begin(out, ANSWER_ARRAY, 0);
    uint32_t n = 0;

    for (lua_rawgeti(L, -1, 1); !lua_isnil(L, -1);
         lua_rawgeti(L, -1, (int)++n + 1))
        add(L, out, depth + 1);
    answer_count(out, place, n);
}

/* Appends the top table as a reply. May leave extra values on the stack, which
 * the caller pops. */
static void add_table(lua_State *L, struct buf *out, unsigned depth)
{
    int table = lua_gettop(L);

    sandbox_check(L);
    if (depth == DEPTH_MAX) {
        values_line(out, ANSWER_ERROR,
                    slice_str("ERR reached lua stack limit"));
    } else if (has(L, "err", LUA_TSTRING)) {
        values_line(out, ANSWER_ERROR, sandbox_string(L, -1));
    } else if (has(L, "ok", LUA_TSTRING)) {
        values_line(out, ANSWER_STATUS, sandbox_string(L, -1));
    } else if (has(L, "double", LUA_TNUMBER)) {
        answer_double(out, lua_tonumber(L, -1));
    } else if (has(L, "big_number", LUA_TSTRING)) {
        values_line(out, ANSWER_BIG, sandbox_string(L, -1));
    } else if (!add_verbatim(L, out)) {
        lua_settop(L, table);
        if (has(L, "map", LUA_TTABLE))
            add_keyed(L, out, ANSWER_MAP, depth);
        else if (has(L, "set", LUA_TTABLE))
            add_keyed(L, out, ANSWER_SET, depth);
        else
            add_array(L, out, depth);
    }
}

static void add(lua_State *L, struct buf *out, unsigned depth)
{
    struct sandbox *s = sandbox_of(L);
    int top = lua_gettop(L), type = lua_type(L, -1);

    luaL_checkstack(L, 8, "an answer is too deep");
    if (type == LUA_TSTRING)
        answer_bytes(out, sandbox_string(L, -1));
    else if (type == LUA_TNUMBER)
        answer_integer(out, sandbox_integer(lua_tonumber(L, -1)));
    else if (type == LUA_TTABLE)
        add_table(L, out, depth);
    else if (type == LUA_TBOOLEAN && s->protocol == 3)
        answer_boolean(out, lua_toboolean(L, -1));
    else if (type == LUA_TBOOLEAN && lua_toboolean(L, -1))
        answer_integer(out, 1);
    else
        answer_null(out);
    lua_settop(L, top - 1);
    if (out->size > (sandbox_of(L)->on_loop ? SCRIPT_CONTEXT_LOOP_BYTES
                                            : CALL_ANSWER_MAX) &&
        out->size > s->context->long_answer_max) {
        script_context_too_large(s->context);
        sandbox_check(L);
    }
}

void values_answer(lua_State *L, struct buf *out)
{
    add(L, out, 0);
}
