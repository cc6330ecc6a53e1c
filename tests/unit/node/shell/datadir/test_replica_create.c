/* test_replica_create.c - a daemon creates the first replica of a new group and
 * leads it. */
#include "tests/unit/node/shell/map_rows.h"

#include <stdio.h>
#include <stdlib.h>

/* Adds a group on node 1 and returns its ID. */
static uint32_t add_group(struct cluster_map *map)
{
    const struct map_change c = {.kind = MAP_GROUP_ADD, .node = 1};
    uint64_t id = 0;

    assert_int_equal(map_change_apply(map, &c, &id, NULL), STATUS_OK);
    return (uint32_t)id;
}

/* Returns true if node 1 leads the group. */
static bool leads(struct peer_test *f, uint32_t group)
{
    struct ask a;
    struct node_status s;
    bool found = false;

    ask_open(&a, f->d->port);
    s = ask_status(&a);
    for (unsigned i = 0; i < s.n_replicas; i++)
        found |= s.replicas[i].group == group &&
                 slice_equal(s.replicas[i].role, slice_str("leader"));
    ask_close(&a);
    return found;
}

static void must_lead(struct peer_test *f, uint32_t group)
{
    for (unsigned tries = 0; !leads(f, group); tries++) {
        assert_true(tries < 6000);
        usleep(10000);
    }
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup_active, peer_teardown)

/* Would break: a new group has no first replica, or one that waits for a
 * snapshot that nobody can send. */
FIXTURE_TEST(a_group_begins_with_one_that_leads)
{
    struct peer_test *f = *state;
    uint32_t group = add_group(f->map);

    send_map(f);
    must_lead(f, group);
    daemon_stop(f->d);
    daemon_start(f->d);
    must_lead(f, group);
    ask_again(f);
}

/* Breaks if a replica that was half created before a crash counts as lost, so
 * that the group never starts. */
FIXTURE_TEST(a_crash_at_any_step_is_made_up_for)
{
    static const char *const steps[] = {
        "replica_id_written",   "replica_log_begun",    "store_opened",
        "store_record_applied", "store_record_flushed",
    };
    struct peer_test *f = *state;

    daemon_stop(f->d);
    f->d->failpoints = true;
    for (unsigned i = 0; i < ARRAY_LEN(steps); i++) {
        uint32_t group = add_group(f->map);
        char what[64];
        snprintf(what, sizeof what, "%s=crash", steps[i]);
        setenv("COAT_FAILPOINT", what, 1);
        daemon_start(f->d);
        send_map(f);
        daemon_wait_said(f->d, "failpoint_acts");
        daemon_kill(f->d);
        unsetenv("COAT_FAILPOINT");
        daemon_start(f->d);
        must_lead(f, group);
        daemon_stop(f->d);
    }
    daemon_start(f->d);
    ask_again(f);
}

/* Breaks if the node crashes because the group left the map while its log was
 * still being created on a slow disk. */
FIXTURE_TEST(removal_during_creation_cancels_it)
{
    struct peer_test *f = *state;
    struct map_change leave = {.kind = MAP_GROUP_LEAVE};

    daemon_stop(f->d);
    f->d->failpoints = true;
    setenv("COAT_FAILPOINT", "wal_sync_after=delay:1000@1+", 1);
    daemon_start(f->d);
    unsetenv("COAT_FAILPOINT");
    leave.group = add_group(f->map);
    send_map(f);
    daemon_wait_said(f->d, "replica_comes");
    assert_int_equal(map_change_apply(f->map, &leave, NULL, NULL), STATUS_OK);
    send_map(f);
    daemon_wait_said(f->d, "replica_removed");
    daemon_stop(f->d);
    daemon_start(f->d);
    ask_again(f);
}
