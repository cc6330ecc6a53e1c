/* test_flusher.c - a flush in its participants: by range, or page by page. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/jobs/jobs.h"
#include "node/core/watch/watches.h"
#include "proto/call/eval.h"
#include "proto/op/flushdb.h"
#include "proto/op/keyspace.h"
#include "tests/unit/node/core/slot_moves.h"

enum { MANY = 5000, WATCHER = 20, STOPPED_MS = 8000 };
enum { VIEWS_MAX = 16, IDLE_MS = 60000 }; /* as in flush_views.c */

static unsigned deletes;  /* that the watch was told */
static unsigned previous; /* those of them with the old value */
static unsigned put_at;   /* `deletes` at its last PUT */
static uint64_t through;  /* of its last part */
static unsigned watch_flags;

/* Adds `n` keys to the group of `tag`. */
static void fill(const char *tag, unsigned n)
{
    struct buf line = {0};

    for (unsigned i = 0; i < n; i++) {
        char pair[32];
        buf_append(&line, pair,
                   (size_t)snprintf(pair, sizeof pair, " {%s}%u v", tag, i));
        if (i % 1000 != 999 && i + 1 < n)
            continue;
        assert_string_equal(
            done(X, multi("mset%.*s", (int)line.size, line.data))->text,
            "[+OK]");
        buf_clear(&line);
    }
    buf_release(&line);
    trial_run(&sim, 500);
}

/* Sends a MULTI of a flush and an INCR of Y. */
static struct told *flush(void)
{
    struct operation o = flushdb_operation(FLUSHDB_THIS);
    struct buf steps = {0};
    char line[16];

    operation_encode(&o, &steps);
    snprintf(line, sizeof line, "incr %s", Y);
    o = typed_call(line, &room);
    operation_encode(&o, &steps);
    buf_clear(&room);
    eval_encode_multi(&(struct exec){.n_calls = 2, .calls = buf_slice(&steps)},
                      &room);
    buf_release(&steps);
    o = eval_of_multi(slice_str(""), buf_slice(&room));
    o.flags = OPERATION_ANY_GROUP;
    return ask(leader_of(X), 0, o, n_asked + 1);
}

static unsigned rows_of(const char *key, enum layout_kind kind)
{
    return asking_rows(leader_of(key), group_of(key), kind);
}

static uint64_t count_deletes(void *arg UNUSED, struct sim_node *n UNUSED,
                              const struct effect *e)
{
    struct watch_event event;
    struct watch_part part;

    assert_int_equal(watch_part_decode(e->watch.part, &part), STATUS_OK);
    while (watch_part_event(&part, &event)) {
        deletes += event.kind == CHANGE_DELETE;
        previous += slice_equal(event.previous, slice_str("v"));
        put_at = event.kind == CHANGE_PUT ? deletes : put_at;
    }
    through = part.through;
    return 0;
}

/* Watches a prefix in the group of Y; from now on if `after` is 0. */
static struct told *watch_prefix(const char *prefix, uint64_t after)
{
    struct buf body = {0};
    struct told *x;

    sim.c.judge.part = count_deletes;
    watch_encode(&(struct watch_request){.group = group_of(Y), .after = after,
                                         .flags = watch_flags |
                                                  (after ? 0 : WATCH_FROM_NOW),
                                         .kind = WATCH_PREFIX,
                                         .begin = slice_str(prefix)},
                 &body);
    x = ask(leader_of(Y), WATCHER,
            (struct operation){.op = OP_WATCH, .value = buf_slice(&body)}, 0);
    watch_flags = 0;
    buf_release(&body);
    return x;
}

static struct told *watch(uint64_t after)
{
    struct told *x = watch_prefix("", after);

    deletes = previous = put_at = 0;
    trial_run(&sim, 200);
    return x;
}

/* Watches the keys of fill(Y) whose numbers start with `digits`. */
static struct told *watch_numbers(const char *digits, uint64_t after)
{
    char prefix[32];

    snprintf(prefix, sizeof prefix, "{%s}%s", Y, digits);
    return watch_prefix(prefix, after);
}

static bool has_deletes(struct trial *trial UNUSED, void *arg UNUSED)
{
    return deletes;
}

