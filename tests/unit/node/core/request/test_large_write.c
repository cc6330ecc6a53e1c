/* test_large_write.c - large writes go in parts and do not block others. */
#include "tests/unit/node/core/slot_moves.h"

#include "node/core/budget.h"
#include "node/core/request/forward/slot_hints.h"
#include "node/core/request/large_write.h"
#include "node/core/request/requests.h"
#include "proto/slot.h"

enum { PART = 200, SIZE = 9000, SMALL_PART = SIZE / 137, SYNC_MS = 40 };

static struct trial t;
static struct buf value;

static void start_with(const struct cluster_options *o)
{
    trial_start(&t, o);
    trial_run(&t, 1000);
    asking_begin(&t);
    buf_clear(&value);
    memset(buf_grow(&value, SIZE), 'v', SIZE);
}

static void start(size_t part_bytes)
{
    struct cluster_options o = trial_three();

    o.part_bytes = part_bytes;
    start_with(&o);
}

static void end(void)
{
    trial_judge(&t);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        assert_int_equal(asking_rows(&t.c.nodes[i], 1, LAYOUT_PART), 0);
    trial_release(&t);
    asking_end();
    buf_release(&value);
}

static struct operation set(const char *key)
{
    return (struct operation){.op = OP_SET, .key = slice_str(key),
                              .value = buf_slice(&value)};
}

static void is_there(struct sim_node *n, const char *key)
{
    struct operation get = {.op = OP_GET, .key = slice_str(key)};
    const struct reply *r = ask_op(n, "", get, NULL);

    assert_int_equal(r->status, STATUS_OK);
    assert_true(slice_equal(r->value, buf_slice(&value)));
}

/* The largest payload of the group's log on the leader. */
static size_t largest_entry(void)
{
    const struct group *g = trial_replica(trial_elect(&t, 1), 1)->raft;
    size_t largest = 0;

    for (uint64_t i = group_first(g); i <= group_last(g); i++) {
        const struct group_entry *e = group_entry_at(g, i);
        if (e && e->payload)
            largest = MAX_OF(largest, (size_t)e->payload->size);
    }
    return largest;
}

/* Builds in `room` a multi-part transaction that applies `op` to key k. */
static struct operation padded(enum op op, struct buf *room)
{
    const struct operation o = {.op = op, .key = slice_str("k")};

    buf_clear(room);
    transaction_begin(room, 0, 2, 0);
    operation_encode(&o, room);
    operation_encode(
        &(struct operation){.op = OP_DELETE, .key = buf_slice(&value)}, room);
    return (struct operation){.op = OP_TRANSACT, .key = o.key,
                              .value = buf_slice(room)};
}

static bool leader_has_bytes(struct trial *x, void *bytes)
{
    const struct gathered *g =
        trial_replica(trial_elect(x, 1), 1)->machine.parts.head;

    return (g ? g->have : 0) >= *(size_t *)bytes;
}

static void set_full(bool full)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        t.c.nodes[i].nearly_full = full;
    trial_run(&t, 200);
}

/* Sends a large `op`, and fills the disks once `percent` of it has arrived. */
static enum status fill_during(enum op op, unsigned percent)
{
    struct buf room = {0};
    const struct operation o = padded(op, &room);
    size_t bytes = o.value.size * percent / 100;

    asking_send(trial_other(&t, trial_elect(&t, 1)), "", &o, NULL);
    trial_wait(&t, 2000, leader_has_bytes, &bytes, "parts");
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        t.c.nodes[i].loops[0].shard->nearly_full = true;
    set_full(true);
    trial_wait(&t, 2000, asking_answered, NULL, "an answer");
    set_full(false);
    trial_run(&t, PARTS_IDLE_MS);
    buf_release(&room);
    return asking.reply.status;
}

/* Would break: a full disk refuses a delete that spans several log entries. */
TEST(a_full_disk_takes_one_that_only_removes)
{
    const struct operation get = {.op = OP_GET, .key = slice_str("k")};
    struct sim_node *n;

    start(PART);
    n = &t.c.nodes[0];
    for (unsigned percent = 0; percent <= 100; percent += 50) {
        assert_int_equal(fill_during(OP_SET, percent), STATUS_DISK_FULL);
        assert_int_equal(ask_op(n, "", set("k"), NULL)->status, STATUS_OK);
        assert_int_equal(fill_during(OP_DELETE, percent), STATUS_OK);
        assert_int_equal(ask_op(n, "", get, NULL)->status, STATUS_NOT_FOUND);
        assert_int_equal(ask_op(n, "", set("k"), NULL)->status, STATUS_OK);
    }
    end();
}

