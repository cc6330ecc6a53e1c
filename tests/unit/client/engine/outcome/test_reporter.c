/* test_reporter.c - which requests the client reports to nodes. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/levels.h"
#include "tests/unit/client/fixture.h"

/* Returns the number of errors reported after a write has lost the client's
 * only connection. */
static unsigned errors_at(unsigned level)
{
    struct fixture *t = begin(1);
    struct fake_node *n = &t->f.nodes[0];
    unsigned errors;

    t->f.map->level = level;
    n->mode = FAKE_DROP;
    assert_int_equal(set(t, "k", "v").status, COAT_UNKNOWN);
    n->mode = FAKE_SERVE;
    assert_int_equal(set(t, "a", "v").status, COAT_OK);
    assert_int_equal(set(t, "b", "v").status, COAT_OK);
    errors = n->reported_errors;
    stop(t);
    return errors;
}

/* Breaks if failures go uncounted while the client reconnects. */
TEST(a_report_waits_for_a_connection)
{
    assert_int_equal(errors_at(LEVEL_OF_REPORTS), 1);
}

/* Breaks if a node of the previous release gets an unknown message. */
TEST(nothing_is_reported_below_the_level)
{
    assert_int_equal(errors_at(LEVEL_OF_REPORTS - 1), 0);
}

/* Breaks if the reply to a report ends the request that it announces. */
TEST(a_blank_node_may_reject_reports)
{
    struct fixture *t = begin_once(1);
    struct fake_node *n = &t->f.nodes[0];

    t->f.map->level = LEVEL_OF_REPORTS;
    assert_int_equal(set(t, "a", "v").status, COAT_OK);
    n->not_initialised = n->rejects_reports = true;
    n->forgets = 1;
    assert_int_equal(set(t, "b", "v").status, COAT_OK);
    stop(t);
}
