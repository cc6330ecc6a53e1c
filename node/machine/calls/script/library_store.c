/* library_store.c - see library_store.h. */
#include "node/machine/calls/script/library_store.h"

#include <stdio.h>

#include "node/machine/calls/script/library_set.h"
#include "proto/base/glob.h"
#include "proto/call/function.h"
#include "proto/rdb/rdb_io.h"

enum { PATTERN_MAX = 1024 };

struct function_request {
    struct script_context *c;
    enum function_subcommand sub;
    struct reader words;     /* the remaining arguments */
    uint32_t n_words;        /* number of arguments after the subcommand */
    struct library_set *old; /* the libraries to keep, unless replaced */
    struct buf added;        /* new libraries, in their stored form */
    uint32_t n_added;
    struct buf *answer;
};

static bool fail(struct function_request *x, const char *error)
{
    answer_text(x->answer, ANSWER_ERROR, slice_str(error));
    return false;
}

static bool fail_word(struct function_request *x, const char *before,
                      struct slice word, const char *after)
{
    char text[LIBRARY_NAME_MAX + 64];

    snprintf(text, sizeof text, "ERR %s%.*s%s", before,
             (int)MIN_OF(word.size, (size_t)LIBRARY_NAME_MAX), word.data,
             after);
    return fail(x, text);
}

static void answer_string(struct function_request *x, const char *text)
{
    answer_bytes(x->answer, slice_str(text));
}

/* ---- the key ---- */

/* Runs GET, DEL or SET on the libraries' key. Returns false if the context has
 * stopped. */
static bool call(struct function_request *x, unsigned number,
                 const struct slice *value, struct buf *reply)
{
    const struct call_kind *kind = call_kind(number);
    const struct slice words[] = {slice_str(kind->name),
                                  slice_str(EVAL_LIBRARIES_KEY),
                                  value ? *value : slice_str("")};
    const struct call_words w = {kind, words, value ? 3 : 2};

    return script_context_call(x->c, &w, 0, reply);
}

/* Loads the stored libraries into `x->old`. Returns false on failure. */
static bool read_old(struct function_request *x)
{
    struct buf reply = {0};
    struct answer_item item = {0};
    bool read = call(x, CALL_GET, NULL, &reply);
    struct reader r = reader_of(buf_slice(&reply));
    bool valid = read && answer_read(&r, &item) == STATUS_OK &&
                 item.kind != ANSWER_ERROR;

    if (valid)
        x->old = library_set_new(item.bytes, 0);
    buf_release(&reply);
    return read && ((valid && !x->old->damaged) ||
                    fail(x, library_set_damaged));
}

static bool has_library(struct slice libraries, struct slice name)
{
    struct reader r = reader_of(libraries);
    struct library l;

    while (library_next(&r, &l))
        if (slice_equal(l.name, name))
            return true;
    return false;
}

static bool old_has(const struct function_request *x, struct slice name)
{
    return x->old && has_library(blob_slice(x->old->value), name);
}

/* Returns true if another master may have stored this code for the client. */
static bool is_repeated(const struct function_request *x, struct slice code)
{
    if (!(x->c->eval->flags & EVAL_REPEATED))
        return false;
    for (uint32_t i = 0; x->old && i < x->old->n_libraries; i++)
        if (slice_equal(x->old->libraries[i].code, code))
            return true;
    return false;
}

static bool fail_full(struct function_request *x)
{
    return fail(x, "ERR not executed: all libraries together can have at most "
                   "8 MiB, 1024 libraries and 16384 functions");
}

static bool is_consistent(struct function_request *x, struct slice value)
{
    struct library_set *s = library_set_new(value, 0);
    const struct library_function *clash = library_set_clash(s);
    bool ok = true;

    if (clash)
        ok = fail_word(x, "Function ", clash->name, " already exists");
    else if (value.size > LIBRARY_SET_BYTES_MAX ||
             s->n_libraries > LIBRARY_SET_LIBRARIES_MAX ||
             s->n_functions > LIBRARY_SET_FUNCTIONS_MAX)
        ok = fail_full(x);
    library_set_unref(s);
    return ok;
}

/* Writes the old libraries, except `deleted` and those replaced, followed by
 * the new ones. Returns false on failure. */
static bool write_all(struct function_request *x, struct slice deleted)
{
    struct buf all = {0}, reply = {0};
    struct slice value;
    bool ok;

    for (uint32_t i = 0; x->old && i < x->old->n_libraries; i++) {
        const struct library *l = &x->old->libraries[i];
        if (!slice_equal(l->name, deleted) &&
            !has_library(buf_slice(&x->added), l->name))
            library_encode(l, &all);
    }
    buf_append(&all, x->added.data, x->added.size);
    value = buf_slice(&all);
    ok = value.size ? is_consistent(x, value) &&
                          call(x, CALL_SET, &value, &reply)
                    : call(x, CALL_DEL, NULL, &reply);
    /* Only new libraries count as growth, so DELETE works on a full disk. */
    x->c->adds = x->n_added > 0;
    buf_release(&all);
    buf_release(&reply);
    return ok;
}

