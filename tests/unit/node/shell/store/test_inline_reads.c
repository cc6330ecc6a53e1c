/* test_inline_reads.c - when a loop reads files itself, and when it leaves
 * it. */
#include "tests/unit/node/shell/cold.h"

#include "node/shell/store/inline_reads.h"

static enum status get(struct cold *c, struct near *n, unsigned i)
{
    struct store_value v;
    struct buf key = {0};
    enum status st = near_get(n, c->store, cold_key(&key, i), SIZE_MAX, &v);

    assert_int_equal(v.bytes.size, st == STATUS_OK ? COLD_VALUE_BYTES : 0);
    store_value_release(&v);
    buf_release(&key);
    return st;
}

/* Would break: heartbeats wait behind thousands of reads. */
static void a_turn_spends_only_so_much(void **state)
{
    struct near n = {0};

    (void)state;
    near_did(&n, 0, NEAR_TURN_US - 1, false);
    assert_true(near_may(&n, NEAR_TURN_US));
    near_did(&n, NEAR_TURN_US, NEAR_TURN_US + 1, false);
    assert_false(near_may(&n, NEAR_TURN_US + 1));
    assert_false(near_is_far(&n, NEAR_TURN_US + 1));
    near_turn(&n);
    assert_true(near_may(&n, NEAR_TURN_US + 1));
}

/* Would break: a loop waits for the disk in each turn, or never tries again. */
static void after_a_sleep_workers_read_for_a_while(void **state)
{
    const uint64_t end = 300 + NEAR_AFTER_MS * UINT64_C(1000);
    struct near n = {0};

    (void)state;
    near_did(&n, 100, 300, true);
    near_turn(&n);
    assert_true(near_is_far(&n, end - 1));
    assert_false(near_may(&n, end - 1));
    assert_true(near_may(&n, end));
}

static void a_loop_reads_a_file_only_while_it_may(void **state)
{
    struct cold *c = *state;
    struct near far = {.far_until_us = UINT64_MAX};
    struct near spent = {.spent_us = NEAR_TURN_US};

    assert_int_equal(get(c, &far, 500), STATUS_INCOMPLETE);
    assert_int_equal(get(c, &spent, 500), STATUS_INCOMPLETE);
    assert_int_equal(get(c, &(struct near){0}, 500), STATUS_OK);
    assert_int_equal(get(c, &(struct near){0}, COLD_KEYS), STATUS_NOT_FOUND);
}

/* Would break: what workers have read ahead goes to a worker again. */
static void what_is_in_memory_is_read_at_any_time(void **state)
{
    struct cold *c = *state;
    struct near far = {.far_until_us = UINT64_MAX};
    struct buf key = {0};

    store_warm(c->store, cold_key(&key, 500));
    assert_int_equal(get(c, &far, 500), STATUS_OK);
    assert_int_equal(get(c, &far, 500), STATUS_OK);
    assert_int_equal(far.spent_us, 0);
    buf_release(&key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, cold_setup, cold_teardown)
        cmocka_unit_test(a_turn_spends_only_so_much),
        cmocka_unit_test(after_a_sleep_workers_read_for_a_while),
        T(a_loop_reads_a_file_only_while_it_may),
        T(what_is_in_memory_is_read_at_any_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
