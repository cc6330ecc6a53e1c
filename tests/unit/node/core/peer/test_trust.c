/* test_trust.c - a cluster of three meets copies of its nodes. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/peer/trust.h"
#include "proto/base/rng.h"
#include "tests/unit/proto/map_sample.h"

struct process {
    struct trust trust;
    struct lineage lineage;
    struct boots boots;
    bool moved;
};

static struct cluster_map *map;
static struct process real[4], copy[4]; /* by node ID */
static uint64_t last_number;

/* Start `p` on the directory of `from`, which may be its own. */
static void start(struct process *p, const struct process *from)
{
    struct buf file = {0};

    boots_encode(&from->boots, &file);
    boots_release(&p->boots);
    assert_true(boots_decode(&p->boots, buf_slice(&file)));
    buf_release(&file);
    p->lineage = from->lineage;
    p->lineage.starts++;
    lineage_boot(&p->lineage, p->lineage.count + 1, ++last_number);
    p->trust = (struct trust){.map = map, .self = from->trust.self,
                              .own = &p->lineage, .boots = &p->boots};
}

static struct hello hello_of(const struct process *from, uint32_t to)
{
    const struct map_node *row = map_node_find(map, from->trust.self);
    struct hello h = {.level = HELLO_LEVEL, .node = row->id, .to = to,
                      .shards = 1, .knows = HELLO_KNOWS,
                      .lineage = from->lineage, .peer_address = "new:1"};
    struct buf wire = {0};

    memcpy(h.cluster, map->cluster, ID_BYTES);
    memcpy(h.directory, row->directory, ID_BYTES);
    if (!from->moved)
        memcpy(h.peer_address, row->peer_address, sizeof h.peer_address);
    trust_report(&from->boots, &h);
    hello_encode(&h, &wire);
    assert_int_equal(hello_decode(buf_slice(&wire), &h), STATUS_OK);
    buf_release(&wire);
    h.detail = slice_str("");
    return h;
}

static enum status greet(const struct process *from, struct process *to)
{
    const struct hello h = hello_of(from, to->trust.self);
    const char *why;

    return trust_check(&to->trust, &h, &why);
}

/* Connects exactly the nodes of `side` that are in the bit set `up` to each
 * other. */
static void serve(struct process *side, unsigned up)
{
    for (uint32_t i = 1; i <= 3; i++) {
        struct trust *t = &side[i].trust;
        t->n_connected = 0;
        for (uint32_t k = 1; k <= 3; k++) {
            if (k == i || !(up >> i & up >> k & 1))
                continue;
            assert_int_equal(greet(&side[k], &side[i]), STATUS_OK);
            t->connected[t->n_connected++] = k;
        }
        t->settled = t->majority = t->n_connected > 0;
    }
}

enum { N1 = 2, N2 = 4, N3 = 8, ALL = N1 | N2 | N3 };

static int setup(void **state UNUSED)
{
    map = sample_map(3, 1, 3);
    map_activate(map);
    for (uint32_t i = 1; i <= 3; i++) {
        real[i] = (struct process){.trust.self = i};
        copy[i] = (struct process){.moved = true};
        start(&real[i], &real[i]);
    }
    serve(real, ALL);
    for (uint32_t i = 1; i <= 3; i++)
        start(&copy[i], &real[i]);
    return 0;
}

static int teardown(void **state UNUSED)
{
    for (unsigned i = 1; i <= 3; i++) {
        boots_release(&real[i].boots);
        boots_release(&copy[i].boots);
    }
    map_free(map);
    return 0;
}

static void restart_some(struct process *side, struct rng *rng)
{
    static const unsigned times[] = {0, 0, 1, 2, LINEAGE_BOOTS_MAX + 9};

    for (unsigned i = 1; i <= 3; i++)
        for (unsigned n = times[rng_next(rng) % ARRAY_LEN(times)]; n; n--)
            start(&side[i], &side[i]);
}

static void meet_a_clone(struct rng *rng)
{
    static const unsigned sets[] = {ALL, N1 | N2, N1 | N3, N2 | N3};
    unsigned up = sets[rng_next(rng) % 4], copied = sets[rng_next(rng) % 4];

    for (unsigned i = 1; i <= 3; i++) {
        copy[i].lineage.decisions = rng_next(rng) % 4 == 0;
        copy[i].moved = up != ALL || rng_next(rng) % 2;
    }
    restart_some(copy, rng);
    serve(copy, copied);
    if (rng_next(rng) % 2) {
        restart_some(real, rng);
        serve(real, ALL);
    }
    serve(real, up);
    for (uint32_t i = 0; i < 9; i++) {
        uint32_t from = 1 + i / 3, to = 1 + i % 3;
        struct hello h = hello_of(&copy[from], to);
        if (!(copied >> from & up >> to & 1))
            continue;
        h.status = STATUS_NOT_FOUND;
        assert_false(trust_removal(&real[to].trust, &h));
        /* A copy may be accepted only if its original is down, and a peer has
         * restarted so often that the starts the copy knows are no longer on
         * record. */
        if (greet(&copy[from], &real[to]) == STATUS_OK)
            assert_true(!(up >> from & 1) &&
                        MAX_OF(real[to].lineage.count,
                               real[6 - from - to].lineage.count) >
                            LINEAGE_BOOTS_MAX);
    }
    serve(real, up);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: a test cluster started from disk snapshots contacts the
 * production nodes and makes them stop. */
FIXTURE_TEST(no_clone_stops_a_serving_majority)
{
    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct rng rng;
        rng_init(&rng, seed);
        meet_a_clone(&rng);
        teardown(state);
        setup(state);
    }
}

