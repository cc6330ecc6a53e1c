/* test_sessions_index.c - hashes and heap against the plainest of models. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/state/sessions_impl.h"
#include "proto/base/rng.h"

enum { IDS = 300, SEQUENCES = 64 };

static void id_of(unsigned n, uint8_t *id)
{
    memset(id, 0, 16);
    put_u32(id + 12, n);
}

/* Rows that a removal moved have to be found again, wherever they were. */
static void results_are_found_through_any_removals(void **state)
{
    static bool there[8][SEQUENCES];
    static struct session_record record;
    struct sessions s;
    struct rng rng;
    unsigned n = 0;

    (void)state;
    sessions_init(&s, 3);
    rng_init(&rng, 5);
    for (unsigned round = 0; round < 60000; round++) {
        uint32_t client = (uint32_t)(rng_next(&rng) % 8);
        uint64_t sequence = rng_next(&rng) % SEQUENCES;
        bool *is = &there[client][sequence];
        struct session_row *row = session_row(&s, client, sequence);
        assert_int_equal(row != NULL, *is);
        if (row) {
            assert_int_equal(row->offset, client * 1000 + sequence);
            session_row_remove(&s, client, sequence);
        } else {
            session_row_add(&s, &(struct session_row){
                                    sequence, client,
                                    (uint32_t)(client * 1000 + sequence),
                                    &record});
        }
        *is = !*is;
        n = *is ? n + 1 : n - 1;
        assert_int_equal(s.n_rows, n);
    }
    sessions_release(&s);
}

/* Broken: after one burst every look would go through a table that is too large
 * for the cache, and hold its memory, for ever. */
static void the_table_becomes_small_again(void **state)
{
    static struct session_record record;
    struct sessions s;
    uint32_t largest;

    (void)state;
    sessions_init(&s, 3);
    for (uint64_t q = 1; q <= 5000; q++)
        session_row_add(&s, &(struct session_row){q, 0, (uint32_t)q, &record});
    largest = s.rows_size;
    assert_true(largest >= 10000);
    for (uint64_t q = 1; q <= 4990; q++) {
        session_row_remove(&s, 0, q);
        assert_true(s.n_rows * 2 <= s.rows_size);
        assert_true(s.n_rows * 16 >= s.rows_size || s.rows_size <= 64);
    }
    assert_true(s.rows_size <= 128);
    for (uint64_t q = 1; q <= 5000; q++) {
        const struct session_row *row = session_row(&s, 0, q);
        assert_int_equal(row != NULL, q > 4990);
        assert_true(!row || row->offset == q);
    }
    sessions_release(&s);
}

static void clients_come_and_go_and_are_found(void **state)
{
    static bool there[IDS];
    struct sessions s;
    struct rng rng;
    uint8_t id[16];

    (void)state;
    sessions_init(&s, 3);
    rng_init(&rng, 6);
    for (unsigned round = 0; round < 60000; round++) {
        unsigned n = (unsigned)(rng_next(&rng) % IDS);
        uint32_t at;
        id_of(n, id);
        at = session_find(&s, id);
        assert_int_equal(at != SESSION_NOBODY, there[n]);
        if (at != SESSION_NOBODY) {
            assert_memory_equal(s.clients[at].id, id, 16);
            session_remove(&s, at);
        } else {
            at = session_add(&s, id);
            s.clients[at].not_after_max = rng_next(&rng) % 50;
            session_later(&s, at);
        }
        there[n] = !there[n];
    }
    sessions_release(&s);
}

/* In order of time, and of id where times are equal: replicas must not differ
 * in whom they forget first. */
static void the_first_in_time_comes_first(void **state)
{
    struct sessions s;
    struct rng rng;
    uint8_t id[16], before[16] = {0};
    uint64_t last = 0;

    (void)state;
    sessions_init(&s, 3);
    rng_init(&rng, 7);
    assert_int_equal(session_first(&s), SESSION_NOBODY);
    for (unsigned n = 0; n < IDS; n++) {
        uint32_t at;
        id_of(n * 7919 % IDS, id);
        at = session_add(&s, id);
        for (unsigned k = 0; k < 3; k++) { /* it only grows */
            s.clients[at].not_after_max += rng_next(&rng) % 20;
            session_later(&s, at);
        }
    }
    for (unsigned n = 0; n < IDS; n++) {
        uint32_t at = session_first(&s);
        const struct session_client *c = &s.clients[at];
        assert_true(c->not_after_max > last ||
                    (c->not_after_max == last &&
                     (!n || memcmp(c->id, before, 16) > 0)));
        last = c->not_after_max;
        memcpy(before, c->id, 16);
        session_remove(&s, at);
    }
    assert_int_equal(session_first(&s), SESSION_NOBODY);
    sessions_release(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(results_are_found_through_any_removals),
        cmocka_unit_test(the_table_becomes_small_again),
        cmocka_unit_test(clients_come_and_go_and_are_found),
        cmocka_unit_test(the_first_in_time_comes_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
