/* stats.h - what the Redis frontend records about the commands of one event
 * loop: the counters of INFO, slow log entries and the lines of MONITOR.
 *
 *   stats.c      counts and times commands; adds slow ones to the slow log
 *   lookups.c    keyspace hits and misses; the commands inside an EXEC
 *   outcomes.c   each command as its client experienced it, for the metrics
 *   arguments.c  the arguments that may be shown
 *   totals.h     the sums over all loops, for INFO and LATENCY
 *   slowlog.h    SLOWLOG and its settings
 *   monitor.c    MONITOR
 *
 * A command that asks the shard is timed by the clock readings that the loop
 * takes anyway (node_last_us()), and nothing is allocated for it unless
 * `slow-keys` is set or a client monitors.
 *
 * redis.h includes this header, because its structs embed these. */
#ifndef NODE_FRONT_REDIS_STATS_STATS_H
#define NODE_FRONT_REDIS_STATS_STATS_H

#include "proto/base/blob.h"
#include "proto/base/latency_buckets.h"
#include "proto/op/operation.h"

struct redis;
struct redis_args;
struct redis_client;
struct redis_cmd;
struct redis_command;

enum {
    REDIS_STATS_NAME_SIZE = 32,
    REDIS_STATS_SUBCOMMANDS = 128, /* upper bound on distinct subcommands */
    REDIS_STATS_ERRORS = 128,      /* further codes count only in the total */
    /* Samples kept for INFO's instantaneous rates, one per tick. */
    REDIS_STATS_SAMPLES = 16,
};

enum redis_counter {
    REDIS_COUNT_COMMANDS,
    REDIS_COUNT_ERRORS,
    REDIS_COUNT_HITS,
    REDIS_COUNT_MISSES,
    REDIS_COUNT_CUT_OFF,
    /* These are counted elsewhere, and read by totals.c. */
    REDIS_COUNT_INPUT,
    REDIS_COUNT_OUTPUT,
    REDIS_COUNT_ACCEPTED,
    REDIS_COUNT_TURNED_AWAY,
    REDIS_COUNT_EXPIRED,
    REDIS_COUNT_EXPIRED_FIELDS,
    REDIS_COUNT_EVICTED,
    REDIS_COUNTERS
};

struct redis_command_stats {
    uint64_t calls, rejected, failed;
    struct latency_buckets durations;
    char name[REDIS_STATS_NAME_SIZE];
};

/* Statistics by command: first in the order of redis_commands, then subcommands
 * in the order of their first use. */
struct redis_command_table {
    struct redis_command_stats *v;
    unsigned n;
};

struct redis_error_table {
    struct {
        char code[REDIS_STATS_NAME_SIZE];
        uint64_t count;
    } v[REDIS_STATS_ERRORS];
    unsigned n;
};

/* A sample of the counters for INFO's instantaneous rates. */
struct redis_sample {
    uint64_t ms, commands, input, output;
};

struct redis_monitors {
    struct redis_client **v; /* this loop's clients that monitor */
    unsigned n;
    /* Remaining ticks for which this loop reports its commands to MONITOR
     * clients: `near_ticks` for those on this node, `far_ticks` for those on
     * all nodes. */
    unsigned near_ticks, far_ticks;
    struct buf lines;        /* broadcast at the end of the loop iteration */
    size_t unanswered_bytes; /* size of unacknowledged broadcasts */
};

struct redis_stats {
    uint64_t counters[REDIS_COUNTERS];
    struct redis_monitors monitors;
    struct redis_command_table commands;
    const char *subcommand; /* static name of the last subcommand run */
    uint64_t at_reset[REDIS_COUNTERS];
    struct redis_sample samples[REDIS_STATS_SAMPLES];
    struct redis_error_table errors;
};

/* A client's input before the offset `until` has waited since `us`. */
struct redis_arrival {
    uint64_t until;
    uint32_t us;
};

/* The statistics state of a command in flight. */
struct redis_timing {
    struct redis_command_stats *stats; /* NULL if the command is not counted */
    struct blob *arguments;            /* kept only with `slow-keys` */
    const struct buf *out;             /* buffer that holds the reply */
    size_t reply_at;                   /* offset of the reply in `out` */
    uint32_t us;         /* start time, or elapsed time while paused */
    uint32_t n_arguments : 30;
    bool paused : 1;
    bool looked_up : 1;  /* hits and misses are already counted */
    uint32_t client_us;  /* like `us`, but from the command's arrival */
    uint8_t outcome;     /* enum meter_outcome, once it has a reply */
    bool from_client;    /* redis_outcome_end() counts it */
    bool in_keyspace;    /* the keyspace meter has counted it */
    bool blocked;        /* it has been paused at least once */
};

