/* collection_rows_load.c - turns rows into commands; see collection_rows.h. */
#include "client/cli/dump/collection_rows.h"

#include <ctype.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <strings.h>

#include "client/cli/dump/bitmap_rows.h"
#include "client/cli/dump/collection_types.h"
#include "client/cli/dump/hash_rows.h"
#include "client/cli/dump/loader/load_partial.h"
#include "proto/op/operation.h"
#include "proto/rdb/bloom.h"
#include "proto/rdb/rdb_module.h"

enum {
    COMMAND_BYTES = 200 << 10, /* limit for a command with several elements */
    COMMAND_WORDS = 1000,
};
#define ELEMENT_ENDS UINT32_MAX
#define FIELD_EXPIRES (UINT32_MAX - 1)

/* ---- reading ---- */

void collection_load_release(struct collection_load *l)
{
    buf_release(&l->key);
    buf_release(&l->texts);
    hash_order_release(&l->order);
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

/* Parses a field as JSON. Returns NULL if it is missing or invalid. */
static json_t *field_json(const struct fields *f, const char *name)
{
    struct slice text = field_named(f, name);

    return json_loadb(text.size ? (const char *)text.data : "", text.size,
                      JSON_ALLOW_NUL, NULL);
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

/* Returns true if ZADD or XADD could mistake the score or ID at offset `at` for
 * an option such as NX or MAXLEN. */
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
    /* Reverse a sorted set's [member, score], because ZADD takes the score
     * first. */
    for (size_t i = 0; fits && i < n; i++)
        fits = text_read(json_array_get(j, type == ZSET ? 1 - i : i), packed,
                         out);
    if (fits && (type == ZSET || type == STREAM))
        fits = !is_option(out, at);
    buf_u32(out, ELEMENT_ENDS);
    return fits;
}

bool load_deadline_keep(struct load_deadlines *d, uint64_t *deadline)
{
    if (*deadline <= d->source_ms)
        return false;
    *deadline = MIN_OF(*deadline + d->shift_ms, OPERATION_EXPIRE_MAX);
    d->expired += *deadline <= d->now_ms;
    return *deadline > d->now_ms;
}

static bool expiring_read(struct collection_load *l, const json_t *j,
                          bool packed)
{
    struct buf *out = &l->texts;
    const size_t start = out->size;
    char text[PLACE_BYTES];
    uint64_t deadline;
    size_t at = 0;

    buf_u32(out, FIELD_EXPIRES);
    for (size_t i = 0; i < 3; i++) {
        at = out->size + 4;
        if (!text_read(json_array_get(j, i), packed, out))
            return false;
    }
    if (!hash_rows_is_deadline(slice_of(out->data + at, out->size - at)))
        return false;
    buf_u8(out, 0);
    deadline = strtoull((const char *)out->data + at, NULL, 10);
    if (!load_deadline_keep(&l->deadlines, &deadline)) {
        out->size = start;
        return true;
    }
    out->size = at - 4;
    buf_u32(out, (uint32_t)snprintf(text, sizeof text, "%" PRIu64, deadline));
    buf_append(out, text, strlen(text));
    return true;
}

static const char *elements_read(struct collection_load *l,
                                 const struct fields *f)
{
    bool packed = fields_find(f, "elements") < 0;
    json_t *all = field_json(f, packed ? "elements_base64" : "elements");
    bool fits = json_is_array(all);

    buf_clear(&l->texts);
    for (size_t i = 0; fits && i < json_array_size(all); i++) {
        const json_t *j = json_array_get(all, i);
        fits = l->type == HASH && json_array_size(j) == 3
                   ? expiring_read(l, j, packed)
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
    json_t *all = field_json(f, packed ? "state_base64" : "state");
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

/* Validates a document, or a filter's header, before the old key is deleted.
 * `fits` says whether the elements could be read. */
static const char *module_check(struct collection_load *l, bool fits)
{
    struct reader in = reader_of(buf_slice(&l->texts));
    struct slice first = reader_bytes(&in, reader_u32(&in));
    struct bloom b;

    if (l->type == JSON)
        return fits && l->elements == 1 && !l->more
                   ? document_error(first, l->error)
                   : "a document must be one row, whose only element is a "
                     "string of JSON text";
    if (!fits || (l->first && !slice_equal(first, slice_str("1"))))
        return "the elements of a filter must be BF.SCANDUMP's [iterator, "
               "chunk] as strings, beginning with the iterator 1";
    return l->first ? bloom_decode(reader_bytes(&in, reader_u32(&in)), &b)
                    : NULL;
}

const char *collection_row_read(struct collection_load *l,
                                const struct fields *f, struct slice key)
{
    struct slice from = field_named(f, "from"), more = field_named(f, "more");
    unsigned type = type_of(field_named(f, "type"));
    char expected[PLACE_BYTES];
    const char *why;

    if (type == TYPES)
        return "\"type\" must be hash, set, zset, list, stream, bitmap, "
               "ReJSON-RL or MBbloom--";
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
    if (type == JSON || type == BLOOM)
        why = module_check(l, !why);
    else if (type == BITMAP)
        why = bitmap_rows_check(l, !why);
    return why || !l->state ? why : state_read(l, f);
}

const char *collection_row_document(struct collection_load *l,
                                    const struct record *r)
{
    l->first = true;
    l->state = false;
    l->elements = 1;
    l->type = JSON;
    buf_clear(&l->key);
    buf_append(&l->key, r->key.data, r->key.size);
    buf_clear(&l->texts);
    buf_u32(&l->texts, (uint32_t)r->value.size);
    buf_append(&l->texts, r->value.data, r->value.size);
    return module_check(l, true);
}

/* ---- commands ---- */

struct writing {
    struct collection_load *l;
    const struct record *r;
    collection_run *run, *run_until;
    void *arg;
    enum coat_status status; /* result of add_held() */
};

/* Sets the key's expiry with `command`: PEXPIRE or PEXPIREAT. */
static enum coat_status expire(const struct writing *w, const char *command,
                               uint64_t ms)
{
    char time[PLACE_BYTES];
    int size = snprintf(time, sizeof time, "%" PRIu64, ms);
    const struct coat_bytes words[] = {
        word(command), {w->l->key.data, w->l->key.size}, {time, (size_t)size}};

    return w->run(w->arg, words, ARRAY_LEN(words), NULL);
}

/* Runs a command that may create the key, and sets the row's deadline with
 * it. */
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

static enum coat_status add_part(void *arg, const struct coat_bytes *words,
                                 size_t n, struct coat_answer **answer UNUSED)
{
    return add(arg, words, n);
}

/* Returns the size of the next element of `in`. */
static size_t element_bytes(struct reader in)
{
    size_t bytes = 0;

    for (uint32_t size; (size = reader_u32(&in)) != ELEMENT_ENDS; bytes += size)
        (void)reader_bytes(&in, size);
    return bytes;
}

/* Writes the next element of `in`, a hash field with a deadline. */
static enum coat_status add_expiring(const struct writing *w, struct reader *in)
{
    /* Indexes in `words` of the field, the value and the deadline. */
    static const uint8_t places[] = {6, 7, 3};
    struct coat_bytes words[8] = {
        word("HSETEX"), {w->l->key.data, w->l->key.size}, word("PXAT"), {0},
        word("FIELDS"), word("1")};

    for (size_t i = 0; i < sizeof places; i++) {
        struct slice text = reader_bytes(in, reader_u32(in));
        words[places[i]] = (struct coat_bytes){text.data, text.size};
    }
    return add(w, words, ARRAY_LEN(words));
}

/* Batches the elements into commands. A large element gets its own command. */
static enum coat_status add_elements(const struct writing *w,
                                     struct slice texts)
{
    const struct collection_load *l = w->l;
    const struct coat_bytes head[2] = {word(types[l->type].adds),
                                       {l->key.data, l->key.size}};
    struct reader in = reader_of(texts);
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
        } else if (l->type == STREAM || l->type == BLOOM || !reader_left(&in) ||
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

static enum coat_status add_document(const struct writing *w)
{
    const struct coat_bytes key = {w->l->key.data, w->l->key.size};
    const uint8_t *text = w->l->texts.data + 4;
    const size_t size = get_u32(w->l->texts.data), head = DOCUMENT_HEAD_BYTES;
    const struct coat_bytes whole[] = {word(types[JSON].adds), key, word("$"),
                                       {text, size}};
    char deadline[PLACE_BYTES];
    struct buf rest = {0};
    enum coat_status rv;

    if (size <= head)
        return add(w, whole, ARRAY_LEN(whole));
    rv = add(w, (struct coat_bytes[]){word("SET"), key, {text, head}}, 3);
    if (rv)
        return rv;
    rdb_module_write_document(slice_of(text + head, size - head), &rest);
    rdb_payload_finish(&rest, 0, RDB_VERSION_REDIS_5);
    snprintf(deadline, sizeof deadline, "%" PRIu64, w->r->deadline);
    rv = w->run(w->arg,
                (struct coat_bytes[]){word("RESTORE"), key, word(deadline),
                                      {rest.data, rest.size}, word("ABSTTL"),
                                      word("APPEND")},
                6, NULL);
    buf_release(&rest);
    return rv;
}

static bool add_held(void *arg, struct slice texts)
{
    struct writing *w = arg;

    w->status = load_interrupted() || *w->l->failed ? COAT_CANCELLED
                                                    : add_elements(w, texts);
    return !w->status;
}

/* Buffers the row's elements, and writes all buffered ones in hash order once
 * the collection ends or the buffers are full. */
static enum coat_status add_in_order(struct writing *w)
{
    struct collection_load *l = w->l;
    struct reader in = reader_of(buf_slice(&l->texts));
    bool has_room = true;

    while (reader_left(&in)) {
        const uint8_t *start = in.at;
        uint32_t size = reader_u32(&in);
        bool expires = size == FIELD_EXPIRES;
        struct slice name = reader_bytes(&in, expires ? reader_u32(&in) : size);

        if (l->type == HASH)
            (void)reader_bytes(&in, reader_u32(&in));
        size = reader_u32(&in); /* the deadline's size, or ELEMENT_ENDS */
        if (expires)
            (void)reader_bytes(&in, size);
        has_room &= hash_order_add(&l->order, name,
                                   slice_of(start, (size_t)(in.at - start)));
    }
    if ((l->more && has_room) || hash_order_drain(&l->order, add_held, w))
        return COAT_OK;
    return w->status ? w->status : COAT_IO_ERROR;
}

/* Writes a row of a stream's metadata and consumer groups. XGROUP IMPORT never
 * creates the key, so it need not set the key's expiry. */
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

enum coat_status collection_row_run(struct collection_load *l,
                                    const struct record *r,
                                    collection_run *run,
                                    collection_run *run_until, void *arg)
{
    struct writing to = {l, r, run, run_until, arg, COAT_OK};
    struct coat_bytes w[7] = {word("DEL"), {l->key.data, l->key.size},
                              word("MAXLEN"), word("0"), word("0-1"),
                              word("-"), word("-")};
    enum coat_status rv = l->first ? run(arg, w, 2, NULL) : COAT_OK;

    w[0] = word("XADD"); /* with MAXLEN 0, this creates an empty stream */
    if (!rv && l->type == STREAM && !l->elements &&
        (l->states ? l->state && l->states == 1 : !l->more))
        rv = add(&to, w, 7);
    if (!rv && hash_order_started(&l->order))
        rv = add_in_order(&to);
    else if (!rv && l->type == JSON)
        rv = add_document(&to);
    else if (!rv && l->type == BITMAP)
        rv = bitmap_rows_run(l, add_part, &to);
    else if (!rv && l->texts.size)
        rv = l->state ? import_state(&to)
                      : add_elements(&to, buf_slice(&l->texts));
    if (rv)
        return rv;
    if (!l->more)
        hash_order_release(&l->order);
    else if (l->client && (l->type == HASH || l->type == SET))
        hash_order_sent(&l->order, l->texts.size, buf_slice(&l->key), l->client,
                        l->loop);
    /* Set the deadline only for an empty row; otherwise add() has set it along
     * with the elements. */
    if (r->deadline)
        return l->texts.size ? COAT_OK : expire(&to, "PEXPIREAT", r->deadline);
    if (r->ttl && !l->more)
        return expire(&to, "PEXPIRE", r->ttl);
    w[0] = word("PERSIST"); /* override the keyspace's default TTL */
    return l->takes_default ? COAT_OK : run(arg, w, 2, NULL);
}
