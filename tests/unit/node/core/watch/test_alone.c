/* test_alone.c - watches at a group's leader, in isolation.
 *
 * Linked without the shard: the test stubs the shard functions that watches
 * call. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/watch/remember.h"
#include "node/core/watch/watches.h"
#include "proto/slot.h"
#include "tests/unit/proto/map_sample.h"

enum { CONN = 5 };

static struct replica r;
static struct replica *replicas[] = {&r};
static struct shard s;
static struct effects fx;

/* ---- shard stubs ---- */

static unsigned proposed;
static uint64_t client;   /* of the next watch */
static enum status ended; /* why a watch ended; OK if none has */

bool propose_own(struct shard *x UNUSED, struct replica *its UNUSED,
                 const struct operation *o, enum receiver to UNUSED,
                 struct effects *out UNUSED)
{
    assert_int_equal(o->op, OP_REMEMBER);
    proposed++;
    return true;
}

void replies_refuse(struct shard *x UNUSED, struct origin to,
                    enum op op UNUSED, uint32_t group UNUSED, enum status why,
                    struct effects *out UNUSED)
{
    assert_in_range(to.conn, CONN, client);
    ended = why;
}

void replies_send(struct shard *x UNUSED, struct origin to UNUSED,
                  enum op op UNUSED, const struct reply *reply,
                  struct effects *out UNUSED)
{
    ended = reply->status;
}

enum status replies_no_keyspace(struct shard *x UNUSED, uint64_t conn UNUSED,
                                uint32_t keyspace UNUSED)
{
    return STATUS_NO_KEYSPACE;
}

bool timekeeper_stamp(struct shard *x, const struct replica *its UNUSED,
                      uint64_t *clock_ms)
{
    *clock_ms = x->now.ms;
    return true;
}

struct replica *shard_find(const struct shard *x UNUSED, uint32_t group)
{
    return group == r.group ? &r : NULL;
}

/* ---- one group ---- */

static int begin(void **state)
{
    (void)state;
    proposed = 0;
    client = CONN;
    ended = STATUS_OK;
    r = (struct replica){.group = 1, .applied = 10, .watched = watched_new()};
    machine_init(&r.machine, 1);
    s = (struct shard){.now = {1000}, .watches = watches_new(),
                       .replicas = replicas, .n_replicas = 1,
                       .map = sample_map(1, 1, 1)};
    watches_reset(&r);
    return 0;
}

static int end(void **state)
{
    (void)state;
    watches_release(&s, &r);
    watches_free(&s);
    machine_release(&r.machine);
    map_free(s.map);
    effects_release(&fx);
    return 0;
}

static void watch_so(const struct watch_request *m)
{
    struct buf bytes = {0};

    watch_encode(m, &bytes);
    watches_begin(&s, &r, (struct origin){.conn = client, .id = 1}, 0,
                  buf_slice(&bytes), &fx);
    buf_release(&bytes);
}

/* Watch all keys with that prefix from now on. */
static void watch(const char *prefix, unsigned flags)
{
    const struct watch_request m = {
        .group = 1, .flags = WATCH_FROM_NOW | flags, .kind = WATCH_PREFIX,
        .begin = slice_str(prefix), .slot = WATCH_ANY_SLOT};

    watch_so(&m);
}

static void put(const char *key, struct slice value)
{
    const struct change c = {.kind = CHANGE_PUT, .key = slice_str(key),
                             .value = value, .version = ++r.applied << 10};

    watches_changed(&s, &r, &c, 1);
}

/* Ends the loop iteration. Returns the number of events sent, or -1 if nothing
 * was sent, and copies the last event's key to `last`. */
static int turn(char last[8])
{
    struct watch_part part;
    struct watch_event e;

    fx.n = 0;
    remember_turn(&s, &fx);
    watches_turn(&s, &fx);
    if (!fx.n)
        return -1;
    assert_int_equal(fx.n, 1);
    assert_int_equal(fx.v[0].type, EFFECT_WATCH);
    assert_int_equal(watch_part_decode(fx.v[0].watch.part, &part), STATUS_OK);
    while (watch_part_event(&part, &e)) {
        memset(last, 0, 8);
        memcpy(last, e.key.data, e.key.size);
    }
    return (int)part.events;
}

