/* archive_index.h - the timelines and bases of an archive, and the cut for a
 * time. See proto/archive/archive_file.h.
 *
 * The index reads a few listings and headers, however long the log is. It does
 * not verify the log (archive_reader.h). Blocking. */
#ifndef CLIENT_CLI_ARCHIVE_ARCHIVE_INDEX_H
#define CLIENT_CLI_ARCHIVE_ARCHIVE_INDEX_H

#include "client/cli/storage/storage.h"
#include "proto/archive/archive_file.h"

enum archive_read {
    ARCHIVE_READ_OK,
    ARCHIVE_READ_MISSING,
    ARCHIVE_READ_DAMAGED, /* or written by a newer release */
    ARCHIVE_READ_FAILED,  /* the storage failed; the file may be intact */
};

struct indexed_base {
    struct archive_name name, record_name;
    struct archive_base record;
};

struct indexed_timeline {
    struct archive_name name;
    struct indexed_base *bases; /* those with a valid record, oldest first */
    unsigned n_bases;
    /* The rest is 0 without a base. */
    uint64_t last;    /* the log must be complete up to this cut */
    uint64_t highest; /* the last log file; uploads may leave gaps before it */
    /* The restorable window, if no file is damaged. */
    uint64_t oldest_ms, newest_ms;
};

struct archive_index {
    struct storage *storage;
    bool is_archive; /* the location has a label or a timeline */
    struct indexed_timeline *timelines; /* oldest first */
    unsigned n_timelines;
    /* Unreadable base records, heads and last log files. */
    struct storage_error *damage;
    unsigned n_damage;
    struct storage_error error; /* why the last call failed; names the file */
};

/* Borrows `storage` until the release, which is needed even after a failure.
 * Fails only if the storage does. */
MUST_CHECK bool archive_index_load(struct archive_index *x,
                                   struct storage *storage);
void archive_index_release(struct archive_index *x);

/* Returns true if `text` is the timeline's name or its generation number. */
bool archive_timeline_matches(const struct indexed_timeline *t,
                              const char *text);

/* Reads the header of a log file. */
MUST_CHECK enum archive_read
archive_index_header(struct archive_index *x, const struct indexed_timeline *t,
                     uint64_t sequence, struct archive_log *out);

/* Reads the record of a base. `catalog` may be NULL. */
MUST_CHECK enum archive_read archive_index_base(struct archive_index *x,
                                                const char *name,
                                                struct archive_base *out,
                                                struct buf *catalog);

/* Finds the last cut at or before `ms`, which must not precede the window. If
 * an unreadable file leaves that open, finds that file's cut. Fails only if the
 * storage does. */
MUST_CHECK bool archive_index_find(struct archive_index *x,
                                   const struct indexed_timeline *t,
                                   uint64_t ms, uint64_t *sequence);

/* Combines the results of fetching and decoding the file `name`. Sets x->error,
 * except after STORAGE_FAILED. NOT_MET means that it is the wrong file. */
enum archive_read archive_index_result(struct archive_index *x,
                                       const char *name,
                                       enum storage_result fetched,
                                       enum status decoded);

#endif