TEST(a_memory_limit_admits_one_largest_value)
{
    uint8_t bytes[PART_HEADER_BYTES + 1] = {0};
    struct operation part = {.op = OP_PART, .argument = 2,
                             .value = slice_of(bytes, sizeof bytes)};
    struct gathered first = {.id = 1, .total = VALUE_BYTES_MAX};
    struct replica r = {.machine.parts.head = &first}, *all = &r;
    struct shard s = {.replicas = &all, .n_replicas = 1};

    part_header(bytes, VALUE_BYTES_MAX, 0);
    assert_true(large_write_admits(&s, &part));
    budgets_fit(0, 1);
    assert_false(large_write_admits(&s, &part));
    part.argument = first.id;
    assert_true(large_write_admits(&s, &part));
    part.argument = 2;
    s.timekeeper.wall_ms = PARTS_IDLE_MS; /* the first was abandoned */
    assert_true(large_write_admits(&s, &part));
    budgets_fit(UINT64_MAX, 1);
}

/* Sends a four-part write through `n`, with a one-minute deadline. */
static void send_patiently(struct sim_node *n)
{
    struct request q = {.from = {.conn = ASKING_CONN, .id = ++asking.id},
                        .operation = set("k"), .deadline = {t.c.now + 60000}};

    q.operation.value.size = value.size = (size_t)4 * PART;
    asking.answered = false;
    loop_request(&t.c, &n->loops[0], &q);
}

/* Would break: on a slow link, each part of a large write times out. */
TEST(a_large_write_survives_a_slow_link)
{
    struct sim_node *leader, *n;

    start(PART);
    leader = trial_elect(&t, 1);
    n = trial_other(&t, leader);
    network_lag(&t.c, n->place, leader->place, 4500);
    send_patiently(n);
    trial_wait(&t, 30000, asking_answered, NULL, "an answer");
    assert_int_equal(asking.reply.status, STATUS_OK);
    network_lag(&t.c, n->place, leader->place, 0);
    is_there(leader, "k");
    end();
}

/* Would break: a long backoff keeps the sender waiting for a silent leader
 * after a new one was elected. */
TEST(backoff_resets_with_a_new_leader)
{
    struct sim_node *leader, *n;

    start(PART);
    leader = trial_elect(&t, 1);
    n = trial_other(&t, leader);
    network_lag(&t.c, n->place, leader->place, 20000);
    send_patiently(n);
    trial_run(&t, 6500); /* the part timeout is now 8 s */
    assert_false(asking.answered);
    leader->paused_until = t.c.now + 7000; /* connections stay open */
    trial_wait(&t, 5000, asking_answered, NULL, "an answer");
    assert_int_equal(asking.reply.status, STATUS_OK);
    network_lag(&t.c, n->place, leader->place, 0);
    network_hurry(&t.c);
    trial_run(&t, PARTS_IDLE_MS + 10000);
    is_there(n, "k");
    trial_release(&t);
    asking_end();
    buf_release(&value);
}

TEST(any_node_splits_a_large_write)
{
    start(PART);
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        value.data[0] = (uint8_t)('a' + i);
        assert_int_equal(ask_op(&t.c.nodes[i], "", set("k"), NULL)->status,
                         STATUS_OK);
        is_there(&t.c.nodes[(i + 1) % t.c.o.nodes], "k");
    }
    assert_true(largest_entry() < SIZE / 4);
    end();
}

/* Would break: large values fill the space reserved for deletes and elections,
 * or are refused only at their deadline. */
TEST(a_full_disk_refuses_it_at_once)
{
    struct operation o;

    start(PART);
    set_full(true);
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        o = set("k");
        asking_send(&t.c.nodes[i], "", &o, NULL);
        trial_wait(&t, 500, asking_answered, NULL, "a refusal");
        assert_int_equal(asking.reply.status, STATUS_DISK_FULL);
    }
    set_full(false);
    assert_int_equal(ask_op(&t.c.nodes[0], "", set("k"), NULL)->status,
                     STATUS_OK);
    end();
}

