/* test_key_table.c - the tracking table. */
#include "node/front/redis/tracking/key_table.h"

#include "tests/unit/node/core/core_test.h"

/* Breaks if a key outlives its readers, removing one reader affects another, or
 * the most recently read key is evicted first. */
TEST(a_key_stays_while_it_has_readers)
{
    const struct slice a = slice_str("a"), b = slice_str("b");
    struct key_reader ann = {0}, bob = {0};
    struct key_table t;

    key_table_init(&t, 1);
    key_table_add(&t, &ann, 0, a);
    key_table_add(&t, &ann, 0, b);
    key_table_add(&t, &bob, 0, a);
    key_table_add(&t, &bob, 0, a);
    key_table_add(&t, &bob, 1, a);
    assert_true(t.keys.count == 3 && t.interests.count == 4);
    assert_ptr_equal(TAILQ_FIRST(&t.order), key_table_find(&t, 0, b));
    assert_null(key_table_interest(&t, &ann, 1, a));

    key_table_remove_all(&t, &bob);
    assert_null(key_table_find(&t, 1, a));
    key_table_remove(&t, key_table_interest(&t, &ann, 0, a));
    assert_null(key_table_find(&t, 0, a));
    key_table_remove_all(&t, &ann);
    assert_true(!t.bytes && !t.keys.count && TAILQ_EMPTY(&t.order));
}
