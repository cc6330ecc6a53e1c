/* test_router.c - routers on a network whose links can be cut. */
#include "node/core/peer/route/router.h"

#include "tests/unit/test.h"

enum { NODES_MAX = 12 };

static struct node {
    uint32_t id;
    struct router *router;
    bool cut[NODES_MAX + 1]; /* by node ID: direct messages are dropped */
    struct router_path tunnel[NODES_MAX + 1];
    enum routed_kind delivered;
} nodes[NODES_MAX + 1];
static unsigned n_nodes, opened, searches;
static instant now;

static bool receive(uint32_t from, uint32_t to, const struct routed *m)
{
    struct buf b = {0};
    bool valid;

    routed_encode(m, &b);
    router_heard(nodes[to].router, from, now);
    valid = router_receive(nodes[to].router, from, buf_slice(&b), now);
    buf_release(&b);
    return valid;
}

static bool send_message(void *arg, uint32_t to, const struct routed *m)
{
    const struct node *n = arg;
    const struct router_path *path = &n->tunnel[to];
    bool lost = !path->n && n->cut[to];

    for (unsigned i = 1; i < path->n; i++)
        lost |= nodes[path->nodes[i - 1]].cut[path->nodes[i]];
    searches += m->kind != ROUTED_KEEPALIVE;
    assert_true(lost || receive(n->id, to, m));
    return true;
}

static void join(uint32_t a, uint32_t b, struct router_path path)
{
    nodes[a].tunnel[b] = path;
    nodes[b].tunnel[a] = router_path_reverse(&path);
    router_up(nodes[a].router, b, path.n, now);
    router_up(nodes[b].router, a, path.n, now);
}

static void open_tunnel(void *arg UNUSED, const struct router_path *path,
                        bool tls UNUSED)
{
    assert_true(path->nodes[0] > path->nodes[path->n - 1]);
    opened++;
    join(path->nodes[0], path->nodes[path->n - 1], *path);
}

static void deliver(void *arg, const struct routed *m)
{
    ((struct node *)arg)->delivered = m->kind;
}

static void probe(void *arg, uint32_t to)
{
    const struct node *n = arg;

    router_probed(n->router, to, !n->cut[to] && !nodes[to].cut[n->id], now);
    if (router_may_return(n->router, to))
        join(n->id, to, (struct router_path){0});
}

static void run(unsigned ms)
{
    for (unsigned t = 0; t < ms; t += 100) {
        now.ms += 100;
        for (unsigned i = 1; i <= n_nodes; i++)
            router_tick(nodes[i].router, now);
    }
}

static int stop(void **state UNUSED)
{
    for (; n_nodes; n_nodes--)
        router_free(nodes[n_nodes].router);
    return 0;
}

static void start(unsigned n)
{
    static const struct router_io io = {send_message, open_tunnel, deliver,
                                        probe};
    struct map_node rows[NODES_MAX] = {0};
    const struct cluster_map map = {.nodes = rows, .n_nodes = n};

    stop(NULL);
    n_nodes = n;
    opened = searches = 0;
    for (uint32_t i = 1; i <= n; i++)
        rows[i - 1].id = i;
    for (uint32_t i = 1; i <= n; i++) {
        nodes[i] = (struct node){
            .id = i, .router = router_new(i, false, &io, &nodes[i])};
        router_follow_map(nodes[i].router, &map, now);
        for (uint32_t k = 1; k < i; k++)
            join(i, k, (struct router_path){0});
    }
    run(3000);
    assert_int_equal(searches, 0);
}

static void cut(uint32_t a, uint32_t b, bool is_cut)
{
    nodes[a].cut[b] = nodes[b].cut[a] = is_cut;
}

/* Would break: a link that drops messages in only one direction is not bypassed
 * through a third node, because only the receiver notices. */
TEST(a_link_that_is_silent_either_way_is_bypassed)
{
    for (unsigned ways = 1; ways <= 3; ways++) {
        start(3);
        nodes[1].cut[3] = ways & 1;
        nodes[3].cut[1] = ways & 2;
        run(ROUTER_SILENT_MS + ROUTER_CONFIRM_MS);
        assert_int_equal(nodes[1].tunnel[3].nodes[1], 2);
        run(60000);
        assert_int_equal(opened, 1);
    }
}

/* Would break: after a brief stall, a working connection is replaced by a route
 * through another node, and its messages are lost. */
TEST(a_link_that_is_heard_just_after_a_search_stays)
{
    start(5);
    for (unsigned i = 0; i < 4; i++) {
        uint32_t from = i % 2 ? 1 : 3, to = 4 - from;
        nodes[from].cut[to] = true;
        for (searches = 0; !searches;)
            run(100);
        nodes[from].cut[to] = false;
        router_heard(nodes[to].router, from, now);
        run(3000);
    }
    assert_int_equal(opened, 0);
}

/* Would break: a reset connection is replaced by a route through another node
 * before there was time to reconnect. */