static inline struct slice redis_written_since(const struct buf *out, size_t at)
{
    return out->size > at ? slice_of(out->data + at, out->size - at)
                          : slice_of("", 0);
}

/* ---- stats.c ---- */

void redis_command_table_init(struct redis_command_table *t);
/* The row with this name, which is added if necessary. */
struct redis_command_stats *
redis_command_table_row(struct redis_command_table *t, const char *name);
void redis_error_table_add(struct redis_error_table *t, const char *code,
                           uint64_t count);

void redis_stats_release(struct redis_stats *s);
void redis_stats_tick(struct redis *d);

/* Runs and counts a command that replies immediately. */
void redis_stats_run(struct redis_client *c, const struct redis_command *what,
                     const struct redis_args *a, struct buf *out);
/* Records that MULTI queued a command, or rejected it with `reply`. */
void redis_stats_queued(struct redis_client *c,
                        const struct redis_command *what,
                        const struct redis_args *a, struct slice reply);
/* Counts a command that was rejected with the error `reply` instead of running.
 * `what` may be NULL. */
void redis_stats_rejected(struct redis *d, const struct redis_command *what,
                          struct slice reply);
/* Counts an EXEC that ended without sending an operation. */
void redis_stats_exec(struct redis_client *c, const struct redis_args *a,
                      bool failed);
/* Count an error with this text, such as "ERR syntax error". */
void redis_stats_error(struct redis *d, struct slice text);

/* Call these when a command starts, and after its reply has been written. */
void redis_stats_start(struct redis_cmd *cmd, const struct redis_args *a);
void redis_stats_end(struct redis_cmd *cmd);
/* The time between these two calls is excluded from the command's duration. */
void redis_stats_pause(struct redis_cmd *cmd);
void redis_stats_resume(struct redis_cmd *cmd);

/* ---- outcomes.c ---- */

/* Notes that the input that the client has sent so far must wait. */
void redis_outcome_stalled(struct redis_client *c);
/* Counts the current command, which gets `reply` without an operation. */
void redis_outcome_now(struct redis_client *c, struct slice reply);
/* Call these when a command starts, if it gets an error, and when its reply
 * is sent or the client has disconnected. */
void redis_outcome_begin(struct redis_cmd *cmd);
void redis_outcome_error(struct redis_cmd *cmd, struct slice reply);
void redis_outcome_end(struct redis_cmd *cmd);

/* ---- lookups.c ---- */

/* Counts hits and misses from `r`, the final reply to the command's only
 * operation `o`. */
void redis_stats_result(struct redis_cmd *cmd, const struct operation *o,
                        const struct operation_reply *r);
/* Counts hits and misses for a command that read its keys one by one. */
void redis_stats_lookups(struct redis_cmd *cmd, uint64_t keys, uint64_t found);

/* ---- arguments.c ---- */

struct redis_argument_limits {
    uint32_t count;
    size_t bytes_each, bytes_all;
};

/* Append each argument as a u32 size and its bytes. Secrets are replaced, and
 * what exceeds a limit is summarized as Redis does in its slow log. */
void redis_arguments_show(const struct redis_command *what,
                          const struct redis_args *a,
                          struct redis_argument_limits limits, struct buf *out);
/* Append the name of a command of `n` arguments in the same format, and a
 * summary in place of the others. */
void redis_arguments_hide(const char *name, uint32_t n, struct buf *out);

/* ---- monitor.c ---- */

void redis_monitor(struct redis_cmd *cmd, const struct redis_args *a);
bool redis_is_monitor(const struct redis_client *c);
void redis_monitor_end(struct redis_client *c);
/* Reports a command to MONITOR clients. Call only while there are any
 * (`near_ticks` is not 0). */
void redis_monitor_feed(struct redis_client *c,
                        const struct redis_command *what,
                        const struct redis_args *a);
/* These handle MONITOR's broadcasts on this loop: the request to report
 * commands, and the reported lines. `remote` is true if another node sent the
 * broadcast. */
void redis_monitor_wanted(struct redis *d, bool remote);
void redis_monitor_deliver(struct redis *d, struct slice lines, bool remote);
void redis_monitor_turn(struct redis *d);
void redis_monitor_tick(struct redis *d);

#endif
