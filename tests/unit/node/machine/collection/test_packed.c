/* test_packed.c - small collections. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/mock_host.h"

MOCK_TEST(a_packed_record_has_the_documented_format)
{
    struct mock_host *s = *state;
    const struct mock_value *v = &mock_key(s, slice_str("h"))->now;

    mock_reply(s, "HSET h b 12 a \"\"");
    assert_int_equal(v->size, 32);
    assert_memory_equal(v->data,
                        "\2\0\14\0" "\1\0" "\0\0\2\0" "\5\0\10\0"
                        "\1\0" "b12" "\1\0" "a" "\0\0\0\0\0\0\0\0\0",
                        32);
}

MOCK_TEST(the_129th_element_makes_a_tree_for_good)
{
    struct mock_host *s = *state;

    mock_fill(s, "SADD s", "#", 0, 128);
    assert_int_equal(s->pages, 0);
    assert_string_equal(mock_reply(s, "SADD s 127"), "0");
    assert_int_equal(s->pages, 0);
    assert_string_equal(mock_reply(s, "SADD s 128"), "1");
    mock_fill(s, "SREM s", "#", 1, 129);
    assert_int_equal(s->pages, 1);
    assert_string_equal(mock_reply(s, "SMEMBERS s"), "set['0']");
}

/* A hash that outgrows its single record becomes a B+tree. Both forms must
 * count the same toward the quota. */
MOCK_TEST(the_2049th_byte_makes_a_tree_that_counts_alike)
{
    struct mock_host *s = *state;

    mock_reply(s, "HSET h a %02043d", 0);
    assert_int_equal(s->pages, 0);
    assert_int_equal(mock_shape(s, "h").head.bytes, 2048);
    mock_reply(s, "HSET h a %02044d", 0);
    assert_int_equal(s->pages, 2);
    assert_int_equal(mock_shape(s, "h").head.bytes, 2049);
}

MOCK_TEST(integers_of_a_small_set_are_sorted)
{
    struct mock_host *s = *state;

    mock_reply(s, "SADD s 10 -3 9 0 -20 100 -4");
    assert_string_equal(mock_reply(s, "SSCAN s 0"),
                        "['0' ['-20' '-4' '-3' '0' '9' '10' '100']]");
}

MOCK_TEST(fields_of_a_small_hash_keep_their_order)
{
    struct mock_host *s = *state;

    mock_reply(s, "HSET h z 1 a 2 m 3 a 4444");
    assert_string_equal(mock_reply(s, "HGETALL h"),
                        "map['z' '1' 'a' '4444' 'm' '3']");
}

MOCK_TEST(a_record_that_contradicts_itself_is_damage)
{
    static const size_t places[] = {0, 2, 4, 5, 6, 8, 10, 12, 15};
    struct mock_host *s = *state;
    uint8_t *data;

    mock_reply(s, "HSET h b 12 a 3");
    data = mock_key(s, slice_str("h"))->now.data;
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        data[places[i]] ^= 0x40;
        assert_string_equal(mock_reply(s, "HGETALL h"), "!CORRUPT");
        data[places[i]] ^= 0x40;
    }
    assert_string_equal(mock_reply(s, "HGET h a"), "'3'");
}
