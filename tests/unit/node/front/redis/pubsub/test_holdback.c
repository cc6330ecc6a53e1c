/* test_holdback.c - causal delivery of batches of messages. */
#include "tests/unit/test.h"

#include "node/front/redis/pubsub/holdback.h"

static struct holdback h;

/* Breaks if idle sources are kept forever. */
static int drain(void **state UNUSED)
{
    for (unsigned i = 0; i < 10000; i++)
        holdback_tick(&h);
    return h.sources != NULL;
}

/* Breaks if a batch overtakes an earlier commit's, or one of its own source. */
TEST_WITH(batches_wait_for_earlier_commits, NULL, drain)
{
    struct holdback_item v[] = {{{1, 0, 10}}, {{2, 0, 20}, {1, 0, 10}},
                                {{2, 0, 21}}, {{1, 1, 30}, {2, 0, 21}}};
    struct holdback_item unrelated = {{3, 0, 40}};

    holdback_add(&h, &v[3]);
    holdback_add(&h, &v[1]);
    holdback_add(&h, &v[2]);
    holdback_add(&h, &unrelated);
    assert_ptr_equal(holdback_next(&h), &unrelated);
    assert_null(holdback_next(&h));
    holdback_add(&h, &v[0]);
    for (size_t i = 0; i < ARRAY_LEN(v); i++)
        assert_ptr_equal(holdback_next(&h), &v[i]);
    assert_null(holdback_next(&h));
}

/* Breaks if a lost message stops the later ones, or disturbs their order. */
TEST_WITH(a_lost_message_is_given_up, NULL, drain)
{
    struct holdback_item first = {{2, 0, 20}, {1, 0, 10}};
    struct holdback_item second = {{3, 0, 30}, {2, 0, 20}};

    holdback_add(&h, &first);
    holdback_add(&h, &second);
    for (unsigned i = 0; i < HOLDBACK_TICKS; i++) {
        assert_null(holdback_next(&h));
        holdback_tick(&h);
    }
    assert_ptr_equal(holdback_next(&h), &first);
    assert_ptr_equal(holdback_next(&h), &second);
}
