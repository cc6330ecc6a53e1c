/* test_cert_reload.c - when the TLS files are reloaded. */
#include "tests/unit/node/shell/scratch.h"

#include "node/shell/security/cert_reload.h"

/* Runs the next scheduled check, and asserts that it causes no reload. */
static void look(struct cert_reload *r, uint32_t stamp)
{
    assert_false(cert_reload_wants(r, stamp));
    cert_reload_checked(r, stamp, r->check_at);
}

/* Breaks if a file is read while it is being written. */
TEST(files_are_read_when_they_have_stood_still)
{
    struct cert_reload r;

    cert_reload_init(&r, 1, (instant){0});
    look(&r, 1);
    assert_int_equal(r.check_at.ms, 20000);
    look(&r, 2);
    assert_int_equal(r.check_at.ms, 22000);
    look(&r, 3);
    assert_true(cert_reload_wants(&r, 3));
    cert_reload_init(&r, 3, r.check_at);
    look(&r, 3);
    assert_false(r.bad);
}

TEST(a_half_replaced_pair_is_no_alarm_for_a_minute)
{
    struct cert_reload r;

    cert_reload_init(&r, 1, (instant){0});
    look(&r, 2);
    while (!r.bad) {
        assert_true(cert_reload_wants(&r, 2));
        cert_reload_failed(&r, 2, false, r.check_at);
    }
    assert_int_equal(r.check_at.ms, 12000 + 60000 + 10000);
    assert_true(cert_reload_wants(&r, 2));
    look(&r, 3);
    assert_true(r.bad);
    cert_reload_init(&r, 3, r.check_at);
    assert_false(r.bad);
}

TEST(who_asks_for_a_reload_is_told_at_once)
{
    struct cert_reload r;

    cert_reload_init(&r, 1, (instant){0});
    cert_reload_failed(&r, 1, true, (instant){5});
    assert_true(r.bad);
    assert_true(cert_reload_wants(&r, 1));
}
