/* cmd.h - a Redis command in progress, and its states.
 *
 * A command joins its client's queue as RUNNING, and leaves it when it is DONE
 * and all earlier replies are sent. A disconnect drops it in any state.
 *
 *   FOLLOWING <--> +---------+ <--> RETRYING
 *                  | RUNNING |
 *   STREAMING <--> +---------+ <--> BLOCKED
 *                    ^     |           |
 *        an outdated |     v           | timeout, or CLIENT UNBLOCK
 *        read        |  REPLYING <-----+
 *                    |     |
 *                    +-- DONE
 *
 * A command sends one operation to the shard, or several PARTS, such as one per
 * key or group. redis.h has the functions that drive it. */
#ifndef NODE_FRONT_REDIS_CMD_H
#define NODE_FRONT_REDIS_CMD_H

#include <assert.h>
#include <sys/queue.h>

#include "node/front/redis/commands/admission.h"
#include "node/front/redis/stats/stats.h"
#include "proto/identity.h"

enum redis_state {
    CMD_RUNNING,   /* its handler works, or awaits replies */
    CMD_FOLLOWING, /* a GET awaits the result of the SET before it: string.c */
    CMD_RETRYING,  /* an operation waits to be sent (again); other parts may be
                      in flight. Its client starts nothing new: retry.c */
    CMD_STREAMING, /* a long reply waits for room for a piece: pieces.h */
    CMD_BLOCKED,   /* it found no data, and waits for some: block.h */
    CMD_REPLYING,  /* between redis_begin() and redis_end() */
    CMD_DONE,      /* `reply` waits for those of earlier commands */
};

/* Its role in a batch (pipeline/pipeline.h). */
enum redis_batching { CMD_UNBATCHED, CMD_BATCH, CMD_REPLAYED };

/* The most that its answered operations have done, or may have. */
enum redis_effect { CMD_NO_EFFECT, CMD_EXECUTED, CMD_CHANGED_DATA };

enum { REDIS_WINDOW = 256 }; /* most parts in flight */

/* ---- a command's callbacks ---- */

/* Writes the reply for a single operation. Returns false for an unexpected
 * status, which then gets its usual error. */
typedef bool redis_answer(struct redis_cmd *cmd,
                          const struct operation_reply *r, struct buf *out);
/* Builds the operation of part `i`. */
typedef void redis_part_of(struct redis_cmd *cmd, uint32_t i,
                           struct operation *out);
/* Like redis_answer, but only collects a part's result. It may set `repeat` to
 * have that part built and sent again. */
typedef bool redis_gather(struct redis_cmd *cmd, uint32_t part,
                          const struct operation_reply *r);
enum redis_more {
    REDIS_DONE,  /* reply now; with an error if `failed` was set */
    REDIS_MORE,  /* send all parts again; their number may have changed */
    REDIS_LATER, /* likewise, after a pause */
    REDIS_HELD,  /* likewise, but block until redis_issue() */
};
/* Decides what follows when all parts have succeeded. */
typedef void redis_whole(struct redis_cmd *cmd, enum redis_more *more);
/* Writes the reply from the collected results. */
typedef void redis_joined(struct redis_cmd *cmd, struct buf *out);
typedef void redis_release(struct redis_cmd *cmd);

/* The place of a part's encoded reply in `gathered`. */
struct redis_part {
    uint32_t at, size;
};

/* The session of one write: dedup.c. */
struct redis_write {
    struct request_id id;
    struct identity *by;       /* NULL until it is sent */
    struct write_chain *chain; /* while an attempt is in one */
    bool lost;                 /* it may have been executed */
    bool takes;                /* proto/call/takes.h */
    bool voided;               /* a no-op was sent to cancel it: retry.c */
};

