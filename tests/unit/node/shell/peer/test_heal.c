/* test_heal.c - a node gets a map that is lost or old from another: the daemon
 * is node 1 of a cluster of two, the test speaks as node 2. */
#include "tests/unit/node/shell/peer.h"

#include <string.h>
#include <unistd.h>

#include "node/core/peer/peer_item.h"

/* Both files of it, while the node is down. */
static void lose_map(struct peer_test *f)
{
    ask_close(&f->client);
    daemon_stop(f->d);
    assert_int_equal(unlink(path_of(f->d->data, "map")), 0);
    assert_int_equal(unlink(path_of(f->d->data, "copies/map")), 0);
    daemon_start(f->d);
    ask_open(&f->client, f->d->port);
}

static void bring_map(struct ask *p, const struct cluster_map *map)
{
    struct buf items = {0};
    size_t begun = item_begin(&items, ITEM_MAP_DATA);

    map_encode(map, &items);
    item_end(&items, begun);
    ask_send(p, FRAME_ONEWAY, MESSAGE_ITEMS, 0, buf_slice(&items));
    buf_release(&items);
}

static bool is_state(struct peer_test *f, const char *state)
{
    struct node_status s = ask_status(&f->client);
    bool same = slice_equal(s.state, slice_str(state));

    arena_release(&f->client.arena);
    arena_init(&f->client.arena, NULL, 0, ARENA_STATUS_MAX);
    return same;
}

/* Say this on a new connection, and be asked for the map. */
static void must_be_asked(struct peer_test *f, struct ask *p,
                          const struct hello *h)
{
    struct hello answer;
    enum item_type type;
    struct slice body;
    struct reader in;

    ask_open(p, f->d->peer_port);
    peer_send_hello(p, h);
    answer = peer_take_answer(p);
    assert_int_equal(answer.status, STATUS_OK);
    assert_int_equal(answer.node, 1); /* as it was called */
    assert_true(ask_receive(p));
    assert_int_equal(p->h.type, MESSAGE_ITEMS);
    in = reader_of(p->payload);
    assert_true(item_next(&in, &type, &body));
    assert_int_equal(type, ITEM_MAP_ASK);
}

#define FIXTURE_TEST(f) TEST_WITH(f, peer_setup_active, peer_teardown)

/* Would break: a node whose log and replicas are whole would be out until
 * somebody repairs a file by hand. */
FIXTURE_TEST(a_lost_map_comes_from_a_peer)
{
    struct peer_test *f = *state;
    struct cluster_map *map = map_copy(f->map), *other = map_copy(f->map);
    struct ask p;

    map_activate(map);
    map_activate(other);
    memset(other->nodes[0].directory, 7, ID_BYTES);
    lose_map(f);
    assert_true(is_state(f, "without a map"));
    f->hello.knows = 0; /* a release that is too old is not asked */
    peer_must_refuse(f, &f->hello, STATUS_WRONG_VERSION);
    f->hello.knows = HELLO_KNOWS;
    must_be_asked(f, &p, &f->hello);
    bring_map(&p, other); /* in which it is not */
    assert_false(ask_receive(&p)); /* in a while, to ask again */
    ask_close(&p);
    assert_true(is_state(f, "without a map"));
    must_be_asked(f, &p, &f->hello);
    bring_map(&p, map);
    while (ask_receive(&p)) /* it wants to begin anew */
        continue;
    ask_close(&p);
    assert_true(is_state(f, "serving"));
    assert_true(file_exists(path_of(f->d->data, "map")));
    f->hello.cluster[5] = 1;
    peer_must_refuse(f, &f->hello, STATUS_WRONG_CLUSTER);
    map_free(map);
    map_free(other);
}

/* Would break: a node that was away while others came would refuse them for
 * ever once those that it knows are gone. */
FIXTURE_TEST(an_old_map_is_replaced_by_a_newcomers)
{
    struct peer_test *f = *state;
    struct cluster_map *map = map_copy(f->map);
    struct hello h = f->hello;
    struct ask p;

    h.node = map->next_node++;
    peer_must_refuse(f, &h, STATUS_WRONG_NODE); /* its map is no younger */
    map_activate(map);
    h.map_epoch = map->epoch += 5;
    map->nodes[1].id = h.node;
    for (unsigned g = 0; g < map->n_groups; g++)
        for (unsigned i = 0; i < map->groups[g].n_replicas; i++)
            if (map->groups[g].replicas[i].node == 2)
                map->groups[g].replicas[i].node = h.node;
    h.to = 2;
    peer_must_refuse(f, &h, STATUS_WRONG_NODE);
    h.to = 1;
    must_be_asked(f, &p, &h);
    bring_map(&p, map);
    assert_false(ask_receive(&p));
    ask_close(&p);
    assert_int_equal(ask_status(&f->client).map_epoch, map->epoch);
    peer_must_accept(f, &p, &h);
    ask_close(&p);
    peer_must_refuse(f, &f->hello, STATUS_NOT_FOUND); /* that one has gone */
    map_free(map);
}

/* Would break: a node of another cluster would bring its own. */
FIXTURE_TEST(strangers_are_not_asked_for_it)
{
    struct peer_test *f = *state;
    struct hello h = f->hello;

    lose_map(f);
    h.cluster[3] ^= 1;
    peer_must_refuse(f, &h, STATUS_NOT_INITIALISED);
    assert_true(is_state(f, "without a map"));
}
