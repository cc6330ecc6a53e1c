/* test_discovery.c - which addresses node 1 dials, and when its own are
 * confirmed. For whole clusters, see tests/sim/net/addresses.h. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/peer/discovery.h"
#include "tests/unit/proto/map_sample.h"

enum { PROCESS = 77, PROBES_MAX = 32, PEER = 1 << DISCOVERY_PEER };

static struct fixture {
    struct cluster_map *map;
    struct discovery *d;
    instant now, tried;
    char probes[PROBES_MAX][ADDRESS_MAX + 1]; /* by token */
    uint64_t n_probes;
    struct discovery_message sent;
    unsigned redirects, confirmed;
    uint32_t introduced;
} f;

static void on_send(void *arg UNUSED, uint32_t node UNUSED, struct slice bytes)
{
    assert_true(discovery_message_decode(bytes, &f.sent));
}

static bool on_probe(void *arg UNUSED, uint64_t token, const char *address,
                     uint32_t node UNUSED, struct slice request UNUSED)
{
    assert_true(token < PROBES_MAX);
    snprintf(f.probes[token], sizeof f.probes[token], "%s", address);
    f.n_probes = token;
    return true;
}

static void on_redirect(void *arg UNUSED, uint32_t node UNUSED,
                        const char *address UNUSED)
{
    f.redirects++;
}

static void on_introduce(void *arg UNUSED, uint32_t node,
                         const char *address UNUSED)
{
    f.introduced = node;
}

static void on_tried(void *arg UNUSED, uint32_t node UNUSED, instant since)
{
    f.tried = since;
}

static void on_confirmed(void *arg UNUSED)
{
    f.confirmed++;
}

static void start(unsigned nodes, const char *peer_address)
{
    static const struct discovery_io io = {
        on_send, on_probe, on_redirect, on_introduce, on_tried, on_confirmed};
    struct discovery_self self = {1, PROCESS, {"host1:7410", peer_address}};

    f = (struct fixture){.map = sample_map(nodes, 1, 1), .now = {10000},
                         .d = discovery_new(&self, &io, NULL)};
    discovery_add_seed(f.d, "seed:7410");
    discovery_follow_map(f.d, f.map, f.now);
    f.redirects = 0;
}

static int end(void **state UNUSED)
{
    discovery_free(f.d);
    map_free(f.map);
    return 0;
}

static void tick(void)
{
    f.now.ms += 1000;
    discovery_tick(f.d, f.now);
}

static void connects(uint32_t node, const char *peer_address)
{
    struct hello h = {.node = node}, heard;
    struct buf b = {0};

    h.level = h.shards = 1;
    snprintf(h.peer_address, sizeof h.peer_address, "%s", peer_address);
    hello_encode(&h, &b);
    assert_int_equal(hello_decode(buf_slice(&b), &heard), STATUS_OK);
    discovery_up(f.d, &heard);
    buf_release(&b);
}

static void receive(uint32_t from, struct discovery_message m)
{
    struct buf b = {0};

    discovery_message_encode(&m, &b);
    for (size_t size = 0; size < b.size; size++)
        assert_false(discovery_receive(f.d, from, slice_of(b.data, size)));
    assert_true(discovery_receive(f.d, from, buf_slice(&b)));
    buf_release(&b);
}

/* Completes the latest probe of `address`: it finds `node`, which advertises
 * "new:7411", or fails if `node` is 0. */
static void finds(const char *address, uint32_t node, uint64_t process)
{
    struct discovery_message m = {DISCOVERY_HERE, PEER, node, process,
                                  .text = "new:7411"};
    uint64_t token = f.n_probes;
    struct buf b = {0};

    while (strcmp(f.probes[token], address) != 0)
        assert_true(token-- > 1);
    memcpy(m.cluster, f.map->cluster, ID_BYTES);
    discovery_message_encode(&m, &b);
    discovery_probed(f.d, token, buf_slice(&b), node ? NULL : "refused");
    buf_release(&b);
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, end)

FIXTURE_TEST(a_connected_cluster_sends_nothing)
{
    start(2, "host1:7411");
    connects(2, "host2:7411");
    tick();
    assert_int_equal(f.n_probes + f.sent.kind + f.redirects + f.confirmed, 0);
}

