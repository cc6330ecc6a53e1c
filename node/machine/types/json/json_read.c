/* json_read.c - the JSON commands that only read, except JSON.ARRINDEX. */
#include "node/machine/types/json/json_call.h"
#include "proto/json/doc_parse.h"

/* ---- GET and MGET ---- */

/* Starts a string in the reply. Returns the offset of its bytes. */
static size_t begin_string(struct call *c)
{
    answer_bytes(c->out, slice_str(""));
    return c->out->size;
}

static void end_string(struct call *c, size_t start)
{
    if (!c->failed)
        put_u32(c->out->data + start - 4, (uint32_t)(c->out->size - start));
}

/* Appends the text of the first match, or of an array of all. */
static void append_matches(struct json_call *j, bool first)
{
    struct buf *out = j->c->out;

    if (first && !j->n)
        json_call_no_match(j, JSON_ANY_TYPE);
    buf_append(out, "[", !first);
    for (size_t i = 0; i < (first ? 1 : j->n) && !call_over(j->c); i++) {
        buf_append(out, ",", i > 0);
        buf_append(out, j->matches[i].value.data, j->matches[i].value.size);
        doc_spend(&j->budget, j->matches[i].value.size / 4);
    }
    buf_append(out, "]", !first);
}

struct get_options {
    struct doc_style style;
    uint32_t *paths, n; /* the arguments that are paths */
    bool legacy;        /* all of them are */
};

/* Leaves the last path parsed. */
static bool parse_get(struct json_call *j, struct get_options *o)
{
    struct call *c = j->c;

    o->paths = call_alloc(c, c->n * sizeof *o->paths);
    for (uint32_t i = 2; o->paths && i < c->n && !call_over(c); i++) {
        struct slice *option = call_is(c, i, "INDENT")    ? &o->style.indent
                               : call_is(c, i, "NEWLINE") ? &o->style.newline
                               : call_is(c, i, "SPACE")   ? &o->style.space
                                                          : NULL;

        if (option && i + 1 < c->n) {
            *option = c->words[++i];
        } else if (call_is(c, i, "FORMAT") && i + 1 < c->n) {
            json_call_ends_at(j, i);
        } else if (!call_is(c, i, "NOESCAPE") && json_call_path(j, i)) {
            o->paths[o->n++] = i;
            o->legacy &= j->path.legacy;
        }
    }
    return !call_over(c) && (o->n || json_call_path(j, c->n));
}

/* Appends an object with a member for each distinct path. */
static void append_paths(struct json_call *j, const struct get_options *o)
{
    struct call *c = j->c;
    struct doc_node *paths = call_alloc(c, o->n * sizeof *paths);
    struct doc_index index;

    if (!paths)
        return;
    for (uint32_t i = 0; i < o->n; i++)
        paths[i].name = paths[i].text = c->words[o->paths[i]];
    doc_index_init(&j->budget, &index, paths, o->n);
    doc_index_release(&index);
    for (uint32_t i = 0; i < o->n; i++) {
        if (!paths[i].text.size)
            continue;
        if (!json_call_path(j, o->paths[i]) || !json_call_select(j))
            return;
        buf_u8(c->out, i ? ',' : '{');
        doc_quote(paths[i].name, c->out);
        buf_u8(c->out, ':');
        append_matches(j, o->legacy);
    }
    buf_u8(c->out, '}');
}

JSON_COMMAND(get)
{
    struct get_options o = {.legacy = true};
    struct call *c = j->c;
    size_t start;

    if (!parse_get(j, &o) || !json_call_read(j, 1))
        return;
    if (!j->document.exists) {
        answer_null(c->out);
        return;
    }
    start = begin_string(c);
    if (o.n > 1)
        append_paths(j, &o);
    else if (json_call_select(j))
        append_matches(j, o.legacy);
    if (o.style.indent.size + o.style.newline.size + o.style.space.size &&
        !call_over(c)) {
        buf_append(&j->scratch, c->out->data + start, c->out->size - start);
        c->out->size = start;
        if (!doc_format(&j->budget, buf_slice(&j->scratch), &o.style,
                        CALL_ANSWER_MAX, c->out))
            call_stop(c, STATUS_TOO_LARGE);
        doc_spend(&j->budget, (c->out->size - start) / 4);
    }
    end_string(c, start);
}

JSON_COMMAND(mget)
{
    struct call *c = j->c;
    struct held h;

    if (!json_call_path(j, c->n - 1))
        return;
    answer_begin(c->out, ANSWER_ARRAY, c->n - 2);
    for (uint32_t i = 1; i < c->n - 1 && !call_aborted(c); i++) {
        if (call_read_record(c, c->words[i], 0, &h) &&
            h.type == LAYOUT_TYPE_JSON && json_call_read(j, i) &&
            json_call_select(j) && (j->n || !j->path.legacy)) {
            size_t start = begin_string(c);

            append_matches(j, j->path.legacy);
            end_string(c, start);
        } else {
            answer_null(c->out);
        }
    }
}

/* ---- TYPE, lengths and names ---- */

static void type_name(struct json_call *j, const struct jsonpath_match *m)
{
    answer_bytes(j->c->out, slice_str(json_call_type_name(m->value)));
}

static void reply_types(struct json_call *j)
{
    if (!j->document.exists || (j->path.legacy && !j->n))
        answer_null(j->c->out);
    else
        json_call_each(j, JSON_ANY_TYPE, type_name);
}

