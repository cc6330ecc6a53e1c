/* test_reporter.c - which requests the client reports to nodes. */
#include "tests/unit/client/fixture.h"

/* Breaks if failures go uncounted while the client reconnects. */
TEST(a_report_waits_for_a_connection)
{
    struct fixture *t = begin(1);
    struct fake_node *n = &t->f.nodes[0];

    n->mode = FAKE_DROP;
    assert_int_equal(set(t, "k", "v").status, COAT_UNKNOWN);
    n->mode = FAKE_SERVE;
    assert_int_equal(set(t, "a", "v").status, COAT_OK);
    assert_int_equal(set(t, "b", "v").status, COAT_OK);
    assert_int_equal(n->reported_errors, 1);
    stop(t);
}
