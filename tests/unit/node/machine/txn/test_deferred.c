/* test_deferred.c - a result that its transaction deletes is neither sent nor
 * stored, and nothing else changes. */
#include "tests/unit/node/machine/txn/rounds.h"

#include "proto/old_levels.h"

enum { MEMBERS = 600, LITTLE = 1024 };

static void fill(void)
{
    w.run.slow = true;
    for (unsigned g = 0; g < GROUPS; g++)
        w.groups[g].level = LEVEL_OF_BULK_BUILD;
    rig_many(rig_of("a"), "sadd a", MEMBERS, 20);
    rig_many(&w.one, "sadd a", MEMBERS, 20);
}

static size_t sent(void)
{
    size_t bytes = 0;

    for (unsigned i = 0; i < w.run.n_writes; i++)
        bytes += w.run.writes[i].size;
    return bytes;
}

/* Runs the transaction across groups and in one, and compares the results. */
static void both(const char *line)
{
    static const char *const looks[] = {"type %s", "pexpiretime %s",
                                        "sort_ro %s alpha"};
    char look[64];

    rig_exec(&w.one, (struct exec){0}, line);
    assert_string_equal(across(line), rig_ends(&w.one));
    for (unsigned i = 0; i < 3 * ARRAY_LEN(looks); i++) {
        const char *key = (const char *[]){"b", "c", "{b}2"}[i % 3];
        struct rig *r = rig_of(key);

        snprintf(look, sizeof look, looks[i / 3], key);
        rig_says(r, look);
        rig_says(&w.one, look);
        if (!slice_equal(rig_value(r, 0), rig_value(&w.one, 0)))
            fail_msg("after %s: %s: %s", line, look, rig_said(r, 0));
    }
}

ROUNDS_TEST(a_deleted_result_is_not_sent)
{
    static const char *const lines[] = {
        "zunionstore b 1 a; zrevrange b 0 1; del b",
        "sunionstore b a; scard b; set c 1; unlink b c",
        "sort a store b; ltrim b 5 -5; expire b 9; llen b; del b",
        "sdiffstore b a; zinterstore c 2 a b; zcard c; del c b",
        "zunionstore b 1 a; zunionstore b 2 a b; zremrangebyrank b 0 -1",
        "sunionstore b a; pexpire b 0; exists b",
        "sunionstore b a; del b; sadd b x; del b"};

    fill();
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        both(lines[i]);
        assert_in_range(sent(), 1, LITTLE);
        assert_int_equal(rig_rows(rig_of("b"), LAYOUT_PAGE), 0);
    }
}

/* Would break: a placeholder stays, or a participant's command reads it. */
ROUNDS_TEST(a_result_that_is_used_or_stays_is_sent)
{
    static const char *const lines[] = {
        "sunionstore b a; scard b",
        "zunionstore b 1 a; zremrangebyrank b 0 99; pexpire b 700",
        "sunionstore b a; sinterstore {b}2 b b; del b",
        "sunionstore b a; rename b {b}2",
        "sunionstore b a; rename b c; del b",
        "sunionstore b a; copy b {b}2 replace; del b",
        "sort a store b; del c; lmove b c left left; lpush b x",
        "sunionstore b a; sunionstore c a; del b; sadd b x",
        "sort a store b; ltrim b 0 0; rpush b y",
        "sunionstore b a; sinterstore b a c none; lpush b x",
        "sunionstore b a; lpush b x; set b 1"};

    fill();
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++)
        both(lines[i]);
}

ROUNDS_TEST(a_large_result_is_transferred_only_if_it_stays)
{
    fill();
    w.run.bytes_max = 2048;
    both("sunionstore b a; zunionstore c 1 a; scard b; del b c");
    assert_int_equal(w.staged, 0);
    both("sunionstore b a; zunionstore b 2 a b; zpopmin b 9; sort a store c");
    assert_int_equal(w.staged, 2);
    both("sunionstore b a; sinterstore {b}2 b b; sdiffstore b a c0; del c b");
    assert_int_equal(w.staged, 3);
    both("sunionstore b a; sunionstore {b}2 a; rename b c; sadd {b}2 7");
}

