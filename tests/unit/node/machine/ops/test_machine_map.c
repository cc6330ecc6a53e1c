/* test_machine_map.c - the cluster map changes by commands; a group remembers
 * which map its members follow. */
#include "tests/unit/node/core/machine_rig.h"

#include "proto/map/map_change.h"
#include "tests/unit/proto/map_sample.h"

static struct rig r;

static int setup(void **state)
{
    struct cluster_map *map = sample_map(3, 2, 3);

    (void)state;
    rig_init(&r, 11);
    r.m.group = 0;
    r.m.map = map;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_release(&r);
    return 0;
}

static const struct result *change(struct map_change c)
{
    struct buf value = {0};
    const struct result *result;

    map_change_encode(&c, &value);
    result = rig_do(&r, 1000, (struct operation){.op = OP_MAP,
                                                 .key = slice_str("-"),
                                                 .value = buf_slice(&value)});
    buf_release(&value);
    return result;
}

/* The map in the store, as a replica would find it at its next start. */
static struct cluster_map *stored(void)
{
    const struct mem_row *row =
        mem_table_get(&r.store, layout_single_key(LAYOUT_MAP));
    struct cluster_map *map = NULL;

    if (row)
        assert_int_equal(map_decode(mem_row_value(row), &map), STATUS_OK);
    return map;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: a change is answered and not stored, or the id is lost. */
FIXTURE_TEST(a_change_is_stored_and_tells_its_id)
{
    uint64_t epoch = r.m.map->epoch;
    const struct result *got = change((struct map_change){
        .kind = MAP_NODE_ADD, .epoch = epoch, .row = sample_node(9)});
    struct cluster_map *map = stored();

    assert_int_equal(got->status, STATUS_OK);
    assert_int_equal(got->argument, 4);
    assert_int_equal(got->version, epoch + 1);
    assert_non_null(map_node_find(map, 4));
    assert_int_equal(map->epoch, epoch + 1);
    map_free(map);
}

/* Would break: of two concurrent operators, the slower one undoes the other's
 * change. */
FIXTURE_TEST(a_change_for_another_map_changes_nothing)
{
    struct map_change c = {.kind = MAP_PAUSE, .epoch = r.m.map->epoch,
                           .value = 1};

    assert_int_equal(change(c)->status, STATUS_OK);
    c.value = 0;
    assert_int_equal(change(c)->status, STATUS_BUSY);
    assert_int_equal(r.results[0].version, c.epoch + 1);
    assert_true(r.m.map->paused);
}

static enum status needs(uint32_t group, struct operation o)
{
    enum status st;

    r.m.group = group;
    rig_add(&r, &o);
    rig_close(&r, 1000);
    r.n = 0;
    machine_step_begin(&r.step, &r.m, r.clock);
    st = machine_needs(&r.m, &r.step, r.index + 1, buf_slice(&r.entries[0]));
    r.m.group = 0;
    return st;
}

/* Would break: replicas of an earlier release continue with a different map
 * than the rest. */
FIXTURE_TEST(an_unknown_change_stops_a_replica)
{
    struct map_change c = {.kind = MAP_LEVEL, .value = FEATURE_LEVEL};
    struct buf b = {0};

    map_change_encode(&c, &b);
    assert_int_equal(needs(0, (struct operation){.op = OP_MAP,
                                                 .value = buf_slice(&b)}),
                     STATUS_OK);
    assert_int_equal(needs(1, (struct operation){.op = OP_MAP,
                                                 .value = buf_slice(&b)}),
                     STATUS_WRONG_VERSION);
    buf_clear(&b);
    c.value++;
    map_change_encode(&c, &b);
    assert_int_equal(needs(0, (struct operation){.op = OP_MAP,
                                                 .value = buf_slice(&b)}),
                     STATUS_WRONG_VERSION);
    buf_clear(&b);
    c.kind = MAP_CHANGE_LAST + 1;
    map_change_encode(&c, &b);
    assert_int_equal(needs(0, (struct operation){.op = OP_MAP,
                                                 .value = buf_slice(&b)}),
                     STATUS_WRONG_VERSION);
    assert_int_equal(needs(0, (struct operation){.op = OP_PLAN}),
                     STATUS_WRONG_VERSION);
    buf_release(&b);
}

/* Would break: after a restart a leader with an old map changes the members. */
FIXTURE_TEST(the_epoch_of_the_members_only_grows_and_is_kept)
{
    static const uint64_t told[] = {7, 9, 8};
    struct write_set kept = {0};

    for (unsigned i = 0; i < ARRAY_LEN(told); i++)
        assert_int_equal(rig_do(&r, 1000, (struct operation){
                                              .op = OP_MEMBERS,
                                              .argument = told[i]})->status,
                         STATUS_OK);
    assert_int_equal(r.m.members_epoch, 9);
    r.m.members_epoch = 1;
    mem_table_kept(&r.store, &kept);
    assert_int_equal(machine_load_kept(&r.m, &kept), STATUS_OK);
    assert_int_equal(r.m.members_epoch, 9);
    write_set_release(&kept);
    assert_int_equal(machine_load_kept(&r.m, NULL), STATUS_OK);
    assert_int_equal(r.m.members_epoch, 0);
}

/* Would break: a damaged record is read as a valid epoch. */
FIXTURE_TEST(a_damaged_record_is_refused)
{
    static const struct {
        const char *bytes;
        size_t size;
        enum status status;
    } bad[] = {
        {"", 0, STATUS_CORRUPT},
        {"\x01\0\0\0\0\0\0\0\x05", 9, STATUS_CORRUPT},
        {"\x02\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0", 16, STATUS_WRONG_VERSION},
    };

    for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
        struct write_set kept = {0};
        write_set_put(&kept, layout_single_key(LAYOUT_MEMBERS),
                      slice_of(bad[i].bytes, bad[i].size));
        assert_int_equal(machine_load_kept(&r.m, &kept), bad[i].status);
        write_set_release(&kept);
    }
}
