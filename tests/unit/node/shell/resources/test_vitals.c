/* test_vitals.c - the health that a real node reports in its status. For alarms
 * that need several nodes, see tests/system/monitoring/test_alarms.py. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/daemon.h"

#include <stdlib.h>
#include <unistd.h>

enum { LOOKS = 6000, LOOK_US = 20000 };

static int setup(void **state)
{
    *state = daemon_new();
    return 0;
}

static int teardown(void **state)
{
    daemon_free(*state);
    return 0;
}

static bool is_on(struct ask *a, const char *name)
{
    struct node_status s = ask_status(a);

    assert_true(s.has_health);
    for (unsigned i = 0; i < s.health.n_alarms; i++)
        if (slice_equal(s.health.alarms[i].name, slice_str(name)))
            return true;
    return false;
}

static void wait_alarm(struct ask *a, const char *name, bool on)
{
    for (unsigned i = 0; is_on(a, name) != on; i++) {
        if (i == LOOKS)
            fail_msg("%s stays %s", name, on ? "off" : "on");
        usleep(LOOK_US);
    }
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if readiness considers only one event loop. */
FIXTURE_TEST(a_node_is_ready_when_all_its_loops_are)
{
    struct daemon *d = *state;
    struct node_status s;
    struct ask a;

    d->args[0] = "--threads=3";
    daemon_start(d);
    ask_open(&a, d->port);
    assert_true(slice_equal(ask_status(&a).health.unready,
                            slice_str("it does not belong to a cluster yet")));
    daemon_init(d, "7");
    for (unsigned i = 0; (s = ask_status(&a)).health.unready.size; i++) {
        assert_true(i < LOOKS);
        usleep(LOOK_US);
    }
    assert_int_equal(s.n_replicas, 8);
    for (unsigned i = 0; i < s.n_replicas; i++)
        assert_true(slice_equal(s.replicas[i].role, slice_str("leader")));
    ask_close(&a);
    daemon_stop(d);
}

/* Breaks if clients are refused without an alarm. */
FIXTURE_TEST(connections_full_is_on_while_all_places_are_taken)
{
    struct daemon *d = *state;
    struct ask a, others[2];

    d->args[0] = "--connections-max=2";
    daemon_start(d);
    ask_open(&a, d->port);
    assert_false(is_on(&a, "connections_full"));
    ask_open(&others[0], d->port);
    wait_alarm(&a, "connections_full", true);
    ask_close(&others[0]);
    wait_alarm(&a, "connections_full", false);
    ask_open(&others[0], d->redis_port);
    ask_open(&others[1], d->redis_port);
    wait_alarm(&a, "connections_full", true);
    ask_close(&others[0]);
    wait_alarm(&a, "connections_full", false);
    ask_close(&others[1]);
    ask_close(&a);
}

/* Would break: an upgrade whose last step was forgotten would go unnoticed. */
FIXTURE_TEST(mixed_versions_is_on_until_the_cluster_is_upgraded)
{
    struct daemon *d = *state;
    struct cluster_map *map;
    char said[1000];
    struct ask a;

    daemon_start(d);
    ask_open(&a, d->port);
    map = ask_initial_map(&a, 1, 1);
    map->level = SERVING_LEVEL_MIN;
    ask_init_all(&a, map);
    map_free(map);
    ask_must_set(&a, "key", "value");
    assert_true(is_on(&a, "mixed_versions"));
    for (unsigned i = 0; daemon_cli(d, said, sizeof said, "upgrade", NULL); i++)
        if (i == 20)
            fail_msg("%s", said);
    wait_alarm(&a, "mixed_versions", false);
    ask_close(&a);
}
