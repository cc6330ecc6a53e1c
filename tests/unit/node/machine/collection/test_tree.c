/* test_tree.c - the shapes of trees and the cost of calls on them. Their
 * contents are tested in test_collection.c. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/node/machine/calls/mock_host.h"

/* Runs `command` with `n` numeric arguments, `step` apart. */
static const char *with_numbers(struct mock_host *s, const char *command,
                                unsigned n, unsigned step)
{
    struct buf words = {0};
    const char *answer;

    for (unsigned i = 0; i < n; i++) {
        char *at = (char *)buf_reserve(&words, 16);
        words.size += (size_t)snprintf(at, 16, " %u", i * step);
    }
    answer = mock_reply(s, "%s%s", command, (const char *)words.data);
    buf_release(&words);
    return answer;
}

MOCK_TEST(what_grows_at_its_ends_leaves_full_pages)
{
    struct mock_host *s = *state;

    mock_fill(s, "RPUSH l", "value:#", 10000, 20000);
    mock_fill(s, "LPUSH l", "value:#", 10000, 20000);
    assert_in_range(mock_shape(s, "l").leaves, 20000 * 15 / 4096,
                    20000 * 15 / 4096 + 3);
}

MOCK_TEST(one_element_costs_one_path)
{
    struct mock_host *s = *state;

    mock_fill(s, "HSET h", "# value:#", 0, 20000);
    assert_int_equal(mock_shape(s, "h").height, 3);
    s->uncached = 100;
    assert_string_equal(mock_reply(s, "HGET h 777"), "'value:777'");
    assert_int_equal(s->touched, 3);
    assert_int_equal(s->named, 4);
    assert_string_equal(mock_reply(s, "HSET h 777 other"), "0");
    assert_int_equal(s->touched, 3);
    assert_int_equal(s->written, 1);
}

/* On uncached data, a command needs one attempt to fetch the key, one per tree
 * level, and a last one that succeeds, however many pages it reads. */
MOCK_TEST(rounds_go_by_the_height_and_not_by_the_pages)
{
    struct mock_host *s = *state;

    mock_fill(s, "SADD a", "#", 0, 20000);
    mock_fill(s, "SADD b", "#", 15000, 40000);
    assert_int_equal(mock_shape(s, "a").height, 3);
    s->uncached = 100;
    assert_int_equal(mock_reply(s, "SMEMBERS a")[0], 's');
    assert_int_equal(s->rounds, 5);
    assert_int_equal(with_numbers(s, "SMISMEMBER a", 1000, 7)[0], '[');
    assert_int_equal(s->rounds, 5);
    assert_int_equal(mock_reply(s, "SRANDMEMBER a -1000")[0], '[');
    assert_int_equal(s->rounds, 5);
    assert_int_equal(mock_reply(s, "SSCAN a 12345678 COUNT 5000")[0], '[');
    assert_in_range(s->rounds, 5, 7);
    assert_string_equal(mock_reply(s, "SUNIONSTORE c a b"), "40000");
    assert_int_equal(s->rounds, 5);
    assert_string_equal(mock_reply(s, "SINTERSTORE c a b"), "5000");
    assert_in_range(s->rounds, 5, 8);
    assert_string_equal(mock_reply(s, "SDIFFSTORE c a b"), "15000");
    assert_in_range(s->rounds, 5, 8);
    assert_string_equal(with_numbers(s, "SADD b", 15000, 1), "15000");
    assert_int_equal(s->rounds, 5);
    assert_string_equal(with_numbers(s, "SREM b", 38000, 1), "38000");
    assert_in_range(s->rounds, 5, 8);
    assert_int_equal(mock_reply(s, "SPOP a 15000")[0], 's');
    assert_in_range(s->rounds, 5, 8);
    mock_check(s);
}

MOCK_TEST(a_search_that_ends_early_names_little)
{
    struct mock_host *s = *state;

    mock_fill(s, "RPUSH l", "value:#", 0, 30000);
    s->uncached = 100;
    assert_string_equal(mock_reply(s, "LPOS l value:7"), "7");
    assert_int_equal(s->named, 3);
    assert_string_equal(mock_reply(s, "LPOS l value:29999"), "29999");
    assert_in_range(s->rounds, 4, 7);
}

/* Nearly empty leaves are merged. Otherwise a set that once was large would
 * keep more pages than one command may read. */
MOCK_TEST(leaves_that_are_nearly_empty_are_joined)
{
    struct mock_host *s = *state;

    mock_fill(s, "SADD s", "member:#", 0, 20000);
    assert_true(mock_shape(s, "s").leaves > 500);
    mock_fill(s, "SREM s", "member:#", 500, 20000);
    assert_in_range(mock_shape(s, "s").leaves, 10, 60);
    mock_check(s);
}

MOCK_TEST(a_root_with_one_child_goes)
{
    struct mock_host *s = *state;

    mock_fill(s, "RPUSH l", "value:#", 0, 900);
    assert_int_equal(mock_shape(s, "l").height, 2);
    mock_reply(s, "LPOP l 890");
    assert_int_equal(mock_shape(s, "l").height, 1);
    assert_int_equal(s->pages, 1);
}

