/* test_trimmer.c - a simulated cluster bounds its history, reports what it has
 * lost, and keeps a removed group while its history is needed. */
#include "tests/unit/node/core/slot_moves.h"

#include <stdio.h>

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "proto/op/keyspace.h"
#include "proto/slot.h"

enum { KIB = 1024, VALUE_KIB = 16, HOUR = 3600000 };

static struct trial t;
static uint32_t group; /* gets all writes */

/* A state asks for several shards per node. */
static int setup(void **state)
{
    struct cluster_options o = trial_three();

    o.groups = 2;
    if (*state)
        o.loops = 3;
    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 5000);
    group = moves_map()->owner[slot_of(slice_str("{a}"))];
    return 0;
}

static const struct reply *ask(struct archive_request a)
{
    struct operation o = {.op = OP_ARCHIVE, .key = slice_str("-")};
    struct buf value = {0};

    archive_request_encode(&a, &value);
    o.value = buf_slice(&value);
    ask_op(trial_other(&t, trial_elect(&t, a.group)), "", o, NULL);
    buf_release(&value);
    return &asking.reply;
}

static void set_archive(enum archive_kind kind)
{
    assert_int_equal(ask((struct archive_request){kind})->status, STATUS_OK);
    trial_run(&t, 5000);
}

/* The judge compares the replicas' stores. */
static int teardown(void **state UNUSED)
{
    set_archive(ARCHIVE_STOP);
    trial_judge(&t);
    trial_release(&t);
    asking_end();
    return 0;
}

/* Reports all cuts as archived, and returns the number of the last. */
static uint64_t archive_all(void)
{
    const struct cut_log *log =
        &trial_replica(trial_elect(&t, 0), 0)->machine.cuts;
    const struct archive_cut cut = *cut_log_find(log, log->state.last);
    const struct archive_request a = {
        ARCHIVE_REPORT, .agent = 1, .sequence = cut.sequence, .id = cut.id,
        .oldest_ms = 1, .newest_ms = cut.time_ms};

    assert_int_equal(ask(a)->status, STATUS_OK);
    trial_run(&t, 2000);
    return cut.number;
}

static enum status seal_of(uint64_t cut)
{
    const struct archive_request a = {ARCHIVE_SEAL, group, .to = cut};

    return ask(a)->status;
}

static void set_stream(uint64_t ms)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("default")};
    struct buf value = {0};

    keyspace_change_encode(
        &(struct keyspace_change){KEYSPACE_ALTER, KEYSPACE_SET_STREAM,
                                  .stream_ms = ms}, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(trial_elect(&t, 0), "", o, NULL)->status, 0);
    buf_release(&value);
}

static void write_kib(unsigned kib)
{
    static const char value[VALUE_KIB * KIB];
    struct operation o = {.op = OP_SET, .value = slice_of(value, sizeof value)};
    char key[16];

    for (unsigned i = 0; i < kib / VALUE_KIB; i++) {
        snprintf(key, sizeof key, "{a}%u", i);
        o.key = slice_str(key);
        assert_int_equal(ask_op(&t.c.nodes[0], "", o, NULL)->status, STATUS_OK);
    }
    trial_run(&t, 4000);
}

static struct sim_node *follower(void)
{
    return trial_other(&t, trial_elect(&t, group));
}

static uint64_t stored_kib(enum layout_history kind)
{
    const struct mem_table *m = &cluster_replica(follower(), group)->open->live;
    uint64_t bytes = 0;

    for (unsigned i = 0; i < m->n; i++) {
        const struct slice key = mem_row_key(&m->v[i]);

        if (key.data[0] == LAYOUT_HISTORY && key.data[1] == kind)
            bytes += m->v[i].bytes->size;
    }
    return bytes / KIB;
}

static struct history_vitals vitals(void)
{
    struct history_vitals sum = {0};

    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + t.c.o.nodes; n++)
        for (unsigned i = 0; n->up && i < n->n_loops; i++)
            history_vitals_add(n->loops[i].shard, &sum);
    return sum;
}

/* Limits one follower; the other nodes have plenty of room. */
static void limit_kib(uint64_t kib)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        t.c.nodes[i].history_bytes = UINT32_MAX;
    follower()->history_bytes = kib * KIB;
}