/* Reports that the client's connection has accepted the last output. */
static void taken(void)
{
    struct event e = {.type = EVENT_WATCH_TAKEN};

    for (unsigned i = 0; i < MAX_OF(fx.n, 1u); i++) {
        e.watch_taken.token = fx.v[i].watch.token;
        watches_on_taken(&s, &e);
    }
}

/* ---- tests ---- */

#define FIXTURE_TEST(f) TEST_WITH(f, begin, end)

FIXTURE_TEST(a_watch_hears_of_its_keys_only)
{
    char last[8];

    watch("a", 0);
    assert_int_equal(turn(last), 0); /* reports the start position */
    taken();
    put("a1", slice_str("v"));
    put("b1", slice_str("v"));
    assert_int_equal(turn(last), 1);
    assert_string_equal(last, "a1");
    taken();
    put("b2", slice_str("v"));
    assert_int_equal(turn(last), -1);
}

/* Would break: a slow reader uses unbounded memory, or misses events. */
FIXTURE_TEST(a_slow_reader_resumes_from_the_history)
{
    static uint8_t bytes[WATCH_LIVE_BYTES_MAX / 2];
    char last[8], key[8];

    watch("a", 0);
    assert_int_equal(turn(last), 0);
    for (unsigned i = 1; i <= 4; i++) {
        snprintf(key, sizeof key, "a%u", i);
        put(key, slice_of(bytes, sizeof bytes));
    }
    assert_true(s.watches->bytes < (size_t)2 * WATCH_LIVE_BYTES_MAX);
    assert_int_equal(turn(last), -1);
    taken();
    assert_int_equal(turn(last), 4);
    assert_string_equal(last, "a4");
}

FIXTURE_TEST(previous_values_wait_for_a_remember)
{
    char last[8];

    watch("a", WATCH_PREVIOUS);
    assert_int_equal(turn(last), -1);
    assert_int_equal(proposed, 1);
    r.machine.remember_until = s.now.ms + 300000;
    /* This write stands in for the proposed OP_REMEMBER, which makes the group
     * report previous values. */
    put("b1", slice_str("v"));
    assert_int_equal(turn(last), 0);
    assert_int_equal(proposed, 1);
}

FIXTURE_TEST(watches_end_with_the_leadership)
{
    char last[8];

    watch("a", 0);
    assert_int_equal(turn(last), 0);
    taken();
    watches_end_all(&s, &r, STATUS_NOT_LEADER, &fx);
    assert_int_equal(ended, STATUS_NOT_LEADER);
    assert_int_equal(turn(last), -1);
    assert_int_equal(s.watches->count, 0);
    assert_int_equal(s.watches->bytes, 0);
}

/* Simulates handing all of the group's slots to another group. */
static void give(void)
{
    r.machine.move.phase = MOVE_GIVEN;
    r.machine.move.other = 2;
    memset(r.machine.move.slots, 255, sizeof r.machine.move.slots);
    r.applied++;
    watches_changed(&s, &r, NULL, 0);
    watches_moved(&s, &r, &fx);
}

/* Would break: a client that does not follow slot moves waits forever on moved
 * keys, or misses changes from before the move. */
FIXTURE_TEST(a_plain_watch_ends_when_slots_move)
{
    char last[8];

    watch("a", 0);
    assert_int_equal(turn(last), 0);
    taken();
    put("a1", slice_str("v"));
    give();
    assert_int_equal(turn(last), 1);
    assert_int_equal(ended, STATUS_OK);
    taken();
    assert_int_equal(turn(last), -1);
    assert_int_equal(ended, STATUS_COMPACTED);
}

FIXTURE_TEST(a_following_watch_gets_a_move_marker)
{
    char last[8];

    watch("a", WATCH_FOLLOWS);
    assert_int_equal(turn(last), 0);
    taken();
    give();
    put("a1", slice_str("v"));
    /* The notice of the slot move, and the put. */
    assert_int_equal(turn(last), 2);
    assert_string_equal(last, "a1");
    assert_int_equal(ended, STATUS_OK);
}

