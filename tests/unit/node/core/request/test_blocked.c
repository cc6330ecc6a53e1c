/* test_blocked.c - blocked clients at a leader, in a simulated cluster. */
#include "tests/unit/node/core/slot_moves.h"

#include "node/core/jobs/jobs.h"
#include "node/core/request/blocked.h"
#include "node/core/shard_state.h"
#include "node/core/watch/watches.h"
#include "proto/call/calls.h"
#include "proto/op/await.h"
#include "proto/op/key_filter.h"
#include "proto/slot.h"

enum { WAITS = 6, CALM_MS = 300 };
#define WAIT_CONN (UINT64_C(1) << 32 | 62)

static struct trial t;
static const struct slice key = {(const uint8_t *)"jobs", 4};

/* Replies by wait ID. The last element collects replies that the tests
 * ignore. */
static struct {
    unsigned answers;
    enum status status;
    uint64_t version;
    unsigned key_events;
} waits[WAITS + 1];
static unsigned gaps;

static void replied(void *arg, struct sim_node *n, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    uint64_t i = e->reply.to.id;
    struct key_event_row row;
    struct key_events d;

    if (e->reply.to.conn != WAIT_CONN) {
        asking_replied(arg, n, e);
        return;
    }
    waits[i].answers++;
    waits[i].status = r->status;
    waits[i].version = r->version;
    if (!r->has_value || e->reply.op != OP_AWAIT)
        return;
    assert_int_equal(key_events_decode(r->value, &d), STATUS_OK);
    gaps += d.missing;
    while (key_events_next(&d, &row))
        waits[i].key_events++;
}

static uint32_t group(void)
{
    return moves_map()->owner[slot_of(key)];
}

/* Starts the cluster and returns the leader of the key's group. */
static struct sim_node *begin(void)
{
    struct cluster_options o = trial_three();

    o.groups = 2;
    memset(waits, 0, sizeof waits);
    trial_start(&t, &o);
    asking_begin(&t);
    t.c.judge.replied = replied;
    trial_run(&t, 5000); /* lets leadership settle */
    return trial_elect(&t, group());
}

static void end(void)
{
    assert_int_equal(gaps, 0);
    asking_end();
    trial_release(&t);
}

static void send_await(struct sim_node *door, struct await a, uint64_t ms)
{
    uint8_t room[AWAIT_BYTES + KEY_FILTER_BYTES_MAX];
    struct request q = {
        .from = {.conn = WAIT_CONN, .id = a.kind == AWAIT_OVER ? WAITS : a.id},
        .operation = await_encode(&a, room),
        .deadline = {t.c.now + ms}};

    if (a.filter.size)
        memcpy(room + AWAIT_BYTES, a.filter.data, a.filter.size);
    q.operation.value.size += a.filter.size;
    if (a.kind != AWAIT_OVER)
        waits[a.id].answers = 0;
    loop_request(&t.c, &door->loops[0], &q);
}

static void waits_for(struct sim_node *door, unsigned i, uint64_t since,
                      uint32_t takes)
{
    send_await(door, (struct await){.kind = AWAIT_ELEMENTS, .id = i, .key = key,
                                    .type = LAYOUT_TYPE_LIST, .since = since,
                                    .takes = takes}, AWAIT_MS);
    trial_run(&t, 20);
}

static void is_over(struct sim_node *door, unsigned i)
{
    send_await(door, (struct await){.kind = AWAIT_OVER, .id = i, .key = key},
               AWAIT_MS);
}

/* Runs command `name` on the key. Its argument `word` may be NULL. */
static void call(const char *name, const char *word)
{
    const struct slice words[] = {slice_str(name), key,
                                  slice_str(word ? word : "")};
    const struct call_words w = {call_kind_named(words[0]), words,
                                 word ? 3 : 2};
    struct buf value = {0};
    struct operation o;

    call_encode(&w, 0, &value, &o);
    assert_int_equal(ask_op(trial_elect(&t, group()), "", o, NULL)->status,
                     STATUS_OK);
    buf_release(&value);
}

