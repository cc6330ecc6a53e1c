/* rdb_output.c - see rdb_output.h. */
#include "client/cli/dump/rdb/rdb_output.h"

#include <stdlib.h>

#include "proto/rdb/rdb_module.h"
#include "rpc/tls/secret.h"

enum { COPY_BYTES = 16384 };

/* Precedes each element of a list, set, sorted set or hash in `body`, and each
 * consumer in `consumers`. */
struct element {
    uint64_t size, deadline;
};

bool rdb_target_parse(const char *text, struct rdb_target *out)
{
    char name[8], major[3], minor[3];
    unsigned long release;
    bool valkey;
    int end = 0;

    if (sscanf(text, "%7[a-z]-%2[0-9].%2[0-9]%n%*[.0-9]%n", name, major, minor,
               &end, &end) != 3)
        return false;
    valkey = !strcmp(name, "valkey");
    release = strtoul(major, NULL, 10) * 100 + strtoul(minor, NULL, 10);
    if (valkey)
        out->version =
            release < 900 ? RDB_VERSION_REDIS_7_2 : RDB_VERSION_VALKEY_9;
    else
        out->version = release < 702   ? RDB_VERSION_REDIS_7
                       : release < 704 ? RDB_VERSION_REDIS_7_2
                                       : RDB_VERSION_REDIS_7_4;
    out->short_trailers = release >= (valkey ? 901 : 808);
    out->documents = out->filters = !valkey && release >= 800;
    for (text += end; *text; text += 1 + strcspn(text + 1, "+")) {
        if (!strncmp(text, "+json", 5) && strchr("+", text[5]))
            out->documents = true;
        else if (!valkey && !strncmp(text, "+bloom", 6) && strchr("+", text[6]))
            out->filters = true; /* valkey-bloom has another format */
        else
            return false;
    }
    return release >= 700 && (valkey || !strcmp(name, "redis"));
}

/* ---- bytes ---- */

/* Sends bytes to `to`, or to the file if that is NULL. */
static void put(struct rdb_output *o, struct spool *to, struct slice bytes)
{
    if (to) {
        spool_add(to, bytes);
    } else if (o->file && bytes.size) {
        o->crc = rdb_crc64(o->crc, bytes.data, bytes.size);
        (void)fwrite(bytes.data, bytes.size, 1, o->file);
    }
}

/* Sends and empties o->bytes. */
static void flush(struct rdb_output *o, struct spool *to)
{
    put(o, to, buf_slice(&o->bytes));
    buf_clear(&o->bytes);
}

/* Sends o->bytes, and then a range of `from`. */
static void copy(struct rdb_output *o, struct spool *to, struct spool *from,
                 uint64_t at, uint64_t size)
{
    do {
        const size_t n = MIN_OF(size, (uint64_t)COPY_BYTES);

        if (n)
            spool_read(from, at, buf_grow(&o->bytes, n), n);
        flush(o, to);
        at += n;
        size -= n;
    } while (size && !o->error);
}

/* ---- the words of a page ---- */

static struct slice text_at(struct rdb_output *o, const struct coat_answer *a,
                            size_t i)
{
    o->malformed |= i >= a->n;
    return i < a->n && a->items[i].bytes.data
               ? slice_of(a->items[i].bytes.data, a->items[i].bytes.size)
               : slice_str("");
}

/* -1 becomes UINT64_MAX. */
static uint64_t number_at(struct rdb_output *o, const struct coat_answer *a,
                          size_t i)
{
    return strtoull((const char *)text_at(o, a, i).data, NULL, 10);
}

static rdb_id id_at(struct rdb_output *o, const struct coat_answer *a, size_t i)
{
    char *end;
    const rdb_id ms = strtoull((const char *)text_at(o, a, i).data, &end, 10);

    return ms << 64 | (*end ? strtoull(end + 1, NULL, 10) : 0);
}

/* ---- lists, sets, sorted sets and hashes ---- */

