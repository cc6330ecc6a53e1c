/* batch.h - what the files of pipeline.h share about a batch.
 *
 *   collect.c  looks ahead in the input, and makes the calls
 *   batch.c    sends them, and replays the commands
 *   reads.c    runs a batch of reads without locks */
#ifndef NODE_FRONT_REDIS_PIPELINE_BATCH_H
#define NODE_FRONT_REDIS_PIPELINE_BATCH_H

#include "node/front/redis/redis.h"

enum {
    BATCH_COMMANDS_MAX = 1024,
    BATCH_BYTES = 1 << 20, /* of its calls, and the aim for its reply */
};

/* A command or a transaction that has calls in the batch. */
struct batch_member {
    uint64_t begins, ends; /* offsets in the client's input */
    uint32_t n;            /* its calls */
    uint32_t at;           /* where they begin in `calls` */
};

/* What a look ahead has found. */
struct batch_survey {
    size_t bytes;    /* of input that a batch could take */
    bool wanted;
    bool crosses;
    bool publishes;  /* its leader sends the messages of transactions */
    bool pinned;     /* ... and that must be the leader of their group */
    bool defers;     /* this node sends messages in the replay */
    bool silent;     /* ... and a script follows one: EVAL_SILENT */
    bool lock_free;  /* reads.c can run it */
};

struct redis_batch {
    enum { BATCH_SENT, BATCH_REPLAYING } phase;
    struct batch_survey survey;
    uint64_t ends;
    unsigned commands;
    struct buf members; /* struct batch_member */
    struct buf key, calls;
    uint32_t n_calls;
    bool writes, scripts;
    bool closes;        /* the connection ends after it */
    instant sent;
    uint32_t sent_us;

    enum status status; /* of its request */
    bool published;
    struct buf answers; /* of its calls, one after another */
    size_t member_at, answer_at;

    /* For a client that tracks keys: tracking/access.c. */
    uint64_t changes;   /* that the loop had processed when it was sent */
    bool tracks_script; /* a script's reads are to be tracked */
    size_t reads_at;    /* EVAL_TRACKED has listed them there in `answers` */
};

/* ---- collect.c; both begin at the client's current command ---- */

struct batch_survey batch_look_ahead(struct redis_client *c);
/* Fill `b` with the commands of its survey, up to one that is invalid. */
void batch_collect(struct redis_client *c, struct redis_batch *b);

/* ---- reads.c ---- */

/* Run the client's batch as `cmd`. Sets its `status` and `answers`; NOT_MET:
 * it has to be sent as a transaction. */
void batch_read(struct redis_cmd *cmd);

#endif
