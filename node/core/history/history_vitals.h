/* history_vitals.h - the state of streams and the archive, for alarms, metrics
 * and status. See node/core/vitals.h. */
#ifndef NODE_CORE_HISTORY_HISTORY_VITALS_H
#define NODE_CORE_HISTORY_HISTORY_VITALS_H

#include <stdint.h>

#include "proto/alarm.h"
#include "proto/archive/notice.h"
#include "proto/limits.h"
#include "proto/map/map_role.h"

struct archive_status;
struct shard;
struct standby_status;

struct archive_vitals {
    uint64_t interval_ms;          /* 0: off, or another node leads group 0 */
    uint64_t lag_ms;               /* since `newest_ms`, or else the start */
    uint64_t oldest_ms, newest_ms; /* the restorable window; 0: none */
    uint64_t valid_cuts, void_cuts;
    char blocker[112];             /* why the lag is too high, or "" */
    uint64_t base_ms;              /* of the newest base; 0: unknown */
    /* For each condition, the host of an agent that is in it, or "". */
    char hosts[AGENT_CONDITIONS][NOTICE_HOST_BYTES];
};

struct standby_vitals {
    bool has_role; /* the node has a map */
    enum cluster_role role;

    /* The rest is known only to the meta group's leader. */
    bool has_lag;
    uint64_t time_ms, lag_ms; /* as in struct standby_diagnosis */
    enum alarm alarm;
    char detail[200];         /* "": no alarm */
};

/* Totals over any number of shards. Start from a zeroed struct. */
struct history_vitals {
    uint64_t event_bytes, image_bytes, trimmed_bytes;
    uint64_t bytes_max; /* `history-mib`; set by the shell */
    struct archive_vitals archive;
    struct standby_vitals standby;
    unsigned data_replicas, fenced_replicas; /* of groups that have slots */
    bool has_fence;
    bool startup_wait; /* set by the shell, which knows the time */

    /* The rest covers the groups that are led here. */
    unsigned gaps;      /* groups that lack unarchived images */
    uint32_t gap_group; /* one of them */
    unsigned fenced;    /* groups whose write fence has expired */
    uint32_t fenced_group;
    /* The shortest of the streams that lack changes within their retention. */
    struct shortened_stream {
        uint32_t group; /* 0: there is none */
        char keyspace[KEYSPACE_NAME_MAX + 1];
        uint64_t kept_ms, retention_ms;
    } shortened;
};

void history_vitals_add(const struct shard *s, struct history_vitals *sum);

/* Returns why clients should not take this node for a primary's, although that
 * may be the role in its map, or NULL. */
const char *history_vitals_doubt(const struct history_vitals *v);

struct archive_vitals archive_vitals_of(const struct archive_status *status);
struct standby_vitals standby_vitals_of(const struct standby_status *status);

#endif
