/* test_calls.c - the call table, key positions and call encoding. */
#include "tests/unit/test.h"

#include <stdio.h>
#include "proto/call/calls.h"

static struct slice words[16];

static struct call_words typed(const char *line)
{
    struct call_words w = {.words = words};

    for (size_t size; *line; line += size + (line[size] == ' ')) {
        size = strcspn(line, " ");
        words[w.n++] = slice_of(line, size);
    }
    w.kind = call_kind_named(words[0]);
    return w;
}

static bool note(void *arg, uint32_t place, unsigned use)
{
    char *text = arg;

    snprintf(text + strlen(text), 16, "%c%s%s ", words[place].data[0],
             use & USE_READ ? "<" : "", use & USE_WRITE ? ">" : "");
    return true;
}

static void has_keys(const char *line, const char *expected)
{
    struct call_words w = typed(line);
    char text[128] = "";

    call_keys(&w, note, text);
    assert_string_equal(text, expected);
}

/* Breaks if a user can read or write a key without permission. */
TEST(keys_and_their_use_are_found)
{
    struct call_words w = typed("SORT a BY nosort GET # GET w*");

    assert_true(call_reads_any(&w));
    has_keys("MSET a 1 b 2", "a> b> ");
    has_keys("SET a get", "a> ");
    has_keys("SET a 1 NX get", "a<> ");
    has_keys("ZADD a incr NX 1 m", "a<> ");
    has_keys("ZADD a 1 incr", "a> ");
    has_keys("BLPOP a b 0", "a<> b<> ");
    has_keys("LMOVE a b LEFT LEFT", "a<> b> ");
    has_keys("COPY a b", "a< b> ");
    has_keys("ZUNIONSTORE a 2 b c WEIGHTS 1 1", "a> b< c< ");
    has_keys("BZMPOP 0 2 a b MIN", "a<> b<> ");
    has_keys("ZUNION 3 a b", "");
    has_keys("SORT a LIMIT 0 1 GET store STORE b STORE c", "a< c> ");
    has_keys("XREAD COUNT 1 STREAMS a b 0 0", "a< b< ");
    has_keys("XREADGROUP NOACK GROUP streams streams STREAMS a b > >",
             "a<> b<> ");
    has_keys("XGROUP CREATE a g 0", "a> ");
    has_keys("OBJECT HELP", "");
    has_keys("SET a 1 IFEQ 2", "a<> ");
    has_keys("DELIFEQ a 1", "a<> ");
    has_keys("SET a 1 EX 1 IFDNE 2", "a<> ");
    has_keys("DELEX a IFNE 1", "a<> ");
    has_keys("DELEX a", "a> ");
    has_keys("INCREX a", "a<> ");
    has_keys("MSETEX 2 a 1 b 2 EX 5", "a> b> ");
    has_keys("MSETEX 2 a 1 b", "");
    has_keys("PFMERGE a b c", "a<> b< c< ");
    has_keys("BITOP AND a b c", "a> b< c< ");
    has_keys("BITFIELD a GET u8 0", "a< ");
    has_keys("BITFIELD a GET u8 0 incrby u8 0 1", "a<> ");
    has_keys("GEOSEARCHSTORE a b FROMMEMBER m BYRADIUS 1 m", "a> b< ");
    has_keys("GEORADIUS a 0 0 1 m STORE store STOREDIST c", "a< c> ");
    has_keys("GEORADIUSBYMEMBER a store 1 m", "a< ");
}

/* Breaks if looking up a command by number or name finds another command. */
TEST(rows_are_found)
{
    for (unsigned number = 1; number < CALL_NEXT; number++) {
        const struct call_kind *k = call_kind(number);
        assert_ptr_equal(call_kind_named(slice_str(k->name)),
                         k->traits & CALL_INTERNAL ? NULL : k);
    }
    assert_null(call_kind(0));
    assert_null(call_kind(CALL_NEXT));
    assert_null(call_kind_named(slice_of("get\0", 4)));
    assert_null(call_kind_named(slice_str("")));
}

/* Breaks if a read-only operation can write, or a handler reads missing
 * arguments. */
TEST(arguments_round_trip)
{
    struct call_words w = typed("lmpop 1 k LEFT"), again;
    struct buf value = {0}, room = {0};
    struct operation o;

    call_encode(&w, 99, &value, &o);
    assert_true(o.op == OP_CALL && slice_equal(o.key, slice_str("k")));
    assert_int_equal(call_seed_of(&o), 99);
    assert_int_equal(call_decode(&o, &room, &again), STATUS_OK);
    assert_int_equal(again.n, 4);
    assert_true(slice_equal(again.words[3], slice_str("LEFT")));
    o.op = OP_LOOK;
    assert_int_equal(call_decode(&o, &room, &again), STATUS_BAD_MESSAGE);
    o.op = OP_CALL;
    while (o.value.size--)
        assert_int_equal(call_decode(&o, &room, &again), STATUS_BAD_MESSAGE);
    o.value.size = 0;
    o.argument = CALL_NEXT;
    assert_int_equal(call_decode(&o, &room, &again), STATUS_WRONG_VERSION);
    buf_release(&value);
    buf_release(&room);
}

/* Breaks if an integer argument with bad syntax or beyond 64 bits is accepted.
 */
TEST(integers_are_strict)
{
    static const char *const wrong[] = {
        "", "-", "-0", "01", "+1", "1 ", "9223372036854775808",
        "-9223372036854775809", "18446744073709551617"};
    int64_t n;

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(call_word_integer(slice_str(wrong[i]), &n));
    assert_true(call_word_integer(slice_str("-9223372036854775808"), &n));
    assert_true(n == INT64_MIN);
}

/* Breaks if two releases disagree on which calls a cluster may use. */
TEST(released_calls_keep_their_level)
{
    assert_int_equal(CALL_XACKDEL, 191);
    for (unsigned number = 1; number <= CALL_XACKDEL; number++)
        assert_int_equal(call_kind_level(call_kind(number)),
                         number <= 143 ? 5 : number <= 189 ? 6 : 7);
}

/* Breaks if a new call can reach a replica of an earlier release. */
TEST(later_calls_need_later_levels)
{
    for (unsigned number = CALL_XACKDEL + 1; number < CALL_NEXT; number++)
        assert_int_equal(call_kind_level(call_kind(number)),
                         number <= CALL_BF_DEBUG ? 8 : 9);
}
