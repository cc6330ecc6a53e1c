/* test_embedded.c - the daemon's control over its clients' requests. */
#include "tests/unit/client/driven.h"

#include "client/embedded.h"

static uint32_t stuck; /* the ID of a group that makes no progress, or 0 */

static bool advances(void *user UNUSED, uint32_t group)
{
    return group != stuck;
}

static void refuse_all(enum status refusal)
{
    stuck = 0;
    t->c->settings.attempts_max = 1000;
    for (unsigned i = 0; i < 3; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = refusal;
        t->f.nodes[i].refusals = 1000;
    }
}

/* Starts a write on lane 7, which all nodes refuse. */
static void start_refused(enum status refusal, struct answer *a)
{
    const struct coat_call how = {.lane = 7};

    refuse_all(refusal);
    assert_int_equal(
        coat_set(t->c, COAT_STR("k"), COAT_STR("v"), &how, answer_take, a),
        COAT_OK);
    pass(100);
}

static void progress_for(unsigned ms)
{
    for (; ms; ms -= 100) {
        embedded_client_extend(t->c, MS(1000), advances);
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

static void start_read(const char *key, struct answer *a)
{
    assert_int_equal(coat_get(t->c, (struct coat_bytes){key, strlen(key)}, NULL,
                              answer_take, a),
                     COAT_OK);
}

/* Breaks if a request lives on the progress of other groups. */
DRIVEN_TEST(a_write_to_a_stuck_group_ends_on_time)
{
    struct answer a = {};

    start_refused(STATUS_BUSY, &a);
    stuck = fake_group(&t->f, "k");
    progress_for(5000);
    assert_true(a.done);
}

DRIVEN_TEST(only_the_read_of_the_stuck_group_ends)
{
    struct answer a = {}, b = {};

    refuse_all(STATUS_STALLED);
    stuck = fake_group(&t->f, "k");
    assert_int_not_equal(fake_group(&t->f, "other"), stuck);
    start_read("k", &a);
    start_read("other", &b);
    progress_for(5100);
    assert_true(a.done);
    assert_false(b.done);
    UNTIL(b.done);
}

/* Breaks if a read times out behind the large replies of other groups. */
DRIVEN_TEST(a_read_without_room_waits_for_the_node)
{
    struct answer a = {};

    refuse_all(STATUS_BUSY);
    stuck = fake_group(&t->f, "k");
    start_read("k", &a);
    progress_for(7000);
    assert_false(a.done);
    UNTIL(a.done);
}

DRIVEN_TEST(a_read_that_is_held_back_waits_for_the_node)
{
    struct answer a = {};

    refuse_all(STATUS_BUSY);
    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].mode = FAKE_HOLD;
    t->c->settings.attempt_timeout = MS(60000);
    stuck = fake_group(&t->f, "k");
    start_read("k", &a);
    progress_for(7000);
    assert_false(a.done);
    UNTIL(a.done);
}

static void on_end(enum coat_status status UNUSED, const char *detail UNUSED,
                   void *user UNUSED)
{
}

DRIVEN_TEST(a_watch_advances_only_with_all_groups_that_it_lacks)
{
    const struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct coat_watch *watch;

    stuck = 0;
    fake_lead(&t->f, "k", 0);
    assert_false(coat_watch_start(t->c, &o, NULL, on_end, NULL, &watch));
    pass(100);
    assert_true(embedded_watch_advances(watch, advances));
    stuck = fake_group(&t->f, "k");
    assert_false(embedded_watch_advances(watch, advances));
    fake_lead(&t->f, "k", 1);
    UNTIL(!embedded_watch_is_in_doubt(watch));
    assert_true(embedded_watch_advances(watch, advances));
    coat_watch_stop(watch);
}

/* Breaks if a write in doubt outlives its client while the node is busy. */
DRIVEN_TEST(progress_does_not_count_for_an_abandoned_write)
{
    struct answer a = {};

    start_refused(STATUS_UNKNOWN, &a);
    progress_for(7000);
    assert_false(a.done);
    embedded_client_abandon(t->c, 7);
    progress_for(1100);
    assert_true(a.done);
    assert_int_equal(a.status, COAT_UNKNOWN);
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
