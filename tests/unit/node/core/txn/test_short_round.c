/* test_short_round.c - transaction rounds that overlap, or that read keys
 * before locking them, in a simulated cluster. */
#include "tests/unit/node/core/txn/crossing.h"

#include "proto/call/eval.h"

enum { SYNC_MS = 40, MESSAGE_MS = 5 };

static void set_sync(unsigned ms)
{
    sim.c.delay_max = sim.c.disk_max = sim.c.store_max = sim.c.mail_max = 0;
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        sim.c.nodes[i].disk.lag_ms = ms;
}

/* Starts a cluster with one replica per group, so that no groups share a
 * disk. */
static int unreplicated(void **state UNUSED)
{
    crossing_begin(1);
    return 0;
}

static void set(const char *key, const char *value)
{
    struct operation o = on_key(OP_SET, key);

    o.value = slice_str(value);
    assert_int_equal(done(key, o)->r.status, STATUS_OK);
}

static struct told *increment(unsigned conn)
{
    return ask(leader_of(X), conn, multi("incr %s; incr %s", Y, Z), 0);
}

static struct told *script(const char *source, const char *key, unsigned flags)
{
    const struct slice words[] = {slice_str(source), slice_str("1"),
                                  slice_str(key)};
    struct operation o;

    buf_clear(&room);
    assert_null(eval_encode(words, ARRAY_LEN(words), false, &room, &o));
    o.flags |= flags;
    return ask(leader_of(flags ? X : key), 2, o, 0);
}

/* Sends a script that increments Y. It declares so many keys that it fills a
 * round (a coordinator's batch of transactions) by itself. */
static struct told *full_round(void)
{
    struct slice words[2 + 2048] = {slice_str("i"), slice_str("2048")};
    struct operation o;

    for (unsigned i = 2; i < ARRAY_LEN(words); i++)
        words[i] = slice_str(Y);
    buf_clear(&room);
    assert_null(eval_encode(words, ARRAY_LEN(words), false, &room, &o));
    o.flags |= OPERATION_ANY_GROUP;
    return ask(leader_of(X), 1, o, 0);
}

/* ---- sequential commits ---- */

/* Runs until `x` gets the reply `answer`, and returns how many sequential Raft
 * commits that took. Entries in flight together count as one. Elapsed time is
 * no measure, since it includes the log's own writes, such as new segments. */
static unsigned commits_until(struct told *x, const char *answer)
{
    struct replica *const r[] = {replica_of(X), replica_of(Y), replica_of(Z)};
    unsigned commits = 0;

    while (!x->answered) {
        uint64_t last[ARRAY_LEN(r)];
        bool busy = false;
        for (unsigned i = 0; i < ARRAY_LEN(r); i++)
            busy |= r[i]->committed < group_last(r[i]->raft);
        trial_run(&sim, busy ? MESSAGE_MS : 1);
        for (unsigned i = 0; i < ARRAY_LEN(r); i++)
            last[i] = busy ? group_last(r[i]->raft) : 0;
        for (unsigned i = 0; i < ARRAY_LEN(r); i++)
            while (r[i]->committed < last[i])
                trial_run(&sim, 1);
        commits += busy;
    }
    assert_string_equal(x->text, answer);
    return commits;
}

/* Builds a chain of `depth` links from Y, in which each value names the next
 * key. The script "c" follows it without declaring the keys. */
static void make_chain(unsigned depth)
{
    char key[16], next[16];

    snprintf(key, sizeof key, "%s", Y);
    for (unsigned i = 0; i < depth; i++) {
        snprintf(next, sizeof next, "link%u", i);
        set(key, next);
        memcpy(key, next, sizeof key);
    }
}

static unsigned commits_of_chain(const char *depth)
{
    set_sync(0);
    trial_run(&sim, 300);
    set_sync(SYNC_MS);
    return commits_until(script("c", Y, OPERATION_ANY_GROUP), depth);
}

#define FIXTURE_TEST(f) TEST_WITH(f, unreplicated, crossing_end)

/* Would break: a script that follows a chain of undeclared keys needs one Raft
 * commit to lock each of them. */
FIXTURE_TEST(undeclared_keys_cost_one_commit_at_most)
{
    make_chain(1);
    assert_int_equal(commits_of_chain("1"), 3);
    /* A repeated run of the script saves one commit. */
    assert_int_equal(commits_of_chain("1"), 2);
    make_chain(16);
    assert_int_equal(commits_of_chain("16"), 3);
    assert_int_equal(commits_of_chain("16"), 2);
}

static unsigned commits_of_three_full_rounds(void)
{
    set_sync(SYNC_MS);
    full_round();
    full_round();
    return commits_until(full_round(), "3");
}

/* Returns how many sequential Raft commits a transaction takes if its client
 * sends it while the groups are still committing the previous one. */
static unsigned commits_of_client_in_loop(void)
{
    set_sync(SYNC_MS);
    text_of(increment(1));
    trial_run(&sim, MESSAGE_MS);
    return commits_until(increment(1), "[2 2]");
}

FIXTURE_TEST(a_round_takes_two_commits)
{
    assert_int_equal(commits_of_client_in_loop(), 2);
    set(Y, "0");
    assert_int_equal(commits_of_three_full_rounds(), 6);
}

