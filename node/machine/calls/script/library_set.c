/* library_set.c - see library_set.h. */
#include "node/machine/calls/script/library_set.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/call/eval.h"

const char *const library_flag_names[LIBRARY_FLAGS] = {
    "no-writes", "allow-oom", "allow-stale", "no-cluster",
    "allow-cross-slot-keys"};

const char library_set_damaged[] =
    "ERR the stored function libraries are damaged: run FUNCTION FLUSH and "
    "load them again";

/* ---- the stored form ---- */

static void add_word(struct buf *out, struct slice word)
{
    buf_u32(out, (uint32_t)word.size);
    buf_append(out, word.data, word.size);
}

void library_encode(const struct library *l, struct buf *out)
{
    add_word(out, l->name);
    add_word(out, l->code);
    add_word(out, l->functions);
}

void library_function_encode(const struct library_function *f, struct buf *out)
{
    add_word(out, f->name);
    buf_u8(out, f->flags);
    add_word(out, f->description);
}

static struct slice read_name(struct reader *r)
{
    struct slice name = eval_word(r);

    r->failed |= name.size > LIBRARY_NAME_MAX || !library_name_is_valid(name);
    return name;
}

bool library_next(struct reader *r, struct library *out)
{
    if (!reader_left(r))
        return false;
    out->name = read_name(r);
    out->code = eval_word(r);
    out->functions = eval_word(r);
    return !r->failed;
}

bool library_function_next(struct reader *r, struct library_function *out)
{
    if (!reader_left(r))
        return false;
    out->name = read_name(r);
    out->flags = reader_u8(r);
    out->description = eval_word(r);
    return !r->failed;
}

/* ---- names ---- */

static uint8_t lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

bool library_name_is_valid(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = lower(name.data[i]);
        if ((c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '_')
            return false;
    }
    return name.size > 0;
}

struct slice library_lowercase(struct slice text, uint8_t *room)
{
    for (size_t i = 0; i < text.size; i++)
        room[i] = lower(text.data[i]);
    return slice_of(room, text.size);
}

/* ---- the first line ---- */

/* A token has room for "name=" and a name that is one byte too long. */
struct token {
    uint8_t bytes[LIBRARY_NAME_MAX + sizeof "name="];
    size_t size;
};

/* Reads the next token and strips its quotes. Returns false at the end of the
 * line, or on an unclosed quote, which marks `line` as failed. */
static bool next_token(struct reader *line, struct token *out)
{
    bool found = false;
    uint8_t quote = 0;

    out->size = 0;
    while (reader_left(line)) {
        uint8_t c = reader_u8(line);
        bool blank = !quote && (c == ' ' || c == '\t' || c == '\r');
        if (blank && found)
            break;
        found = !blank;
        if (quote ? c == quote : c == '"' || c == '\'')
            quote = quote ? 0 : c;
        else if (!blank && out->size < sizeof out->bytes)
            out->bytes[out->size++] = c;
    }
    line->failed |= quote != 0;
    return found && !quote;
}

static struct slice token_from(const struct token *t, size_t at)
{
    return slice_of(t->bytes + at, t->size - at);
}

static bool refuse_word(struct library_header *out, const char *before,
                        struct slice word, const char *after)
{
    snprintf(out->error, sizeof out->error, "ERR %s%.*s%s", before,
             (int)MIN_OF(word.size, (size_t)64), word.data, after);
    return false;
}

static bool refuse(struct library_header *out, const char *text)
{
    return refuse_word(out, text, slice_str(""), "");
}

