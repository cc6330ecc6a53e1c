/* test_site.c - which locations an agent accepts. */
#include "tests/unit/test.h"

#include "client/agent/site.h"

static struct standby_status s;

#define MUST_BE(verdict, ...)                                                  \
    assert_int_equal(                                                          \
        site_judge(&s, &(struct site_facts){__VA_ARGS__}),                     \
        SITE_##verdict)

TEST(a_location_must_have_what_was_reported)
{
    s = (struct standby_status){.archive = {.archived = 50}};
    MUST_BE(MISSING, false);
    MUST_BE(FITS, true); /* killed before its first file */
    s.archive.newest_ms = 4000;
    MUST_BE(MISSING, true);
    MUST_BE(MISSING, false, true, 50, 5000); /* stray log files */
    MUST_BE(STALE, true, true, 39, 3999);
    MUST_BE(FITS, true, true, 40, 4000); /* killed during a fork */
    MUST_BE(FITS, true, true, 50, 0);    /* the last file is damaged */
    s.role.kind = CLUSTER_DEPOSED;
    MUST_BE(FITS, true, true);
    MUST_BE(MISSING, true);
}

TEST(a_restart_of_archiving_prefers_the_old_place)
{
    s = (struct standby_status){.archive.first = 1};
    MUST_BE(FITS, false);
    s.archive.first = 51;
    MUST_BE(LAST_RESORT, false);
    MUST_BE(FITS, true, true, 48);
}

TEST(only_a_forced_promotion_may_begin_elsewhere)
{
    s = (struct standby_status){.role = {.generation = 2, .forced = 1},
                                .state.parent.cut.sequence = 50,
                                .state.first_cut.id = 1, .archive.first = 50};
    MUST_BE(MISSING, false);
    MUST_BE(STALE, true, true, .parent_last = 49);
    MUST_BE(FITS, true, true, .parent_last = 50);
    s.role.forced = 2;
    MUST_BE(LAST_RESORT, false);
    s.archive.archived = 50;
    MUST_BE(MISSING, false);
    MUST_BE(STALE, true, true, .parent_last = 50);
    MUST_BE(FITS, true, true, 50);
}
