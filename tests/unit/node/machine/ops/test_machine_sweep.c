/* test_machine_sweep.c - what is due goes, stale lines go, nothing else. */
#include "tests/unit/node/core/machine_rig.h"

static struct rig r;
static struct buf value;

static int setup(void **state)
{
    (void)state;
    rig_init(&r, 8);
    sweep_begin(&value);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_release(&r);
    buf_release(&value);
    return 0;
}

static void set(const char *key, uint64_t ttl, uint64_t clock)
{
    struct operation o = rig_op(OP_SET, key, "v", ttl ? OPERATION_TTL : 0);

    o.expire = ttl;
    rig_do(&r, clock, o);
}

static void claim(uint64_t deadline, const char *key, uint64_t held)
{
    sweep_add(&value,
              &(struct sweep_line){
                  {deadline, LAYOUT_DATA, 0, slice_str(key)}, held});
}

static void line(uint64_t deadline, uint8_t kind, const char *key)
{
    sweep_add(&value, &(struct sweep_line){
                          {deadline, kind, 0, slice_str(key)},
                          SWEEP_UNKNOWN});
}

static struct operation sweep_op(uint64_t as_of)
{
    return (struct operation){.op = OP_SWEEP, .argument = as_of,
                              .value = buf_slice(&value)};
}

/* Gives how many records went. */
static uint64_t sweep_as_of(uint64_t as_of, uint64_t clock)
{
    rig_do(&r, clock, sweep_op(as_of));
    assert_int_equal(r.results[0].status, STATUS_OK);
    return r.results[0].argument;
}

