/* sst_writer.c - see sst_writer.h. */
#include "node/store/rocks/sst_writer.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "node/store/rocks/large_values.h"

enum { SMALL, LARGE };

/* After this many consecutive lookups that a Bloom filter should have ruled
 * out, assume that it is not cached: it has only 1% false positives. */
enum { NO_FILTER = 3 };

static const char *const names[FLUSH_FILES] = {STORE_INGEST_FILE,
                                               STORE_LARGE_FILE};

void sst_writer_clean(const char *dir)
{
    char path[FLUSH_PATH_BYTES];

    for (int i = 0; i < FLUSH_FILES; i++) {
        snprintf(path, sizeof path, "%s/%s", dir, names[i]);
        unlink(path); /* the file normally does not exist */
    }
}

/* ---- writing ---- */

static void note(struct sst_writer *f, char *err)
{
    if (err)
        f->status =
            rocks_error(store_place(f->s), "flush_write", err, NULL, 0);
}

/* Records errno as if RocksDB had reported it. */
static void note_errno(struct sst_writer *f)
{
    const char *text = strerrordesc_np(errno);

    note(f, xstrdup(text ? text : "unknown error"));
}

static void begin(struct sst_writer *f, int which)
{
    struct flush_file *x = &f->file[which];
    char *err = NULL;

    snprintf(x->path, sizeof x->path, "%s/%s", f->s->dir, names[which]);
    x->writer =
        rocksdb_sstfilewriter_create(f->s->env->files, f->s->env->base);
    if (!paced_file_open(&x->to, x->path)) {
        note_errno(f);
        return;
    }
    rocksdb_sstfilewriter_open(x->writer, x->to.memory ? x->to.name : x->path,
                               &err);
    note(f, err);
}

static void put(struct sst_writer *f, int which, struct slice key,
                struct slice value)
{
    char *err = NULL;

    if (f->status != STATUS_OK)
        return;
    rocksdb_sstfilewriter_put(f->file[which].writer, (const char *)key.data,
                              key.size, (const char *)value.data, value.size,
                              &err);
    note(f, err);
}

static void delete(struct sst_writer *f, int which, struct slice key)
{
    char *err = NULL;

    if (f->status != STATUS_OK)
        return;
    rocksdb_sstfilewriter_delete(f->file[which].writer, (const char *)key.data,
                                 key.size, &err);
    note(f, err);
}

static void delete_range(struct sst_writer *f, int which, struct slice from,
                         struct slice to)
{
    char *err = NULL;

    if (f->status != STATUS_OK)
        return;
    rocksdb_sstfilewriter_delete_range(
        f->file[which].writer, (const char *)from.data, from.size,
        (const char *)to.data, to.size, &err);
    note(f, err);
}

/* ---- bodies: large values, stored out of line ---- */

/* History has no bodies. Its frequent trims must not add a second file to
 * every flush. */
static bool deletes_bodies(const struct sst_writer *f, unsigned range,
                           struct slice *from, struct slice *to)
{
    return f->bodies && table_view_range(f->view, range, from, to) &&
           (!from->size || from->data[0] < LAYOUT_HISTORY);
}

static void begin_large(struct sst_writer *f)
{
    struct slice from, to;
    struct buf end = {0};

    if (f->file[LARGE].writer)
        return;
    begin(f, LARGE);
    for (unsigned i = 0; deletes_bodies(f, i, &from, &to); i++) {
        large_values_key(&f->key, from);
        large_values_key(&end, to);
        delete_range(f, LARGE, buf_slice(&f->key), buf_slice(&end));
    }
    buf_release(&end);
}

/* Returns true if RocksDB's files may contain separately stored large values.
 * Reads only indexes. */