struct redis_cmd {
    TAILQ_ENTRY(redis_cmd) next; /* in its client's queue, or the free list */
    struct redis_client *client; /* NULL while it is free */
    const struct redis_command *what;
    uint32_t place, generation;  /* its ID */
    unsigned protocol, database;
    uint8_t state;    /* enum redis_state; only redis_cmd_move() changes it */
    uint8_t batching; /* enum redis_batching */
    uint8_t effect;   /* enum redis_effect */
    bool is_read;
    bool crosses;     /* it goes to the coordinator: across.h */
    struct {          /* reread.h */
        bool outdated;
        bool late;    /* it was FOLLOWING, so later writes did not wait */
    } read;
    uint64_t seen;    /* client->seen when it began */
    uint64_t buckets; /* of its keys: redis_bucket() */
    struct redis_timing timing;
    struct admission_ticket ticket;

    struct {               /* its share of the client's and loop's counters */
        size_t kept, gathered;
        bool reading, telling;
    } counted;

    struct {                         /* retry.c */
        TAILQ_ENTRY(redis_cmd) link; /* while RETRYING */
        instant begun;               /* start of its timeout */
        uint32_t extended_ms;        /* how far that was moved */
        uint32_t *parts, n, cap;     /* to send again */
        uint32_t marked;             /* parts whose keys are in client->again */
        uint32_t dropped;            /* size of a value that had no room */
        enum status refused;         /* the reason for the retry */
        uint8_t verdict;             /* enum redis_verdict */
        bool lost;                   /* an attempt got no reply */
        bool hurried;                /* it fails at its first refusal */
        bool delayed;                /* it has waited for others' work */
    } retry;

    /* Its arguments. */
    struct buf keep;
    struct blob *large;          /* if they are shared with the shard instead */
    uint32_t n_args;             /* in `keep`: redis_kept_arg() */
    const struct redis_guard *guard; /* until it is sent; or NULL */

    /* A single operation. */
    struct operation op;
    struct redis_write write;
    redis_answer *answer;

    /* Parts. */
    uint32_t n_parts, issued, answered;
    uint32_t first;                   /* the first unanswered one */
    uint64_t over[REDIS_WINDOW / 64]; /* later answered ones, modulo its bits */
    struct redis_write *writes;       /* by part, modulo n_writes */
    uint32_t n_writes;
    bool issuing;                     /* redis_issue() is on the stack */
    bool repeat;                      /* see redis_gather */
    redis_part_of *part_of;
    redis_gather *gather;
    redis_whole *whole;               /* may be NULL */
    redis_joined *joined;
    redis_release *anew;              /* discards what was read; may be NULL */
    struct buf gathered;
    struct redis_part *parts;         /* if their replies have an order */

    /* Its reply. */
    struct buf reply;       /* if it is not the oldest command */
    uint8_t where;          /* the buffer in use while REPLYING: cmd.c */
    bool muted;             /* it is discarded */
    enum status failed;     /* the first error, or OK */
    const char *complaint;  /* static text in place of the status's, or NULL */

    /* For the handler's own use. */
    int64_t sum;
    uint64_t number;
    uint32_t flags;
    void *data;             /* freed with the command */
    redis_release *release; /* called before that; may be NULL */
};

static inline void redis_cmd_move(struct redis_cmd *cmd, enum redis_state to)
{
    static const uint8_t legal_from[] = {
        [CMD_RUNNING] = 1 << CMD_FOLLOWING | 1 << CMD_RETRYING |
                        1 << CMD_STREAMING | 1 << CMD_BLOCKED | 1 << CMD_DONE,
        [CMD_FOLLOWING] = 1 << CMD_RUNNING,
        [CMD_RETRYING] = 1 << CMD_RUNNING,
        [CMD_STREAMING] = 1 << CMD_RUNNING,
        [CMD_BLOCKED] = 1 << CMD_RUNNING,
        [CMD_REPLYING] = 1 << CMD_RUNNING | 1 << CMD_BLOCKED,
        [CMD_DONE] = 1 << CMD_REPLYING,
    };

    assert(legal_from[to] >> cmd->state & 1);
    cmd->state = (uint8_t)to;
}

#endif
