/* test_machine_import.c - what moves with slots besides small records. */
#include "tests/unit/node/machine/two_groups.h"

enum { NOW = 1000000 };

static struct side a, b;
static uint8_t slots[MOVE_SLOT_BYTES];
static struct move_spec wish;

static int setup(void **state)
{
    (void)state;
    side_init(&a, 1, 100);
    side_init(&b, 2, 100);
    memset(slots, 0xff, sizeof slots);
    wish = (struct move_spec){.id = 3, .from = 1, .to = 2, .slots = slots};
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    side_release(&a);
    side_release(&b);
    return 0;
}

static void finish(void)
{
    while (sides_step(&a, &b, &wish, NOW, true))
        ;
    assert_int_equal(b.r.m.move.phase, MOVE_NONE);
    assert_true(slots_own(b.r.m.slots, 0));
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* A slot move must fit the largest record, or a cached reply that holds such a
 * value, into one log entry. */
FIXTURE_TEST(the_largest_records_move)
{
    const struct session q = {.client = {9}, .sequence = 7,
                              .not_after = NOW + 1000};
    uint8_t *value = xcalloc(1, VALUE_BYTES_MAX);
    uint8_t *key = xcalloc(1, KEY_BYTES_MAX);
    struct operation o = {.op = OP_SET,
                          .key = slice_of(key, KEY_BYTES_MAX),
                          .value = slice_of(value, VALUE_BYTES_MAX)};
    struct slice previous;
    uint64_t version;

    memset(key, 'k', KEY_BYTES_MAX);
    memset(value, 'v', VALUE_BYTES_MAX);
    assert_int_equal(side_do(&a, NOW, &o)->status, STATUS_OK);
    o.flags = OPERATION_PREVIOUS;
    side_add(&a, 0, &o, &q);
    rig_close(&a.r, NOW);
    side_run(&a);
    version = a.r.results[0].version;
    finish();
    side_add(&b, 0, &o, &q);
    rig_close(&b.r, NOW);
    side_run(&b);
    assert_int_equal(b.r.results[0].version, version);
    previous = rig_value(&b.r, 0);
    assert_int_equal(previous.size, VALUE_BYTES_MAX);
    assert_memory_equal(previous.data, value, VALUE_BYTES_MAX);
    free(value);
    free(key);
}

static void set_in(struct side *g, uint32_t keyspace, enum status want)
{
    struct operation o = rig_op(OP_SET, "x", "1", 0);

    side_add(g, keyspace, &o, NULL);
    rig_close(&g->r, NOW);
    side_run(g);
    assert_int_equal(g->r.results[0].status, want);
}

static void purge(struct side *g, uint32_t keyspace)
{
    struct buf value = {0};

    keyspace_purge_encode(keyspace, &value);
    assert_int_equal(
        side_do(g, NOW,
                &(struct operation){.op = OP_PURGE, .value = buf_slice(&value)})
            ->status,
        STATUS_OK);
    buf_release(&value);
}

/* A keyspace that was reported as dropped must not reappear. */
FIXTURE_TEST(a_keyspace_that_was_purged_stays_so)
{
    for (uint32_t k = 5; k < 9; k++)
        set_in(&a, k, STATUS_OK);
    purge(&a, 5);
    while (b.r.m.move.pass < 2) /* until all records have been copied once */
        assert_true(sides_step(&a, &b, &wish, NOW, true));
    purge(&a, 6);
    purge(&a, 7);
    finish();
    for (uint32_t k = 5; k < 8; k++) {
        assert_true(keyspaces_is_purged(&b.r.m.keyspaces, k));
        set_in(&b, k, STATUS_NO_KEYSPACE);
    }
    set_in(&b, 8, STATUS_OK);
    side_restart(&b);
    assert_true(keyspaces_are_purged(&b.r.m.keyspaces, 5, 7));
    assert_false(keyspaces_is_purged(&b.r.m.keyspaces, 8));
}

static void limit(struct side *g, const struct keyspace_limits *l)
{
    struct buf value = {0};

    keyspace_limits_encode(l, &value);
    assert_int_equal(side_do(g, NOW,
                             &(struct operation){.op = OP_KEYSPACE,
                                                 .value = buf_slice(&value)})
                         ->status,
                     STATUS_OK);
    buf_release(&value);
}

/* Would break: a keyspace with limits is created or first written after a slot
 * move's initial copy, and the target does not count its keys. The first delete
 * then underflows the count, and all replicas keep failing. */
FIXTURE_TEST(a_keyspace_that_comes_late_is_counted)
{
    const struct keyspace_limits l = {.keyspace = 5, .changed = 2,
                                      .keys_max = 10};
    const struct operation gone = {.op = OP_DELETE, .key = slice_str("x")};
    const struct group_keyspace *g;

    while (b.r.m.move.pass < 2)
        assert_true(sides_step(&a, &b, &wish, NOW, true));
    limit(&a, &l);
    set_in(&a, 5, STATUS_OK);
    finish();
    g = keyspaces_counted(&b.r.m.keyspaces, 5);
    assert_non_null(g);
    assert_int_equal(g->keys, 1);
    limit(&b, &l);
    side_add(&b, 5, &gone, NULL);
    rig_close(&b.r, NOW);
    side_run(&b);
    assert_int_equal(b.r.results[0].status, STATUS_OK);
    assert_int_equal(keyspaces_counted(&b.r.m.keyspaces, 5)->keys, 0);
}

/* Each group has a share of a keyspace's limit. The part that the moved keys
 * use moves with them, so the target does not refuse writes because of them. */
FIXTURE_TEST(shares_move_with_what_is_held)
{
    const struct keyspace_limits l = {.keyspace = 5, .changed = 2,
                                      .keys_max = 10,
                                      .flags = KEYSPACE_MORE_KEYS,
                                      .keys_most = 20};
    const struct group_keyspace *g;

    limit(&a, &l);
    limit(&b, &l);
    set_in(&a, 5, STATUS_OK);
    finish();
    g = keyspaces_find(&b.r.m.keyspaces, 5);
    assert_int_equal(g->keys, 1);
    assert_int_equal(g->bytes, 2);
    assert_int_equal(g->keys_max, 11);
    assert_int_equal(g->keys_most, 21);
    g = keyspaces_find(&a.r.m.keyspaces, 5);
    assert_int_equal(g->keys, 0);
    assert_int_equal(g->bytes, 0);
    assert_int_equal(g->keys_max, 9);
    assert_int_equal(g->keys_most, 19);
}
