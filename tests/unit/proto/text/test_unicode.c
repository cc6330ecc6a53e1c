/* test_unicode.c - conversion of other Unicode forms to UTF-8. */
#include "tests/unit/test.h"

#include "proto/text/unicode.h"

#define BYTES(literal) slice_of(literal, sizeof(literal) - 1)

/* `expected` is NULL if the text is malformed. */
static void check(struct slice text, const char *expected)
{
    struct buf room = {0};
    const char *error = unicode_to_utf8(&text, &room);

    assert_int_equal(!error, !!expected);
    assert_true(error || slice_equal(text, slice_str(expected)));
    buf_release(&room);
}

TEST(every_form_becomes_utf8)
{
    static const char text[] = "[ \xc3\xbc\xf0\x9f\xa7\xa5";

    check(BYTES(text), text);
    check(BYTES(""), "");
    check(BYTES("\xef\xbb\xbf[ \xc3\xbc\xf0\x9f\xa7\xa5"), text);
    check(BYTES("\xff\xfe[\0 \0\xfc\0\x3e\xd8\xe5\xdd"), text);
    check(BYTES("[\0 \0\xfc\0\x3e\xd8\xe5\xdd"), text);
    check(BYTES("\xfe\xff\0[\0 \0\xfc\xd8\x3e\xdd\xe5"), text);
    check(BYTES("\xff\xfe\0\0[\0\0\0 \0\0\0\xfc\0\0\0\xe5\xf9\1\0"), text);
    check(BYTES("\0\0\xfe\xff\0\0\0[\0\0\0 \0\0\0\xfc\0\1\xf9\xe5"), text);
}

TEST(malformed_text_is_refused)
{
    check(BYTES("\xff\xfe[\0 "), NULL);
    check(BYTES("\xff\xfe\x3e\xd8"), NULL);
    check(BYTES("\xff\xfe\x3e\xd8[\0"), NULL);
    check(BYTES("\xff\xfe\xe5\xdd"), NULL);
    check(BYTES("\xff\xfe\0\0\0\0\x11\0"), NULL);
}