/* Breaks if the work of a flush grows with the number of keys. */
CROSSING_TEST(many_keys_go_in_one_entry)
{
    uint64_t before;

    fill(Y, MANY);
    fill(Z, 3);
    before = replica_of(Y)->applied;
    assert_string_equal(text_of(flush()), "[+OK 1]");
    assert_in_range(replica_of(Y)->applied - before, 1, 7);
    assert_int_equal(rows_of(Y, LAYOUT_DATA), 1);
    assert_int_equal(rows_of(Y, LAYOUT_FLUSH), 1);
    assert_int_equal(rows_of(Z, LAYOUT_DATA), 0);
}

/* Breaks if keyspace notifications make a flush delete key by key. */
CROSSING_TEST(notifications_do_not_prevent_a_range_deletion)
{
    const struct map_change all = {.kind = MAP_NOTIFY, .value = UINT32_MAX};
    uint64_t before;

    assert_int_equal(moves_change(&all), STATUS_OK);
    fill(Y, MANY);
    before = replica_of(Y)->applied;
    assert_string_equal(text_of(flush()), "[+OK 1]");
    assert_in_range(replica_of(Y)->applied - before, 1, 7);
}

static enum status set_fenced(uint64_t token)
{
    struct operation o = on_key(OP_SET, Y);

    o.value = slice_str("1");
    o.flags = OPERATION_IF_FENCE;
    o.fence = token;
    return done(Y, o)->r.status;
}

/* Breaks if a former lock holder can write again after a flush. */
CROSSING_TEST(fencing_tokens_outlast_a_range_deletion)
{
    fill(Y, 500);
    assert_int_equal(set_fenced(7), STATUS_OK);
    assert_string_equal(text_of(flush()), "[+OK 1]");
    assert_int_equal(rows_of(Y, LAYOUT_FLUSH), 1);
    assert_int_equal(set_fenced(6), STATUS_FENCED);
    assert_int_equal(set_fenced(7), STATUS_OK);
}

enum { LIMIT = 600, KEYS = 500 };

static void alter(struct keyspace_change change)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("default")};

    change.action = KEYSPACE_ALTER;
    buf_clear(&room);
    keyspace_change_encode(&change, &room);
    o.value = buf_slice(&room);
    assert_int_equal(ask_op(leader_of(X), "", o, NULL)->status, STATUS_OK);
    trial_run(&sim, 2000);
}

/* Limits the keyspace to LIMIT keys, with these further settings. */
static void limit_keys(uint32_t set)
{
    alter((struct keyspace_change){.keys_max = LIMIT,
                                   .set = KEYSPACE_SET_KEYS | set});
}

/* With a change stream, a flush deletes by pages. */
static void add_stream(void)
{
    alter((struct keyspace_change){.stream_ms = 3600000,
                                   .set = KEYSPACE_SET_STREAM});
}

/* Breaks if a group reports its usage before it has applied the flush. */
CROSSING_TEST(other_groups_can_use_the_freed_quota_at_once)
{
    const struct shard *s = leader_of(Z)->loops[0].shard;

    limit_keys(0);
    fill(Y, KEYS / 4);
    trial_run(&sim, 500);
    sim.c.disk_max = 40;
    assert_string_equal(text_of(flush()), "[+OK 1]");
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "1");
    trial_run(&sim, 20); /* for the report to arrive */
    assert_in_range(quotas_find(&s->jobs->tenancy.quotas, 0)->keys, 0, 1);
}

/* Breaks if flushed keys still count as usage, or stay in the index. */
CROSSING_TEST(eviction_starts_afresh_after_a_range_deletion)
{
    char tag[16];

    limit_keys(KEYSPACE_SET_EVICT_OLDEST);
    fill(Y, KEYS);
    assert_string_equal(text_of(flush()), "[+OK 1]");
    assert_int_equal(rows_of(Y, LAYOUT_FLUSH), 1);
    assert_int_equal(rows_of(Y, LAYOUT_EVICTION), 1);
    fill(Y, KEYS);
    trial_run(&sim, 2000);
    assert_int_equal(rows_of(Y, LAYOUT_DATA), KEYS + 1);
    snprintf(tag, sizeof tag, "%s}more{", Y);
    fill(tag, LIMIT - KEYS + 20);
    trial_run(&sim, 2000);
    assert_in_range(rows_of(Y, LAYOUT_DATA), KEYS, LIMIT);
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "!NOT_FOUND");
}

