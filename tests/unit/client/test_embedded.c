/* test_embedded.c - the daemon's control over its clients' requests. */
#include "tests/unit/client/driven.h"

#include "client/embedded.h"

/* Starts a write on lane 7, which all nodes refuse. */
static void start_refused(enum status refusal, struct answer *a)
{
    const struct coat_call how = {.lane = 7};

    t->c->settings.attempts_max = 1000;
    for (unsigned i = 0; i < 3; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = refusal;
        t->f.nodes[i].refusals = 1000;
    }
    assert_int_equal(
        coat_set(t->c, COAT_STR("k"), COAT_STR("v"), &how, answer_take, a),
        COAT_OK);
    pass(100);
}

static void progress_for(unsigned ms)
{
    for (; ms; ms -= 100) {
        embedded_client_extend(t->c, MS(1000));
        pass(100);
    }
}

DRIVEN_TEST(a_request_ends_only_after_the_progress_has)
{
    struct answer a = {};

    start_refused(STATUS_BUSY, &a);
    progress_for(7000);
    assert_false(a.done);
    pass(1000);
    assert_true(a.done);
}

/* Breaks if busy groups delay the error of one that is down. */
DRIVEN_TEST(progress_does_not_count_for_a_group_without_a_leader)
{
    struct answer a = {};

    start_refused(STATUS_UNAVAILABLE, &a);
    progress_for(5000);
    assert_true(a.done);
}

DRIVEN_TEST(an_abandoned_write_is_not_retried)
{
    struct answer a = {};

    start_refused(STATUS_BUSY, &a);
    embedded_client_abandon(t->c, 8);
    pass(1000);
    assert_false(a.done);
    embedded_client_abandon(t->c, 7);
    pass(600);
    assert_true(a.done);
    assert_int_equal(a.status, COAT_BUSY);
}
