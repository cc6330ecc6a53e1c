/* json_value.c - see json_value.h. */
#include "node/machine/types/json/json_value.h"

#include <xxhash.h>

#include "node/machine/collection/collection.h"
#include "proto/op/operation_table.h"

enum { CHUNK_MIN = JSON_CHUNK_MIN, CHUNK_MAX = JSON_CHUNK_MAX };
enum { NOTE_BYTES = 12 };

bool json_value_open(struct call *c, struct slice key, struct json_value *out)
{
    struct held h;

    if (call_read_record(c, key, 0, &h) && h.type != LAYOUT_TYPE_JSON)
        call_wrong_type(c);
    *out = (struct json_value){key, h.present, h.deadline};
    return !call_over(c);
}

struct joining {
    struct json_value *v;
    uint8_t *room; /* NULL if there is only one chunk, which is borrowed */
    size_t size;
};

static bool join(void *arg, const struct element *e)
{
    struct joining *j = arg;
    struct json_value *v = j->v;

    if (e->value.size > j->size - v->text.size)
        return false;
    if (j->room && e->value.size)
        memcpy(j->room + v->text.size, e->value.data, e->value.size);
    v->text = slice_of(j->room ? j->room : e->value.data,
                       v->text.size + e->value.size);
    v->starts[++v->chunks] = (uint32_t)v->text.size;
    return true;
}

bool json_value_load(struct call *c, struct json_value *v,
                     struct doc_budget *budget)
{
    struct collection *k = collection_open(c, v->key, LAYOUT_TYPE_JSON);
    struct joining j = {.v = v};
    struct reader note;
    uint64_t n;

    if (!k)
        return false;
    if (collection_note(k).size == JSON_INDEX_NOTE_BYTES) {
        v->index = (struct json_index){c, budget, k};
        /* If another key is missing, fetch this one at the same time. */
        if (c->stop == STATUS_INCOMPLETE)
            json_index_prefetch(&v->index);
        return json_index_open(&v->index);
    }
    note = reader_of(collection_note(k));
    j.size = reader_u32(&note);
    n = collection_count(k);
    if (!j.size || j.size > DOC_BYTES_MAX || n > j.size / CHUNK_MIN + 1) {
        call_stop(c, STATUS_CORRUPT);
        return false;
    }
    v->starts = call_alloc(c, (n + 1) * sizeof *v->starts);
    j.room = n > 1 ? call_alloc(c, j.size) : NULL;
    if (!v->starts || (n > 1 && !j.room))
        return false;
    v->starts[0] = 0;
    collection_walk(k, 0, n, false, join, &j);
    if (!call_over(c) &&
        (v->chunks != n || v->text.size != j.size ||
         XXH3_64bits(v->text.data, j.size) != reader_u64(&note)))
        call_stop(c, STATUS_CORRUPT);
    return !call_over(c);
}

bool json_value_read(struct call *c, struct json_value *v)
{
    struct doc_budget unlimited = json_value_budget(SIZE_MAX);

    if (json_value_load(c, v, &unlimited) && v->index.k)
        v->text = json_index_read(&v->index, 0, v->index.size);
    v->index = (struct json_index){0};
    return !call_over(c);
}

/* Replaces `old` chunks from position `first` with equal parts of `text`. */
static void put_chunks(struct collection *k, uint32_t first, uint32_t old,
                       struct slice text)
{
    size_t n = (text.size + CHUNK_MAX - 1) / CHUNK_MAX;

    if (old > n)
        collection_cut(k, first + n, old - n);
    for (size_t i = 0; i < n; i++) {
        size_t start = text.size * i / n, end = text.size * (i + 1) / n;
        struct slice chunk = slice_of(text.data + start, end - start);

        if (i < old)
            collection_replace(k, first + i, chunk);
        else
            collection_insert(k, first + i, chunk);
    }
}

static struct slice chunk_at(const struct json_value *v, uint32_t i)
{
    return slice_of(v->text.data + v->starts[i],
                    v->starts[i + 1] - v->starts[i]);
}

static void put_changes(struct collection *k, const struct json_value *v,
                        struct slice text)
{
    uint32_t first = 0, end = v->chunks;
    size_t size = text.size; /* of what replaces the chunks [first, end) */

    for (; first < end; first++) {
        struct slice old = chunk_at(v, first);

        if (old.size > size ||
            !slice_equal(old, slice_of(text.data + v->starts[first], old.size)))
            break;
        size -= old.size;
    }
    for (; first < end; end--) {
        const uint8_t *rest = text.data + v->starts[first] + size;
        struct slice old = chunk_at(v, end - 1);

        if (old.size > size ||
            !slice_equal(old, slice_of(rest - old.size, old.size)))
            break;
        size -= old.size;
    }
    if (size && size < CHUNK_MIN)
        size += chunk_at(v, first ? --first : end++).size;
    put_chunks(k, first, end - first,
               slice_of(text.data + v->starts[first], size));
}

