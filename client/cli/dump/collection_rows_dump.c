/* collection_rows_dump.c - writes collections as rows; see
 * collection_rows.h. */
#include "client/cli/dump/collection_rows.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "client/cli/dump/bitmap_rows.h"
#include "client/cli/dump/collection_types.h"
#include "client/cli/dump/hash_rows.h"
#include "client/cli/dump/jsonl.h"
#include "client/cli/dump/rdb/spool.h"
#include "client/cli/report.h"
#include "proto/rdb/bloom.h"

enum { TRIES = 20, WHOLE_LIST = 1 << 30 };

struct reading {
    const struct collection_dump *d;
    unsigned type;
    uint64_t from;           /* elements written so far */
    unsigned count;          /* elements per request */
    char place[PLACE_BYTES]; /* the cursor, stream ID or index to read next */
    bool more;
    unsigned parts;          /* pages or ranges read so far */
    bool whole;              /* read a list or string with one request */
    bool state;              /* writing a stream's state, after its entries */
};

static void need_size(const struct collection_dump *d, size_t size)
{
    if (d->steps)
        *d->steps = MAX_OF(*d->steps, steps_of_size(size));
}

/* `type` is TYPES if the key is gone. */
static void sink_start(const struct collection_dump *d, unsigned type)
{
    if (d->sink)
        d->sink->start(d->sink->arg,
                       type < TYPES ? value_type_name(type) : NULL,
                       d->deadline);
}

/* Returns false if there is no sink. */
static bool sink_page(const struct collection_dump *d,
                      const struct coat_answer *page, bool state)
{
    if (d->sink)
        d->sink->page(d->sink->arg, page, state);
    return d->sink;
}

/* Appends all strings in `a`, as base64 if `packed`. Otherwise returns false if
 * a string is not UTF-8. */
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

/* Returns the elements as a JSON array, or NULL if they need base64. */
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

/* Writes one row, and takes `elements`. `more` means that further rows of the
 * key follow. */
