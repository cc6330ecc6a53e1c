/* test_suggest.c - suggestions for unknown commands. */
#include "tests/unit/test.h"

#include "client/cli/suggest.h"

static const char *const names[] = {"set", "get", "del", "status", "keyspace",
                                    "txn", NULL};

/* Breaks if command names from other databases get no suggestion. */
TEST(words_of_other_stores_are_known)
{
    assert_string_equal(suggest("put", names), "set");
    assert_string_equal(suggest("KEYS", names), "scan --keys");
    assert_string_equal(suggest("endpoint", names), "status");
    assert_string_equal(suggest("nodes", names), "node list");
}

TEST(a_slip_of_the_finger_is_understood)
{
    assert_string_equal(suggest("gte", names), "get");
    assert_string_equal(suggest("sett", names), "set");
    assert_string_equal(suggest("stauts", names), "status");
    assert_string_equal(suggest("key-space", names), "keyspace");
    assert_null(suggest("x", names));
    assert_null(suggest("nonsense", names));
    assert_null(suggest("", names));
    assert_null(suggest("aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", names));
}