/* Would break: the key's slot moves away while a watch waits to start, so the
 * watch stays in the old group and never gets an event. */
FIXTURE_TEST(an_unstarted_watch_is_redirected)
{
    const struct watch_request m = {
        .group = 1, .kind = WATCH_KEY, .begin = slice_str("a"),
        .flags = WATCH_FROM_NOW | WATCH_PREVIOUS | WATCH_FOLLOWS | WATCH_OWNER,
        .slot = slot_of(slice_str("a"))};
    char last[8];

    memset(r.slots, 255, sizeof r.slots);
    watch_so(&m);
    assert_int_equal(turn(last), -1);
    assert_int_equal(ended, STATUS_OK);
    memset(r.slots, 0, sizeof r.slots);
    r.machine.remember_until = s.now.ms + 300000;
    give();
    assert_int_equal(ended, STATUS_MOVED);
}

/* Runs the loop until it is idle. Returns the number of events sent. */
static unsigned all_turns(void)
{
    unsigned events = 0;
    struct watch_part part;

    fx.n = 0;
    for (unsigned i = 0; watches_want_turn(&s); i++) {
        assert_true(i < 1000);
        watches_turn(&s, &fx);
    }
    for (unsigned i = 0; i < fx.n; i++) {
        assert_int_equal(watch_part_decode(fx.v[i].watch.part, &part),
                         STATUS_OK);
        events += part.events;
    }
    return events;
}

/* Would break: one large write is copied for all watches simultaneously, and
 * the node runs out of memory. */
FIXTURE_TEST(many_watches_take_turns_at_a_large_value)
{
    enum { N = 400 };
    static uint8_t bytes[1 << 20];
    unsigned told = 0;

    for (unsigned i = 0; i < N; i++, client++)
        watch("a", 0);
    watch("b", 0);
    assert_int_equal(all_turns(), 0);
    taken();
    put("a", slice_of(bytes, sizeof bytes));
    put("b", slice_str("who wants little does not wait"));
    for (unsigned round = 0; told < N + 1; round++) {
        unsigned events = all_turns();
        assert_in_range(events, 1, N - 1);
        assert_true(s.watches->bytes < WATCH_FULL_BYTES + 4 * sizeof bytes);
        /* The watch on "b" does not wait. */
        assert_true(round || LIST_FIRST(&s.watches->all)->in_flight);
        told += events;
        taken();
    }
    assert_int_equal(told, N + 1);
    assert_int_equal(ended, STATUS_OK);
}

/* ---- crowds ---- */

enum { CROWD = 1000, KEYS = 1000 };

/* What the last crowd_turn() has sent. */
static struct sent {
    size_t bytes;
    unsigned keys, others; /* changes of the crowd's prefix, and of another */
} sent;

static void crowd_turn(void)
{
    struct watch_part part;
    struct watch_event e;

    fx.n = 0;
    sent = (struct sent){0};
    watches_turn(&s, &fx);
    for (unsigned i = 0; i < fx.n; i++) {
        sent.bytes += fx.v[i].watch.part.size;
        assert_int_equal(watch_part_decode(fx.v[i].watch.part, &part),
                         STATUS_OK);
        while (watch_part_event(&part, &e))
            if (e.key.size)
                ++*(e.key.data[0] == 'a' ? &sent.keys : &sent.others);
    }
}

static void make_live(void)
{
    all_turns();
    taken();
    all_turns();
}

/* The crowd watches "a", and one more watches "b". */
static void gather(bool one_connection, unsigned flags)
{
    for (unsigned i = 0; i <= CROWD; i++, client += !one_connection)
        watch(i == CROWD / 2 ? "b" : "a", flags);
    make_live();
}

/* Writes the crowd's keys in one transaction, each in a step of its own. */
static void put_many(void)
{
    static const uint8_t step[WATCH_STEP_BYTES] = {1};
    static struct change v[2 * KEYS];

    r.applied++;
    for (unsigned i = 0; i < 2 * KEYS; i++)
        v[i] = (struct change){
            .kind = i % 2 ? CHANGE_PUT : CHANGE_STEP,
            .key = slice_str(i % 2 ? "a" : ""),
            .value = slice_of(step, i % 2 ? 1 : WATCH_STEP_BYTES),
            .version = r.applied << 10};
    watches_changed(&s, &r, v, 2 * KEYS);
}

