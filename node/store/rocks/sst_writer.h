/* sst_writer.h - writes the files of a flush: small records and large values.
 *
 * Takes the entries of a table in key order and writes them to two files;
 * large_values.h says what goes where. The second file is created only if it
 * has content. The writer also needs two things that the table does not have:
 * the rest of a value whose first bytes were patched, and whether a deleted or
 * shrunken value has a body in the files. It reads them from RocksDB's files,
 * which only compactions may change meanwhile, so flushes must run one at a
 * time. WAITS for the disk.
 *
 * Private to node/store; used by one thread. */
#ifndef NODE_STORE_ROCKS_SST_WRITER_H
#define NODE_STORE_ROCKS_SST_WRITER_H

#include "node/store/rocks/paced_file.h"
#include "node/store/store_private.h"

enum { FLUSH_FILES = 2, FLUSH_PATH_BYTES = 4200 };

struct flush_file {
    rocksdb_sstfilewriter_t *writer; /* NULL: not begun, or complete */
    struct paced_file to;
    char path[FLUSH_PATH_BYTES];
};

struct sst_writer {
    struct store *s;
    const struct table_view *view;
    struct flush_file file[FLUSH_FILES]; /* small records, bodies */
    bool bodies;        /* RocksDB's files have some */
    unsigned undecided; /* keys in a row of which memory did not know if */
    size_t anew;        /* bytes of records that were read from RocksDB's files
                           to be written again; the caller sets it back */
    struct buf key;     /* scratch: of a body */
    enum status status; /* of what failed first; nothing is written behind it */
};

/* Remove what an interrupted flush left in `dir`. */
void sst_writer_clean(const char *dir);

/* Begin with the ranges that `v` deletes. Errors are told at the end. */
void sst_writer_begin(struct sst_writer *f, struct store *s,
                      const struct table_view *v);
/* The view's next entry. */
void sst_writer_add(struct sst_writer *f, struct slice key,
                    enum table_answer answer, struct slice value);
/* There are no more. */
void sst_writer_complete(struct sst_writer *f);
/* Have the next `bytes` of each file sent to the disk. False: nothing waits for
 * that, or something failed. Writing waits for no disk, so this is what paces a
 * flush; all of a completed file has to be sent. */
bool sst_writer_send(struct sst_writer *f, size_t bytes);
/* Sync the files, unless something failed or the store is closing: CLOSED.
 * Frees all but the files and their paths: as many as have a path with bytes
 * are to be taken in, or removed. */
MUST_CHECK enum status sst_writer_end(struct sst_writer *f);

#endif
