/* test_passing_reads.c - reads that pass the locks of a round. The test is the
 * coordinator, and key() names keys in the slot of Y. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/request/read/read_queue.h"
#include "node/core/request/read/readpath.h"
#include "node/core/txn/lane_locks.h"
#include "node/core/txn/participant.h"
#include "node/machine/calls/read_call.h"
#include "proto/op/absence.h"

#define ROUND (ROUND_SLOW_LANE | 5)
#define QUICK 5

enum { SOON_MS = 30 }; /* a test ends before its locks are resolved */

static const char *key(char letter)
{
    static char keys[26][8];

    snprintf(keys[letter - 'a'], sizeof keys[0], "{%s}%c", Y, letter);
    return keys[letter - 'a'];
}

/* Returns a key in the group of Y, but in another slot. */
static const char *neighbor(void)
{
    static char name[2];

    for (name[0] = 'a'; group_of(name) != group_of(Y);)
        name[0]++;
    return name;
}

static struct told *lock_name(uint64_t round, struct buf *name)
{
    struct buf value = {0};

    lock_request_begin((struct round_id){round, 1}, LOCK_NAMED, &value);
    lock_item_encode(&(struct lock_item){0, buf_slice(name)}, &value);
    buf_release(name);
    return tell_group(Y, OP_LOCK, &value);
}

static void lock_key(uint64_t round, char letter)
{
    assert_int_not_equal(lock(round, key(letter))[0], '!');
}

static struct told *get(unsigned conn, char letter)
{
    return ask(leader_of(Y), conn, on_key(OP_GET, key(letter)), 0);
}

static PRINTF(2, 3) struct told *call(unsigned conn, const char *format, ...)
{
    char line[64];
    va_list list;

    va_start(list, format);
    vsnprintf(line, sizeof line, format, list);
    va_end(list);
    return ask(leader_of(Y), conn, typed_call(line, &room), 0);
}

static const char *soon(struct told *x)
{
    trial_run(&sim, SOON_MS);
    return x->answered ? x->text : "waits";
}

static void finish(uint32_t chunk, char letter)
{
    text_of(commit(ROUND, Y, chunk, chunk + 1, multi("incr %s", key(letter))));
}

/* Sets a, b and c to 1, and locks their slot in the name of a. */
static void begin(void)
{
    text_of(call(0, "mset %s 1 %s 1 %s 1", key('a'), key('b'), key('c')));
    lock_key(ROUND, 'a');
}

CROSSING_TEST(only_reads_of_named_keys_wait)
{
    struct told *a, *b, *both, *write;

    begin();
    assert_string_equal(soon(get(1, 'b')), "1");
    lock_key(ROUND, 'b');
    text_of(commit(ROUND, Y, 0, 2, multi("incr %s", key('a'))));
    a = get(1, 'a');
    b = get(2, 'b');
    both = call(3, "mget %s %s", key('c'), key('b'));
    write = call(4, "incr %s", key('e'));
    assert_string_equal(soon(get(5, 'c')), "1");
    assert_string_equal(soon(call(5, "exists %s %s", key('c'), key('d'))), "1");
    assert_false(a->answered || b->answered || both->answered ||
                 write->answered);
    finish(1, 'b');
    assert_string_equal(text_of(a), "2");
    assert_string_equal(text_of(b), "2");
    assert_string_equal(text_of(both), "['1' '2']");
}

CROSSING_TEST(a_read_stays_behind_its_connection)
{
    struct told *after_read, *after_write;

    begin();
    get(1, 'a');
    after_read = get(1, 'b');
    call(2, "incr %s", key('c'));
    after_write = get(2, 'c');
    assert_string_equal(soon(get(3, 'b')), "1");
    assert_false(after_read->answered || after_write->answered);
    finish(0, 'a');
    assert_string_equal(text_of(after_read), "1");
    assert_string_equal(text_of(after_write), "2");
}

/* Would break: the second GET passes the first, which waits only because of the
 * MGET, once that has timed out. */
