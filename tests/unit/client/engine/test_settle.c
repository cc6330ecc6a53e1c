/* test_settle.c - what was given up never comes behind a later write. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/test.h"

#include "client/engine/engine.h"
#include "client/operate.h"
#include "tests/unit/client/fixture.h"

/* Enough to be sent in, also by a process that is held up. */
static const struct coat_call brief = {.timeout = 200};

static void start_set(struct fixture *t, const char *key, const char *value,
                      const struct coat_call *how, struct answer *a)
{
    *a = (struct answer){0};
    assert_int_equal(coat_set(t->c, COAT_STR(key), COAT_STR(value), how,
                              answer_take, a),
                     COAT_OK);
}

static enum coat_status set_within(struct fixture *t, const char *key,
                                   const char *value,
                                   const struct coat_call *how)
{
    struct answer a;

    start_set(t, key, value, how, &a);
    run_until(&t->loop, &a.done);
    return a.status;
}

/* The leader of `key` takes one set and falls asleep; another node leads. */
static struct fake_node *falls_asleep(struct fixture *t, const char *key)
{
    struct fake_node *n = fake_leader(&t->f, key);

    assert_int_equal(set_within(t, key, "first", NULL), COAT_OK);
    n->mode = FAKE_HOLD;
    assert_int_equal(set_within(t, key, "given up", &brief), COAT_UNKNOWN);
    assert_int_equal(n->n_held, 1);
    fake_lead(&t->f, key, fake_other(&t->f, key)->id);
    return n;
}

/* It wakes up as if it still led, and executes what it had taken. */
static void wakes_up(struct fixture *t, struct fake_node *n, const char *key)
{
    fake_lead(&t->f, key, n->id);
    n->mode = FAKE_SERVE;
    fake_release(n, false);
}

/* Broken: an acknowledged value would be overwritten, for good, by an older one
 * of the same client; here with an older write of it still under way, which
 * keeps the group from refusing what is below it. */
TEST(a_late_copy_does_not_undo_a_later_write)
{
    struct fixture *t = begin_once(3);
    struct fake_node *asleep;
    struct answer older;
    unsigned n;

    assert_int_equal(set(t, "{k}", "zero").status, COAT_OK);
    n = fake_leader(&t->f, "{k}")->requests;
    fake_leader(&t->f, "{k}")->mode = FAKE_HOLD;
    start_set(t, "{k}older", "v", NULL, &older);
    while (fake_leader(&t->f, "{k}")->requests == n)
        uv_run(&t->loop, UV_RUN_ONCE);
    fake_leader(&t->f, "{k}")->mode = FAKE_SERVE;
    asleep = fake_leader(&t->f, "{k}");
    asleep->mode = FAKE_HOLD;
    assert_int_equal(set_within(t, "{k}", "given up", &brief), COAT_UNKNOWN);
    fake_lead(&t->f, "{k}", fake_other(&t->f, "{k}")->id);
    assert_int_equal(set_within(t, "{k}", "later", NULL), COAT_OK);
    wakes_up(t, asleep, "{k}");
    run_until(&t->loop, &older.done);
    assert_string_equal(fake_value(&t->f, "{k}"), "later");
    assert_int_equal(t->c->given_ups.count, 0);
    stop(t);
}

/* Broken: what was executed after all would be taken for void, or the other way
 * round. */
TEST(what_was_executed_stays_executed)
{
    struct fixture *t = begin_once(3);
    struct fake_node *n = falls_asleep(t, "k");

    wakes_up(t, n, "k"); /* before anything else is written */
    assert_string_equal(fake_value(&t->f, "k"), "given up");
    assert_int_equal(set_within(t, "k", "later", NULL), COAT_OK);
    assert_string_equal(fake_value(&t->f, "k"), "later");
    stop(t);
}

/* Broken: behind a write that was given up a client would stand still, or send
 * what nobody could tell from its copies. */
TEST(a_write_that_waits_ends_as_not_executed)
{
    struct fixture *t = begin_once(3);
    struct answer a, b;
    unsigned n;

    assert_int_equal(set(t, "k", "first").status, COAT_OK);
    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].mode = FAKE_SILENT;
    assert_int_equal(set_within(t, "k", "given up", &brief), COAT_UNKNOWN);
    n = t->f.n_log;
    assert_int_equal(set_within(t, "k", "waits", &brief), COAT_TIMEOUT);
    start_set(t, "k", "waits, too", NULL, &a);
    start_set(t, "k", "last", NULL, &b);
    uv_run(&t->loop, UV_RUN_NOWAIT);
    assert_int_equal(t->f.n_log, n);
    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].mode = FAKE_SERVE;
    run_until(&t->loop, &a.done);
    run_until(&t->loop, &b.done);
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(b.status, COAT_OK);
    assert_string_equal(fake_value(&t->f, "k"), "last");
    stop(t);
}