static uint64_t sweep(uint64_t clock)
{
    return sweep_as_of(0, clock);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(each_due_key_is_one_expire_event)
{
    struct layout_value v;
    const struct change *c;
    unsigned n;

    set("a", 100, 1000);
    set("b", 150, 1000);
    set("c", 200, 1000);
    line(1100, LAYOUT_DATA, "a");
    line(1150, LAYOUT_DATA, "b");
    assert_int_equal(sweep(1150), 2);
    assert_false(rig_record(&r, "a", &v));
    assert_false(rig_record(&r, "b", &v));
    assert_true(rig_record(&r, "c", &v));
    assert_int_equal(rig_lines(&r), 1);
    c = machine_changes(&r.step, &n);
    assert_int_equal(n, 2);
    assert_int_equal(c[0].kind, CHANGE_EXPIRE);
    assert_slice(c[0].key, "a");
    assert_slice(c[1].key, "b");
    assert_true(c[0].version == rig_version(&r, 0));
    /* and not a second time */
    assert_int_equal(sweep(1160), 0);
    machine_changes(&r.step, &n);
    assert_int_equal(n, 0);
}

/* A blind set leaves a line behind; what it wrote has nothing to do with it. */
FIXTURE_TEST(a_line_that_is_stale_goes_silently)
{
    unsigned n;

    set("k", 100, 1000);
    set("k", 0, 1010);
    assert_int_equal(rig_lines(&r), 1);
    line(1100, LAYOUT_DATA, "k");
    assert_int_equal(sweep(1100), 0);
    assert_int_equal(rig_lines(&r), 0);
    assert_true(rig_holds(&r, "k", "v"));
    machine_changes(&r.step, &n);
    assert_int_equal(n, 0);
}

/* A leader whose clock was ahead, or an old line: the entry's clock decides. */
FIXTURE_TEST(what_is_not_due_stays_with_its_line)
{
    set("k", 100, 1000);
    line(1100, LAYOUT_DATA, "k");
    assert_int_equal(sweep(1099), 0);
    assert_int_equal(rig_lines(&r), 1);
    assert_true(rig_holds(&r, "k", "v"));
    assert_int_equal(sweep(1100), 1);
    assert_int_equal(rig_lines(&r), 0);
}

/* A stamp may be lower than the leader thought when it looked: the median of
 * the clocks went back. Broken: the record would stay while it leads. */
FIXTURE_TEST(who_swept_too_early_comes_back)
{
    struct layout_deadline early = {1100, LAYOUT_DATA, 0, slice_str("k")};
    struct expiry *x = &r.m.expiry;
    struct buf key = {0};

    set("k", 100, 1000);
    layout_deadline_key_append(&key, &early);
    expiry_look(x, true, UINT64_MAX, r.index);
    expiry_looked(x, 1, slice_of("", 0));
    expiry_proposed(x, buf_slice(&key));
    assert_true(slice_compare(expiry_from(x, true), buf_slice(&key)) > 0);
    line(1100, LAYOUT_DATA, "k");
    assert_int_equal(sweep(1099), 0);
    expiry_swept(x, true);
    assert_true(slice_compare(expiry_from(x, true), buf_slice(&key)) <= 0);
    assert_true(slice_compare(expiry_from(x, false), buf_slice(&key)) <= 0);
    assert_true(x->next_due <= 1100);
    buf_release(&key);
}

FIXTURE_TEST(a_moved_deadline_is_not_the_old_one)
{
    struct operation o = rig_op(OP_EXPIRE, "k", "", OPERATION_TTL);

    set("k", 100, 1000);
    o.expire = 500;
    rig_do(&r, 1000, o);
    line(1100, LAYOUT_DATA, "k");
    assert_int_equal(sweep(1200), 0);
    assert_true(rig_holds(&r, "k", "v"));
    assert_int_equal(rig_lines(&r), 1);
}

FIXTURE_TEST(fences_go_when_their_day_is_over)
{
    struct operation o = rig_op(OP_SET, "lock", "v", OPERATION_IF_FENCE);
    struct layout_deadline d;
    uint64_t deadline = 0;

    o.fence = 7;
    rig_do(&r, 1000, o);
    for (unsigned i = 0; i < r.store.n; i++)
        if (layout_deadline_key_parse(mem_row_key(&r.store.v[i]), &d) ==
            STATUS_OK)
            deadline = d.deadline;
    assert_true(deadline > 1000);
    line(deadline, LAYOUT_FENCE, "lock");
    assert_int_equal(sweep(deadline - 1), 0);
    assert_int_equal(rig_lines(&r), 1);
    assert_int_equal(sweep(deadline), 1);
    assert_int_equal(rig_lines(&r), 0);
    for (unsigned i = 0; i < r.store.n; i++)
        assert_int_not_equal(mem_row_key(&r.store.v[i]).data[0],
                             LAYOUT_FENCE);
    assert_true(rig_holds(&r, "lock", "v"));
}

/* The same keys in commands before and behind it, in one step. */
FIXTURE_TEST(a_sweep_sees_what_its_step_did_before)
{
    struct operation o;

    set("a", 100, 1000);
    set("b", 100, 1000);
    line(1100, LAYOUT_DATA, "a");
    line(1100, LAYOUT_DATA, "b");
    o = sweep_op(0);
    rig_add(&r, &(struct operation){.op = OP_DELETE, .key = slice_str("a")});
    rig_add(&r, &o);
    rig_add(&r, &(struct operation){.op = OP_SET, .key = slice_str("b"),
                                    .flags = OPERATION_IF_ABSENT});
    rig_close(&r, 1100);
    rig_apply(&r);
    /* The clock has come: the delete found nothing any more. */
    assert_int_equal(r.results[0].status, STATUS_NOT_FOUND);
    assert_int_equal(r.results[1].argument, 1);
    assert_int_equal(r.results[2].status, STATUS_OK);
    assert_int_equal(rig_lines(&r), 0);
}

/* ---- claims ---- */

/* Changes, lines and records are as if it had been read; `n` were. */
static void claimed(uint64_t clock, unsigned reads)
{
    struct change c = {0};

    assert_int_equal(sweep_as_of(r.index, clock), 1);
    assert_int_equal(r.step.view.asked, reads);
    assert_int_equal(rig_changes(&r, &c), 1);
    assert_int_equal(c.kind, CHANGE_EXPIRE);
    assert_slice(c.key, "k");
    assert_true(c.version == rig_version(&r, 0));
    assert_int_equal(rig_lines(&r), 0);
    assert_int_equal(r.store.n, 0);
}

/* Broken: every replica reads a record at random for each key that expires,
 * and what others write waits for that. */
FIXTURE_TEST(what_is_claimed_is_not_read)
{
    sweep(1000); /* the table is made */
    set("k", 100, 1000);
    claim(1100, "k", 1100);
    claimed(1100, 0);
}

/* All that a claim can say: nothing is there, or another deadline, which may
 * have come, too. */
FIXTURE_TEST(claims_do_what_reading_does)
{
    sweep(1000);
    set("early", 100, 1000);
    set("forever", 0, 1000);
    set("later", 300, 1000);
    set("sooner", 50, 1000);
    claim(1100, "early", 1100);
    claim(1020, "forever", 0);
    claim(1020, "nothing", 0);
    claim(1020, "later", 1300);
    claim(1020, "sooner", 1050);
    assert_int_equal(sweep_as_of(r.index, 1060), 1);
    assert_int_equal(r.step.view.asked, 0);
    assert_true(rig_holds(&r, "early", "v"));
    assert_true(rig_holds(&r, "forever", "v"));
    assert_true(rig_holds(&r, "later", "v"));
    assert_int_equal(rig_lines(&r), 2);
    assert_true(r.m.expiry.next_due <= 1100);
}

/* Broken: who set it again just before it was due would lose it. */
FIXTURE_TEST(a_claim_is_not_believed_about_what_was_written_since)
{
    uint64_t as_of;

    sweep(1000);
    set("k", 100, 1000);
    as_of = r.index;
    set("k", 0, 1000);
    claim(1100, "k", 1100);
    assert_int_equal(sweep_as_of(as_of, 1100), 0);
    assert_int_equal(r.step.view.asked, 1);
    assert_true(rig_holds(&r, "k", "v"));
}

/* Nothing of a step is applied when it is asked what its entries need. */
FIXTURE_TEST(entries_of_the_same_step_count_as_written)
{
    struct operation o = rig_op(OP_SET, "k", "new", 0);
    uint64_t as_of;

    for (unsigned together = 0; together < 2; together++) {
        set("k", 100, 1000);
        as_of = r.index;
        sweep_begin(&value);
        claim(1100, "k", 1100);
        rig_add(&r, &o);
        if (!together) /* in the same entry, too */
            rig_close(&r, 1050);
        o = sweep_op(as_of);
        rig_add(&r, &o);
        rig_close(&r, 1100);
        rig_apply(&r);
        assert_int_equal(r.results[together].argument, 0);
        assert_true(rig_holds(&r, "k", "new"));
        o = rig_op(OP_SET, "k", "new", 0);
        r.clock = 1000;
    }
}

/* Broken: the table began with the entry, though not all of that was noted;
 * who set a key in it lost that to a claim as of just before. */
FIXTURE_TEST(an_entry_may_write_before_it_makes_the_table)
{
    struct operation o = rig_op(OP_SET, "k", "new", 0);
    uint64_t as_of;

    set("k", 100, 1000);
    as_of = r.index;
    rig_add(&r, &o);
    o = sweep_op(0);
    rig_add(&r, &o);
    rig_close(&r, 1050);
    rig_apply(&r);
    claim(1100, "k", 1100);
    assert_int_equal(sweep_as_of(as_of, 1100), 0);
    assert_true(rig_holds(&r, "k", "new"));
}

/* Its own, or those of a transaction that only compares: what is due goes when
 * it is looked at. */
FIXTURE_TEST(looking_counts_as_writing)
{
    struct compare c = {.what = COMPARE_VERSION, .relation = RELATION_EQUAL,
                        .key = slice_str("k")};
    struct operation o = {.op = OP_TRANSACT, .key = slice_str("k")};
    struct buf body = {0};
    struct change last;
    uint64_t as_of;

    sweep(1000);
    set("k", 100, 1000);
    as_of = r.index;
    transaction_begin(&body, 1, 0, 0);
    transaction_compare_encode(&body, &c);
    o.value = buf_slice(&body);
    rig_do(&r, 1100, o);
    assert_int_equal(rig_changes(&r, &last), 1);
    claim(1100, "k", 1100);
    claim(1100, "k", 1100);
    assert_int_equal(sweep_as_of(as_of, 1100), 0);
    assert_int_equal(rig_changes(&r, &last), 0);
    buf_release(&body);
}

/* A step that read too much is chosen anew. Broken: the table began with the
 * sweep, and the replica ended at an entry of before. */
FIXTURE_TEST(entries_may_be_named_again)
{
    struct operation o = rig_op(OP_SET, "k", "v", OPERATION_DEADLINE);

    o.expire = 1100;
    rig_add(&r, &o);
    rig_close(&r, 1000);
    claim(1100, "k", 0); /* as of before the set */
    o = sweep_op(r.index);
    rig_add(&r, &o);
    rig_close(&r, 1100);
    machine_step_begin(&r.step, &r.m, r.clock);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(machine_needs(&r.m, &r.step, r.index + 1 + i,
                                       buf_slice(&r.entries[i])),
                         STATUS_OK);
    rig_apply(&r);
    assert_int_equal(r.results[0].argument, 1);
    assert_int_equal(rig_lines(&r), 0);
}

FIXTURE_TEST(one_line_twice_goes_once)
{
    set("k", 100, 1000);
    claim(1100, "k", 1100);
    claim(1100, "k", 1100);
    claimed(1100, 1);
}

/* A restart, a snapshot: what came before was applied by somebody else. */
FIXTURE_TEST(who_has_not_seen_all_since_reads)
{
    uint64_t as_of;

    sweep(1000);
    set("k", 100, 1000);
    as_of = r.index;
    set("other", 0, 1000);
    written_forget(&r.m.written);
    claim(1100, "k", 1100);
    assert_int_equal(sweep_as_of(as_of, 1100), 1);
    assert_int_equal(r.step.view.asked, 1);
}

/* No leader that is right says so. */
FIXTURE_TEST(a_claim_from_the_future_is_not_believed)
{
    set("k", 0, 1000);
    claim(1100, "k", 1100);
    assert_int_equal(sweep_as_of(r.index + 1, 1100), 0);
    assert_true(rig_holds(&r, "k", "v"));
}

FIXTURE_TEST(a_counted_keyspace_is_read)
{
    struct keyspace_limits l = {.keyspace = 0, .changed = 1, .keys_max = 9};
    struct buf limits = {0};

    keyspace_limits_encode(&l, &limits);
    rig_do(&r, 1000, (struct operation){.op = OP_KEYSPACE,
                                        .value = buf_slice(&limits)});
    set("k", 100, 1000);
    assert_int_equal(keyspaces_find(&r.m.keyspaces, 0)->keys, 1);
    claim(1100, "k", 1100);
    assert_int_equal(sweep_as_of(r.index, 1100), 1);
    assert_int_equal(keyspaces_find(&r.m.keyspaces, 0)->keys, 0);
    buf_release(&limits);
}

FIXTURE_TEST(a_keyspace_that_becomes_a_counted_one_is_read)
{
    struct keyspace_limits l = {.keyspace = 0, .changed = 1, .keys_max = 9};
    struct buf limits = {0};
    struct operation o;

    keyspace_limits_encode(&l, &limits);
    claim(1100, "k", 0);
    o = (struct operation){.op = OP_KEYSPACE, .value = buf_slice(&limits)};
    rig_add(&r, &o);
    o = sweep_op(r.index);
    rig_add(&r, &o);
    rig_close(&r, 1100);
    rig_apply(&r);
    assert_int_equal(r.results[1].argument, 0);
    assert_int_equal(r.step.view.asked, 1);
    buf_release(&limits);
}

/* What a purge removed does not expire. */
FIXTURE_TEST(a_purge_makes_claims_void)
{
    enum { KS = 5 };
    struct sweep_line told = {{1100, LAYOUT_DATA, KS, slice_str("k")}, 1100};
    struct command c = {.slot = slot_of(told.of.user_key), .keyspace = KS,
                        .operation = rig_op(OP_SET, "k", "v",
                                            OPERATION_DEADLINE)};
    struct buf purge = {0};
    struct change change;
    uint64_t as_of;

    sweep(1000);
    c.operation.expire = 1100;
    assert_true(entry_writer_add(&r.entry, &c));
    rig_close(&r, 1000);
    rig_apply(&r);
    as_of = r.index;
    keyspace_purge_encode(KS, &purge);
    rig_do(&r, 1000, (struct operation){.op = OP_PURGE,
                                        .value = buf_slice(&purge)});
    assert_int_equal(rig_lines(&r), 1); /* that stays behind */
    sweep_add(&value, &told);
    assert_int_equal(sweep_as_of(as_of, 1100), 0);
    assert_int_equal(rig_changes(&r, &change), 0);
    assert_int_equal(rig_lines(&r), 0);
    buf_release(&purge);
}

/* Broken: a replica that reads would cut off another command's value, and
 * differ from those that believe. */
FIXTURE_TEST(reading_for_a_sweep_cuts_nothing_off)
{
    struct operation o = rig_op(OP_APPEND, "b", "x", 0);

    set("a", 100, 1000);
    set("b", 0, 1000);
    line(1100, LAYOUT_DATA, "a");
    rig_add(&r, &(struct operation){.op = OP_SWEEP,
                                    .value = buf_slice(&value)});
    rig_add(&r, &o);
    rig_close(&r, 1100);
    rig_apply_within(&r, 20); /* what the append looks at, and no more */
    assert_int_equal(r.results[0].argument, 1);
    assert_int_equal(r.results[1].status, STATUS_OK);
    assert_true(rig_holds(&r, "b", "vx"));
}

/* Two values of 1,000 bytes and a short one; an entry appends to each of them,
 * behind a sweep of the short one's old line. Gives whether that was cut. */
static bool swept_and_appended(struct rig *x, bool restarted)
{
    const char *const names[] = {"a", "b", "k"};
    char large[1001] = {0};
    struct operation o;
    bool cut;

    memset(large, 'x', 1000);
    rig_init(x, 8);
    sweep_begin(&value);
    rig_do(x, 1000, sweep_op(0)); /* from here on writes are noted */
    o = rig_op(OP_SET, "k", "old", OPERATION_TTL);
    o.expire = 100;
    rig_do(x, 1000, o);
    for (unsigned i = 0; i < 3; i++)
        rig_do(x, 1000, rig_op(OP_SET, names[i], large, 0));
    if (restarted)
        written_forget(&x->m.written);
    claim(1100, "k", 0);
    o = sweep_op(x->index);
    rig_add(x, &o);
    for (unsigned i = 0; i < 3; i++) {
        o = rig_op(OP_APPEND, names[i], "+", 0);
        rig_add(x, &o);
    }
    rig_close(x, 1200);
    rig_apply_within(x, 1500);
    for (unsigned i = 1; i < 3; i++)
        assert_int_equal(x->results[i].status, STATUS_OK);
    cut = x->results[3].status == STATUS_BUSY;
    sweep_begin(&value);
    return cut;
}

/* Broken: who had started again looked the swept key up first, so that another
 * one's value was cut off: the same entry gave other data there. */
FIXTURE_TEST(who_reads_for_a_sweep_cuts_what_all_cut)
{
    struct rig other;

    rig_release(&r);
    assert_true(swept_and_appended(&r, false));
    assert_true(swept_and_appended(&other, true));
    assert_true(r.store.digest == other.store.digest);
    rig_release(&other);
}

FIXTURE_TEST(what_cannot_be_read_stops_the_replica)
{
    struct operation o;

    line(1, 'z', "k");
    o = sweep_op(0);
    rig_add(&r, &o);
    rig_close(&r, 10);
    machine_step_begin(&r.step, &r.m, 10);
    assert_int_equal(machine_needs(&r.m, &r.step, 2, buf_slice(&r.entries[0])),
                     STATUS_WRONG_VERSION);
    r.n = 0;
    o.value.size--;
    rig_add(&r, &o);
    rig_close(&r, 10);
    machine_step_begin(&r.step, &r.m, 10);
    assert_int_equal(machine_needs(&r.m, &r.step, 2, buf_slice(&r.entries[0])),
                     STATUS_CORRUPT);
}
