/* crossing.h - concurrent requests to a simulated cluster of three groups.
 *
 * Key X is in the coordinator's group; Y and Z are in the other two. */
#ifndef TESTS_UNIT_NODE_CORE_TXN_CROSSING_H
#define TESTS_UNIT_NODE_CORE_TXN_CROSSING_H

#include "tests/unit/node/core/asking.h"

#include <stdio.h>

#include "node/core/txn/coordinator.h"
#include "proto/call/call_keys.h"
#include "proto/op/round.h"
#include "proto/slot.h"
#include "tests/unit/proto/typed_call.h"

enum { ASKED_MAX = 1024, FIRST_PLACE = 64 };

/* Redeclared because caller.h's struct name clashes with the simulator's. */
void caller_text(struct slice answer, struct buf *out);

static struct trial sim;
static struct buf room;
static char X[2], Y[2], Z[2];
static unsigned n_asked;
static struct told {
    bool answered;
    struct operation_reply r; /* without its value */
    char text[64];            /* the value in caller.h's notation, or !STATUS */
} told[ASKED_MAX];

static void crossing_replied(void *arg, struct sim_node *n,
                             const struct effect *e)
{
    const struct operation_reply *r = &e->reply.reply.operation;
    struct told *x = &told[e->reply.to.id % ASKED_MAX];
    struct buf text = {0};

    if ((uint32_t)e->reply.to.conn < FIRST_PLACE) {
        asking_replied(arg, n, e);
        return;
    }
    assert_false(x->answered);
    *x = (struct told){true, *r};
    if (r->status != STATUS_OK) {
        snprintf(x->text, sizeof x->text, "!%s", status_name(r->status));
        return;
    }
    if (operation_has_calls(e->reply.op) || e->reply.op == OP_EVAL)
        caller_text(r->value, &text);
    else
        buf_append(&text, r->value.data, r->value.size);
    buf_u8(&text, 0);
    memcpy(x->text, text.data, MIN_OF(text.size, sizeof x->text - 1));
    buf_release(&text);
}

static inline uint32_t group_of(const char *key)
{
    return sim.c.initial->owner[slot_of(slice_str(key))];
}

static inline void crossing_begin(unsigned replicas)
{
    struct cluster_options o = trial_three();
    char *const keys[] = {X, Y, Z};

    o.groups = 3;
    o.replicas = replicas;
    o.part_bytes = 4096;
    o.contiguous = true;
    trial_start(&sim, &o);
    asking_begin(&sim);
    sim.c.judge.replied = crossing_replied;
    for (uint32_t i = 0; i < 3; i++) {
        uint32_t group = 1 + (sim.c.initial->owner[round_slot(0)] + 2 + i) % 3;
        for (keys[i][0] = 'A'; group_of(keys[i]) != group;)
            keys[i][0]++;
    }
    trial_run(&sim, 3000); /* lets leadership settle */
    n_asked = 0;
    memset(told, 0, sizeof told);
}

static inline int crossing_start(void **state UNUSED)
{
    crossing_begin(3);
    return 0;
}

static inline struct sim_node *leader_of(const char *key)
{
    return trial_elect(&sim, group_of(key));
}

static inline struct replica *replica_of(const char *key)
{
    return trial_replica(leader_of(key), group_of(key));
}

static inline bool is_idle(struct trial *trial UNUSED, void *arg UNUSED)
{
    for (unsigned i = 0; i < sim.c.o.nodes; i++) {
        const struct shard *s = sim.c.nodes[i].loops[0].shard;
        if (coordinator_is_busy(s))
            return false;
        for (unsigned k = 0; k < s->n_replicas; k++)
            if (locks_overlap(&s->replicas[k]->machine.locks, NULL))
                return false;
    }
    return true;
}

static inline int crossing_end(void **state UNUSED)
{
    trial_wait(&sim, 10000, is_idle, NULL, "the end of all rounds");
    trial_judge(&sim);
    trial_release(&sim);
    asking_end();
    buf_release(&room);
    return 0;
}