CROSSING_TEST(a_read_stays_behind_one_that_only_follows_another)
{
    struct told *both, *first, *second;

    lock_key(QUICK, 'a');
    both = call(1, "mget %s %s", key('a'), neighbor());
    first = ask(leader_of(Y), 1, on_key(OP_GET, neighbor()), 0);
    assert_string_equal(soon(first), "waits");
    replica_of(Y)->reads.locked.head->deadline = (instant){1};
    leader_of(Y)->loops[0].shard->earliest = (instant){1};
    text_of(call(2, "incr %s", neighbor()));
    trial_run(&sim, 100);
    assert_string_equal(soon(both), "!TIMEOUT");
    second = ask(leader_of(Y), 1, on_key(OP_GET, neighbor()), 0);
    assert_string_equal(soon(second), "waits");
    text_of(commit(QUICK, Y, 0, 1, multi("incr %s", key('a'))));
    assert_string_equal(text_of(first), "1");
    assert_string_equal(text_of(second), "1");
}

CROSSING_TEST(a_read_of_computed_keys_waits)
{
    begin();
    assert_string_equal(soon(call(1, "sort_ro %s get {%s}*", key('d'), Y)),
                        "waits");
    finish(0, 'a');
}

/* Would break: a read sees half of a flush, or a listed key's old value. */
CROSSING_TEST(no_read_passes_a_round_that_has_listed_keys)
{
    struct buf prefix = {0}, name = {0};

    begin();
    layout_data_key_append(&prefix, 0, slice_str("other"));
    lock_list_encode(&(struct lock_list){LOCK_LIST, 0, buf_slice(&prefix)},
                     &name);
    buf_release(&prefix);
    assert_int_not_equal(text_of(lock_name(ROUND, &name))[0], '!');
    assert_string_equal(soon(get(1, 'b')), "waits");
    finish(0, 'b');
}

CROSSING_TEST(the_next_round_has_its_own_keys)
{
    begin();
    finish(0, 'a');
    lock_key(ROUND + 1, 'b');
    assert_string_equal(soon(get(1, 'a')), "2");
    assert_string_equal(soon(get(1, 'b')), "waits");
    text_of(commit(ROUND + 1, Y, 0, 1, multi("incr %s", key('b'))));
}

static struct told *send_lock(uint64_t round, const char *user_key)
{
    struct buf name = {0};

    layout_data_key_append(&name, 0, slice_str(user_key));
    return lock_name(round, &name);
}

/* Would break: a read is checked against the quick round's empty filter, and
 * returns the old value of a key whose transaction is committed. */
static void assert_waits_in_one_entry(bool quick_first)
{
    const struct locks *l = &replica_of(Y)->machine.locks;
    struct told *quick = quick_first ? send_lock(QUICK, neighbor()) : NULL;
    struct told *slow = send_lock(ROUND, key('a'));
    struct told *a, *length;

    if (!quick_first)
        quick = send_lock(QUICK, neighbor());
    assert_int_not_equal(text_of(slow)[0], '!');
    assert_int_not_equal(text_of(quick)[0], '!');
    assert_int_equal(locks_held(l, 0, TXN_LANE_SLOW)->began,
                     locks_held(l, 0, TXN_LANE_QUICK)->began);
    a = get(1, 'a');
    length = call(2, "strlen %s", key('a'));
    assert_string_equal(soon(get(3, 'b')), "!NOT_FOUND");
    assert_false(a->answered || length->answered);
    finish(0, 'a');
    assert_string_equal(text_of(a), "1");
    assert_string_equal(text_of(length), "1");
    text_of(commit(QUICK, Y, 0, 1, multi("incr %s", neighbor())));
}

CROSSING_TEST(a_named_key_waits_if_a_quick_lock_comes_first_in_its_entry)
{
    assert_waits_in_one_entry(true);
}

CROSSING_TEST(a_named_key_waits_if_a_quick_lock_comes_last_in_its_entry)
{
    assert_waits_in_one_entry(false);
}

/* Would break: a missing filter counts as one without keys. */
CROSSING_TEST(no_read_passes_a_round_whose_filter_is_lost)
{
    struct told *before, *after;

    begin();
    lane_locks_release(&replica_of(Y)->participant);
    assert_null(lane_locks_filter(
        replica_of(Y),
        locks_held(&replica_of(Y)->machine.locks, 0, TXN_LANE_SLOW)));
    lane_locks_follow(replica_of(Y));
    before = get(1, 'a');
    lock_key(ROUND, 'b');
    after = get(2, 'a');
    assert_string_equal(soon(before), "waits");
    assert_string_equal(soon(after), "waits");
    finish(0, 'a');
}

static void transfer(void)
{
    struct sim_node *old = leader_of(Y);
    struct shard *s = old->loops[0].shard;
    struct replica *r = replica_of(Y);

    assert_int_equal(group_transfer(r->raft, s->now, 0, &s->raft_fx),
                     STATUS_OK);
    cluster_carry(&sim.c, old, r);
    while (leader_of(Y) == old)
        trial_run(&sim, 1);
    trial_run(&sim, SOON_MS);
}

