/* test_recent_uses.c - which keys the table of recent uses spares. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/jobs/eviction/recent_uses.h"

static struct recent_uses u;

static void use(uint32_t first, uint32_t end)
{
    for (uint32_t i = first; i < end; i++)
        recent_uses_note(&u, slice_of(&i, sizeof i));
}

static unsigned spared(uint32_t first, uint32_t end)
{
    unsigned n = 0;

    for (uint32_t i = first; i < end; i++)
        n += recent_uses_spare(&u, slice_of(&i, sizeof i));
    return n;
}

/* Would break: a miss with its SET and EXPIRE makes every key popular, or a
 * busy key in a quiet bucket is evicted. */
TEST(three_uses_in_a_row_count_once)
{
    for (unsigned uses = 1; uses < 7; uses++) {
        recent_uses_fit(&u, 0);
        for (unsigned i = 0; i < uses; i++)
            use(0, 1);
        assert_int_equal(spared(0, 1) + spared(0, 1), 2);
        use(1, 2);
        assert_int_equal(spared(0, 1), uses > 3);
        recent_uses_release(&u);
    }
}

TEST(a_reused_key_outlasts_a_scan_and_is_spared_once)
{
    recent_uses_fit(&u, 0);
    use(0, 8);
    use(0, 8);
    use(100, 1000);
    assert_int_equal(spared(0, 8), 8);
    assert_int_equal(spared(0, 8), 0);
    recent_uses_release(&u);
}

TEST(resizing_keeps_the_newest_uses)
{
    for (size_t bytes = 1500; bytes < 100000; bytes *= 2) {
        recent_uses_fit(&u, 8192);
        use(0, 50);
        use(1000, 1400);
        use(0, 50);
        recent_uses_fit(&u, bytes);
        assert_in_range(u.bytes, bytes * 2 / 5, bytes);
        assert_in_range(spared(0, 50), 45, 50);
        assert_int_equal(spared(5000, 5100), 0);
        recent_uses_release(&u);
    }
}
