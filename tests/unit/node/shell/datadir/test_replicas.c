/* test_replicas.c - a daemon creates and removes replicas to match the cluster
 * map. */
#include "tests/unit/node/shell/map_rows.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft/message.h"
#include "raft/wal/format.h"

#define FIXTURE_TEST(f) TEST_WITH(f, setup_active, peer_teardown)

/* Breaks if moving a replica needs a restart, or a removed replica's data stays
 * on disk. */
FIXTURE_TEST(replicas_follow_the_map)
{
    struct peer_test *f = *state;
    uint64_t id;

    assert_true(file_exists(path_of(f->d->data, "groups/1/replica")));
    remove_row(f->map);
    send_map(f);
    daemon_wait_said(f->d, "replica_removed");
    must_have(f, 0);
    assert_false(file_exists(path_of(f->d->data, "groups/1")));
    id = add_row(f->map);
    send_map(f);
    must_have(f, id);
    daemon_stop(f->d); /* after a restart, the replica is empty, not lost */
    daemon_start(f->d);
    must_have(f, id);
    remove_row(f->map);
    daemon_stop(f->d);
    daemon_start(f->d);
    send_map(f);
    must_have(f, 0);
    ask_again(f);
}

/* Breaks if a crash between two steps leaves old data under a new replica ID,
 * or a replica that never starts. */
FIXTURE_TEST(a_crash_at_any_step_is_made_up_for)
{
    static const char *const steps[] = {
        "replica_kept", /* only the first removed replica is kept */
        "replica_forget_after", "replica_store_removed", "replica_id_removed",
        "replica_id_written", "replica_log_begun", "replica_begins",
    };
    struct peer_test *f = *state;

    daemon_stop(f->d);
    f->d->failpoints = true;
    for (unsigned i = 0; i < ARRAY_LEN(steps); i++) {
        char what[64];
        uint64_t id;
        snprintf(what, sizeof what, "%s=crash", steps[i]);
        setenv("COAT_FAILPOINT", what, 1);
        daemon_start(f->d);
        remove_row(f->map);
        id = add_row(f->map);
        send_map(f);
        daemon_wait_said(f->d, "failpoint_acts");
        daemon_kill(f->d);
        unsetenv("COAT_FAILPOINT");
        daemon_start(f->d);
        must_have(f, id);
        daemon_stop(f->d);
    }
    daemon_start(f->d);
    ask_again(f);
}

/* Corrupts the header of the first batch after the opening block of the newest
 * WAL segment. */
static void lose_a_batch(struct daemon *d)
{
    for (unsigned id = 16; id; id--) {
        char name[32];
        struct buf b;
        bool used;
        snprintf(name, sizeof name, "wal/%016x.seg", id);
        if (!file_exists(path_of(d->data, name)))
            continue;
        file_get(path_of(d->data, name), &b);
        used = b.size > 16 && !memcmp(b.data + 8, "COATWAL", 7);
        buf_release(&b);
        if (used) {
            file_flip(path_of(d->data, name), WAL_BLOCK + 40);
            return;
        }
    }
    fail_msg("the log is empty");
}

/* A WAL batch is damaged. Breaks if a replica starts empty although that batch
 * may hold its vote (the saved map can be older than the log), or if no replica
 * can ever start on this node again. */
FIXTURE_TEST(a_lost_batch_costs_only_replicas_that_it_may_have_had)
{
    struct peer_test *f = *state;
    struct node_status s;
    unsigned tries = 0;
    uint64_t id;

    remove_row(f->map); /* these changes write three WAL batches */
    id = add_row(f->map);
    send_map(f);
    must_have(f, id);
    remove_row(f->map);
    send_map(f);
    must_have(f, 0);
    while (file_exists(path_of(f->d->data, "groups/1")) && tries++ < 3000)
        usleep(10000);
    daemon_stop(f->d);
    lose_a_batch(f->d);
    daemon_start(f->d);
    ask_again(f);
    id = add_row(f->map);
    send_map(f);
    daemon_wait_said(f->d, "its store is missing");
    s = ask_status(&f->client);
    assert_int_equal(s.replicas[GROUP].replica, id);
    assert_true(slice_equal(s.replicas[GROUP].role, slice_str("lost")));
    remove_row(f->map);
    id = add_row(f->map);
    send_map(f);
    must_have(f, id);
}

/* ---- recovery from a single replica ---- */

static uint64_t row_of(const struct peer_test *f, uint32_t node)
{
    return map_replica_on(map_group_find(f->map, GROUP), node)->id;
}

/* Makes node 1's replica the only one, as `recover` does. Returns its new
 * ID. */
static uint64_t go_on_alone(struct peer_test *f)
{
    apply(f->map, (struct map_change){.kind = (int)MAP_GROUP_SEAL});
    return apply(f->map, (struct map_change){.kind = (int)MAP_GROUP_ALONE,
                                             .replica = row_of(f, 1)});
}