/* Moves o->bytes to `to` as an element, and indexes it if it has a name. */
static void keep(struct rdb_output *o, struct spool *to, uint64_t deadline,
                 const struct slice *name, rdb_id id)
{
    const struct element e = {o->bytes.size, deadline};
    struct sorter_entry entry = {.at = to->size};
    uint8_t hash[ACCESS_DIGEST_BYTES];

    spool_add(to, slice_of(&e, sizeof e));
    flush(o, to);
    if (!name || (o->distinct && to == &o->body))
        return;
    secret_digest(*name, hash); /* a collision would lose an element */
    memcpy(entry.name, hash, sizeof entry.name);
    put_be64(entry.id, (uint64_t)(id >> 64));
    put_be64(entry.id + 8, (uint64_t)id);
    sorter_add(&o->names, &entry);
}

static void add_field(struct rdb_output *o, const struct coat_answer *field)
{
    const struct slice name = text_at(o, field, 0);
    uint64_t deadline = field->n > 2 ? number_at(o, field, 2) : 0;

    if (deadline && deadline <= o->now_ms)
        return;
    if (o->target.version != RDB_VERSION_VALKEY_9)
        deadline = MIN_OF(deadline, RDB_FIELD_DEADLINE_MAX);
    if (deadline && (!o->earliest || deadline < o->earliest))
        o->earliest = deadline;
    o->count++;
    if (!o->file)
        return;
    rdb_write_string(&o->bytes, name);
    rdb_write_string(&o->bytes, text_at(o, field, 1));
    keep(o, &o->body, deadline, &name, 0);
}

static void add_member(struct rdb_output *o, const struct coat_answer *page,
                       size_t i)
{
    const struct slice name = text_at(o, page, i);

    rdb_write_string(&o->bytes, name);
    if (o->type == RDB_ZSET) {
        double score = strtod((const char *)text_at(o, page, i + 1).data, NULL);

        if (!o->malformed && page->items[i + 1].kind == COAT_ANSWER_DOUBLE)
            score = page->items[i + 1].number;
        buf_append(&o->bytes, &score, sizeof score);
    }
    keep(o, &o->body, 0, o->type == RDB_LIST ? NULL : &name, 0);
    o->count++;
}

/* Returns the index of the first entry after `i` that has another name. */
static uint64_t next_name(struct rdb_output *o, uint64_t i)
{
    const struct sorter_entry first = sorter_get(&o->names, i);

    while (++i < o->names.count &&
           !memcmp(sorter_get(&o->names, i).name, first.name,
                   sizeof first.name)) {
    }
    return i;
}

static uint64_t count_names(struct rdb_output *o)
{
    struct sorter_entry previous = {0};
    uint64_t n = 0;

    sorter_sort(&o->names);
    for (uint64_t i = 0; i < o->names.count; i++) {
        const struct sorter_entry e = sorter_get(&o->names, i);

        n += !i || memcmp(e.name, previous.name, sizeof e.name) != 0;
        previous = e;
    }
    return n;
}

static uint8_t code_of(const struct rdb_output *o)
{
    static const uint8_t codes[RDB_TYPES] = {
        [RDB_STRING] = RDB_CODE_STRING, [RDB_LIST] = RDB_CODE_LIST,
        [RDB_SET] = RDB_CODE_SET,       [RDB_ZSET] = RDB_CODE_ZSET_BINARY,
        [RDB_HASH] = RDB_CODE_HASH,     [RDB_STREAM] = RDB_CODE_STREAM_3,
        [RDB_JSON] = RDB_CODE_MODULE,   [RDB_BLOOM] = RDB_CODE_MODULE};

    if (o->type == RDB_STREAM && o->target.version == RDB_VERSION_REDIS_7)
        return RDB_CODE_STREAM_2;
    if (!o->earliest || !rdb_target_has_field_ttls(&o->target))
        return codes[o->type];
    return o->target.version == RDB_VERSION_VALKEY_9 ? RDB_CODE_HASH_VALKEY
                                                     : RDB_CODE_HASH_EXPIRING;
}

