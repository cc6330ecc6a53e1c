/* test_field_deadlines.c - field deadlines in packed and paged hashes, checked
 * against a model. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/node/machine/calls/mock_host.h"

enum { BASE = 1000000, NAMES_MAX = 600 };
#define NEVER UINT64_MAX

static int64_t number(const char *text)
{
    return strtoll(text + (*text == '[' || *text == '\''), NULL, 10);
}

/* Removes at most `most` expired fields from the hash "h". Returns how many
 * expired fields remain. */
static int64_t sweep(struct mock_host *s, const char *most)
{
    const struct slice words[] = {slice_str(""), slice_str("h"),
                                  slice_str(most)};
    struct answer_item left;
    struct reader r;

    assert_int_equal(
        mock_run(s, &(struct call_words){call_kind(CALL_HSWEEP), words, 3}),
        STATUS_OK);
    r = reader_of(buf_slice(&s->answer));
    assert_int_equal(answer_read(&r, &left), STATUS_OK);
    return left.integer;
}

/* Changes field `i` at random. `*end` is its deadline in the model (0: absent).
 * In a large hash, some names and values have pages of their own. */
static void change(struct mock_host *s, struct rng *r, unsigned i,
                   uint64_t *end)
{
    uint64_t now = BASE + s->later_ms, ms = 1 + rng_below(r, 300);
    int width = i > 100 && i % 20 == 0 ? 1100 : 1;
    bool live = *end > now;

    switch (rng_below(r, 7)) {
    case 0:
        assert_int_equal(
            number(mock_reply(s, "HSET h %0*u %0*u", width, i, width, i)),
            !live);
        *end = NEVER;
        break;
    case 1:
        assert_int_equal(number(mock_reply(s, "HDEL h %0*u", width, i)), live);
        *end = 0;
        break;
    case 2:
        assert_int_equal(number(mock_reply(s, "HPEXPIRE h %u FIELDS 1 %0*u",
                                           (unsigned)ms, width, i)),
                         live ? 1 : -2);
        *end = live ? now + ms : 0;
        break;
    case 3:
        assert_int_equal(
            number(mock_reply(s, "HPERSIST h FIELDS 1 %0*u", width, i)),
            !live ? -2 : *end == NEVER ? -1 : 1);
        *end = live ? NEVER : 0;
        break;
    default:
        mock_reply(s, "HSETEX h PX %u FIELDS 1 %0*u %0*u", (unsigned)ms, width,
                   i, width, i);
        *end = now + ms;
    }
}

static void follow_model(struct mock_host *s, unsigned names)
{
    uint64_t ends[NAMES_MAX] = {0};
    struct rng r = {names};

    s->uncached = 20;
    for (unsigned step = 1; step <= 3000; step++) {
        unsigned i = (unsigned)rng_below(&r, names), live = 0;
        change(s, &r, i, &ends[i]);
        s->later_ms += step % 5 == 0;
        if (step % 50)
            continue;
        if (step % 200 == 0)
            sweep(s, "9");
        for (i = 0; i < names; i++)
            live += ends[i] > BASE + s->later_ms;
        assert_int_equal(number(mock_reply(s, "HLEN h")), live);
        i = (unsigned)number(mock_reply(s, "HRANDFIELD h"));
        assert_true(!live || ends[i] > BASE + s->later_ms);
        if (step % 1000 == 0)
            mock_reply(s, "COPY h copy REPLACE");
        mock_check(s);
    }
}

MOCK_TEST(a_packed_hash_follows_the_model)
{
    follow_model(*state, 60);
    assert_false(mock_shape(*state, "h").head.tree);
}

MOCK_TEST(a_paged_hash_follows_the_model)
{
    follow_model(*state, NAMES_MAX);
    assert_true(mock_shape(*state, "h").head.tree);
}

/* Would break: a command's cost grows with the hash or its expired fields, or
 * it needs one fetch per field. */
MOCK_TEST(costs_do_not_grow_with_the_hash)
{
    struct mock_host *s = *state;

    s->quick = true;
    mock_fill(s, "HSET h", "# #", 0, 5000);
    assert_string_equal(mock_reply(s, "HEXPIRE h 9 FIELDS 1 7"), "[1]");
    assert_true(s->touched < 10);
    mock_fill(s, "HSETEX h PX 5 FIELDS 500", "# #", 5000, 10000);
    s->later_ms = 5;
    assert_string_equal(mock_reply(s, "HLEN h"), "5000");
    assert_true(s->touched < 10);
    assert_true(number(mock_reply(s, "HRANDFIELD h 1")) < 5000);
    assert_true(s->touched < 50);
    s->uncached = 100;
    assert_int_equal(sweep(s, "500"), 4500);
    assert_true(s->rounds < 20);
    s->uncached = 0;
    assert_int_equal(sweep(s, "9999"), 0);
    assert_string_equal(mock_reply(s, "HPERSIST h FIELDS 1 7"), "[1]");
    assert_int_equal(mock_key(s, slice_str("h"))->now.flags, LAYOUT_TREE);
    assert_int_equal(mock_shape(s, "h").head.count, 5000);
}