struct small {
    uint64_t conn;
    bool answered;
};
static struct small other;

static void replied(void *arg, struct sim_node *n, const struct effect *e)
{
    if (e->reply.to.conn == other.conn) {
        assert_int_equal(e->reply.reply.status, STATUS_OK);
        other.answered = true;
        return;
    }
    asking_replied(arg, n, e);
}

static bool small_answered(struct trial *of UNUSED, void *arg UNUSED)
{
    return other.answered;
}

static void send_small(struct sim_node *n, uint64_t conn)
{
    struct request q = {.from = {.conn = conn, .id = 1},
                        .operation = {.op = OP_SET, .key = slice_str("k"),
                                      .value = slice_str("small")},
                        .deadline = {t.c.now + 2000}};

    other = (struct small){.conn = conn};
    t.c.judge.replied = replied;
    loop_request(&t.c, &n->loops[0], &q);
}

/* Would break: small writes wait for the whole large write. */
TEST(others_go_between_the_parts)
{
    struct operation o;
    struct sim_node *n;

    start(PART);
    n = trial_elect(&t, 1);
    o = set("k");
    asking_send(n, "", &o, NULL);
    send_small(n, UINT64_C(1) << 32 | 62);
    trial_wait(&t, 1000, small_answered, NULL, "a small write");
    assert_false(asking.answered);
    assert_int_equal(asking_wait()->status, STATUS_OK);
    is_there(n, "k"); /* the large write was applied last */
    end();
}

/* Returns the duration of a large write, with or without other writers. */
static uint64_t time_taken(struct sim_node *n, bool others)
{
    struct operation o = set("k");
    uint64_t begin;

    trial_run(&t, 200);
    begin = t.c.now;
    other = (struct small){.answered = true};
    asking_send(n, "", &o, NULL);
    while (!asking.answered) {
        if (others && other.answered)
            send_small(n, UINT64_C(1) << 32 | 62);
        trial_run(&t, 1);
    }
    assert_int_equal(asking.reply.status, STATUS_OK);
    return t.c.now - begin;
}

/* Would break: parts monopolize the log and delay every small write; or a large
 * write is paced although there are no other writers. */
TEST(parts_leave_half_the_time_to_others)
{
    struct sim_node *n;
    uint64_t alone, beside;

    start(PART);
    n = trial_elect(&t, 1);
    alone = time_taken(n, false);
    beside = time_taken(n, true);
    assert_in_range(beside, alone * 3 / 2, alone * 5);
    assert_true(time_taken(n, false) < alone * 5 / 4);
    end();
}

static void run_with_syncs(unsigned sync_ms, unsigned ms)
{
    t.c.disk_max = t.c.delay_max = t.c.store_max = t.c.mail_max = 0;
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        t.c.nodes[i].disk.lag_ms = sync_ms;
    trial_run(&t, ms);
}

/* On slow disks, many parts of a large write share a commit (1 or 2 syncs): the
 * 9 parts of 1 MiB take 2 commits, and the 137 of 16 MiB take 15. */
TEST(slow_syncs_are_shared_by_many_parts)
{
    start(SMALL_PART);
    run_with_syncs(SYNC_MS, 1000);
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        struct sim_node *n = &t.c.nodes[i];
        value.size = (size_t)9 * SMALL_PART;
        assert_in_range(time_taken(n, false) / SYNC_MS, 2, 4);
        assert_in_range(time_taken(n, true) / SYNC_MS, 2, 4);
        value.size = (size_t)137 * SMALL_PART;
        assert_in_range(time_taken(n, false) / SYNC_MS, 15, 30);
        is_there(n, "k");
    }
    end();
}

/* Runs for `ms` with syncs of `sync_ms`, then sends a large write through a
 * follower. Returns the most parts of it that were in flight together. */
