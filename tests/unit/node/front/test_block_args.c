/* test_block_args.c - parsing the keys and timeouts of blocking commands. */
#include "tests/unit/test.h"

#include "node/front/block_args.h"
#include "node/store/layout.h"

static struct slice words[16];
static struct call_words call;
static struct block_args plan;

static bool blocks(const char *line)
{
    call = (struct call_words){.words = words};
    while (*line) {
        size_t n = strcspn(line, " ");
        words[call.n++] = slice_of(line, n);
        line += n + (line[n] != 0);
    }
    call.kind = call_kind_named(words[0]);
    assert_true(call_arity_fits(call.kind, call.n));
    return block_args_parse(&call, &plan);
}

static void alone_it_is(uint32_t key, const char *expected)
{
    struct buf room = {0};
    const struct call_words w = block_args_some(&call, &plan, &key, 1, &room);
    struct buf line = {0};

    for (uint32_t i = 0; i < w.n; i++) {
        buf_append(&line, w.words[i].data, w.words[i].size);
        buf_u8(&line, i + 1 < w.n ? ' ' : 0);
    }
    assert_string_equal((const char *)line.data, expected);
    buf_release(&line);
    buf_release(&room);
}

/* Breaks if a client woken by one key pops from another key, or from the wrong
 * end. */
TEST(each_kind_has_a_form_for_one_key)
{
    assert_true(blocks("brpop a b c 1.5"));
    assert_true(plan.n == 3 && plan.takes == 1 && plan.timeout_ms == 1500);
    assert_int_equal(plan.type, LAYOUT_TYPE_LIST);
    alone_it_is(1, "brpop b 1.5");
    assert_true(blocks("blmove a b left right 0"));
    assert_true(plan.n == 1 && plan.moves && !plan.timeout_ms);
    alone_it_is(0, "blmove a b left right 0");
    assert_true(blocks("bzmpop 2 2 a b max count 7"));
    assert_true(plan.takes == 7 && plan.type == LAYOUT_TYPE_ZSET);
    alone_it_is(1, "bzmpop 2 1 b max COUNT 7");
    assert_true(blocks("blmpop 0 2 a b left"));
    alone_it_is(0, "blmpop 0 1 a left");
    assert_true(blocks("xread block 20 count 3 streams a b 1-1 $"));
    assert_true(!plan.takes && plan.n == 2 && plan.timeout_ms == 20);
    alone_it_is(0, "xread COUNT 3 STREAMS a 1-1");
    assert_true(blocks("xreadgroup noack group g c block 0 count 3 streams a b "
                       "> >"));
    alone_it_is(1, "xreadgroup GROUP g c NOACK COUNT 3 STREAMS b >");
}

/* Breaks if a short timeout rounds to 0, which means no timeout. */
TEST(the_shortest_time_is_a_millisecond)
{
    assert_true(blocks("blpop a 0.00001"));
    assert_int_equal(plan.timeout_ms, 1);
}

/* Breaks if the parser reads past the last argument, or an invalid command
 * blocks. */
TEST(nonsense_does_not_block)
{
    static const char *const lines[] = {
        "blpop a -1", "blpop a x", "blpop a inf", "blmpop 0 2 a left",
        "blmpop 0 0 a left", "blmpop 0 1 a left count", "blmpop x 1 a left",
        "blmpop 0 1 a left count 0", "blmpop 0 1 a left many 2",
        "xread streams a 0", "xread count 1 streams a 0",
        "xread block -1 streams a 0", "xread block 1 streams a b 0",
        "xread block 1 streams", "xread block 1 count 1",
        "xreadgroup block 1 noack noack group g", "xread noack block 1 a 0"};

    for (unsigned i = 0; i < ARRAY_LEN(lines); i++)
        assert_false(blocks(lines[i]));
}
