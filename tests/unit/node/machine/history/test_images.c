/* test_images.c - cuts, seals and gaps in one group. */
#include "tests/unit/node/machine/history/archiving.h"

#include "node/machine/machine_state.h"

static struct side g, target;
static struct rig *const r = &g.r;
static const struct images *const images = &g.r.m.images;

static int setup(void **state UNUSED)
{
    side_init(&g, 1, 1);
    side_init(&target, 2, 1);
    return 0;
}

static int teardown(void **state UNUSED)
{
    side_release(&g);
    side_release(&target);
    return 0;
}

/* Applies the open entry and restarts the group. */
static enum status apply(struct side *side)
{
    rig_close(&side->r, 1000);
    side_run(side);
    side_restart(side);
    return side->r.results[0].status;
}

static enum status cut(struct side *side, uint64_t number)
{
    add_cut(side, number);
    return apply(side);
}

/* Trims below a cut, or stops recording if that is 0. */
static void trim(uint64_t below)
{
    struct doing d = {.m = &r->m, .s = &r->step};

    machine_step_begin(d.s, d.m, r->clock);
    if (below)
        images_trim(&d, below);
    else
        images_stop(&d);
    mem_table_apply(&r->store, &r->step.set);
    side_restart(&g);
}

/* Lists the images of keys as "CUT:first letter ", and seals as "CUT ". */
static const char *rows(const struct side *side)
{
    static char text[200];
    size_t at = 0;

    text[0] = 0;
    for (unsigned i = 0; i < side->r.store.n; i++) {
        struct slice key = mem_row_key(&side->r.store.v[i]);
        struct image_key k;
        if (!image_key_parse(key, &k) && k.key.data[0] == LAYOUT_DATA)
            at += (size_t)snprintf(text + at, sizeof text - at, "%u:%c ",
                                   (unsigned)k.cut, k.key.data[5]);
        if (key.data[0] == LAYOUT_HISTORY && key.data[1] == HISTORY_SEAL)
            at += (size_t)snprintf(text + at, sizeof text - at, "%u ",
                                   (unsigned)get_be64(key.data + 2));
    }
    return text;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(only_a_higher_number_is_a_cut)
{
    rig_call(r, "incr a");
    add_cut(&g, 5);
    rig_call(r, "incr b");
    add_cut(&g, 7);
    rig_call(r, "incr c");
    (void)apply(&g);
    assert_int_equal(cut(&g, 7), STATUS_NOT_MET);
    assert_int_equal(cut(&g, 6), STATUS_NOT_MET);
    assert_int_equal(r->results[0].argument, 7);
    rig_says(r, "incr c");
    assert_string_equal(rows(&g), "5:b 7:c 5 7 ");
    assert_int_equal(images->sealed, 7);
}

/* The three rounds abort, only read, and write. */
FIXTURE_TEST(an_earlier_lock_delays_the_seal)
{
    (void)cut(&g, 1);
    for (uint64_t n = 1; n <= 3; n++) {
        add_prepare(&g, n, "a");
        (void)cut(&g, n + 1);
        add_prepare(&g, n, "b"); /* a late duplicate */
        (void)apply(&g);
        assert_int_equal(images->sealed, n);
        add_commit(&g, &(struct commit){{n, 1}, 1000, 0, n > 1, .cut = n},
                   n == 3 ? "incr a" : NULL);
        add_prepare(&g, n + 1, "a");
        (void)apply(&g);
        assert_int_equal(images->sealed, n + 1);
    }
    assert_string_equal(rows(&g), "3:a 1 2 3 4 ");
}

FIXTURE_TEST(a_trim_spares_the_seal_at_its_end)
{
    for (uint64_t n = 1; n <= 3; n++) {
        (void)cut(&g, n);
        rig_says(r, "incr a");
    }
    trim(2);
    trim(1);
    assert_string_equal(rows(&g), "2:a 3:a 2 3 ");
    trim(UINT64_MAX);
    rig_says(r, "incr a");
    (void)cut(&g, 4);
    rig_says(r, "incr b");
    assert_string_equal(rows(&g), "4:b 4 ");
    assert_int_equal(images->trimmed, 4);
}

/* Would break: a late chunk leaves images that no trim reaches, or a timeline
 * starts in the middle of its round. */
FIXTURE_TEST(a_commit_may_span_a_trim_or_a_stop)
{
    (void)cut(&g, 1);
    for (uint64_t n = 1; n <= 2; n++) {
        add_prepare(&g, n, "a");
        add_commit(&g, &(struct commit){{n, 1}, 1000, 0, 2, .cut = n},
                   "incr a");
        (void)apply(&g);
        trim(n == 1 ? UINT64_MAX : 0);
        (void)cut(&g, n + 1);
        assert_int_equal(images->sealed, n);
        add_commit(&g, &(struct commit){{n, 1}, 1000, 1, 2}, "incr a");
        (void)apply(&g);
        assert_int_equal(images->sealed, n + 1);
        assert_string_equal(rows(&g), n == 1 ? "2 " : "3 ");
    }
    assert_string_equal(rig_says(r, "incr a"), "5");
}

FIXTURE_TEST(a_stop_leaves_a_visible_gap)
{
    (void)cut(&g, 1);
    rig_says(r, "incr a");
    trim(0);
    assert_int_equal(cut(&g, 1), STATUS_NOT_MET);
    rig_says(r, "incr a");
    (void)cut(&g, 9);
    assert_string_equal(rows(&g), "9 ");
    assert_int_equal(images->trimmed, 9);
}

FIXTURE_TEST(a_recovery_leaves_a_visible_gap)
{
    struct buf value = {0};

    (void)cut(&g, 1);
    buf_append(&value, r->m.slots, sizeof r->m.slots);
    buf_u64(&value, 0);
    add_encoded(&g, OP_RECOVER, 1, &value);
    assert_int_equal(apply(&g), STATUS_OK);
    (void)cut(&g, 9);
    assert_string_equal(rows(&g), "9 ");
    assert_int_equal(images->trimmed, 9);
}

FIXTURE_TEST(a_new_group_records_its_first_write)
{
    const uint16_t slot = slot_of(slice_str("a"));
    struct slot_set slots = {0};
    struct move_spec move = {1, 1, 2, slots.bits};
    uint8_t key[IMAGE_CUT_KEY_BYTES];
    const struct mem_row *row;
    struct archive_seal seal;

    rig_says(r, "mset a 1 b{a} 1");
    slot_set_add(&slots, slot);
    while (r->m.move.phase != MOVE_FROZEN)
        assert_true(sides_step(&g, &target, &move, 1000, true));
    (void)cut(&g, 5);
    row = mem_table_get(&r->store, image_cut_key(key, HISTORY_SEAL, 5));
    assert_int_equal(archive_seal_decode(mem_row_value(row), &seal), STATUS_OK);
    assert_int_equal(seal.id, 105);
    assert_true(slot_set_has(&seal.slots, slot));
    while (sides_step(&g, &target, &move, 1000, true))
        continue;
    assert_string_equal(rig_says(&target.r, "incr a"), "2");
    assert_string_equal(rows(&g), "5 ");
    assert_string_equal(rows(&target), "5:a ");
    assert_int_equal(target.r.m.images.trimmed, 0);
    assert_int_equal(cut(&target, 5), STATUS_NOT_MET);
}

/* Would break: a restore puts a key and its pages into different groups. */
FIXTURE_TEST(a_tree_is_not_renamed_to_another_slot)
{
    rig_many(r, "rpush a", 100, 100);
    rig_says(r, "rpush small 1");
    (void)cut(&g, 1);
    assert_string_equal(rig_says(r, "rename a b"), "!CROSS_GROUP");
    assert_string_equal(rig_says(r, "rename a {a}b"), "+OK");
    assert_string_equal(rig_says(r, "rename small b"), "+OK");
    trim(0);
    assert_string_equal(rig_says(r, "rename {a}b b"), "+OK");
}

/* Would break: a cut has a copied reply, but not its write. */
FIXTURE_TEST(every_page_of_a_move_carries_the_cut)
{
    const struct slot_set slots = {{1}};
    struct move_spec move = {1, 1, 2, slots.bits};

    (void)cut(&g, 5);
    while (!target.r.m.move.done)
        assert_true(sides_step(&g, &target, &move, 1000, false));
    assert_int_equal(r->m.move.phase, MOVE_OUT);
    assert_int_equal(target.r.m.images.cut, 5);
}

FIXTURE_TEST(acknowledged_replies_leave_no_images)
{
    const struct operation set = rig_op(OP_SET, "a", "1", 0);
    unsigned before;

    (void)cut(&g, 1);
    rig_says(r, "set a 0");
    before = rig_rows(r, LAYOUT_HISTORY);
    for (uint64_t n = 1; n <= 10; n++) {
        side_add(&g, 0, &set,
                 &(struct session){.client = {1}, .sequence = n,
                                   .acknowledged = n, .not_after = 9000});
        (void)apply(&g);
    }
    assert_int_equal(rig_rows(r, LAYOUT_HISTORY), before + 1);
}

FIXTURE_TEST(the_longest_key_has_an_image)
{
    (void)cut(&g, 1);
    assert_string_equal(rig_many(r, "incr", 1, KEY_BYTES_MAX), "1");
    assert_string_equal(rows(&g), "1:0 1 ");
}
