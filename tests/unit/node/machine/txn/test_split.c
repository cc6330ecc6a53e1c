/* test_split.c - commands have the same effect across groups as within one. */
#include "tests/unit/node/machine/txn/rounds.h"

#include "proto/rdb/rdb_writer.h"

static void assert_same_keys(const char *after)
{
    static const char *const looks[] = {
        "type %s", "pexpiretime %s", "get %s", "lrange %s 0 -1",
        "sort_ro %s alpha", "zrange %s 0 -1 withscores", "hlen %s",
        "hget %s 0000001", "xrange %s - +"};
    char line[64];

    for (char key[] = "a"; key[0] <= 'c'; key[0]++)
        for (unsigned i = 0; i < ARRAY_LEN(looks); i++) {
            struct rig *r = rig_of(key);
            snprintf(line, sizeof line, looks[i], key);
            rig_call(r, line);
            rig_call(&w.one, line);
            rig_ends(r);
            rig_ends(&w.one);
            if (!slice_equal(rig_value(r, 0), rig_value(&w.one, 0)))
                fail_msg("after %s: %s: %s", after, line, rig_said(r, 0));
        }
}

static void both(const char *line)
{
    if (strchr(line, ';'))
        rig_exec(&w.one, (struct exec){0}, line);
    else
        rig_call(&w.one, line);
    assert_string_equal(across(line), rig_ends(&w.one));
    assert_same_keys(line);
}

#define ALL_OF(...)                                                            \
    for (const char *const *at = (const char *const[]){__VA_ARGS__, NULL};     \
         *at; at++)                                                            \
    both(*at)

ROUNDS_TEST(strings_and_whole_keys)
{
    ALL_OF("mset a 1 b 2 a 3", "msetnx c 1 b 5", "pexpire a 700", "rename a c",
           "rename a b", "renamenx c b", "copy c a", "copy b a replace",
           "mget a b c", "del a b a", "msetnx a \"\" b 2", "lcs a c",
           "unlink a b c", "hset a 0000001 v; pexpire a 9; rename a b",
           "set a 1; incr a; lpush a x; rename a c; incr c; copy c a");
}

ROUNDS_TEST(lists_work_across_groups)
{
    ALL_OF("rpush a 9 8 7 6 5 4 3 2 1 0 a b c", "lmove a b left right",
           "lmove a b right left", "lmove a c left left", "rpoplpush c b",
           "blmove a b right right 0", "brpoplpush a b 0",
           "lmove c a left left", "blpop c b a 0", "brpop c a b 0",
           "lmpop 2 c b right count 2", "blmpop 0 3 c a b left count 2",
           "set c x", "lmove a c left left",
           "set 5 five; sort a alpha get * store c", "del b; sort b store c");
}

ROUNDS_TEST(sets_work_across_groups)
{
    ALL_OF("sadd a 1 2 3 x; sadd b 3 4", "smove a b 3", "smove a c x",
           "smove a c none", "smove c b x", "sunionstore c a b",
           "sdiffstore c c a", "sintercard 2 b c", "sinterstore c a b",
           "zadd c 1 x 2 1 -inf y", "zunionstore a 2 b c weights 2 3",
           "zrangestore b a 1 -1", "zdiffstore c 2 a b", "bzpopmin c a 0",
           "bzpopmax c a 0", "zmpop 2 c b max count 2", "bzmpop 0 2 c a min");
}

/* Would break: a stream loses its last ID, or disappears when it is empty. */
ROUNDS_TEST(streams_work_across_groups)
{
    ALL_OF("xadd a 5-1 f v; xadd a 6-1 g w; xdel a 6-1", "copy a b",
           "xread streams a b 0 0", "xadd b 6-1 f v", "xdel a 5-1",
           "rename a c", "xadd c 6-* f v");
}

/* Would break: a read of several streams delivers what its replicas do not
 * record, or a renamed stream loses its groups. */
ROUNDS_TEST(consumer_groups_work_across_groups)
{
    ALL_OF("xadd a 1 f v; xadd a 2 f v; xgroup create a g 0", "copy a b",
           "xreadgroup count 1 group g ann streams a b a > > >",
           "xpending a g; xpending b g", "xreadgroup group g x streams b c > >",
           "xreadgroup noack group g bob streams a b 0 >", "rename b c",
           "xpending c g; xinfo groups c; xinfo groups a");
}

/* Stream consumers may exceed a quota by a limited amount. Would break: they
 * get no such allowance, or an unlimited one; or other commands get it too. */
ROUNDS_TEST(only_consumers_have_an_overdraft)
{
    ALL_OF("xadd a 1 f v; xgroup create a g 0", "copy a b");
    w.grant.bytes_left = 0;
    assert_string_equal(across("xreadgroup group g x streams a >; set c 1"),
                        "!QUOTA");
    both("xreadgroup group g ann streams a b > >");
    w.grant.overdrawn = true;
    assert_string_equal(across("xclaim a g bob 0 1; xack b g 9"), "!QUOTA");
    both("xack a g 1; xack b g 1");
}

