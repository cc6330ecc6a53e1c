/* cut_log.h - the meta group's list of cuts, and the agent's progress.
 *
 * A cut is listed in two steps. BEGIN, proposed while all groups hold, fixes
 * its time and catalog. COMMIT follows once all groups have confirmed. A cut
 * that is never committed is overwritten by the next BEGIN.
 *
 *   '~Kc'                 u64 format | struct cut_log_state
 *   '~Kc' sequence:u64be  an archive_cut, which has its groups and catalog
 *                           only if either has changed
 *
 * All rows are also kept in memory. Cuts that are not archived are never
 * dropped. Instead, BEGIN fails at CUT_LOG_COUNT_MAX or CUT_LOG_BYTES_MAX. */
#ifndef NODE_MACHINE_HISTORY_CUT_LOG_H
#define NODE_MACHINE_HISTORY_CUT_LOG_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"

struct archive_cut;
struct archive_request;
struct archive_status;
struct cluster_map;
struct doing;
struct machine;
struct map_group;
struct operation;
struct result;

enum {
    CUT_LOG_COUNT_MAX = 16384,
    CUT_LOG_BYTES_MAX = 32 << 20,
    CUT_LOG_FULL = 8, /* see cut_log_fullness() */
};

/* The low byte of the `argument` of OP_CUT_LOG. Never renumber. */
enum cut_log_command {
    /* `value` is an archive_request: START, STOP, REPORT, RESIGN or
     * STANDBY. */
    CUT_LOG_REQUEST = 1,
    /* `value` is an archive_cut with sequence, number, ID and groups. NOT_MET
     * unless it is the next cut and has all groups of the map. */
    CUT_LOG_BEGIN,
    /* The same without groups. NOT_MET unless this cut was begun last. */
    CUT_LOG_COMMIT,
};

/* Returns the `argument` of BEGIN or COMMIT for a cut that was started in this
 * role epoch. They get NOT_MET in any other. */
static inline uint64_t cut_log_argument(enum cut_log_command command,
                                        uint64_t role_epoch)
{
    return role_epoch << 8 | command;
}

struct cut_log_state {
    uint64_t dropped, last; /* the cuts in (dropped, last] are listed */
    uint64_t archived;      /* 0: none */
    uint64_t started_ms;
    uint64_t agent, reported_ms;
    uint64_t oldest_ms, newest_ms;
};

/* Zero-initialized is empty. */
struct cut_log {
    struct cut_log_state state;
    /* Ascending. Besides the listed cuts, these may include the earlier one
     * that has their catalog, and one that has only begun. */
    struct cut_row *rows;
    unsigned n;
    size_t bytes;
};

void cut_log_release(struct cut_log *log);
/* Loads one row, in key order. Fails with CORRUPT or WRONG_VERSION. */
enum status cut_log_load(struct cut_log *log, struct slice key,
                         struct slice value);

/* Returns a listed cut as it is stored, or NULL. */
const struct archive_cut *cut_log_find(const struct cut_log *log,
                                       uint64_t sequence);
/* Returns true if `g` is in the last archived cut, a later one or the next. An
 * agent may then still read from it. */
bool cut_log_needs(const struct cut_log *log, const struct map_group *g);
/* Returns the share of the limits that is used, from 0 to CUT_LOG_FULL. */
unsigned cut_log_fullness(const struct cut_log *log);
/* Returns the interval that ARCHIVE_START selects if it is given none. */
uint64_t cut_log_default_interval(const struct cluster_map *map);

/* The following take the meta group's machine. */

/* Appends the groups that a cut must include, as in archive_cut.groups. */
void cut_log_groups(const struct machine *m, struct buf *out);
/* Fills in the replicated part of `out`, and clears the rest. */
void cut_log_status(const struct machine *m, uint64_t now_ms,
                    struct archive_status *out);
/* Appends the reply to ARCHIVE_CUTS, or fails as that does. */
enum status cut_log_page(const struct machine *m,
                         const struct archive_request *request,
                         struct buf *out);

/* Forgets all cuts and the agent's progress, but not its lease. The next cut
 * follows the sequence number `last`. Only for use within OP_CUT_LOG. */
void cut_log_restart(struct doing *d, uint64_t last);

/* OP_CUT_LOG; see operations.h. */
enum status cut_log_known(const struct machine *m, const struct operation *o);
void cut_log_apply(struct doing *d, const struct operation *o,
                   struct result *r);

#endif
