/* test_cmd_settings.c - `pause`, `resume`, `replace-after` and other cluster
 * settings, run as separate processes. */
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

TEST(they_may_be_repeated)
{
    struct nodes *t = nodes_start(3);

    e = t->f.endpoints;
    EXPECT(0, "paused\n", "pause");
    EXPECT(0, "already paused\n", "pause");
    EXPECT(0, "resumed\n", "resume");
    EXPECT(0, "{\n  \"paused\": false,\n  \"changed\": false\n}\n", "-o",
           "json", "resume");
    EXPECT(2, "", "pause", "now");
    nodes_stop(t);
}

/* Breaks if the ten-minute delay before a silent node is replaced cannot be
 * changed, for example for a long repair. */
TEST(a_silent_node_gets_the_time_that_is_set)
{
    struct nodes *t = nodes_start(3);

    e = t->f.endpoints;
    EXPECT(0, "silent nodes are replaced after 10m\n", "replace-after");
    EXPECT(0, "silent nodes are replaced after 90m\n", "replace-after", "1.5h");
    EXPECT(0, "{\n  \"replace_after_ms\": 5400000\n}\n", "-o", "json",
           "replace-after");
    EXPECT(2, "", "replace-after", "soon");
    EXPECT(2, "", "replace-after", "500ms");
    EXPECT(2, "", "replace-after", "2y");
    EXPECT(2, "", "replace-after", "1h", "2h");
    nodes_stop(t);
}

/* Breaks if copying cannot be sped up, or a mistyped limit is accepted and
 * saturates the network. */
TEST(copy_limits_can_be_set)
{
    struct nodes *t = nodes_start(3);

    e = t->f.endpoints;
    EXPECT(0, "2 replicas are copied at a time\n", "copies");
    EXPECT(0, "1 replica is copied at a time\n", "copies", "1");
    EXPECT(0, "{\n  \"copies\": 1\n}\n", "-o", "json", "copies");
    EXPECT(0, "{\n  \"copies\": 0\n}\n", "-o", "json", "copies", "auto");
    EXPECT(0, "2 replicas are copied at a time\n", "copies");
    EXPECT(2, "", "auto-groups", "25");
    EXPECT(2, "", "auto-groups", "on", "1G");
    EXPECT(2, "", "copies", "0");
    EXPECT(2, "", "copies", "65");
    EXPECT(2, "", "copies", "all");
    EXPECT(2, "", "copies", "1", "2");
    EXPECT(0, "{\n  \"move_rate\": 67108864\n}\n", "-o", "json", "move-rate");
    EXPECT(0, "a slot move copies at most 8.0 MiB per second\n", "move-rate",
           "8M");
    EXPECT(0, "{\n  \"move_rate\": 8388608\n}\n", "-o", "json", "move-rate");
    EXPECT(2, "", "move-rate", "1K");
    EXPECT(2, "", "move-rate", "17G");
    nodes_stop(t);
}

/* Breaks if "off" only prints the setting, or "on" omits the warning about
 * stale data. */
TEST(read_leases_go_on_and_off)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    EXPECT(0, "a value has at most 16 MiB\n", "value-limit");
    EXPECT(2, "", "value-limit", "20M");
    EXPECT(2, "", "value-limit", "144M");
    EXPECT(0, "leaders follow their clients\n", "follow-clients");
    EXPECT(0, "leaders do not follow their clients\n", "follow-clients", "off");
    EXPECT(0, "{\n  \"follow_clients\": false\n}\n", "-o", "json",
           "follow-clients");
    EXPECT(0, "read leases are off\n", "read-leases");
    r = RUN("-e", e, "read-leases", "on");
    assert_has(r->out, "stale data");
    free(r);
    EXPECT(2, "", "read-leases", "no");
    EXPECT(2, "", "read-leases", "off", "on");
    EXPECT(0, "read leases are on\n", "read-leases");
    EXPECT(0, "{\n  \"read_leases\": true\n}\n", "-o", "json", "read-leases",
           "on");
    EXPECT(0, "read leases are off\n", "read-leases", "off");
    assert_false(t->f.map->read_leases);
    nodes_stop(t);
}
