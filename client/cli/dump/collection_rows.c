/* collection_rows.c - see collection_rows.h. */
#include "client/cli/dump/collection_rows.h"

#include <ctype.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <strings.h>

#include "client/cli/dump/hash_rows.h"
#include "client/cli/dump/jsonl.h"
#include "client/cli/report.h"

enum {
    LIST_TRIES = 5,
    TYPE_TRIES = 20,
    COMMAND_BYTES = 200 << 10, /* of one that adds several elements */
    COMMAND_WORDS = 1000,
    PLACE_BYTES = 48,          /* of a cursor, a stream's id, a number */
};
#define ELEMENT_ENDS UINT32_MAX
#define FIELD_EXPIRES (UINT32_MAX - 1)

enum { HASH, SET, ZSET, LIST, STREAM, TYPES }; /* coat_look() tells one more */
static const struct {
    const char *name, *reads, *adds;
    unsigned texts; /* of an element; 0: it is an array of them */
} types[TYPES] = {
    [HASH] = {"hash", "HSCAN", "HSET", 0},
    [SET] = {"set", "SSCAN", "SADD", 1},
    [ZSET] = {"zset", "ZSCAN", "ZADD", 2},
    [LIST] = {"list", "LRANGE", "RPUSH", 1},
    [STREAM] = {"stream", "XRANGE", "XADD", 0},
};

/* TYPES: none. */
static unsigned type_of(struct slice name)
{
    unsigned t = 0;

    while (t < TYPES && !slice_equal(name, slice_str(types[t].name)))
        t++;
    return t;
}

static struct coat_bytes word(const char *text)
{
    return (struct coat_bytes){text, strlen(text)};
}

/* ---- dump ---- */

struct reading {
    const struct collection_dump *d;
    unsigned type;
    uint64_t from;           /* elements that are written */
    unsigned count;          /* that are asked for at once */
    char place[PLACE_BYTES]; /* where it goes on, but in a list */
    bool more;
    bool empty;              /* a stream without entries, or no key at all */
    bool state;              /* a stream's entries are written */
};

static const struct coat_answer no_items = {.kind = COAT_ANSWER_ARRAY};

/* Append an answer's text, or all that are in it. False: one is no UTF-8. */
static bool add_texts(json_t *to, const struct coat_answer *a, bool packed)
{
    struct slice bytes = slice_of(a->bytes.data, a->bytes.size);
    char number[PLACE_BYTES];

    if (a->kind == COAT_ANSWER_ARRAY || a->kind == COAT_ANSWER_MAP) {
        for (size_t i = 0; i < a->n; i++)
            if (!add_texts(to, &a->items[i], packed))
                return false;
        return true;
    }
    if (a->kind == COAT_ANSWER_DOUBLE) {
        snprintf(number, sizeof number, "%.17g", a->number);
        bytes = slice_str(number);
    }
    return !json_array_append_new(
        to, packed ? json_base64(bytes)
                   : json_stringn(bytes.size ? (const char *)bytes.data : "",
                                  bytes.size));
}

/* NULL: as add_texts(). */
static json_t *elements_of(unsigned type, const struct coat_answer *items,
                           bool packed)
{
    unsigned each = MAX_OF(types[type].texts, 1u);
    json_t *all = json_array();
    bool fits = true;

    for (size_t i = 0; fits && i + each <= items->n; i += each) {
        json_t *one = types[type].texts == 1 ? all : json_array();
        for (unsigned k = 0; fits && k < each; k++)
            fits = add_texts(one, &items->items[i + k], packed);
        if (one != all)
            json_array_append_new(all, one);
    }
    if (!fits)
        json_decref(all);
    return fits ? all : NULL;
}

/* `more`: it is not the collection's last. */
static void row_write(struct reading *r, const struct coat_answer *items,
                      bool more, FILE *out)
{
    json_t *elements = elements_of(r->type, items, false);
    const char *name = elements ? "elements" : "elements_base64";
    json_t *j;

    if (!elements)
        elements = elements_of(r->type, items, true);
    if (!json_array_size(elements) &&
        (more || (!r->from && r->type != STREAM))) {
        json_decref(elements);
        return;
    }
    j = json_object();
    if (r->d->keyspace)
        json_object_set_new(j, "keyspace", json_string(r->d->keyspace));
    json_set_bytes(j, "key", r->d->key);
    json_object_set_new(j, "type", json_string(types[r->type].name));
    if (r->from)
        json_object_set_new(j, "from", json_integer((json_int_t)r->from));
    if (more)
        json_object_set_new(j, "more", json_true());
    if (r->d->deadline)
        json_object_set_new(j, "deadline_ms", json_u64(r->d->deadline));
    if (r->state) {
        json_object_set_new(j, "elements", json_array());
        name = strchr(name, '_') ? "state_base64" : "state";
    } else {
        r->from += json_array_size(elements);
    }
    json_object_set_new(j, name, elements);
    json_print_line(j, out);
}

