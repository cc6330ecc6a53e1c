/* test_detector.c - failure detection by one shard, for a peer node with two
 * event loops. */
#include "tests/unit/node/core/core_test.h"

#include <stdlib.h>

#include "node/core/shard_state.h"

/* Flags for the event loops that run() delivers frames from: the other node's
 * loop that sends us heartbeats (PARTNER), its loop 0, and our own loop 0.
 * OTHER_NODE is a node ID. */
enum { NOBODY, PARTNER = 1, THEIR_MAIN = 2, OUR_MAIN = 4, OTHER_NODE = 2 };

static struct shard *s;
static struct peer *partner, *their_main;

/* Advances time. The detector runs only when it is due or a frame arrives. */
static void run(unsigned ms, unsigned heard)
{
    while (ms--) {
        unsigned now = ++s->now.ms % 100 ? NOBODY : heard;
        if (now & PARTNER)
            partner->pulses.since = partner->pulses.last = s->now;
        if (now & PARTNER)
            detector_heard(s, partner);
        if (now & THEIR_MAIN)
            detector_heard(s, their_main);
        if (now & OUR_MAIN)
            detector_heard(s, peers_find(s, 1, 0));
        if (now || instant_reached(s->now, s->detector.due))
            detector_turn(s);
    }
}

static void calm(unsigned ms)
{
    run(ms, PARTNER | THEIR_MAIN | OUR_MAIN);
}

static void start(unsigned election_ms)
{
    s = xcalloc(1, sizeof *s);
    s->o = (struct shard_options){.node = 1, .shard = 1, .shards = 2,
                                  .election = MS(election_ms),
                                  .heartbeat = MS(100)};
    peers_expect(s, 1, 2);
    peers_expect(s, OTHER_NODE, 2);
    for (unsigned i = 0; i < s->n_peers; i++)
        s->peers[i].up[CHANNEL_CONTROL] = s->peers[i].pulses.gossiped = true;
    their_main = peers_find(s, OTHER_NODE, 0);
    partner = peers_find(s, OTHER_NODE, 1);
    detector_on_link(s, OTHER_NODE);
    calm(1000);
}

static void end(void)
{
    peers_release(s);
    free(s);
}

static void must_suspect_after(unsigned ms)
{
    run(ms - 1, OUR_MAIN);
    assert_false(detector_suspects(partner));
    run(1, OUR_MAIN);
    assert_true(detector_suspects(partner));
    assert_true(detector_suspects_node(s, OTHER_NODE));
}

TEST(the_threshold_follows_the_election_timeout)
{
    static const unsigned rows[][2] = {{200, 300}, {500, 300}, {9000, 5400}};

    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        start(rows[i][0]);
        must_suspect_after(rows[i][1]);
        calm(100);
        assert_false(detector_suspects_node(s, OTHER_NODE));
        end();
    }
}

TEST(a_closed_connection_is_suspected_at_once)
{
    start(500);
    partner->up[CHANNEL_CONTROL] = their_main->up[CHANNEL_CONTROL] = false;
    detector_on_link(s, OTHER_NODE);
    assert_true(detector_turn(s));
    assert_false(detector_turn(s));
    detector_heard(s, partner); /* a late append on the bulk connection */
    assert_true(detector_turn(s));
    assert_true(detector_suspects_node(s, OTHER_NODE));
    assert_false(detector_suspects_node(s, 1));
    end();
}

TEST(our_own_stalls_do_not_count)
{
    start(500);
    s->now.ms += 400;
    detector_turn(s);
    must_suspect_after(300);
    end();

    start(500);
    run(400, NOBODY); /* loop 0 delivers nothing */
    assert_false(detector_suspects(partner));
    end();
}

TEST(one_stalled_loop_is_not_a_failed_node)
{
    start(500);
    run(1000, THEIR_MAIN | OUR_MAIN);
    /* The node's loop 0 is probed. */
    assert_true(their_main->out[CHANNEL_CONTROL].size);
    assert_true(detector_suspects(partner));
    assert_false(detector_suspects_node(s, OTHER_NODE));
    end();
}

TEST(a_false_suspicion_doubles_the_threshold)
{
    start(500);
    must_suspect_after(300);
    calm(DETECTOR_ERRATIC_MS - 1000);
    must_suspect_after(600);
    run(2000, OUR_MAIN); /* this suspicion was right */
    calm(1000);
    must_suspect_after(300);
    end();
}

TEST(a_near_miss_doubles_it_briefly)
{
    start(500);
    run(260, OUR_MAIN);
    calm(DETECTOR_NEAR_MISS_MS);
    assert_true(detector_is_erratic(s, partner));
    calm(100);
    assert_false(detector_is_erratic(s, partner));
    end();
}

TEST(one_stall_announces_more)
{
    start(500);
    assert_false(detector_expects_stalls(s));
    s->now.ms += 400;
    calm(100);
    assert_true(detector_expects_stalls(s));
    calm(DETECTOR_STALLS_MS);
    run(2000, OUR_MAIN);
    assert_false(detector_expects_stalls(s));
    calm(100);
    assert_true(detector_expects_stalls(s));
    end();
}

TEST(recurring_delays_announce_stalls)
{
    start(500);
    for (unsigned i = 0; i < 20; i++) { /* rare or tiny delays are ignored */
        detector_on_own_pulse(s, MS(30));
        detector_on_own_pulse(s, MS(20));
        detector_on_disk(s, MS(50));
        assert_false(detector_expects_stalls(s));
        calm(DETECTOR_STALLS_MS);
    }
    for (unsigned i = 0; i < 100; i++) {
        detector_on_own_pulse(s, MS(30));
        detector_on_disk(s, MS(60));
        assert_int_equal(detector_expects_stalls(s), i > 0);
        calm(1000);
    }
    calm(DETECTOR_JITTER_MAX_MS / 2);
    assert_true(detector_expects_stalls(s));
    calm(DETECTOR_JITTER_MAX_MS / 2);
    assert_false(detector_expects_stalls(s));
    end();
}

TEST(a_slow_start_is_no_stall)
{
    start(500);
    partner->up[CHANNEL_CONTROL] = their_main->up[CHANNEL_CONTROL] = false;
    detector_on_link(s, OTHER_NODE);
    run(2000, OUR_MAIN);
    detector_heard(s, partner); /* the bulk connection is up first */
    partner->up[CHANNEL_CONTROL] = their_main->up[CHANNEL_CONTROL] = true;
    detector_on_link(s, OTHER_NODE);
    run(800, OUR_MAIN);
    calm(100);
    assert_false(detector_expects_stalls(s));
    must_suspect_after(300);
    end();
}

TEST(a_watched_peer_without_heartbeats_is_probed)
{
    start(500);
    run(400, PARTNER | OUR_MAIN);
    assert_int_equal(their_main->out[CHANNEL_CONTROL].size, 0);
    detector_watch(s, their_main);
    detector_watch(s, partner);
    run(299, PARTNER | OUR_MAIN);
    assert_true(their_main->out[CHANNEL_CONTROL].size);
    assert_int_equal(partner->out[CHANNEL_CONTROL].size, 0);
    assert_false(detector_suspects(their_main));
    run(1, PARTNER | OUR_MAIN);
    assert_true(detector_suspects(their_main));
    end();
}
