/* test_assignments.c - merging and bounds; test_watcher.c has the faults. */
#include "tests/unit/test.h"

#include "node/front/redis/sentinel/assignments.h"

#define NAME slice_str("app9") /* its home is node 1 */

static struct sentinel_node nodes[] = {
    {.id = 1, .state = SENTINEL_RETURNING},
    {.id = 2, .state = SENTINEL_ESTABLISHED},
    {.id = 3, .state = SENTINEL_ESTABLISHED}};
static const struct sentinel_view view = {nodes, ARRAY_LEN(nodes), true};

static void merge(struct sentinel_assignments *a, uint32_t hash, uint32_t node,
                  uint32_t version)
{
    uint8_t bytes[SENTINEL_ASSIGNMENT_BYTES];

    put_u32(bytes, hash);
    put_u32(bytes + 4, node);
    put_u32(bytes + 8, version);
    sentinel_assignments_merge(a, slice_of(bytes, sizeof bytes));
}

static uint32_t master(const struct sentinel_assignments *a)
{
    return sentinel_assignments_master(a, &view, NAME)->id;
}

/* Breaks if sentinels that move a name at the same time disagree for good. */
TEST(the_order_of_merges_does_not_matter)
{
    static const uint32_t versions[] = {5, 5, 4};

    for (unsigned first = 0; first < 3; first++) {
        struct sentinel_assignments a = {0};
        for (unsigned i = first; i < first + 3; i++)
            merge(&a, sentinel_view_hash(NAME), i % 3 + 1, versions[i % 3]);
        assert_int_equal(master(&a), 2);
    }
}

/* Breaks if a rebalance skips a restarted node, or a late report undoes it. */
TEST(a_rebalance_returns_a_name_to_its_home)
{
    struct sentinel_assignments a = {0};

    merge(&a, sentinel_view_hash(NAME), 3, 7);
    assert_true(sentinel_assignments_rebalance(&a, &view, NAME));
    merge(&a, sentinel_view_hash(NAME), 3, 7);
    assert_int_equal(master(&a), 1);
    assert_false(sentinel_assignments_rebalance(&a, &view, NAME));
}

/* Breaks if a flood of names moves a configured one, or fills the table. */
TEST(only_unlisted_names_are_dropped)
{
    struct sentinel_assignments a = {0};

    merge(&a, sentinel_view_hash(NAME), 3, 1);
    sentinel_assignments_update(&a, &view, NAME);
    for (uint32_t hash = 0; hash < 2 * SENTINEL_ASSIGNMENTS_MAX; hash++)
        merge(&a, hash, 2, 1);
    assert_int_equal(a.n, SENTINEL_ASSIGNMENTS_MAX);
    sentinel_assignments_unlist(&a);
    assert_int_equal(a.n, 1);
    assert_int_equal(master(&a), 3);
}

/* Breaks if a restarted sentinel takes a name before it has any report. */
TEST(an_entry_yields_until_the_first_merge)
{
    struct sentinel_assignments a = {0}, b;

    sentinel_assignments_update(&a, &view, NAME);
    b = a;
    merge(&a, sentinel_view_hash(NAME), 1, 1);
    assert_int_equal(master(&a), 1);
    sentinel_assignments_merge(&b, slice_str(""));
    sentinel_assignments_update(&b, &view, NAME);
    assert_int_equal(b.v[0].version, 1);
}
