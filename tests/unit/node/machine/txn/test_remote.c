/* test_remote.c - records that a transaction round fetches, and how a
 * participant reads them (lock_read.c). */
#include "tests/unit/node/machine/txn/rounds.h"

#define KEY(user) slice_of("d\0\0\0\0" user, 4 + sizeof(user))

static void set(const char *key, const char *value)
{
    rig_do(rig_of(key), NOW, rig_op(OP_SET, key, value, 0));
}

static void set_long(const char *key, size_t size)
{
    char *value = memset(xcalloc(size + 1, 1), 'x', size);

    set(key, value);
    free(value);
}

ROUNDS_TEST(a_long_value_comes_only_if_it_is_needed)
{
    set_long("a", 100000);
    assert_string_equal(across("strlen a; exists b"), "[100000 0]");
    assert_int_equal(w.passes, 2);
    assert_string_equal(across("exists a; copy a b; strlen b"),
                        "[1 1 100000]");
    assert_int_equal(w.passes, 3);
}

static unsigned locked_slots(void)
{
    unsigned n = 0;

    for (unsigned g = 0; g < GROUPS; g++)
        n += slot_set_count(
            &locks_held(&w.groups[g].m.locks, 0, TXN_LANE_QUICK)->slots);
    return n;
}

/* Starts a script that follows a chain of keys, in which each value names the
 * next key. After 32 runs, makes the coordinator read ahead. */
static void begin_chain(void)
{
    char key[16], next[16];

    for (unsigned i = 0; i < 200; i++) {
        snprintf(key, sizeof key, "job:%u", i);
        snprintf(next, sizeof next, "job:%u", i + 1);
        set(key, next);
    }
    add_script("get", "job:0");
    round_begin();
    while (w.passes < 32)
        assert_false(round_pass());
    remote_read_ahead(w.run.remote, GROUPS, false);
    fetch_wanted_rows();
}

/* Would break: a script that follows a chain of keys needs a rerun for each
 * link, locks all slots, or uses a value that was read without a lock. */
ROUNDS_TEST(a_chain_is_read_ahead_without_locks)
{
    begin_chain();
    assert_int_equal(locked_slots(), 32);
    set("job:150", "job:end");
    while (!round_pass())
        continue;
    assert_string_equal(said(0), "'job:end'");
    assert_int_equal(w.passes, 35);
    assert_in_range(locked_slots(), 150, 202);
}

/* Would break: each rerun of a script doubles the number of keys that are read
 * ahead, even if the script never uses them. */
ROUNDS_TEST(reading_ahead_grows_only_with_the_work)
{
    struct remote_wanted x;

    begin_chain();
    remote_read_ahead(w.run.remote, GROUPS, false);
    assert_false(remote_next(w.run.remote, &x));
    remote_read_ahead(w.run.remote, GROUPS, true);
    assert_true(remote_next(w.run.remote, &x));
}

static void lock_at(uint64_t clock_ms, const char *key)
{
    w.grant.clock_ms = clock_ms;
    remote_want(w.run.remote, slice_str(key), false);
    fetch_wanted_rows();
}

ROUNDS_TEST(an_earlier_time_is_checked_against_deadlines)
{
    across("set a 1 pxat 2000; set b 1 pxat 3000; set {b}1 1");
    across("hset c f 1 g 1 h 1; hpexpireat c 4000 fields 1 f");
    round_begin();
    lock_at(1500, "a");
    lock_at(1999, "{a}absent");
    assert_true(remote_is_same_at(w.run.remote, 1500));
    lock_at(2000, "{a}swept"); /* may have expired together with "a" */
    assert_false(remote_is_same_at(w.run.remote, 1500));
    assert_true(remote_is_same_at(w.run.remote, 2000));
    lock_at(2500, "{b}1"); /* may have been written after 2000 */
    assert_false(remote_is_same_at(w.run.remote, 2000));
    assert_false(remote_may_revive(w.run.remote, 1500));
    lock_at(3500, "b");
    assert_true(remote_may_revive(w.run.remote, 2999));
    assert_false(remote_may_revive(w.run.remote, 3000));
    lock_at(4500, "c");
    assert_true(remote_may_revive(w.run.remote, 3999));
    /* Field g may expire next. */
    assert_true(remote_may_revive(w.run.remote, 4200));
    assert_false(remote_may_revive(w.run.remote, 4500));
}

