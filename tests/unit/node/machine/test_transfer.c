/* test_transfer.c - collections reach another group as pages: txn/transfer.c,
 * txn/split_pages.c, types/assign_pages.c, ops/machine_stage.c and
 * calls/scratch_trees.c. */
#include "tests/unit/node/machine/two_groups.h"

#include "node/machine/calls/assign.h"
#include "node/machine/history/image_row.h"
#include "node/machine/state/reclaim.h"
#include "proto/old_levels.h"
#include "tests/unit/node/machine/txn/rounds.h"

enum { SMALL_ENTRY = 2048 };

/* Makes collections of a few KiB too large for one call. */
static void use_small_entries(void)
{
    w.run.slow = true;
    w.run.bytes_max = SMALL_ENTRY;
}

static void assert_answer_same(const char *line, struct rig *r)
{
    rig_call(r, line);
    rig_call(&w.one, line);
    rig_ends(r);
    rig_ends(&w.one);
    if (!slice_equal(rig_value(r, 0), rig_value(&w.one, 0)))
        fail_msg("%s: %s", line, rig_said(r, 0));
}

/* Runs the commands across groups and in one group, and compares the keys. */
static void both(const char *line)
{
    static const char *const looks[] = {"dump", "pexpiretime"};
    char look[32];

    rig_exec(&w.one, (struct exec){0}, line);
    assert_string_equal(across(line), rig_ends(&w.one));
    for (char key[] = "a"; key[0] <= 'c'; key[0]++)
        for (unsigned i = 0; i < ARRAY_LEN(looks); i++) {
            snprintf(look, sizeof look, "%s %s", looks[i], key);
            assert_answer_same(look, rig_of(key));
        }
}

static void fill(const char *begin, unsigned n, int width)
{
    rig_many(rig_of("a"), begin, n, width);
    if (rig_many(&w.one, begin, n, width)[0] == '-')
        fail_msg("%s: %s", begin, rig_said(&w.one, 0));
}

static void run_at_a(const char *line)
{
    assert_answer_same(line, rig_of("a"));
    assert_int_not_equal(rig_said(&w.one, 0)[0], '-');
}

static void fill_type(unsigned type)
{
    char line[6000];

    if (type == 0) {
        fill("hset a f v", 400, 100);
        run_at_a("hpexpire a 500 fields 1 f");
    } else if (type == 1) {
        fill("sadd a", 400, 100);
    } else if (type == 2) {
        fill("zadd a", 400, 100);
        snprintf(line, sizeof line, "zadd a 7 %05000d", 1);
        run_at_a(line);
    } else if (type == 3) {
        fill("rpush a", 100, 2000);
        run_at_a("ltrim a 40 -1"); /* leaves free page numbers */
    } else if (type == 4) {
        fill("xadd a 1-1", 40, 200);
        fill("xadd a 2-1", 40, 200);
        run_at_a("xgroup create a g 0");
        run_at_a("xreadgroup count 1 group g ann streams a >");
    } else if (type == 5) {
        snprintf(line, sizeof line, "json.set a $ [\"%05000d\"]", 1);
        run_at_a(line);
    } else if (type == 6) {
        run_at_a("bf.reserve a 0.01 20000");
        fill("bf.madd a", 200, 8);
    } else {
        run_at_a("setrange a 100000 x");
        run_at_a("setrange a 5 y");
    }
}

ROUNDS_TEST(every_type_arrives_whole_in_one_call_or_by_staging)
{
    enum { TYPES = 8 };

    w.one.level = FEATURE_LEVEL;
    for (unsigned g = 0; g < GROUPS; g++)
        w.groups[g].level = FEATURE_LEVEL;
    for (unsigned i = 0; i < 2 * TYPES; i++) {
        const bool staged = i >= TYPES && i < 2 * TYPES - 1; /* not a string */
        if (i == TYPES)
            use_small_entries();
        fill_type(i % TYPES);
        w.staged = 0;
        both("pexpire a 900; copy a c");
        both("renamenx a b; renamenx b c");
        both("copy b c replace; persist c");
        assert_int_equal(w.staged, staged ? 3 : 0);
        both("del b; del c");
    }
}

/* Would break: a page is taken from the source although an earlier call has
 * changed or freed it, or a copy and its original share later changes. */