static void serve_crowd(bool one_connection, unsigned flags, size_t turn_max)
{
    unsigned keys = 0;

    gather(one_connection, flags);
    put_many();
    assert_true(s.watches->bytes < (size_t)3 * WATCH_TURN_BYTES);
    for (unsigned i = 0; watches_want_turn(&s); i++) {
        const bool writes = i == 0 || i == 5;
        if (writes)
            put("b", slice_str("v"));
        crowd_turn();
        assert_in_range(sent.bytes, 1, turn_max);
        keys += sent.keys;
        assert_int_equal(sent.others, writes);
        taken();
    }
    assert_int_equal(keys, CROWD * KEYS);
    assert_int_equal(ended, STATUS_OK);
}

/* Would break: one turn copies every change for every watch, and another
 * prefix's watch waits for all that. */
FIXTURE_TEST(a_crowd_gets_a_transaction_in_many_turns)
{
    serve_crowd(false, 0, WATCH_TURN_BYTES + WATCH_PART_BYTES_MAX);
}

FIXTURE_TEST(a_crowd_gets_its_steps_in_many_turns)
{
    serve_crowd(false, WATCH_STEPS, WATCH_TURN_BYTES + WATCH_PART_BYTES_MAX);
}

/* Would break: the connection's output overflows, and it is closed. */
FIXTURE_TEST(a_crowd_on_one_connection_gets_a_window_at_a_time)
{
    serve_crowd(true, 0, (size_t)2 * WATCH_WINDOW_BYTES);
}

/* Would break: clients take the node for silent, a position skips changes that
 * were not sent, or one client of a relay that does not read stops the rest. */
FIXTURE_TEST(watches_that_wait_repeat_their_position)
{
    const uint64_t before = r.watched->recent.through;
    unsigned untaken, marks = 0, ahead = 0, keys = 0;
    struct watch_part part;

    gather(true, 0);
    put_many();
    crowd_turn();
    untaken = fx.n;
    assert_in_range(untaken, 1, CROWD / 2);
    assert_false(watches_want_turn(&s));
    s.now.ms += WATCH_PROGRESS_DEFAULT_MS;
    for (unsigned i = 0; i < 3; i++, s.now.ms += 10) {
        crowd_turn();
        keys += sent.keys;
        marks += fx.n;
        for (unsigned k = 0; k < fx.n; k++) {
            assert_int_equal(watch_part_decode(fx.v[k].watch.part, &part),
                             STATUS_OK);
            ahead += !part.events && part.through > before;
        }
    }
    assert_int_equal(untaken + marks, CROWD + 1);
    assert_in_range(ahead, 0, 1); /* the watch of "b" */
    assert_true(keys > 0);
}

static uint8_t large[RECENT_BYTES_MIN / 2];

/* Returns how many changes a turn has sent. Those of "aN" must be `large`,
 * without its first N bytes. */
static unsigned large_turn(void)
{
    struct watch_part part;
    struct watch_event e;

    crowd_turn();
    for (unsigned i = 0; i < fx.n; i++) {
        assert_int_equal(watch_part_decode(fx.v[i].watch.part, &part),
                         STATUS_OK);
        while (watch_part_event(&part, &e))
            assert_int_equal(e.value.size,
                             sizeof large - (size_t)(e.key.data[1] - '0'));
    }
    assert_in_range(sent.bytes, 0, 2 * WATCH_TURN_BYTES);
    if (fx.n)
        taken();
    return sent.keys;
}

/* Would break: a value is copied for all watches at once, those beyond the
 * budget are ended, or the shared copy stays. */
