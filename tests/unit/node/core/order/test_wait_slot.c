/* test_wait_slot.c - one connection pipelines requests for a key whose slot
 * moves back and forth. */
#include "tests/unit/node/core/slot_moves.h"

#include <stdio.h>

#include "node/core/order/wait_slot.h"
#include "proto/slot.h"

enum {
    UNDER_WAY = 16,
    REQUESTS_MAX = 60000,
    PART = 200,
};
#define PIPE_CONN (UINT64_C(1) << 32 | 62)

static struct trial t;

/* The pipelined requests, by ID: even IDs increment the key, odd IDs read
 * it. */
static struct pipeline {
    struct sim_node *door;
    unsigned sent, answered;
    unsigned refused;
    bool large; /* use alternating large and small SETs, not INCR */
    struct {
        bool answered;
        enum status status;
        uint64_t number; /* the counter, or the version if `large` */
    } got[REQUESTS_MAX];
} pipeline;

static const struct slice key = {(const uint8_t *)"counter", 7};

static void replied(void *arg, struct sim_node *n, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    unsigned i = (unsigned)e->reply.to.id;
    char text[32] = "0";

    if (e->reply.to.conn != PIPE_CONN) {
        asking_replied(arg, n, e);
        return;
    }
    assert_in_range(i, 0, pipeline.sent - 1);
    assert_false(pipeline.got[i].answered);
    assert_true(pipeline.large || r->value.size < sizeof text);
    if (r->value.size)
        snprintf(text, sizeof text, "%.*s", (int)r->value.size,
                 (const char *)r->value.data);
    pipeline.got[i].answered = true;
    pipeline.got[i].status = r->status;
    pipeline.got[i].number =
        pipeline.large ? r->version : strtoull(text, NULL, 10);
    pipeline.answered++;
}

static void send_one(void)
{
    static const uint8_t value[3 * PART];
    unsigned i = pipeline.sent++;
    struct request q = {.from = {.conn = PIPE_CONN, .id = i},
                        .operation = {.op = i % 2 ? OP_GET : OP_INCR,
                                      .key = key, .argument = 1 - i % 2},
                        .deadline = {t.c.now + 20000}};

    if (pipeline.large && i % 2 == 0)
        q.operation = (struct operation){
            .op = OP_SET, .key = key,
            .value = slice_of(value, i % 4 ? 1 : sizeof value)};
    assert_in_range(i, 0, REQUESTS_MAX - 1);
    loop_request(&t.c, &pipeline.door->loops[0], &q);
}

/* Runs for `ms`, keeping UNDER_WAY requests in flight. */
static void pipe_run(uint64_t ms)
{
    for (uint64_t end = t.c.now + ms; t.c.now < end;) {
        while (pipeline.sent - pipeline.answered < UNDER_WAY)
            send_one();
        trial_run(&t, 1);
    }
}

static bool all_answered(struct trial *x UNUSED, void *arg UNUSED)
{
    return pipeline.answered == pipeline.sent;
}

/* Asserts that each request took effect after the writes sent before it. */
static void judge(void)
{
    uint64_t counted = 0;

    trial_wait(&t, 30000, all_answered, NULL, "all answers");
    for (unsigned i = 0; i < pipeline.sent; i++) {
        uint64_t number = pipeline.got[i].number;
        if (pipeline.got[i].status != STATUS_OK &&
            pipeline.got[i].status != STATUS_NOT_FOUND) {
            assert_int_equal(status_retry(pipeline.got[i].status), RETRY_SAFE);
            pipeline.refused++;
            continue;
        }
        if (i % 2) {
            assert_true(number >= counted); /* reads may see later writes */
            continue;
        }
        assert_true(pipeline.large ? number > counted : number == counted + 1);
        counted = number;
    }
}