ROUNDS_TEST(other_calls_of_the_transaction_are_included)
{
    use_small_entries();
    fill("rpush a", 300, 200);
    both("lpop a 0; ltrim a 60 -1; rpush a x; rename a b; lset b 99 y");
    both("lset b 0 p; copy b c; lset b 1 q; lset c 200 r; copy c a; rpop c");
    both("rename a {a}t; rename b a; rename {a}t b; expire b 5; llen a");
    both("copy a {a}t; lpush {a}t z; rename {a}t a");
    both("sort a alpha store c; rename c b; lpush b z");
}

/* Would break: the round fetches or logs the collection, so its size counts. */
ROUNDS_TEST(the_size_of_a_transaction_is_no_limit)
{
    fill("rpush a", 600, 1000);
    w.run.writes_max = 64 << 10;
    add_line("rename a b");
    round_run();
    assert_int_equal(w.run.next, STATUS_INCOMPLETE); /* asks to run alone */
    w.run.slow = true;
    both("rename a b; copy b c");
    assert_in_range(w.passes, 1, 3);
}

/* Would break: the limit falls, since a sorted set's pages have each member
 * twice. */
ROUNDS_TEST(a_result_whose_pages_do_not_fit_is_sent_as_elements)
{
    struct buf line = {0};

    buf_append(&line, "zadd {a}t", 9);
    for (unsigned i = 0; i < 150; i++)
        line.size += (size_t)snprintf((char *)buf_reserve(&line, 1100), 1100,
                                      " %u %01000u", i, i);
    snprintf((char *)buf_reserve(&line, 700000), 700000,
             "; set c %0650000d; rename {a}t b", 0);
    w.run.slow = true;
    w.run.writes_max = 1 << 20;
    assert_string_equal(across((const char *)line.data), "[150 +OK +OK]");
    assert_int_equal(w.staged, 0);
    assert_string_equal(rig_says(rig_of("b"), "zcard b"), "150");
    buf_release(&line);
}

/* Would break: the source reads each page from its disk many times. */
ROUNDS_TEST(a_fetch_names_about_as_many_pages_as_fit)
{
    enum { PAGES = 200, ITEM_BYTES = 8 + LAYOUT_PAGE_KEY_BYTES };

    w.run.slow = true;
    w.run.bytes_max = 16 << 10;
    fill("rpush a", PAGES, 5000);
    assert_string_equal(across("rename a b"), "+OK");
    assert_in_range(w.asked_bytes, PAGES * ITEM_BYTES, 2 * PAGES * ITEM_BYTES);
}

ROUNDS_TEST(a_page_may_be_larger_than_a_call)
{
    use_small_entries();
    fill("rpush a", 1, ASSIGN_STRING_BYTES + 100);
    assert_string_equal(across("rename a b"), "+OK");
    rig_says(&w.one, "rename a b");
    rig_call(rig_of("b"), "lindex b 0");
    rig_call(&w.one, "lindex b 0");
    rig_ends(rig_of("b"));
    rig_ends(&w.one);
    assert_true(slice_equal(rig_value(rig_of("b"), 0), rig_value(&w.one, 0)));
}

ROUNDS_TEST(quotas_disks_and_notifications_are_as_for_any_write)
{
    use_small_entries();
    fill("sadd a", 400, 100);
    w.grant.bytes_left = 1000;
    assert_string_equal(across("copy a b"), "!QUOTA");
    w.grant.disk_full = true;
    assert_string_equal(across("rename a b"), "!DISK_FULL");
    assert_int_equal(w.staged, 0);
    w.grant.disk_full = false;
    w.run.default_ttl_ms = 50;
    assert_string_equal(across("rename a b"), "+OK");
    assert_string_equal(rig_key_events(rig_of("a")), "D:a:rename_from:0 ");
    assert_string_equal(rig_key_events(rig_of("b")), "P:b:rename_to:2 ");
    assert_string_equal(rig_says(rig_of("b"), "pttl b"), "-1");
}

/* ---- a tree that no key names yet ---- */

static void stage_a_rename(void)
{
    use_small_entries();
    fill("sadd a", 400, 100);
    add_line("rename a b");
    round_begin();
    while (!round_pass())
        continue;
    round_stage();
    assert_true(rig_rows(rig_of("b"), LAYOUT_PAGE) > 10);
}

