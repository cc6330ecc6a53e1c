/* test_move.c - encoding of a group's move state and of move steps. */
#include "tests/unit/node/core/core_test.h"

#include <stdlib.h>

#include "node/machine/move/move.h"
#include "tests/sim/checks/move_slots.h"

static void fill(struct move *m)
{
    *m = (struct move){.phase = MOVE_IN, .last = 9, .id = 8, .other = 3,
                       .pass = 4, .done = 2, .version = 77, .clock = 99,
                       .whole = true, .n_held = 2, .cap_held = 2};
    move_add_slot(m->slots, 0);
    move_add_slot(m->slots, SLOT_COUNT - 1);
    buf_append(&m->at, "key", 3);
    m->held = xcalloc(2, sizeof *m->held);
    m->held[0] = (struct move_held){0, 5, 50};
    m->held[1] = (struct move_held){7, 1, 10};
}

static void assert_same(const struct move *a, const struct move *b)
{
    struct buf x = {0}, y = {0};

    move_encode(a, &x);
    move_encode(b, &y);
    assert_true(slice_equal(buf_slice(&x), buf_slice(&y)));
    buf_release(&x);
    buf_release(&y);
}

TEST(move_comes_back_as_it_was)
{
    struct move m, other = {0}, copy = {0};
    struct buf bytes = {0};

    fill(&m);
    move_encode(&m, &bytes);
    assert_int_equal(move_decode(buf_slice(&bytes), &other), STATUS_OK);
    assert_same(&m, &other);
    assert_int_equal(other.held[1].keyspace, 7);
    assert_true(move_has(other.slots, 0) && !move_has(other.slots, 1));
    assert_slice(buf_slice(&other.at), "key");
    move_copy(&copy, &m);
    move_copy(&copy, &other); /* overwrites the first copy */
    assert_same(&m, &copy);
    /* With no move in progress, the last move's ID is still stored. */
    buf_clear(&bytes);
    move_encode(&(struct move){.last = 9}, &bytes);
    assert_int_equal(move_decode(buf_slice(&bytes), &other), STATUS_OK);
    assert_int_equal(other.phase, MOVE_NONE);
    assert_int_equal(other.last, 9);
    assert_int_equal(other.id, 0);
    move_release(&m);
    move_release(&other);
    move_release(&copy);
    buf_release(&bytes);
}

/* A damaged record must not pass for another state. */
TEST(move_damaged_is_refused_and_changes_nothing)
{
    struct move m, out = {.last = 5};
    struct buf bytes = {0};

    fill(&m);
    move_encode(&m, &bytes);
    for (size_t n = 0; n < bytes.size; n++)
        assert_int_equal(move_decode(slice_of(bytes.data, n), &out),
                         STATUS_CORRUPT);
    buf_u8(&bytes, 0);
    assert_int_equal(move_decode(buf_slice(&bytes), &out), STATUS_CORRUPT);
    bytes.data[1] = MOVE_PHASES; /* a phase from a later release */
    assert_int_equal(move_decode(buf_slice(&bytes), &out),
                     STATUS_WRONG_VERSION);
    bytes.data[0]++;
    assert_int_equal(move_decode(buf_slice(&bytes), &out),
                     STATUS_WRONG_VERSION);
    assert_int_equal(out.last, 5);
    move_release(&m);
    move_release(&out);
    buf_release(&bytes);
}

TEST(move_steps_come_back_as_they_were)
{
    uint8_t slots[MOVE_SLOT_BYTES] = {0x81};
    struct move_held held[] = {{1, 2, 3}, {4, 5, 6}}, *got;
    struct buf bytes = {0};
    struct move_step out;

    for (unsigned kind = 1; kind <= MOVE_STEP_LAST; kind++) {
        const struct move_step s = {.kind = kind, .id = 8, .other = 3,
                                    .pass = 4, .done = 2, .version = 77,
                                    .slots = slots, .held = held, .n_held = 2};
        bool has = kind == MOVE_STEP_OUT || kind == MOVE_STEP_IN;
        buf_clear(&bytes);
        move_step_encode(&s, &bytes);
        assert_int_equal(move_step_decode(buf_slice(&bytes), &out, &got),
                         STATUS_OK);
        assert_int_equal(out.kind, kind);
        assert_int_equal(out.id, 8);
        assert_int_equal(out.other, 3);
        assert_int_equal(out.pass, 4);
        assert_int_equal(out.done, 2);
        assert_int_equal(out.version, 77);
        assert_int_equal(out.n_held, 2);
        assert_int_equal(out.held[1].bytes, 6);
        assert_int_equal(out.slots != NULL, has);
        if (has)
            assert_memory_equal(out.slots, slots, sizeof slots);
        free(got);
        for (size_t n = 0; n < bytes.size; n++)
            assert_int_equal(
                move_step_decode(slice_of(bytes.data, n), &out, &got),
                STATUS_CORRUPT);
    }
    bytes.data[1] = MOVE_STEP_LAST + 1;
    assert_int_equal(move_step_decode(buf_slice(&bytes), &out, &got),
                     STATUS_WRONG_VERSION);
    assert_string_equal(move_step_name(MOVE_STEP_TAKE), "TAKE");
    buf_release(&bytes);
}