/* Of all texts in it; each counts one more, for it may be empty. */
static size_t bytes_of(const struct coat_answer *a)
{
    size_t bytes = a->bytes.size + 1;

    for (size_t i = 0; i < a->n; i++)
        bytes += bytes_of(&a->items[i]);
    return bytes;
}

/* One answer may be many times as long as a row. */
static void rows_write(struct reading *r, const struct coat_answer *items,
                       FILE *out)
{
    unsigned each = MAX_OF(types[r->type].texts, 1u);
    struct coat_answer row = {.items = items->items};
    size_t bytes = 0;

    for (size_t i = 0; i + each <= items->n; i += each) {
        const struct coat_answer one = {.n = each, .items = &items->items[i]};
        size_t size = bytes_of(&one);
        if (row.n && bytes + size > COLLECTION_ROW_BYTES) {
            row_write(r, &row, true, out);
            row = (struct coat_answer){.items = one.items};
            bytes = 0;
        }
        row.n += each;
        bytes += size;
    }
    row_write(r, &row, r->more, out);
}

/* The page of a stream's state after the record `last`, or if NULL the first.
 * `*out` is NULL at the end, also if the key is no stream any more, or if the
 * cluster is too old to have consumer groups. */
static enum coat_status ask_state(const struct collection_dump *d,
                                  const struct coat_answer *last,
                                  struct coat_answer **out)
{
    struct coat_bytes w[16] = {word("XINFO"), word("EXPORT"),
                               {d->key.data, d->key.size}};
    enum coat_status rv;
    size_t n = 3;

    for (size_t i = 0; last && i < last->n && n < ARRAY_LEN(w); i++)
        w[n++] = last->items[i].bytes;
    *out = NULL;
    rv = d->run(d->arg, w, n, out);
    if (!rv && !(*out)->n) {
        coat_answer_free(*out);
        *out = NULL;
    }
    return rv == COAT_WRONG_VERSION ? COAT_OK : rv;
}

/* The last entries of a stream, and its state. */
static enum coat_status stream_end_write(struct reading *r,
                                         const struct coat_answer *items,
                                         FILE *out)
{
    struct coat_answer *page = NULL, *next;
    enum coat_status rv;

    while (!(rv = ask_state(r->d, page ? &page->items[page->n - 1] : NULL,
                            &next))) {
        r->more = next;
        r->state = page;
        rows_write(r, page ? page : items, out);
        coat_answer_free(page);
        page = next;
        if (!page)
            break;
    }
    coat_answer_free(page);
    return rv;
}

static enum coat_status ask(struct reading *r, struct coat_answer **answer)
{
    struct coat_bytes w[6] = {word(types[r->type].reads),
                              {r->d->key.data, r->d->key.size}};
    char count[PLACE_BYTES];
    size_t n = 2;

    if (r->type == LIST)
        snprintf(r->place, sizeof r->place, "%" PRIu64, r->from);
    snprintf(count, sizeof count, "%" PRIu64,
             r->type == LIST ? r->from + r->count - 1 : r->count);
    w[n++] = word(r->place);
    if (r->type == STREAM)
        w[n++] = word("+");
    if (r->type != LIST)
        w[n++] = word("COUNT");
    w[n++] = word(count);
    return r->d->run(r->d->arg, w, n, answer);
}

