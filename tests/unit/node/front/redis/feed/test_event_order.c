/* test_event_order.c - the key events of transactions across groups. */
#include "node/front/redis/feed/event_order.h"

#include "proto/base/rng.h"
#include "proto/op/round.h"
#include "proto/op/watch.h"
#include "tests/unit/test.h"

static struct event_order order;
static struct buf rows;
static uint64_t round_number = 1;
static struct cluster_map map; /* without groups and keyspaces */

static void event(uint32_t keyspace, const char *key)
{
    key_events_append(&rows, &(struct key_event_row){keyspace, KEY_EVENT_SET,
                                                     slice_str(key)});
}

static void step(uint32_t keyspace, uint64_t number, uint64_t version)
{
    struct buf value = {0};

    buf_u64(&value, round_number);
    buf_u64(&value, number);
    for (uint32_t group = 1; number != WATCH_STEP_END && group <= 2; group++)
        buf_u32(&value, group);
    key_events_append(&rows, &(struct key_event_row){keyspace, KEY_EVENTS_STEP,
                                                     buf_slice(&value),
                                                     version});
    buf_release(&value);
}

/* Begins a chunk of `round` without a step, or ends a chunk if that is 0. */
static void chunk(uint64_t round)
{
    uint8_t value[8];

    put_u64(value, round);
    key_events_append(&rows, &(struct key_event_row){0, KEY_EVENTS_STEP,
                                                     slice_of(value, 8), 80});
}

static void lock(uint64_t round)
{
    uint8_t value[12] = {0};

    put_u64(value, round);
    key_events_append(&rows, &(struct key_event_row){0, KEY_EVENTS_STEP,
                                                     slice_of(value, 12), 30});
}

static void part(uint32_t keyspace, uint64_t number, const char *key)
{
    step(keyspace, number, 50);
    event(keyspace, key);
    step(keyspace, WATCH_STEP_END, 50);
}

/* Adds the rows as a reply of `group`, or prunes if that is 0. Returns the
 * first letters of the keys that come out. */
static const char *released(uint32_t group)
{
    static char keys[16];
    struct key_event_row row;
    struct key_events all;
    struct buf out = {0};
    unsigned n = 0;

    if (group)
        event_order_add(&order, group, buf_slice(&rows), &out);
    else
        event_order_prune(&order, &map, &out);
    all.rows = reader_of(buf_slice(&out));
    while (key_events_next(&all, &row) && n + 1 < sizeof keys)
        keys[n++] = (char)row.key.data[0];
    keys[n] = 0;
    buf_release(&out);
    buf_release(&rows);
    return keys;
}

/* Breaks if two databases whose transactions cross wait for each other, or if a
 * later event of a group passes its transaction. */
TEST(each_keyspace_keeps_its_transactions_in_order)
{
    event(0, "a");
    part(0, 2, "c");
    event(0, "d");
    part(5, 1, "x");
    event(9, "b");
    assert_string_equal(released(1), "ab");
    part(5, 2, "y");
    part(0, 1, "B");
    assert_string_equal(released(2), "xyBcd");
    assert_int_equal(order.bytes, 0);
    event_order_release(&order);
}

/* Breaks if a part stops waiting, or holds up a group that has none. */
TEST(events_wait_for_a_silent_group)
{
    part(0, 2, "b");
    assert_string_equal(released(1), "");
    for (unsigned i = 0; i < 100; i++)
        assert_string_equal(released(0), "");
    event(0, "x");
    assert_string_equal(released(3), "x");
    part(0, 1, "a");
    assert_string_equal(released(2), "ab");
    event_order_release(&order);
}

/* Breaks if a feed that began between two parts waits for the first. */
TEST(a_finished_round_is_not_awaited)
{
    step(0, WATCH_STEP_END, 0);
    assert_string_equal(released(2), "");
    part(0, 2, "b");
    assert_string_equal(released(1), "b");
    event_order_release(&order);
}

/* Breaks if a removed group is awaited, or a dropped keyspace stays. */
TEST(what_has_left_the_map_is_forgotten)
{
    part(5, 2, "b");
    assert_string_equal(released(1), "");
    map.next_group = 3;
    map.next_keyspace = 6;
    assert_string_equal(released(0), "b");
    assert_int_equal(order.n, 0);
    map.next_group = map.next_keyspace = 0;
    event_order_release(&order);
}

/* Group 1 applies its part, and gives the key "k" to group 2. */
static void move_between_parts(void)
{
    part(0, 2, "k");
    assert_string_equal(released(1), "");
    event_order_mark(&order, 2, 70, 1, 60);
    event(0, "K"); /* stands for a later change to "k" */
    assert_string_equal(released(2), "");
}

/* Breaks if a slot move between two parts reverses or blocks them, or reverses
 * the changes to a key. */
TEST(a_part_passes_the_mark_of_a_slot_move)
{
    move_between_parts();
    chunk(1);
    event(0, "Y"); /* an earlier transaction of the round */
    event(0, "Z");
    part(0, 1, "a");
    assert_string_equal(released(2), "YZakK");
    assert_int_equal(order.bytes, 0);
    event_order_release(&order);
}

