/* test_pager.c - page number allocation, tested through lists. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/mock_host.h"

/* Returns a value large enough to get its own page. */
static const char *large(void)
{
    static char text[1101];

    return memset(text, 'x', sizeof text - 1);
}

/* Freed page numbers are reused. Otherwise a busy queue would run out of them
 * within days. */
MOCK_TEST(a_queue_uses_its_numbers_again)
{
    struct mock_host *s = *state;

    mock_fill(s, "RPUSH q", large(), 0, 100);
    for (int i = 0; i < 3000; i++) {
        assert_string_equal(mock_reply(s, "RPUSH q %s", large()), "101");
        assert_int_equal(mock_reply(s, "LPOP q")[0], '\'');
    }
    assert_in_range(mock_shape(s, "q").head.pages, 101, 104);
}

MOCK_TEST(thousands_of_spare_numbers_come_back_in_few_rounds)
{
    struct mock_host *s = *state;
    uint32_t pages;

    mock_fill(s, "RPUSH q", large(), 0, 4000);
    pages = mock_shape(s, "q").head.pages;
    s->uncached = 100;
    assert_string_equal(mock_reply(s, "LTRIM q 3000 -1"), "+OK");
    assert_in_range(s->rounds, 4, 6);
    assert_true(mock_shape(s, "q").spare >= 3000);
    assert_in_range(s->pages, 1000, 1015);
    mock_fill(s, "RPUSH q", large(), 0, 3000);
    assert_in_range(s->rounds, 4, 6);
    assert_in_range(mock_shape(s, "q").head.pages, pages, pages + 2);
    mock_check(s);
}

MOCK_TEST(the_last_number_is_not_passed)
{
    struct mock_host *s = *state;

    mock_reply(s, "RPUSH q %s %s", large(), large());
    put_u32(mock_key(s, slice_str("q"))->now.data + 24, UINT32_MAX - 1);
    assert_string_equal(mock_reply(s, "RPUSH q %s", large()), "3");
    assert_string_equal(mock_reply(s, "RPUSH q %s", large()), "!TOO_LARGE");
    mock_reply(s, "LPOP q");
    assert_string_equal(mock_reply(s, "RPUSH q %s", large()), "3");
}

MOCK_TEST(a_spare_number_beyond_all_is_damage)
{
    struct mock_host *s = *state;
    uint8_t *spare;

    mock_reply(s, "RPUSH q %s %s", large(), large());
    spare = mock_key(s, slice_str("q"))->now.data + 52;
    spare[0] = 1;
    put_u32(spare + 1, 77);
    assert_string_equal(mock_reply(s, "RPUSH q %s", large()), "!CORRUPT");
    mock_key(s, slice_str("q"))->now.data[52] = 17;
    assert_string_equal(mock_reply(s, "LLEN q"), "!CORRUPT");
}
