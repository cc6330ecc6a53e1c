/* scripting.h - concurrent requests and scripts on one counter in a simulated
 * cluster. The scripts are those of tests/sim/cluster/cluster_scripts.c. */
#ifndef TESTS_UNIT_NODE_CORE_SCRIPTING_H
#define TESTS_UNIT_NODE_CORE_SCRIPTING_H

#include "tests/unit/node/core/core_test.h"

#include "proto/call/answer.h"
#include "proto/call/eval.h"
#include "tests/sim/trial.h"

enum { ASKED_MAX = 4096, FIRST_PLACE = 64 };

static struct trial t;
static struct sim_node *leader, *follower;
static unsigned n_asked, n_told;
static bool gives_up; /* the clients chose their timeouts */
static struct told {
    bool answered;
    enum status status;
    int64_t number;
    uint64_t clock;
} told[ASKED_MAX];

static void scripting_replied(void *arg UNUSED, struct sim_node *n UNUSED,
                              const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    struct reader in = reader_of(r->value);
    struct answer_item item = {0};
    struct told *x = &told[e->reply.to.id % ASKED_MAX];

    if ((uint32_t)e->reply.to.conn < FIRST_PLACE) {
        clients_replied(&t.clients, e);
        return;
    }
    assert_false(x->answered);
    if ((e->reply.op == OP_EVAL || e->reply.op == OP_CALL ||
         e->reply.op == OP_EXEC) && r->status == STATUS_OK)
        assert_int_equal(answer_read(&in, &item), STATUS_OK);
    else if (r->value.size)
        assert_true(call_word_integer(r->value, &item.integer));
    *x = (struct told){true, r->status, item.integer, r->clock};
    n_told++;
}

static inline int scripting_start(void **state UNUSED)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    t.c.judge.replied = scripting_replied;
    leader = trial_elect(&t, 1);
    follower = trial_other(&t, leader);
    trial_run(&t, 3000); /* lets leadership settle */
    leader = trial_elect(&t, 1);
    follower = trial_other(&t, leader);
    n_asked = n_told = 0;
    gives_up = false;
    memset(told, 0, sizeof told);
    return 0;
}

static inline int scripting_end(void **state UNUSED)
{
    trial_judge(&t);
    trial_release(&t);
    return 0;
}

#define SCRIPTING_TEST(f) TEST_WITH(f, scripting_start, scripting_end)

/* Sends `o` on connection `conn` (a small number). `session` may be NULL. */
static inline struct told *ask(struct sim_node *n, unsigned conn,
                               struct operation o,
                               const struct session *session)
{
    struct request q = {
        .from = {.conn = UINT64_C(1) << 32 | (FIRST_PLACE + conn),
                 .id = n_asked},
        .operation = o, .expires = gives_up,
        .deadline = instant_add(cluster_clock(&t.c, n), MS(3000))};

    assert_true(n_asked < ASKED_MAX);
    if (session)
        q.session = *session;
    loop_request(&t.c, &n->loops[0], &q);
    return &told[n_asked++];
}

static inline struct told *plain(struct sim_node *n, unsigned conn, enum op op)
{
    return ask(n, conn, (struct operation){.op = op, .key = slice_str("n"),
                                           .argument = op == OP_INCR}, NULL);
}

static inline struct told *script_as(struct sim_node *n, unsigned conn,
                                     const char *source, unsigned flags,
                                     const struct session *session)
{
    const struct slice words[] = {slice_str(source), slice_str("1"),
                                  slice_str("n")};
    struct buf value = {0};
    struct operation o;
    struct told *x;

    assert_null(eval_encode(words, 3, false, &value, &o));
    o.argument |= flags;
    x = ask(n, conn, o, session);
    buf_release(&value);
    return x;
}

static inline struct told *script(struct sim_node *n, unsigned conn,
                                  const char *source)
{
    return script_as(n, conn, source, 0, NULL);
}

static inline bool is_told(struct trial *trial UNUSED, void *x)
{
    return x ? ((struct told *)x)->answered : n_told == n_asked;
}

static inline void wait_for_all(void)
{
    trial_wait(&t, 10000, is_told, NULL, "all answers");
}

/* Waits for the reply, asserts that it is OK and returns its number. */
static inline int64_t number_of(struct told *x)
{
    trial_wait(&t, 10000, is_told, x, "an answer");
    assert_int_equal(x->status, STATUS_OK);
    return x->number;
}

#endif