/* Runs briefly, then checks each blocked request against its letter in
 * `expected`: 'w' woken, '-' pending, 'x' failed. */
static void assert_waits(const char *expected)
{
    char is[WAITS + 1] = "";

    trial_run(&t, CALM_MS / 3);
    for (unsigned i = 0; expected[i]; i++) {
        assert_in_range(waits[i].answers, 0, 1);
        is[i] = (char)(!waits[i].answers ? '-' : waits[i].status ? 'x' : 'w');
    }
    assert_string_equal(is, expected);
}

static unsigned kept_by(struct sim_node *n)
{
    return blocked_count(n->loops[0].shard->blocked);
}

/* Would break: all waiters race for one element, and the nearest always
 * wins. */
TEST(as_many_are_woken_as_there_are_elements)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);

    waits_for(leader, 2, 30, 2);
    waits_for(other, 0, 10, 1);
    waits_for(leader, 3, 30, 1);
    waits_for(other, 1, 20, 1);
    call("sadd", "another type");
    call("del", NULL);
    assert_waits("----");
    call("rpush", "a");
    assert_waits("w---");
    call("lpop", NULL);
    is_over(other, 0);
    assert_waits("w---");
    call("rpush", "b");
    call("rpush", "c");
    call("rpush", "d");
    assert_waits("www-");
    is_over(other, 1); /* ends without popping its element */
    assert_waits("wwww");
    end();
}

/* Would break: an element that a woken client did not pop is never offered to
 * others; or a client that found it gone loses its queue position. */
TEST(a_waiter_that_pops_nothing_blocks_no_other)
{
    struct sim_node *leader = begin();

    waits_for(leader, 0, 10, 1);
    waits_for(leader, 1, 10, 1);
    call("rpush", "a");
    assert_waits("w-");
    call("lpop", NULL);
    waits_for(leader, 0, 10, 1);
    call("rpush", "b");
    assert_waits("w-");
    trial_run(&t, AWAIT_CLAIM_MS + CALM_MS);
    assert_waits("ww");
    trial_run(&t, AWAIT_CLAIM_MS + CALM_MS);
    assert_int_equal(kept_by(leader), 0);
    waits_for(leader, 2, 10, 1); /* the element already exists */
    assert_waits("www");
    end();
}

/* Would break: clients wait forever at a deposed or unreachable leader. */
TEST(waits_fail_at_a_deposed_leader)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);

    waits_for(leader, 0, 10, 1);
    waits_for(other, 1, 20, 1);
    trial_isolate(&t, leader, true);
    trial_run(&t, 8000);
    assert_waits("xx");
    assert_int_equal(kept_by(leader), 0);
    waits_for(other, 1, 20, 1);
    call("rpush", "a");
    assert_waits("xw");
    end();
}

/* Would break: a pushed element is reserved for a second for each blocked
 * client of a dead node, while live clients wait. */
TEST(nothing_is_kept_for_the_clients_of_a_dead_node)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);

    for (unsigned i = 0; i < 3; i++)
        waits_for(other, i, 10, 1);
    waits_for(leader, 3, 20, 1);
    trial_isolate(&t, other, true);
    trial_run(&t, 3000);
    call("rpush", "a");
    trial_run(&t, CALM_MS);
    assert_true(waits[3].answers == 1 && waits[3].status == STATUS_OK);
    end();
}

/* Would break: clients wait forever on a slot that has moved. */
TEST(a_wait_ends_where_its_slot_goes_away)
{
    struct sim_node *other = trial_other(&t, begin());
    uint64_t move = moves_map()->next_move;

    waits_for(other, 0, 10, 1);
    moves_one(slot_of(key), 3 - group());
    moves_wait(move);
    assert_waits("x");
    assert_int_equal(waits[0].status, STATUS_MOVED);
    trial_run(&t, 1000);
    waits_for(other, 0, 10, 1);
    assert_waits("-");
    call("rpush", "a");
    assert_waits("w");
    end();
}

/* Would break: abandoned waits never time out; or a reader is woken repeatedly
 * by a change that it has already seen. */