#define CROSSING_TEST(f) TEST_WITH(f, crossing_start, crossing_end)

/* Sends `o` on connection `conn` (a small number), without a session if
 * `sequence` is 0. */
static inline struct told *ask(struct sim_node *n, unsigned conn,
                               struct operation o, uint64_t sequence)
{
    struct request q = {
        .from = {.conn = UINT64_C(1) << 32 | (FIRST_PLACE + conn),
                 .id = n_asked},
        .operation = o,
        .deadline = instant_add(cluster_clock(&sim.c, n), MS(5000))};

    assert_true(n_asked < ASKED_MAX);
    if (sequence)
        q.session = (struct session){
            .client = {1}, .sequence = sequence,
            .not_after = shard_clock(n->loops[0].shard) + 60000};
    loop_request(&sim.c, &n->loops[0], &q);
    return &told[n_asked++];
}

/* Builds in `room` a cross-group MULTI of the ';'-separated commands. */
static inline PRINTF(1, 2) struct operation multi(const char *format, ...)
{
    struct operation o;
    va_list list;
    char *lines;

    va_start(list, format);
    assert_true(vasprintf(&lines, format, list) > 0);
    va_end(list);
    o = typed_exec((struct exec){0}, lines, &room);
    o.flags = OPERATION_ANY_GROUP;
    free(lines);
    return o;
}

static inline struct operation on_key(enum op op, const char *key)
{
    return (struct operation){.op = op, .key = slice_str(key),
                              .argument = op == OP_INCR};
}

static inline bool is_told(struct trial *trial UNUSED, void *x)
{
    return ((struct told *)x)->answered;
}

static inline const char *text_of(struct told *x)
{
    trial_wait(&sim, 10000, is_told, x, "an answer");
    return x->text;
}

/* Sends `o` to the key's leader and waits for the reply. */
static inline struct told *done(const char *key, struct operation o)
{
    struct told *x = ask(leader_of(key), 0, o, 0);

    text_of(x);
    return x;
}

/* ---- the test as a coordinator ---- */

/* Sends a transaction coordinator's request to the group of `key`. It goes
 * through a follower, since leaders get such requests from peers. */
static inline struct told *tell_group(const char *key, enum op op,
                                      struct buf *value)
{
    struct told *x = ask(trial_other(&sim, leader_of(key)), 9,
                         (struct operation){.op = op, .argument = group_of(key),
                                            .key = slice_str(""),
                                            .value = buf_slice(value)},
                         0);

    buf_release(value);
    return x;
}

static inline const char *lock(uint64_t round, const char *key)
{
    struct buf name = {0}, value = {0};

    layout_data_key_append(&name, 0, slice_str(key));
    lock_request_begin((struct round_id){round, 1}, LOCK_NAMED, &value);
    lock_item_encode(&(struct lock_item){0, buf_slice(&name)}, &value);
    buf_release(&name);
    return text_of(tell_group(key, OP_LOCK, &value));
}

/* Commits the commands of `o`, built by multi(), in the group of `key`, as
 * chunk `chunk` of `chunks` of the transaction batch `round`. */
static inline struct told *commit(uint64_t round, const char *key,
                                  uint32_t chunk, uint32_t chunks,
                                  struct operation o)
{
    struct buf value = {0};
    struct exec e;

    assert_int_equal(exec_decode(o.value, &e), STATUS_OK);
    commit_encode(&(struct commit){{round, 1}, 1, chunk, chunks, e.calls},
                  &value);
    return tell_group(key, OP_COMMIT, &value);
}

static inline bool is_released(struct trial *trial UNUSED, void *replica)
{
    return !locks_overlap(&((struct replica *)replica)->machine.locks, NULL);
}

/* Waits until the state machine has released the locks. Returns true if the
 * release has not reached the store yet. */
static inline bool catches_release(const char *key)
{
    struct replica *r = replica_of(key);

    sim.c.store_max = 20;
    trial_wait(&sim, 400, is_released, r, "a release");
    return locks_find(&r->machine.locks, 0, TXN_LANE_QUICK)->released >
           r->applied;
}

#endif
