/* test_damaged_data.c - a removed replica's data is kept while it may be
 * needed. */
#include "tests/unit/node/shell/map_rows.h"

/* Marks replica `id` as a voter in the map, and sends the map. */
static void activate(struct peer_test *f, uint64_t id)
{
    apply(f->map, (struct map_change){.kind = MAP_REPLICA_ACTIVE,
                                      .replica = id});
    send_map(f);
}

static void wait_gone(struct peer_test *f, const char *path)
{
    for (unsigned tries = 0; file_exists(path_of(f->d->data, path)); tries++) {
        assert_true(tries < 3000);
        usleep(10000);
    }
}

/* Breaks if a damaged replica's data is deleted before its replacement votes,
 * or is never deleted. */
TEST_WITH(what_is_left_stays_until_its_successor_votes,
          setup_active, peer_teardown)
{
    struct peer_test *f = *state;
    uint64_t id;

    remove_row(f->map);
    send_map(f);
    daemon_wait_said(f->d, "replica_removed");
    assert_true(file_exists(path_of(f->d->data, "groups/1.damaged/CURRENT")));
    assert_false(file_exists(path_of(f->d->data, "groups/1")));
    id = add_row(f->map);
    send_map(f);
    must_have(f, id);
    daemon_stop(f->d);
    daemon_start(f->d);
    must_have(f, id);
    /* The second replica never voted, so its data is not kept. */
    remove_row(f->map);
    id = add_row(f->map);
    send_map(f);
    must_have(f, id);
    assert_true(file_exists(path_of(f->d->data, "groups/1.damaged/CURRENT")));
    activate(f, id);
    wait_gone(f, "groups/1.damaged");
    ask_again(f);
}

/* Breaks if writes are refused for lack of space while old data is kept. */
TEST_WITH(what_is_left_gives_way_to_what_is_new, setup_active, peer_teardown)
{
    struct peer_test *f = *state;

    remove_row(f->map);
    send_map(f);
    daemon_wait_said(f->d, "replica_removed");
    assert_true(file_exists(path_of(f->d->data, "groups/1.damaged/CURRENT")));
    daemon_kill(f->d);
    f->d->args[0] = "--disk-reserve-mib"; /* more than the disk has */
    f->d->args[1] = "1000000";
    daemon_start(f->d);
    daemon_wait_said(f->d, "the disk is nearly full");
    wait_gone(f, "groups/1.damaged");
    ask_again(f);
}
