/* test_copy_progress.c - the progress and rate of replica copies. */
#include "tests/unit/client/cli/run_cli.h"

#include "client/cli/admin/copy_progress.h"

static const char *after(struct copy_progress *c, uint64_t now, uint64_t come,
                         unsigned replicas)
{
    static char text[COPY_PROGRESS_TEXT_SIZE];
    const struct replica_status r[] = {
        {.group = 4, .replica = 41, .install_bytes = come,
         .install_of = UINT64_C(2) << 30},
        {.group = 5, .replica = 52, .install_bytes = come,
         .install_of = UINT64_C(2) << 30},
    };
    struct survey_node node = {.answered = true};
    const struct survey s = {.nodes = &node, .n_nodes = 1};

    node.status.replicas = r;
    node.status.n_replicas = replicas;
    copy_progress_update(c, &s, now);
    copy_progress_text(c, text);
    return text;
}

/* Breaks if the remaining time is wrong, or bytes copied before the first
 * sample count toward the rate. */
TEST(rate_and_time_left_are_of_what_was_seen)
{
    const uint64_t mib = 1 << 20;
    struct copy_progress c = {0};

    assert_string_equal(after(&c, 1000, 0, 0), "");
    assert_string_equal(after(&c, 2000, 1024 * mib, 1),
                        "group 4: 50% of 2.0 GiB");
    assert_string_equal(after(&c, 3000, 1152 * mib, 1),
                        "group 4: 56% of 2.0 GiB, 128 MiB/s, 7 s left");
    /* A second replica that is already half copied does not raise the rate. */
    assert_string_equal(after(&c, 4000, 1280 * mib, 2),
                        "2 groups: 62% of 4.0 GiB, 128 MiB/s, 12 s left");
    /* The copy restarted: the rate drops, but stays positive. */
    after(&c, 5000, 0, 1);
    assert_true(c.rate > 0 && c.rate < 128.0 * (double)mib);
    assert_string_equal(after(&c, 6000, 0, 0), "");
    assert_true(c.rate == 0);
    copy_progress_release(&c);
}