/* The elements of an answer, and where it goes on; NULL: it is none. */
static const struct coat_answer *look_at(struct reading *r,
                                         const struct coat_answer *a)
{
    const struct coat_answer *place;

    r->more = false;
    if (a->kind != COAT_ANSWER_ARRAY)
        return NULL;
    r->more = a->n >= r->count;
    if (r->type == LIST || (r->type == STREAM && !r->more))
        return a;
    place = r->type == STREAM ? &a->items[a->n - 1] : a;
    if (place->n != 2 || place->items[0].kind != COAT_ANSWER_BYTES)
        return NULL;
    snprintf(r->place, sizeof r->place, "%s%s", r->type == STREAM ? "(" : "",
             (const char *)place->items[0].bytes.data);
    /* No id is behind the highest. */
    r->more = strcmp(r->place, r->type != STREAM ? "0"
                     : "(18446744073709551615-18446744073709551615") != 0;
    return r->type == STREAM ? a : &a->items[1];
}

/* One answer; `out` NULL: only if it is the whole, to `whole`.
 * COAT_WRONG_TYPE: another key has its name by now, or may have: r->empty. */
static enum coat_status read_some(struct reading *r, FILE *out, FILE *whole)
{
    const struct coat_answer *items;
    struct coat_answer *answer, *fields = NULL;
    const struct reading before = *r;
    enum coat_status rv;

    while ((rv = ask(r, &answer)) == COAT_TOO_LARGE && r->count > 1)
        r->count /= 2;
    if (rv)
        return rv;
    r->empty = r->type == STREAM && !r->from &&
               answer->kind == COAT_ANSWER_ARRAY && !answer->n;
    if (r->empty || (answer->kind == COAT_ANSWER_ERROR &&
                     !strncmp(answer->bytes.data, "WRONGTYPE", 9))) {
        coat_answer_free(answer);
        return COAT_WRONG_TYPE;
    }
    items = look_at(r, answer);
    rv = items ? COAT_OK : COAT_BAD_MESSAGE;
    if (items && r->type == STREAM && !r->more)
        rv = stream_end_write(r, items, out);
    else if (!rv && r->type == HASH)
        rv = hash_rows_elements(r->d, items, &fields);
    if (!rv && (out || !r->more))
        rows_write(r, fields ? fields : items, out ? out : whole);
    free(fields);
    coat_answer_free(answer);
    if (rv != COAT_TOO_LARGE || r->type != HASH || before.count == 1)
        return rv;
    *r = before;
    r->count /= 2;
    return read_some(r, out, whole);
}

static enum coat_status read_all(struct reading *r, FILE *out)
{
    enum coat_status rv;

    do
        rv = read_some(r, out, NULL);
    while (!rv && r->more && !ferror(out));
    if (rv == COAT_WRONG_TYPE && r->from) /* its rows need a last one */
        row_write(r, &no_items, false, out);
    return rv;
}

static bool copy_file(FILE *from, FILE *to)
{
    char bytes[16384];
    size_t n;

    if (ferror(from) || fflush(from) || fseek(from, 0, SEEK_SET))
        return false;
    while ((n = fread(bytes, 1, sizeof bytes, from)))
        fwrite(bytes, 1, n, to);
    return !ferror(from);
}

/* Places mean nothing once the list has changed: what was read counts only if
 * it has not. */
static enum coat_status read_still(struct reading r, FILE *out)
{
    const struct collection_dump *d = r.d;
    uint64_t before = 0, after = 0;
    FILE *aside = tmpfile();
    enum coat_status rv =
        aside ? d->version(d->arg, d->key, &before) : COAT_IO_ERROR;

    if (!rv)
        rv = read_all(&r, aside);
    if (!rv)
        rv = d->version(d->arg, d->key, &after);
    if (!rv && (before != after || !after))
        rv = after ? COAT_BUSY : COAT_OK;
    else if (!rv && !copy_file(aside, out))
        rv = COAT_IO_ERROR;
    if (aside)
        fclose(aside);
    return rv;
}

/* The rows of the key, if it has the type of `r`. */
static enum coat_status read_as(struct reading *r, FILE *out)
{
    enum coat_status rv;

    if (r->type >= TYPES)
        return COAT_WRONG_VERSION;
    r->count = COLLECTION_ROW_ELEMENTS;
    r->place[0] = r->type == STREAM ? '-' : '0';
    if (r->type != LIST)
        return read_all(r, out);
    rv = read_some(r, NULL, out);
    if (rv || !r->more)
        return rv;
    rv = COAT_BUSY;
    for (unsigned i = 0; i < LIST_TRIES && rv == COAT_BUSY; i++)
        rv = read_still(*r, out);
    return rv;
}