static unsigned window_after(unsigned sync_ms, unsigned ms, bool lose_first)
{
    struct sim_node *leader = trial_elect(&t, 1), *n = trial_other(&t, leader);
    struct operation o = set("k");
    unsigned widest = 0;

    run_with_syncs(sync_ms, ms);
    asking_send(n, "", &o, NULL);
    if (lose_first) {
        trial_run(&t, 1);
        network_break(&t.c, n->place, leader->place, CHANNEL_BULK);
        trial_run(&t, 31); /* a node notices within 30 ms */
    }
    for (; !asking.answered; trial_run(&t, 1))
        widest = MAX_OF(widest, n->loops[0].shard->forwards.count);
    return widest;
}

/* Would break: on a fast disk, small writes queue behind 1 MiB of a large
 * one. */
TEST(only_lasting_slow_syncs_widen_the_window)
{
    start(PART);
    assert_int_equal(window_after(0, 200, false), 2);
    assert_int_equal(window_after(2, 200, false), 2);
    assert_int_equal(window_after(2, 1000, false), 10);
    assert_int_equal(window_after(20, 1000, false), 10);
    assert_int_equal(window_after(20, 0, true), 2);
    end();
}

/* Requests that a client sends after a large write execute after it. */
TEST(the_same_connection_keeps_its_order)
{
    struct operation get = {.op = OP_GET, .key = slice_str("k")};
    struct operation o;

    start(PART);
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        struct sim_node *n = &t.c.nodes[i];
        o = set("k");
        asking_send(n, "", &o, NULL);
        o.value = slice_str("later");
        asking_send(n, "", &o, NULL);
        asking_send(n, "", &get, NULL);
        assert_int_equal(asking_wait()->status, STATUS_OK);
        assert_slice(asking.reply.value, "later");
    }
    end();
}

/* Would break: large writes to a leaderless group use up the memory for those
 * to other groups. */
TEST(a_leaderless_group_fails_fast)
{
    struct operation o;
    struct sim_node *n;

    start(PART);
    n = trial_other(&t, trial_elect(&t, 1));
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (&t.c.nodes[i] != n)
            start_crash(&t.c, &t.c.nodes[i]);
    trial_run(&t, 100);
    o = set("k");
    asking_send(n, "", &o, NULL);
    trial_run(&t, 20);
    assert_true(asking.answered);
    assert_int_equal(asking.reply.status, STATUS_UNAVAILABLE);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (&t.c.nodes[i] != n)
            start_node(&t.c, &t.c.nodes[i]);
    assert_int_equal(ask_op(n, "", o, NULL)->status, STATUS_OK);
    end();
}

/* A large write survives a leader crash, since its parts are idempotent. */
TEST(another_leader_goes_on)
{
    struct sim_node *leader, *n;
    struct operation o;

    start(PART);
    leader = trial_elect(&t, 1);
    n = trial_other(&t, leader);
    o = set("k");
    asking_send(n, "", &o, NULL);
    while (!trial_replica(leader, 1)->machine.parts.n)
        trial_run(&t, 1);
    assert_false(asking.answered);
    start_crash(&t.c, leader);
    trial_wait(&t, 5000, asking_answered, NULL, "an answer");
    assert_int_equal(asking.reply.status, STATUS_OK);
    start_node(&t.c, leader);
    is_there(leader, "k");
    end();
}

/* Without a leader the write cannot have executed, so a retry is safe. */
TEST(without_a_leader_it_is_refused_at_its_deadline)
{
    struct sim_node *n;
    struct operation o;

    start(PART);
    n = trial_elect(&t, 1);
    trial_isolate(&t, n, true);
    o = set("k");
    asking_send(n, "", &o, NULL);
    trial_run(&t, 2200);
    assert_true(asking.answered);
    assert_int_equal(status_retry(asking.reply.status), RETRY_SAFE);
    trial_isolate(&t, n, false);
    /* The group drops the orphaned parts once its clock advances. */
    trial_run(&t, PARTS_IDLE_MS + 3000);
    o.value = slice_str("v");
    assert_int_equal(ask_op(n, "", o, NULL)->status, STATUS_OK);
    end();
}

