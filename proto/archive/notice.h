/* notice.h - how agents raise alarms in their cluster.
 *
 * Each agent of a primary, with or without the lease, repeats its notice in
 * ARCHIVE_STATUS requests. The meta group's leader keeps the notices in memory
 * only, so a new leader has them after NOTICE_REPEAT_MS.
 *
 *   notice  u64 agent | u64 base_ms | u32 conditions | host
 *
 * Pure. */
#ifndef PROTO_ARCHIVE_NOTICE_H
#define PROTO_ARCHIVE_NOTICE_H

#include "proto/base/bytes.h"
#include "proto/base/time.h"

enum {
    NOTICE_REPEAT_MS = 3000,
    NOTICE_LIFE_MS = 30000,
    NOTICE_HOST_BYTES = 65,
};

/* Never renumber. */
enum agent_condition {
    AGENT_MISPLACED, /* its location lacks the cluster's archive */
    AGENT_CONTESTED, /* a copy of the cluster uses the archive too */
    AGENT_BASE_FAILING,
    AGENT_PRUNE_FAILING,
    AGENT_KEEP_PENDING,
    AGENT_CONDITIONS,
};

struct agent_notice {
    uint64_t agent;
    uint64_t base_ms;    /* the time of the newest base; 0: unknown */
    uint32_t conditions; /* a bit for each */
    char host[NOTICE_HOST_BYTES];
};
void notice_encode(const struct agent_notice *n, struct buf *out);

/* Starts zeroed. */
struct notice_board {
    uint64_t base_ms;
    /* The latest agent to report each condition. */
    struct notice_entry {
        uint64_t agent;
        instant expires;
        char host[NOTICE_HOST_BYTES];
    } entries[AGENT_CONDITIONS];
};
/* Takes an encoded notice, or returns false if it is too short. Ignores unknown
 * conditions and further bytes. */
bool notice_board_post(struct notice_board *b, struct slice bytes, instant now);
/* Returns the printable host name of an agent in this condition, or "". */
const char *notice_board_host(const struct notice_board *b,
                              enum agent_condition condition, instant now);

#endif
