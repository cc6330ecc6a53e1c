/* test_keyspace_meter.c - per-keyspace request counts as keyspaces are created
 * and dropped. */
#include "tests/unit/test.h"

#include "node/shell/resources/keyspace_meter.h"

/* Would break: a node stops counting requests, or counts them for the wrong
 * keyspace, once more keyspaces have existed than its table has rows. */
TEST(rows_of_dropped_keyspaces_are_reused)
{
    static struct keyspace_meter m;
    struct map_keyspace keyspaces[] = {
        {.name = "default", .state = KEYSPACE_ACTIVE},
        {.id = 1, .name = "stays", .state = KEYSPACE_ACTIVE},
        {.name = "goes", .state = KEYSPACE_ACTIVE}};
    const struct cluster_map map = {.keyspaces = keyspaces, .n_keyspaces = 3};
    unsigned stays;

    keyspaces[2].id = 2;
    stays = keyspace_meter_count(&m, &map, slice_str("stays"));
    for (; keyspaces[2].id < 2 * KEYSPACE_METER_ROWS; keyspaces[2].id++) {
        unsigned row = keyspace_meter_count(&m, &map, slice_str("goes"));
        assert_ptr_equal(keyspace_meter_find(&m, &map, row), &keyspaces[2]);
        assert_int_equal(m.rows[row].requests, 1);
    }
    assert_int_equal(keyspace_meter_count(&m, &map, slice_str("stays")), stays);
    assert_int_equal(m.rows[stays].requests, 2);
    assert_int_equal(keyspace_meter_count(&m, &map, slice_str("")), 0);
    assert_int_equal(keyspace_meter_count(&m, &map, slice_str("default")), 0);
    assert_int_equal(m.rows[0].requests, 2);
    assert_int_equal(keyspace_meter_count(&m, &map, slice_str("none")),
                     KEYSPACE_METER_NONE);
    assert_null(keyspace_meter_find(&m, &map, KEYSPACE_METER_NONE));
}
