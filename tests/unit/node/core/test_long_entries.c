/* test_long_entries.c - what other clients see while an entry is paused. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/txn/progress.h"
#include "node/machine/host/spill.h"
#include "proto/op/scan.h"

enum { WRITER, READER, OTHER };

static char neighbor[8]; /* a key of Y's group, in another slot */

static void set_interval(struct sim_node *n, unsigned steps)
{
    struct applying *a = &trial_replica(n, group_of(Y))->apply;

    for (unsigned i = 0; i < ARRAY_LEN(a->steps); i++) {
        a->steps[i].pause.interval = steps;
        a->steps[i].pause.used = 0;
    }
}

static int start(void **state UNUSED)
{
    unsigned n = 0;

    crossing_begin(3);
    do
        snprintf(neighbor, sizeof neighbor, "n%u", n++);
    while (group_of(neighbor) != group_of(Y));
    done(Y, on_key(OP_INCR, Y));
    done(Y, on_key(OP_INCR, neighbor));
    return 0;
}

#define LONG_TEST(f) TEST_WITH(f, start, crossing_end)

static bool is_paused(struct trial *trial UNUSED, void *node)
{
    return trial_replica(node, group_of(Y))->apply.state == APPLY_PAUSED;
}

/* Adds 1,000 to Y in one entry, which takes node `slow` over a second. */
static struct told *begin_long_entry(struct sim_node *slow)
{
    struct buf lines = {0};
    struct operation o;
    struct told *x;

    for (unsigned i = 0; i < 1000; i++) {
        if (i)
            buf_u8(&lines, ';');
        buf_append(&lines, "incr ", 5);
        buf_append(&lines, Y, 1);
    }
    buf_u8(&lines, 0);
    o = multi("%s", (const char *)lines.data);
    o.flags = 0;
    o.key = slice_str(Y);
    buf_release(&lines);
    set_interval(slow, 10);
    x = ask(leader_of(Y), WRITER, o, n_asked);
    trial_wait(&sim, 500, is_paused, slow, "a pause");
    trial_run(&sim, 50);
    return x;
}

static struct told *get(struct sim_node *n, unsigned conn, const char *key)
{
    return ask(n, conn, on_key(OP_GET, key), 0);
}

LONG_TEST(reads_and_other_groups_do_not_wait)
{
    struct sim_node *leader = leader_of(Y);
    const uint64_t term = replica_of(Y)->term;
    struct told *entry = begin_long_entry(leader);

    for (unsigned i = 0; i < 3; i++) {
        struct sim_node *n = &sim.c.nodes[i];
        assert_string_equal(text_of(get(n, READER, neighbor)), "1");
        assert_string_equal(text_of(get(n, READER, Y)), "1"); /* no part */
        text_of(ask(n, OTHER, on_key(OP_INCR, Z), 0));
    }
    assert_false(entry->answered);
    text_of(entry);
    assert_string_equal(text_of(get(leader, READER, Y)), "1001");
    assert_int_equal(replica_of(Y)->term, term);
}

/* Breaks if a read misses its connection's write, or holds up other readers
 * whose requests the same node forwards. */
LONG_TEST(a_read_waits_only_for_the_writes_of_its_connection)
{
    struct sim_node *leader = leader_of(Y), *other = trial_other(&sim, leader);
    struct told *entry = begin_long_entry(leader);
    struct told *own = get(leader, WRITER, Y), *forwarded;

    ask(other, OTHER, on_key(OP_INCR, neighbor), 0);
    forwarded = get(other, OTHER, neighbor);
    assert_string_equal(text_of(get(other, READER, neighbor)), "1");
    assert_false(entry->answered);
    assert_string_equal(text_of(own), "1001");
    assert_string_equal(text_of(forwarded), "2");
}