/* Would break: a restarting node stops permanently because a clone of a peer
 * connects before the real one. */
FIXTURE_TEST(a_starting_node_waits_for_the_originals)
{
    serve(copy, ALL);
    start(&real[1], &real[1]);
    assert_int_equal(greet(&copy[2], &real[1]), STATUS_BUSY);
    assert_int_equal(greet(&copy[3], &real[1]), STATUS_BUSY);
    assert_int_equal(greet(&real[2], &real[1]), STATUS_BUSY);
    assert_int_equal(greet(&copy[2], &real[1]), STATUS_WRONG_NODE);
    assert_int_equal(greet(&real[3], &real[1]), STATUS_OK);
    serve(real, ALL);
}

/* Would break: a starting node accepts a clone of a peer, although the real
 * peer is running. */
FIXTURE_TEST(the_address_in_the_map_is_tried_first)
{
    start(&real[1], &real[1]);
    real[1].trust.searching = true;
    assert_int_equal(greet(&copy[2], &real[1]), STATUS_BUSY);
    assert_int_equal(greet(&real[2], &real[1]), STATUS_OK);
    real[1].trust.searching = false;
    assert_int_equal(greet(&copy[3], &real[1]), STATUS_OK);
}

/* Would break: an isolated node that has connected to clones of its peers makes
 * the real peers stop. */
FIXTURE_TEST(a_misled_member_stops_no_majority)
{
    serve(real, N1 | N2);
    for (unsigned i = 1; i <= 2; i++) {
        assert_int_equal(greet(&copy[i], &real[3]), STATUS_OK);
        assert_int_equal(greet(&real[3], &real[i]), STATUS_WRONG_NODE);
    }
    serve(real, N1 | N2);
}

/* Rolls node 1 back to before a start that only node 2 has seen. */
static void roll_back(void)
{
    start(&real[1], &real[1]);
    serve(real, N1 | N2);
    start(&real[1], &copy[1]);
}

/* Would break: a node whose directory was rolled back keeps voting with node 3,
 * although node 2 has seen a later start of it. */
FIXTURE_TEST(a_witness_stops_a_rolled_back_node)
{
    roll_back();
    serve(real, N1 | N3);
    assert_int_equal(greet(&real[2], &real[1]), STATUS_WRONG_NODE);
    assert_true(real[1].lineage.refused);
}

/* Would break: a node whose directory was rolled back keeps voting if the only
 * peer that can detect this has changed its address. */
FIXTURE_TEST(a_moved_witness_isolates_a_rolled_back_node)
{
    roll_back();
    real[2].moved = true;
    assert_int_equal(greet(&real[2], &real[1]), STATUS_BUSY);
    assert_int_equal(greet(&real[3], &real[1]), STATUS_BUSY);
    assert_true(real[1].lineage.suspended);
    /* A group with only this replica would keep serving while the node is
     * isolated, so the node must stop instead. */
    map->groups[1].n_replicas = 1;
    map->groups[1].replicas[0].node = 1;
    assert_int_equal(greet(&real[2], &real[1]), STATUS_WRONG_NODE);
    assert_true(real[1].lineage.refused);
}

/* Would break: a node ignores a peer's unproven report that it was removed or
 * rolled back, and may serve outdated data without any alarm. */
FIXTURE_TEST(a_claim_that_may_be_true_is_a_dispute)
{
    struct hello h = hello_of(&copy[2], 1);

    h.status = STATUS_NOT_FOUND;
    assert_false(trust_is_disputed(&real[1].trust, &h));
    serve(real, N1 | N3);
    assert_false(trust_removal(&real[1].trust, &h));
    assert_true(trust_is_disputed(&real[1].trust, &h));
    h.status = STATUS_OK;
    assert_false(trust_is_disputed(&real[1].trust, &h));
    roll_back();
    serve(real, N1 | N3);
    real[2].moved = true;
    h = hello_of(&real[2], 1);
    assert_true(trust_is_disputed(&real[1].trust, &h));
}

/* Would break: a removed node keeps running. */
FIXTURE_TEST(a_member_is_believed_about_a_removal)
{
    struct hello h = hello_of(&real[2], 1);

    assert_false(trust_removal(&real[1].trust, &h));
    h.status = STATUS_NOT_FOUND;
    assert_true(trust_removal(&real[1].trust, &h));
    h.node = 4;
    assert_false(trust_removal(&real[1].trust, &h));
    start(&real[1], &real[1]);
    assert_true(trust_removal(&real[1].trust, &h));
}

/* Would break: a node of the real cluster adopts the map of a cloned
 * cluster. */
FIXTURE_TEST(no_map_is_taken_from_a_clone)
{
    struct hello h = hello_of(&real[3], 1);

    assert_true(trust_map(&real[1].trust, &h));
    serve(copy, N2 | N3);
    h = hello_of(&copy[3], 1);
    assert_false(trust_map(&real[1].trust, &h));
    serve(copy, ALL);
    start(&real[1], &real[1]);
    h = hello_of(&copy[3], 1);
    assert_false(trust_map(&real[1].trust, &h));
}

FIXTURE_TEST(sightings_are_bounded)
{
    const char *why;

    for (uint32_t node = 4; node < 100; node++)
        assert_true(boots_meet(&real[1].boots, node, &real[2].lineage, &why));
    assert_int_equal(hello_of(&real[1], 2).n_sightings, HELLO_SIGHTINGS_MAX);
}