static bool have_bodies(struct store *s)
{
    static const uint8_t first[1] = {LARGE_VALUES_KIND};
    struct slice end = large_values_end();
    const char *from = (const char *)first, *to = (const char *)end.data;
    size_t size = sizeof first;
    uint64_t bytes = 0;
    char *err = NULL;

    rocksdb_approximate_sizes(s->db, 1, &from, &size, &to, &end.size, &bytes,
                              &err);
    /* On an error, assume that some exist, which only costs time. */
    return rocks_error(store_place(s), "flush_sizes", err, NULL, 0) !=
               STATUS_OK ||
           bytes > 0;
}

static rocksdb_pinnableslice_t *read_file(struct store *s, struct slice key,
                                          enum store_tier tier,
                                          enum status *status)
{
    char *err = NULL;
    rocksdb_pinnableslice_t *pin =
        rocksdb_get_pinned(s->db, store_read_options(s, NULL, tier),
                           (const char *)key.data, key.size, &err);

    *status = rocks_error(store_place(s), "flush_read", err, NULL, 0);
    if (*status == STATUS_OK && !pin)
        *status = STATUS_NOT_FOUND;
    if (pin && !store_pin_tells(pin, tier)) {
        rocksdb_pinnableslice_destroy(pin);
        pin = NULL;
        *status = STATUS_INCOMPLETE;
    }
    return pin;
}

static struct slice pinned(const rocksdb_pinnableslice_t *pin)
{
    size_t size;
    const char *data = rocksdb_pinnableslice_value(pin, &size);

    return slice_of(data, size);
}

static bool may_exist(struct store *s, struct slice key, enum store_tier tier,
                      enum status *status)
{
    rocksdb_pinnableslice_t *pin = read_file(s, key, tier, status);

    if (pin)
        rocksdb_pinnableslice_destroy(pin);
    return *status != STATUS_NOT_FOUND;
}

/* Returns true if the key has a separately stored large value (a body) in
 * RocksDB's files. Filters usually rule that out. Otherwise it reads the head
 * under the key itself, which exists if and only if the body does, to avoid
 * reading a large block. */
static bool has_body(struct sst_writer *f, struct slice key)
{
    struct slice begin;
    size_t size;
    enum status status;
    rocksdb_pinnableslice_t *pin;
    bool head;

    large_values_key(&f->key, key);
    head = may_exist(f->s, buf_slice(&f->key), STORE_CACHE_ONLY, &status);
    if (status != STATUS_INCOMPLETE) {
        f->undecided = 0;
        return head;
    }
    pin = read_file(f->s, key, STORE_ANY, &status);
    if (!pin && status != STATUS_NOT_FOUND)
        return true; /* read error; a needless delete is harmless */
    head = pin && large_values_head_parse(key, pinned(pin), &size, &begin);
    if (pin)
        rocksdb_pinnableslice_destroy(pin);
    if (!head && ++f->undecided == NO_FILTER) {
        /* The Bloom filter seems uncached. Load it for the following keys. */
        f->undecided = 0;
        (void)may_exist(f->s, buf_slice(&f->key), STORE_ANY, &status);
    }
    return head;
}

/* Deletes the key's separately stored large value, if it has one. */
static void delete_body(struct sst_writer *f, struct slice key)
{
    if (!f->bodies || key.data[0] != LAYOUT_DATA || !has_body(f, key))
        return;
    begin_large(f);
    large_values_key(&f->key, key);
    delete(f, LARGE, buf_slice(&f->key));
}

/* ---- entries ---- */

static void put_head(struct sst_writer *f, struct slice key, size_t size,
                     struct slice first, struct slice patch)
{
    uint8_t begin[LARGE_VALUES_BEGIN_BYTES], head[LARGE_VALUES_HEAD_BYTES];

    memcpy(begin, first.data, sizeof begin);
    if (patch.size)
        memcpy(begin, patch.data, patch.size);
    large_values_head_write(head, size, slice_of(begin, sizeof begin));
    put(f, SMALL, key, slice_of(head, sizeof head));
}

