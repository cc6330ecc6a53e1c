/* test_join_probe.c - a node can join only if it is reachable at its advertised
 * addresses. The test sends the join requests. */
#include "tests/unit/node/shell/one_daemon.h"

#include <stdio.h>

#include "proto/codec/join.h"
#include "rpc/types.h"
#include "tests/unit/rpc/own_port.h"

/* A real uninitialized node. */
static struct daemon *blank;

static int start_both(void **state)
{
    start_shared(state);
    blank = daemon_new();
    daemon_start(blank);
    return 0;
}

static int stop_both(void **state)
{
    daemon_stop(blank);
    daemon_free(blank);
    return stop_shared(state);
}

static struct join_request request(void)
{
    struct join_request q = {.knows = UINT32_MAX, .row = {.weight = 100}};
    struct node_status s;
    struct ask a;

    ask_open(&a, blank->port);
    s = ask_status(&a);
    memcpy(q.row.directory, s.directory.data, ID_BYTES);
    ask_close(&a);
    snprintf(q.row.client_address, ADDRESS_MAX, "127.0.0.1:%u", blank->port);
    snprintf(q.row.peer_address, ADDRESS_MAX, "127.0.0.1:%u",
             blank->peer_port);
    return q;
}

static void must_be_refused(struct ask *a, const struct join_request *q,
                            const char *part)
{
    struct cluster_map *map;
    struct join_reply m;
    struct buf b = {0};
    char why[JOIN_WHY_SIZE];

    join_request_encode(q, &b);
    ask_one(a, MESSAGE_JOIN, &b, MESSAGE_JOIN_REPLY);
    assert_int_equal(join_reply_decode(a->payload, &m), STATUS_OK);
    assert_int_equal(m.status, STATUS_WRONG_NODE);
    snprintf(why, sizeof why, "%.*s", (int)m.detail.size,
             (const char *)m.detail.data);
    if (!strstr(why, part))
        fail_msg("'%s' is not in '%s'", part, why);
    assert_int_equal(map_decode(ask_map(a, 0).map, &map), STATUS_OK);
    assert_int_equal(map->n_nodes, 1);
    map_free(map);
}

static int close_ask(void **state)
{
    ask_close(*state);
    free(*state);
    return 0;
}

/* Would break: a mistyped address would stay in the map, and replicas would be
 * sent to it. */
TEST_WITH(an_address_where_nobody_answers_is_refused, setup, close_ask)
{
    struct join_request q = request();

    snprintf(q.row.client_address, ADDRESS_MAX, "127.0.0.1:%u", own_port());
    must_be_refused(*state, &q, "--advertise-client");
    q = request();
    snprintf(q.row.peer_address, ADDRESS_MAX, "127.0.0.1:%u", own_port());
    must_be_refused(*state, &q, "--advertise-peer");
}

/* Breaks if an address that leads to another node is accepted, as the default
 * loopback address would on another machine. */
TEST_WITH(an_address_of_another_node_is_refused, setup, close_ask)
{
    struct join_request q = request();

    q.row.directory[4]++;
    must_be_refused(*state, &q, "another node answers");
    q = request(); /* a client port given as the peer address */
    snprintf(q.row.peer_address, ADDRESS_MAX, "127.0.0.1:%u", blank->port);
    must_be_refused(*state, &q, "--advertise-peer");
}

TEST_GROUP(start_both, stop_both)
