/* base_plan.h - when an archive needs a base, and which log files complete it.
 *
 * The groups' views in a base are from different moments. Images are
 * idempotent, so a replay that starts before the first view and ends after the
 * last yields an exact state. Pure. */
#ifndef CLIENT_AGENT_BASE_PLAN_H
#define CLIENT_AGENT_BASE_PLAN_H

#include "proto/archive/archive_file.h"
#include "proto/base/planted.h"

enum {
    BASE_PLAN_AGE_MIN_MS = 3600000,
    /* The cost of fetching a log file, in addition to its size. */
    BASE_PLAN_FILE_BYTES = 16 << 10,
};

/* `log_bytes` is the size of the `log_files` since the newest base. Files
 * without changes do not count. */
static inline bool base_plan_is_due(const struct archive_base *newest,
                                    uint64_t now_ms, uint64_t every_ms,
                                    uint64_t log_files, uint64_t log_bytes)
{
    uint64_t age_ms = now_ms - MIN_OF(now_ms, newest->exact_ms);

    return age_ms >= every_ms ||
           (age_ms >= BASE_PLAN_AGE_MIN_MS &&
            log_bytes + log_files * BASE_PLAN_FILE_BYTES > newest->bytes);
}

/* Call before the first view is pinned. `shipped` must have a log file, which
 * proves that all groups have sealed it. */
static inline struct archive_base base_plan_begin(struct archive_point shipped)
{
    return (struct archive_base){
        .first = shipped.sequence + (PLANTED(REPLAY_STARTS_LATE) ? 2 : 1),
        .previous_id = shipped.id};
}

/* Returns the first restorable cut. `status` must have been requested after the
 * last view was pinned. The next cut may have been under way then. */
static inline uint64_t base_plan_exact(const struct archive_status *status)
{
    return status->last + 2;
}

#endif