/* Writes a whole record. A non-empty `patch` replaces its first bytes. */
static void put_record(struct sst_writer *f, struct slice key,
                       struct slice record, struct slice patch)
{
    if (large_values_is_large(key, record)) {
        put_head(f, key, record.size, record, patch);
        begin_large(f);
        large_values_key(&f->key, key);
        put(f, LARGE, buf_slice(&f->key), record);
        return;
    }
    if (patch.size) {
        struct buf whole = {0};
        buf_append(&whole, record.data, record.size);
        memcpy(whole.data, patch.data, patch.size);
        put(f, SMALL, key, buf_slice(&whole));
        buf_release(&whole);
    } else {
        put(f, SMALL, key, record);
    }
    delete_body(f, key);
}

static void put_patched(struct sst_writer *f, struct slice key,
                        struct slice patch)
{
    struct slice rest = table_patched(patch), begin;
    rocksdb_pinnableslice_t *pin;
    size_t size;

    if (rest.size) {
        put_record(f, key, rest, patch);
        return;
    }
    pin = read_file(f->s, key, STORE_ANY, &f->status);
    if (!pin) {
        if (f->status == STATUS_NOT_FOUND)
            f->status = STATUS_CORRUPT;
        return;
    }
    if (large_values_head_parse(key, pinned(pin), &size, &begin))
        put_head(f, key, size, begin, patch); /* rewrite only the head */
    else
        put_record(f, key, pinned(pin), patch);
    f->anew += pinned(pin).size;
    rocksdb_pinnableslice_destroy(pin);
}

void sst_writer_begin(struct sst_writer *f, struct store *s,
                      const struct table_view *v)
{
    struct slice from, to;

    *f = (struct sst_writer){.s = s, .view = v, .bodies = have_bodies(s)};
    begin(f, SMALL);
    for (unsigned i = 0; table_view_range(v, i, &from, &to); i++)
        delete_range(f, SMALL, from, to);
    if (deletes_bodies(f, 0, &from, &to))
        begin_large(f);
}

void sst_writer_add(struct sst_writer *f, struct slice key,
                    enum table_answer answer, struct slice value)
{
    if (f->status != STATUS_OK)
        return;
    if (answer == TABLE_PATCHED) {
        put_patched(f, key, value);
    } else if (answer == TABLE_FOUND) {
        put_record(f, key, value, (struct slice){0});
    } else {
        delete(f, SMALL, key);
        delete_body(f, key);
    }
}

void sst_writer_complete(struct sst_writer *f)
{
    if (f->s->immutable_estimate.size)
        put(f, SMALL, store_estimate_key(),
            buf_slice(&f->s->immutable_estimate));
    for (int i = 0; i < FLUSH_FILES; i++) {
        struct flush_file *x = &f->file[i];
        char *err = NULL;
        if (!x->writer)
            continue;
        if (f->status == STATUS_OK && !atomic_load(&f->s->closing))
            rocksdb_sstfilewriter_finish(x->writer, &err);
        note(f, err);
        rocksdb_sstfilewriter_destroy(x->writer);
        x->writer = NULL;
    }
}

bool sst_writer_send(struct sst_writer *f, size_t bytes)
{
    bool waits = false;

    for (int i = 0; i < FLUSH_FILES && f->status == STATUS_OK; i++) {
        struct paced_file *to = &f->file[i].to;
        bool more = false;
        if (to->file && !paced_file_send(to, bytes, &more))
            note_errno(f);
        waits |= more;
    }
    return waits && f->status == STATUS_OK;
}

enum status sst_writer_end(struct sst_writer *f)
{
    bool closing = atomic_load(&f->s->closing);

    for (int i = 0; i < FLUSH_FILES; i++) {
        struct paced_file *to = &f->file[i].to;
        if (to->file && f->status == STATUS_OK && !closing &&
            !paced_file_sync(to))
            note_errno(f);
        paced_file_close(to);
    }
    buf_release(&f->key);
    return f->status == STATUS_OK && closing ? STATUS_CLOSED : f->status;
}