TEST(only_unseen_changes_wake_a_waiter)
{
    struct sim_node *leader = begin();
    struct await a = {.kind = AWAIT_CHANGE, .key = key,
                      .type = LAYOUT_TYPE_LIST};

    call("rpush", "a");
    send_await(leader, a, AWAIT_MS);
    assert_waits("w");
    a.after = waits[0].version;
    for (a.id = 1; a.id < 4; a.id++)
        send_await(leader, a, a.id == 3 ? 500 : AWAIT_MS);
    assert_waits("w---");
    trial_run(&t, 1000);
    assert_int_equal(waits[3].status, STATUS_TIMEOUT);
    call("rpush", "b");
    assert_waits("wwwx");
    assert_int_equal(kept_by(leader), 0);
    end();
}

/* Runs a command and returns the resulting version. */
static uint64_t stream_call(const char *line)
{
    struct buf bytes = {0};
    struct operation o;
    struct reader in;
    uint64_t version;

    asker_add_call(&bytes, "%s", line);
    in = reader_of(buf_slice(&bytes));
    assert_int_equal(operation_decode(&in, &o), STATUS_OK);
    version = ask_op(trial_elect(&t, group()), "", o, NULL)->version;
    buf_release(&bytes);
    return version;
}

/* Waits like a blocking XREADGROUP that finds no entries. */
static void polls(struct sim_node *door, unsigned i, char consumer_group)
{
    char line[] = "xreadgroup group ? ann streams jobs >";

    *strchr(line, '?') = consumer_group;
    send_await(door, (struct await){.kind = AWAIT_GROUP, .id = i, .key = key,
                                    .consumer_group = (uint8_t)consumer_group,
                                    .since = i, .after = stream_call(line)},
               AWAIT_MS);
    trial_run(&t, 20);
}

/* Would break: one entry wakes all workers; empty reads wake each other
 * forever; or a reader stays blocked despite a new entry or a deleted
 * stream. */
TEST(consumers_of_a_group_take_turns)
{
    struct sim_node *leader = begin();

    stream_call("xgroup create jobs g 0 mkstream");
    stream_call("xgroup create jobs h 0");
    stream_call("xgroup createconsumer jobs g ann");
    for (unsigned i = 0; i < 4; i++)
        polls(leader, 3 - i, i ? 'g' : 'h');
    polls(leader, 3, 'h'); /* poll again after a spurious first wakeup */
    assert_waits("----");
    stream_call("xadd jobs 1 f v");
    assert_waits("w--w");
    stream_call("xreadgroup group g ann streams jobs >");
    stream_call("xreadgroup group h ann streams jobs >");
    is_over(leader, 0);
    assert_waits("ww-w");
    polls(leader, 1, 'g');
    polls(leader, 3, 'h');
    stream_call("xack jobs g 1");
    assert_waits("w---");
    stream_call("del jobs");
    assert_waits("wwww");
    end();
}

/* Would break: key events are lost or duplicated across a leader change. */
TEST(key_events_continue_at_the_next_leader)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);
    struct await a = {.kind = AWAIT_KEY_EVENTS, .group = group(),
                      .after = AWAIT_FROM_NOW};

    call("set", "before");
    send_await(other, a, AWAIT_MS);
    assert_waits("w");
    a.after = waits[0].version;
    send_await(other, a, AWAIT_MS);
    assert_waits("-");
    call("set", "1");
    assert_waits("w");
    a.after = waits[0].version;
    call("set", "2");
    trial_isolate(&t, leader, true);
    trial_run(&t, 8000);
    call("set", "3");
    send_await(other, a, AWAIT_MS);
    assert_waits("w");
    assert_int_equal(waits[0].key_events, 3);
    end();
}

/* Would break: writes outrun a feed, which then misses events, or delivers so
 * many at once that its subscribers are disconnected. */