static uint32_t keys_matching(const char *pattern)
{
    struct answer_item all;
    struct reader r;

    add_script("keys", pattern);
    round_run();
    r = reader_of(reply_of(0).value);
    assert_int_equal(answer_read(&r, &all), STATUS_OK);
    assert_int_equal(all.kind, ANSWER_ARRAY);
    return all.n;
}

ROUNDS_TEST(a_list_has_each_key_once)
{
    static char key[20000];

    for (unsigned i = 0; i < 70; i++) { /* enough keys to fill three replies */
        snprintf(key, sizeof key, "{a}%019000u", i);
        set(key, "v");
    }
    across("mset b 1 c 1 {b}x 1");
    assert_int_equal(keys_matching("{a}*"), 70);
    assert_int_equal(remote_groups(w.run.remote), 1);
    assert_int_equal(keys_matching("*"), 73);
    assert_int_equal(keys_matching("?"), 2);
}

static bool count_key(void *n, struct slice key UNUSED,
                      struct slice record UNUSED)
{
    return ++*(unsigned *)n;
}

/* Returns how many keys the round has after it has listed `pattern`. */
static unsigned keys_fetched(const char *pattern)
{
    unsigned n = 0;

    while (remote_walk(w.run.remote, KEY(""), slice_str(pattern), 0, count_key,
                       &n) == STATUS_INCOMPLETE)
        fetch_wanted_rows();
    return n;
}

/* Would break: KEYS ships the whole database while all slots are locked, or a
 * loop over patterns walks it for each. */
ROUNDS_TEST(a_list_fetches_only_matches)
{
    unsigned group;

    across("mset a:x 1 b:x 1 c:x 1 a:y 1 b:y 1 other 1");
    assert_int_equal(keys_matching("*:x"), 3);
    assert_false(remote_group_of(w.run.remote, slice_str("a:y"), &group));
    round_begin();
    assert_int_equal(keys_fetched("*:x"), 3);
    assert_int_equal(keys_fetched("*:y"), 5);
    assert_int_equal(keys_fetched("*:1"), 5);
    assert_int_equal(keys_fetched("*:2"), 5);
    assert_int_equal(keys_fetched("*:3"), 6);
}

ROUNDS_TEST(a_pattern_spans_replies_and_costly_keys)
{
    static char key[20000];

    for (unsigned i = 0; i < 140; i++) {
        snprintf(key, sizeof key, "{a}%019000u", i);
        set(key, "v");
    }
    assert_int_equal(keys_matching("*[02468]"), 70);
    assert_int_equal(keys_matching("*00000000000000000000007"), 1);
}

static void set_numbered(unsigned n)
{
    char key[16];

    for (unsigned i = 0; i < n; i++) {
        snprintf(key, sizeof key, "k%04u", i);
        set(key, "v");
    }
}

/* Would break: a page fetches all keys, or ends beyond a key that some group
 * has not returned. */
ROUNDS_TEST(a_range_ends_where_the_first_group_stops)
{
    struct key_range range = {slice_str("k0100"), 90};
    unsigned n = 0, group, end;
    char key[16];

    set_numbered(900);
    round_begin();
    while (remote_walk_range(w.run.remote, KEY("k"), slice_str(""), &range, 0,
                             count_key, &n) == STATUS_INCOMPLETE)
        fetch_wanted_rows();
    assert_in_range(n, 90, 2 * 90 + GROUPS * 16);
    buf_u8(&range.end, 0);
    end = (unsigned)strtoul((const char *)range.end.data + 1, NULL, 10);
    assert_in_range(end, 190, 100 + n);
    for (unsigned i = 0; i <= end; i++) {
        snprintf(key, sizeof key, "k%04u", i);
        assert_int_equal(remote_group_of(w.run.remote, slice_str(key), &group),
                         i >= 100 && i < end);
    }
    buf_release(&range.end);
}

