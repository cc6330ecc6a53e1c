/* test_overdue.c - reads just after a key expires, on a simulated cluster. */
#include "tests/unit/node/core/asking.h"

#include "proto/call/answer.h"
#include "proto/call/calls.h"
#include "proto/op/scan.h"

#define READER (ASKING_CONN - 1)

enum { TTL_MS = 300 };

static struct trial t;
static struct sim_node *leader;

static int begin(void **state UNUSED)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership has settled */
    asking_begin(&t);
    leader = trial_elect(&t, 1);
    return 0;
}

static int end(void **state UNUSED)
{
    trial_release(&t);
    asking_end();
    return 0;
}

static struct operation get_of(const char *key)
{
    return (struct operation){.op = OP_GET, .key = slice_str(key)};
}

/* Sets `key` with a TTL and returns its deadline. */
static uint64_t set(const char *key, uint64_t ttl_ms)
{
    const struct operation o = {.op = OP_SET, .flags = OPERATION_TTL,
                                .expire = ttl_ms, .key = slice_str(key)};

    assert_int_equal(ask_op(leader, "", o, NULL)->status, STATUS_OK);
    return asking.reply.clock + ttl_ms;
}

/* Runs a command and returns its integer reply. */
static int64_t call(struct sim_node *n, const char *line)
{
    struct slice words[10];
    struct buf value = {0};
    struct answer_item item;
    struct operation o;
    struct reader in;
    uint32_t count = 0;

    for (; *line; line += *line == ' ') {
        words[count] = slice_of(line, strcspn(line, " "));
        line += words[count++].size;
    }
    call_encode(&(struct call_words){call_kind_named(words[0]), words, count},
                0, &value, &o);
    asking_send(n, "", &o, NULL);
    buf_release(&value);
    assert_int_equal(asking_wait()->status, STATUS_OK);
    in = reader_of(asking.reply.value);
    assert_int_equal(answer_read(&in, &item), STATUS_OK);
    assert_int_equal(item.kind, ANSWER_INTEGER);
    return item.integer;
}

static int64_t by_get(struct sim_node *n)
{
    const struct operation o = get_of("k");

    asking_send(n, "", &o, NULL);
    if (asking_wait()->status != STATUS_OK)
        assert_int_equal(asking.reply.status, STATUS_NOT_FOUND);
    return asking.reply.status == STATUS_OK;
}

static int64_t by_call(struct sim_node *n)
{
    return call(n, "EXISTS other k");
}

static int64_t by_scan(struct sim_node *n)
{
    struct operation o = {.op = OP_SCAN};
    struct scan_page page;
    struct buf value = {0};

    scan_encode(&(struct scan){.group = 1}, &value);
    o.value = buf_slice(&value);
    asking_send(n, "", &o, NULL);
    buf_release(&value);
    assert_int_equal(asking_wait()->status, STATUS_OK);
    assert_int_equal(scan_page_decode(asking.reply.value, &page), STATUS_OK);
    return page.records;
}

/* Runs until the group clock, which lags the wall clocks by one message delay,
 * has passed `deadline`. */
static void run_past(uint64_t deadline)
{
    trial_run(&t, deadline + t.c.delay_max + 2 - cluster_wall(&t.c, leader));
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, end)

/* Would break: an expired key is served until the background job removes it, or
 * is reported as expired before a committed entry has a later timestamp. */
FIXTURE_TEST(no_read_finds_a_key_after_its_deadline)
{
    int64_t (*const reads[])(struct sim_node *) = {by_get, by_call, by_scan};

    for (unsigned i = 0; i < 27; i++) {
        struct sim_node *n = &t.c.nodes[i / 3 % 3];
        uint64_t deadline = set("k", TTL_MS + i);
        assert_int_equal(reads[i % 3](n), 1);
        run_past(deadline);
        assert_int_equal(reads[i % 3](n), 0);
        assert_true(trial_replica(leader, 1)->applied_clock_ms >= deadline);
    }
    trial_judge(&t);
}

static void fill_log(void *arg UNUSED, struct sim_loop *l)
{
    l->shard->log_full = true;
}