TEST(writes_slow_down_for_a_feed_that_is_far_behind)
{
    static const uint8_t name[4096] = "{jobs}";
    const struct operation set = {.op = OP_SET, .value = key,
                                  .key = slice_of(name, sizeof name)};
    struct sim_node *leader = begin();
    const uint32_t *rate = &trial_replica(leader, group())->jobs->slowdown.rate;
    struct await a = {.kind = AWAIT_KEY_EVENTS, .group = group(),
                      .after = AWAIT_FROM_NOW};
    uint32_t limits[3];

    send_await(leader, a, AWAIT_MS);
    assert_waits("w");
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned n = 0; n < 200; n++) /* a reply holds 64 */
            asking_send(leader, "", &set, NULL);
        assert_int_equal(asking_wait()->status, STATUS_OK);
        a.after = waits[0].version;
        send_await(leader, a, AWAIT_MS);
        assert_waits("w");
        limits[i] = *rate;
    }
    assert_int_equal(limits[0], 0);
    assert_true(limits[2] && limits[2] < limits[1]);
    for (unsigned i = 0; i < 4; i++) { /* it nearly catches up in 80 ms */
        a.after = waits[0].version;
        send_await(leader, a, AWAIT_MS);
        trial_run(&t, 20);
    }
    assert_int_equal(*rate, 0);
    end();
}

/* Would break: other keys cause a reply each, or none at all, so that the
 * position falls out of the history; a matching key is delayed. */
TEST(filtered_key_events_skip_other_keys)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);
    struct await a = {.kind = AWAIT_KEY_EVENTS, .group = group(),
                      .type = AWAIT_FILTERED, .after = AWAIT_FROM_NOW};
    struct buf filter = {0}, tagged = {0};
    struct operation set = {.op = OP_SET, .value = key};

    buf_u8(&tagged, '{');
    buf_append(&tagged, key.data, key.size);
    buf_u8(&tagged, '}');
    set.key = buf_slice(&tagged);
    key_filter_add(&filter, 0, set.key);
    a.filter = buf_slice(&filter);
    for (unsigned i = 0; i < 30; i++)
        call("set", "history");
    send_await(other, a, AWAIT_MS);
    assert_waits("w");
    for (unsigned matches = 0; matches < 2; matches++) {
        a.after = waits[0].version;
        send_await(other, a, AWAIT_MS);
        call("set", "1");
        assert_waits("-");
        if (matches)
            assert_int_equal(ask_op(leader, "", set, NULL)->status, STATUS_OK);
        else
            trial_run(&t, AWAIT_PROGRESS_MS);
        assert_waits("w");
        assert_true(waits[0].version > a.after);
        assert_int_equal(waits[0].key_events, matches);
    }
    buf_release(&filter);
    buf_release(&tagged);
    end();
}

/* ---- workers under random faults ---- */

/* The state of simulated clients that block on the list and pop from it. Unlike
 * a real frontend, they have no timeout that would mask a lost wakeup. */
static struct {
    bool out, pops;
} workers[WAITS];

static void send_call(struct sim_node *door, uint64_t id, const char *name,
                      const char *word)
{
    const struct slice words[] = {slice_str(name), key, slice_str(word)};
    const struct call_words w = {call_kind_named(words[0]), words, 3};
    struct request q = {.from = {.conn = WAIT_CONN, .id = id},
                        .deadline = {t.c.now + 2000}};
    struct buf value = {0};

    waits[id].answers = 0;
    call_encode(&w, 0, &value, &q.operation);
    loop_request(&t.c, &door->loops[0], &q);
    buf_release(&value);
}

static struct sim_node *door_of(unsigned worker)
{
    return &t.c.nodes[worker % t.c.o.nodes];
}

static void work(uint64_t ms)
{
    for (uint64_t end = t.c.now + ms; t.c.now < end; trial_run(&t, 20))
        for (unsigned i = 0; i < WAITS; i++) {
            if (workers[i].out && !waits[i].answers)
                continue;
            assert_in_range(waits[i].answers, 0, 1);
            workers[i].pops =
                workers[i].out && !workers[i].pops && !waits[i].status;
            workers[i].out = true;
            if (workers[i].pops)
                send_call(door_of(i), i, "lpop", "1");
            else
                send_await(door_of(i), (struct await){
                    .kind = AWAIT_ELEMENTS, .id = i, .key = key, .takes = 1,
                    .type = LAYOUT_TYPE_LIST}, 3000000);
        }
}

