/* test_map_move.c - the life cycle of slot moves in the cluster map. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/map/map_move.h"
#include "tests/unit/proto/map_sample.h"

static const char *why;
static uint64_t id;

static enum status apply(struct cluster_map *m, struct map_change c)
{
    enum status st = map_change_apply(m, &c, &id, &why);

    assert_int_equal(map_check(m, NULL), STATUS_OK);
    assert_true(st == STATUS_OK || why);
    return st;
}

static enum status about(struct cluster_map *m, enum map_change_kind kind,
                         uint64_t move)
{
    return apply(m, (struct map_change){.kind = kind, .value = move});
}

/* Returns a move of the first `n` slots of `from` that are not moving yet. */
static struct map_change move_of(const struct cluster_map *m, uint32_t from,
                                 uint32_t to, unsigned n)
{
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = from, .to = to};

    for (unsigned s = 0; s < SLOT_COUNT && n; s++) {
        bool free = m->owner[s] == from;
        for (unsigned i = 0; i < m->n_moves; i++)
            free &= !slot_set_has(&m->moves[i].slots, s);
        if (free)
            slot_set_add(&c.slots, s);
        n -= free;
    }
    return c;
}

/* Breaks if a step that is repeated makes a second move, or the map gives slots
 * to a group that has not taken them. */
TEST(a_move_is_wanted_taken_and_over)
{
    struct cluster_map *m = sample_map(3, 4, 3);
    struct map_change c = move_of(m, 1, 2, 100);
    uint64_t epoch = m->epoch;
    unsigned had = map_slots_of(m, 2);

    assert_int_equal(apply(m, c), STATUS_OK);
    assert_int_equal(id, 1);
    assert_int_equal(apply(m, c), STATUS_OK);
    assert_int_equal(id, 1);
    assert_int_equal(m->epoch, epoch + 1);
    assert_int_equal(map_slots_of(m, 2), had);
    assert_int_equal(about(m, MAP_MOVE_END, 1), STATUS_INVALID);
    assert_int_equal(about(m, MAP_MOVE_TAKEN, 1), STATUS_OK);
    assert_int_equal(map_slots_of(m, 2), had + 100);
    assert_int_equal(about(m, MAP_MOVE_TAKEN, 1), STATUS_OK);
    assert_int_equal(about(m, MAP_MOVE_CANCEL, 1), STATUS_INVALID);
    assert_int_equal(m->epoch, epoch + 2);
    assert_int_equal(about(m, MAP_MOVE_END, 1), STATUS_OK);
    assert_int_equal(about(m, MAP_MOVE_END, 1), STATUS_NOT_FOUND);
    assert_int_equal(m->n_moves, 0);
    /* The id is not reused, because the groups have recorded it as finished. */
    assert_int_equal(apply(m, move_of(m, 2, 1, 5)), STATUS_OK);
    assert_int_equal(id, 2);
    map_free(m);
}

TEST(invalid_moves_are_refused)
{
    struct cluster_map *m = sample_map(3, 4, 3);
    struct map_change c = move_of(m, 1, 2, 10), d = c;

    c.to = 1;
    assert_int_equal(apply(m, c), STATUS_INVALID);
    c.to = 9;
    assert_int_equal(apply(m, c), STATUS_NOT_FOUND);
    c.to = 0; /* the meta group has no keys */
    assert_int_equal(apply(m, c), STATUS_NOT_FOUND);
    c.to = 2;
    c.group = 3;
    assert_int_equal(apply(m, c), STATUS_INVALID);
    c.group = 1;
    c.slots = (struct slot_set){0};
    assert_int_equal(apply(m, c), STATUS_INVALID);
    assert_int_equal(apply(m, d), STATUS_OK);
    d.to = 3;
    assert_int_equal(apply(m, d), STATUS_EXISTS);
    assert_int_equal(m->next_move, 2);
    map_free(m);
}

/* Breaks if two moves of one group deadlock, or a later move overtakes and
 * blocks an earlier move. */
