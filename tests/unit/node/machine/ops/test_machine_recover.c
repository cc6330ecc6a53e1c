/* test_machine_recover.c - RECOVER: a group continues from one replica's
 * data. */
#include "tests/unit/node/machine/two_groups.h"

#include <stdio.h>

#include "tests/unit/proto/map_sample.h"

enum { NOW = 1000000 };

static struct rig r;

static int setup(void **state)
{
    (void)state;
    rig_init(&r, 11);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_release(&r);
    return 0;
}

static enum status recover(uint64_t number, const uint8_t *slots,
                           uint64_t above)
{
    uint8_t value[SLOT_TABLE_BYTES + 8];

    memcpy(value, slots, SLOT_TABLE_BYTES);
    put_u64(value + SLOT_TABLE_BYTES, above);
    return rig_do(&r, NOW,
                  (struct operation){.op = OP_RECOVER, .argument = number,
                                     .value = slice_of(value, sizeof value)})
        ->status;
}

static uint64_t set(const char *key)
{
    const struct result *got = rig_do(&r, NOW, rig_op(OP_SET, key, "v", 0));

    assert_int_equal(got->status, STATUS_OK);
    return got->version;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: a fencing token or version that a client has seen is reused for
 * another write. */
FIXTURE_TEST(versions_are_beyond_all_that_were_lost)
{
    uint8_t slots[SLOT_TABLE_BYTES];
    uint64_t before = set("x");

    memcpy(slots, r.m.slots, sizeof slots);
    assert_int_equal(recover(5, slots, 0), STATUS_OK);
    assert_true(r.step.anew); /* ends all watches */
    assert_true(set("x") > before + (UINT64_C(1) << 40));
    before = set("x");
    assert_int_equal(recover(5, slots, 0), STATUS_NOT_MET);
    assert_true(set("x") < before + (UINT64_C(1) << 20));
    assert_int_equal(r.m.move.phase, MOVE_NONE);
    assert_int_equal(r.m.move.last, 5);
    /* Versions must also exceed those of records imported from another
     * group. */
    assert_int_equal(recover(7, slots, UINT64_C(1) << 50), STATUS_OK);
    assert_true(set("x") > UINT64_C(1) << 50);
}

/* Would break: keys of a slot that another group now owns are served, or never
 * deleted. */
FIXTURE_TEST(slots_are_what_the_map_says)
{
    uint8_t none[SLOT_TABLE_BYTES] = {0};

    set("x");
    assert_int_equal(recover(6, none, 0), STATUS_OK);
    assert_int_equal(rig_do(&r, NOW, rig_op(OP_SET, "x", "v", 0))->status,
                     STATUS_MOVED);
    assert_true(move_has_leftovers(&r.m.move));
    assert_int_equal(r.m.move.id, 6);
}

/* ---- usage counts after an interrupted move ---- */

enum { FEW = 3, KEYS = 40 };

static void side_recover(struct side *g, uint64_t number, uint8_t pattern)
{
    uint8_t value[SLOT_TABLE_BYTES + 8] = {0};
    const struct operation o = {.op = OP_RECOVER, .argument = number,
                                .value = slice_of(value, sizeof value)};

    memset(value, pattern, SLOT_TABLE_BYTES);
    assert_int_equal(side_do(g, NOW, &o)->status, STATUS_OK);
}

/* Discards only the first `n` keys that the move left behind. */
static void discard_some(struct side *g, unsigned n)
{
    struct table_walk w = {.t = &g->r.store};
    struct copy_source source = table_source(&w);
    struct operation o = {.op = OP_DISCARD, .argument = g->r.m.move.id};
    struct buf value = {0}, next = {0};
    struct reader in;
    struct slice key;

    if (!move_has_leftovers(&g->r.m.move))
        return;
    assert_int_equal(
        move_cleanup_run(&source, o.argument, slice_str(""), &value, &next),
        STATUS_OK);
    in = reader_of(buf_slice(&value));
    while (n-- && move_cleanup_next(&in, &key))
        ;
    o.value = slice_of(value.data, value.size - reader_left(&in));
    for (unsigned twice = 0; o.value.size && twice < 2; twice++)
        assert_int_equal(side_do(g, NOW, &o)->status, STATUS_OK);
    side_restart(g);
    buf_release(&value);
    buf_release(&next);
}

static void side_limit(struct side *g)
{
    struct operation o = {.op = OP_KEYSPACE};
    struct buf value = {0};

    keyspace_limits_encode(&(struct keyspace_limits){.keyspace = FEW,
                                                     .changed = 1,
                                                     .keys_max = 1000},
                           &value);
    o.value = buf_slice(&value);
    assert_int_equal(side_do(g, NOW, &o)->status, STATUS_OK);
    buf_release(&value);
}

static void assert_counts_what_it_has(struct side *g, uint8_t pattern)
{
    const struct group_keyspace *k;
    uint64_t keys = 0;

    side_limit(g);
    discard_some(g, 3);
    side_recover(g, 20, (uint8_t)(pattern | 1));
    discard_some(g, 2);
    side_recover(g, 21, pattern); /* one recovery after another */
    if (move_has_leftovers(&g->r.m.move))
        side_discard(g, NOW);
    for (unsigned i = 0; i < g->r.store.n; i++)
        keys += mem_row_key(&g->r.store.v[i]).data[0] == LAYOUT_DATA;
    k = keyspaces_find(&g->r.m.keyspaces, FEW);
    assert_int_equal(k->keys, keys);
    assert_int_equal(k->bytes, keys * strlen("k00" "value"));
}

/* Interrupts a move with a recovery after `steps`. Returns false if the move
 * had already finished. */
static bool cut_off(unsigned steps, unsigned cancel_at, uint8_t pattern)
{
    static struct side a, b;
    uint8_t slots[MOVE_SLOT_BYTES];
    struct move_spec w = {.id = 1, .from = 1, .to = 2, .slots = slots};
    bool going = true;

    memset(slots, 0x3f, sizeof slots);
    side_init(&a, 1, 100);
    side_init(&b, 2, 100);
    side_limit(&a);
    for (unsigned i = 0; i < KEYS; i++) {
        char key[8];
        struct operation o;
        snprintf(key, sizeof key, "k%02u", i);
        o = rig_op(OP_SET, key, "value", 0);
        side_add(&a, FEW, &o, NULL);
        rig_close(&a.r, NOW);
        side_run(&a);
    }
    for (unsigned i = 0; i < steps && going; i++) {
        w.cancelled = i >= cancel_at;
        going = sides_step(&a, &b, &w, NOW, true);
    }
    discard_some(&b, 1); /* the target may not know the keyspace yet */
    assert_counts_what_it_has(&a, (uint8_t)~pattern);
    assert_counts_what_it_has(&b, pattern);
    side_release(&a);
    side_release(&b);
    return going;
}

/* Would break: a recovery during a move leaves usage counts permanently wrong.
 * Tested at every step, and for each new owner of the slots. */
FIXTURE_TEST(keyspaces_count_what_is_left_of_a_move)
{
    static const uint8_t patterns[] = {0, 0x3f, 0x0f};

    for (unsigned i = 0; i < ARRAY_LEN(patterns); i++)
        for (unsigned cancel_at = 4; cancel_at < 2000; cancel_at += 1000)
            for (unsigned n = 0; cut_off(n, cancel_at, patterns[i]); n++)
                ;
}

/* Would break: the meta group continues with an older map than the nodes
 * have. */
FIXTURE_TEST(the_meta_group_takes_the_newer_map)
{
    struct cluster_map *map = sample_map(3, 2, 3);
    struct operation o = {.op = OP_RECOVER};
    const struct cluster_map *place;
    struct buf value = {0};

    r.m.group = 0;
    place = r.m.map = map_copy(map);
    map->epoch += 7;
    map_encode(map, &value);
    o.value = buf_slice(&value);
    assert_int_equal(rig_do(&r, NOW, o)->status, STATUS_OK);
    assert_int_equal(r.m.map->epoch, map->epoch);
    /* The map is updated in place, since pending I/O requests may point to
     * it. */
    assert_ptr_equal(r.m.map, place);
    assert_int_equal(rig_do(&r, NOW, o)->status, STATUS_NOT_MET);
    buf_release(&value);
    map_free(map);
}
