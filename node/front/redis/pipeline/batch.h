/* batch.h - the state of a batch of pipelined commands (pipeline.h).
 *
 *   collect.c  looks ahead in the input, and builds the calls
 *   batch.c    sends the calls, and replays the commands
 *   reads.c    runs a batch of reads without locks */
#ifndef NODE_FRONT_REDIS_PIPELINE_BATCH_H
#define NODE_FRONT_REDIS_PIPELINE_BATCH_H

#include "node/core/order/message_window.h"
#include "node/front/redis/redis.h"

enum {
    BATCH_COMMANDS_MAX = 1024,
    /* Limit on a batch's encoded calls, and target size of its reply. */
    BATCH_BYTES = 1 << 20,
};

/* A command or a whole transaction within a batch. */
struct batch_member {
    uint64_t begins, ends; /* offsets in the client's input */
    uint32_t n;            /* number of calls */
    uint32_t at;           /* offset of the first call in `calls` */
};

/* The result of looking ahead in a client's input. */
struct batch_survey {
    size_t bytes;    /* input bytes that a batch could cover */
    bool wanted;
    bool gives_way;  /* it is too long to go before other clients' input */
    bool shared;     /* it is limited to the client's share of a backlog */
    bool crosses;
    bool publishes;  /* the leader publishes messages of transactions */
    /* The batch must not span groups, to keep its published messages in
     * order. */
    bool pinned;
    /* This node publishes the PUBLISH messages after the batch has run. */
    bool defers;
    /* The batch's scripts must not publish, because their messages would
     * overtake an earlier PUBLISH that is sent only after the batch. */
    bool silent;
    bool lock_free;  /* the batch can run without locks (reads.c) */
};

struct redis_batch {
    enum { BATCH_SENT, BATCH_REPLAYING } phase;
    struct batch_survey survey;
    uint64_t ends;
    unsigned commands;
    struct buf members; /* array of struct batch_member */
    struct buf key, calls;
    uint32_t n_calls;
    struct message_claim claim; /* of the messages that the leader publishes */
    bool writes, scripts;
    bool closes;        /* close the connection after the batch */
    instant sent;
    uint32_t sent_us;

    enum status status; /* outcome of the batch's request */
    bool published;
    struct buf answers; /* the calls' results, concatenated */
    size_t member_at, answer_at;

    /* For a client that tracks keys: tracking/access.c. */
    /* Key changes that the loop had processed when the batch was sent. */
    uint64_t changes;
    bool tracks_script; /* a script's reads are to be tracked */
    size_t reads_at;    /* offset in `answers` of the keys that scripts read */
};

/* ---- collect.c; both functions begin at the current command ---- */

struct batch_survey batch_look_ahead(struct redis_client *c);
/* Fills `b` with the commands that batch_look_ahead() chose, stopping before an
 * invalid one. */
void batch_collect(struct redis_client *c, struct redis_batch *b);

/* ---- reads.c ---- */

/* Runs the client's batch as `cmd`, and sets the batch's `status` and
 * `answers`. NOT_MET means that the batch must be sent as a transaction
 * instead. */
void batch_read(struct redis_cmd *cmd);

#endif
