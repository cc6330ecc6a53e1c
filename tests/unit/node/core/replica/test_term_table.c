/* test_term_table.c - terms that one thread publishes and others read. */
#include "tests/unit/node/core/core_test.h"

#include <pthread.h>

#include "node/core/replica/term_table.h"

enum { SHARDS = 3, WRITES = 300000 };

static struct term_table table;

static void put(uint32_t group, uint64_t replica, uint64_t term)
{
    term_table_put(&table, SHARDS, (struct replica_term){group, replica, term});
}

static struct replica_term get(uint32_t group)
{
    return term_table_get(&table, SHARDS, group);
}

TEST(a_lookup_finds_the_last_write)
{
    assert_int_equal(get(0).replica, 0);
    put(0, 7, 3);
    put(0, 7, 4);
    assert_int_equal(get(0).replica, 7);
    assert_int_equal(get(0).term, 4);
    atomic_fetch_add(&table.rows[0].sequence, 1); /* a write is under way */
    assert_int_equal(get(0).replica, 0);
    atomic_fetch_add(&table.rows[0].sequence, 1);
    put(0, 0, 0);
    assert_int_equal(get(0).replica, 0);
}

/* Groups that collide in the table must belong to the same shard. Otherwise two
 * threads would write one row. */
TEST(only_groups_of_one_shard_share_a_row)
{
    unsigned evictions = 0;

    for (uint32_t group = 2; group < 4 * TERM_TABLE_ROWS; group++) {
        put(1, 7, 3);
        put(group, 8, 3);
        if (get(1).replica == 7)
            continue;
        assert_int_equal(get(1).replica, 0);
        assert_int_equal(group % SHARDS, 1);
        evictions++;
    }
    assert_true(evictions > 0);
}

static void *write_terms(void *arg)
{
    _Atomic uint64_t *written = arg;

    for (uint64_t term = 1; term <= WRITES; term++) {
        put(5, term * 2, term);
        atomic_store(written, term);
    }
    return NULL;
}

TEST(a_reader_sees_no_torn_or_old_row)
{
    _Atomic uint64_t written = 0;
    unsigned wrong = 0;
    pthread_t writer;

    put(5, 0, 0);
    assert_int_equal(pthread_create(&writer, NULL, write_terms, &written), 0);
    for (uint64_t before = 0; before < WRITES; before = atomic_load(&written)) {
        struct replica_term v = get(5);
        wrong += v.replica && (v.replica != v.term * 2 || v.term < before);
    }
    assert_int_equal(pthread_join(writer, NULL), 0);
    assert_int_equal(wrong, 0);
    assert_int_equal(get(5).term, WRITES);
}
