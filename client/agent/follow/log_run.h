/* log_run.h - downloads consecutive log files, checks them and saves them in
 * the spool.
 *
 * At the end of the log, it asks for one file at a time. Each file that it
 * finds widens the window of downloads, up to about 16 MiB. Pure. */
#ifndef CLIENT_AGENT_FOLLOW_LOG_RUN_H
#define CLIENT_AGENT_FOLLOW_LOG_RUN_H

#include "client/agent/follow/transfers.h"

enum { LOG_RUN_FILES_AHEAD = 32, LOG_RUN_PARTS_AHEAD = 4 };

struct log_run {
    /* Set by the owner; the rest starts zeroed. */
    struct transfers *transfers;
    const struct follower_spool *spool;
    bool resuming; /* prefer the spool's copies */
    unsigned level; /* the standby's feature level */
    bool keeps_rights; /* as in struct follower_options */

    /* The spool has the files after `from`, up to `to`. */
    struct standby_position from, to;
    struct buf catalog; /* the last one in them, or empty */
    uint64_t bytes;     /* inflated */
    unsigned streak;    /* files found since one was missing */

    /* Private. */
    struct transfer *files[LOG_RUN_FILES_AHEAD], *parts[LOG_RUN_PARTS_AHEAD];
    size_t file_bytes;
    struct archive_log log; /* the file after `to`; zeroed until it is saved */
    struct buf log_catalog, items;
    uint64_t part; /* its first part that is not saved */
};
void log_run_release(struct log_run *r);

/* Starts an empty run. Downloads are kept if `from` ends the previous run. */
void log_run_start(struct log_run *r, struct standby_position from);
/* Drops all downloads, so that later results reflect the archive as of now. */
void log_run_cancel(struct log_run *r);

static inline uint64_t log_run_files(const struct log_run *r)
{
    return r->to.cut.sequence - r->from.cut.sequence;
}

enum log_run_result {
    LOG_RUN_PENDING,
    LOG_RUN_ADDED,
    LOG_RUN_MISSING,
    LOG_RUN_LARGE,  /* the file has parts, so it needs a run of its own */
    LOG_RUN_FAILED, /* sets `trouble` */
};
/* Tries to add the next file, and reads ahead up to the cut `last`. A call
 * after MISSING or FAILED tries again. */
enum log_run_result log_run_extend(struct log_run *r, uint64_t last,
                                   struct follow_trouble *trouble);

#endif
