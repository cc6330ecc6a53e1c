/* archive_index.h - the timelines and bases of an archive, and the cut for a
 * time. See proto/archive/archive_file.h.
 *
 * The index reads a few listings and headers, however long the log is. It does
 * not verify the log (archive_reader.h). Blocking. */
#ifndef CLIENT_CLI_ARCHIVE_ARCHIVE_INDEX_H
#define CLIENT_CLI_ARCHIVE_ARCHIVE_INDEX_H

#include "client/cli/storage/storage.h"
#include "proto/archive/lineage.h"

enum archive_read {
    ARCHIVE_READ_OK,
    ARCHIVE_READ_MISSING,
    ARCHIVE_READ_DAMAGED, /* or `unreadable`, or from a newer release */
    ARCHIVE_READ_FAILED,  /* the storage failed; the file may be intact */
};

struct indexed_base {
    struct archive_name name, record_name;
    struct archive_base record;
};

struct indexed_timeline {
    struct archive_name name;
    struct archive_timeline file;          /* zeroed if it is unreadable */
    const struct indexed_timeline *parent; /* NULL if it has none, or pruned */
    /* A promotion has abandoned the cuts after this one; or UINT64_MAX. */
    uint64_t kept;
    /* Those with a valid record, oldest first. The first `n_inherited` belong
     * to its ancestors, and make it restorable from its parent cut on. */
    struct indexed_base *bases;
    unsigned n_bases, n_inherited;
    /* Its file `timeline` or a base record is `unreadable` (storage.h), or
     * from a newer release, so it may have more restore points. */
    bool unreadable;
    /* Its writer was running at these two times; 0 if unknown. */
    uint64_t began_ms, ended_ms;
    /* The rest is 0 without a base. */
    uint64_t last;    /* the log must be complete up to this cut */
    uint64_t highest; /* the last log file; uploads may leave gaps before it */
    /* The restorable window, if no file is damaged. */
    uint64_t oldest_ms, newest_ms;
};

struct archive_index {
    struct storage *storage;
    bool is_archive; /* the location has a label or a timeline */
    struct archive_label label; /* zeroed if it is unreadable */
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
/* Follows the log toward t->highest, up to the first file that may not have
 * been uploaded yet. Fails only if the storage does. */
MUST_CHECK bool archive_index_find_end(struct archive_index *x,
                                       struct indexed_timeline *t);

/* Returns true if `text` is the timeline's name or its generation number. */
bool archive_timeline_matches(const struct indexed_timeline *t,
                              const char *text);

/* Orders timelines by their primary, and then by their generation. */
bool archive_timeline_is_newer(const struct indexed_timeline *a,
                               const struct indexed_timeline *b);
/* Returns the newest timeline that can be restored, or NULL. */
const struct indexed_timeline *
archive_index_newest(const struct archive_index *x);
/* Returns true if two timelines of one generation of primaries both grew after
 * their fork, as those of a cluster and of its running copy do. */
bool archive_timelines_compete(const struct indexed_timeline *a,
                               const struct indexed_timeline *b);
/* Returns `t`, or the ancestor that has the log file of this cut. */
const struct indexed_timeline *
archive_timeline_at(const struct indexed_timeline *t, uint64_t sequence);
/* Returns the ID that a cut has in its log file. That differs from `id` only
 * for the start of a child. */
uint64_t archive_timeline_log_id(const struct indexed_timeline *t, uint64_t id);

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
 * except after STORAGE_FAILED, when that must be the error of the fetch.
 * NOT_MET means that it is the wrong file. */
enum archive_read archive_index_result(struct archive_index *x,
                                       const char *name,
                                       enum storage_result fetched,
                                       enum status decoded);

#endif
