/* test_machine_reclaim.c - freeing the B+tree pages of deleted, expired and
 * purged collections. */
#include "tests/unit/node/machine/trees_made.h"

static void run(struct side *g, enum op op, struct buf *value)
{
    const struct operation o = {.op = op, .value = buf_slice(value),
                                .argument = op == OP_SWEEP ? g->r.index : 0};

    assert_int_equal(side_do(g, MADE_NOW + 100, &o)->status, STATUS_OK);
    buf_release(value);
}

/* Would break: the record that links a tree to its key is deleted before the
 * tree's pages, which then leak. */
TEST(the_owner_goes_with_the_last_line)
{
    struct reclaim_line l = {.tree = 7, .first = 1, .count = 2};
    struct buf value = {0};
    struct side a;

    side_init(&a, 1, 100);
    made_tree(&a, "k", 7, 4, 1);
    reclaim_add(&value, &l);
    run(&a, OP_RECLAIM, &value);
    assert_int_equal(made_count(&a, LAYOUT_PAGE), 2);
    assert_int_equal(made_count(&a, LAYOUT_OWNER), 1);
    l = (struct reclaim_line){.tree = 7, .count = UINT32_MAX, .last = true};
    reclaim_add(&value, &l);
    run(&a, OP_RECLAIM, &value);
    assert_int_equal(made_count(&a, LAYOUT_PAGE), 0);
    assert_int_equal(made_count(&a, LAYOUT_OWNER), 0);
    side_release(&a);
}

TEST(a_malformed_reclaim_stops_the_replica)
{
    const struct reclaim_line beyond = {.tree = 7, .first = 1,
                                        .count = UINT32_MAX};
    struct operation o = {.op = OP_RECLAIM, .value = slice_str("short")};
    struct buf value = {0};

    assert_int_equal(machine_reclaim_known(NULL, &o), STATUS_WRONG_VERSION);
    reclaim_add(&value, &beyond);
    o.value = buf_slice(&value);
    assert_int_equal(machine_reclaim_known(NULL, &o), STATUS_WRONG_VERSION);
    buf_release(&value);
}

/* Would break: when a large collection expires, some replicas trust the size in
 * the leader's command, skip reading the record, and never free its pages,
 * while others do. */
TEST(a_sweep_claims_nothing_of_a_tree_and_buries_it)
{
    struct operation o = rig_op(OP_EXPIRE, "k", "", OPERATION_TTL);
    struct sweep_line line = {
        .of = {MADE_NOW + 50, LAYOUT_DATA, 0, slice_str("k")}};
    struct buf value = {0};
    struct side a;

    side_init(&a, 1, 100);
    made_tree(&a, "k", 7, 4, 1);
    o.expire = 50;
    assert_int_equal(side_do(&a, MADE_NOW, &o)->status, STATUS_OK);
    line.held = sweep_held(mem_row_value(
        mem_table_get(&a.r.store, slice_of("d\0\0\0\0k", 6))));
    assert_int_equal(line.held, SWEEP_UNKNOWN);
    sweep_begin(&value);
    sweep_add(&value, &line);
    run(&a, OP_SWEEP, &value);
    assert_int_equal(made_count(&a, LAYOUT_DATA), 0);
    assert_int_equal(made_count(&a, LAYOUT_DEAD), 1);
    side_release(&a);
}

TEST(a_purge_takes_pages_and_owners)
{
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    struct buf value = {0};
    struct side a;

    side_init(&a, 1, 100);
    a.r.m.trees = 9;
    for (uint32_t keyspace = 1; keyspace <= 3; keyspace++) {
        made_put(&a, layout_page_key(key, keyspace, 9, 0), slice_str("page"));
        made_put(&a, layout_owner_key(key, keyspace, 9), slice_of("\0k", 2));
    }
    keyspace_purge_encode(2, &value);
    run(&a, OP_PURGE, &value);
    assert_int_equal(made_count(&a, LAYOUT_PAGE), 2);
    assert_int_equal(made_count(&a, LAYOUT_OWNER), 2);
    assert_null(mem_table_get(&a.r.store, layout_page_key(key, 2, 9, 0)));
    side_release(&a);
}

/* Would break: after a recovery, a group reuses B+tree IDs that its lost
 * entries had assigned, and that have since moved to other groups. */
TEST(a_recovery_skips_numbers_if_it_is_told_to)
{
    uint8_t value[SLOT_TABLE_BYTES + 16] = {0};
    struct operation o = {.op = OP_RECOVER, .argument = 5,
                          .value = slice_of(value, sizeof value - 8)};
    struct side a;

    side_init(&a, 1, 100);
    memset(value, 0xff, SLOT_TABLE_BYTES);
    put_u64(value + SLOT_TABLE_BYTES + 8, 1000);
    assert_int_equal(side_do(&a, MADE_NOW, &o)->status, STATUS_OK);
    assert_int_equal(made_count(&a, LAYOUT_NEXT_TREE), 0);
    o.argument++;
    o.value.size = sizeof value;
    assert_int_equal(side_do(&a, MADE_NOW, &o)->status, STATUS_OK);
    side_restart(&a);
    assert_int_equal(a.r.m.trees, 1000);
    side_release(&a);
}