/* Broken: after an outage each of thousands of writes would cost another
 * request before its key could be written again. */
TEST(one_answer_settles_all_that_is_older)
{
    enum { WRITES = 200 };
    struct fixture *t = begin_once(1);
    struct answer a[WRITES];
    struct fake_node *n = &t->f.nodes[0];
    unsigned before;

    assert_int_equal(set(t, "{k}", "first").status, COAT_OK);
    n->mode = FAKE_SILENT;
    for (unsigned i = 0; i < WRITES; i++) {
        char key[16];
        snprintf(key, sizeof key, "{k}%u", i);
        start_set(t, key, "given up", &brief, &a[i]);
    }
    for (unsigned i = 0; i < WRITES; i++) {
        run_until(&t->loop, &a[i].done);
        assert_int_equal(a[i].status, COAT_UNKNOWN);
    }
    assert_int_equal(t->c->given_ups.count, WRITES);
    n->mode = FAKE_SERVE;
    before = n->requests;
    assert_int_equal(set(t, "{k}", "later").status, COAT_OK);
    assert_int_equal(n->requests, before + 2);
    assert_int_equal(set(t, "{k}", "and later").status, COAT_OK);
    assert_int_equal(n->requests, before + 3);
    stop(t);
}

/* Broken: what one group was told would count for another, which then executes
 * a late copy. The client hears of both moves afterwards. */
TEST(an_answer_about_another_slot_settles_nothing)
{
    struct fixture *t = begin_once(1);
    struct fake_node *n = &t->f.nodes[0];
    unsigned group = fake_group(&t->f, "k"), i = 0;
    char other[16];

    do
        snprintf(other, sizeof other, "k%u", i++);
    while (fake_group(&t->f, other) != group);
    assert_int_equal(set(t, "k", "first").status, COAT_OK);
    n->mode = FAKE_HOLD;
    assert_int_equal(set_within(t, "k", "given up", &brief), COAT_UNKNOWN);
    n->mode = FAKE_SERVE;
    fake_take(&t->f, other, group % 8 + 1);
    assert_int_equal(set(t, other, "v").status, COAT_OK);
    fake_take(&t->f, "k", (group + 1) % 8 + 1);
    while (t->c->routes.map->epoch != t->f.map->epoch) {
        map_fetch_want(t->c);
        assert_int_equal(get(t, "k").status, COAT_OK);
    }
    assert_int_equal(set(t, "k", "later").status, COAT_OK);
    fake_release(n, false);
    assert_string_equal(fake_value(&t->f, "k"), "later");
    stop(t);
}

/* Broken: a transaction would come late over a key that is not its first. */
TEST(all_keys_of_a_transaction_are_settled)
{
    struct fixture *t = begin_once(1);
    struct coat_transaction *x = coat_transaction_new();
    struct answer a = {0};
    unsigned before;

    assert_int_equal(set(t, "a", "first").status, COAT_OK);
    coat_transaction_set(x, COAT_STR("a"), COAT_STR("1"), NULL);
    coat_transaction_set(x, COAT_STR("b"), COAT_STR("2"), NULL);
    t->f.nodes[0].mode = FAKE_SILENT;
    assert_int_equal(coat_transact(t->c, x, &brief, answer_take, &a), COAT_OK);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_UNKNOWN);
    t->f.nodes[0].mode = FAKE_SERVE;
    before = t->f.nodes[0].requests;
    assert_int_equal(set(t, "b", "later").status, COAT_OK);
    assert_int_equal(t->f.nodes[0].requests, before + 2);
    coat_transaction_free(x);
    stop(t);
}

/* Broken: a late copy would undo what a transaction has written under a key
 * that is not its first. */