/* Would break: the new leader knows only the keys that were named to it. */
CROSSING_TEST(no_read_passes_locks_from_before_a_leader_change)
{
    struct told *a;

    begin();
    transfer();
    lock_key(ROUND, 'b');
    a = get(1, 'a');
    assert_string_equal(soon(a), "waits");
    finish(0, 'a');
    assert_string_equal(text_of(a), "2");
}

/* Would break: a key that a read saw expired at the former leader returns. */
static void assert_grant_waits(uint64_t round)
{
    struct replica *r = replica_of(Y);
    const uint64_t floor = r->lead_floor;
    struct told *grant;

    lock_key(round, 'a');
    grant = send_lock(round, key('b'));
    r->lead_floor = r->applied + 1;
    assert_string_equal(soon(grant), "waits");
    r->lead_floor = floor;
    text_of(commit(round, Y, 0, 1, multi("incr %s", key('a'))));
}

CROSSING_TEST(a_grant_waits_for_the_entries_of_earlier_leaders)
{
    assert_grant_waits(ROUND);
    assert_grant_waits(QUICK);
}

/* A frontend may hold a read back after it has passed the locks. */
CROSSING_TEST(a_late_read_notices_that_its_key_was_named)
{
    struct replica *r = replica_of(Y);
    uint8_t name[16];
    struct read x = {.op = OP_GET, .key = name,
                     .key_size = LAYOUT_DATA_PREFIX_BYTES + 4,
                     .slot = slot_of(slice_str(Y))};
    struct read_call look = {0};

    layout_data_key(name, 0, slice_str(key('b')));
    begin();
    x.partial = r->machine.locks.partial;
    assert_true(participant_allows_get(r, &x));
    assert_int_equal(participant_check_read(r, &x, &look), STATUS_OK);
    assert_null(look.locked);
    lock_key(ROUND, 'b');
    assert_false(participant_allows_get(r, &x));
    assert_int_equal(participant_check_read(r, &x, &look), STATUS_OK);
    assert_non_null(look.locked);
    finish(0, 'b');
}

/* ---- GETs that wait in the read queue ---- */

enum { TTL_MS = 200 };

/* Returns a GET of d that has passed the lock check, and now waits behind its
 * connection's other reads for about twice TTL_MS. */
static struct told *queued_get(void)
{
    const struct shard *s = leader_of(Y)->loops[0].shard;
    struct told *x;

    sim.c.o.step_ns = 25;
    sim.c.o.look_steps = 80000;
    for (unsigned i = 0; i < TTL_MS; i++)
        call(1, "exists %s", neighbor());
    x = get(1, 'd');
    trial_run(&sim, SOON_MS);
    assert_true(read_queue_waits(s).waiting > TTL_MS / 2);
    return x;
}

static void advance_clock(unsigned ms)
{
    trial_run(&sim, ms);
    text_of(call(2, "incr %s", neighbor()));
}

/* Would break: the GET finds the key expired, and the round brings it back; or
 * the GET is refused, again and again if rounds follow each other. */
CROSSING_TEST(a_queued_get_sees_no_expiry_after_a_quick_grant)
{
    struct told *x;

    text_of(call(0, "set %s 1 px %d", key('d'), TTL_MS));
    x = queued_get();
    lock_key(QUICK, 'd');
    advance_clock(TTL_MS);
    assert_false(x->answered);
    assert_string_equal(text_of(x), "1");
    text_of(commit(QUICK, Y, 0, 1, multi("persist %s", key('d'))));
    assert_string_equal(text_of(get(1, 'd')), "1");
}

/* Would break: the GET keeps the clock of its lock check, and finds a key that
 * its connection's earlier read may have seen expired. */
CROSSING_TEST(a_queued_get_sees_an_expiry_before_a_quick_grant)
{
    struct told *x;

    text_of(call(0, "set %s 1 px %d", key('d'), TTL_MS));
    lock_key(ROUND, 'a'); /* so that no sweep removes d */
    x = queued_get();
    advance_clock(TTL_MS - SOON_MS);
    commit(ROUND, Y, 0, 1, multi("incr %s", key('a')));
    assert_int_not_equal(lock(QUICK, key('d'))[0], LOCK_ABSENT);
    assert_false(x->answered);
    assert_string_equal(text_of(x), "!NOT_FOUND");
    text_of(commit(QUICK, Y, 0, 1, multi("incr %s", key('a'))));
}