/* A scan repeats names if the key is replaced meanwhile. Only then are the
 * elements read in the order of the index, which is slower. */
static void write_elements(struct rdb_output *o)
{
    const uint64_t n =
        o->type == RDB_LIST || o->distinct ? o->count : count_names(o);
    const uint8_t code = code_of(o);
    uint64_t at = 0;

    if (code == RDB_CODE_HASH_EXPIRING)
        buf_u64(&o->bytes, o->earliest);
    rdb_write_length(&o->bytes, n);
    for (uint64_t i = 0; i < o->count && !o->error;
         i = n < o->count ? next_name(o, i) : i + 1) {
        struct element e;

        if (n < o->count)
            at = sorter_get(&o->names, i).at;
        spool_read(&o->body, at, &e, sizeof e);
        if (code == RDB_CODE_HASH_EXPIRING)
            rdb_write_length(&o->bytes,
                             e.deadline ? e.deadline - o->earliest + 1 : 0);
        copy(o, NULL, &o->body, at + sizeof e, e.size);
        if (code == RDB_CODE_HASH_VALKEY)
            buf_u64(&o->bytes, e.deadline ? e.deadline : UINT64_MAX);
        at += sizeof e + e.size;
    }
}

/* ---- streams ---- */

static void take_nodes(struct rdb_output *o)
{
    spool_add(&o->body, buf_slice(&o->stream.body));
    buf_clear(&o->stream.body);
}

static void add_entry(struct rdb_output *o, const struct coat_answer *entry)
{
    struct rdb_item item = {.id = id_at(o, entry, 0)};

    o->malformed |= entry->n != 2;
    for (size_t i = 0; !o->malformed && i < entry->items[1].n; i++) {
        const struct slice text = text_at(o, &entry->items[1], i);

        buf_u32(&o->bytes, (uint32_t)text.size);
        buf_append(&o->bytes, text.data, text.size);
    }
    item.value = buf_slice(&o->bytes);
    rdb_writer_add(&o->stream, &item);
    buf_clear(&o->bytes);
    take_nodes(o);
}

/* `id` is 0, or that of a pending entry. An entry describes its consumer too,
 * which may have been created after the consumers were read. */
static void add_consumer(struct rdb_output *o, struct slice name, uint64_t seen,
                         uint64_t active, rdb_id id)
{
    rdb_write_string(&o->bytes, name);
    buf_u64(&o->bytes, seen);
    if (code_of(o) == RDB_CODE_STREAM_3)
        buf_u64(&o->bytes, active);
    keep(o, &o->consumers, 0, &name, id);
}

/* Appends the last group's pending entries, and its consumers with theirs. */
static void end_group(struct rdb_output *o)
{
    static const uint8_t no_id[sizeof(rdb_id)];

    if (!o->n_groups)
        return;
    rdb_write_length(&o->bytes, o->n_pending);
    copy(o, &o->groups, &o->pending, 0, o->pending.size);
    rdb_write_length(&o->bytes, count_names(o));
    for (uint64_t i = 0; i < o->names.count;) {
        const struct sorter_entry first = sorter_get(&o->names, i);
        const uint64_t end = next_name(o, i);
        struct element e;

        spool_read(&o->consumers, first.at, &e, sizeof e);
        copy(o, &o->groups, &o->consumers, first.at + sizeof e, e.size);
        i += !memcmp(first.id, no_id, sizeof no_id);
        rdb_write_length(&o->bytes, end - i);
        flush(o, &o->groups);
        for (; i < end; i++)
            spool_add(&o->groups,
                      slice_of(sorter_get(&o->names, i).id, sizeof no_id));
    }
    flush(o, &o->groups);
    spool_clear(&o->pending);
    spool_clear(&o->consumers);
    sorter_clear(&o->names);
    o->n_pending = 0;
}

