/* test_snapshot_reads.c - a group's checks, views and pauses for snapshots. */
#include "tests/unit/node/core/asking.h"

#include "node/core/request/read/read_queue.h"
#include "node/core/request/read/snapshot_reads.h"
#include "node/core/shard_state.h"
#include "proto/backup/backup.h"
#include "proto/call/listing.h"
#include "proto/op/scan.h"

static struct trial t;
static struct sim_node *leader;

static void start(void)
{
    struct cluster_options o = trial_three();

    o.flush_bytes = 16384;
    trial_start(&t, &o);
    asking_begin(&t);
    leader = trial_elect(&t, 1);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

/* Sends a step for the keys from "m" to before "n". */
static const struct reply *step(struct snapshot_ref ref, enum snapshot_step s)
{
    const struct scan scan = {
        .group = 1, .begin = slice_str("m"), .end = slice_str("n")};
    struct operation o = {.op = OP_SCAN, .key = slice_str("-")};
    uint8_t room[SNAPSHOT_REF_BYTES];
    struct buf value = {0};

    ref.step = s;
    ref.group = 1;
    ref.node = s > SNAPSHOT_DROP ? 0 : ref.node;
    scan_encode(&scan, &value);
    o.value = buf_slice(&value);
    snapshot_attach(&o, &ref, room);
    assert_int_equal(operation_check(&o, NULL), STATUS_OK);
    ask_op(leader, "", o, NULL);
    buf_release(&value);
    return &asking.reply;
}

static struct snapshot_ref take(uint64_t id, uint64_t user,
                                enum snapshot_step s)
{
    struct snapshot_ref ref = {.id = id, .user = user, .node = leader->id};

    assert_int_equal(step(ref, s)->status, STATUS_OK);
    ref.version = asking.reply.version;
    ref.clock = asking.reply.clock;
    return ref;
}

static enum status get(struct snapshot_ref ref, const char *key)
{
    struct operation o = {.op = OP_GET, .key = slice_str(key)};
    uint8_t room[SNAPSHOT_REF_BYTES];

    ref.step = SNAPSHOT_USE;
    ref.group = 1;
    snapshot_attach(&o, &ref, room);
    return ask_op(leader, "", o, NULL)->status;
}

static void change(enum op op, const char *key, uint64_t ttl_ms)
{
    const struct operation o = {.op = op,
                                .key = slice_str(key),
                                .flags = ttl_ms ? OPERATION_TTL : 0,
                                .expire = ttl_ms};

    assert_int_equal(ask_op(leader, "", o, NULL)->status, STATUS_OK);
}

/* Would break: a snapshot misses a key that existed between its two rounds. */
TEST(a_check_sees_every_change_of_its_range)
{
    struct snapshot_ref ref;

    start();
    change(OP_SET, "m0", 0);
    ref = take(1, 0, SNAPSHOT_READ);
    change(OP_SET, "n", 0);
    assert_int_equal(step(ref, SNAPSHOT_CHECK)->status, STATUS_OK);
    change(OP_SET, "m1", 0);
    change(OP_DELETE, "m1", 0);
    assert_int_equal(step(ref, SNAPSHOT_CHECK)->status, STATUS_NOT_MET);
    ref = take(2, 0, SNAPSHOT_READ);
    change(OP_EXPIRE, "m0", 100000);
    assert_int_equal(step(ref, SNAPSHOT_CHECK)->status, STATUS_NOT_MET);
    ref = take(3, 0, SNAPSHOT_READ);
    change(OP_SET, "l", 0);
    assert_int_equal(step(ref, SNAPSHOT_CHECK)->status, STATUS_OK);
    change(OP_SET, "m", 0); /* the range includes its first key */
    assert_int_equal(step(ref, SNAPSHOT_CHECK)->status, STATUS_NOT_MET);
    end();
}

/* Would break: a read sees a later state, or another user's view. */
TEST(a_view_keeps_its_moment_until_it_is_idle)
{
    struct snapshot_ref ref, other;

    start();
    change(OP_SET, "m0", 2000);
    other = ref = take(1, 7, SNAPSHOT_PIN);
    change(OP_SET, "m1", 0);
    trial_isolate(&t, leader, true);
    trial_run(&t, 5000);
    trial_isolate(&t, leader, false);
    leader = trial_other(&t, leader);
    assert_int_equal(get(ref, "m0"), STATUS_OK);
    assert_int_equal(get(ref, "m1"), STATUS_NOT_FOUND);
    other.user = 8;
    assert_int_equal(get(other, "m0"), STATUS_COMPACTED);
    step(other, SNAPSHOT_DROP);
    trial_run(&t, SNAPSHOT_IDLE_MS - 1000);
    assert_int_equal(step(ref, SNAPSHOT_KEEP)->status, STATUS_OK);
    trial_run(&t, 2000);
    assert_int_equal(get(ref, "m0"), STATUS_OK);
    trial_run(&t, SNAPSHOT_IDLE_MS + 1000);
    assert_int_equal(get(ref, "m0"), STATUS_COMPACTED);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        assert_null(t.c.nodes[i].loops[0].views.first[PIN_SHARD]);
    end();
}

static const enum snapshot_step rounds[][2] = {
    {SNAPSHOT_PIN, SNAPSHOT_CHECK},
    {SNAPSHOT_PIN, SNAPSHOT_RELEASE},
    {SNAPSHOT_HOLD, SNAPSHOT_RELEASE},
};

/* Would break: another group's wrong clock expires this group's keys. */
TEST(a_view_ignores_a_time_that_is_far_ahead)
{
    start();
    for (unsigned i = 0; i < ARRAY_LEN(rounds); i++) {
        struct snapshot_ref ref;

        change(OP_SET, "m0", 60000);
        ref = take(1 + i, 0, rounds[i][0]);
        ref.clock += UINT64_C(24) * 3600 * 1000;
        assert_int_equal(step(ref, rounds[i][1])->status, STATUS_OK);
        assert_int_equal(get(ref, "m0"), STATUS_OK);
    }
    end();
}

/* Would break: keys with one deadline in two groups are shown by half, or the
 * snapshot's time expires a key early. */
TEST(a_view_waits_for_a_time_that_is_near)
{
    start();
    for (unsigned i = 0; i < ARRAY_LEN(rounds); i++) {
        const uint64_t began = t.c.now;
        struct snapshot_ref ref;

        change(OP_SET, "m0", SNAPSHOT_SKEW_MS / 2);
        ref = take(1 + i, 0, rounds[i][0]);
        ref.clock += SNAPSHOT_SKEW_MS / 2 + 1;
        assert_int_equal(step(ref, rounds[i][1])->status, STATUS_OK);
        assert_true(t.c.now >= began + SNAPSHOT_SKEW_MS / 2);
        assert_true(trial_replica(leader, 1)->applied_clock_ms >= ref.clock);
        assert_int_equal(get(ref, "m0"), STATUS_NOT_FOUND);
    }
    end();
}

static void fill_log(void *arg UNUSED, struct sim_loop *l)
{
    l->shard->log_full = true;
}

/* Would break: a full disk cannot be dumped once any key is due. */
TEST(a_full_log_gives_a_view_of_its_own_time)
{
    start();
    change(OP_SET, "m0", 200);
    t.c.judge.stepped = fill_log;
    trial_run(&t, 400);
    assert_int_equal(get(take(1, 0, SNAPSHOT_PIN), "m0"), STATUS_OK);
    t.c.judge.stepped = NULL;
    end();
}

/* Renews "m0" in time, by an entry that commits well after its deadline. */
static void renew_slowly(void)
{
    const struct operation persist = {OP_EXPIRE, .key = slice_str("m0"),
                                      .flags = OPERATION_PERSIST};

    for (unsigned i = 0; i < t.c.o.nodes; i++)
        t.c.nodes[i].slow_disk_until = t.c.now + 400;
    asking_send(leader, "", &persist, NULL);
    trial_run(&t, 200);
}

/* Would break: a view lacks a key whose renewal is in flight. */
TEST(a_view_keeps_a_key_that_is_being_renewed)
{
    start();
    for (unsigned i = 0; i < ARRAY_LEN(rounds); i++) {
        struct snapshot_ref ref;

        change(OP_SET, "m0", 100);
        renew_slowly();
        ref = take(1 + i, 0, rounds[i][0]);
        assert_int_equal(get(ref, "m0"), STATUS_OK);
        step(ref, SNAPSHOT_DROP);
        if (rounds[i][0] == SNAPSHOT_HOLD) /* no renewal passes it */
            break;
        change(OP_SET, "m0", 100);
        ref = take(10 + i, 0, rounds[i][0]);
        renew_slowly();
        ref.clock += 200;
        assert_int_equal(step(ref, rounds[i][1])->status, STATUS_NOT_MET);
        trial_run(&t, 400);
    }
    end();
}

/* Would break: the view's node never learns the snapshot's time. */
TEST(a_check_fails_at_another_leader)
{
    struct snapshot_ref ref;
    struct sim_node *former;

    start();
    ref = take(1, 0, SNAPSHOT_PIN);
    former = leader;
    trial_isolate(&t, former, true);
    trial_run(&t, 3000);
    trial_isolate(&t, former, false);
    leader = trial_elect(&t, 1);
    assert_int_equal(step(ref, SNAPSHOT_CHECK)->status, STATUS_NOT_MET);
    end();
}

static void await_flush(void)
{
    const struct replica *r = trial_replica(leader, 1);

    for (const uint64_t before = r->flushed; r->flushed == before;)
        change(OP_SET, "other", 0);
}

/* Would break: a third slow dump has to wait, one user's dumps stop all others,
 * or views keep any number of memtables. */
TEST(a_user_gets_all_periods_but_one)
{
    start();
    for (unsigned i = 1; i <= SNAPSHOT_PERIODS_MAX; i++) {
        if (i == SNAPSHOT_PERIODS_MAX)
            assert_int_equal(
                step((struct snapshot_ref){.user = 1}, SNAPSHOT_PIN)->expire_at,
                SNAPSHOT_ROOM_WAIT_MS);
        take(i, i < SNAPSHOT_PERIODS_MAX ? 1 : 2, SNAPSHOT_PIN);
        await_flush();
    }
    assert_int_equal(
        step((struct snapshot_ref){.user = 3}, SNAPSHOT_PIN)->expire_at,
        SNAPSHOT_ROOM_WAIT_MS);
    end();
}

/* Would break: one user takes all views, their number has no bound, or KEYS
 * waits for them. */
TEST(a_user_gets_half_of_the_views)
{
    static const uint64_t users[] = {1, 2, LISTING_USER};
    struct snapshot_ref ref = {0};

    start();
    for (unsigned k = 0; k < ARRAY_LEN(users); k++) {
        const uint64_t user = users[k];
        for (unsigned i = 0; i < SNAPSHOT_VIEWS_MAX / 2; i++)
            ref = take(1 + i, user, SNAPSHOT_PIN);
        step((struct snapshot_ref){.user = user}, SNAPSHOT_PIN);
        assert_true(asking.reply.status == STATUS_NOT_MET &&
                    asking.reply.expire_at);
    }
    step((struct snapshot_ref){.user = 3}, SNAPSHOT_PIN);
    assert_int_equal(asking.reply.status, STATUS_NOT_MET);
    ref.user = 2;
    step(ref, SNAPSHOT_DROP);
    take(1, 3, SNAPSHOT_PIN);
    end();
}

enum { SHARE = SNAPSHOT_VIEWS_MAX / 2 };

static bool must_wait(uint64_t user)
{
    return step((struct snapshot_ref){.user = user}, SNAPSHOT_PIN)->expire_at ==
           SNAPSHOT_ROOM_WAIT_MS;
}

static void fill_share(struct snapshot_ref *refs, uint64_t user)
{
    for (unsigned i = 0; i < SHARE; i++)
        refs[i] = take(1 + i, user, SNAPSHOT_PIN);
}

static void leave(struct snapshot_ref ref)
{
    ref.clock = 0;
    assert_int_equal(step(ref, SNAPSHOT_KEEP)->status, STATUS_OK);
}

static bool is_gone(struct snapshot_ref ref)
{
    return get(ref, "k") == STATUS_COMPACTED;
}

/* Would break: idle views block new ones, or more of them end than must. */
TEST(the_least_recently_used_view_makes_room_for_its_user)
{
    struct snapshot_ref refs[SHARE];

    start();
    fill_share(refs, 1);
    trial_run(&t, SNAPSHOT_SPARE_MS);
    assert_false(is_gone(refs[0]));
    take(1000, 1, SNAPSHOT_PIN);
    for (unsigned i = 0; i < SHARE; i++)
        assert_int_equal(is_gone(refs[i]), i == 1);
    end();
}

/* Would break: abandoned first pages block snapshots for long; or new ones end
 * a scan that is being read, even if its messages arrive out of order. */
TEST(views_of_first_pages_yield_soon)
{
    struct snapshot_ref refs[SHARE];

    start();
    fill_share(refs, 1);
    leave(refs[0]);
    step(refs[0], SNAPSHOT_KEEP);
    step(refs[1], SNAPSHOT_KEEP);
    leave(refs[1]);
    leave(refs[2]);
    assert_true(must_wait(1));
    trial_run(&t, SNAPSHOT_LEFT_MS);
    take(1000, 1, SNAPSHOT_PIN);
    assert_true(must_wait(1));
    for (unsigned i = 0; i < SHARE; i++)
        assert_int_equal(is_gone(refs[i]), i == 2);
    end();
}

/* Would break: one user ends another's dump, or takes more than a share. */
TEST(only_views_of_first_pages_yield_to_other_users)
{
    struct snapshot_ref dumps[SHARE], pages[SHARE];

    start();
    fill_share(dumps, 1);
    fill_share(pages, 2);
    trial_run(&t, SNAPSHOT_SPARE_MS);
    assert_true(must_wait(3));
    leave(pages[5]);
    for (unsigned i = 0; i < SHARE; i++)
        step(dumps[i], SNAPSHOT_KEEP);
    trial_run(&t, SNAPSHOT_LEFT_MS);
    assert_true(must_wait(1));
    take(1, 3, SNAPSHOT_PIN);
    for (unsigned i = 0; i < SHARE; i++) {
        assert_false(is_gone(dumps[i]));
        assert_int_equal(is_gone(pages[i]), i == 5);
    }
    end();
}

/* Would break: snapshots pin further memtables beyond the node's budget, or one
 * user's dump then stops all others. */
TEST(scarce_views_leave_one_period_to_a_user)
{
    start();
    take(1, 1, SNAPSHOT_PIN);
    await_flush();
    read_queue_note_views(leader->loops[0].shard, 33, 256);
    assert_true(must_wait(1));
    take(2, 2, SNAPSHOT_PIN);
    await_flush();
    assert_true(must_wait(3));
    read_queue_note_views(leader->loops[0].shard, 32, 256);
    take(3, 1, SNAPSHOT_PIN);
    end();
}

/* Would break: a snapshot that must wait anyway ends a cursor, or a cursor that
 * is in use yields because its client sends no KEEP. */
TEST(no_cursor_ends_in_vain_or_in_use)
{
    struct snapshot_ref page, used;

    start();
    take(1, 1, SNAPSHOT_PIN);
    leave(page = take(2, 2, SNAPSHOT_PIN));
    await_flush();
    leave(used = take(3, 3, SNAPSHOT_PIN));
    assert_false(is_gone(used));
    await_flush();
    trial_run(&t, SNAPSHOT_LEFT_MS);
    read_queue_note_views(leader->loops[0].shard, 33, 256);
    assert_true(must_wait(4));
    assert_false(is_gone(page));
    assert_false(is_gone(used));
    end();
}

/* Would break: a user who never releases his pauses stops a group's writes. */
TEST(pauses_take_a_tenth_of_the_time)
{
    unsigned paused = 0;

    start();
    for (unsigned i = 0; i < 200; i++) {
        const struct replica *r = trial_replica(leader, 1);

        step((struct snapshot_ref){.id = 1}, SNAPSHOT_HOLD);
        trial_run(&t, 100);
        paused += r->hold.id &&
                  !instant_reached(leader->loops[0].shard->now, r->hold.until);
    }
    assert_in_range(paused, 5, 30);
    end();
}

/* Would break: with slow disks, every pause ends before the transactions that
 * it waits for, and a listing starves. */
TEST(a_pause_that_begins_without_saved_time_can_await_a_transaction)
{
    const struct snapshot_ref ref = {.id = 1};

    start();
    step(ref, SNAPSHOT_HOLD);
    trial_run(&t, UINT64_C(2) * BACKUP_HOLD_MS);
    assert_int_equal(step(ref, SNAPSHOT_HOLD)->status, STATUS_NOT_MET);
    trial_run(&t, asking.reply.expire_at);
    for (unsigned i = 0; i < 4; i++) {
        struct snapshot_ref attempt = take(2 + i, 0, SNAPSHOT_HOLD);

        attempt.version = 0; /* the coordinators stay paused */
        step(attempt, SNAPSHOT_DROP);
        trial_run(&t, 100);
    }
    end();
}

/* Would break: one snapshot ends the pause of another, or of a backup. */
TEST(snapshots_share_a_pause_and_give_way_to_backups)
{
    const struct backup_request hold = {BACKUP_HOLD, .group = 1, .view = 7};
    struct operation backup = {.op = OP_BACKUP, .key = slice_str("-")};
    struct snapshot_ref a, b;
    struct buf value = {0};

    start();
    a = take(1, 0, SNAPSHOT_HOLD);
    trial_ask(&t, leader, OP_SET, 0);
    b = take(2, 0, SNAPSHOT_HOLD);
    assert_int_equal(step(a, SNAPSHOT_RELEASE)->status, STATUS_OK);
    trial_run(&t, 50);
    assert_int_equal(step(b, SNAPSHOT_RELEASE)->status, STATUS_OK);
    trial_run(&t, 50);
    assert_int_equal(step(b, SNAPSHOT_RELEASE)->status, STATUS_NOT_MET);
    backup_request_encode(&hold, &value);
    backup.value = buf_slice(&value);
    assert_int_equal(ask_op(leader, "", backup, NULL)->status, STATUS_OK);
    assert_int_equal(step(a, SNAPSHOT_HOLD)->status, STATUS_NOT_MET);
    step(a, SNAPSHOT_DROP);
    assert_int_equal(trial_replica(leader, 1)->hold.id, 7);
    buf_release(&value);
    end();
}

/* Would break: a reference on a write or a stale read reaches a shard. */
TEST(malformed_references_are_refused)
{
    const struct snapshot_ref use = {SNAPSHOT_USE, .group = 1, .node = 1};
    struct operation o = {.op = OP_GET, .key = slice_str("k")};
    uint8_t room[SNAPSHOT_REF_BYTES];

    snapshot_attach(&o, &use, room);
    assert_int_equal(operation_check(&o, NULL), STATUS_OK);
    o.op = OP_SET;
    assert_int_equal(operation_check(&o, NULL), STATUS_INVALID);
    o.op = OP_GET;
    o.if_value.size--;
    assert_int_equal(operation_check(&o, NULL), STATUS_INVALID);
    snapshot_attach(&o, &(struct snapshot_ref){SNAPSHOT_PIN, 1}, room);
    assert_int_equal(operation_check(&o, NULL), STATUS_INVALID);
}
