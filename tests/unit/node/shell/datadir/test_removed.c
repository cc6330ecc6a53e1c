/* test_removed.c - a removed node exits and logs why, also on later starts. The
 * daemon is node 1 of a two-node cluster, and the test acts as node 2. */
#include "tests/unit/node/shell/peer.h"

#include <stdlib.h>

#include "node/core/peer/peer_item.h"

/* Returns a newer map without node 1. */
static struct cluster_map *without_it(const struct peer_test *f)
{
    struct cluster_map *map = map_copy(f->map);

    map_activate(map);
    map->epoch++;
    for (unsigned i = 0; i < map->n_groups; i++) {
        struct map_group *g = &map->groups[i];
        if (g->replicas[0].node == 1)
            g->replicas[0] = g->replicas[1];
        g->n_replicas = 1;
    }
    map->nodes[0] = map->nodes[1];
    map->n_nodes = 1;
    assert_int_equal(map_check(map, NULL), STATUS_OK);
    return map;
}

static void must_have_ended(struct peer_test *f)
{
    assert_int_equal(daemon_ended(f->d), 0);
    assert_true(daemon_said(f->d, "node 1 was removed from its cluster"));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(daemon_start_refused(f->d), 0);
        assert_true(daemon_said(f->d, "node 1 was removed from its cluster"));
        assert_false(daemon_said(f->d, "node_ready"));
    }
}

static int end(void **state)
{
    struct peer_test *f = *state;

    ask_close(&f->client);
    daemon_free(f->d);
    map_free(f->map);
    free(f);
    return 0;
}

/* Breaks if the removed node keeps running and dialling its former peers. */
TEST_WITH(removal_is_learned_from_the_map, peer_setup_active, end)
{
    struct peer_test *f = *state;
    struct cluster_map *map = without_it(f);
    struct buf items = {0};
    size_t begun;
    struct ask p;

    peer_must_accept(f, &p, &f->hello);
    begun = item_begin(&items, ITEM_MAP_DATA);
    map_encode(map, &items);
    item_end(&items, begun);
    ask_send(&p, FRAME_ONEWAY, MESSAGE_ITEMS, 0, buf_slice(&items));
    must_have_ended(f);
    ask_close(&p);
    buf_release(&items);
    map_free(map);
}

/* Breaks if a node that was declared lost keeps being disconnected by the
 * survivors without learning why. */
TEST_WITH(removal_is_learned_from_a_refused_hello, peer_setup_active, end)
{
    struct peer_test *f = *state;
    struct ask p;

    peer_must_accept(f, &p, &f->hello);
    f->hello.status = STATUS_NOT_FOUND;
    peer_send_hello(&p, &f->hello);
    must_have_ended(f);
    ask_close(&p);
}
