/* test_script_order.c - TIME and messages of scripts that run at a group's
 * leader and at the coordinator, in a simulated cluster. */
#include "tests/unit/node/core/txn/crossing.h"

#include "proto/call/eval.h"

/* Sends a script on `key`. With `other`, it runs at the coordinator. */
static struct told *script(const char *source, const char *other,
                           const char *key)
{
    const struct slice words[] = {slice_str(source), slice_str("2"),
                                  slice_str(other ? other : key),
                                  slice_str(key)};
    struct operation o;

    buf_clear(&room);
    assert_null(eval_encode(words, ARRAY_LEN(words), false, &room, &o));
    o.flags = other ? OPERATION_ANY_GROUP : 0;
    return ask(leader_of(other ? X : key), 0, o, 0);
}

static uint64_t time_of(struct told *x)
{
    return strtoull(text_of(x), NULL, 10);
}

/* Breaks if the scripts of a batch or a round share their TIME. */
CROSSING_TEST(each_script_has_its_own_time)
{
    for (unsigned crosses = 0; crosses < 2; crosses++) {
        struct told *first = &told[n_asked];
        for (unsigned i = 0; i < 20; i++)
            script("im", crosses ? Z : NULL, Y);
        for (unsigned i = 1; i < 20; i++)
            assert_true(time_of(first + i) > time_of(first + i - 1));
    }
}

/* Breaks if a TIME that is ahead of the clocks is lost on the way to the
 * coordinator or from there to a group, or if the log stays behind it. */
CROSSING_TEST(time_passes_on_with_the_locks)
{
    const uint64_t ahead = time_of(script("im", NULL, Y)) + 5000900;

    replica_of(Y)->handover.time_us = ahead;
    assert_int_equal(time_of(script("im", Z, Y)), ahead);
    assert_true(time_of(script("im", NULL, Z)) > ahead);
    trial_run(&sim, 500);
    assert_true(trial_replica(trial_other(&sim, leader_of(Z)), group_of(Z))
                    ->handover.time_us > ahead);
}

/* Returns true if the leader of `key` follows the messages of that of `of`. */
static bool follows(const char *key, const char *of)
{
    const struct buf *all =
        &leader_of(key)->loops[0].shard->script_order.others;
    const struct message_mark *mark = &replica_of(of)->handover.published;

    return all->size && memmem(all->data, all->size, mark, sizeof *mark);
}

/* Breaks if the coordinator or a group does not learn which messages its own
 * must follow. */
CROSSING_TEST(marks_pass_on_with_the_locks)
{
    const char *key = leader_of(Y) == leader_of(X) ? Z : Y;

    assert_ptr_not_equal(leader_of(key), leader_of(X));
    text_of(script("ip", NULL, key));
    text_of(script("ip", X, key));
    assert_true(follows(X, key));
    text_of(script("ip", NULL, key));
    assert_true(follows(key, X));
}