JSON_COMMAND(type)
{
    size_t begun;

    j->shallow = true;
    if (!json_call_ends_at(j, 3) || !json_call_open(j) ||
        (j->document.exists && !json_call_select(j)))
        return;
    begun = answer_resp3_begin(j->c->out);
    answer_begin(j->c->out, ANSWER_ARRAY, 1);
    reply_types(j);
    answer_resp3_end(j->c->out, begun);
    reply_types(j);
}

/* As in Redis, a legacy path gives null for a missing key, and for a missing
 * object. */
static void describe(struct json_call *j, enum doc_type type,
                     json_call_step *step)
{
    if (!json_call_ends_at(j, 3) || !json_call_open(j) ||
        ((j->document.exists || !j->path.legacy) && !json_call_select(j)))
        return;
    if (!j->document.exists || (j->path.legacy && !j->n && type == DOC_OBJECT))
        answer_null(j->c->out);
    else
        json_call_each(j, (int)type, step);
}

static void length(struct json_call *j, const struct jsonpath_match *m)
{
    answer_integer(j->c->out, json_call_length(j, m));
}

JSON_COMMAND(length)
{
    unsigned number = j->c->kind->number;

    j->shallow = true;
    describe(j,
             number == CALL_JSON_STRLEN   ? DOC_STRING
             : number == CALL_JSON_ARRLEN ? DOC_ARRAY
                                          : DOC_OBJECT,
             length);
}

static void reply_string(struct json_call *j, struct slice string)
{
    answer_bytes(j->c->out, doc_unquote(&j->budget, string, &j->scratch));
}

static void names(struct json_call *j, const struct jsonpath_match *m)
{
    size_t array = answer_begin(j->c->out, ANSWER_ARRAY, 0);
    struct doc_node node;
    uint32_t n = 0;

    DOC_EACH(&j->budget, m->value, &node) {
        reply_string(j, node.name);
        n++;
    }
    answer_count(j->c->out, array, n);
}

JSON_COMMAND(objkeys)
{
    describe(j, DOC_OBJECT, names);
}

/* ---- RESP ---- */

/* Leaves room for the arrays of a `$` path, a script and a transaction. */
enum { RESP_DEPTH_MAX = ANSWER_DEPTH_MAX - 8 };

static void reply_scalar(struct json_call *j, struct slice value)
{
    enum doc_type type = doc_type_of(value);
    int64_t integer;

    if (type == DOC_NULL)
        answer_null(j->c->out);
    else if (type == DOC_STRING)
        reply_string(j, value);
    else if (call_word_integer(value, &integer))
        answer_integer(j->c->out, integer);
    else
        answer_text(j->c->out,
                    type == DOC_BOOLEAN ? ANSWER_STATUS : ANSWER_DECIMAL,
                    value);
}

static void reply_tree(struct json_call *j, struct slice text, unsigned depth)
{
    struct buf *out = j->c->out;
    struct doc_node node;
    uint32_t n = 1;
    size_t array;

    if (doc_type_of(text) < DOC_ARRAY) {
        reply_scalar(j, doc_value(&j->budget, text));
        return;
    }
    if (depth == RESP_DEPTH_MAX) {
        call_error(j->c, "ERR JSON.RESP returns at most %d levels; use "
                         "JSON.GET", RESP_DEPTH_MAX);
        return;
    }
    array = answer_begin(out, ANSWER_ARRAY, 0);
    answer_text(out, ANSWER_STATUS, slice_of(text.data, 1));
    DOC_EACH(&j->budget, text, &node) {
        if (node.name.size)
            reply_string(j, node.name);
        reply_tree(j, node.text, depth + 1);
        if (call_over(j->c))
            return;
        n += node.name.size ? 2 : 1;
    }
    answer_count(out, array, n);
}

static void tree(struct json_call *j, const struct jsonpath_match *m)
{
    reply_tree(j, m->value, 0);
}

JSON_COMMAND(resp)
{
    if (!json_call_ends_at(j, 3) || !json_call_open(j))
        return;
    if (!j->document.exists)
        answer_null(j->c->out);
    else if (json_call_select(j))
        json_call_each(j, JSON_ANY_TYPE, tree);
}

/* ---- DEBUG ---- */

static void stored_size(struct json_call *j, const struct jsonpath_match *m)
{
    answer_integer(j->c->out, (int64_t)m->value.size);
}

static void memory(struct json_call *j)
{
    if (!json_call_path(j, 3) || !json_call_read(j, 2))
        return;
    if (!j->document.exists && j->path.legacy)
        answer_integer(j->c->out, 0);
    else if (!j->document.exists || json_call_select(j))
        json_call_each(j, JSON_ANY_TYPE, stored_size);
}

JSON_COMMAND(debug)
{
    struct call *c = j->c;

    if (call_is(c, 1, "HELP")) {
        answer_begin(c->out, ANSWER_ARRAY, 2);
        answer_bytes(c->out, slice_str("MEMORY <key> [path] - returns the size "
                                       "of the stored text"));
        answer_bytes(c->out, slice_str("HELP - lists the subcommands"));
    } else if (!call_is(c, 1, "MEMORY")) {
        call_error(c, "ERR unknown subcommand. Try JSON.DEBUG HELP.");
    } else if (c->n < 3 || c->n > 4) {
        call_arity_error(c);
    } else {
        memory(j);
    }
}