bool library_header_parse(struct slice code, struct library_header *out)
{
    enum { PREFIX = sizeof "name=" - 1 };
    struct token engine, option, name = {0};
    const uint8_t *end;
    struct reader line;

    *out = (struct library_header){0};
    if (code.size < 2 || memcmp(code.data, "#!", 2) != 0)
        return refuse(out, "Missing library metadata");
    end = memchr(code.data, '\n', code.size);
    line = reader_of(slice_of(code.data, end ? (size_t)(end - code.data) : 0));
    line.failed |= !next_token(&line, &engine);
    while (!line.failed && next_token(&line, &option)) {
        if (option.size < PREFIX ||
            !call_word_is(slice_of(option.bytes, PREFIX), "name="))
            return refuse_word(out, "Invalid metadata value given: ",
                               token_from(&option, 0), "");
        if (name.size)
            return refuse(out, "Invalid metadata value, name argument was "
                               "given multiple times");
        name = option;
    }
    if (line.failed)
        return refuse(out, "Invalid library metadata");
    if (!name.size)
        return refuse(out, "Library name was not given");
    if (!library_name_is_valid(token_from(&name, PREFIX)))
        return refuse(out, "Library names can only contain letters, numbers, "
                           "or underscores(_) and must be at least one "
                           "character long");
    if (name.size - PREFIX > LIBRARY_NAME_MAX)
        return refuse(out, "a library name has at most 256 characters");
    if (!call_word_is(token_from(&engine, 2), "lua"))
        return refuse_word(out, "Engine '", token_from(&engine, 2),
                           "' not found");
    memcpy(out->name, name.bytes + PREFIX, name.size - PREFIX);
    return true;
}

/* ---- sets ---- */

static int by_name(const void *left, const void *right)
{
    struct slice a = ((const struct library_function *)left)->name;
    struct slice b = ((const struct library_function *)right)->name;

    for (size_t i = 0; i < a.size && i < b.size; i++)
        if (lower(a.data[i]) != lower(b.data[i]))
            return lower(a.data[i]) - lower(b.data[i]);
    return (a.size > b.size) - (a.size < b.size);
}

/* Counts libraries and functions, and stores them if the arrays exist. Returns
 * false if the value is malformed. */
static bool walk(struct library_set *s)
{
    struct reader r = reader_of(blob_slice(s->value));
    struct library_function f;
    struct library l;

    s->n_functions = 0;
    for (s->n_libraries = 0; library_next(&r, &l); s->n_libraries++) {
        struct reader functions = reader_of(l.functions);
        if (s->libraries)
            s->libraries[s->n_libraries] = l;
        f.library = s->n_libraries;
        for (; library_function_next(&functions, &f); s->n_functions++)
            if (s->functions)
                s->functions[s->n_functions] = f;
        r.failed |= functions.failed;
    }
    return !r.failed;
}

struct library_set *library_set_new(struct slice value, uint64_t version)
{
    struct library_set *s = xcalloc(1, sizeof *s);

    atomic_init(&s->refs, 1);
    s->version = version;
    s->value = value.size ? blob_copy(value) : NULL;
    s->damaged = !walk(s);
    if (s->damaged)
        s->n_libraries = s->n_functions = 0;
    s->libraries = xcalloc(s->n_libraries + 1, sizeof *s->libraries);
    s->functions = xcalloc(s->n_functions + 1, sizeof *s->functions);
    if (!s->damaged && walk(s))
        qsort(s->functions, s->n_functions, sizeof *s->functions, by_name);
    return s;
}

struct library_set *library_set_ref(struct library_set *s)
{
    if (s)
        atomic_fetch_add(&s->refs, 1);
    return s;
}

void library_set_unref(struct library_set *s)
{
    if (!s || atomic_fetch_sub(&s->refs, 1) > 1)
        return;
    blob_unref(s->value);
    free(s->libraries);
    free(s->functions);
    free(s);
}

const struct library_function *library_set_find(const struct library_set *s,
                                                struct slice name)
{
    return bsearch(&(struct library_function){.name = name}, s->functions,
                   s->n_functions, sizeof *s->functions, by_name);
}

const struct library_function *library_set_clash(const struct library_set *s)
{
    for (uint32_t i = 1; i < s->n_functions; i++) {
        const struct library_function *a = &s->functions[i - 1], *b = a + 1;
        if (!by_name(a, b))
            return a->library > b->library ? a : b;
    }
    return NULL;
}