/* Would break: a session stays valid for as long as the disk is full. */
FIXTURE_TEST(a_full_log_serves_no_expired_key)
{
    const struct operation expired = get_of("k"), live = get_of("other");
    const uint64_t deadline = set("k", TTL_MS);
    auto stepped = t.c.judge.stepped;

    set("other", 60000);
    t.c.judge.stepped = fill_log;
    run_past(deadline + TTL_MS);
    assert_true(trial_replica(leader, 1)->applied_clock_ms < deadline);
    assert_int_equal(ask_op(leader, "", expired, NULL)->status,
                     STATUS_DISK_FULL);
    assert_int_equal(ask_op(leader, "", live, NULL)->status, STATUS_OK);
    t.c.judge.stepped = stepped;
    trial_run(&t, 200);
    assert_int_equal(by_get(leader), 0);
}

FIXTURE_TEST(no_read_finds_a_field_after_its_deadline)
{
    call(leader, "HSET h stays 1");
    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(call(leader, "HSETEX h PX 307 FIELDS 1 goes 1"), 1);
        run_past(asking.reply.clock + 307);
        assert_int_equal(call(leader, "HLEN h"), 1);
    }
}

/* Would break: all reads of a group wait for a sync whenever a key expires. */
FIXTURE_TEST(other_keys_are_read_without_an_entry)
{
    const struct operation get = get_of("k");
    const struct replica *r = trial_replica(leader, 1);
    unsigned passed = 0;

    set("other", 3600000);
    t.c.disk_max = 100;
    for (unsigned i = 0; i < 10; i++) {
        run_past(set("k", 1000));
        asking_send(leader, "", &get, NULL);
        assert_int_equal(ask_op(leader, "", get_of("other"), NULL)->status,
                         STATUS_OK);
        passed += r->reads.overdue.n;
    }
    assert_true(passed >= 5);
}

/* Would break: a leader whose wall clock is ahead treats live keys as
 * expired. */
FIXTURE_TEST(a_wrong_clock_at_the_leader_expires_nothing)
{
    uint64_t last;

    set("k", 60000);
    leader->wall_skew_ms = leader->wall_skew_max = 3600000;
    trial_run(&t, 3000);
    last = trial_replica(leader, 1)->applied;
    assert_int_equal(by_get(leader) + by_call(leader) + by_scan(leader), 3);
    assert_int_equal(trial_replica(leader, 1)->applied, last);
}

enum { READS = 40 };
static struct reply replies[READS];

static void note_reply(void *arg, struct sim_node *n, const struct effect *e)
{
    if (e->reply.to.conn == READER)
        replies[e->reply.to.id] = e->reply.reply;
    else
        asking_replied(arg, n, e);
}

/* Would break: a read that is retried because its key had expired returns a
 * newer value than the next read of its pipeline. Here some writes expire at
 * once, and store reads finish in any order. */
FIXTURE_TEST(pipelined_reads_never_go_backwards)
{
    struct operation write = {.op = OP_SET, .flags = OPERATION_TTL,
                              .key = slice_str("k")};
    struct request q = {.from.conn = READER, .operation = get_of("k"),
                        .deadline = INSTANT_NEVER};
    unsigned found = 0;

    t.c.judge.replied = note_reply;
    for (unsigned round = 0; round < 60; round++) {
        uint64_t version = 0;
        t.c.store_max = round % 12;
        for (q.from.id = 0; q.from.id < READS; q.from.id++) {
            write.expire = q.from.id % 2 ? 1 : 60000;
            asking_send(leader, "", &write, NULL);
            loop_request(&t.c, &leader->loops[0], &q);
            trial_run(&t, 1 + round % 5);
        }
        trial_run(&t, 500);
        for (const struct reply *r = replies; r < replies + READS; r++) {
            assert_true(r->status != STATUS_OK || r->version >= version);
            version = MAX_OF(version, r->version);
            found += r->status == STATUS_OK;
        }
    }
    assert_true(found > 100);
    trial_judge(&t);
}