/* Would break: only the first of consecutive large writes is split. */
TEST(consecutive_large_writes_are_split)
{
    struct operation o, get = {.op = OP_GET, .key = slice_str("k")};

    start(PART);
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        for (int c = 'a'; c < 'c'; c++) {
            value.data[0] = (uint8_t)c;
            o = set("k");
            asking_send(&t.c.nodes[i], "", &o, NULL);
        }
        asking_send(&t.c.nodes[i], "", &get, NULL);
        assert_int_equal(asking_wait()->status, STATUS_OK);
        assert_true(slice_equal(asking.reply.value, buf_slice(&value)));
    }
    assert_true(largest_entry() < SIZE / 4);
    end();
}

/* Would break: a queued write's slot moves to another group, and the
 * connection's next write to that key overtakes it, immediately or when a large
 * write to that group ends. */
TEST(a_queued_write_is_not_overtaken_when_its_slot_moves)
{
    static const struct session none;
    const struct operation small = {.op = OP_SET, .key = slice_str("k"),
                                    .value = slice_str("v")};
    struct cluster_options o = trial_three();
    struct routed q = {.from = {.conn = ASKING_CONN}, .session = &none};
    struct routed ending;
    struct operation large;
    struct effects *fx;
    struct shard *s;
    unsigned replies = 0;

    o.part_bytes = PART;
    o.groups = 2;
    trial_start(&t, &o);
    trial_elect(&t, 1);
    trial_run(&t, 1000);
    buf_clear(&value);
    memset(buf_grow(&value, SIZE), 'v', SIZE);
    large = set("k");
    s = t.c.nodes[0].loops[0].shard;
    fx = &t.c.nodes[0].loops[0].fx;
    q.deadline = (instant){t.c.now + 5000};
    q.group = 1;
    while (s->map->owner[q.slot] != 1)
        q.slot++;
    q.operation = &large;
    assert_true(large_write_intercept(s, &q, fx));
    do
        q.slot++;
    while (s->map->owner[q.slot] != 1);
    q.operation = &small;
    assert_true(large_write_intercept(s, &q, fx));
    slot_hints_set_owner(s, q.slot, 2);
    q.group = 2;
    assert_true(large_write_intercept(s, &q, fx));
    do
        q.slot++;
    while (s->map->owner[q.slot] != 2);
    assert_false(large_write_intercept(s, &q, fx));

    q.from.conn++;
    ending = q;
    ending.operation = &large;
    ending.deadline = s->now;
    assert_true(large_write_intercept(s, &ending, fx));
    while (slot_hints_group(s, q.slot) != 1)
        q.slot++;
    q.group = 1;
    q.operation = &large;
    assert_true(large_write_intercept(s, &q, fx));
    do
        q.slot++;
    while (slot_hints_group(s, q.slot) != 1);
    q.operation = &small;
    assert_true(large_write_intercept(s, &q, fx));
    slot_hints_set_owner(s, q.slot, 2);
    q.group = 2;
    assert_true(large_write_intercept(s, &q, fx));
    large_write_turn(s, fx);
    for (unsigned i = 0; i < fx->n; i++)
        replies += fx->v[i].type == EFFECT_REPLY;
    assert_int_equal(replies, 1); /* only `ending` is answered */
    trial_release(&t);
    buf_release(&value);
}

static enum status large_status;

static void large_replied(void *arg, struct sim_node *n, const struct effect *e)
{
    if (e->reply.to.conn != other.conn) {
        asking_replied(arg, n, e);
        return;
    }
    large_status = e->reply.reply.status;
    other.answered = true;
}

/* Would break: parts go to the slot's former group until the deadline. */
TEST(a_large_write_follows_its_slot)
{
    struct cluster_options o = trial_three();
    uint16_t slot = slot_of(slice_str("k"));
    struct request q = {.from = {.conn = UINT64_C(1) << 32 | 62, .id = 1}};
    struct sim_node *n;
    uint32_t from;
    uint64_t move;

    o.part_bytes = PART;
    o.groups = 2;
    start_with(&o);
    from = moves_map()->owner[slot];
    move = moves_map()->next_move;
    n = trial_other(&t, trial_elect(&t, from));
    q.operation = set("k");
    q.deadline = (instant){t.c.now + 60000};
    other = (struct small){.conn = q.from.conn};
    t.c.judge.replied = large_replied;
    loop_request(&t.c, &n->loops[0], &q);
    trial_isolate(&t, n, true); /* no part arrives during the handover */
    trial_run(&t, 3000);
    moves_one(slot, 3 - from);
    moves_wait(move);
    trial_isolate(&t, n, false);
    trial_wait(&t, 5000, small_answered, NULL, "an answer");
    assert_int_equal(large_status, STATUS_OK);
    is_there(n, "k");
    /* Let any parts of the value that reached the former group expire. */
    trial_run(&t, PARTS_IDLE_MS);
    for (char key[] = "a"; key[0] < 'k'; key[0]++) {
        struct operation small = {.op = OP_SET, .key = slice_str(key)};
        assert_int_equal(ask_op(n, "", small, NULL)->status, STATUS_OK);
    }
    end();
}