/* Breaks if a round that began after the move, and may have its keys, passes
 * the mark too. */
TEST(a_later_round_waits_at_the_mark)
{
    part(0, 2, "k");
    assert_string_equal(released(1), "");
    event_order_mark(&order, 3, 70, 1, 60);
    lock(round_number = 2);
    part(0, 1, "K");
    assert_string_equal(released(3), "");
    round_number = 1;
    part(0, 1, "a");
    assert_string_equal(released(2), "ak");
    event_order_release(&order);
}

/* Breaks if a part in several log entries cannot pass a mark. */
TEST(a_large_part_passes_the_mark_too)
{
    move_between_parts();
    step(0, 1, 80);
    event(0, "a");
    chunk(0);
    event(0, "x");
    assert_string_equal(released(2), "a");
    chunk(1);
    event(0, "b");
    step(0, WATCH_STEP_END, 80 + WATCH_ENTRY_MASK);
    assert_string_equal(released(2), "bkKx");
    event_order_release(&order);
}

static void part_of(uint64_t round, uint64_t number, const char *key)
{
    round_number = round;
    part(0, number, key);
    round_number = 1;
}

enum : uint64_t { QUICK = 1, SLOW = ROUND_SLOW_LANE | 1 };

/* Breaks if what comes between two chunks splits their transaction. */
TEST(a_quick_round_between_chunks_follows_them)
{
    round_number = SLOW;
    step(0, 1, 40);
    event(0, "a");
    chunk(0);
    lock(QUICK);
    part_of(QUICK, 2, "y");
    event(0, "z");
    chunk(round_number = SLOW);
    event(0, "b");
    step(0, WATCH_STEP_END, 80);
    assert_string_equal(released(1), "");
    part_of(QUICK, 1, "x");
    part_of(SLOW, 2, "c");
    assert_string_equal(released(2), "abcxyz");
    assert_int_equal(order.bytes, 0);
    event_order_release(&order);
}

/* Breaks if crossing lanes mix, or reverse the changes to a slot. */
TEST(crossing_lanes_keep_the_order_of_each_key)
{
    part_of(SLOW, 2, "d");
    part_of(QUICK, 1, "a");
    assert_string_equal(released(1), "");
    part_of(QUICK, 2, "b");
    event(0, "C"); /* stands for an earlier change to "c" */
    lock(SLOW);
    part_of(SLOW, 1, "c");
    assert_string_equal(released(2), "abCcd");
    event_order_release(&order);
}

/* Breaks if a transaction passes events that preceded its locks. */
TEST(a_quick_round_waits_behind_a_slow_one)
{
    part_of(SLOW, 2, "b");
    event(0, "c");
    lock(QUICK);
    part_of(QUICK, 1, "d");
    assert_string_equal(released(1), "");
    part_of(QUICK, 2, "e");
    assert_string_equal(released(2), "");
    part_of(SLOW, 1, "a");
    assert_string_equal(released(2), "abcde");
    event_order_release(&order);
}

/* Breaks if a flush, which may have any size, is collected before it is sent,
 * or if what waits for it is not counted. */
TEST(an_open_transaction_is_sent_as_it_arrives)
{
    size_t bytes;

    chunk(SLOW);
    event(0, "a");
    assert_string_equal(released(1), "a");
    bytes = order.bytes;
    event(0, "b");
    assert_string_equal(released(1), "b");
    assert_int_equal(order.bytes, bytes);
    event(0, "x");
    assert_string_equal(released(2), "");
    assert_true(order.bytes > bytes);
    event_order_release(&order);
}

/* ---- random histories ---- */

enum { GROUPS = 3, KEYS = 6, WRITES = 3, ACTIONS = 250 };

/* The key of an event. `write` counts from 1 in a transaction, else is 0. */
struct change {
    uint8_t key, serial, write, txn;
};

static struct world {
    struct log {
        struct entry {
            struct buf rows;
            uint32_t former, until;
        } v[ACTIONS + 1]; /* by version */
        unsigned n, read;
    } logs[GROUPS + 1];
    struct {
        uint32_t owner;
        bool is_locked;
        uint8_t written, heard;
    } keys[KEYS];
    struct lane {
        uint8_t txn, keys[WRITES], locked, done; /* `done` has a bit for each */
        uint32_t groups[WRITES];
    } lanes[TXN_LANES];
    struct change last;
} world;

static void add_row(uint32_t group, enum key_event kind, const void *key,
                    size_t size)
{
    struct log *log = &world.logs[group];

    key_events_append(&log->v[log->n].rows, &(struct key_event_row){
                                                0, kind, slice_of(key, size),
                                                log->n});
}

static void add_change(uint8_t key, uint8_t write, uint8_t txn)
{
    const struct change c = {key, ++world.keys[key].written, write, txn};

    add_row(world.keys[key].owner, KEY_EVENT_SET, &c, sizeof c);
}