MOCK_TEST(a_cut_of_nearly_all_touches_only_what_stays)
{
    struct mock_host *s = *state;

    mock_fill(s, "RPUSH l", "value:#", 0, 30000);
    s->pages_max = 8;
    assert_string_equal(mock_reply(s, "LTRIM l 0 14999"), "!TOO_LARGE");
    assert_string_equal(mock_reply(s, "LTRIM l 15000 15499"), "+OK");
    assert_string_equal(mock_reply(s, "LINDEX l 0"), "'value:15000'");
    assert_string_equal(mock_reply(s, "LINDEX l -1"), "'value:15499'");
    mock_check(s);
    assert_string_equal(mock_reply(s, "LTRIM l 1 0"), "+OK");
    assert_int_equal(s->touched, 0);
    assert_int_equal(s->pages, 0);
}

static uint8_t *root_of(struct mock_host *s, const char *key)
{
    const uint8_t *record = mock_key(s, slice_str(key))->now.data;

    return mock_page(s, get_u64(record), get_u32(record + 38))->now.data;
}

MOCK_TEST(a_wrong_count_or_child_is_damage)
{
    struct mock_host *s = *state;
    uint8_t *child;

    mock_fill(s, "RPUSH l", "value:#", 0, 900);
    child = root_of(s, "l") + 4 + 2 * (size_t)get_u16(root_of(s, "l") + 2);
    child[4]++;
    assert_string_equal(mock_reply(s, "LINDEX l 0"), "!CORRUPT");
    assert_string_equal(mock_reply(s, "LRANGE l 0 -1"), "!CORRUPT");
    child[4]--;
    /* Makes the root its own child. */
    memcpy(child, mock_key(s, slice_str("l"))->now.data + 38, 4);
    assert_string_equal(mock_reply(s, "LPOP l"), "!CORRUPT");
    put_u32(child, 1000);
    assert_string_equal(mock_reply(s, "LPUSH l x"), "!CORRUPT");
    assert_string_equal(mock_reply(s, "RPOP l"), "'value:899'");
}

/* Command templates. # stands for a number, @ for a value that gets its own
 * page. */
static const char *const lines[] = {
    "HSET h # @ @ #", "HDEL h # # @", "HGET h #", "HSCAN h 0 COUNT 40",
    "HRANDFIELD h 9 WITHVALUES", "SADD s # x# y#", "SPOP s 150", "SPOP s",
    "SINTERSTORE s s s", "LPUSH l @ @ @ @", "LTRIM l # -#", "LPOP l #",
    "LINSERT l AFTER # @", "LSET l # @", "RPOPLPUSH l l", "LREM l 0 @",
    "ZADD z # # -# x#", "ZREMRANGEBYRANK z # -#", "ZRANK z #", "ZPOPMIN z 30",
    "ZRANGEBYSCORE z # +inf LIMIT 0 9"};

static const char *try_line(struct mock_host *s, const char *line,
                            struct rng *r)
{
    char text[4500], *at = text;

    for (; *line; line++) {
        unsigned number = (unsigned)rng_below(r, 200);
        if (*line == '#' || *line == '@')
            at += snprintf(at, 1100, "%0*u", *line == '@' ? 1030 : 1, number);
        else
            *at++ = *line;
    }
    return mock_reply(s, "%.*s", (int)(at - text), text);
}

static struct mock_value *any_record(struct mock_host *s, const char *key,
                                     struct rng *r)
{
    struct mock_value *v = &mock_key(s, slice_str(key))->now;
    const uint8_t *record = v->data;
    uint64_t how = rng_below(r, 6);

    if (!how || !(v->flags & LAYOUT_TREE))
        return v;
    do { /* biased toward the root and the free list */
        uint32_t any = (uint32_t)rng_below(r, get_u32(record + 24));
        v = &mock_page(s, get_u64(record),
                       how == 1   ? get_u32(record + 38)
                       : how == 2 ? get_u32(record + 48)
                                  : any)->now;
        how = 3;
    } while (!v->data || v->data[0] == '0'); /* skip out-of-line values */
    return v;
}

/* Commands on randomly damaged pages must not crash. This test is most
 * effective under the sanitizers. */
MOCK_TEST(any_damage_ends_a_call_without_harm)
{
    struct mock_host *s = *state;
    struct rng r = {1};
    unsigned found = 0;

    mock_fill(s, "HSET h", "# value:#", 0, 200);
    mock_fill(s, "SADD s", "#", 0, 200);
    mock_fill(s, "ZADD z", "# #", 0, 200);
    for (unsigned i = 0; i < 100; i++)
        mock_reply(s, "RPUSH l %01030u %u %0100u", i, i, i);
    mock_reply(s, "RPOP l 100");
    s->damaged = s->rolls_back = s->quick = true;
    for (int i = 0; i < 12000; i++) {
        const char *line = lines[rng_below(&r, ARRAY_LEN(lines))];
        char key[2] = {strchr(line, ' ')[1]};
        struct mock_value *v = any_record(s, key, &r);
        size_t range = i % 2 ? v->size : MIN_OF(v->size, 60);
        uint8_t *at = v->data + rng_below(&r, range), before = *at;
        *at = (uint8_t)(i % 3 ? before + rng_below(&r, 5) - 2 : rng_next(&r));
        s->uncached = i % 5 ? 0 : 50;
        found += !strcmp(try_line(s, line, &r), "!CORRUPT");
        assert_string_not_equal((char *)s->text.data, "no whole answer");
        *at = before;
    }
    assert_true(found > 1000);
    mock_check(s);
}