CROSSING_TEST(each_slot_keeps_the_clock_of_its_first_grant)
{
    struct replica *r = replica_of(Y);
    const unsigned first = slot_of(slice_str(Y));
    const unsigned second = slot_of(slice_str(neighbor()));
    uint64_t granted;

    lock_key(QUICK, 'a');
    granted = r->applied_clock_ms;
    advance_clock(SOON_MS);
    assert_true(lane_locks_clock(r, 0, second) > granted);
    lock(QUICK, neighbor());
    lock_key(QUICK, 'b');
    assert_int_equal(lane_locks_clock(r, 0, first), granted);
    assert_true(lane_locks_clock(r, 0, second) > granted);
    text_of(commit(QUICK, Y, 0, 1, multi("incr %s", key('a'))));
    assert_int_equal(lane_locks_clock(r, 0, first), r->applied_clock_ms);
}

/* Would break: the slow lane takes over the quick one's state, and its grants
 * leak. A round whose locks were loaded from the store has no first index. */
CROSSING_TEST(a_round_from_before_a_restart_keeps_the_clock_of_a_grant)
{
    struct replica *r = replica_of(Y);
    const unsigned x = slot_of(slice_str(neighbor()));
    uint64_t granted;

    lock(QUICK, neighbor());
    locks_find(&r->machine.locks, 0, TXN_LANE_QUICK)->began = 0;
    lock(QUICK, neighbor());
    granted = lane_locks_clock(r, 0, x);
    trial_run(&sim, SOON_MS);
    lock_key(ROUND, 'a');
    assert_true(r->applied_clock_ms > granted);
    assert_int_equal(lane_locks_clock(r, 0, x), granted);
    finish(0, 'a');
    text_of(commit(QUICK, Y, 0, 1, multi("incr %s", neighbor())));
}

/* ---- reads that a frontend holds back ---- */

/* Returns the token of a confirmed read that has passed the lock check. */
static uint64_t hold(struct operation o)
{
    const struct request q = {.from = {.conn = ORIGIN_SELF}, .operation = o,
                              .deadline = INSTANT_NEVER};
    struct shard *s = leader_of(Y)->loops[0].shard;
    struct effects fx = {0};
    struct read *x = readpath_new(s, replica_of(Y), &q, 0, &fx);

    x->slot = slot_of(slice_str(Y));
    readpath_read(s, replica_of(Y), x, &fx);
    assert_int_equal(fx.n, 1);
    assert_int_equal(fx.v[0].type, EFFECT_READ);
    effects_release(&fx);
    return (uint64_t)(uintptr_t)x;
}

/* Lets a held read reach the store, and returns the verdict. It must end with
 * that attempt: a second one would run after its connection's later reads. */
static enum status release(struct sim_node *n, uint64_t token)
{
    struct shard *s = n->loops[0].shard;
    const bool is_get = ((struct read *)(uintptr_t)token)->op == OP_GET;
    struct event e = {.type = EVENT_READ, .now = s->now, .read.token = token};
    struct effects fx = {0};
    struct read_call look;
    const enum status st =
        is_get ? shard_get(s, token) : shard_look(s, token, &look);

    e.read.status = st ? st : STATUS_NOT_FOUND;
    shard_step(s, &e, &fx);
    for (unsigned i = 0; i < fx.n; i++)
        assert_int_not_equal(fx.v[i].type, EFFECT_READ);
    effects_release(&fx);
    return st;
}

/* Would break: a chunk of any large transaction has the GET read again. */
CROSSING_TEST(a_held_get_is_read_once_or_refused)
{
    const uint64_t named = hold(on_key(OP_GET, key('a')));
    const uint64_t other = hold(on_key(OP_GET, key('b')));
    const uint64_t later = hold(on_key(OP_GET, key('a')));

    begin();
    text_of(commit(ROUND, Y, 0, 2, multi("incr %s", key('a'))));
    assert_int_equal(release(leader_of(Y), named), STATUS_BUSY);
    assert_int_equal(release(leader_of(Y), other), STATUS_OK);
    finish(1, 'a');
    assert_int_equal(release(leader_of(Y), later), STATUS_OK);
}

/* Would break: the former leader's store goes on, so the read sees a newer
 * value than a later one that the new leader has answered. */