static void row_print(struct reading *r, const char *name, json_t *elements,
                      bool more, FILE *out)
{
    json_t *j = json_object();

    if (r->d->keyspace)
        json_object_set_new(j, "keyspace", json_string(r->d->keyspace));
    json_set_bytes(j, "key", r->d->key);
    json_object_set_new(j, "type",
                        json_string(r->type == BITMAP
                                        ? SPARSE_LISTED_NAME
                                        : value_type_name(r->type)));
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

static void row_write(struct reading *r, const struct coat_answer *items,
                      bool more, FILE *out)
{
    json_t *elements = elements_of(r->type, items, false);
    const char *name = elements ? "elements" : "elements_base64";

    if (!elements)
        elements = elements_of(r->type, items, true);
    if (!json_array_size(elements) &&
        (more || (!r->from && r->type != STREAM))) {
        json_decref(elements);
        return;
    }
    row_print(r, name, elements, more, out);
}

/* Sums the sizes of all strings in `a`, plus one per item so that empty strings
 * count. */
static size_t bytes_of(const struct coat_answer *a)
{
    size_t bytes = a->bytes.size + 1;

    for (size_t i = 0; i < a->n; i++)
        bytes += bytes_of(&a->items[i]);
    return bytes;
}

/* Splits one reply into rows of about COLLECTION_ROW_BYTES. */
static void rows_write(struct reading *r, const struct coat_answer *items,
                       FILE *out)
{
    unsigned each = MAX_OF(types[r->type].texts, 1u);
    struct coat_answer row = {.items = items->items};
    size_t bytes = 0;

    if (sink_page(r->d, items, r->state)) {
        r->from += r->state ? 0 : items->n / each;
        return;
    }
    for (size_t i = 0; i + each <= items->n; i += each) {
        const struct coat_answer one = {.n = each, .items = &items->items[i]};
        size_t size = bytes_of(&one);
        need_size(r->d, size - each - 1);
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

/* Fetches the page of a stream's state after the record `last`, or the first
 * page if `last` is NULL. `*out` is NULL at the end, or if the key is no longer
 * a stream. */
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
    return rv;
}

/* Writes the last entries of a stream, followed by its state. */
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

static enum coat_status hash_write(struct reading *r,
                                   const struct coat_answer *pairs, FILE *out)
{
    struct coat_answer *fields;
    enum coat_status rv = hash_rows_elements(r->d, pairs, &fields);

    if (!rv)
        rows_write(r, fields, out);
    free(fields);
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

/* Returns the elements in a reply and advances the cursor. Returns NULL if the
 * reply is malformed. */
static const struct coat_answer *parse_page(struct reading *r,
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
    /* A scan ends at cursor 0, and a stream at the highest possible ID. */
    r->more = strcmp(r->place, r->type != STREAM ? "0"
                     : "(18446744073709551615-18446744073709551615") != 0;
    return r->type == STREAM ? a : &a->items[1];
}

/* Reads one page of a collection and writes its rows to `out`. Returns
 * COAT_WRONG_TYPE if the key was replaced. */
static enum coat_status read_some(struct reading *r, FILE *out)
{
    const struct coat_answer *items;
    struct coat_answer *answer;
    const struct reading before = *r;
    enum coat_status rv;

    while ((rv = ask(r, &answer)) == COAT_TOO_LARGE && r->count > 1)
        r->count /= 2;
    if (rv)
        return rv;
    r->parts++;
    if (answer->kind == COAT_ANSWER_ERROR &&
        !strncmp(answer->bytes.data, "WRONGTYPE", 9)) {
        coat_answer_free(answer);
        return COAT_WRONG_TYPE;
    }
    items = parse_page(r, answer);
    if (!items)
        rv = COAT_BAD_MESSAGE;
    else if (r->type == STREAM && !r->more)
        rv = stream_end_write(r, items, out);
    else if (r->type == HASH)
        rv = hash_write(r, items, out);
    else
        rows_write(r, items, out);
    coat_answer_free(answer);
    if (rv != COAT_TOO_LARGE || r->type != HASH || before.count == 1)
        return rv;
    *r = before;
    r->count /= 2;
    return read_some(r, out);
}

static enum coat_status read_all(struct reading *r, FILE *out)
{
    enum coat_status rv;

    do
        rv = read_some(r, out);
    while (!rv && r->more && !(out && ferror(out)));
    return rv;
}

/* Reads a document, or the chunk of a filter after `iterator`. Frees and
 * replaces `*out`. Returns COAT_WRONG_TYPE if the key is gone or replaced. */
static enum coat_status ask_part(const struct reading *r, int64_t iterator,
                                 struct coat_answer **out)
{
    char text[PLACE_BYTES];
    const int size = snprintf(text, sizeof text, "%" PRId64, iterator);
    const struct coat_bytes w[] = {word(types[r->type].reads),
                                   {r->d->key.data, r->d->key.size},
                                   {text, (size_t)size}};
    enum coat_status rv;

    coat_answer_free(*out);
    *out = NULL;
    rv = r->d->run(r->d->arg, w, r->type == JSON ? 2 : 3, out);
    if (!rv &&
        (r->type == JSON ? (*out)->kind != COAT_ANSWER_BYTES : (*out)->n != 2))
        return COAT_WRONG_TYPE;
    return rv;
}

static enum coat_status read_document(struct reading *r, FILE *out)
{
    struct coat_answer *text = NULL;
    enum coat_status rv = ask_part(r, 0, &text);

    if (!rv)
        rows_write(r, &(struct coat_answer){.n = 1, .items = text}, out);
    coat_answer_free(text);
    return rv;
}

static struct slice chunk_of(const struct coat_answer *a)
{
    return slice_of(a->items[1].bytes.data, a->items[1].bytes.size);
}

static enum coat_status ask_header(const struct reading *r,
                                   struct coat_answer **a, struct bloom *out)
{
    enum coat_status rv = ask_part(r, 0, a);

    return !rv && bloom_decode(chunk_of(*a), out) ? COAT_BAD_MESSAGE : rv;
}

/* Returns true if adding items can have turned the filter `was` into `now`. */
static bool has_only_grown(const struct bloom *was, const struct bloom *now)
{
    bool same = was->n_layers <= now->n_layers && was->items <= now->items;

    for (uint64_t i = 0; same && i < was->n_layers; i++)
        same = was->layers[i].bits == now->layers[i].bits &&
               was->layers[i].hashes == now->layers[i].hashes;
    return same;
}

/* Gets the number that distinguishes a filter from one that replaces it. */
static enum coat_status ask_identity(const struct reading *r, int64_t *out)
{
    const struct coat_bytes w[] = {word("OBJECT"), word("SEED"),
                                   {r->d->key.data, r->d->key.size}};
    struct coat_answer *a = NULL;
    enum coat_status rv = r->d->run(r->d->arg, w, ARRAY_LEN(w), &a);

    *out = rv ? 0 : a->integer;
    coat_answer_free(a);
    return rv;
}

/* Bits are never cleared, so the layers in the header hold all items that were
 * added before it was read. Later layers are left out. */
static enum coat_status read_filter(struct reading *r, FILE *out)
{
    struct coat_answer *a = NULL;
    struct bloom first, last;
    int64_t before = 0, after;
    enum coat_status rv = r->d->may_change ? ask_identity(r, &before) : COAT_OK;
    json_t *elements = json_array();
    uint64_t bytes = 0, offset;

    if (!rv)
        rv = ask_header(r, &a, &first);
    for (bool more = !rv; more;) {
        if (bytes >= COLLECTION_ROW_BYTES) {
            row_print(r, "elements_base64", elements, true, out);
            elements = json_array();
            bytes = 0;
        }
        snprintf(r->place, sizeof r->place, "%" PRId64, a->items[0].integer);
        if (!sink_page(r->d, a, false)) {
            json_array_append_new(
                elements, json_pack("[oo]", json_base64(slice_str(r->place)),
                                    json_base64(chunk_of(a))));
            bytes += chunk_of(a).size;
        }
        rv = ask_part(r, a->items[0].integer, &a);
        more = !rv && a->items[0].integer &&
               bloom_chunk_offset(&first, a->items[0].integer,
                                  chunk_of(a).size, &offset);
    }
    if (!rv && r->d->may_change && !(rv = ask_header(r, &a, &last)) &&
        !(rv = ask_identity(r, &after)) &&
        (before != after || !has_only_grown(&first, &last)))
        rv = COAT_WRONG_TYPE;
    if (!rv && !r->d->sink)
        row_print(r, "elements_base64", elements, false, out);
    else
        json_decref(elements);
    coat_answer_free(a);
    return rv;
}

static void append_part(void *elements, uint64_t offset, struct slice bytes)
{
    char number[PLACE_BYTES];

    snprintf(number, sizeof number, "%" PRIu64, offset);
    json_array_append_new(elements,
                          json_pack("[oo]", json_base64(slice_str(number)),
                                    json_base64(bytes)));
}

/* Writes a row for each range that it reads. */
static enum coat_status read_bitmap(struct reading *r, FILE *out)
{
    uint64_t length, at = 0;
    enum coat_status rv = bitmap_rows_length(r->d, &length);

    while (!rv && at < length && !ferror(out)) {
        json_t *elements = json_array();

        if (!r->from)
            append_part(elements, length, slice_str(""));
        rv = bitmap_rows_next(r->d, length, &at, append_part, elements);
        r->parts += 2;
        if (!rv)
            row_print(r, "elements_base64", elements, at < length, out);
        else
            json_decref(elements);
    }
    return rv;
}

/* Passes a string to the sink in ranges. */
static enum coat_status read_ranges(struct reading *r)
{
    const struct collection_dump *d = r->d;
    uint64_t size;
    enum coat_status rv = bitmap_rows_length(d, &size);

    r->parts += 2;
    for (uint64_t at = 0; !rv && at < size; at += COLLECTION_ROW_BYTES) {
        char first[PLACE_BYTES], last[PLACE_BYTES];
        struct coat_bytes w[4] = {word("GETRANGE"), {d->key.data, d->key.size}};
        struct coat_answer *a = NULL;

        snprintf(first, sizeof first, "%" PRIu64, at);
        snprintf(last, sizeof last, "%" PRIu64, at + COLLECTION_ROW_BYTES - 1);
        w[2] = word(first);
        w[3] = word(last);
        rv = d->run(d->arg, w, ARRAY_LEN(w), &a);
        if (!rv && a->kind != COAT_ANSWER_BYTES)
            rv = COAT_WRONG_TYPE;
        if (!rv)
            sink_page(d, &(struct coat_answer){.n = 1, .items = a}, false);
        r->from++;
        coat_answer_free(a);
    }
    return rv;
}

static enum coat_status read_string(struct reading *r, FILE *out)
{
    const struct collection_dump *d = r->d;
    struct coat_answer value = {.kind = COAT_ANSWER_BYTES};
    const struct coat_reply *got;
    enum coat_status rv;

    if (d->sink && !r->whole)
        return read_ranges(r);
    rv = d->look(d->arg, d->key, true, &got);
    if (rv == COAT_VALUE_TOO_LARGE || rv == COAT_TOO_LARGE) {
        r->type = BITMAP;
        return d->sink ? read_ranges(r) : read_bitmap(r, out);
    }
    if (rv)
        return rv == COAT_NOT_FOUND ? COAT_WRONG_TYPE : rv;
    r->from = r->parts = 1;
    value.bytes = got->value;
    need_size(d, got->value.size);
    if (!sink_page(d, &(struct coat_answer){.n = 1, .items = &value}, false))
        jsonl_write(out, d->keyspace, d->key,
                    slice_of(got->value.data, got->value.size), got->deadline,
                    d->persist);
    return COAT_OK;
}

static struct reading reading_of(const struct collection_dump *d, bool whole)
{
    const unsigned type =
        strcmp(d->type, "string") ? type_of(slice_str(d->type)) : BYTES;

    return (struct reading){
        .d = d, .type = type, .whole = whole,
        .count = whole && type == LIST ? WHOLE_LIST : COLLECTION_ROW_ELEMENTS,
        .place = {type == STREAM ? '-' : '0'}};
}

/* Writes the key's rows, provided that it still has the type r->type. */
static enum coat_status read_as(struct reading *r, FILE *out)
{
    if (r->type >= TYPES)
        return COAT_WRONG_VERSION;
    sink_start(r->d, r->type == BITMAP ? BYTES : r->type);
    if (r->type == BITMAP)
        return r->d->sink ? read_ranges(r) : read_bitmap(r, out);
    return (r->type == BYTES   ? read_string
            : r->type == JSON  ? read_document
            : r->type == BLOOM ? read_filter
                               : read_all)(r, out);
}

void collection_rows_ahead(const struct collection_dump *d, unsigned last)
{
    struct reading r = reading_of(d, false);
    struct coat_answer *first = NULL, *second = NULL;
    const struct coat_answer *items;

    if (r.type == JSON && !last)
        (void)ask_part(&r, 0, &first);
    if (r.type == BYTES || r.type > STREAM ||
        (last && r.type != HASH && r.type != STREAM) || ask(&r, &first) ||
        !last || !(items = parse_page(&r, first))) {
        coat_answer_free(first);
        return;
    }
    if (r.type == HASH && !hash_rows_elements(d, items, &second))
        free(second);
    else if (r.type == STREAM && !r.more && !ask_state(d, NULL, &second))
        coat_answer_free(second);
    coat_answer_free(first);
}

/* ---- without a snapshot ---- */

static ssize_t hold_back(void *rows, const char *bytes, size_t size)
{
    spool_add(rows, slice_of(bytes, size));
    return (ssize_t)size;
}

/* Reads the key into `rows`. Returns COAT_BUSY, and updates `d`, if it has
 * changed in a way that can have spoiled them. */
static enum coat_status read_checked(struct collection_dump *d, unsigned try,
                                     struct spool *rows)
{
    FILE *f = fopencookie(rows, "w",
                          (cookie_io_functions_t){.write = hold_back});
    struct reading r = reading_of(d, try > 1);
    enum coat_status rv = f ? read_as(&r, f) : COAT_NO_MEMORY;
    const bool replaced = rv == COAT_WRONG_TYPE;
    const struct coat_reply *now;
    unsigned type;

    if (f)
        fclose(f);
    if (rv ? !replaced : r.parts <= 1 && (r.from || r.type == BLOOM))
        return rv;
    if ((rv = d->look(d->arg, d->key, false, &now)))
        return rv;
    type = now->value.size ? *(const uint8_t *)now->value.data : BYTES;
    /* No change shifts the pages of these types. An empty reply can mean that
     * the key was absent, so it is believed only in the end. */
    if (!replaced && type == (r.type == BITMAP ? BYTES : r.type) &&
        (now->version == d->version ||
         (r.type != LIST && r.type != BYTES && (r.from || try == TRIES))))
        return COAT_OK;
    d->type = value_type_name(type);
    d->version = now->version;
    d->deadline = now->deadline;
    return COAT_BUSY;
}

enum coat_status collection_rows_write(const struct collection_dump *d,
                                       FILE *out)
{
    struct collection_dump now = *d;
    struct reading r = reading_of(d, false);
    enum coat_status rv = COAT_BUSY;
    int error = 0;
    struct spool rows = {.error = &error};
    char bytes[16384];

    if (!d->may_change)
        return read_as(&r, out);
    for (unsigned try = 1; try <= TRIES && rv == COAT_BUSY; try++) {
        spool_clear(&rows);
        rv = read_checked(&now, try, &rows);
    }
    for (uint64_t at = 0, n; !rv && !error && at < rows.size; at += n) {
        n = MIN_OF(rows.size - at, (uint64_t)sizeof bytes);
        spool_read(&rows, at, bytes, n);
        (void)fwrite(bytes, 1, error ? 0 : n, out);
    }
    spool_clear(&rows);
    if (rv == COAT_NOT_FOUND)
        sink_start(d, TYPES);
    return rv == COAT_NOT_FOUND ? COAT_OK : error ? COAT_IO_ERROR : rv;
}