static void remove_group(uint64_t linger_ms)
{
    const struct map_change c = {.kind = MAP_GROUP_LEAVE, .group = group,
                                 .value = linger_ms};

    assert_int_equal(moves_change(&c), STATUS_OK);
    trial_run(&t, 20000);
    assert_int_equal(map_slots_of(moves_map(), group), 0);
}

static void expect_plan(const char *text)
{
    const struct operation o = {.op = OP_PLAN, .key = slice_str("-")};
    const struct slice plan = ask_op(trial_elect(&t, 0), "", o, NULL)->value;

    assert_non_null(memmem(plan.data, plan.size, text, strlen(text)));
}

/* Would break: a busy group cannot use what the quiet ones leave. */
TEST(only_the_largest_parts_shrink)
{
    uint64_t parts[] = {500, 0, 10, 70};

    assert_int_equal(trimmer_limit(parts, 4, 580), 0);
    assert_int_equal(trimmer_limit(parts, 4, 579), 499);
    assert_int_equal(trimmer_limit(parts, 4, 100), 45);
    assert_int_equal(trimmer_limit(parts, 4, 0), 1);
}

/* Would break: the operator is sent to the wrong place. */
TEST(the_first_stalled_stage_is_blamed)
{
    struct archive_status a = {.interval_ms = 1000, .now_ms = HOUR, .agent = 1,
                               .blocker = BLOCKER_NO_LEADER,
                               .blocker_group = 3};

    assert_string_equal(archive_vitals_of(&a).blocker, "group 3 has no leader");
    a.last_ms = a.now_ms;
    assert_non_null(strstr(archive_vitals_of(&a).blocker, "does not keep up"));
    a.archived_ms = a.now_ms;
    assert_non_null(strstr(archive_vitals_of(&a).blocker, "base backup"));
    a.interval_ms = HOUR;
    assert_string_equal(archive_vitals_of(&a).blocker, "");
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: events outlive their retention, or trims never end. */
FIXTURE_TEST(an_idle_group_trims_expired_events)
{
    uint64_t applied;

    set_stream(60000);
    write_kib(64);
    trial_run(&t, 54000);
    assert_in_range(stored_kib(HISTORY_EVENT), 64, 65);
    trial_run(&t, 4000);
    assert_int_equal(stored_kib(HISTORY_EVENT), 0);
    assert_int_equal(vitals().shortened.group, 0);
    applied = trial_replica(follower(), group)->applied;
    trial_run(&t, 5000);
    assert_int_equal(trial_replica(follower(), group)->applied, applied);
}

/* Would break: a follower's disk fills, or its replica diverges. */
FIXTURE_TEST(a_followers_limit_shortens_the_stream)
{
    set_stream(HOUR);
    limit_kib(512);
    write_kib(1024);
    assert_in_range(stored_kib(HISTORY_EVENT), 384, 512);
    assert_int_equal(vitals().shortened.group, group);
    assert_string_equal(vitals().shortened.keyspace, "default");
    set_stream(60000);
    trial_run(&t, 60000);
    assert_int_equal(vitals().shortened.group, 0);
}

/* Would break: history stops writes, or a short stall of the log erases it. */
FIXTURE_TEST(history_yields_to_a_filling_disk)
{
    struct sim_node *n = follower();

    set_stream(HOUR);
    limit_kib(2048);
    write_kib(1024);
    n->nearly_full = true;
    trial_run(&t, 4000);
    n->nearly_full = false;
    assert_true(stored_kib(HISTORY_EVENT) >= 1024);
    n->capacity = UINT64_C(5120) * KIB; /* 4 MiB besides the keys */
    trial_run(&t, 30000);
    assert_in_range(stored_kib(HISTORY_EVENT), 384, 520);
    n->capacity = 1;
    trial_run(&t, 4000);
    n->capacity = 0;
    assert_in_range(stored_kib(HISTORY_EVENT), 128, 256);
}

/* Would break: writes fill a follower's disk before its trims take effect, or
 * stay slow afterwards. */
FIXTURE_TEST(writes_slow_down_until_space_is_freed)
{
    const struct replica *leader = trial_replica(trial_elect(&t, group), group);
    struct sim_node *n = follower();

    for (unsigned i = 0; *state && !(group % n->n_loops); i++) {
        assert_true(i < t.c.o.nodes); /* some follower uses a later shard */
        if (&t.c.nodes[i] != trial_elect(&t, group))
            n = &t.c.nodes[i];
    }
    set_stream(HOUR);
    limit_kib(4096);
    write_kib(1024);
    assert_int_equal(leader->jobs->slowdown.rate, 0);
    n->capacity = UINT64_C(3072) * KIB;
    for (unsigned i = 0; i < 200 && !leader->jobs->slowdown.rate; i++)
        trial_run(&t, 10);
    assert_int_not_equal(leader->jobs->slowdown.rate, 0);
    trial_run(&t, 20000);
    assert_int_equal(leader->jobs->slowdown.rate, 0);
    n->capacity = 0;
}

static int setup_sharded(void **state)
{
    *state = &t;
    return setup(state);
}

TEST_WITH(writes_slow_down_with_several_shards, setup_sharded, teardown)
{
    writes_slow_down_until_space_is_freed(state);
}

/* Would break: images are lost before they are archived, or kept for ever. */
FIXTURE_TEST(images_stay_until_archived_or_stopped)
{
    set_archive(ARCHIVE_START);
    write_kib(64);
    trial_run(&t, 30000);
    assert_in_range(stored_kib(HISTORY_IMAGE), 64, 65);
    assert_non_null(strstr(vitals().archive.blocker, "no agent"));
    assert_int_equal(seal_of(archive_all()), STATUS_OK);
    assert_int_equal(stored_kib(HISTORY_IMAGE), 0);
    assert_string_equal(vitals().archive.blocker, "");
    /* The cluster is idle, so its last cut may have been that old. */
    assert_in_range(vitals().archive.lag_ms, 1500, 2500 + ARCHIVE_IDLE_MAX_MS);
    write_kib(64);
    set_archive(ARCHIVE_STOP);
    write_kib(64);
    assert_int_equal(stored_kib(HISTORY_IMAGE), 0);
    assert_int_equal(vitals().gaps, 0);
}

/* Would break: a dead agent fills a disk, or takes the streams' share. */
FIXTURE_TEST(a_dead_agent_causes_a_reported_gap)
{
    uint64_t cut;

    set_archive(ARCHIVE_START);
    set_stream(HOUR);
    limit_kib(1024);
    cut = archive_all();
    write_kib(384);
    assert_int_equal(vitals().gaps, 0);
    write_kib(384);
    assert_int_equal(stored_kib(HISTORY_IMAGE), 0);
    assert_true(stored_kib(HISTORY_EVENT) > 384);
    assert_int_equal(seal_of(cut), STATUS_COMPACTED);
    assert_int_equal(vitals().gaps, 1);
    assert_int_equal(vitals().gap_group, group);
    trial_run(&t, 2000);
    assert_int_equal(seal_of(archive_all()), STATUS_OK);
    assert_int_equal(vitals().gaps, 0);
}

/* Would break: removing a group tears a gap into the archive. */
FIXTURE_TEST(a_removed_group_waits_for_the_agent)
{
    set_archive(ARCHIVE_START);
    archive_all();
    remove_group(0);
    expect_plan("last changes are not archived");
    archive_all();
    trial_run(&t, 2000);
    assert_null(map_group_find(moves_map(), group));
}

/* Would break: a cursor within the retention gets COMPACTED. */
FIXTURE_TEST(a_removed_group_waits_for_its_stream)
{
    set_stream(60000);
    remove_group(1);
    trial_run(&t, 35000);
    expect_plan("serves change streams");
    trial_run(&t, 25000);
    assert_null(map_group_find(moves_map(), group));
}

/* Would break: the advice in `status` does not work. */
FIXTURE_TEST(an_operator_can_end_both_waits)
{
    set_archive(ARCHIVE_START);
    set_stream(HOUR);
    remove_group(1);
    set_archive(ARCHIVE_STOP);
    expect_plan("--linger 0");
    remove_group(0);
    assert_null(map_group_find(moves_map(), group));
}