static void inject_fault(struct rng *rng)
{
    struct sim_node *n = &t.c.nodes[rng_below(rng, t.c.o.nodes)];
    uint64_t how = rng_below(rng, 3);

    if (how == 0 && !moves_map()->n_moves) {
        moves_one(slot_of(key), 3 - group());
    } else if (how == 1) {
        trial_isolate(&t, n, true);
        work(rng_below(rng, 3000));
        trial_isolate(&t, n, false);
    } else {
        start_crash(&t.c, n);
        start_node(&t.c, n);
        for (unsigned i = 0; i < WAITS; i++)
            workers[i].out &= door_of(i) != n;
    }
}

/* Would break: some interleaving of elections, moves and pushes loses a wakeup;
 * or a wait is answered twice. */
TEST(random_faults_lose_no_wakeup)
{
    struct rng rng;

    begin();
    rng_init(&rng, 7);
    for (unsigned round = 0; round < 25; round++) {
        for (unsigned i = 0; i < 4; i++) {
            send_call(door_of(i + round), WAITS, "rpush", "job");
            work(rng_below(&rng, 30));
        }
        inject_fault(&rng);
        send_call(door_of(round), WAITS, "rpush", "job");
        work(9000);
        assert_int_equal(
            ask_op(trial_elect(&t, group()), "",
                   (struct operation){.op = OP_GET, .flags = OPERATION_META,
                                      .key = key}, NULL)->status,
            STATUS_NOT_FOUND);
        assert_int_equal(kept_by(trial_elect(&t, group())), WAITS);
    }
    end();
}

/* Would break: a new subscriber gets old events that a new leader has yet to
 * reapply. */
TEST(a_new_subscriber_gets_no_old_events)
{
    struct await a = {.kind = AWAIT_KEY_EVENTS, .after = AWAIT_FROM_NOW};
    uint64_t last;

    (void)begin();
    a.group = group();
    for (unsigned i = 0; i < 5; i++)
        call("set", "old");
    last = trial_replica(trial_elect(&t, a.group), a.group)
               ->watched->recent.through;
    for (unsigned i = 0; i < 3; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    for (unsigned i = 0; i < 3; i++)
        start_node(&t.c, &t.c.nodes[i]);
    while (!trial_leader(&t, a.group))
        trial_run(&t, 1);
    send_await(trial_leader(&t, a.group), a, AWAIT_MS);
    assert_waits("w");
    assert_true(waits[0].version >= last);
    end();
}

/* Would break: after a recovery rolls a group back, a subscriber waits at a
 * version that the group has not reached, and misses events without notice. */
TEST(a_place_beyond_the_history_is_a_gap)
{
    struct sim_node *leader = begin();
    const struct await a = {.kind = AWAIT_KEY_EVENTS, .group = group(),
                            .after = UINT64_C(1) << 40};

    send_await(trial_other(&t, leader), a, AWAIT_MS);
    assert_waits("w");
    assert_true(waits[0].version < a.after);
    assert_int_equal(gaps, 1);
    gaps = 0;
    end();
}

/* Would break: a pushed element is reserved for a second for each blocked
 * client of a paused node, while other clients wait. */
TEST(claims_end_when_their_node_is_suspected)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);

    for (unsigned i = 0; i < 3; i++)
        waits_for(other, i, 10, 1);
    waits_for(leader, 3, 20, 1);
    trial_run(&t, CALM_MS);
    other->paused_until = t.c.now + 2000;
    send_call(leader, WAITS, "rpush", "a");
    trial_run(&t, 400);
    assert_true(waits[3].answers == 1 && waits[3].status == STATUS_OK);
    trial_run(&t, 2000);
    end();
}

/* Sends blocking request `i`, which waits for an element in any of four lists.
 * `key` is both the second and the fourth. */