/* The row of the key, if it is a string. */
static enum coat_status read_string(const struct collection_dump *d, FILE *out)
{
    const struct coat_reply *got;
    enum coat_status rv = d->look(d->arg, d->key, true, &got);

    if (!rv)
        jsonl_write(out, d->keyspace, d->key,
                    slice_of(got->value.data, got->value.size), got->deadline,
                    d->persist);
    return rv == COAT_NOT_FOUND ? COAT_OK : rv;
}

/* XRANGE says the same of an empty stream and of no key. It was the stream if
 * that had one version before and after; of a queue that never rests it has to
 * do that it was a stream both times. */
enum coat_status collection_rows_write(const struct collection_dump *d,
                                       FILE *out)
{
    struct collection_dump now = *d;
    struct reading r = {.d = &now, .type = type_of(slice_str(d->type))};
    enum coat_status rv = read_as(&r, out);
    uint64_t version = 0; /* before it was read last; 0: unknown */

    for (unsigned i = 1; i <= TYPE_TRIES && rv == COAT_WRONG_TYPE; i++) {
        const struct coat_reply *seen;
        bool was_empty = r.empty;
        rv = d->look(d->arg, d->key, false, &seen);
        if (rv)
            return rv == COAT_NOT_FOUND ? COAT_OK : rv;
        r = (struct reading){.d = &now};
        if (!seen->value.size) {
            rv = read_string(d, out);
            continue;
        }
        r.type = *(const uint8_t *)seen->value.data - 1u;
        now.deadline = seen->deadline;
        if (was_empty && r.type == STREAM &&
            (seen->version == version || i == TYPE_TRIES))
            return stream_end_write(&r, &no_items, out);
        version = seen->version;
        rv = read_as(&r, out);
    }
    return rv;
}

/* ---- load: reading ---- */

void collection_load_release(struct collection_load *l)
{
    buf_release(&l->key);
    buf_release(&l->texts);
}

bool collection_row_is(const struct fields *f)
{
    return fields_find(f, "type") >= 0 && fields_find(f, "value") < 0 &&
           fields_find(f, "value_base64") < 0 &&
           (fields_find(f, "elements") >= 0 ||
            fields_find(f, "elements_base64") >= 0);
}

static struct slice field_named(const struct fields *f, const char *name)
{
    int i = fields_find(f, name);

    return i < 0 ? slice_str("") : field_value(f, (unsigned)i);
}

static bool text_read(const json_t *j, bool packed, struct buf *out)
{
    size_t at = out->size;
    struct slice text;

    if (!json_is_string(j))
        return false;
    text = slice_of(json_string_value(j), json_string_length(j));
    buf_u32(out, 0);
    if (!packed)
        buf_append(out, text.data, text.size);
    else if (!columns_base64(text, out))
        return false;
    put_u32(out->data + at, (uint32_t)(out->size - at - 4));
    return true;
}

/* ZADD and XADD would take a word such as NX or MAXLEN, in the place of a score
 * or an id, for an option. `at`: where text_read() has put it. */
static bool is_option(const struct buf *texts, size_t at)
{
    const char *text = (const char *)texts->data + at + 4;
    size_t size = get_u32(texts->data + at);

    return size && isalpha((unsigned char)*text) &&
           (size < 3 || strncasecmp(text, "inf", 3) != 0);
}

static bool element_read(unsigned type, const json_t *j, bool packed,
                         struct buf *out)
{
    size_t n = json_array_size(j), at = out->size;
    bool fits = type == STREAM ? n >= 3 && n % 2 : n == 2;

    if (types[type].texts == 1)
        fits = text_read(j, packed, out);
    for (size_t i = 0; fits && i < n; i++) /* ZADD takes the score first */
        fits = text_read(json_array_get(j, type == ZSET ? 1 - i : i), packed,
                         out);
    if (fits && (type == ZSET || type == STREAM))
        fits = !is_option(out, at);
    buf_u32(out, ELEMENT_ENDS);
    return fits;
}

static bool expiring_read(const json_t *j, bool packed, struct buf *out)
{
    size_t at = 0;

    buf_u32(out, FIELD_EXPIRES);
    for (size_t i = 0; i < 3; i++) {
        at = out->size + 4;
        if (!text_read(json_array_get(j, i), packed, out))
            return false;
    }
    return hash_rows_is_deadline(slice_of(out->data + at, out->size - at));
}

