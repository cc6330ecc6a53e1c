/* location.h - what the agent reads of its archive: the owner, the end of the
 * log and the bases.
 *
 * A damaged file counts as STORAGE_MISSING. Any result but STORAGE_OK sets
 * `error`. Blocking. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_LOCATION_H
#define CLIENT_CLI_ARCHIVE_AGENT_LOCATION_H

#include "client/agent/rivals.h"
#include "client/cli/storage/storage.h"
#include "proto/archive/lineage.h"

struct location {
    struct storage *storage;
    struct storage_error error;
    struct archive_label label; /* as of the last claim */
    uint64_t keep_ms;           /* for a new archive; 0: the default */
};

/* For callers that can do without a file: counts one in cold storage, or one
 * that cannot be decrypted, as damaged. */
static inline enum storage_result location_tolerate(const struct location *l,
                                                    enum storage_result rv)
{
    return rv == STORAGE_FAILED && l->error.unreadable ? STORAGE_MISSING : rv;
}

enum { LOCATION_KEEP_DEFAULT_MS = 14 * 86400000 };

/* The contents of a marker. Some remotes cannot store an empty file. */
#define LOCATION_MARKER_TEXT "promoted\n"

enum location_claim {
    LOCATION_OURS,
    LOCATION_FOREIGN, /* another cluster's archive, or other files */
    LOCATION_FAILED,
    LOCATION_UNLABELED, /* empty, or ours without a label */
};
/* Checks that the location is the archive that `cluster` began (map_lineage()).
 * Labels it if it is empty or has lost its label. */
enum location_claim location_claim(struct location *l,
                                   const uint8_t cluster[ID_BYTES]);
/* Like location_claim(), but these change nothing. */
enum location_claim location_inspect(struct location *l,
                                     const uint8_t cluster[ID_BYTES]);
bool location_has_label(struct location *l, const uint8_t cluster[ID_BYTES]);
/* Replaces the label. The location must be ours. */
MUST_CHECK enum storage_result
location_put_label(struct location *l, const struct archive_label *label);

/* Adds the markers to `archive_lineage`, with one listing. */
MUST_CHECK enum storage_result
location_read_markers(struct location *l, struct archive_lineage *lineage);
/* Updates the timelines, and then the markers. Reads only the timelines that
 * are new, and omits those without an intact file `timeline`. */
MUST_CHECK enum storage_result
location_read_lineage(struct location *l, struct archive_lineage *lineage);
MUST_CHECK enum storage_result
location_put_marker(struct location *l, const struct archive_marker *marker);

/* The end of a primary's newest timeline. */
struct location_tail {
    uint32_t generation; /* the highest of any timeline; 0: there is none */
    struct archive_name timeline;
    struct archive_timeline file;
    struct archive_point last; /* its last log file, or else its start */
    uint64_t start;
    uint64_t complete; /* the last cut before any interrupted upload */
    bool has_base;
};
/* Searches the timelines that `own->primary` began after `own->parent`. With
 * STORAGE_MISSING, none can continue, but `generation` is set. */
MUST_CHECK enum storage_result
location_find_tail(struct location *l, const struct archive_timeline *own,
                   struct location_tail *out);
/* Fills in the rest of `out` from its `timeline` and `file`. */
MUST_CHECK enum storage_result location_read_tail(struct location *l,
                                                  struct location_tail *out);
/* Updates `end`, which has at least its name. Fails only if a listing does.
 * With STORAGE_MISSING, the storage failed to deliver a header. */
MUST_CHECK enum storage_result location_read_end(struct location *l,
                                                 struct timeline_end *end);
/* Likewise for all timelines. `own` is as for location_find_tail(). */
MUST_CHECK enum storage_result
location_survey(struct location *l, const struct archive_timeline *own,
                struct rivals *rivals);
/* Starts the child timeline `own`. Rival agents choose the same name. */
MUST_CHECK enum storage_result
location_put_child(struct location *l, const struct archive_timeline *own,
                   uint32_t generation);

/* Reads the header of a log file. */
MUST_CHECK enum storage_result location_read_cut(struct location *l,
                                                 const char *timeline,
                                                 uint64_t sequence,
                                                 struct archive_point *out);
/* Reads a timeline's file `timeline`. Zeroes `out` on failure. */
MUST_CHECK enum storage_result
location_read_timeline(struct location *l, const char *timeline,
                       struct archive_timeline *out);
/* Reads the record of a base. `catalog` may be NULL. */
MUST_CHECK enum storage_result location_read_base(struct location *l,
                                                  const char *record,
                                                  struct archive_base *out,
                                                  struct buf *catalog);
/* Reads the record of the timeline's newest base, and names its folder. */
MUST_CHECK enum storage_result
location_newest_base(struct location *l, const char *timeline,
                     struct archive_name *folder, struct archive_base *out,
                     struct buf *catalog);

/* Of the log files and parts that have changes. */
struct log_size {
    uint64_t files, bytes;
};
/* Adds the log from `first` to `last` to `*size`, unless one of its files is
 * missing. */
MUST_CHECK enum storage_result
location_measure_log(struct location *l, const char *timeline, uint64_t first,
                     uint64_t last, struct log_size *size);

#endif