/* Breaks if a scan misses a transaction whose client may have its reply. */
LONG_TEST(a_scan_passes_an_entry_but_no_lock)
{
    struct buf value = {0};
    struct operation o = {.op = OP_SCAN};

    scan_encode(&(struct scan){.group = group_of(Y)}, &value);
    o.value = buf_slice(&value);
    for (unsigned locked = 0; locked < 2; locked++) {
        struct told *entry, *scan;
        if (locked)
            lock(1, neighbor);
        entry = begin_long_entry(leader_of(Y));
        scan = ask(leader_of(Y), READER, o, 0);
        trial_run(&sim, 200);
        assert_false(entry->answered);
        assert_int_equal(scan->answered, !locked);
        text_of(entry);
        text_of(scan);
    }
    buf_release(&value);
}

/* Breaks if a new leader serves the state before an acknowledged write. */
LONG_TEST(no_read_passes_an_entry_of_an_earlier_term)
{
    struct sim_node *leader = leader_of(Y), *slow = trial_other(&sim, leader);
    struct shard *s = leader->loops[0].shard;
    struct replica *r = replica_of(Y), *next = trial_replica(slow, group_of(Y));

    text_of(begin_long_entry(slow));
    assert_int_equal(group_transfer(r->raft, s->now, next->id, &s->raft_fx),
                     STATUS_OK);
    for (unsigned ms = 0; next->role != GROUP_LEADER; ms++) {
        assert_true(ms < 500);
        trial_run(&sim, 1);
    }
    assert_true(next->applied < next->lead_floor);
    /* It may also return the leadership first, and refuse the read. */
    assert_string_not_equal(text_of(get(slow, READER, Y)), "1");
}

/* Breaks if waiting writes time out, or if short entries extend timeouts. */
LONG_TEST(a_long_entry_reports_progress_to_all_nodes)
{
    struct told *entry = begin_long_entry(leader_of(Y));

    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < 3; i++) {
            const struct shard *s = sim.c.nodes[i].loops[0].shard;
            assert_int_equal(progress_reported(s, slice_str("")).ms > 0, round);
        }
        trial_run(&sim, PROGRESS_EVERY_MS);
    }
    assert_false(entry->answered);
    text_of(entry);
}

/* Breaks if half an entry survives, or, with sanitizers, if its stack leaks. */
LONG_TEST(a_node_can_crash_within_an_entry)
{
    struct sim_node *leader = leader_of(Y);

    begin_long_entry(leader);
    start_crash(&sim.c, leader);
    start_node(&sim.c, leader);
    trial_run(&sim, 3000);
    assert_string_equal(text_of(get(leader, READER, Y)), "1001");
}

static size_t heap_room;
static unsigned n_spilled;

static size_t measure(void)
{
    return heap_room;
}

static void *allocate(void *old, size_t size)
{
    n_spilled++;
    return realloc(old, size);
}

/* Returns true if a block of SPILL_CHECK_BYTES spills. */
static bool spills(struct spill *s)
{
    const unsigned before = n_spilled;

    spill_enter(s);
    free(xmalloc(SPILL_CHECK_BYTES));
    spill_leave(s);
    return n_spilled > before;
}

/* Breaks if an entry allocates only from the heap after a pause, or keeps its
 * reservation after it has ended or its replica has stopped. */
LONG_TEST(a_paused_entry_spills_and_returns_its_reservation)
{
    struct sim_node *leader = leader_of(Y);
    struct spill *own = &replica_of(Y)->apply.spill, other = {0};

    spill_start((struct spill_host){measure, allocate});
    for (unsigned crashes = 0; crashes < 2; crashes++) {
        struct told *entry = begin_long_entry(leader);

        heap_room = 2ul * SPILL_CHECK_BYTES;
        assert_false(spills(own));
        assert_true(spills(&other));
        if (crashes) {
            start_crash(&sim.c, leader);
            start_node(&sim.c, leader);
        } else {
            heap_room = 0;
            assert_true(spills(own));
            n_spilled = 0;
            trial_run(&sim, 200);
            assert_true(n_spilled && !entry->answered);
            text_of(entry);
        }
        heap_room = 2ul * SPILL_CHECK_BYTES;
        assert_false(spills(&other));
        spill_end(&other);
    }
    heap_room = SIZE_MAX;
    trial_run(&sim, 3000);
    assert_string_equal(text_of(get(leader, READER, Y)), "2001");
}