/* ---- changes ---- */

/* Runs a library's code and appends the library to `x->added`. Returns false on
 * failure. */
static bool add(struct function_request *x, struct slice code, bool replace,
                struct library_header *header)
{
    struct script_context *c = x->c;
    struct buf functions = {0};
    struct slice name;
    bool ok;

    if (code.size > LIBRARY_CODE_MAX)
        return fail(x, "ERR not executed: a library has at most 1 MiB");
    if (!library_header_parse(code, header))
        return fail(x, header->error);
    name = slice_str(header->name);
    replace = replace || is_repeated(x, code);
    if (has_library(buf_slice(&x->added), name) ||
        (!replace && x->sub == FUNCTION_LOAD && old_has(x, name)))
        return fail_word(x, "Library '", name, "' already exists");
    if (!replace && old_has(x, name))
        return fail_word(x, "Library ", name, " already exists");
    if (x->n_added == LIBRARY_SET_LIBRARIES_MAX ||
        x->added.size > LIBRARY_SET_BYTES_MAX)
        return fail_full(x);
    c->tools->load_library(c->tools->interpreter, c, code, &functions,
                           x->answer);
    if (c->error == script_context_too_slow)
        c->error = "ERR Error registering functions: ERR FUNCTION LOAD timeout";
    ok = !c->stop && functions.size;
    if (ok)
        library_encode(&(struct library){name, code, buf_slice(&functions)},
                       &x->added);
    x->n_added += ok;
    buf_release(&functions);
    return ok;
}

static void load(struct function_request *x)
{
    struct slice word = eval_word(&x->words);
    struct library_header header;

    for (; reader_left(&x->words); word = eval_word(&x->words))
        if (!call_word_is(word, "REPLACE")) {
            fail_word(x, "Unknown option given: ", word, "");
            return;
        }
    if (read_old(x) && add(x, word, x->n_words > 1, &header) &&
        write_all(x, slice_str("")))
        answer_string(x, header.name);
}

static bool add_dumped(struct function_request *x, struct slice body,
                       bool replace)
{
    struct rdb_in in = rdb_in_of(body);
    struct library_header header;
    struct buf scratch = {0};
    bool ok = true;

    while (ok && !rdb_at_end(&in)) {
        uint8_t opcode = rdb_read_u8(&in);
        struct slice code = {0};
        if (opcode == RDB_OPCODE_FUNCTION)
            code = rdb_read_string_or_skip(&in, &scratch, LIBRARY_CODE_MAX);
        if (opcode == RDB_OPCODE_FUNCTION_PRE_GA)
            ok = fail(x, "ERR Pre-GA function format not supported");
        else if (opcode != RDB_OPCODE_FUNCTION)
            ok = fail(x, "ERR given type is not a function");
        else if (in.error)
            ok = fail(x, "ERR Failed loading library payload");
        else
            ok = add(x, code, replace, &header);
    }
    buf_release(&scratch);
    return ok;
}

static void fail_syntax(struct function_request *x)
{
    struct reader all = reader_of(x->c->eval->words);

    fail_word(x, "unknown subcommand or wrong number of arguments for '",
              eval_word(&all), "'. Try FUNCTION HELP.");
}

static void restore(struct function_request *x)
{
    struct slice payload = eval_word(&x->words), body;
    struct slice policy =
        x->n_words > 1 ? eval_word(&x->words) : slice_str("APPEND");
    bool flush = call_word_is(policy, "FLUSH");
    bool replace = call_word_is(policy, "REPLACE");
    unsigned version;

    if (x->n_words > 2)
        fail_syntax(x);
    else if (!flush && !replace && !call_word_is(policy, "APPEND"))
        fail(x, "ERR Wrong restore policy given, value should be either FLUSH, "
                "APPEND or REPLACE.");
    else if (!rdb_payload_open(payload, &body, &version))
        fail(x, "ERR DUMP payload version or checksum are wrong");
    else if ((flush || read_old(x)) && add_dumped(x, body, replace) &&
             write_all(x, slice_str("")))
        answer_ok(x->answer);
}

static void delete_one(struct function_request *x)
{
    struct slice name = eval_word(&x->words);

    if (!read_old(x))
        return;
    if (!old_has(x, name) && !(x->c->eval->flags & EVAL_REPEATED))
        fail(x, "ERR Library not found");
    else if (!old_has(x, name) || write_all(x, name))
        answer_ok(x->answer);
}

