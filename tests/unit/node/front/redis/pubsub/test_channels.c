/* test_channels.c - the table of subscriptions. */
#include "tests/unit/test.h"

#include "node/core/budget.h"
#include "node/front/redis/pubsub/channels.h"

static unsigned listeners(const struct channels *t, enum space space,
                          const char *name)
{
    const struct topic *ch = channels_find(t, space, slice_str(name));

    return ch ? ch->count : 0;
}

/* Breaks if a message is delivered twice or to the wrong kind of subscription,
 * or channel names are never freed. */
TEST(a_name_is_there_while_somebody_listens)
{
    struct subscriber ann = {0}, bob = {0};
    struct channels t;

    channels_init(&t, 1);
    channels_join(&t, &ann, SPACE_CHANNELS, slice_str("news"));
    channels_join(&t, &ann, SPACE_CHANNELS, slice_str("news"));
    channels_join(&t, &bob, SPACE_CHANNELS, slice_str("news"));
    channels_join(&t, &bob, SPACE_SHARDS, slice_str("news"));
    channels_join(&t, &bob, SPACE_PATTERNS, slice_str("*"));
    channels_join(&t, &bob, SPACE_CHANNELS, slice_str(""));
    assert_int_equal(listeners(&t, SPACE_CHANNELS, "news"), 2);
    assert_int_equal(listeners(&t, SPACE_SHARDS, "news"), 1);
    assert_int_equal(listeners(&t, SPACE_PATTERNS, "news"), 0);
    assert_int_equal(listeners(&t, SPACE_CHANNELS, ""), 1);
    assert_true(ann.all == 1 && bob.all == 4 && t.of_keys == 1);
    channels_leave(&t, &ann, SPACE_SHARDS, slice_str("news"));
    assert_int_equal(listeners(&t, SPACE_SHARDS, "news"), 1);
    channels_leave_all(&t, &bob);
    assert_int_equal(listeners(&t, SPACE_CHANNELS, "news"), 1);
    channels_leave(&t, &ann, SPACE_CHANNELS, slice_str("news"));
    assert_false(ann.all || bob.all || t.of_keys || t.bytes);
    assert_false(t.names.buckets || t.pairs.buckets);
}

/* Breaks if a subscription is not recognized as needing keyspace notifications,
 * so that none are fetched from the groups. */
TEST(names_that_may_be_of_keys_are_known)
{
    static const char *const may[] = {"*", "__*", "__key*__:*", "[_]_keyspace*",
                                      "__keyevent@3__:set", "\\_?keyspace@*"};

    for (unsigned i = 0; i < ARRAY_LEN(may); i++)
        assert_true(channels_may_notify(SPACE_PATTERNS, slice_str(may[i])));
    assert_false(channels_may_notify(SPACE_PATTERNS, slice_str("news.*")));
    assert_false(channels_may_notify(SPACE_CHANNELS, slice_str("__key")));
    assert_true(
        channels_may_notify(SPACE_CHANNELS, slice_str("__keyspace@0__:k")));
    assert_false(
        channels_may_notify(SPACE_SHARDS, slice_str("__keyspace@0__:k")));
}

/* Breaks if subscriptions can use unlimited memory. */
TEST(there_is_only_so_much_room)
{
    struct channels t;

    channels_init(&t, 1);
    assert_true(channels_have_room(&t, SPACE_PATTERNS, PATTERNS_MAX, 0));
    assert_false(channels_have_room(&t, SPACE_PATTERNS, PATTERNS_MAX + 1, 0));
    assert_true(channels_have_room(&t, SPACE_CHANNELS, PATTERNS_MAX + 1, 0));
    assert_false(channels_have_room(&t, SPACE_CHANNELS, 1,
                                    budget(BUDGET_SUBSCRIPTIONS)));
}
