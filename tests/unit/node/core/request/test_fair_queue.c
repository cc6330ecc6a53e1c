/* test_fair_queue.c - who gets into a batch. A script's source is its kind. */
#include "tests/unit/test.h"

#include "node/core/request/fair_queue.h"
#include "proto/base/rng.h"
#include "proto/call/eval.h"

enum { REQUESTS = 4000, BATCH_MAX = 256, SENDERS = 40 };

static struct request_of_test {
    struct fair_item turn;
    unsigned sender, ms;
    bool ended;
} all[REQUESTS], *batch[BATCH_MAX];
static unsigned n_all, n_batch;
static struct fair_queue *queue;

static int begin(void **state UNUSED)
{
    queue = fair_queue_new();
    n_all = 0;
    return 0;
}

static int end(void **state UNUSED)
{
    fair_queue_free(queue);
    return 0;
}

#define QUEUE_TEST(f) TEST_WITH(f, begin, end)

static struct request_of_test *add(unsigned sender, char kind, unsigned ms)
{
    const struct slice words[] = {slice_of(&kind, 1), slice_str("0")};
    struct request_of_test *x = &all[n_all++];
    struct buf value = {0};
    struct operation o;

    assert_true(n_all <= REQUESTS);
    assert_null(eval_encode(words, 2, false, &value, &o));
    *x = (struct request_of_test){.sender = sender, .ms = ms};
    fair_queue_add(queue, &x->turn, 1, sender, &o);
    buf_release(&value);
    return x;
}

static struct request_of_test *next(void)
{
    struct fair_item *x = fair_queue_next(queue);

    return x ? CONTAINER_OF(x, struct request_of_test, turn) : NULL;
}

static void choose(duration waited)
{
    struct request_of_test *x;

    fair_queue_begin(queue, waited);
    for (n_batch = 0; n_batch < BATCH_MAX && (x = next());) {
        batch[n_batch++] = x;
        if (fair_queue_take(queue, &x->turn))
            break;
    }
}

static void finish(struct request_of_test *x, unsigned done)
{
    fair_queue_charge(&x->turn, x->ms, done);
    fair_queue_remove(queue, &x->turn);
    x->ended = true;
}

/* Runs the start of a batch. */
static void run(duration waited, unsigned most)
{
    choose(waited);
    for (unsigned i = 0; i < MIN_OF(n_batch, most); i++)
        finish(batch[i], MIN_OF(n_batch, most));
}

QUEUE_TEST(kinds_get_equal_time_in_batches_of_bounded_cost)
{
    unsigned ms[2] = {0};

    for (unsigned i = 0; i < 2000; i++)
        add(i, i < 1000 ? 'a' : 'b', i < 1000 ? 5 : 1);
    run(MS(0), 2);
    for (unsigned i = 0; i < 50; i++) {
        const unsigned before = ms[0] + ms[1];
        run(MS(0), BATCH_MAX);
        for (unsigned k = 0; k < n_batch; k++)
            ms[batch[k]->ms == 1] += batch[k]->ms;
        assert_in_range(ms[0] + ms[1] - before, 19, 25);
    }
    assert_in_range(ms[0], ms[1] - 10, ms[1] + 10);
}

/* Would break: large writes run quickly, but each takes a whole commit. */
QUEUE_TEST(a_kind_that_fills_batches_pays_for_their_commits)
{
    const struct request_of_test *second;

    add(0, 'a', 30);
    second = add(0, 'a', 30);
    for (unsigned i = 1; i < 100; i++)
        add(i, 'b', 0);
    for (unsigned i = 0; i < 7; i++) {
        struct request_of_test *x;

        fair_queue_begin(queue, MS(0));
        x = next();
        fair_queue_take(queue, &x->turn);
        finish(x, 1);
    }
    assert_true(second->ended);
}

/* Would break: each new kind starts without debt, and virtual time stops. */
QUEUE_TEST(ever_new_kinds_do_not_starve_an_old_one)
{
    const struct request_of_test *second;

    add(0, 0, 20);
    second = add(0, 0, 20);
    for (unsigned i = 1; i < 100; i++) {
        struct request_of_test *x;

        add(i, (char)i, 0);
        fair_queue_begin(queue, MS(0));
        x = next();
        fair_queue_take(queue, &x->turn);
        finish(x, 1);
    }
    assert_true(second->ended);
}

