/* test_answer.c - decoding command replies into trees. */
#include "tests/unit/test.h"

#include "client/coatcheck.h"
#include "proto/call/answer.h"

/* Breaks if items end up in the wrong list, or point into the reply buffer. */
TEST(lists_in_lists_keep_their_items)
{
    struct buf b = {0};
    struct coat_answer *a;

    answer_begin(&b, ANSWER_ARRAY, 4);
    answer_begin(&b, ANSWER_PAIRS, 1);
    answer_bytes(&b, slice_str("ann"));
    answer_begin(&b, ANSWER_SET, 1);
    answer_double(&b, 1.5);
    answer_begin(&b, ANSWER_ARRAY, 0);
    answer_no_array(&b);
    answer_text(&b, ANSWER_ERROR, slice_str("ERR no"));
    assert_null(coat_answer_of(COAT_BYTES(b.data, b.size - 1)));
    a = coat_answer_of(COAT_BYTES(b.data, b.size));
    buf_release(&b);
    assert_true(a->kind == COAT_ANSWER_ARRAY && a->n == 4);
    assert_true(a->items[0].kind == COAT_ANSWER_MAP && a->items[0].n == 2);
    assert_string_equal(a->items[0].items[0].bytes.data, "ann");
    assert_true(a->items[0].items[1].items[0].number == 1.5);
    assert_true(a->items[1].kind == COAT_ANSWER_ARRAY && a->items[1].n == 0);
    assert_int_equal(a->items[2].kind, COAT_ANSWER_NULL);
    assert_int_equal(a->items[3].kind, COAT_ANSWER_ERROR);
    assert_string_equal(a->items[3].bytes.data, "ERR no");
    coat_answer_free(a);
    coat_answer_free(NULL);
}
