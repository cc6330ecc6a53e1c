/* store_ingest.c - a table becomes one of RocksDB's files, or two.
 *
 * The table is written in key order to STORE_INGEST_FILE in the store's own
 * directory, and what is large of it to STORE_LARGE_FILE (sst_writer.h); they
 * are synced, and taken in by RocksDB under its own names: a hard link, the
 * directory synced, then the one record in the manifest, synced, that makes
 * them count. A crash leaves both counted whole or not at all; RocksDB removes
 * a link that does not count when it opens, we our name. As the group record is
 * in there, a store that is opened again holds exactly the entries up to its
 * record.
 *
 * They go to the disk in pieces, with rests between them while nobody waits
 * (store_flush_rest_us): tens of MiB in one sync would keep the disk from what
 * the log syncs.
 *
 * A file that failed to be taken in is written anew: RocksDB may have stamped
 * it already. */
#include <sys/statvfs.h>
#include <unistd.h>

#include "node/store/rocks/sst_writer.h"

enum {
    LOOK_EVERY = 256, /* records, for s->closing */
    PIECE_BYTES = 256 * 1024,
    RECORD_BYTES = 64, /* of work, beside its bytes */
    /* Left free on the disk when a file is taken in: the manifest must not be
     * what meets a full disk, for then nobody knows whether the file counts. */
    HEADROOM_BYTES = 1024 * 1024,
};

static void step(const struct store *s, enum store_flush_step step)
{
    const struct store_env_options *o = &s->env->options;

    if (o->on_flush_step)
        o->on_flush_step(step, o->flush_step_arg);
}

/* Behind each piece of work. */
static void rest(struct store *s)
{
    unsigned us = store_flush_rest_us(s);

    atomic_store(&s->env->load.flushed_ms, store_now_ms());
    if (us)
        usleep(us);
}

static enum status write_files(struct store *s, const struct table_view *v,
                               struct sst_writer *f)
{
    struct table_iter it;
    struct slice value;
    unsigned n = 0;
    size_t piece = 0;

    sst_writer_begin(f, s, v);
    table_iter_init(&it, v);
    for (table_iter_first(&it); f->status == STATUS_OK && table_iter_valid(&it);
         table_iter_next(&it)) {
        struct slice key = table_iter_key(&it);
        enum table_answer answer;
        if (++n % LOOK_EVERY == 0 && atomic_load(&s->closing))
            break;
        value = (struct slice){0};
        answer = table_iter_value(&it, &value);
        key_filter_flush(s, key, answer == TABLE_DELETED);
        sst_writer_add(f, key, answer, value);
        piece += RECORD_BYTES + key.size + value.size + f->anew;
        f->anew = 0;
        if (answer == TABLE_PATCHED)
            piece += table_patched(value).size;
        for (; piece >= PIECE_BYTES; piece -= PIECE_BYTES) {
            (void)sst_writer_send(f, PIECE_BYTES);
            rest(s);
        }
        if (n == 1)
            step(s, STORE_FLUSH_WRITING);
    }
    sst_writer_complete(f);
    while (!atomic_load(&s->closing) && sst_writer_send(f, PIECE_BYTES))
        rest(s);
    return sst_writer_end(f);
}

static enum status check_headroom(const char *dir)
{
    struct statvfs v;

    if (statvfs(dir, &v) != 0)
        return STATUS_IO_ERROR;
    return (uint64_t)v.f_bavail * v.f_frsize < HEADROOM_BYTES
               ? STATUS_DISK_FULL
               : STATUS_OK;
}

/* Together or not at all: it is one record in the manifest. */
static enum status take_in(struct store *s, const struct sst_writer *f)
{
    const char *paths[FLUSH_FILES];
    char *err = NULL;
    unsigned n = 0;

    for (int i = 0; i < FLUSH_FILES; i++) {
        if (!f->file[i].path[0])
            continue;
        paths[n++] = f->file[i].path;
    }
    rocksdb_ingest_external_file(s->db, paths, n, s->env->ingest, &err);
    step(s, STORE_FLUSH_INGESTED);
    return rocks_error(store_place(s), "flush_ingest", err, NULL, 0);
}

enum status store_ingest(struct store *s, const struct table_view *v)
{
    struct sst_writer files;
    enum status status = write_files(s, v, &files);

    step(s, STORE_FLUSH_WRITTEN);
    if (status == STATUS_OK)
        status = check_headroom(s->dir);
    if (status == STATUS_OK)
        status = take_in(s, &files);
    if (status != STATUS_OK)
        sst_writer_clean(s->dir);
    return status;
}
