/* test_trim.c - applying OP_TRIM. test_trimmer.c has the leader's policy. */
#include "tests/unit/node/machine/history/streaming.h"

#include "node/machine/history/trim.h"

static struct side g;

static void apply(struct operation o)
{
    assert_int_equal(side_do(&g, NOW, &o)->status, STATUS_OK);
}

/* Would break: `archive stop` and a quick `start` leave a gap. */
TEST(a_stop_yields_to_a_later_cut)
{
    uint8_t cut[IMAGES_CUT_BYTES], trim[TRIM_BYTES];

    side_init(&g, 1, 10);
    apply(images_cut_operation(cut, 5, 1, 0));
    apply(images_cut_operation(cut, 6, 2, 0));
    apply(trim_operation(trim, (struct trim){UINT64_MAX, 6, true}));
    assert_true(g.r.m.images.on);
    assert_int_equal(g.r.m.images.trimmed, 6);
    apply(trim_operation(trim, (struct trim){UINT64_MAX, 7, true}));
    assert_false(g.r.m.images.on);
    side_release(&g);
}

/* Would break: a restart clears the alarm, and replicas differ. */
TEST(a_shortened_stream_is_remembered)
{
    uint8_t trim[TRIM_BYTES];

    side_init(&g, 1, 10);
    stream_set(&g, 0, 1, HOUR);
    stream_call(&g, 0, NOW, "SET k v");
    apply(trim_operation(trim, (struct trim){.event_bytes_max = 1}));
    side_restart(&g);
    assert_int_equal(g.r.m.events.v[0].bytes, 0);
    assert_int_equal(g.r.m.events.v[0].lost_ms, NOW);
    side_release(&g);
}
