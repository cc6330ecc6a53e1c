/* test_notify_flags.c - notify-keyspace-events. */
#include "tests/unit/test.h"

#include "node/front/redis/pubsub/notify_flags.h"

static uint32_t bits_of(const char *text)
{
    uint32_t bits;

    assert_null(notify_flags_parse(slice_str(text), &bits));
    return bits;
}

/* Breaks if a read-modify-write of the setting loses flags. */
TEST(letters_come_back_in_the_order_of_redis)
{
    static const char *const pairs[][2] = {
        {"", ""}, {"KEA", "AKE"}, {"xEg", "gxE"}, {"Kdtexzhsl$g", "AK"},
        {"Ktexzhsl$gE", "g$lshzxetKE"}};
    char text[NOTIFY_FLAGS_SIZE];
    uint32_t bits;

    for (unsigned i = 0; i < ARRAY_LEN(pairs); i++) {
        notify_flags_write(bits_of(pairs[i][0]), text);
        assert_string_equal(text, pairs[i][1]);
    }
    assert_int_equal(bits_of("Ex"), 0x840); /* as stored in the map */
    assert_non_null(notify_flags_parse(slice_str("Kq"), &bits));
    assert_non_null(notify_flags_parse(slice_str("En"), &bits));
    assert_non_null(notify_flags_parse(slice_of("K", 2), &bits));
}

/* Breaks if a key event belongs to the wrong notification class. */
TEST(each_key_event_has_one_class)
{
    for (unsigned key_event = 1; key_event < KEY_EVENT_NEXT; key_event++) {
        unsigned classes = 0;
        for (uint32_t bit = 1; bit <= NOTIFY_KEYEVENT; bit <<= 1)
            classes += notify_flags_event_name(bit, key_event) != NULL;
        assert_int_equal(classes, 1);
    }
    assert_string_equal(
        notify_flags_event_name(bits_of("x"), KEY_EVENT_EXPIRED), "expired");
    assert_string_equal(notify_flags_event_name(bits_of("g"), KEY_EVENT_EXPIRE),
                        "expire");
    assert_string_equal(notify_flags_event_name(bits_of("z"), KEY_EVENT_ZINCR),
                        "zincr");
    assert_null(notify_flags_event_name(NOTIFY_ALL, KEY_EVENT_NONE));
    assert_null(notify_flags_event_name(NOTIFY_ALL, KEY_EVENT_NEXT));
    assert_false(notify_flags_are_on(bits_of("A")) ||
                 notify_flags_are_on(bits_of("KE")));
    assert_true(notify_flags_are_on(bits_of("Ex")));
}
