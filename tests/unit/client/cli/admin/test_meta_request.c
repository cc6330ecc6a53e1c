/* test_meta_request.c - requests to the meta group through any reachable
 * node. */
#include "tests/unit/client/cli/run_cli.h"

#include "client/cli/admin/meta_request.h"

/* Breaks if one stopped node makes a command fail. */
TEST(an_endpoint_is_asked_when_one_is_away)
{
    struct nodes *t = nodes_prepare(3);
    struct cli cli = {.endpoints = t->f.endpoints, .timeout = 1000,
                      .out = stdout, .err = stderr};
    struct meta_request_answer a = {0};
    struct survey s;
    unsigned away = t->f.leaders[0];

    fake_stop(&t->f.nodes[away - 1]);
    fake_thread_start(&t->f);
    assert_int_equal(survey_map(&cli, &s), 0);
    meta_request_ask(&s, 0, OP_PLAN, slice_of("", 0), 1000, &a);
    assert_int_equal(a.status, STATUS_OK);
    buf_release(&a.value);
    survey_release(&s);
    nodes_stop(t);
}
