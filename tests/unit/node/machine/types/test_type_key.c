/* test_type_key.c - commands on keys of any type. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

CALLER_TEST(keys_of_any_type_are_counted_and_deleted)
{
    struct caller *c = *state;

    assert_says(c, "set s 1", "+OK");
    assert_says(c, "hset h f v", "1");
    assert_says(c, "type h", "+hash");
    assert_says(c, "type s", "+string");
    assert_says(c, "exists s h s none", "3");
    assert_says(c, "del s h s none", "2");
    assert_string_equal(caller_key_events(c), "del:s del:h ");
    assert_says(c, "type h", "+none");
}

CALLER_TEST(deadlines_change_by_their_conditions)
{
    struct caller *c = *state;

    assert_says(c, "expire k 10", "0");
    assert_says(c, "ttl k", "-2");
    assert_says(c, "rpush k a", "1");
    assert_says(c, "persist k", "0");
    assert_says(c, "expire k 10 xx", "0");
    assert_says(c, "expire k 10 gt", "0");
    assert_says(c, "expire k 10 lt", "1");
    assert_string_equal(caller_key_events(c), "expire:k ");
    assert_says(c, "expire k 20 nx", "0");
    assert_says(c, "pexpire k 10000 lt", "0");
    assert_says(c, "pexpireat k 1020000 gt", "1");
    assert_says(c, "ttl k", "20");
    assert_says(c, "expiretime k", "1020");
    assert_says(c, "persist k", "1");
    assert_string_equal(caller_key_events(c), "persist:k ");
    assert_says(c, "pttl k", "-1");
    assert_says(c, "expireat k 1000", "1");
    assert_string_equal(caller_key_events(c), "del:k ");
    assert_says(c, "exists k", "0");
}

/* Would break: a copy would share its pages with the original. */
CALLER_TEST(keys_are_renamed_and_copied)
{
    struct caller *c = *state;

    assert_says(c, "rename a b", "-ERR no such key");
    for (unsigned i = 0; i < 300; i++)
        caller_says(c, "rpush a %u", i);
    assert_says(c, "expire a 5", "1");
    assert_says(c, "set b old", "+OK");
    assert_says(c, "renamenx a b", "0");
    assert_says(c, "rename a a", "+OK");
    assert_says(c, "rename a b", "+OK");
    assert_string_equal(caller_key_events(c), "rename_from:a rename_to:b ");
    assert_says(c, "copy b a", "1");
    assert_string_equal(caller_key_events(c), "copy_to:a ");
    assert_says(c, "lset a 200 new", "+OK");
    assert_says(c, "lindex b 200", "'200'");
    assert_says(c, "ttl a", "5");
    assert_says(c, "set s text", "+OK");
    assert_says(c, "copy s a", "0");
    assert_says(c, "copy s a replace", "1");
    assert_says(c, "get a", "'text'");
    assert_says(c, "ttl a", "-1");
    assert_says(c, "copy s s",
                "-ERR source and destination objects are the same");
    assert_non_null(strstr(caller_says(c, "copy s t db 2"), "another data"));
}

CALLER_TEST(encodings_are_those_of_redis)
{
    struct caller *c = *state;

    assert_says(c, "object encoding k", "null");
    assert_says(c, "mset i -12 e 012", "+OK");
    assert_says(c, "object encoding i", "'int'");
    assert_says(c, "object encoding e", "'embstr'");
    assert_says(c, "setrange e 44 x", "45");
    assert_says(c, "object encoding e", "'raw'");
    assert_says(c, "hset h f v", "1");
    assert_says(c, "object encoding h", "'listpack'");
    caller_says(c, "hset h g %065d", 0);
    assert_says(c, "object encoding h", "'hashtable'");
    for (unsigned i = 0; i < 512; i++)
        caller_says(c, "sadd s %u", i);
    assert_says(c, "object encoding s", "'intset'");
    assert_says(c, "sadd s 512", "1");
    assert_says(c, "object encoding s", "'hashtable'");
    assert_says(c, "object refcount s", "1");
    assert_says(c, "object encoding",
                "-ERR wrong number of arguments for 'object|encoding' command");
    assert_says(c, "object fly s",
                "-ERR unknown subcommand 'fly'. Try OBJECT HELP.");
}