/* Breaks if a watch makes a flush delete key by key, or gets a later change
 * before a flushed key. */
CROSSING_TEST(an_open_watch_is_told_each_key_afterward)
{
    struct told *watching;
    uint64_t before;

    fill(Y, MANY);
    watch_flags = WATCH_PREVIOUS;
    watching = watch(0);
    before = replica_of(Y)->applied;
    assert_string_equal(text_of(flush()), "[+OK 1]");
    assert_in_range(replica_of(Y)->applied - before, 1, 7);
    trial_run(&sim, 2000);
    assert_int_equal(deletes, MANY);
    assert_int_equal(previous, MANY);
    assert_int_equal(put_at, MANY);
    assert_false(watching->answered);
    assert_int_equal(rows_of(Y, LAYOUT_DATA), 1);
}

/* Breaks if a watch of a few keys makes a flush delete all keys one by one. */
CROSSING_TEST(keys_that_nobody_watches_go_by_range)
{
    struct told *watching[2];

    fill(Y, 4 * MANY);
    deletes = 0;
    watching[0] = watch_numbers("1999", 0);
    watching[1] = watch_numbers("9999", 0);
    trial_run(&sim, 200);
    assert_string_equal(text_of(flush()), "[+OK 1]");
    trial_run(&sim, 500);
    assert_int_equal(deletes, 11 + 1);
    assert_false(watching[0]->answered || watching[1]->answered);
    assert_int_equal(rows_of(Y, LAYOUT_DATA), 1);
    assert_int_equal(rows_of(Y, LAYOUT_FLUSH), 1);
}

/* A library whose queue is full ends its request, and repeats it later.
 *
 * Breaks if a part claims the flush's version before its last key. */
CROSSING_TEST(a_watch_resumes_within_the_keys_of_a_flush)
{
    struct event cancel = {
        .type = EVENT_WATCH_CANCEL,
        .watch_cancel = {{.conn = UINT64_C(1) << 32 | (FIRST_PLACE + WATCHER)},
                         true}};
    struct told *watching;

    fill(Y, MANY);
    watch(0);
    flush();
    trial_wait(&sim, 5000, has_deletes, NULL, "the first keys");
    assert_true(deletes < MANY);
    loop_step(&sim.c, &leader_of(Y)->loops[0], &cancel);
    trial_run(&sim, 2000);
    watching = watch(through);
    trial_run(&sim, 2000);
    assert_int_equal(deletes, MANY);
    assert_int_equal(put_at, MANY);
    assert_false(watching->answered);
}

/* Breaks if the watch continues, so that its client keeps deleted keys. */
CROSSING_TEST(a_watch_that_was_away_is_compacted)
{
    uint64_t after;

    fill(Y, MANY);
    after = replica_of(Y)->watched->recent.through;
    assert_string_equal(text_of(flush()), "[+OK 1]");
    assert_string_equal(text_of(watch(after)), "!COMPACTED");
}

CROSSING_TEST(a_flush_is_completed_after_all_nodes_crash)
{
    add_stream();
    fill(Y, MANY);
    fill(Z, MANY);
    watch(0);
    flush();
    trial_wait(&sim, 5000, has_deletes, NULL, "the first page");
    assert_true(deletes < MANY);
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        start_crash(&sim.c, &sim.c.nodes[i]);
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        start_node(&sim.c, &sim.c.nodes[i]);
    leader_of(X);
    trial_run(&sim, 8000);
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "1");
    assert_int_equal(rows_of(Y, LAYOUT_DATA), 1);
    assert_int_equal(rows_of(Z, LAYOUT_DATA), 0);
}

static uint64_t take_late(void *arg, struct sim_node *n, const struct effect *e)
{
    count_deletes(arg, n, e);
    return STOPPED_MS;
}