/* Waits until `replica` leads, which shows that it has kept its data. */
static void must_lead(struct peer_test *f, uint64_t replica)
{
    for (unsigned tries = 0; tries < 3000; tries++) {
        bool leads = false;
        struct ask a;
        struct node_status s;
        ask_open(&a, f->d->port);
        s = ask_status(&a);
        for (unsigned i = 0; i < s.n_replicas; i++)
            leads |= s.replicas[i].replica == replica &&
                     s.replicas[i].leader && s.replicas[i].applied_index > 1;
        ask_close(&a);
        assert_false(daemon_said(f->d, "replica_goes"));
        if (leads)
            return;
        usleep(10000);
    }
    fail_msg("replica %u does not lead", (unsigned)replica);
}

static void start_with(struct peer_test *f, const char *failpoint)
{
    f->d->failpoints = true;
    setenv("COAT_FAILPOINT", failpoint, 1);
    daemon_start(f->d);
    unsetenv("COAT_FAILPOINT");
    ask_again(f);
}

/* Breaks if a second recovery mistakes the group's only data for an obsolete
 * replica's and deletes it. Back-to-back recoveries are the likeliest
 * trigger. */
FIXTURE_TEST(data_goes_on_through_recoveries_in_a_row)
{
    struct peer_test *f = *state;
    struct buf items = {0};
    uint64_t id;

    for (unsigned i = 0; i < 2; i++) {
        id = go_on_alone(f);
        send_map(f);
        must_lead(f, id);
    }
    for (unsigned i = 0; i < 2; i++) { /* two maps in one frame */
        id = go_on_alone(f);
        map_item(f->map, &items);
    }
    send_items(f, &items);
    must_lead(f, id);
    daemon_kill(f->d);
    daemon_start(f->d);
    must_lead(f, id);
    ask_again(f);
}

/* Breaks if a node deletes the group's only data after two recoveries, each of
 * which gave the replica a new ID, because it missed the map of the first. */
FIXTURE_TEST(the_only_data_stays_whatever_map_was_missed)
{
    struct peer_test *f = *state;

    go_on_alone(f);
    go_on_alone(f);
    send_map(f);
    daemon_wait_said(f->d, "map_adopted");
    for (unsigned i = 0; i < 2; i++) {
        daemon_stop(f->d);
        assert_false(daemon_said(f->d, "replica_goes"));
        daemon_start(f->d);
    }
    assert_true(file_exists(path_of(f->d->data, "groups/1/CURRENT")));
    ask_again(f);
}

/* Breaks if one failed write marks the last replica as damaged, so that the
 * next `recover` drops its group, or if the replica runs under an ID that is
 * not on disk. */
FIXTURE_TEST(a_new_id_is_on_disk_before_it_is_used)
{
    struct peer_test *f = *state;
    uint64_t id;

    daemon_stop(f->d);
    start_with(f, "replica_id_before=error");
    id = go_on_alone(f);
    send_map(f);
    must_lead(f, id);
    daemon_stop(f->d);
    start_with(f, "replica_id_before=crash");
    id = go_on_alone(f);
    send_map(f);
    daemon_wait_said(f->d, "failpoint_acts");
    daemon_kill(f->d);
    setenv("COAT_FAILPOINT", "replica_id_before=error", 1);
    assert_int_equal(daemon_start_refused(f->d), 1);
    unsetenv("COAT_FAILPOINT");
    assert_true(daemon_said(f->d, "groups/1/replica"));
    daemon_start(f->d);
    must_lead(f, id);
    ask_again(f);
}

/* Sends a Raft append from node 2 as the leader of term 5. */
static void send_append(struct peer_test *f, uint64_t to)
{
    struct message *m = message_new(MESSAGE_APPEND, 0);
    struct buf items = {0};
    size_t begun = item_begin(&items, ITEM_RAFT);

    m->group = GROUP;
    m->from = row_of(f, 2);
    m->to = to;
    m->term = 5;
    m->append.prev_index = m->append.prev_term = 1;
    message_encode(m, &items);
    item_end(&items, begun);
    message_free(m);
    send_items(f, &items);
}

/* The map cannot be saved here, so a replica that it replaces is not removed.
 * Breaks if that replica restarts and uses its store, log and vote under its
 * successor's ID. */
FIXTURE_TEST(a_restart_does_not_take_the_next_replicas_id)
{
    struct peer_test *f = *state;
    uint64_t old = row_of(f, 1);
    struct node_status s;

    daemon_stop(f->d);
    start_with(f, "map_before=error@1+");
    send_append(f, old);
    for (unsigned i = 0; ask_status(&f->client).replicas[GROUP].term < 5; i++) {
        assert_true(i < 3000);
        usleep(10000);
    }
    remove_row(f->map);
    add_row(f->map);
    /* A second leader in the same term makes the replica restart. */
    f->map->groups[GROUP].replicas[0].id = f->map->next_replica++;
    send_map(f);
    daemon_wait_said(f->d, "map_adopted");
    send_append(f, old);
    daemon_wait_said(f->d, "replica_restart");
    s = ask_status(&f->client);
    assert_int_equal(s.replicas[GROUP].group, GROUP);
    assert_int_equal(s.replicas[GROUP].replica, old);
    assert_true(slice_equal(s.replicas[GROUP].role, slice_str("quarantined")));
}