/* Would break: of two clients whose transactions were batched together, the
 * first to send again gets a batch of its own, and from then on they wait for
 * each other. */
FIXTURE_TEST(clients_of_one_round_share_the_next)
{
    set_sync(SYNC_MS);
    increment(1);
    text_of(increment(2));
    increment(1);
    trial_run(&sim, 10);
    assert_string_equal(text_of(increment(2)), "[4 4]");
    assert_int_equal(leader_of(X)->loops[0].shard->counts.rounds, 2);
}

/* ---- other clients ---- */

static bool is_held(struct trial *trial, void *replica)
{
    return !is_released(trial, replica);
}

/* Queues three transactions that each fill a coordinator's batch, and waits
 * until the first has locked Y. */
static void begin_rounds(void)
{
    set_sync(SYNC_MS);
    for (unsigned i = 0; i < 3; i++)
        full_round();
    trial_wait(&sim, 1000, is_held, replica_of(Y), "a lock");
}

FIXTURE_TEST(a_read_goes_before_the_next_round)
{
    begin_rounds();
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "1");
}

FIXTURE_TEST(a_write_goes_before_the_next_round)
{
    begin_rounds();
    assert_string_equal(done(Y, on_key(OP_INCR, Y))->text, "2");
}

FIXTURE_TEST(a_script_goes_before_the_next_round)
{
    begin_rounds();
    assert_string_equal(text_of(script("rw", Y, 0)), "2");
}

/* Creates a list with the element 1, in Y's group but not in its slot, and
 * returns its key. */
static const char *list_beside_y(void)
{
    static char key[16];
    unsigned i = 0;

    do
        snprintf(key, sizeof key, "list%u", i++);
    while (group_of(key) != group_of(Y));
    text_of(ask(leader_of(X), 1, multi("rpush %s 1; set {%s}1 7", key, Y), 0));
    trial_run(&sim, 100);
    return key;
}

/* Would break: a SORT is refused on every attempt because back-to-back
 * transactions keep the keys of its pattern locked. */
FIXTURE_TEST(a_sort_waits_for_the_keys_of_its_pattern)
{
    const char *list = list_beside_y();
    struct operation o;
    char line[80];

    begin_rounds();
    snprintf(line, sizeof line, "sort_ro %s get {%s}*", list, Y);
    assert_string_equal(done(Y, typed_call(line, &room))->text, "['7']");
    begin_rounds();
    snprintf(line, sizeof line, "sort %s by {%s}* store %s", list, Y, list);
    assert_string_equal(done(Y, typed_call(line, &room))->text, "1");
    begin_rounds();
    o = typed_exec((struct exec){0}, line, &room);
    o.key = slice_str(list);
    assert_string_equal(done(Y, o)->text, "[1]");
}

/* Would break: an MSET that spans several log entries waits only for the lock
 * on its first key, so back-to-back transactions on another key make every
 * attempt fail. */
FIXTURE_TEST(a_write_in_parts_waits_for_all_its_keys)
{
    char line[10000];

    snprintf(line, sizeof line, "mset %s %09000d {%s}1 v", list_beside_y(), 0,
             Y);
    begin_rounds();
    assert_int_equal(done(Y, typed_call(line, &room))->r.status, STATUS_OK);
}

/* Would break: back-to-back transactions keep a slot locked, so its expired key
 * is never removed. */
FIXTURE_TEST(a_key_expires_between_rounds)
{
    const struct shard *s = leader_of(Y)->loops[0].shard;

    set_sync(SYNC_MS);
    text_of(ask(leader_of(X), 1, multi("set {%s}old 1 px 500", Y), 0));
    for (unsigned i = 0; i < 10; i++)
        text_of(increment(1));
    assert_int_equal(s->counts.expired, 1);
}

/* ---- failures ---- */

/* Would break: the script's result depends on a stale value read before the
 * lock. */
FIXTURE_TEST(a_write_after_a_peek_is_seen)
{
    struct operation cut = on_key(OP_DELETE, "link0");
    struct told *x;

    make_chain(3);
    commits_of_chain("3");
    trial_run(&sim, 3ul * SYNC_MS);
    /* This delete enters the log before the script's lock does. */
    ask(leader_of("link0"), 1, cut, 0);
    x = script("c", Y, OPERATION_ANY_GROUP);
    assert_string_equal(text_of(x), "1");
}

/* Would break: a group refuses a transaction's commit and the coordinator does
 * not resend it, so the slots stay locked until the group queries the
 * outcome. */
FIXTURE_TEST(a_refused_commit_is_sent_again_after_a_lock)
{
    struct shard *s = leader_of(Y)->loops[0].shard;
    struct told *first = increment(1), *second;

    set_sync(0);
    text_of(first);
    s->log_full = true;
    second = increment(1);
    trial_run(&sim, 2);
    s->log_full = false;
    assert_false(is_released(&sim, replica_of(Y)));
    trial_run(&sim, 12);
    assert_true(is_released(&sim, replica_of(Y)));
    assert_string_equal(text_of(second), "[2 2]");
}