TEST(a_transaction_waits_for_all_of_its_keys)
{
    struct fixture *t = begin_once(1);
    struct coat_transaction *x = coat_transaction_new();
    struct answer a = {0};
    unsigned before;

    assert_int_equal(set(t, "a", "first").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_SILENT;
    assert_int_equal(set_within(t, "b", "given up", &brief), COAT_UNKNOWN);
    t->f.nodes[0].mode = FAKE_SERVE;
    before = t->f.nodes[0].requests;
    coat_transaction_set(x, COAT_STR("a"), COAT_STR("1"), NULL);
    coat_transaction_set(x, COAT_STR("b"), COAT_STR("2"), NULL);
    assert_int_equal(coat_transact(t->c, x, NULL, answer_take, &a), COAT_OK);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(t->f.nodes[0].requests, before + 2);
    assert_string_equal(fake_value(&t->f, "b"), "2");
    coat_transaction_free(x);
    stop(t);
}

/* Broken: a program that goes on through an outage would hold ever more, or be
 * refused for good. */
TEST(what_is_unsettled_is_bounded_and_makes_room)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t = calloc(1, sizeof *t);
    struct answer a[8];
    enum coat_status rv = COAT_BUSY;

    o.requests_max = 8;
    start(t, 1, o);
    assert_int_equal(set(t, "k", "first").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_SILENT;
    for (unsigned i = 0; i < 8; i++)
        start_set(t, (const char[][4]){"a", "b", "c", "d", "e", "f", "g",
                                       "h"}[i], "v", &brief, &a[i]);
    for (unsigned i = 0; i < 8; i++)
        run_until(&t->loop, &a[i].done);
    assert_int_equal(coat_set(t->c, COAT_STR("k"), COAT_STR("v"), NULL,
                              answer_take, &a[0]),
                     COAT_BUSY);
    t->f.nodes[0].mode = FAKE_SERVE;
    while (rv == COAT_BUSY) {
        assert_int_equal(get(t, "k").status, COAT_OK); /* reads go on */
        a[0] = (struct answer){0};
        rv = coat_set(t->c, COAT_STR("k"), COAT_STR("w"), NULL, answer_take,
                      &a[0]);
    }
    run_until(&t->loop, &a[0].done);
    assert_int_equal(a[0].status, COAT_OK);
    stop(t);
}

/* Broken: after an outage room would come back by one slot in a second. */
TEST(room_is_made_in_all_slots_once_the_group_answers)
{
    enum { WRITES = 16 };
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t = calloc(1, sizeof *t);
    struct answer a[WRITES];
    char key[16];

    o.requests_max = WRITES;
    start(t, 1, o);
    assert_int_equal(set(t, "k", "first").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_SILENT;
    for (unsigned n = 0, i = 0; n < WRITES; i++) {
        snprintf(key, sizeof key, "k%u", i);
        if (fake_group(&t->f, key) == fake_group(&t->f, "k"))
            start_set(t, key, "v", &brief, &a[n++]);
    }
    for (unsigned i = 0; i < WRITES; i++)
        run_until(&t->loop, &a[i].done);
    t->f.nodes[0].mode = FAKE_SERVE;
    for (unsigned walk = 0; walk < 2; walk++) {
        t->c->ticks = 0;
        settle_tick(t->c);
        while (t->c->calls.count)
            uv_run(&t->loop, UV_RUN_ONCE);
    }
    assert_in_range(t->c->given_ups.count, 0, WRITES / 2);
    stop(t);
}

/* Broken: a group that is stuck would keep all others from forgetting results,
 * until they refuse the client. */
TEST(each_group_knows_the_client_by_another_name)
{
    struct fixture *t = begin_once(1);
    struct answer stuck;
    unsigned other = 0;
    char key[16] = "k";

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_HOLD;
    start_set(t, "k", "stuck", NULL, &stuck);
    while (!t->f.nodes[0].n_held)
        uv_run(&t->loop, UV_RUN_ONCE);
    t->f.nodes[0].mode = FAKE_SERVE;
    while (fake_group(&t->f, key) == fake_group(&t->f, "k"))
        snprintf(key, sizeof key, "k%u", ++other);
    for (unsigned i = 1; i <= 10; i++) {
        assert_int_equal(set(t, key, "v").status, COAT_OK);
        assert_int_equal(t->f.acknowledged, i);
    }
    fake_release(&t->f.nodes[0], false);
    run_until(&t->loop, &stuck.done);
    stop(t);
}

/* ---- writes of one key whose answers are lost ---- */

/* Only the test says when a node has been silent for too long. */
static struct fixture *begin_patient(void)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t = calloc(1, sizeof *t);

    o.timeout = 120000;
    start(t, 3, o);
    t->c->settings.attempt_timeout = MS(UINT32_MAX);
    assert_int_equal(set(t, "k", "-").status, COAT_OK);
    fake_leader(&t->f, "k")->mode = FAKE_HOLD;
    return t;
}

/* The leader of "k" gets `count` writes, executes those in `mask` and refuses
 * the others. Nobody hears of either, and another node leads. */
static struct fake_node *executes(struct fixture *t, unsigned count,
                                  unsigned mask)
{
    struct fake_node *n = fake_leader(&t->f, "k");

    while (n->n_held < count)
        uv_run(&t->loop, UV_RUN_ONCE);
    for (unsigned i = 0; i < count && mask >> i; i++)
        if (mask >> i & 1)
            fake_execute_held(n, i);
    fake_lead(&t->f, "k", fake_other(&t->f, "k")->id);
    n->mode = FAKE_SERVE;
    return n;
}

/* What was sent has waited too long for its answer. */
static void too_long(struct fixture *t)
{
    uint64_t sent = uv_now(&t->loop);

    while (uv_now(&t->loop) < sent + 2)
        uv_update_time(&t->loop);
    t->c->settings.attempt_timeout = MS(1);
    links_check(t->c);
    t->c->settings.attempt_timeout = MS(UINT32_MAX);
}

static void start_append(struct fixture *t, const char *text,
                         const struct coat_call *how, struct answer *a)
{
    const struct operation o = {.op = OP_APPEND, .key = slice_str("k"),
                                .value = slice_str(text)};

    *a = (struct answer){0};
    assert_int_equal(operate_submit(t->c, &o, how, answer_take, a), COAT_OK);
}

static void lose_answers(unsigned mask, bool broken)
{
    static const char *const texts[] = {"a", "b", "c"};
    struct fixture *t = begin_patient();
    struct answer a[3], read = {0};
    char expected[8] = "-";
    struct fake_node *n;

    for (unsigned i = 0; i < 3; i++)
        start_append(t, texts[i], NULL, &a[i]);
    n = executes(t, 3, mask);
    if (broken)
        fake_break(n);
    else
        too_long(t);
    assert_int_equal(coat_get(t->c, COAT_STR("k"), NULL, answer_take, &read),
                     COAT_OK);
    for (unsigned i = 0; i < 3; i++) {
        bool overtaken = !(mask >> i & 1) && mask >> i;
        run_until(&t->loop, &a[i].done);
        assert_int_equal(a[i].status, overtaken ? COAT_TIMEOUT : COAT_OK);
        if (!overtaken)
            strcat(expected, texts[i]);
    }
    run_until(&t->loop, &read.done);
    assert_int_equal(read.size, strlen(expected));
    fake_lead(&t->f, "k", n->id);
    fake_release(n, true); /* the first copies come after all */
    assert_string_equal(fake_value(&t->f, "k"), expected);
    assert_int_equal(t->c->given_ups.count, 0);
    stop(t);
}

/* Broken: a write that was refused would be sent again behind a later one that
 * was executed unheard; or one would fail that nothing has overtaken. */
TEST(lost_writes_keep_their_order_whichever_were_executed)
{
    for (unsigned mask = 0; mask < 8; mask++) {
        lose_answers(mask, true);
        lose_answers(mask, false);
    }
}

/* Broken: the same, though the refusal of the first has come. */
TEST(a_refused_write_does_not_follow_a_lost_one)
{
    struct fixture *t = begin_patient();
    struct fake_node *n = fake_leader(&t->f, "k");
    struct answer a, b;

    start_append(t, "a", NULL, &a);
    start_append(t, "b", NULL, &b);
    (void)executes(t, 2, 2);
    fake_operate_answer(n->held[0].conn, &n->held[0].header, (struct slice){0},
                        STATUS_NOT_LEADER, (struct hint){0});
    while (!t->c->counters.redirects)
        uv_run(&t->loop, UV_RUN_ONCE);
    fake_break(n);
    run_until(&t->loop, &a.done);
    run_until(&t->loop, &b.done);
    assert_int_equal(a.status, COAT_NOT_LEADER);
    assert_int_equal(b.status, COAT_OK);
    assert_string_equal(fake_value(&t->f, "k"), "-b");
    stop(t);
}

/* Broken: the same, when the later one is answered and the first is not. */
TEST(a_silent_write_does_not_follow_an_answered_one)
{
    struct fixture *t = begin_patient();
    struct fake_node *n;
    struct answer a, b;

    start_append(t, "a", NULL, &a);
    start_append(t, "b", NULL, &b);
    n = executes(t, 2, 2);
    fake_operate_answer(n->held[1].conn, &n->held[1].header,
                        buf_slice(&t->f.results[1].reply), STATUS_OK,
                        (struct hint){0});
    run_until(&t->loop, &b.done);
    too_long(t);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_TIMEOUT);
    assert_non_null(strstr(a.detail, "a later write"));
    assert_string_equal(fake_value(&t->f, "k"), "-b");
    stop(t);
}