CROSSING_TEST(a_held_read_is_refused_after_a_leader_change)
{
    struct sim_node *old = leader_of(Y);
    uint64_t held[3];
    char line[16];

    snprintf(line, sizeof line, "strlen %s", Y);
    held[0] = hold(on_key(OP_GET, key('a')));
    held[1] = hold(typed_call(line, &room));
    held[2] = hold(on_key(OP_GET, key('a')));
    transfer();
    assert_int_equal(release(old, held[0]), STATUS_NOT_LEADER);
    assert_int_equal(release(old, held[1]), STATUS_NOT_LEADER);
    while (leader_of(Y) != old)
        transfer();
    assert_int_equal(release(old, held[2]), STATUS_NOT_LEADER);
}

/* Would break: the GET keeps the clock of its lock check, and finds a key that
 * its connection's earlier call has seen expired. */
CROSSING_TEST(a_held_get_has_the_clock_of_the_store)
{
    const uint64_t token = hold(on_key(OP_GET, key('a')));
    const struct read *x = (struct read *)(uintptr_t)token;

    advance_clock(SOON_MS);
    assert_true(x->gone_ms < replica_of(Y)->applied_clock_ms);
    assert_int_equal(shard_get(leader_of(Y)->loops[0].shard, token), STATUS_OK);
    assert_int_equal(x->gone_ms, replica_of(Y)->applied_clock_ms);
    (void)release(leader_of(Y), token);
}

/* Would break: a scan that was confirmed before the locks leaves out a key as
 * expired, although the round makes it permanent. */
CROSSING_TEST(a_late_scan_waits_for_a_round_that_may_keep_a_key)
{
    struct replica *r = replica_of(Y);
    struct read x = {.op = OP_SCAN};

    text_of(call(0, "set %s 1 px %d", key('d'), TTL_MS));
    lock_key(QUICK, 'd');
    advance_clock(SOON_MS);
    assert_false(participant_defers_read(r, &x));
    advance_clock(TTL_MS);
    assert_true(participant_defers_read(r, &x));
    assert_ptr_equal(read_list_pop(&r->reads.locked), &x);
    text_of(commit(QUICK, Y, 0, 1, multi("persist %s", key('d'))));
    assert_false(participant_defers_read(r, &x));
}

/* Would break: the locks are gone, but the store still has the old deadline. */
CROSSING_TEST(a_queued_get_is_refused_until_a_slow_commit_is_stored)
{
    const uint64_t token = hold(on_key(OP_GET, key('a')));
    struct replica *r = replica_of(Y);
    uint64_t round = ROUND;

    do {
        lock_key(++round, 'a');
        commit(round, Y, 0, 1, multi("incr %s", key('a')));
        sim.c.store_max = 20;
        trial_wait(&sim, 400, is_released, r, "a release");
    } while (!participant_is_releasing(r, 0));
    assert_int_equal(release(leader_of(Y), token), STATUS_BUSY);
}

/* Would break: a call finds a key expired, and the COMMIT brings it back. */
CROSSING_TEST(a_queued_call_is_refused_until_a_commit_is_stored)
{
    struct replica *r = replica_of(Y);
    struct read x = {.op = OP_LOOK, .partial = r->machine.locks.partial};
    struct read_call look = {0};
    uint64_t round = QUICK;

    do {
        lock_key(++round, 'a');
        commit(round, Y, 0, 1, multi("incr %s", key('a')));
        sim.c.store_max = 20;
        trial_wait(&sim, 400, is_released, r, "a release");
    } while (!participant_is_releasing(r, 0));
    assert_int_equal(participant_check_read(r, &x, &look), STATUS_BUSY);
}

/* Would break: the key is swept after the WATCH, which aborts the EXEC. */
CROSSING_TEST(a_watch_of_an_expired_key_waits_for_its_sweep)
{
    struct operation o = on_key(OP_GET, key('d'));
    struct told *watch;

    text_of(call(0, "set %s 1 px 100", key('d')));
    begin();
    trial_run(&sim, 100);
    assert_string_equal(soon(get(1, 'd')), "!NOT_FOUND");
    o.flags = OPERATION_ABSENCE;
    watch = ask(leader_of(Y), 1, o, 0);
    assert_string_equal(soon(watch), "waits");
    finish(0, 'a');
    assert_string_equal(text_of(watch), "!NOT_FOUND");
    trial_run(&sim, 2000);
    assert_true(key_state_holds(key_state_of(&watch->r), &done(Y, o)->r));
}