ROUNDS_TEST(collections_of_many_pages)
{
    static const char *const fills[] = {"rpush a", "hset a 0000001 v", "sadd a",
                                        "zadd a"};

    for (unsigned i = 0; i < ARRAY_LEN(fills); i++) {
        rig_many(rig_of("a"), fills[i], 1200, 120);
        rig_many(&w.one, fills[i], 1200, 120);
        w.run.slow = true;
        both("rename a b");
        assert_in_range(w.passes, 3, 10);
        both("copy b c replace");
    }
}

/* Would break: the replicas pop different members than the reply lists. */
ROUNDS_TEST(later_calls_find_what_the_replicas_will)
{
    struct buf text = {0};
    char told[600];

    rig_many(rig_of("a"), "sadd a", 600, 20);
    across("sunionstore b a c; spop b 595; sort b alpha");
    snprintf(told, sizeof told, "%s]", rig_says(rig_of("b"), "sort b alpha"));
    caller_text(reply_of(0).value, &text);
    assert_memory_equal(text.data + text.size - strlen(told), told,
                        strlen(told));
    buf_release(&text);
}

ROUNDS_TEST(notifications_are_those_of_the_command)
{
    across("rpush a x y");
    across("lmove a b left left");
    assert_non_null(strstr(rig_key_events(rig_of("a")), ":a:lpop:"));
    assert_non_null(strstr(rig_key_events(rig_of("b")), ":b:lpush:"));
    across("rename a c");
    assert_non_null(strstr(rig_key_events(rig_of("a")), ":a:rename_from:"));
    assert_non_null(strstr(rig_key_events(rig_of("c")), ":c:rename_to:"));
    across("mset a 1 b 2");
    assert_string_equal(rig_key_events(rig_of("b")), "P:b:set:0 ");
    across("del a b");
    assert_string_equal(rig_key_events(rig_of("b")), "D:b:del:0 ");
}

ROUNDS_TEST(a_default_ttl_is_given_to_new_values_only)
{
    across("set c 1");
    w.run.default_ttl_ms = 500;
    across("mset a 1 b 2");
    assert_string_equal(rig_says(rig_of("a"), "pttl a"), "500");
    across("rename c b");
    assert_string_equal(rig_says(rig_of("b"), "pttl b"), "-1");
}

/* Runs "RESTORE a 700 payload option" for a hash of `n` fields, the last with a
 * deadline. */
static const char *restore_fields(unsigned n, const char *option)
{
    struct slice words[] = {slice_str("restore"), slice_str("a"),
                            slice_str("700"), {0}, slice_str(option)};
    struct rdb_writer writer = {0};
    struct buf payload = {0};
    struct operation o;
    char name[16];

    rdb_writer_start(&writer, RDB_HASH);
    for (unsigned i = 1; i <= n; i++) {
        snprintf(name, sizeof name, "%u", i);
        rdb_writer_add(&writer,
                       &(struct rdb_item){.name = slice_str(name),
                                          .value = slice_str("v"),
                                          .time = i == n ? NOW + 500 : 0});
    }
    rdb_writer_finish(&writer, &payload);
    words[3] = buf_slice(&payload);
    buf_clear(&w.values[0]);
    call_encode(&(struct call_words){call_kind(CALL_RESTORE), words,
                                     *option ? 5 : 4}, 7, &w.values[0], &o);
    rdb_writer_release(&writer);
    buf_release(&payload);
    add(o);
    round_run();
    return said(0);
}

/* Would break: a replica applies a large RESTORE in one step, or the value
 * arrives incomplete. */
ROUNDS_TEST(a_large_restore_is_staged)
{
    enum { FIELDS = 40000 };
    struct rig *r = rig_of("a");

    w.run.slow = true;
    assert_string_equal(restore_fields(2, ""), "+OK");
    assert_non_null(strstr(restore_fields(FIELDS, ""), "-BUSYKEY"));
    w.run.writes_max = 512 << 10;
    assert_string_equal(restore_fields(FIELDS, "replace"), "!TOO_LARGE");
    assert_string_equal(rig_says(r, "hlen a"), "2");

    w.run.writes_max = TRANSACTION_BYTES_MAX;
    w.run.default_ttl_ms = 50;
    assert_string_equal(restore_fields(FIELDS, "replace"), "+OK");
    assert_non_null(strstr(rig_key_events(r), ":a:restore:"));
    assert_true(w.run.large);
    assert_int_equal(w.staged, 1);
    assert_string_equal(rig_says(r, "hlen a"), "40000");
    assert_string_equal(rig_says(r, "pttl a"), "700");
    assert_string_equal(rig_says(r, "hpttl a fields 2 1 40000"), "[-1 500]");
}