static const char *elements_read(struct collection_load *l,
                                 const struct fields *f)
{
    bool packed = fields_find(f, "elements") < 0;
    struct slice text = field_named(f, packed ? "elements_base64" : "elements");
    json_t *all = json_loadb(text.size ? (const char *)text.data : "",
                             text.size, JSON_ALLOW_NUL, NULL);
    bool fits = json_is_array(all);

    buf_clear(&l->texts);
    for (size_t i = 0; fits && i < json_array_size(all); i++) {
        const json_t *j = json_array_get(all, i);
        fits = l->type == HASH && json_array_size(j) == 3
                   ? expiring_read(j, packed, &l->texts)
                   : element_read(l->type, j, packed, &l->texts);
    }
    l->elements += json_array_size(all);
    json_decref(all);
    return fits ? NULL
                : "the elements must be an array of strings for a set or list, "
                  "of [field, value] or [field, value, deadline_ms] for a "
                  "hash, of [member, score] for a "
                  "zset, or of [id, field, value, ...] for a stream; write "
                  "deadlines, scores and ids as numbers inside strings";
}

static const char *state_read(struct collection_load *l, const struct fields *f)
{
    bool packed = fields_find(f, "state") < 0;
    struct slice text = field_named(f, packed ? "state_base64" : "state");
    json_t *all = json_loadb(text.size ? (const char *)text.data : "",
                             text.size, JSON_ALLOW_NUL, NULL);
    bool fits = json_is_array(all) && l->type == STREAM && !l->texts.size;

    for (size_t i = 0; fits && i < json_array_size(all); i++) {
        const json_t *record = json_array_get(all, i);
        fits = json_array_size(record);
        for (size_t k = 0; fits && k < json_array_size(record); k++)
            fits = text_read(json_array_get(record, k), packed, &l->texts);
    }
    l->states++;
    json_decref(all);
    return fits ? NULL
                : "the state must be an array of arrays of strings, in a "
                  "stream's row that has no elements";
}

const char *collection_row_read(struct collection_load *l,
                                const struct fields *f, struct slice key)
{
    struct slice from = field_named(f, "from"), more = field_named(f, "more");
    unsigned type = type_of(field_named(f, "type"));
    char expected[PLACE_BYTES];
    const char *why;

    if (type == TYPES)
        return "\"type\" must be hash, set, zset, list or stream";
    if (more.size && !slice_equal(more, slice_str("true")) &&
        !slice_equal(more, slice_str("false")))
        return "\"more\" must be true or false";
    l->first = !l->more;
    if (l->first) {
        l->elements = l->states = 0;
        l->type = type;
        buf_clear(&l->key);
        buf_append(&l->key, key.data, key.size);
    }
    snprintf(expected, sizeof expected, "%" PRIu64, l->elements);
    if (type != l->type || !slice_equal(key, buf_slice(&l->key)) ||
        !slice_equal(from.size ? from : slice_str("0"), slice_str(expected)))
        return "the rows of a collection must be complete and consecutive, as "
               "dump wrote them";
    l->more = slice_equal(more, slice_str("true"));
    l->state =
        fields_find(f, "state") >= 0 || fields_find(f, "state_base64") >= 0;
    why = elements_read(l, f);
    return why || !l->state ? why : state_read(l, f);
}

/* ---- load: commands ---- */

struct writing {
    const struct collection_load *l;
    const struct record *r;
    collection_run *run, *run_until;
    void *arg;
};

/* `command`: PEXPIRE or PEXPIREAT. */
static enum coat_status expire(const struct writing *w, const char *command,
                               uint64_t ms)
{
    char time[PLACE_BYTES];
    int size = snprintf(time, sizeof time, "%" PRIu64, ms);
    const struct coat_bytes words[] = {
        word(command), {w->l->key.data, w->l->key.size}, {time, (size_t)size}};

    return w->run(w->arg, words, ARRAY_LEN(words), NULL);
}

/* A command that makes the key if it is not there, or no longer. */
static enum coat_status add(const struct writing *w,
                            const struct coat_bytes *words, size_t n)
{
    enum coat_status rv =
        (w->r->deadline ? w->run_until : w->run)(w->arg, words, n, NULL);

    if (rv != COAT_VALUE_TOO_LARGE || !w->r->deadline)
        return rv;
    rv = w->run(w->arg, words, n, NULL);
    return rv ? rv : expire(w, "PEXPIREAT", w->r->deadline);
}

