/* test_stream_export.c - a stream's state as records. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

#define STREAM "['stream' '9-0' '2-0' '4']"
#define GROUP "['group' 'g' '3-0' '-1']"
#define ANN "['consumer' 'g' 'ann' '70' '-1']"
#define PENDING "['pending' 'g' '2-0' 'ann' '60' '5']"
#define OTHER "['group' 'h' '0-0' '0']"

/* Would break: a dump skips or repeats a record where a page ends. */
CALLER_TEST(an_export_goes_on_after_any_record)
{
    struct caller *c = *state;

    caller_says(c, "XADD s 1 f v");
    assert_says(c, "XINFO EXPORT s", "[]");
    assert_says(c, "XGROUP IMPORT s stream 9 2 4 group h 0 0 group g 3 -1 "
                   "consumer g ann 70 -1 pending g 2 ann 60 5", "5");
    assert_says(c, "XINFO EXPORT s",
                "[" STREAM " " GROUP " " ANN " " PENDING " " OTHER "]");
    assert_says(c, "XINFO EXPORT s stream 9 2 4",
                "[" GROUP " " ANN " " PENDING " " OTHER "]");
    assert_says(c, "XINFO EXPORT s group g 3 -1",
                "[" ANN " " PENDING " " OTHER "]");
    assert_says(c, "XINFO EXPORT s consumer g ann 70 -1",
                "[" PENDING " " OTHER "]");
    assert_says(c, "XINFO EXPORT s pending g 2 ann 60 5", "[" OTHER "]");
    assert_says(c, "XINFO EXPORT s group h 0 0", "[]");
}

/* Would break: an edited dump leaves a stream that contradicts itself. */
CALLER_TEST(an_import_keeps_the_stream_sound)
{
    struct caller *c = *state;

    assert_says(c, "XGROUP IMPORT s group g 0 0", "0");
    caller_says(c, "XADD s 5 f v");
    assert_says(c, "XGROUP IMPORT s group g 0 0 pending g 1",
                "-ERR expected a whole stream, group, consumer or pending "
                "record at 'pending'");
    assert_says(c, "XGROUP IMPORT s consumer g ann 1 1",
                "-NOGROUP No such consumer group 'g' for key name 's'");
    assert_says(c, "XGROUP IMPORT s stream 1 0 0 group g 5 1 pending g 5 a 1 1",
                "3");
    assert_says(c, "XPENDING s g", "[1 '5-0' '5-0' [['a' '1']]]");
    assert_says(c, "XADD s 5-* f v", "'5-1'");
}