TEST(a_closed_link_is_left_time_for_a_dial)
{
    start(3);
    router_down(nodes[1].router, 3, now);
    router_down(nodes[3].router, 1, now);
    run(PEER_REDIAL_MS);
    assert_int_equal(opened, 0);
    run(ROUTER_DOWN_MS - PEER_REDIAL_MS);
    assert_int_equal(opened, 1);
}

/* Would break: a returning node is routed through the first peer that it
 * reconnects to, which raises a link alarm. */
TEST(a_node_that_was_away_gets_no_tunnel)
{
    start(3);
    cut(1, 3, true);
    cut(2, 3, true);
    run(60000);
    searches = 0;
    run(40000);
    assert_int_equal(searches, 2 * 10);
    cut(2, 3, false);
    run(PEER_REDIAL_MS);
    cut(1, 3, false);
    run(5000);
    assert_int_equal(opened, 0);
}

static unsigned time_to_return(void)
{
    unsigned ms = 0;

    cut(1, 3, true);
    run(3000);
    cut(1, 3, false);
    for (; nodes[1].tunnel[3].n && ms < 1000000; ms += 100)
        run(100);
    return ms;
}

/* Would break: traffic returns to a flapping link too soon, so each flap stalls
 * requests again. */
TEST(a_flapping_link_is_avoided_for_longer)
{
    start(3);
    for (unsigned i = 0; i < 40; i++) {
        cut(1, 3, i % 2 == 0);
        run(2000);
    }
    assert_int_equal(opened, 1);
    for (unsigned i = 0; i < 8; i++) {
        unsigned expected = (unsigned)ROUTER_RETURN_MS << MIN_OF(i, 5u);
        assert_in_range(time_to_return(), expected - 1000, expected);
    }
    run(600000);
    assert_in_range(time_to_return(), 1, ROUTER_RETURN_MS);
}

/* Would break: two nodes that communicate through a third find no other route
 * when it fails. */
TEST(a_silent_relay_is_replaced)
{
    uint32_t relay;

    start(NODES_MAX);
    cut(1, 3, true);
    run(5000);
    relay = nodes[1].tunnel[3].nodes[1];
    for (uint32_t i = 1; i <= n_nodes; i++)
        cut(relay, i, true);
    run(ROUTER_SILENT_MS + ROUTER_CONFIRM_MS);
    assert_int_equal(opened, 2);
    assert_int_not_equal(nodes[1].tunnel[3].nodes[1], relay);
}

/* Would break: two nodes that can reach each other only through several relays
 * find no route. */
TEST(every_topology_of_five_nodes_is_completed)
{
    for (unsigned cuts = 0; cuts < 1 << 10; cuts++) {
        unsigned bit = 0, part[6] = {0, 1, 2, 3, 4, 5};
        start(5);
        for (uint32_t a = 1; a <= 5; a++)
            for (uint32_t b = 1; b < a; b++) {
                unsigned merged = part[b];
                cut(a, b, cuts >> bit++ & 1);
                for (unsigned i = 1; !nodes[a].cut[b] && i <= 5; i++)
                    part[i] = part[i] == merged ? part[a] : part[i];
            }
        run(4000);
        for (uint32_t a = 1; a <= 5; a++)
            for (uint32_t b = 1; b < a; b++)
                assert_int_equal(nodes[a].tunnel[b].n > 0,
                                 nodes[a].cut[b] && part[a] == part[b]);
    }
}

/* Would break: a node keeps waiting on a tunnel whose other end has died. */
TEST(data_that_cannot_be_passed_on_closes_the_tunnel)
{
    const struct routed m = {.kind = ROUTED_DATA, .path = {3, {1, 2, 3}}};

    start(3);
    assert_true(router_send(nodes[1].router, &m));
    assert_int_equal(nodes[3].delivered, ROUTED_DATA);
    router_down(nodes[2].router, 3, now);
    assert_true(router_send(nodes[1].router, &m));
    assert_int_equal(nodes[1].delivered, ROUTED_CLOSE);
}

/* Would break: a message could loop, or name a false sender. */
TEST(malformed_messages_are_rejected)
{
    static const struct router_path paths[] = {
        {2, {1, 2}},    {3, {1, 2, 1}}, {3, {3, 2, 1}},
        {3, {2, 1, 3}}, {3, {1, 4, 3}}, {4, {1, 2, 3, 4}}};
    struct routed m = {.kind = ROUTED_DATA, .path = {3, {1, 2, 3}}};
    struct buf b = {0};

    start(3);
    routed_encode(&m, &b);
    for (size_t size = 0; size <= b.size; size++)
        assert_int_equal(routed_decode(slice_of(b.data, size), &m),
                         size == b.size);
    b.data[2] = ROUTER_PATH_MAX + 1;
    assert_false(routed_decode(buf_slice(&b), &m));
    buf_release(&b);
    for (unsigned i = 0; i < ARRAY_LEN(paths); i++)
        assert_false(receive(
            1, 2, &(struct routed){.kind = ROUTED_SEARCH, .path = paths[i]}));
}

TEST_GROUP(NULL, stop)