QUEUE_TEST(cheap_pipelines_of_mixed_kinds_fill_their_batches)
{
    for (unsigned i = 0; i < 4 * BATCH_MAX; i++)
        add(i % 2, (char)('a' + i % 3), 0);
    for (unsigned i = 0; i < 4; i++) {
        run(MS(0), BATCH_MAX);
        assert_int_equal(n_batch, BATCH_MAX);
    }
}

QUEUE_TEST(the_newest_and_the_oldest_of_a_kind_alternate)
{
    for (unsigned i = 0; i < 100; i++)
        add(i, 'a', 50);
    for (unsigned i = 0; i < 10; i++) {
        const struct request_of_test *late = add(100 + i, 'a', 50);
        run(MS(1000), 1);
        run(MS(1000), 1);
        assert_true(late->ended && all[i].ended);
    }
}

QUEUE_TEST(a_promoted_request_leads_every_other_batch_at_most)
{
    struct request_of_test *x = add(0, 'a', 0);

    add(1, 'b', 0);
    for (unsigned i = 0; i < 4; i++) {
        fair_queue_charge(&x->turn, 100, 1);
        choose(MS(0));
        assert_int_equal(batch[0] == x, i % 2);
        fair_queue_promote(queue, &x->turn);
    }
}

static void time_out(struct request_of_test *x, instant now)
{
    fair_queue_keep_place(&x->turn, now);
    fair_queue_remove(queue, &x->turn);
    x->ended = true;
}

QUEUE_TEST(a_place_is_kept_for_a_while_and_for_one_run)
{
    const struct request_of_test *late, *retry, *second;

    for (unsigned i = 0; i < 3; i++)
        add(i, 'a', 0);
    time_out(&all[0], (instant){1000});
    time_out(&all[1], (instant){9000});
    fair_queue_expire(queue, (instant){9500});
    choose(MS(0));
    assert_int_equal(n_batch, 1);
    late = add(0, 'a', 0);
    retry = add(1, 'a', 0);
    second = add(1, 'a', 0);
    run(MS(0), 1);
    assert_true(retry->ended);
    choose(MS(0));
    assert_true(batch[0] == &all[2] && batch[1] == late && batch[2] == second);
}

static void assert_follows_its_sender(const struct request_of_test *x)
{
    for (const struct request_of_test *y = all; y < x; y++) {
        bool is_before = y->ended || y->sender != x->sender;
        for (unsigned i = 0; !is_before && i < n_batch; i++)
            is_before = batch[i] == y;
        assert_true(is_before);
    }
}

/* Requests of more kinds than the queue tells apart are skipped, removed during
 * a pass, timed out, promoted and left unfinished. */
QUEUE_TEST(senders_keep_their_order_and_every_request_ends)
{
    struct request_of_test *x;
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned pass = 0; pass < 1000; pass++) {
        for (unsigned i = rng_next(&rng) % 20; i && pass < 200; i--)
            add(rng_next(&rng) % SENDERS, (char)('A' + rng_next(&rng) % 40),
                rng_next(&rng) % 4);
        fair_queue_expire(queue, (instant){1 + pass * 500});
        fair_queue_begin(queue, MS(rng_next(&rng) % 100));
        for (n_batch = 0; n_batch < BATCH_MAX && (x = next());) {
            const unsigned fate = rng_next(&rng) % 8;
            assert_false(x->ended);
            assert_follows_its_sender(x);
            if (fate == 0)
                finish(x, 1);
            else if (fate == 2)
                time_out(x, (instant){1 + pass * 500});
            else if (fate == 1)
                fair_queue_promote(queue, &x->turn);
            else if (fair_queue_take(queue, &(batch[n_batch++] = x)->turn))
                break;
        }
        for (unsigned i = 0; i < n_batch && rng_next(&rng) % 8; i++)
            finish(batch[i], n_batch);
    }
    for (unsigned i = 0; i < SENDERS; i++)
        assert_null(fair_queue_find(queue, 1, i));
}