static void start(unsigned loops, uint64_t seed)
{
    struct cluster_options o = trial_three();

    o.seed = seed;
    o.groups = 2;
    o.loops = loops;
    o.part_bytes = PART;
    trial_start(&t, &o);
    asking_begin(&t);
    t.c.judge.replied = replied;
    trial_elect(&t, 1);
    trial_elect(&t, 2);
    trial_run(&t, 5000); /* let leader transfers end: they refuse requests */
    memset(&pipeline, 0, sizeof pipeline);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static void to_and_fro(bool large)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        start(1 + seed % 2, seed);
        pipeline.door = &t.c.nodes[seed % 3];
        pipeline.large = large;
        pipe_run(100);
        for (uint64_t move = 1; move <= 6; move++) {
            moves_one(slot_of(key), 3 - moves_map()->owner[slot_of(key)]);
            while (!moves_is_over(&t, &move))
                pipe_run(5);
        }
        judge();
        assert_int_equal(pipeline.refused, 0);
        end();
    }
}

/* Would break: requests are reordered because they went to different groups; or
 * a request is refused during the handover, and its retry lands after later
 * requests. */
TEST(a_pipeline_keeps_its_order_while_its_slot_moves)
{
    to_and_fro(false);
}

/* Would break: a write that spans several log entries is refused when its slot
 * changes groups, and cannot be retried because the next write has already
 * executed. */
TEST(large_writes_keep_their_order_during_a_move)
{
    to_and_fro(true);
}

static bool is_frozen(struct trial *x, void *group)
{
    uint32_t id = *(uint32_t *)group;

    return trial_replica(trial_leader(x, id), id)->machine.move.phase ==
           MOVE_FROZEN;
}

static void send_set(struct slice name, size_t size)
{
    static const uint8_t value[3 * PART];
    const struct request q = {
        .from = {.conn = PIPE_CONN, .id = pipeline.sent++},
        .operation = {.op = OP_SET, .key = name,
                      .value = slice_of(value, size)},
        .deadline = {t.c.now + 20000}};

    loop_request(&t.c, &pipeline.door->loops[0], &q);
}

/* Returns a key in the same group as `key` but another slot, stored in
 * `text`. */
static struct slice neighbour(char *text, size_t size)
{
    const uint32_t *owner = moves_map()->owner;

    for (unsigned i = 0;; i++) {
        uint16_t slot;
        snprintf(text, size, "other %u", i);
        slot = slot_of(slice_str(text));
        if (slot != slot_of(key) && owner[slot] == owner[slot_of(key)])
            return slice_str(text);
    }
}

/* Would break: a small write queues behind a write that waits for a moving
 * slot, and a later large write to the same key overtakes it, so the older
 * value wins. */
TEST(a_large_write_does_not_pass_what_waits)
{
    for (unsigned passed_on = 0; passed_on <= 1; passed_on++) {
        struct sim_node *source, *target;
        struct slice moving;
        char text[32];
        uint32_t from;
        start(1, 1);
        moving = neighbour(text, sizeof text);
        from = moves_map()->owner[slot_of(key)];
        source = trial_elect(&t, from);
        target = trial_elect(&t, 3 - from);
        assert_ptr_not_equal(source, target);
        pipeline.door = source;
        for (unsigned i = 0; passed_on && i < t.c.o.nodes; i++)
            if (&t.c.nodes[i] != source && &t.c.nodes[i] != target)
                pipeline.door = &t.c.nodes[i];
        pipeline.large = true;
        moves_one(slot_of(moving), 3 - from);
        trial_wait(&t, 10000, is_frozen, &from, "the slot is frozen");
        trial_delay_elections(&t, 400);
        /* Stalls the move, so the slot stays blocked. */
        trial_isolate(&t, target, true);
        send_set(moving, 1);
        send_set(key, 1);
        send_set(key, (size_t)3 * PART);
        trial_run(&t, 100);
        assert_false(pipeline.got[0].answered);
        trial_isolate(&t, target, false);
        trial_wait(&t, 30000, all_answered, NULL, "all answers");
        for (unsigned i = 0; i < pipeline.sent; i++)
            assert_int_equal(pipeline.got[i].status, STATUS_OK);
        assert_true(pipeline.got[2].number > pipeline.got[1].number);
        moves_wait(1);
        end();
    }
}
