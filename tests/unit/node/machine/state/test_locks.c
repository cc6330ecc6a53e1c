/* test_locks.c - which transaction round may lock slots, and how locks are
 * stored. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/state/locks.h"
#include "tests/sim/cluster/mem_store.h"

static const struct round_id early = {5, 1}, holder = {7, 1}, late = {9, 1};
static struct locks l;
static struct write_set set;

static int release(void **state UNUSED)
{
    locks_release(&l);
    write_set_release(&set);
    set = (struct write_set){0};
    return 0;
}

static struct slot_set only(unsigned slot)
{
    struct slot_set slots = {0};

    slot_set_add(&slots, slot);
    return slots;
}

static void take(uint32_t keyspace, unsigned slot)
{
    const struct slot_set slots = only(slot);

    assert_int_equal(locks_admit(&l, keyspace, holder), STATUS_OK);
    locks_acquire(&l, keyspace, holder, &slots, 0, 10, &set);
}

static bool is_locked(unsigned slot)
{
    const struct slot_set slots = only(slot);

    return locks_overlap(&l, &slots);
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, release)

FIXTURE_TEST(one_round_locks_at_a_time_and_only_once)
{
    take(3, 100);
    take(3, 200);
    assert_true(is_locked(100) && is_locked(200) && !is_locked(101));
    assert_int_equal(locks_admit(&l, 3, late), STATUS_NOT_MET);
    assert_int_equal(locks_admit(&l, 3, (struct round_id){7, 2}),
                     STATUS_NOT_MET);
    assert_int_equal(locks_admit(&l, 4, late), STATUS_OK);
    locks_advance(&l, locks_held(&l, 3, TXN_LANE_QUICK), 11, &set);
    assert_int_equal(locks_admit(&l, 3, holder), STATUS_STALE_REQUEST);
    locks_finish(&l, 3, holder, 12, &set);
    assert_false(locks_overlap(&l, NULL));
    assert_int_equal(locks_admit(&l, 3, early), STATUS_STALE_REQUEST);
    assert_int_equal(locks_admit(&l, 3, holder), STATUS_STALE_REQUEST);
    assert_int_equal(locks_admit(&l, 3, late), STATUS_OK);
}

/* Would break: a lock request that arrives after its transaction's abort still
 * takes locks; or one transaction's abort releases another's locks. */
FIXTURE_TEST(an_abort_concerns_only_its_round)
{
    take(3, 100);
    locks_finish(&l, 3, late, 11, &set);
    locks_finish(&l, 3, early, 12, &set);
    take(3, 200);
    assert_true(is_locked(100));
    locks_finish(&l, 3, holder, 13, &set);
    assert_int_equal(locks_admit(&l, 3, late), STATUS_STALE_REQUEST);
}

FIXTURE_TEST(the_lanes_share_neither_slots_nor_records)
{
    const struct round_id slow = {ROUND_SLOW_LANE | 8, 1};
    struct slot_set slots = only(100);
    struct mem_table store = {0};

    take(4, 1);
    locks_acquire(&l, 3, slow, &slots, 0, 9, &set);
    take(3, 100);
    take(3, 200);
    slots = only(200);
    locks_acquire(&l, 3, slow, &slots, 0, 11, &set);
    mem_table_apply(&store, &set);
    locks_release(&l);
    for (unsigned i = 0; i < store.n; i++)
        assert_int_equal(locks_load(&l, mem_row_key(&store.v[i]),
                                    mem_row_value(&store.v[i])),
                         STATUS_OK);
    assert_int_equal(locks_holder(&l, 3, 100)->lane, TXN_LANE_SLOW);
    assert_int_equal(slot_set_count(&locks_holder(&l, 3, 100)->slots), 1);
    assert_int_equal(slot_set_count(&locks_holder(&l, 3, 200)->slots), 1);
    assert_true(locks_slots(&l, 3, &slots));
    assert_int_equal(slot_set_count(&slots), 2);
    locks_finish(&l, 3, holder, 12, &set);
    assert_true(is_locked(100) && !is_locked(200));
    locks_finish(&l, 3, slow, 13, &set);
    assert_int_equal(locks_admit(&l, 3, slow), STATUS_STALE_REQUEST);
    assert_int_equal(locks_admit(&l, 3, late), STATUS_OK);
    locks_drop(&l, 3, 3, &set);
    mem_table_apply(&store, &set);
    assert_int_equal(store.n, 1);
    mem_table_release(&store);
}

FIXTURE_TEST(the_records_bring_it_back)
{
    struct mem_table store = {0};
    struct slice key, value;
    struct buf bad = {0};

    for (uint32_t keyspace = 4; keyspace; keyspace--)
        take(keyspace, keyspace);
    locks_advance(&l, locks_held(&l, 1, TXN_LANE_QUICK), 11, &set);
    locks_finish(&l, 4, holder, 12, &set);
    locks_drop(&l, 2, 3, &set);
    assert_int_equal(l.n, 2);
    mem_table_apply(&store, &set);
    locks_release(&l);
    assert_int_equal(store.n, 2);
    for (unsigned i = 2; i--;) {
        key = mem_row_key(&store.v[i]);
        value = mem_row_value(&store.v[i]);
        assert_int_equal(locks_load(&l, key, value), STATUS_OK);
    }
    assert_true(is_locked(1) && !is_locked(2) && !is_locked(4));
    assert_int_equal(locks_held(&l, 1, TXN_LANE_QUICK)->chunk, 1);
    assert_int_equal(locks_admit(&l, 4, holder), STATUS_STALE_REQUEST);

    assert_int_equal(locks_load(&l, slice_of(key.data, 4), value),
                     STATUS_CORRUPT);
    for (size_t size = 0; size < 32; size++)
        assert_int_equal(locks_load(&l, key, slice_of(value.data, size)),
                         STATUS_CORRUPT);
    buf_append(&bad, value.data, value.size);
    bad.data[0] = 3;
    assert_int_equal(locks_load(&l, key, buf_slice(&bad)),
                     STATUS_WRONG_VERSION);
    buf_release(&bad);
    mem_table_release(&store);
}