static void change_and_count(void *arg UNUSED, struct script_context *c,
                             const struct eval *script UNUSED,
                             struct buf *answer)
{
    const struct slice del[] = {slice_str("del"), slice_str("k0001"),
                                slice_str("k0002"), slice_str("none")};
    const struct slice add[] = {slice_str("mset"), slice_str("k0003"), del[0],
                                slice_str("new"), del[0]};

    answer_begin(answer, ANSWER_ARRAY, 3);
    script_context_command(c, del, ARRAY_LEN(del), false, answer);
    script_context_command(c, add, ARRAY_LEN(add), false, answer);
    script_context_command(c, (struct slice[]){slice_str("dbsize")}, 1, false,
                           answer);
}

/* Would break: DBSIZE fetches all keys, or ignores the script's writes. */
ROUNDS_TEST(participants_count_their_keys)
{
    unsigned group;

    set_numbered(3000);
    w.script = change_and_count;
    add_script("", "");
    round_run();
    assert_string_equal(said(0), "[2 +OK 2999]");
    assert_false(remote_group_of(w.run.remote, slice_str("k2999"), &group));
}

/* Would break: KEYS misses the keys of a slot that is moving. */
ROUNDS_TEST(a_list_needs_all_slots)
{
    w.groups[0].m.slots[0] = 0;
    add_script("keys", "*");
    round_run();
    assert_int_equal(w.tasks[0].verdict, TASK_POSTPONED);
}

/* Would break: a transaction that is out of time keeps fetching a key
 * listing. */
ROUNDS_TEST(a_list_ends_when_the_round_gives_up)
{
    unsigned group;

    set("a", "1");
    add_script("keys", "*");
    round_begin();
    assert_int_equal(
        remote_walk(w.run.remote, KEY(""), slice_str(""), 0, NULL, NULL),
        STATUS_INCOMPLETE);
    remote_give_up(w.run.remote);
    fetch_wanted_rows();
    assert_true(remote_is_full(w.run.remote));
    assert_false(remote_group_of(w.run.remote, slice_str("a"), &group));
}

static enum status filled(size_t room, struct lock_record record, bool *whole)
{
    struct remote_wanted x;
    struct slice got;
    size_t size;

    remote_free(w.run.remote);
    w.run.remote = remote_new(0, 1, room);
    remote_want(w.run.remote, slice_str("a"), false);
    assert_true(remote_next(w.run.remote, &x));
    *whole = remote_fill(w.run.remote, x.row, &record);
    return remote_read(w.run.remote, KEY("a"), 0, &got, &size);
}

ROUNDS_TEST(a_record_may_be_elsewhere_malformed_or_large)
{
    static uint8_t bytes[1000];
    const struct lock_record record = {LOCK_PRESENT, sizeof bytes,
                                       slice_of(bytes, sizeof bytes)};
    bool whole;

    assert_int_equal(filled(9999, (struct lock_record){LOCK_ELSEWHERE}, &whole),
                     STATUS_UNAVAILABLE);
    (void)filled(9999, record, &whole);
    assert_false(whole);
    layout_value_header(bytes, &(struct layout_value){.version = 9});
    assert_int_equal(filled(9999, record, &whole), STATUS_OK);
    assert_true(whole && !remote_is_full(w.run.remote));
    assert_int_equal(filled(999, record, &whole), STATUS_INCOMPLETE);
    assert_true(remote_is_full(w.run.remote));
}

/* Reads the records `names` as a group does for a coordinator's lock request.
 * Returns their states as digits, or the name of the error. */
