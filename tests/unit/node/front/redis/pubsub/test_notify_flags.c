/* test_notify_flags.c - notify-keyspace-events. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/front/redis/pubsub/notify_flags.h"

static uint32_t bits_of(const char *text)
{
    uint32_t bits;

    assert_null(letters_parse(slice_str(text), &bits));
    return bits;
}

/* Broken: who reads the setting, adds a letter and writes it loses others. */
static void letters_come_back_in_the_order_of_redis(void **state UNUSED)
{
    static const char *const pairs[][2] = {
        {"", ""}, {"KEA", "AKE"}, {"xEg", "gxE"}, {"Kdtexzhsl$g", "AK"},
        {"Ktexzhsl$gE", "g$lshzxetKE"}};
    char text[LETTERS_SIZE];
    uint32_t bits;

    for (unsigned i = 0; i < ARRAY_LEN(pairs); i++) {
        letters_write(bits_of(pairs[i][0]), text);
        assert_string_equal(text, pairs[i][1]);
    }
    assert_int_equal(bits_of("Ex"), 0x840); /* as maps keep it */
    assert_non_null(letters_parse(slice_str("Kq"), &bits));
    assert_non_null(letters_parse(slice_str("En"), &bits));
    assert_non_null(letters_parse(slice_of("K", 2), &bits));
}

/* Broken: a deed is told under the letter of another class. */
static void each_deed_has_one_class(void **state UNUSED)
{
    for (unsigned deed = 1; deed < DEED_NEXT; deed++) {
        unsigned classes = 0;
        for (uint32_t bit = 1; bit <= LETTER_KEYEVENT; bit <<= 1)
            classes += letters_tell(bit, deed) != NULL;
        assert_int_equal(classes, 1);
    }
    assert_string_equal(letters_tell(bits_of("x"), DEED_EXPIRED), "expired");
    assert_string_equal(letters_tell(bits_of("g"), DEED_EXPIRE), "expire");
    assert_string_equal(letters_tell(bits_of("z"), DEED_ZINCR), "zincr");
    assert_null(letters_tell(LETTER_ALL, DEED_NONE));
    assert_null(letters_tell(LETTER_ALL, DEED_NEXT));
    assert_false(letters_are_on(bits_of("A")) || letters_are_on(bits_of("KE")));
    assert_true(letters_are_on(bits_of("Ex")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(letters_come_back_in_the_order_of_redis),
        cmocka_unit_test(each_deed_has_one_class),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
