/* test_hash_rows.c - adding deadlines to the dumped fields of a hash. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "client/cli/dump/hash_rows.h"
#include "proto/call/answer.h"

static enum coat_status status;

static enum coat_status run(void *arg UNUSED, const struct coat_bytes *words,
                            size_t n, struct coat_answer **answer)
{
    struct buf b = {0};

    assert_int_equal(n, 7);
    assert_memory_equal(words[6].data, "c", 1);
    answer_begin(&b, ANSWER_ARRAY, 3);
    answer_integer(&b, -2);
    answer_integer(&b, 1234);
    answer_integer(&b, -1);
    *answer = status ? NULL : coat_answer_of(COAT_BYTES(b.data, b.size));
    buf_release(&b);
    return status;
}

static enum coat_status elements(enum coat_status st, struct coat_answer **out)
{
    static const struct coat_answer texts[6] = {
        {.bytes = {"a", 1}}, {.bytes = {"1", 1}}, {.bytes = {"b", 1}},
        {.bytes = {"2", 1}}, {.bytes = {"c", 1}}, {.bytes = {"3", 1}}};
    const struct collection_dump d = {.key = slice_str("k"), .run = run};

    status = st;
    return hash_rows_elements(
        &d, &(struct coat_answer){.n = 6, .items = texts}, out);
}

/* Breaks if a field that expired after the scan is loaded without a
 * deadline. */
TEST(a_field_that_has_gone_is_left_out)
{
    struct coat_answer *all;

    assert_int_equal(elements(COAT_OK, &all), COAT_OK);
    assert_int_equal(all->n, 2);
    assert_int_equal(all->items[0].n, 3);
    assert_string_equal(all->items[0].items[2].bytes.data, "1234");
    assert_int_equal(all->items[1].n, 2);
    free(all);
}

TEST(errors_of_the_deadlines_are_passed_on)
{
    struct coat_answer *all;

    assert_int_equal(elements(COAT_VALUE_TOO_LARGE, &all), COAT_TOO_LARGE);
    assert_int_equal(elements(COAT_BUSY, &all), COAT_BUSY);
    assert_null(all);
}