/* Broken: the same, when the time of the later one is over first. */
TEST(a_write_does_not_follow_one_that_was_given_up)
{
    const struct coat_call shorter = {.timeout = 60000};
    struct fixture *t = begin_patient();
    const struct outcome over = {.status = STATUS_TIMEOUT};
    struct answer a, b;

    start_append(t, "a", NULL, &a);
    start_append(t, "b", &shorter, &b);
    (void)executes(t, 2, 2);
    too_long(t);
    engine_finish(t->c, t->c->ready.last, &over);
    assert_int_equal(b.status, COAT_UNKNOWN);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_TIMEOUT);
    assert_string_equal(fake_value(&t->f, "k"), "-b");
    stop(t);
}

/* Broken: a write whose condition did not hold, or that found nothing, would
 * be an error after each failover if a later one was executed. */
TEST(a_first_result_is_not_taken_for_that_of_a_void)
{
    const struct operation ops[] = {
        {.op = OP_SET, .key = slice_str("k"), .flags = OPERATION_IF_ABSENT},
        {.op = OP_DELETE, .key = slice_str("k")},
        {.op = OP_DELETE, .key = slice_str("k")},
        {.op = OP_SET, .key = slice_str("k"), .value = slice_str("last"),
         .flags = OPERATION_IF_ABSENT},
    };
    static const enum coat_status ends[] = {COAT_NOT_MET, COAT_OK,
                                            COAT_NOT_FOUND, COAT_OK};

    for (unsigned done = 0; done <= 4; done++) {
        struct fixture *t = begin_patient();
        struct answer a[4] = {0};
        for (unsigned i = 0; i < 4; i++)
            assert_int_equal(
                operate_submit(t->c, &ops[i], NULL, answer_take, &a[i]),
                COAT_OK);
        fake_break(executes(t, 4, (1u << done) - 1));
        for (unsigned i = 0; i < 4; i++) {
            run_until(&t->loop, &a[i].done);
            assert_int_equal(a[i].status, ends[i]);
        }
        assert_string_equal(fake_value(&t->f, "k"), "last");
        stop(t);
    }
}