/* Takes a record of XINFO EXPORT. The entries were read earlier, so the
 * counters are raised to cover them. */
static void add_state(struct rdb_output *o, const struct coat_answer *r)
{
    const struct slice kind = text_at(o, r, 0);
    struct rdb_item *s = &o->stream.stream;

    if (slice_equal(kind, slice_str("stream"))) {
        s->max_deleted = id_at(o, r, 2);
        s->id = MAX_OF(s->id, id_at(o, r, 1));
        s->id = MAX_OF(s->id, s->max_deleted);
        s->count = MAX_OF(s->count, number_at(o, r, 3));
    } else if (slice_equal(kind, slice_str("group"))) {
        const uint64_t read = number_at(o, r, 3);

        end_group(o);
        o->n_groups++;
        rdb_write_string(&o->bytes, text_at(o, r, 1));
        rdb_write_id(&o->bytes, id_at(o, r, 2));
        rdb_write_length(&o->bytes,
                         read == UINT64_MAX ? read : MIN_OF(read, s->count));
        flush(o, &o->groups);
    } else if (slice_equal(kind, slice_str("consumer"))) {
        add_consumer(o, text_at(o, r, 2), number_at(o, r, 3),
                     number_at(o, r, 4), 0);
    } else {
        const uint64_t time = number_at(o, r, 4);

        o->n_pending++;
        rdb_write_raw_id(&o->bytes, id_at(o, r, 2));
        buf_u64(&o->bytes, time);
        rdb_write_length(&o->bytes, number_at(o, r, 5));
        flush(o, &o->pending);
        add_consumer(o, text_at(o, r, 3), time, time, id_at(o, r, 2));
    }
}

static void write_stream(struct rdb_output *o)
{
    const struct rdb_writer *w = &o->stream;

    end_group(o);
    rdb_writer_end_node(&o->stream);
    take_nodes(o);
    rdb_write_length(&o->bytes, w->nodes);
    copy(o, NULL, &o->body, 0, o->body.size);
    rdb_writer_counters(w, code_of(o), &o->bytes);
    rdb_write_length(&o->bytes, o->n_groups);
    copy(o, NULL, &o->groups, 0, o->groups.size);
}

/* ---- Bloom filters ---- */

static void add_zeros(struct rdb_output *o, uint64_t end)
{
    static const uint8_t zeros[COPY_BYTES];

    while (o->body.size < end)
        spool_add(&o->body, slice_of(zeros, MIN_OF(end - o->body.size,
                                                   (uint64_t)sizeof zeros)));
}

static void add_chunk(struct rdb_output *o, const struct coat_answer *page)
{
    const struct slice chunk = text_at(o, page, 1);
    uint64_t offset = 0;

    if (!o->count++) {
        o->malformed |= bloom_decode(chunk, &o->filter) != NULL;
        return;
    }
    o->malformed = o->malformed ||
                   !bloom_chunk_offset(&o->filter, page->items[0].integer,
                                       chunk.size, &offset) ||
                   offset < o->body.size;
    add_zeros(o, offset);
    spool_add(&o->body, chunk);
}

static void write_filter(struct rdb_output *o)
{
    const struct bloom *b = &o->filter;

    add_zeros(o, bloom_offset(b, b->n_layers));
    for (uint64_t i = 0; i < b->n_layers; i++) {
        rdb_module_write_filter_fields(b, i, &o->bytes);
        copy(o, NULL, &o->body, bloom_offset(b, i), b->layers[i].bytes);
    }
    rdb_module_write_filter_fields(b, b->n_layers, &o->bytes);
}

/* ---- values ---- */

void rdb_output_start(struct rdb_output *o, enum rdb_type type)
{
    o->type = type;
    o->count = o->earliest = o->n_groups = o->n_pending = 0;
    spool_clear(&o->body);
    spool_clear(&o->groups);
    spool_clear(&o->pending);
    spool_clear(&o->consumers);
    sorter_clear(&o->names);
    rdb_writer_start(&o->stream, RDB_STREAM);
}

