/* state.h - a blocking command in progress (commands/block.h).
 *
 * A command with few keys waits for each key separately, and each attempt names
 * all keys or one. With many keys, that would lock most slots and fill the
 * queues between nodes. So a WIDE command waits for batches of keys
 * (key_batches.h). Its attempts first search the batches with reads; XREADGROUP
 * always writes, and instead SWEEPS them one after another.
 *
 * Each call of a guarded command has the guard. With an ID, an empty result is
 * kept only by the last attempt, so that no other copy takes anything after the
 * client has got null. */
#ifndef NODE_FRONT_REDIS_BLOCKING_STATE_H
#define NODE_FRONT_REDIS_BLOCKING_STATE_H

#include "node/front/block_args.h"
#include "node/front/redis/blocking/key_batches.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/commands/block.h"
#include "proto/op/await.h"

enum {
    BLOCK_NARROW_KEYS_MAX = 256,
    BLOCK_ID_SIZE = 42, /* a stream entry ID: two numbers and a dash */
};

enum phase { PHASE_ENDS, PHASE_TRYING, PHASE_WAITING, PHASE_TAKING };
enum ending {
    ENDING_NONE, ENDING_TIMEOUT, ENDING_ERROR, ENDING_DROPPED, ENDING_DENIED
};

/* How the current attempt proceeds. */
enum method {
    METHOD_CALL,       /* run the command once */
    METHOD_PER_KEY,      /* key by key, until one has data */
    METHOD_PROBE,      /* test batches of keys for data with reads */
    METHOD_CANDIDATES, /* run the command on keys that had data */
    METHOD_SWEEP,
};

enum wait_state {
    WAIT_UNASKED,
    WAIT_ASKED,
    WAIT_POLLED, /* refused with BUSY; poll the keys at `again` */
    WAIT_WOKEN,
    WAIT_TRIED,  /* the current attempt covers the batch */
};

/* A request that the leader report when any key of one batch has data. */
struct block_wait {
    enum wait_state state;
    bool known;       /* may be registered at a leader, so must be canceled */
    /* The wait's ID, its start time, and the last version seen (struct
     * await). */
    uint64_t id, since, after;
    instant again;    /* earliest time to resend or poll */
    instant refused_since;    /* start of the current series of refusals */
    uint64_t woken;   /* position in the order of wakeups */
    uint64_t version; /* version reported by the wakeup */
};

/* An operation in flight. */
struct block_part {
    uint32_t of; /* index of the probed batch; in PHASE_ENDS, of the key */
    struct operation op;
    struct buf value;
};

struct redis_block {
    struct redis_cmd *cmd;
    TAILQ_ENTRY(redis_block) in_queue;
    bool is_queued, is_blocked;
    struct redis_waiter *waiter; /* if set, there is no call */
    bool has_stepped;
    uv_timer_t *timer;          /* NULL until the command first waits */
    instant ends;
    /* When an attempt on all keys last found nothing; 0 if one failed since. */
    instant empty_at;
    enum phase phase;
    enum ending ending;

    /* The arguments, which point into `cmd->keep` and `ids`. An extra element
     * holds a lowered COUNT for XREAD. */
    struct slice *words;
    char (*ids)[BLOCK_ID_SIZE]; /* resolved "$" IDs by key, or NULL */
    struct call_words call;
    struct block_args plan;

    struct write_guard guard;

    /* Owned by waits.c. */
    struct key_batches batches;
    struct block_wait *waits;   /* indexed by batch */
    uint64_t epoch;             /* map epoch on which the batches are based */
    bool moved;                 /* a leader replied MOVED for a batch */
    uint32_t first_tag;         /* replies with lower tags are outdated */
    uint64_t wakings;

    /* Owned by attempts.c. */
    enum method method;
    /* If set, the attempt after a wakeup tries all keys, not just the woken
     * one, because wakeups from different groups arrive in no fixed order. */
    bool takes_whole;
    uint32_t at;                /* index of the current call's batch of keys */
    uint32_t calls;             /* calls finished in the first attempt */
    struct block_part *parts;
    uint32_t n_parts;
    enum status status;         /* outcome of the last call */
    struct buf answer;
    struct buf steps;           /* the call in a MULTI with its guard */
    bool in_steps;              /* the current call is sent like that */
    bool kept;                  /* its result is the one kept for the ID */
    struct buf swept;           /* XREADGROUP: the streams read so far */
    struct redis_part *streams; /* ranges in `swept` by key, or NULL */
};

static inline struct redis *block_frontend(const struct redis_block *b)
{
    return b->cmd->client->door;
}

static inline struct slice block_key(const struct redis_block *b, uint32_t i)
{
    return b->words[b->plan.first + i];
}

static inline bool block_is_wide(const struct redis_block *b)
{
    return b->plan.n > BLOCK_NARROW_KEYS_MAX;
}

/* ---- commands/block.c ---- */

/* Schedules `b` for the next loop iteration. */
void block_schedule(struct redis_block *b);
/* Makes the command wait after an attempt that found nothing. */
void block_suspend(struct redis_block *b);

/* ---- waits.c ---- */

enum { BLOCK_NO_BATCH = -1 };

/* Returns the key's group, or 0 if its database does not exist yet. */
uint32_t block_group_of(const struct redis_block *b, uint32_t key);
/* Divide the keys into batches. Sends nothing. */
void block_waits_init(struct redis_block *b, uint64_t since);
/* Cancels the command's waits at the leaders, and frees them. */
void block_waits_release(struct redis_block *b);
/* Asks the leaders to report data, for each batch of keys whose request is due.
 * Returns the time at which to call again. */
instant block_waits_send(struct redis_block *b, instant now);
/* Returns a batch that is due for polling, else the batch that was woken first,
 * else BLOCK_NO_BATCH. */
int block_waits_ready(const struct redis_block *b, instant now);
/* Resumes waiting for the batches of keys that the last attempt tried. `empty`
 * means that they had no data. */
void block_waits_tried(struct redis_block *b, bool empty);

/* ---- attempts.c; starting an attempt may free `b` ---- */

void block_attempt_first(struct redis_block *b);
void block_attempt_again(struct redis_block *b, uint32_t batch);
/* Tries all keys once more, because the timeout has passed. */
void block_attempt_last(struct redis_block *b);
void block_attempts_release(struct redis_block *b);

#endif