/* Broken: the late answer to a first copy, which has found the void's result,
 * would be taken for the answer to the write that was sent anew. */
TEST(a_write_that_begins_anew_has_another_call)
{
    struct fixture *t = begin_patient();
    struct fake_node *n = fake_leader(&t->f, "k");
    struct answer a, b;

    start_append(t, "a", NULL, &a);
    start_append(t, "b", NULL, &b);
    while (n->n_held < 2)
        uv_run(&t->loop, UV_RUN_ONCE);
    too_long(t);
    for (struct peer *p = t->c->peers; p; p = p->next)
        p->suspect_until = (instant){0}; /* the same connection again */
    for (unsigned i = 2; i < 4; i++) {   /* the void of b; a */
        while (n->n_held <= i)
            uv_run(&t->loop, UV_RUN_ONCE);
        fake_execute_held(n, i);
        fake_operate_answer(n->held[i].conn, &n->held[i].header,
                            buf_slice(&t->f.results[i - 1].reply), STATUS_OK,
                            (struct hint){0});
    }
    while (n->n_held < 5)
        uv_run(&t->loop, UV_RUN_ONCE);
    fake_release(n, false);
    run_until(&t->loop, &b.done);
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(b.status, COAT_OK);
    assert_int_equal(b.attempts, 2);
    assert_string_equal(fake_value(&t->f, "k"), "-ab");
    stop(t);
}

/* Broken: after a failover a long pipeline would go one write at a time. */
TEST(the_voids_of_a_pipeline_go_together)
{
    enum { WRITES = 500 };
    struct fixture *t = begin_patient();
    struct answer *a = calloc(WRITES, sizeof *a);
    struct fake_node *next;
    char value[16];

    for (unsigned i = 0; i < WRITES; i++) {
        snprintf(value, sizeof value, "%u", i);
        start_set(t, "k", value, NULL, &a[i]);
    }
    (void)executes(t, WRITES, 0);
    next = fake_leader(&t->f, "k");
    next->mode = FAKE_HOLD;
    assert_true(routes_set_leader(
        &t->c->routes, fake_hint(&t->f, fake_group(&t->f, "k")).group,
        next->id));
    while (t->c->ready.count < WRITES) /* bytes in flight count as movement */
        too_long(t);
    for (unsigned round = 0; round < 3; round++) { /* voids, first, rest */
        while (next->n_held < (round == 1 ? 1 : WRITES - 1))
            uv_run(&t->loop, UV_RUN_ONCE);
        fake_release(next, false);
    }
    for (unsigned i = 0; i < WRITES; i++) {
        run_until(&t->loop, &a[i].done);
        assert_int_equal(a[i].status, COAT_OK);
        assert_int_equal(a[i].version, i + 2);
    }
    free(a);
    stop(t);
}