/* Would break: a few abandoned large writes block new ones for 10 s. */
TEST(abandoned_large_writes_make_room)
{
    const struct parts *parts;
    struct sim_node *n;

    start(PART);
    n = trial_elect(&t, 1);
    parts = &trial_replica(n, 1)->machine.parts;
    other = (struct small){.conn = UINT64_C(1) << 32 | 62};
    t.c.judge.replied = large_replied;
    for (unsigned i = 1; i <= PARTS_VALUES_MAX; i++) {
        struct request q = {.from = {.conn = other.conn, .id = i},
                            .operation = set("k"),
                            .deadline = {t.c.now + 3}};
        loop_request(&t.c, &n->loops[0], &q);
        trial_run(&t, 50);
        assert_int_equal(parts->n, i);
    }
    trial_run(&t, 2500);
    assert_int_equal(parts->n, PARTS_VALUES_MAX);
    assert_int_equal(ask_op(n, "", set("k"), NULL)->status, STATUS_OK);
    is_there(n, "k");
    end();
}

static enum status set_limit(uint64_t mib)
{
    const enum status st = moves_change(
        &(struct map_change){.kind = MAP_VALUE_LIMIT, .value = mib << 20});

    trial_run(&t, 1000);
    return st;
}

static bool has_page_parts(struct trial *x, void *group)
{
    const uint32_t id = *(uint32_t *)group;

    return trial_replica(trial_elect(x, id), id)->machine.parts.n;
}

/* Would break: a value of a raised limit cannot move once the limit is lowered,
 * or its page is lost with the target's leader. */
TEST(a_value_above_the_default_limit_moves_in_parts)
{
    const uint16_t slot = slot_of(slice_str("k"));
    struct cluster_options o = trial_three();
    struct request q = {.from = {.conn = ASKING_CONN, .id = 1 << 20}};
    struct sim_node *leader;
    uint64_t move;
    uint32_t to;

    o.groups = 2;
    o.level = FEATURE_LEVEL;
    o.segment_bytes = 64 << 20;
    start_with(&o);
    memset(buf_grow(&value, 17 << 20), 'w', 17 << 20);
    assert_int_equal(ask_op(&t.c.nodes[0], "", set("k"), NULL)->status,
                     STATUS_VALUE_TOO_LARGE);
    assert_int_equal(set_limit(20), STATUS_INVALID);
    assert_int_equal(set_limit(48), STATUS_DENIED); /* for lack of memory */
    assert_int_equal(set_limit(32), STATUS_OK);
    q.operation = set("k");
    q.deadline = (instant){t.c.now + 60000};
    asking.id = q.from.id;
    asking.answered = false;
    loop_request(&t.c, &t.c.nodes[0].loops[0], &q);
    assert_int_equal(asking_wait()->status, STATUS_OK);
    assert_int_equal(set_limit(16), STATUS_OK);
    assert_int_equal(ask_op(&t.c.nodes[0], "", set("k"), NULL)->status,
                     STATUS_VALUE_TOO_LARGE);

    to = 3 - moves_map()->owner[slot];
    move = moves_map()->next_move;
    moves_one(slot, to);
    trial_wait(&t, 10000, has_page_parts, &to, "parts of the page");
    leader = trial_elect(&t, to);
    trial_isolate(&t, leader, true);
    trial_run(&t, 2000);
    trial_isolate(&t, leader, false);
    moves_wait(move);
    assert_int_equal(moves_map()->owner[slot], to);
    is_there(trial_elect(&t, to), "k");
    trial_release(&t);
    asking_end();
    buf_release(&value);
}