/* Applies the next write in the group of write `i` as a chunk of its own. */
static void commit_chunk(struct lane *l, uint64_t round, unsigned i)
{
    const uint32_t group = l->groups[i];
    uint8_t step[WATCH_STEP_BYTES + sizeof l->groups];
    unsigned mine = 0;
    size_t size;

    for (unsigned k = 0; k < WRITES; k++) {
        mine |= (unsigned)(l->groups[k] == group) << k;
        put_u32(step + WATCH_STEP_BYTES + sizeof group * k, l->groups[k]);
    }
    if (!(mine & ~l->done))
        return;
    i = (unsigned)__builtin_ctz(mine & ~l->done);
    size = i && l->groups[i - 1] == group ? 8 : WATCH_STEP_BYTES;
    put_u64(step, round);
    put_u64(step + 8, i + 1);
    world.logs[group].n++;
    add_row(group, KEY_EVENTS_STEP, step, mine & l->done ? size : sizeof step);
    add_change(l->keys[i], (uint8_t)(i + 1),
               (uint8_t)(2 * round + (round >> 63)));
    l->done |= 1 << i;
    put_u64(step, mine & ~l->done ? 0 : round);
    put_u64(step + 8, WATCH_STEP_END);
    add_row(group, KEY_EVENTS_STEP, step, get_u64(step) ? WATCH_STEP_BYTES : 8);
    for (unsigned k = 0; k < WRITES && !(mine & ~l->done); k++)
        world.keys[l->keys[k]].is_locked &= !(mine >> k & 1);
    if (l->done == (1 << WRITES) - 1)
        *l = (struct lane){.txn = l->txn + 1};
}

/* Locks, commits, writes or moves. If `ends`, it only finishes commits. */
static void act(struct rng *rng, bool ends)
{
    const uint8_t key = (uint8_t)rng_below(rng, KEYS);
    const uint32_t owner = world.keys[key].owner, to = owner % GROUPS + 1;
    const unsigned action = (unsigned)rng_below(rng, 7);
    struct lane *l = &world.lanes[action % 2];
    const uint64_t round = (action % 2 ? SLOW : QUICK) + l->txn;
    uint8_t bound[12] = {0};

    if (action < 4 && l->locked == WRITES) {
        commit_chunk(l, round, (unsigned)rng_below(rng, WRITES));
        return;
    }
    if (ends || world.keys[key].is_locked)
        return;
    world.logs[owner].n++;
    if (action < 4) {
        put_u64(bound, round);
        add_row(owner, KEY_EVENTS_STEP, bound, sizeof bound);
        world.keys[key].is_locked = true;
        l->groups[l->locked] = owner;
        l->keys[l->locked++] = key;
    } else if (action < 6) {
        add_change(key, 0, 0);
    } else {
        world.logs[to].v[++world.logs[to].n] =
            (struct entry){.former = owner, .until = world.logs[owner].n};
        world.keys[key].owner = to;
    }
}

static void check_changes(struct buf *out)
{
    struct key_events all = {.rows = reader_of(buf_slice(out))};
    struct key_event_row row;
    struct change c;

    for (; key_events_next(&all, &row); world.last = c) {
        memcpy(&c, row.key.data, sizeof c);
        assert_int_equal(c.serial, ++world.keys[c.key].heard);
        assert_int_equal(c.write ? c.write - 1 : 0, world.last.write % WRITES);
        assert_true(c.write < 2 || c.txn == world.last.txn);
    }
    buf_release(out);
}

/* Reads a group's next entry, as the feed would. */
static void read_entry(uint32_t group)
{
    struct log *log = &world.logs[group];
    struct entry *e;
    struct buf out = {0};

    if (log->read == log->n)
        return;
    e = &log->v[log->read + 1];
    if (world.logs[e->former].read < e->until)
        return;
    log->read++;
    if (e->former)
        event_order_mark(&order, group, log->read, e->former, e->until);
    event_order_add(&order, group, buf_slice(&e->rows), &out);
    buf_release(&e->rows);
    check_changes(&out);
}

/* Breaks if lanes, chunks and slot moves, in any overlap, split a transaction,
 * reorder it or a key's changes, or leave events waiting. */
TEST(random_histories_come_whole_and_in_order)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct buf out = {0};
        struct rng rng;

        rng_init(&rng, seed);
        world = (struct world){0};
        for (unsigned key = 0; key < KEYS; key++)
            world.keys[key].owner = key % GROUPS + 1;
        for (unsigned i = 0; i < ACTIONS - 2 * WRITES; i++)
            act(&rng, false);
        while (world.lanes[0].done || world.lanes[1].done)
            act(&rng, true);
        for (unsigned left = 1; left;) {
            const uint32_t group = 1 + (uint32_t)rng_below(&rng, GROUPS);

            for (uint64_t n = rng_below(&rng, 20); n; n--)
                read_entry(group);
            left = 0;
            for (uint32_t g = 1; g <= GROUPS; g++)
                left += world.logs[g].n - world.logs[g].read;
        }
        event_order_prune(&order, &map, &out);
        check_changes(&out);
        for (unsigned key = 0; key < KEYS; key++)
            assert_int_equal(world.keys[key].heard, world.keys[key].written);
        assert_int_equal(order.bytes, 0);
        event_order_release(&order);
    }
}