static void batch_waits(struct sim_node *door, unsigned i, uint64_t since,
                        const char *third)
{
    const struct await a = {.kind = AWAIT_ELEMENTS, .id = i, .takes = 1,
                            .key = slice_str("{jobs}1"), .since = since,
                            .type = LAYOUT_TYPE_LIST};
    struct buf value = {0};
    struct request q = {
        .from = {.conn = WAIT_CONN, .id = i},
        .operation = await_encode(&a, buf_grow(&value, AWAIT_BYTES)),
        .deadline = {t.c.now + AWAIT_MS}};

    await_append_key(&value, key);
    await_append_key(&value, slice_str(third));
    await_append_key(&value, key);
    q.operation.value = buf_slice(&value);
    waits[i].answers = 0;
    loop_request(&t.c, &door->loops[0], &q);
    trial_run(&t, 20);
    buf_release(&value);
}

/* Would break: a client that blocks on several lists is woken out of turn, is
 * answered twice, or stays registered on some of them. */
TEST(a_batch_queues_like_a_single_wait)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);

    batch_waits(leader, 2, 30, "{jobs}3");
    waits_for(leader, 1, 20, 1);
    batch_waits(other, 0, 10, "{jobs}3");
    call("rpush", "a");
    assert_waits("w--");
    call("lpop", NULL);
    batch_waits(other, 0, 10, "{jobs}3");
    assert_int_equal(kept_by(leader), 9);
    call("rpush", "b");
    assert_waits("w--");
    call("rpush", "c");
    assert_waits("ww-");
    is_over(leader, 2);
    is_over(other, 0);
    assert_waits("wwx");
    assert_int_equal(kept_by(leader), 1);
    end();
}

/* Would break: a client that blocks on several keys keeps waiting in a group
 * after one of the keys has moved away. */
TEST(a_batch_ends_if_any_of_its_slots_moves)
{
    struct sim_node *leader = begin();
    uint64_t move = moves_map()->next_move;
    char third[] = "a";

    while (moves_map()->owner[slot_of(slice_str(third))] != group())
        third[0]++;
    batch_waits(leader, 0, 10, third);
    assert_waits("-");
    moves_one(slot_of(slice_str(third)), 3 - group());
    moves_wait(move);
    batch_waits(leader, 1, 10, third);
    assert_waits("xx");
    assert_int_equal(waits[0].status, STATUS_MOVED);
    assert_int_equal(waits[1].status, STATUS_MOVED);
    trial_run(&t, AWAIT_MS);
    assert_int_equal(kept_by(leader), 0);
    end();
}

/* ---- locks ---- */

static void waits_for_lock(struct sim_node *door, unsigned i, uint64_t since)
{
    send_await(door, (struct await){.kind = AWAIT_LOCK, .id = i, .key = key,
                                    .since = since}, AWAIT_CLIENT_MS);
    trial_run(&t, 20);
}

static enum status try_lock(struct sim_node *door, uint64_t ticket,
                            uint64_t ttl)
{
    const struct operation o = {
        .op = OP_SET, .flags = OPERATION_IF_ABSENT | OPERATION_TTL, .key = key,
        .argument = ticket, .expire = ttl};

    return ask_op(door, "", o, NULL)->status;
}

/* Would break: a newcomer or a later waiter takes a released or expired lock,
 * or the lock stays free. */
TEST(a_lock_goes_to_its_waiters_in_order)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);

    assert_int_equal(try_lock(other, 9, 60000), STATUS_OK);
    waits_for_lock(leader, 2, 20);
    waits_for_lock(other, 1, 10);
    assert_waits("---");
    call("del", NULL);
    assert_waits("-w-");
    assert_int_equal(try_lock(other, 9, 60000), STATUS_NOT_MET);
    assert_int_equal(try_lock(leader, 2, 60000), STATUS_NOT_MET);
    assert_int_equal(try_lock(other, 1, 300), STATUS_OK);
    is_over(other, 1);
    assert_waits("-w-");
    trial_run(&t, 300);
    assert_waits("-ww");
    assert_int_equal(try_lock(leader, 0, 60000), STATUS_OK); /* no ticket */
    end();
}