/* Breaks if the pages wait for a watch, while the flush holds its locks. */
CROSSING_TEST(a_watch_that_does_not_read_delays_no_page)
{
    struct told *watching;
    uint64_t began, usual;

    add_stream();
    fill(Y, MANY);
    began = sim.c.now;
    assert_string_equal(text_of(flush()), "[+OK 1]");
    usual = sim.c.now - began;
    fill(Y, MANY);
    watching = watch(0);
    sim.c.judge.part = take_late;
    began = sim.c.now;
    assert_string_equal(text_of(flush()), "[+OK 1]");
    assert_in_range(sim.c.now - began, 0, 2 * usual);
    sim.c.judge.part = count_deletes;
    trial_run(&sim, STOPPED_MS + 1000);
    assert_int_equal(deletes, MANY + 1);
    assert_false(watching->answered);
}

static uint64_t take_too_late(void *arg, struct sim_node *n,
                              const struct effect *e)
{
    count_deletes(arg, n, e);
    return deletes ? IDLE_MS + 2000 : 0;
}

/* Stops a watch within the keys of a flush. */
static struct told *stop_in_listing(void)
{
    struct told *watching;

    fill(Y, MANY);
    watching = watch(0);
    sim.c.judge.part = take_too_late;
    assert_string_equal(text_of(flush()), "[+OK 1]");
    trial_wait(&sim, 5000, has_deletes, NULL, "the first keys");
    sim.c.judge.part = count_deletes;
    assert_non_null(leader_of(Y)->loops[0].views.first[PIN_SHARD]);
    return watching;
}

/* Breaks if a stopped watch pins a view forever, or misses keys silently. */
CROSSING_TEST(a_view_that_nobody_reads_is_released)
{
    struct told *watching = stop_in_listing();

    trial_run(&sim, IDLE_MS + 1000);
    assert_null(leader_of(Y)->loops[0].views.first[PIN_SHARD]);
    assert_string_equal(text_of(watching), "!COMPACTED");
    assert_int_equal(put_at, 0);
}

CROSSING_TEST(a_view_ends_with_its_leader)
{
    struct told *watching = stop_in_listing();
    struct sim_node *former = leader_of(Y);

    trial_isolate(&sim, former, true);
    trial_run(&sim, 5000);
    assert_null(former->loops[0].views.first[PIN_SHARD]);
    assert_string_equal(text_of(watching), "!NOT_LEADER");
    assert_string_equal(text_of(watch(through)), "!COMPACTED");
    trial_isolate(&sim, former, false);
}

/* Breaks if each flush pins one more view while a watch is behind. */
CROSSING_TEST(a_group_keeps_only_its_last_views)
{
    uint64_t after[VIEWS_MAX + 1];
    struct told *watching;

    watch_prefix("none", 0);
    for (unsigned i = 0; i < ARRAY_LEN(after); i++) {
        fill(Y, KEYS);
        after[i] = replica_of(Y)->watched->recent.through;
        assert_string_equal(text_of(flush()), "[+OK 1]");
    }
    assert_string_equal(text_of(watch(after[0])), "!COMPACTED");
    watching = watch(after[1]);
    trial_run(&sim, 5000);
    assert_int_equal(deletes, VIEWS_MAX * (KEYS + 1));
    assert_false(watching->answered);
}

/* Z's group has finished its part when a key is written there. The key's slot
 * then moves to Y's group, which has many pages to delete.
 *
 * Breaks if those pages delete the key, although it is newer than the flush. */
CROSSING_TEST(a_slot_that_arrives_during_a_flush_keeps_its_keys)
{
    const char key[] = {'~', '{', Z[0], '}', 0}; /* in the last page */
    const uint64_t move = moves_map()->next_move;
    struct told *flushing;

    add_stream();
    fill(Y, 4 * MANY);
    watch(0);
    flushing = flush();
    trial_wait(&sim, 5000, has_deletes, NULL, "the first page");
    trial_wait(&sim, 5000, is_released, replica_of(Z), "the end of Z's part");
    assert_int_equal(done(Z, on_key(OP_INCR, key))->r.status, STATUS_OK);
    moves_one(slot_of(slice_str(key)), group_of(Y));
    moves_wait(move);
    assert_true(rows_of(Y, LAYOUT_DATA) > MANY); /* pages are left */
    assert_string_equal(text_of(flushing), "[+OK 1]");
    assert_string_equal(done(Y, on_key(OP_GET, key))->text, "1");
    assert_int_equal(rows_of(Y, LAYOUT_DATA), 2);
}