/* The bytes of the element that begins here. */
static size_t element_bytes(struct reader in)
{
    size_t bytes = 0;

    for (uint32_t size; (size = reader_u32(&in)) != ELEMENT_ENDS; bytes += size)
        (void)reader_bytes(&in, size);
    return bytes;
}

/* The field with a deadline that begins here. */
static enum coat_status add_expiring(const struct writing *w, struct reader *in)
{
    static const uint8_t places[] = {6, 7, 3}; /* field, value, deadline */
    struct coat_bytes words[8] = {
        word("HSETEX"), {w->l->key.data, w->l->key.size}, word("PXAT"), {0},
        word("FIELDS"), word("1")};

    for (size_t i = 0; i < sizeof places; i++) {
        struct slice text = reader_bytes(in, reader_u32(in));
        words[places[i]] = (struct coat_bytes){text.data, text.size};
    }
    return add(w, words, ARRAY_LEN(words));
}

/* An element may be as large as a command: it joins others only if it fits. */
static enum coat_status add_elements(const struct writing *w)
{
    const struct collection_load *l = w->l;
    const struct coat_bytes head[2] = {word(types[l->type].adds),
                                       {l->key.data, l->key.size}};
    struct reader in = reader_of(buf_slice(&l->texts));
    enum coat_status rv = COAT_OK;
    struct buf words = {0};
    size_t bytes = 0;

    buf_append(&words, head, sizeof head);
    while (!rv && reader_left(&in)) {
        uint32_t size = reader_u32(&in);
        size_t n = words.size / sizeof *head;
        if (size == FIELD_EXPIRES) {
            rv = add_expiring(w, &in);
        } else if (size != ELEMENT_ENDS) {
            const struct coat_bytes one = {reader_bytes(&in, size).data, size};
            buf_append(&words, &one, sizeof one);
            bytes += size;
        } else if (l->type == STREAM || !reader_left(&in) ||
                   get_u32(in.at) == FIELD_EXPIRES ||
                   bytes + element_bytes(in) > COMMAND_BYTES ||
                   n >= COMMAND_WORDS) {
            rv = add(w, (const void *)words.data, n);
            words.size = sizeof head;
            bytes = 0;
        }
    }
    buf_release(&words);
    return rv;
}

/* It never creates the key, so it needs no deadline. */
static enum coat_status import_state(const struct writing *w)
{
    const struct coat_bytes head[3] = {word("XGROUP"), word("IMPORT"),
                                       {w->l->key.data, w->l->key.size}};
    struct reader in = reader_of(buf_slice(&w->l->texts));
    struct buf words = {0};
    enum coat_status rv;

    buf_append(&words, head, sizeof head);
    while (reader_left(&in)) {
        struct slice text = reader_bytes(&in, reader_u32(&in));
        const struct coat_bytes one = {text.data, text.size};
        buf_append(&words, &one, sizeof one);
    }
    rv = w->run(w->arg, (const void *)words.data, words.size / sizeof *head,
                NULL);
    buf_release(&words);
    return rv;
}

enum coat_status collection_row_run(const struct collection_load *l,
                                    const struct record *r,
                                    collection_run *run,
                                    collection_run *run_until, void *arg)
{
    const struct writing to = {l, r, run, run_until, arg};
    struct coat_bytes w[7] = {word("DEL"), {l->key.data, l->key.size},
                              word("MAXLEN"), word("0"), word("0-1"),
                              word("-"), word("-")};
    enum coat_status rv = l->first ? run(arg, w, 2, NULL) : COAT_OK;

    w[0] = word("XADD"); /* a stream may be empty */
    if (!rv && l->type == STREAM && !l->elements &&
        (l->states ? l->state && l->states == 1 : !l->more))
        rv = add(&to, w, 7);
    if (!rv && l->texts.size)
        rv = l->state ? import_state(&to) : add_elements(&to);
    if (rv)
        return rv;
    if (r->deadline) /* what added something has seen to it */
        return l->texts.size ? COAT_OK : expire(&to, "PEXPIREAT", r->deadline);
    if (r->ttl && !l->more)
        return expire(&to, "PEXPIRE", r->ttl);
    w[0] = word("PERSIST"); /* a keyspace's default ttl has nothing to say */
    return run(arg, w, 2, NULL);
}