static void send_release(struct sim_node *door)
{
    waits[0].answers = 0;
    loop_request(&t.c, &door->loops[0],
                 &(struct request){.from = {.conn = WAIT_CONN, .id = 0},
                                   .operation = {.op = OP_DELETE, .key = key},
                                   .deadline = {t.c.now + AWAIT_MS}});
}

/* Would break: a handover takes two commits, or a release waits for a waiter
 * that does not answer. */
TEST(a_release_and_the_next_holder_share_an_entry)
{
    struct sim_node *leader = begin();
    const struct replica *r = shard_find(leader->loops[0].shard, group());
    uint64_t before;

    assert_int_equal(try_lock(leader, 9, 60000), STATUS_OK);
    waits_for_lock(leader, 1, 10);
    waits_for_lock(leader, 2, 20);
    before = r->applied;
    send_release(leader);
    trial_run(&t, 1);
    assert_int_equal(waits[1].answers, 1);
    assert_int_equal(try_lock(leader, 1, 60000), STATUS_OK);
    assert_int_equal(r->applied, before + 1);
    is_over(leader, 1);
    send_release(leader);
    assert_waits("www");
    end();
}

/* Would break: a waiter is passed between two polls, or a dead one blocks the
 * lock forever. */
TEST(an_expired_wait_keeps_its_place_for_a_second)
{
    struct sim_node *leader = begin();

    assert_int_equal(try_lock(leader, 9, 60000), STATUS_OK);
    waits_for_lock(leader, 1, 10);
    trial_run(&t, AWAIT_CLIENT_MS + CALM_MS);
    waits_for_lock(leader, 2, 20);
    call("del", NULL);
    assert_waits("-x-");
    trial_run(&t, AWAIT_CLAIM_MS - CALM_MS);
    assert_waits("-xw");
    trial_run(&t, AWAIT_CLAIM_MS + CALM_MS);
    assert_int_equal(kept_by(leader), 0);
    end();
}

enum { NAME = 77 };

static void waits_by_name(struct sim_node *door, unsigned i, uint64_t since)
{
    send_await(door, (struct await){.kind = AWAIT_LOCK, .id = i, .key = key,
                                    .since = since, .after = NAME}, AWAIT_MS);
    trial_run(&t, 20);
}

static void disconnects(struct sim_node *door, unsigned i)
{
    send_await(door, (struct await){.kind = AWAIT_OVER, .id = i, .key = key,
                                    .after = NAME}, AWAIT_MS);
    trial_run(&t, 20);
}

/* Would break: a waiter that returns at another node goes to the end of the
 * line, or does not learn the place that it must claim at the next leader. */
TEST(a_named_waiter_returns_to_its_place)
{
    struct sim_node *leader = begin(), *other = trial_other(&t, leader);

    assert_int_equal(try_lock(leader, 9, 60000), STATUS_OK);
    waits_by_name(leader, 0, 10);
    disconnects(leader, 0);
    trial_run(&t, AWAIT_PLACE_MS - CALM_MS);
    waits_for_lock(leader, 1, 20);
    waits_by_name(other, 2, 30);
    assert_int_equal(waits[2].version, 10);
    waits_by_name(other, 2, 10);
    call("del", NULL);
    assert_waits("x-w");
    assert_int_equal(try_lock(leader, 1, 60000), STATUS_NOT_MET);
    assert_int_equal(try_lock(other, 2, 60000), STATUS_OK);
    end();
}

/* Would break: an absent waiter blocks the lock, its place stays forever, or a
 * wait that has ended leaves one. */
TEST(a_vacant_place_holds_up_nobody)
{
    struct sim_node *leader = begin();

    waits_by_name(leader, 1, 10);
    is_over(leader, 1);
    trial_run(&t, 20);
    assert_int_equal(kept_by(leader), 0);
    waits_by_name(leader, 1, 10); /* it is woken, and never answers */
    trial_run(&t, AWAIT_CLAIM_MS + CALM_MS);
    assert_int_equal(try_lock(leader, 9, 60000), STATUS_OK);
    assert_int_equal(kept_by(leader), 1);
    trial_run(&t, AWAIT_PLACE_MS);
    assert_int_equal(kept_by(leader), 0);
    end();
}