TEST(moves_of_a_group_follow_each_other)
{
    struct cluster_map *m = sample_map(3, 6, 3);

    assert_int_equal(apply(m, move_of(m, 1, 2, 10)), STATUS_OK);
    assert_int_equal(apply(m, move_of(m, 3, 1, 10)), STATUS_OK);
    assert_int_equal(apply(m, move_of(m, 4, 3, 10)), STATUS_OK);
    assert_int_equal(apply(m, move_of(m, 5, 6, 10)), STATUS_OK);
    assert_int_equal(map_move_of(m, 1)->id, 1);
    assert_int_equal(map_move_of(m, 2)->id, 1);
    assert_null(map_move_of(m, 3));
    assert_null(map_move_of(m, 4));
    assert_int_equal(map_move_of(m, 5)->id, 4);
    /* A queued move is dropped immediately; a started move must end first. */
    assert_int_equal(about(m, MAP_MOVE_CANCEL, 3), STATUS_OK);
    assert_null(map_move_find(m, 3));
    assert_int_equal(about(m, MAP_MOVE_CANCEL, 1), STATUS_OK);
    assert_true(map_move_find(m, 1)->cancelled);
    assert_null(map_move_of(m, 3));
    assert_int_equal(about(m, MAP_MOVE_END, 1), STATUS_OK);
    assert_int_equal(map_move_of(m, 3)->id, 2);
    assert_null(map_move_of(m, 4));
    map_free(m);
}

/* Breaks if a late cancellation undoes a takeover that the target has
 * logged. */
TEST(a_takeover_overrides_cancellation)
{
    struct cluster_map *m = sample_map(3, 4, 3);
    unsigned had = map_slots_of(m, 2);

    assert_int_equal(apply(m, move_of(m, 1, 2, 10)), STATUS_OK);
    assert_int_equal(about(m, MAP_MOVE_CANCEL, 1), STATUS_OK);
    assert_int_equal(about(m, MAP_MOVE_TAKEN, 1), STATUS_OK);
    assert_int_equal(map_slots_of(m, 2), had + 10);
    assert_false(map_move_find(m, 1)->cancelled);
    map_free(m);
}

/* Breaks if moves change when the map is sent to a node or stored. */
TEST(moves_travel_and_are_stored)
{
    struct cluster_map *m = sample_map(3, 4, 3), *got;
    struct map_change c = move_of(m, 1, 2, 700), d;
    struct buf b = {0}, again = {0};
    size_t plain;

    map_encode(m, &b);
    plain = b.size;
    map_change_encode(&c, &again);
    assert_in_range(again.size, 1, MAP_CHANGE_BYTES_MAX);
    assert_int_equal(map_change_decode(buf_slice(&again), &d), STATUS_OK);
    assert_int_equal(apply(m, d), STATUS_OK);
    assert_int_equal(apply(m, move_of(m, 3, 4, 3)), STATUS_OK);
    assert_int_equal(about(m, MAP_MOVE_CANCEL, 1), STATUS_OK);
    assert_int_equal(about(m, MAP_MOVE_TAKEN, 2), STATUS_OK);
    b.size = again.size = 0;
    map_encode(m, &b);
    assert_true(b.size > plain);
    assert_int_equal(map_decode(buf_slice(&b), &got), STATUS_OK);
    assert_int_equal(got->next_move, 3);
    assert_int_equal(got->n_moves, 2);
    assert_true(got->moves[0].cancelled && got->moves[1].taken);
    assert_memory_equal(&got->moves[0].slots, &c.slots, sizeof c.slots);
    map_encode(got, &again);
    assert_true(slice_equal(buf_slice(&b), buf_slice(&again)));
    buf_release(&b);
    buf_release(&again);
    map_free(got);
    map_free(m);
}

/* Breaks if some sequence of changes produces an invalid map. */
TEST(any_changes_leave_a_valid_map)
{
    struct cluster_map *m = sample_map(3, 8, 3);
    struct rng rng;

    rng_init(&rng, 5);
    for (unsigned i = 0; i < 600; i++) {
        uint32_t from = 1 + (uint32_t)rng_below(&rng, 8);
        uint32_t to = 1 + (uint32_t)rng_below(&rng, 8);
        if (rng_below(&rng, 3))
            (void)about(m,
                        (enum map_change_kind)(MAP_MOVE_CANCEL +
                                               (int)rng_below(&rng, 3)),
                        m->next_move - rng_below(&rng, 9));
        else
            (void)apply(m,
                        move_of(m, from, to, (unsigned)rng_below(&rng, 900)));
    }
    assert_in_range(m->next_move, 50, 600);
    map_free(m);
}