ROUNDS_TEST(results_beyond_the_limit_are_sent_at_once)
{
    char line[1024] = "";

    fill();
    for (unsigned i = 0; i < 20; i++)
        snprintf(line + strlen(line), 32, "sunionstore {b}%u a; ", 19 - i);
    snprintf(line + strlen(line), 32, "scard a");
    both(line);
    assert_string_equal(rig_says(rig_of("b"), "scard {b}0"), "600");
    assert_string_equal(rig_says(rig_of("b"), "scard {b}19"), "600");
}

ROUNDS_TEST(watches_see_every_event_in_order)
{
    fill();
    across("zunionstore b 1 a; set {b}2 x; zpopmin b; del b");
    assert_string_equal(
        rig_key_events(rig_of("b")),
        "P:b:zunionstore:3 P:{b}2:set:0 P:b:zpopmin:3 D:b:del:0 ");
    across("sunionstore b a; set {b}2 x");
    assert_string_equal(rig_key_events(rig_of("b")),
                        "P:b:sunionstore:2 P:{b}2:set:0 P:b::2 ");
}

/* Would break: a cursor from the transaction skips members afterward. */
ROUNDS_TEST(a_result_keeps_its_order_when_it_is_sent)
{
    char expected[600];

    fill();
    snprintf(expected, sizeof expected, "%s",
             across("sunionstore b a; sscan b 0 count 3"));
    expected[strlen(expected) - 1] = 0;
    assert_string_equal(rig_says(rig_of("b"), "sscan b 0 count 3"),
                        expected + strlen("[600 "));
}

static void store_and_delete(void *arg UNUSED, struct script_context *c,
                             const struct eval *script UNUSED,
                             struct buf *answer)
{
    const struct slice words[] = {slice_str("sunionstore"), slice_str("b"),
                                  slice_str("a"), slice_str("del"),
                                  slice_str("b")};

    script_context_command(c, words, 3, false, answer);
    buf_clear(answer);
    script_context_command(c, words + 3, 2, false, answer);
}

ROUNDS_TEST(scripts_defer_too)
{
    fill();
    w.script = store_and_delete;
    add_script("any", "b");
    round_run();
    assert_string_equal(said(0), "1");
    assert_in_range(sent(), 1, LITTLE);
}

ROUNDS_TEST(only_a_result_that_stays_needs_quota)
{
    fill();
    w.grant.keys_left = 0;
    assert_string_equal(across("sunionstore b a; scard b"), "!QUOTA");
    assert_string_equal(rig_says(rig_of("b"), "exists b"), "0");
    both("sunionstore b a; scard b; del b");
}

/* Would break: a large union is computed twice. */
ROUNDS_TEST(a_large_union_asks_for_a_slow_run_at_once)
{
    rig_of("a")->level = LEVEL_OF_BULK_BUILD;
    rig_many(rig_of("a"), "sadd a", 26000, 5);
    add_line("zunionstore b 2 a a; del b");
    round_begin();
    assert_false(round_pass());
    assert_true(round_pass());
    assert_int_equal(w.run.next, STATUS_INCOMPLETE);
    assert_int_equal(w.run.done, 0);
    w.run.slow = true;
    round_run();
    assert_string_equal(said(0), "[26000 1]");
}

/* The same rule where replicas run the commands themselves. */
RIG_TEST(a_replica_stores_no_page_of_a_deleted_result)
{
    static const char temporary[] = "zunionstore t 1 a; zcard t; del t";
    struct rig *r = *state;
    unsigned pages;

    r->level = LEVEL_OF_BULK_BUILD;
    rig_many(r, "sadd a", MEMBERS, 20);
    pages = rig_rows(r, LAYOUT_PAGE);
    rig_exec(r, (struct exec){0}, temporary);
    assert_string_equal(rig_ends(r), "[600 600 1]");
    assert_string_equal(rig_key_events(r), "P:t:zunionstore:3 D:t:del:0 ");
    assert_int_equal(rig_rows(r, LAYOUT_PAGE), pages);

    /* The tree of an earlier command is stored, even in the same entry. */
    rig_call(r, "copy a t");
    rig_exec(r, (struct exec){0}, "sunionstore u a; rename u t; scard t");
    rig_ends(r);
    assert_string_equal(rig_says(r, "sintercard 2 a t"), "600");
    assert_true(rig_rows(r, LAYOUT_PAGE) > 5 * pages / 2);

    pages = rig_rows(r, LAYOUT_PAGE);
    r->level--;
    rig_exec(r, (struct exec){0}, temporary);
    rig_ends(r);
    assert_true(rig_rows(r, LAYOUT_PAGE) > pages);
}