static void on_work(size_t bytes)
{
    pause_point(1 + bytes / 16);
}

struct doc_budget json_value_budget(size_t granted)
{
    return (struct doc_budget){granted, on_work};
}

bool json_value_fits(struct call *c, size_t size)
{
    if (size > DOC_BYTES_MAX)
        call_error(c, "ERR a JSON document has at most 16 MiB");
    return size <= DOC_BYTES_MAX;
}

void json_value_write(struct call *c, const struct json_value *v,
                      struct slice text, enum key_event event)
{
    /* A removal must succeed over quota, so it adds no index. */
    bool indexed = text.size >= MAX_OF(v->text.size, (size_t)CHUNK_MIN) &&
                   call_may_page(c, SINCE_9);
    bool in_place = !indexed && v->chunks && v->text.size >= CHUNK_MIN &&
                    text.size >= CHUNK_MIN;
    uint8_t note[NOTE_BYTES];
    struct collection *k;

    if (!json_value_fits(c, text.size) || call_over(c))
        return;
    k = in_place ? collection_open(c, v->key, LAYOUT_TYPE_JSON)
                 : collection_create(c, v->key, LAYOUT_TYPE_JSON);
    if (!k)
        return;
    if (indexed) {
        json_index_build(c, k, text);
    } else {
        if (in_place)
            put_changes(k, v, text);
        else
            put_chunks(k, 0, 0, text);
        put_u32(note, (uint32_t)text.size);
        put_u64(note + 4, XXH3_64bits(text.data, text.size));
        collection_set_note(k, slice_of(note, sizeof note));
    }
    collection_set_deadline(k, v->deadline);
    collection_end(k, event);
}

void json_value_edit(struct call *c, struct json_value *v,
                     const struct json_edit *edits, size_t n,
                     enum key_event event)
{
    size_t size = v->index.size;
    struct buf text = {0};

    for (size_t i = 0; i < n; i++)
        size += edits[i].with.size - edits[i].size;
    if (call_over(c) || !json_value_fits(c, size))
        return;
    if (size >= CHUNK_MIN) {
        json_index_edit(&v->index, edits, n);
        collection_end(v->index.k, event);
        return;
    }
    json_index_render(&v->index, 0, v->index.size, edits, n, &text);
    json_value_write(c, v, buf_slice(&text), event);
    buf_release(&text);
}

/* ---- outside a command ---- */

static enum status stored_record(struct call *c, struct slice key UNUSED,
                                 uint32_t want UNUSED, struct held *out)
{
    const struct json_stored *d = c->on;
    struct layout_value v;

    if (layout_value_parse(d->record, &v) != STATUS_OK)
        return STATUS_CORRUPT;
    *out = (struct held){.present = true, .type = v.type, .flags = v.flags,
                         .size = (uint32_t)v.bytes.size, .body = v.bytes};
    return STATUS_OK;
}

static enum status stored_page(struct call *c, uint64_t tree, uint32_t page,
                               struct slice *out)
{
    const struct json_stored *d = c->on;
    enum status st = d->read_page(d->arg, tree, page, out);

    if (st == STATUS_OK)
        *out = call_keep(c, *out); /* the source lends one page at a time */
    return st == STATUS_NOT_FOUND ? STATUS_CORRUPT : st;
}

enum status json_value_text(struct json_stored *d, size_t most,
                            struct blob **text)
{
    static const struct call_host host = {.read = stored_record,
                                          .page = stored_page};
    _Alignas(16) uint8_t first[4096];
    struct buf no_reply = {0};
    struct call c = {.host = &host, .on = d, .kind = call_kind(CALL_JSON_GET),
                     .out = &no_reply};
    struct json_value v = {.key = slice_str("document"), .exists = true};
    struct collection *k;
    struct reader note;

    arena_init(&c.memory, first, sizeof first, CALL_MEMORY_MAX);
    k = collection_open(&c, v.key, LAYOUT_TYPE_JSON);
    note = reader_of(k ? collection_note(k) : slice_str(""));
    d->size = reader_u32(&note); /* both forms begin with it */
    if (!d->size)
        call_stop(&c, STATUS_CORRUPT);
    if (!call_over(&c) && d->size <= most && json_value_read(&c, &v)) {
        *text = blob_new(v.text.size);
        memcpy((*text)->data, v.text.data, v.text.size);
    }
    arena_release(&c.memory);
    buf_release(&no_reply);
    return c.stop;
}
