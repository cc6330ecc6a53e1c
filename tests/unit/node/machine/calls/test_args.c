/* test_args.c - parsing of command arguments. */
#include "tests/unit/test.h"

#include "node/machine/calls/args.h"

static struct args_error room;
static struct operation o;

/* Splits `line` into arguments at single spaces. */
static const struct call_words *typed(const char *line)
{
    static struct slice words[12];
    static struct call_words w = {.words = words};

    for (w.n = 0; *line; w.n++) {
        words[w.n] = slice_of(line, strcspn(line, " "));
        line += words[w.n].size + (line[words[w.n].size] != 0);
    }
    w.kind = call_kind_named(words[0]);
    return &w;
}

TEST(options_of_set_are_flags)
{
    static const char *const wrong[] = {
        "set k v nx xx", "set k v ex", "set k v ex 1 px 1",
        "set k v keepttl ex 1", "set k v ex 1 keepttl", "set k v persist"};

    assert_null(args_set(typed("set k v nx GET ex 1 Ex 2"), &o, &room));
    assert_int_equal(o.flags,
                     OPERATION_IF_ABSENT | OPERATION_PREVIOUS | OPERATION_TTL);
    assert_int_equal(o.expire, 2000);
    assert_null(args_set(typed("psetex k 5 v"), &o, &room));
    assert_true(o.expire == 5 && slice_equal(o.value, slice_str("v")));
    for (unsigned i = 0; i < ARRAY_LEN(wrong); i++)
        assert_string_equal(args_set(typed(wrong[i]), &o, &room),
                            ARGS_SYNTAX);
    assert_string_equal(args_set(typed("setex k 0 v"), &o, &room),
                        "ERR invalid expire time in 'setex' command");
}

/* Would break: a deadline overflows, and the key expires immediately. */
TEST(times_have_bounds)
{
    assert_null(args_expire(typed("expire k -5 lt"), &o, &room));
    assert_int_equal(o.flags, OPERATION_DEADLINE | OPERATION_EXPIRE_LT);
    assert_int_equal(o.expire, 1);
    assert_non_null(args_expire(typed("expire k 1152921504606847"), &o,
                                &room));
    assert_non_null(args_expire(typed("expire k -9223372036854776"), &o,
                                &room));
    assert_non_null(args_expire(typed("expire k 1 nx gt"), &o, &room));
    assert_ptr_equal(args_getex(typed("getex k px x"), &o, &room), room.text);
    assert_ptr_not_equal(args_getex(typed("getex k px 1 persist"), &o, &room),
                         room.text);
    assert_int_equal(args_time_left(call_kind(CALL_TTL), 2500, 1000), 2);
    assert_int_equal(args_time_left(call_kind(CALL_PTTL), 500, 1000), 0);
    assert_int_equal(args_time_left(call_kind(CALL_EXPIRETIME), 0, 1), -1);
}

/* Would break: bytes outside the value are read. */
TEST(ranges_stay_within_the_value)
{
    const struct slice value = slice_str("\xff\x0f\x81");

    for (int64_t from = -26; from < 26; from++)
        for (int64_t to = -26; to < 26; to++) {
            int64_t first = from < 0 ? from + 24 : from, n = 0;
            int64_t last = to < 0 ? MAX_OF(to + 24, 0) : to;
            for (int64_t i = MAX_OF(first, 0); i <= last; i++)
                n += args_bit_of(value, i);
            assert_int_equal(
                args_bits_in(&(struct args_range){from, to, true}, value),
                from < 0 && to < 0 && from > to ? 0 : n);
        }
    assert_int_equal(args_range_of(&(struct args_range){INT64_MIN, INT64_MAX},
                                   value, value.size).size, 3);
    assert_int_equal(args_range_of(&(struct args_range){0, -1},
                                   (struct slice){0}, 0).size, 0);
}