static void add_text(struct rdb_output *o, struct slice text)
{
    o->count++;
    if (o->type == RDB_STRING) {
        spool_add(&o->body, text);
        return;
    }
    rdb_module_write_document(text, &o->bytes);
    flush(o, &o->body);
}

void rdb_output_add(struct rdb_output *o, const struct coat_answer *page,
                    bool state)
{
    if (!o->file && o->type != RDB_HASH)
        return;
    if (o->type == RDB_BLOOM) {
        add_chunk(o, page);
        return;
    }
    for (size_t i = 0; i < page->n; i += 1 + (o->type == RDB_ZSET)) {
        if (o->type == RDB_STRING || o->type == RDB_JSON)
            add_text(o, text_at(o, page, i));
        else if (o->type == RDB_HASH)
            add_field(o, &page->items[i]);
        else if (o->type == RDB_STREAM)
            (state ? add_state : add_entry)(o, &page->items[i]);
        else
            add_member(o, page, i);
    }
}

static void write_key(struct rdb_output *o, uint8_t code, struct slice key,
                      uint64_t deadline)
{
    if (deadline) {
        buf_u8(&o->bytes, RDB_OPCODE_DEADLINE_MS);
        buf_u64(&o->bytes, deadline);
    }
    buf_u8(&o->bytes, code);
    rdb_write_string(&o->bytes, key);
    flush(o, NULL);
}

bool rdb_output_finish(struct rdb_output *o, struct slice key,
                       uint64_t deadline)
{
    if ((!o->count && o->type != RDB_STREAM) || o->malformed || o->error)
        return false;
    if (!o->file)
        return true;
    write_key(o, code_of(o), key, deadline);
    if (o->type == RDB_STRING) {
        rdb_write_length(&o->bytes, o->body.size);
        copy(o, NULL, &o->body, 0, o->body.size);
    } else if (o->type == RDB_JSON) {
        copy(o, NULL, &o->body, 1, o->body.size - 1); /* without its code */
    } else if (o->type == RDB_BLOOM) {
        write_filter(o);
    } else if (o->type == RDB_STREAM) {
        write_stream(o);
    } else {
        write_elements(o);
    }
    flush(o, NULL);
    return true;
}

void rdb_output_string(struct rdb_output *o, struct slice key,
                       uint64_t deadline, struct slice value)
{
    write_key(o, RDB_CODE_STRING, key, deadline);
    rdb_write_length(&o->bytes, value.size);
    flush(o, NULL);
    put(o, NULL, value);
}

/* ---- the file ---- */

void rdb_output_library(struct rdb_output *o, struct slice code)
{
    write_key(o, RDB_OPCODE_FUNCTION, code, 0);
}

void rdb_output_database(struct rdb_output *o, unsigned number)
{
    buf_u8(&o->bytes, RDB_OPCODE_DATABASE);
    rdb_write_length(&o->bytes, number);
    flush(o, NULL);
}

void rdb_output_open(struct rdb_output *o, FILE *file,
                     const struct rdb_target *target)
{
    char magic[24];

    *o = (struct rdb_output){.file = file, .target = *target};
    o->body.error = o->groups.error = o->pending.error = &o->error;
    o->consumers.error = o->names.error = &o->error;
    o->stream.short_trailers = target->short_trailers;
    snprintf(magic, sizeof magic, "%s%03u",
             target->version == RDB_VERSION_VALKEY_9 ? "VALKEY" : "REDIS0",
             target->version);
    put(o, NULL, slice_str(magic));
}

void rdb_output_close(struct rdb_output *o, bool complete)
{
    if (complete) {
        buf_u8(&o->bytes, RDB_OPCODE_END);
        flush(o, NULL);
        buf_u64(&o->bytes, o->crc);
        flush(o, NULL);
    }
    rdb_output_start(o, RDB_OTHER);
    rdb_writer_release(&o->stream);
    buf_release(&o->bytes);
}