static const char *states(enum read_call_where where, const struct slice *names,
                          unsigned n)
{
    static char text[16];
    struct rig *r = rig_of("a");
    struct buf request = {0}, reply = {0};
    struct slot_set locked = {0};
    struct read_call l = {.slots = r->m.slots, .locked = &locked};
    struct lock_record record;
    struct reader in;
    enum status st;

    slot_set_add(&locked, slot_of(slice_str("a")));
    slot_set_add(&locked, slot_of(slice_str("b")));
    lock_request_begin((struct round_id){1}, LOCK_NAMED, &request);
    for (unsigned i = 0; i < n; i++)
        lock_item_encode(&(struct lock_item){UINT32_MAX, names[i]}, &request);
    l.operation.value = buf_slice(&request);
    st = lock_read_run(&l, where, read_stored, look_walk, &r->store, &reply);
    in = reader_of(buf_slice(&reply));
    for (n = 0; reader_left(&in) && lock_record_read(&in, &record); n++)
        text[n] = (char)('0' + record.state);
    text[n] = 0;
    buf_release(&request);
    buf_release(&reply);
    return st ? status_name(st) : text;
}

ROUNDS_TEST(a_participant_gives_locked_records_up_to_a_size)
{
    const struct slice small[] = {
        KEY("a"), KEY("{a}none"), KEY("d"), KEY("b"),
        slice_of("A12345678d\0\0\0\0{a}", 17),
        slice_of("B12345678d\0\0\0\0{a}", 17)};
    const struct slice large[] = {KEY("{a}long"), KEY("a"), KEY("{a}long")};

    set("a", "1");
    set("d", "1");
    set_long("{a}long", LOCK_REPLY_BYTES * 2 / 3);
    assert_string_equal(states(READ_CALL_ON_LOOP, small, 6), "102201");
    assert_string_equal(states(READ_CALL_ON_LOOP, large, 3), "INCOMPLETE");
    assert_string_equal(states(READ_CALL_ON_WORKER, large, 3), "11");
    set_long("{a}long", LOCK_REPLY_BYTES + 1);
    assert_string_equal(states(READ_CALL_ON_WORKER, large, 3), "1");
}

/* ---- peeks: reads without a lock ---- */

static void call_beside(const char *line)
{
    struct buf value = {0};

    rig_do(rig_of("a"), NOW, typed_call(line, &value));
    buf_release(&value);
}

static void peek(void)
{
    w.peeks = true;
    assert_true(remote_peek(w.run.remote));
    fetch_wanted_rows();
}

static void lock_peeked(void)
{
    w.peeks = false;
    remote_drop_peeked(w.run.remote);
    fetch_wanted_rows();
}

/* Starts a transaction that has read a long list's record without a lock, and
 * now needs its pages. */
static void peek_at_tree(void)
{
    for (unsigned i = 0; i < 400; i++)
        call_beside("rpush a an-element-that-fills-the-pages-of-a-tree");
    add_line("lindex a 0");
    round_begin();
    assert_false(round_pass());
    peek();
    assert_false(round_pass());
}

ROUNDS_TEST(a_peeked_tree_is_locked_in_one_fetch)
{
    peek_at_tree();
    peek();
    assert_false(remote_is_torn(w.run.remote));
    assert_true(round_pass());
    call_beside("lset a 0 new");
    lock_peeked();
    assert_true(round_pass());
    assert_string_equal(said(0), "'new'");
}

ROUNDS_TEST(a_tree_that_changes_between_peeks_is_noticed)
{
    peek_at_tree();
    call_beside("lset a 0 AN-ELEMENT-THAT-FILLS-THE-PAGES-OF-A-TREE");
    peek();
    assert_true(remote_is_torn(w.run.remote));
}

/* Would break: a list is renamed from a to d, in another slot of its group, and
 * a transaction that has locked only a keeps a page that then changes. */
ROUNDS_TEST(a_page_needs_the_lock_of_its_present_key)
{
    peek_at_tree();
    call_beside("rename a d");
    lock_peeked();
    call_beside("lset d 0 new");
    add_line("lindex d 0");
    while (!round_pass())
        continue;
    assert_string_equal(said(1), "'new'");
}