/* Runs one scan of the audit. Returns true if it has reached the end. */
static bool audit(struct rig *r)
{
    struct table_walk walk = {.t = &r->store};
    const struct copy_source in = table_source(&walk);
    struct buf lines = {0}, next = {0};
    bool ended;

    assert_int_equal(
        reclaim_slots(&in, r->m.slots, slice_str("w"), &lines, &next), 0);
    if (lines.size)
        rig_do(r, NOW, (struct operation){.op = OP_RECLAIM,
                                          .key = slice_str(""),
                                          .value = buf_slice(&lines)});
    ended = !next.size;
    buf_release(&lines);
    buf_release(&next);
    return ended;
}

ROUNDS_TEST(the_audit_waits_while_the_round_can_commit)
{
    stage_a_rename();
    assert_false(audit(rig_of("b")));
    round_commit();
    assert_true(audit(rig_of("b")));
    rig_says(&w.one, "rename a b");
    assert_answer_same("dump b", rig_of("b"));
}

/* Would break: the pages stay forever, even if another round has the slot, or a
 * late request adds some that have no owner. */
ROUNDS_TEST(an_aborted_round_leaves_nothing)
{
    struct rig *r = rig_of("b");
    struct slot_set slots = {0};
    struct buf call = {0}, room = {0};
    const struct operation names_b = typed_call("del b", &room);

    stage_a_rename();
    assert_true(r->m.blind > 0);
    tell_commit(r, &(struct commit){.round = w.id});
    w.id.number++;
    slot_set_add(&slots, slot_of(slice_str("b")));
    lock_slots(r, &slots);
    assert_true(audit(r));
    w.id.number--;
    operation_encode(&names_b, &call);
    assert_int_equal(stage(r, STAGING_NEW_TREE, buf_slice(&call))->status,
                     STATUS_NOT_MET);
    assert_int_equal(rig_rows(r, LAYOUT_PAGE) + rig_rows(r, LAYOUT_OWNER), 0);
    buf_release(&call);
    buf_release(&room);
}

/* Would break: after a recovery, a key names a tree that lacks pages. */
ROUNDS_TEST(a_tree_without_its_last_page_gets_no_key)
{
    struct rig *r = rig_of("b");
    struct write_set lost = {0};
    unsigned last;

    stage_a_rename();
    last = mem_table_lower(&r->store, slice_str("u")) - 1;
    write_set_delete(&lost, mem_row_key(&r->store.v[last]));
    mem_table_apply(&r->store, &lost);
    write_set_release(&lost);
    round_commit();
    assert_string_equal(rig_says(r, "exists b"), "0");
}

static unsigned imaged_pages(const struct rig *r)
{
    struct image_key k;
    unsigned n = 0;

    for (unsigned i = 0; i < r->store.n; i++)
        n += image_key_parse(mem_row_key(&r->store.v[i]), &k) == STATUS_OK &&
             layout_is_page_key(k.key);
    return n;
}

/* Would break: a standby gets pages without a key and reclaims them, or the key
 * without pages. */
ROUNDS_TEST(the_archive_gets_all_pages_with_the_commit)
{
    struct rig *r = rig_of("b");
    uint8_t value[IMAGES_CUT_BYTES];

    rig_do(r, NOW, images_cut_operation(value, 1, 1, 0));
    stage_a_rename();
    assert_int_equal(imaged_pages(r), 0);
    round_commit();
    assert_int_equal(imaged_pages(r), rig_rows(r, LAYOUT_PAGE));
}

ROUNDS_TEST(a_move_of_the_slot_copies_all_pages_again)
{
    struct rig *r = rig_of("b");

    r->m.move.phase = MOVE_OUT;
    r->m.move.pass = 1;
    memcpy(r->m.move.slots, r->m.slots, sizeof r->m.move.slots);
    stage_a_rename();
    round_commit();
    /* The key and the tree's owner are marked too. */
    assert_int_equal(rig_rows(r, LAYOUT_MARK), rig_rows(r, LAYOUT_PAGE) + 2);
}

/* ---- within one group ---- */

RIG_TEST(a_large_copy_is_left_to_the_coordinator)
{
    struct rig *r = *state;

    for (unsigned i = 0; i < 3; i++)
        rig_many(r, "rpush a", 1, 11 << 20);
    r->level = LEVEL_OF_PAGE_TRANSFER;
    assert_string_equal(rig_says(r, "copy a b"), "!CROSS_GROUP");
    r->level = LEVEL_OF_PAGE_TRANSFER - 1;
    assert_string_equal(rig_says(r, "copy a b"), "1");
}
