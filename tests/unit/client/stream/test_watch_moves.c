/* test_watch_moves.c - how a watch's per-group positions change at the markers
 * of a slot move. */
#include "tests/unit/test.h"

#include "client/stream/watch_moves.h"

enum { OLD = 1, NEW = 2 };

static const struct watch_mark given = {.kind = CHANGE_GIVEN, .at = 120,
                                        .last = 100, .first = 110, .other = NEW,
                                        .left = 7};
static const struct watch_mark taken = {.kind = CHANGE_TAKEN, .at = 111,
                                        .last = 100, .first = 110, .other = OLD,
                                        .left = 9};

static struct place old, new, opened;
static struct place *const places[] = {&old, &new};

static int begin(void **state)
{
    (void)state;
    old = place_at(OLD, 50);
    new = place_at(NEW, 60);
    old.anew = new.anew = false;
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, NULL)

/* Breaks if a key's changes in the new group are delivered before its earlier
 * changes in the old group. */
FIXTURE_TEST(the_new_group_waits_for_the_old_one)
{
    assert_int_equal(watch_moves_mark(places, 2, false, &new, &taken, &opened),
                     STATUS_OK);
    assert_true(new.anew);
    /* The position stays before the move's marker, to read it again later. */
    assert_int_equal(new.version, taken.at - 1);
    assert_false(watch_moves_may_continue(places, 2, &new));
    old.version = 99;
    assert_false(watch_moves_may_continue(places, 2, &new));
    old.version = 100;
    assert_true(watch_moves_may_continue(places, 2, &new));
    new.anew = false;
    assert_int_equal(watch_moves_mark(places, 2, false, &new, &taken, &opened),
                     STATUS_OK);
    assert_false(new.anew);
    assert_int_equal(new.version, taken.at);
}

FIXTURE_TEST(a_new_group_gets_a_position)
{
    assert_int_equal(watch_moves_mark(places, 1, false, &old, &given, &opened),
                     STATUS_OK);
    assert_int_equal(opened.group, NEW);
    assert_int_equal(opened.version, given.first);
    assert_true(opened.known);
    assert_int_equal(watch_moves_mark(places, 2, false, &old, &given, &opened),
                     STATUS_OK);
    assert_int_equal(opened.group, 0);
    assert_int_equal(new.version, 60);
}

/* Breaks if a watch silently misses changes when it began after the move in the
 * new group, but before the move in the old group. */
FIXTURE_TEST(a_start_during_a_move_is_detected)
{
    old.began = 50;
    new.began = 130;
    assert_int_equal(watch_moves_mark(places, 2, false, &old, &given, &opened),
                     STATUS_COMPACTED);
    /* No change is missed if the watch began after the old group's last one. */
    old.began = 100;
    assert_int_equal(watch_moves_mark(places, 2, false, &old, &given, &opened),
                     STATUS_OK);
}

/* An empty group receives slots from two groups. Breaks if a watch that sees
 * the later move first misses changes to the slots of the earlier move. */
FIXTURE_TEST(a_position_opened_too_late_is_rewound)
{
    const struct watch_mark later = {.kind = CHANGE_GIVEN, .at = 320,
                                     .last = 300, .first = 310, .other = NEW};
    struct place third = place_at(3, 250), made;
    struct place *const all[] = {&old, &new, &third};

    third.anew = false;
    new.group = 9; /* no position exists for group NEW */
    assert_int_equal(watch_moves_mark(all, 3, false, &third, &later, &opened),
                     STATUS_OK);
    assert_int_equal(opened.version, later.first);
    new = made = opened;
    new.anew = made.anew = false;
    new.version = 311; /* the position has passed a marker */
    assert_int_equal(watch_moves_mark(all, 3, false, &old, &given, &opened),
                     STATUS_OK);
    assert_true(new.anew);
    assert_int_equal(new.version, given.first);
    new = made;
    new.last = new.version = 315; /* a change has been delivered */
    assert_int_equal(watch_moves_mark(all, 3, false, &old, &given, &opened),
                     STATUS_COMPACTED);
    /* The watch has missed nothing of the later move. */
    assert_int_equal(watch_moves_mark(all, 3, false, &third, &later, &opened),
                     STATUS_OK);
    assert_int_equal(new.version, 315);
}

FIXTURE_TEST(a_watch_of_one_slot_goes_along)
{
    assert_int_equal(watch_moves_mark(places, 1, true, &old, &given, &opened),
                     STATUS_OK);
    assert_true(old.anew);
    assert_int_equal(old.group, NEW);
    assert_int_equal(old.version, given.first);
    old.anew = false;
    assert_int_equal(watch_moves_mark(places, 1, true, &old, &taken, &opened),
                     STATUS_OK);
    assert_false(old.anew);
    assert_int_equal(old.group, NEW);
    /* A watch that starts from a version before the move reads the old group
     * first. */
    assert_int_equal(watch_moves_mark(places, 1, true, &new, &taken, &opened),
                     STATUS_OK);
    assert_true(new.anew);
    assert_int_equal(new.group, OLD);
    assert_int_equal(new.version, 60);
}

FIXTURE_TEST(an_ended_position_blocks_no_other)
{
    assert_int_equal(watch_moves_mark(places, 2, false, &new, &taken, &opened),
                     STATUS_OK);
    old.over = true;
    assert_true(watch_moves_may_continue(places, 2, &new));
    assert_false(watch_moves_may_continue(places, 2, &old));
}

/* Breaks if the watch silently continues although it missed changes: an empty
 * group received slots, changed keys, passed the slots on and was removed. */
FIXTURE_TEST(a_group_that_has_had_slots_again_is_needed)
{
    for (unsigned over = 0; over < 2; over++) {
        enum status want = over ? STATUS_COMPACTED : STATUS_OK;
        begin(state);
        new.empty = true;
        new.over = over;
        assert_int_equal(
            watch_moves_mark(places, 2, false, &old, &given, &opened), want);
        assert_false(new.empty);
        begin(state);
        old.empty = true;
        old.over = over;
        assert_int_equal(
            watch_moves_mark(places, 2, false, &new, &taken, &opened), want);
        assert_false(old.empty);
    }
    /* The old group gave away its last slots, and the watch has seen that
     * move. */
    begin(state);
    old.version = given.at;
    old.empty = old.over = true;
    assert_int_equal(watch_moves_mark(places, 2, false, &new, &taken, &opened),
                     STATUS_OK);
    assert_true(old.empty);
}