FIXTURE_TEST(hints_never_push_out_the_address_in_the_map)
{
    static const char *const order[] = {"f:1", "e:1", "d:1", "c:1",
                                        "host2:7411", "f:1"};
    const char *at = "";

    start(2, "host1:7411");
    for (char hint[] = "a:1"; hint[0] <= 'f'; hint[0]++)
        discovery_hint(f.d, 2, hint);
    discovery_hint(f.d, 2, "d:1");
    assert_int_equal(f.redirects, 6);
    for (unsigned i = 0; i < ARRAY_LEN(order); i++) {
        at = discovery_next(f.d, 2, at);
        assert_string_equal(at, order[i]);
    }
}

/* A peer counts as tried only after the addresses learned from seeds have
 * failed too. Otherwise a node that was declared lost would serve before it
 * finds a survivor whose address has changed. */
FIXTURE_TEST(a_peer_is_tried_only_after_seeds_and_hints)
{
    start(2, "host1:7411");
    discovery_dial_failed(f.d, 2, "host2:7411", f.now, f.now);
    finds("host2:7410", 0, 0);
    finds("seed:7410", 2, 1);
    assert_int_equal(f.tried.ms, 0);
    f.now.ms += 100;
    discovery_dial_failed(f.d, 2, "new:7411", f.now, f.now);
    assert_int_equal(f.tried.ms, f.now.ms - 100);
}

FIXTURE_TEST(a_seed_that_the_map_lacks_is_greeted)
{
    start(2, "host1:7411");
    tick();
    finds("seed:7410", 9, 1);
    assert_int_equal(f.introduced, 9);
}

FIXTURE_TEST(peers_share_addresses)
{
    start(3, "host1:7411");
    connects(2, "two:1");
    tick();
    assert_true(f.sent.kind == DISCOVERY_WHERE && f.sent.node == 3);
    receive(2, (struct discovery_message){.kind = DISCOVERY_SEEN, .node = 3,
                                          .text = "a\"\n:1"});
    assert_string_equal(discovery_next(f.d, 3, ""), "a??:1");
    connects(3, "three:1");
    receive(3, (struct discovery_message){.kind = DISCOVERY_WHERE, .node = 2});
    assert_string_equal(f.sent.text, "two:1");
}

FIXTURE_TEST(only_the_asking_process_passes_a_check)
{
    static const struct {
        uint32_t node, process;
        const char *text;
    } cases[] = {
        {0, 0, "advertise-peer: refused"},
        {3, 5, "advertise-peer: another node answers at x:1"},
        {2, 6, "advertise-peer: another process of this node answers at x:1"},
        {2, 5, ""},
    };

    start(3, "host1:7411");
    connects(2, "x:1");
    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        receive(2, (struct discovery_message){.kind = DISCOVERY_CHECK,
                                              .ports = PEER, .process = 5});
        finds("x:1", cases[i].node, cases[i].process);
        assert_string_equal(f.sent.text, cases[i].text);
        assert_int_equal(f.sent.ports, cases[i].text[0] ? 0 : PEER);
    }
}

FIXTURE_TEST(an_address_in_use_is_not_taken)
{
    const struct discovery_message reached = {
        .kind = DISCOVERY_CHECKED, .ports = PEER, .process = PROCESS};

    start(2, "host2:7411");
    connects(2, "host2:7411");
    receive(2, reached);
    assert_int_equal(f.confirmed, 0);
    assert_string_equal(discovery_problem(f.d),
                        "advertise-peer: node 2 also advertises host2:7411");
    connects(2, "host1:7411");
    receive(2, reached);
    assert_int_equal(f.confirmed, 1);
    assert_string_equal(discovery_problem(f.d), "");
}

FIXTURE_TEST(a_probe_must_name_the_cluster)
{
    const struct discovery_self self = {1, PROCESS, {"a:1", "a:2"}};
    struct buf request = {0}, reply = {0};

    start(1, "host1:7411");
    discovery_message_encode(
        &(struct discovery_message){.kind = DISCOVERY_LOCATE}, &request);
    discovery_answer(&self, f.map, DISCOVERY_PEER, buf_slice(&request), &reply);
    assert_int_equal(reply.size, 0);
    buf_release(&request);
}