FIXTURE_TEST(a_crowd_shares_the_values_that_the_history_lacks)
{
    unsigned keys = 0;

    s.o.recent_bytes_max = RECENT_BYTES_MIN;
    gather(false, 0);
    put("a0", slice_of(large, sizeof large));
    assert_in_range(s.watches->bytes, 1, 3 * WATCH_TURN_BYTES);
    put("a1", slice_of(large, sizeof large - 1)); /* all are behind by now */
    put("c", slice_of(large, sizeof large));
    assert_in_range(s.watches->large_bytes, sizeof large, 3 * sizeof large - 1);
    while (watches_want_turn(&s))
        keys += large_turn();
    assert_int_equal(keys, 2 * CROWD);
    assert_int_equal(ended, STATUS_OK);
    s.now.ms += 1000;
    assert_true(instant_reached(s.now, watches_wake_at(&s)));
    crowd_turn();
    assert_int_equal(s.watches->large_bytes, 0);
}

/* Would break: a crowd that does not read keeps every large value in memory. */
FIXTURE_TEST(shared_values_are_bounded)
{
    s.o.recent_bytes_max = RECENT_BYTES_MIN;
    gather(false, 0);
    for (size_t n = 0; n < 2 * WATCH_SHARD_BYTES; n += sizeof large)
        put("a0", slice_of(large, sizeof large));
    assert_in_range(s.watches->large_bytes, 1, WATCH_SHARD_BYTES);
    large_turn();
    large_turn();
    assert_int_equal(ended, STATUS_COMPACTED);
}

/* Would break: the cursors of idle watches fall out of the history. */
FIXTURE_TEST(idle_watches_that_wait_report_the_newest_position)
{
    struct watch_part part;
    unsigned told = 0;

    gather(true, 0);
    put("c", slice_str("v"));
    s.now.ms += WATCH_PROGRESS_DEFAULT_MS;
    for (unsigned i = 0; i < 10; i++, s.now.ms += 10) {
        s.watches->next_progress = s.now; /* as for another client's watch */
        crowd_turn();
        for (unsigned k = 0; k < fx.n; k++, told++) {
            assert_int_equal(watch_part_decode(fx.v[k].watch.part, &part),
                             STATUS_OK);
            assert_int_equal(part.through, r.watched->recent.through);
        }
        if (fx.n)
            taken();
    }
    assert_int_equal(told, CROWD + 1);
}

/* Would break: no timer frees the window that unread parts hold, so the other
 * clients of a relay get no changes. */
FIXTURE_TEST(unread_parts_free_their_window_in_time)
{
    static uint8_t bytes[WATCH_WINDOW_BYTES];
    const struct watch_request m = {
        .group = 1, .flags = WATCH_FROM_NOW, .kind = WATCH_PREFIX,
        .begin = slice_str("a"), .slot = WATCH_ANY_SLOT,
        .progress_ms = WATCH_PROGRESS_MAX_MS};
    const uint64_t until = s.now.ms + 1500;

    for (unsigned i = 0; i <= WATCH_FEW; i++)
        watch_so(&m);
    make_live();
    put("a", slice_of(bytes, sizeof bytes));
    crowd_turn();
    assert_int_equal(sent.keys, 1);
    assert_true(watches_wake_at(&s).ms < until);
    s.now.ms += 500;
    s.watches->next_progress = s.now; /* as for another client's watch */
    crowd_turn();
    assert_true(watches_wake_at(&s).ms < until);
    s.now = watches_wake_at(&s);
    crowd_turn();
    assert_int_equal(sent.keys, 1);
}

/* Would break: a client that waits for the head hears of it only with the next
 * progress mark. */
FIXTURE_TEST(a_hurried_watch_hears_at_once_that_it_has_caught_up)
{
    const struct watch_request m = {
        .group = 1, .kind = WATCH_PREFIX, .begin = slice_str("a"),
        .after = r.watched->recent.through, .slot = WATCH_ANY_SLOT,
        .progress_ms = WATCH_PROGRESS_MIN_MS};
    char last[8];

    put("b", slice_str("value"));
    watch_so(&m);
    for (unsigned parts = 0; parts < 2; parts++) { /* its start, and the head */
        assert_int_equal(turn(last), 0);
        taken();
    }
    assert_int_equal(turn(last), -1);
}
