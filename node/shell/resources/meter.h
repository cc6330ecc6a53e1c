/* meter.h - an event loop's counters for metrics and alarms.
 *
 * Each loop has its own meter, which no other thread touches; vitals.h sums
 * them by visiting each loop. Timing a request needs no extra clock read,
 * because it uses the loop's last reading (node_last_us()). */
#ifndef NODE_SHELL_RESOURCES_METER_H
#define NODE_SHELL_RESOURCES_METER_H

#include "node/shell/frontend.h"
#include "proto/base/latency_buckets.h"
#include "proto/codec/report.h"
#include "rpc/conn.h"

enum { METER_STATUSES = 64 };

enum meter_kind {
    METER_READ,
    METER_WRITE,
    METER_SCAN,
    METER_KINDS,
    METER_OTHER = METER_KINDS, /* such as PING; counted, but not timed */
};

/* How a client's request ended. */
enum meter_outcome {
    METER_OK,
    METER_REJECTED, /* an error that the request or its user caused */
    METER_FAILED,   /* the cluster could not serve it */
    METER_OUTCOMES,
    METER_REDIRECTED = METER_OUTCOMES, /* another node will count it */
};

#define METER_UNTIMED UINT32_MAX

/* A request has failed if its client disconnects after waiting this long. */
enum { METER_ABANDONED_US = 100000 };

enum meter_login { METER_LET_IN, METER_WRONG, METER_BUSY, METER_LOGINS };

struct meter_frontend {
    uint64_t requests[OP_NEXT]; /* by operation */
    uint64_t forwarded;         /* requests that another node answered */
    uint64_t slow;              /* requests added to the slow log */
    struct conn_traffic traffic;
    uint64_t outcomes[METER_OTHER + 1][METER_OUTCOMES]; /* meter_client() */
};

/* Initialize to zero. */
struct meter {
    uint64_t in_flight;
    struct meter_frontend frontends[FRONTENDS_MAX];
    uint64_t errors[METER_STATUSES]; /* by status */
    uint64_t logins[METER_LOGINS];
    uint64_t denied; /* requests refused for lack of a login or a right */
    uint64_t limit_delayed, limit_refused; /* requests, by users' limits */
    uint64_t limit_delay_us;
    uint64_t notifications_missing; /* gaps in keyspace notifications */
    uint64_t scripts_on_loop, scripts_on_threads; /* completed script runs */
    uint64_t script_fallbacks; /* script batches moved from loop to thread */
    struct latency_buckets requests[METER_KINDS]; /* of each attempt */
    struct latency_buckets clients[METER_KINDS];  /* meter_client() */
    struct latency_buckets apply; /* durations of store writes */
    struct latency_buckets sync;  /* durations of log syncs; main loop only */
};

/* Returns true if `status` counts as a failure. A missing key and an unmet
 * condition are normal results. */
static inline bool meter_is_error(enum status status)
{
    return report_is_error(status);
}

static inline enum meter_outcome meter_outcome_of(enum status status)
{
    if (!meter_is_error(status))
        return METER_OK;
    return status_retry(status) != RETRY_NO || status == STATUS_CORRUPT
               ? METER_FAILED
               : METER_REJECTED;
}

static inline enum meter_kind meter_kind_of(enum op op)
{
    if (op == OP_GET || op == OP_LOOK)
        return METER_READ;
    if (op == OP_SCAN)
        return METER_SCAN;
    return operation_is(op, KIND_READ | KIND_META) ? METER_OTHER : METER_WRITE;
}

/* Counts a client's request once it has ended, however many operations and
 * attempts it took. `us` is its whole latency, or METER_UNTIMED. */
static inline void meter_client(struct meter *m, unsigned frontend,
                                enum meter_kind kind,
                                enum meter_outcome outcome, uint32_t us)
{
    m->frontends[frontend].outcomes[kind][outcome]++;
    if (kind != METER_OTHER && us != METER_UNTIMED)
        latency_buckets_add(&m->clients[kind], us);
}

/* Counts a request that a frontend passes to the shard, and stores the start
 * time `us` in its origin. */
void meter_request(struct meter *m, struct request *q, uint32_t us);
/* Counts an EFFECT_REPLY and its latency. `self` is this node's ID. */
void meter_reply(struct meter *m, const struct effect *e, uint32_t self,
                 uint32_t us);
/* Ends a read that gets no reply because its client has disconnected. */
void meter_cancelled(struct meter *m);
/* Counts a request that a frontend refused without passing it to the shard. */
void meter_refused(struct meter *m, unsigned frontend, enum op op,
                   enum status why);

void meter_merge(struct meter *to, const struct meter *from);

/* ---- slow log syncs ---- */

enum {
    METER_SLOW_SYNC_US = 100000,
    METER_SPAN_MS = 5000,
};

/* Sync counts for the last two spans of METER_SPAN_MS. Initialize to zero. */
struct recent_syncs {
    struct {
        uint64_t number; /* time divided by METER_SPAN_MS */
        unsigned all, slow;
    } spans[2];
};

void meter_synced(struct recent_syncs *r, instant now, uint64_t us);
/* Counts all syncs and the slow syncs in the current and the previous span. */
void meter_recent(const struct recent_syncs *r, instant now, unsigned *all,
                  unsigned *slow);

#endif
