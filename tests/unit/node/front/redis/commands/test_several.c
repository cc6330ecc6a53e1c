/* test_several.c - MSET, DEL, MGET and EXISTS of keys in several groups. */
#include "tests/unit/node/front/redis/answering.h"

#include "proto/op/round.h"

static void absent(unsigned number, uint64_t token, uint64_t removed)
{
    reply(number, (struct operation_reply){.status = STATUS_NOT_FOUND,
                                           .argument = token,
                                           .expire_at = removed});
}

ANSWERING_TEST(a_read_counts_if_no_key_has_changed_since)
{
    assert_begins("mget a b");
    find(0, "1");
    absent(1, 5, 3);
    assert_asks("GET:a GET:b GET:a GET:b");
    assert_true(asked[2].operation.flags & OPERATION_META);
    find(2, "1");
    absent(3, 7, 6); /* b was created and deleted meanwhile */
    find(4, "2");
    absent(5, 7, 6);
    staged_hears(client, "");
    find(6, "2");
    absent(7, 9, 6);
    staged_hears(client, "*2\r\n$1\r\n2\r\n$-1\r\n");
}

ANSWERING_TEST(after_two_failures_the_coordinator_reads)
{
    assert_true(says("get c") && says("exists a b"));
    for (unsigned i = 0; i < 4; i++) {
        find(1 + 2 * i, i % 2 ? "2" : "1");
        news[0] = 0;
        find(2 + 2 * i, "b");
    }
    assert_asks("LOOK*:a");
    /* The GET must wait, or it could see an older value than the EXISTS. */
    assert_false(says("get a"));
    answer(9, false, 2);
    find(0, "c");
    staged_hears(client, "$1\r\nc\r\n:2\r\n");
    assert_begins("get a");
}

/* Breaks if the GET sees an older value than the multi-key read before it. */
ANSWERING_TEST(a_second_try_takes_later_reads_along)
{
    assert_true(says("exists a b") && says("get a"));
    find(2, "1");
    for (unsigned i = 0; i < 4; i++) {
        find(i ? 1 + 2 * i : 0, i ? "2" : "1");
        news[0] = 0;
        find(i ? 2 + 2 * i : 1, "b");
    }
    staged_hears(client, ":2\r\n");
    assert_asks("GET:a");
}

/* Would break: of two keys with one deadline, only one is found, because its
 * group's clock is a millisecond behind. */
ANSWERING_TEST(keys_with_one_deadline_expire_together)
{
    const struct operation_reply live = {.version = 1, .expire_at = CLOCK,
                                         .clock = CLOCK - 1};

    assert_begins("exists a b");
    for (unsigned i = 0; i < 4; i += 2) {
        reply(i, live);
        decide(i + 1, STATUS_NOT_FOUND);
    }
    staged_hears(client, "");
    for (unsigned i = 4; i < 8; i++)
        decide(i, STATUS_NOT_FOUND);
    staged_hears(client, ":0\r\n");
}

/* Breaks if a wrong clock fails every read of a missing key, or hides that the
 * other groups disagree about a deadline. */
ANSWERING_TEST(only_a_clock_that_is_far_ahead_is_ignored)
{
    const struct operation_reply ahead = {
        .status = STATUS_NOT_FOUND, .clock = CLOCK + GROUP_SKEW_MAX_MS + 1};

    assert_begins("exists a b c");
    for (unsigned i = 0; i < 12; i += 3) {
        staged_hears(client, "");
        reply(i, ahead);
        reply(i + 1, (struct operation_reply){.version = 1, .clock = CLOCK - 1,
                                              .expire_at = CLOCK + i / 6});
        decide(i + 2, STATUS_NOT_FOUND);
    }
    staged_hears(client, ":1\r\n");
}

ANSWERING_TEST(within_a_group_it_is_one_call)
{
    assert_begins("exists a d");
    answer(0, false, 2);
    assert_begins("mget a d");
    refuse(1, STATUS_TOO_LARGE);
    assert_asks("LOOK:a LOOK:a GET:a GET:d");
    staged_hears(client, ":2\r\n");
}

ANSWERING_TEST(a_write_is_one_call)
{
    assert_true(says("mset a 1 b 2") && says("unlink b c"));
    assert_asks("CALL*:a CALL*:b");
}

ANSWERING_TEST(a_keyspace_may_treat_each_key_by_itself)
{
    keyspace.atomic = false;
    assert_begins("exists a b");
    find(0, "1");
    absent(1, 0, 0);
    staged_hears(client, ":1\r\n");
    assert_true(says("mset a 1 b 2 a 3") && says("del c b"));
    assert_asks("GET:a GET:b SET:a SET:b DELETE:c DELETE:b");
}