/* Would break: a second live waiter with the same name passes others, or a
 * waiter that returns before it is missed loses its place. */
TEST(only_a_missed_waiter_passes_on_its_place)
{
    struct sim_node *leader = begin();

    assert_int_equal(try_lock(leader, 9, 60000), STATUS_OK);
    waits_by_name(leader, 0, 10);
    send_await(leader, (struct await){.kind = AWAIT_LOCK, .id = 1, .key = key,
                                      .since = 20}, AWAIT_MS);
    waits_by_name(leader, 2, 30);
    call("del", NULL);
    assert_waits("w--");
    trial_run(&t, AWAIT_CLAIM_MS);
    assert_waits("w-w");
    end();
}

static unsigned answered, step_answers_max, before_bystander;

static void count_step_answers(void *arg UNUSED, struct sim_loop *l UNUSED)
{
    step_answers_max =
        MAX_OF(step_answers_max, waits[WAITS].answers - answered);
    answered = waits[WAITS].answers;
    if (!waits[0].answers)
        before_bystander = answered;
}

/* Would break: all readers of a key are answered in one turn, which holds the
 * loop; or those beyond a turn's budget are never woken; or another key's
 * reader waits for them all. */
TEST(many_readers_are_woken_in_several_turns)
{
    enum { READERS = 5000 };
    const struct operation set = {.op = OP_SET, .key = slice_str("{jobs}2"),
                                  .value = key};
    struct sim_node *leader = begin();

    call("rpush", "a");
    assert_int_equal(ask_op(leader, "", set, NULL)->status, STATUS_OK);
    t.c.judge.stepped = count_step_answers;
    for (unsigned i = 1; i <= READERS; i++) {
        uint8_t room[AWAIT_BYTES];
        const struct await a = {.kind = AWAIT_CHANGE, .id = i, .key = key,
                                .type = LAYOUT_TYPE_LIST};
        struct request q = {.from = {.conn = WAIT_CONN, .id = WAITS},
                            .operation = await_encode(&a, room),
                            .deadline = {t.c.now + AWAIT_MS}};
        loop_request(&t.c, &leader->loops[0], &q);
    }
    send_await(leader, (struct await){.kind = AWAIT_CHANGE, .key = set.key,
                                      .type = LAYOUT_TYPE_BYTES}, AWAIT_MS);
    assert_waits("w");
    assert_in_range(before_bystander, 0, READERS / 4);
    assert_int_equal(answered, READERS);
    assert_int_equal(waits[WAITS].status, STATUS_OK);
    assert_in_range(step_answers_max, 1, READERS / 4);
    end();
}

/* Would break: all waits with one deadline end in one turn, or some never. */
TEST(many_readers_time_out_in_several_turns)
{
    enum { READERS = 5000, TIMEOUT_MS = 1000 };
    struct sim_node *leader = begin();

    answered = step_answers_max = 0;
    t.c.judge.stepped = count_step_answers;
    for (unsigned i = 1; i <= READERS; i++) {
        uint8_t room[AWAIT_BYTES];
        const struct await a = {.kind = AWAIT_CHANGE, .id = i, .key = key,
                                .type = LAYOUT_TYPE_LIST};
        struct request q = {.from = {.conn = WAIT_CONN, .id = WAITS},
                            .operation = await_encode(&a, room),
                            .deadline = {t.c.now + TIMEOUT_MS}};
        loop_request(&t.c, &leader->loops[0], &q);
    }
    trial_run(&t, TIMEOUT_MS + CALM_MS);
    assert_int_equal(answered, READERS);
    assert_int_equal(waits[WAITS].status, STATUS_TIMEOUT);
    assert_in_range(step_answers_max, 1, READERS / 4);
    end();
}