static void flush_all(struct function_request *x)
{
    struct slice mode = x->n_words ? eval_word(&x->words) : slice_str("SYNC");

    if (x->n_words > 1)
        fail_syntax(x);
    else if (!call_word_is(mode, "SYNC") && !call_word_is(mode, "ASYNC"))
        fail(x, "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    else if (write_all(x, slice_str("")))
        answer_ok(x->answer);
}

/* ---- reads ---- */

static void list_function(struct function_request *x,
                          const struct library_function *f)
{
    uint32_t n = 0;
    size_t flags;

    answer_begin(x->answer, ANSWER_MAP, 3);
    answer_string(x, "name");
    answer_bytes(x->answer, f->name);
    answer_string(x, "description");
    if (f->flags & LIBRARY_DESCRIBED)
        answer_bytes(x->answer, f->description);
    else
        answer_null(x->answer);
    answer_string(x, "flags");
    flags = answer_begin(x->answer, ANSWER_SET, 0);
    for (unsigned i = 0; i < LIBRARY_FLAGS; i++)
        if (f->flags >> i & 1) {
            answer_text(x->answer, ANSWER_STATUS,
                        slice_str(library_flag_names[i]));
            answer_count(x->answer, flags, ++n);
        }
}

static void list_library(struct function_request *x, const struct library *l,
                         bool with_code)
{
    struct reader r = reader_of(l->functions);
    struct library_function f;
    size_t functions;

    answer_begin(x->answer, ANSWER_MAP, with_code ? 4 : 3);
    answer_string(x, "library_name");
    answer_bytes(x->answer, l->name);
    answer_string(x, "engine");
    answer_string(x, "LUA");
    answer_string(x, "functions");
    functions = answer_begin(x->answer, ANSWER_ARRAY, 0);
    for (uint32_t n = 1; library_function_next(&r, &f); n++) {
        list_function(x, &f);
        answer_count(x->answer, functions, n);
    }
    if (with_code) {
        answer_string(x, "library_code");
        answer_bytes(x->answer, l->code);
    }
}

static bool list_options(struct function_request *x, bool *with_code,
                         struct slice *pattern)
{
    bool filters = false;

    while (reader_left(&x->words)) {
        struct slice word = eval_word(&x->words);
        if (!*with_code && call_word_is(word, "WITHCODE")) {
            *with_code = true;
        } else if (filters || !call_word_is(word, "LIBRARYNAME")) {
            return fail_word(x, "Unknown argument ", word, "");
        } else if (!reader_left(&x->words)) {
            return fail(x, "ERR library name argument was not given");
        } else {
            filters = true;
            *pattern = eval_word(&x->words);
        }
    }
    return pattern->size <= PATTERN_MAX ||
           fail(x, "ERR the pattern is longer than 1024 bytes");
}

static void list(struct function_request *x)
{
    uint8_t pattern_room[PATTERN_MAX], name_room[LIBRARY_NAME_MAX];
    struct slice pattern = slice_str("*");
    bool with_code = false;
    uint32_t n = 0;
    size_t all;

    if (!list_options(x, &with_code, &pattern) || !read_old(x))
        return;
    pattern = library_lowercase(pattern, pattern_room);
    all = answer_begin(x->answer, ANSWER_ARRAY, 0);
    for (uint32_t i = 0;
         i < x->old->n_libraries && script_context_may_continue(x->c); i++) {
        const struct library *l = &x->old->libraries[i];
        if (!glob_match(pattern, library_lowercase(l->name, name_room)))
            continue;
        list_library(x, l, with_code);
        answer_count(x->answer, all, ++n);
    }
}

static void stats(struct function_request *x)
{
    if (!read_old(x))
        return;
    answer_begin(x->answer, ANSWER_MAP, 2);
    answer_string(x, "running_script");
    answer_null(x->answer); /* functions never block the server */
    answer_string(x, "engines");
    answer_begin(x->answer, ANSWER_MAP, 1);
    answer_string(x, "LUA");
    answer_begin(x->answer, ANSWER_MAP, 2);
    answer_string(x, "libraries_count");
    answer_integer(x->answer, x->old->n_libraries);
    answer_string(x, "functions_count");
    answer_integer(x->answer, x->old->n_functions);
}

/* FUNCTION DUMP. Uses the oldest RDB version with functions, which every server
 * accepts. */
static void dump(struct function_request *x)
{
    struct buf payload = {0};

    if (!read_old(x))
        return;
    for (uint32_t i = 0; i < x->old->n_libraries; i++) {
        buf_u8(&payload, RDB_OPCODE_FUNCTION);
        rdb_write_string(&payload, x->old->libraries[i].code);
    }
    rdb_payload_finish(&payload, 0, RDB_VERSION_REDIS_7);
    answer_bytes(x->answer, buf_slice(&payload));
    buf_release(&payload);
}

void library_store_serve(struct script_context *c, struct buf *answer)
{
    static void (*const subcommands[])(struct function_request *x) = {
        [FUNCTION_LIST] = list,         [FUNCTION_STATS] = stats,
        [FUNCTION_DUMP] = dump,         [FUNCTION_LOAD] = load,
        [FUNCTION_RESTORE] = restore,   [FUNCTION_DELETE] = delete_one,
        [FUNCTION_FLUSH] = flush_all,
    };
    struct function_request x = {.c = c,
                                 .sub = function_subcommand_of(c->eval),
                                 .words = reader_of(c->eval->words),
                                 .n_words = c->eval->n_words - 1,
                                 .answer = answer};

    eval_word(&x.words);
    if (x.sub == FUNCTION_UNKNOWN)
        script_context_stop(c, STATUS_BAD_MESSAGE, NULL);
    else
        subcommands[x.sub](&x);
    library_set_unref(x.old);
    buf_release(&x.added);
}
