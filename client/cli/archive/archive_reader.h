/* archive_reader.h - reads and verifies consecutive log files of an archive.
 *
 * Files are fetched ahead, several at a time. Memory does not depend on the
 * length of the log or the size of a cut. Blocking. */
#ifndef CLIENT_CLI_ARCHIVE_ARCHIVE_READER_H
#define CLIENT_CLI_ARCHIVE_ARCHIVE_READER_H

#include "client/cli/archive/archive_index.h"

enum { ARCHIVE_FETCHES_MAX = 32 };

/* The downloads of the files numbered `next` to `started` - 1. */
struct archive_fetches {
    struct storage_transfer ring[ARCHIVE_FETCHES_MAX];
    uint64_t next, started;
};

struct archive_reader {
    /* The result of archive_reader_next(), valid until the next call. */
    struct archive_log log;
    uint64_t part;      /* log.parts for the last items of the cut */
    struct slice items;
    struct buf catalog; /* empty unless it changed at this cut */
    /* Why archive_reader_next() returned false; OK at the end. */
    enum archive_read result;
    bool bad_part;      /* the error is in `part`, and `log` is valid */
    uint64_t complete;  /* the last cut that was read completely */

    /* Private. */
    struct archive_index *index;
    const struct indexed_timeline *timeline;
    uint64_t last, previous_id;
    size_t file_bytes;
    struct archive_fetches files, parts;
    struct buf file_items, part_items;
};

/* Reads the cuts `first` to `last`. Each must follow the one before it, and
 * `first` the cut `previous_id`, unless that is 0. Cuts up to the start of a
 * child are read from its ancestors. */
struct archive_reader *archive_reader_new(struct archive_index *x,
                                          const struct indexed_timeline *t,
                                          uint64_t first, uint64_t last,
                                          uint64_t previous_id);
void archive_reader_free(struct archive_reader *r);

/* Reads the next part or log file. Returns false at the end, or on an error in
 * cut `complete` + 1, which sets `result` and the index's `error`. */
bool archive_reader_next(struct archive_reader *r);

#endif
