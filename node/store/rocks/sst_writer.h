/* sst_writer.h - writes the files of a flush: small records and large values.
 *
 * Takes the entries of a table in key order and writes them to two files;
 * large_values.h says what goes where. The second file is created only if it
 * has content. The writer also needs two things that the table does not have:
 * the rest of a value whose first bytes were patched, and whether a deleted or
 * shrunken value has a body in the files. It reads them from RocksDB's files,
 * which only compactions may change meanwhile, so flushes must run one at a
 * time. Blocks on the disk.
 *
 * Private to node/store; used by one thread. */
#ifndef NODE_STORE_ROCKS_SST_WRITER_H
#define NODE_STORE_ROCKS_SST_WRITER_H

#include "node/store/rocks/paced_file.h"
#include "node/store/store_private.h"

enum { FLUSH_FILES = 2, FLUSH_PATH_BYTES = 4200 };

struct flush_file {
    rocksdb_sstfilewriter_t *writer; /* NULL unless the file is being written */
    struct paced_file to;
    char path[FLUSH_PATH_BYTES];
};

struct sst_writer {
    struct store *s;
    const struct table_view *view;
    struct flush_file file[FLUSH_FILES]; /* small records, large values */
    bool bodies;        /* RocksDB's files may contain large values */
    /* Consecutive keys for which has_body() needed a read and found no large
     * value. Many suggest that a filter is not cached. */
    unsigned undecided;
    /* Bytes read back from RocksDB's files for rewriting. The caller resets
     * it. */
    size_t anew;
    struct buf key;     /* scratch space for a large value's key */
    enum status status; /* the first error; nothing is written after it */
};

/* Remove what an interrupted flush left in `dir`. */
void sst_writer_clean(const char *dir);

/* Starts the files with the range deletions of `v`. Errors are reported by
 * sst_writer_end(). */
void sst_writer_begin(struct sst_writer *f, struct store *s,
                      const struct table_view *v);
/* Adds the view's next entry, in key order. */
void sst_writer_add(struct sst_writer *f, struct slice key,
                    enum table_answer answer, struct slice value);
/* Finishes the files after the last entry. */
void sst_writer_complete(struct sst_writer *f);
/* Sends the next `bytes` of each file to the disk. Returns false if nothing is
 * left to send, or after an error. Adding entries only writes to memory, so
 * this call paces a flush. A completed file must be sent entirely. */
bool sst_writer_send(struct sst_writer *f, size_t bytes);
/* Syncs the files, unless an error occurred or the store is closing (CLOSED).
 * Frees everything but the files. The caller must ingest or remove each file
 * whose `path` is not empty. */
enum status sst_writer_end(struct sst_writer *f);

#endif
