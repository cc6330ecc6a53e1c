/* test_machine_evict.c - the eviction index, its scans, and EVICT. */
#include "tests/unit/node/machine/calling.h"
#include "tests/unit/node/machine/two_groups.h"

#include "node/machine/state/eviction.h"
#include "proto/levels.h"
#include "tests/sim/checks/move_slots.h"

static struct buf found, next; /* output of the last scan */
static uint64_t epoch;

static void tell(struct rig *r, unsigned policy, uint8_t flags)
{
    const struct keyspace_limits l = {.changed = ++epoch, .bytes_max = 100000,
                                      .flags = flags, .evict = (uint8_t)policy};
    struct buf b = {0};

    keyspace_limits_encode(&l, &b);
    rig_do(r, 1000,
           (struct operation){.op = OP_KEYSPACE, .value = buf_slice(&b)});
    buf_release(&b);
}

static enum status scan(struct rig *r, enum eviction_action action,
                        uint64_t keys)
{
    struct table_walk w = {.t = &r->store};
    const struct copy_source in = table_source(&w);
    const struct eviction_query a = {.action = action, .epoch = epoch,
                                     .keys = keys};

    buf_clear(&found);
    return eviction_scan(&in, &a, &found, &next);
}

static const struct result *evict(struct rig *r)
{
    return rig_do(r, 1000, (struct operation){.op = OP_EVICT,
                                              .value = buf_slice(&found)});
}

/* The keys in the index, in order, as "key:weight ". */
static const char *order(struct rig *r)
{
    static char text[200];
    struct eviction_command c;
    struct eviction_line line;
    size_t at = 0;

    assert_int_equal(scan(r, EVICTION_REMOVE, UINT64_MAX), STATUS_OK);
    assert_true(eviction_decode(buf_slice(&found), &c));
    text[0] = 0;
    while (eviction_next(&c.body, &line))
        at += (size_t)snprintf(text + at, sizeof text - at, "%.*s:%u ",
                               (int)line.key.size, (const char *)line.key.data,
                               (unsigned)line.weight);
    return text;
}

static void restart(struct rig *r)
{
    struct write_set kept = {0};

    mem_table_kept(&r->store, &kept);
    assert_int_equal(machine_load_kept(&r->m, &kept), STATUS_OK);
    write_set_release(&kept);
}

RIG_TEST(every_write_keeps_the_index)
{
    struct rig *r = *state;

    tell(r, EVICT_OLDEST, 0);
    rig_do(r, 1000, rig_op(OP_SET, "a", "1", 0));
    rig_says(r, "set b 22");
    rig_says(r, "rpush c x");
    rig_do(r, 1000, rig_op(OP_APPEND, "a", "23", 0));
    rig_says(r, "expire b 100");
    assert_string_equal(order(r), "b:3 c:6 a:4 ");
    restart(r);
    rig_says(r, "rename b d");
    rig_do(r, 1000, rig_op(OP_DELETE, "c", "", 0));
    assert_string_equal(order(r), "a:4 d:3 ");
    tell(r, EVICT_NONE, 0);
    rig_says(r, "set e 1");
    assert_int_equal(rig_rows(r, LAYOUT_EVICTION), 0);
}

RIG_TEST(only_keys_with_a_deadline_are_in_that_of_ttl)
{
    struct rig *r = *state;

    tell(r, EVICT_TTL, 0);
    rig_says(r, "set a 1 ex 30");
    rig_says(r, "set b 1 ex 20");
    rig_says(r, "set c 1");
    assert_string_equal(order(r), "b:2 a:2 ");
    rig_says(r, "persist b"); /* after the scan has chosen b */
    assert_int_equal(evict(r)->argument, 1);
    assert_string_equal(rig_key_events(r), "D:a:evicted:0 ");
    assert_true(rig_holds(r, "b", "1") && rig_holds(r, "c", "1"));
    assert_int_equal(rig_rows(r, LAYOUT_EVICTION) + rig_lines(r), 0);
}

RIG_TEST(volatile_lru_spares_a_key_that_has_lost_its_deadline)
{
    struct rig *r = *state;

    tell(r, EVICT_VOLATILE_LRU, 0);
    rig_says(r, "set a 1 ex 30");
    rig_says(r, "set b 1 ex 20");
    rig_says(r, "set c 1");
    rig_says(r, "rpush d x");
    restart(r);
    rig_says(r, "expire d 10");
    assert_string_equal(order(r), "a:2 b:2 d:6 ");
    rig_says(r, "persist b"); /* after the scan has chosen b and d */
    rig_says(r, "persist d");
    assert_int_equal(evict(r)->argument, 1);
    assert_string_equal(rig_key_events(r), "D:a:evicted:0 ");
    assert_true(rig_holds(r, "b", "1") && rig_holds(r, "c", "1"));
    assert_int_equal(rig_rows(r, LAYOUT_EVICTION) + rig_lines(r), 0);
}

RIG_TEST(an_old_choice_removes_nothing)
{
    struct rig *r = *state;

    for (unsigned policy = EVICT_TTL; policy <= EVICT_LAST; policy++) {
        rig_says(r, "del a");
        tell(r, policy, 0);
        rig_says(r, "set a 1 ex 30");
        assert_string_equal(order(r), "a:2 ");
        rig_says(r, "set a 2 keepttl");
        assert_int_equal(evict(r)->argument, 0);
        assert_string_equal(order(r), "a:2 ");
        tell(r, policy, 0); /* new settings invalidate the keys chosen before */
        assert_int_equal(evict(r)->status, STATUS_NOT_MET);
        assert_true(rig_holds(r, "a", "2"));
    }
}

RIG_TEST(locked_and_moving_keys_stay)
{
    struct rig *r = *state;
    const uint16_t slot = slot_of(slice_str("b"));
    struct slot_set locked = {0};
    struct write_set set = {0};

    tell(r, EVICT_OLDEST, 0);
    rig_says(r, "set a 1");
    rig_says(r, "set b 1");
    rig_many(r, "rpush tree", 300, 20);
    order(r);
    slot_set_add(&locked, slot_of(slice_str("a")));
    locks_acquire(&r->m.locks, 0, (struct round_id){.number = 1}, &locked,
                  0, r->index, &set);
    write_set_release(&set);
    r->m.move.phase = MOVE_FROZEN;
    move_add_slot(r->m.move.slots, slot);
    r->m.slots[slot / 8] &= (uint8_t)~(1u << slot % 8);
    assert_int_equal(evict(r)->argument, 1);
    assert_string_equal(order(r), "a:2 b:2 ");
    assert_int_equal(rig_rows(r, LAYOUT_DEAD), 1);
    assert_int_equal(keyspaces_find(&r->m.keyspaces, 0)->bytes, 4);
}

/* Would break: when a keyspace with keys gets its first limit, a key that
 * changes between the counting scan and the commit of its result is
 * miscounted. */
RIG_TEST(older_keys_are_counted_and_indexed)
{
    struct rig *r = *state;
    const struct group_keyspace *g;

    rig_says(r, "set a 1");
    rig_says(r, "set b 1");
    rig_says(r, "set c 1");
    rig_says(r, "rpush d x");
    tell(r, EVICT_OLDEST, KEYSPACE_COUNTED_LATE);
    rig_says(r, "del a");
    assert_int_equal(scan(r, EVICTION_COUNT, 0), STATUS_OK);
    rig_says(r, "del b");
    restart(r);
    assert_int_equal(evict(r)->status, STATUS_OK);
    assert_int_equal(evict(r)->status, STATUS_NOT_MET);
    g = keyspaces_find(&r->m.keyspaces, 0);
    assert_true(g->keys == 2 && g->bytes == 8 && g->indexing);
    assert_int_equal(scan(r, EVICTION_INDEX, 0), STATUS_OK);
    rig_says(r, "set c 12");
    assert_int_equal(evict(r)->status, STATUS_OK);
    restart(r);
    assert_false(keyspaces_find(&r->m.keyspaces, 0)->indexing);
    assert_string_equal(order(r), "d:6 c:3 ");
}

static bool always(void *of UNUSED)
{
    return true;
}

RIG_TEST(a_count_is_made_in_pages)
{
    struct rig *r = *state;
    struct table_walk w = {.t = &r->store};
    struct copy_source in = table_source(&w);
    struct buf from = {0};
    unsigned pages = 0;
    char key[8];

    for (unsigned i = 0; i < 200; i++) {
        if (i == 150)
            tell(r, EVICT_NONE, KEYSPACE_COUNTED_LATE);
        snprintf(key, sizeof key, "%03u", i);
        rig_do(r, 1000, rig_op(OP_SET, key, "1", 0));
    }
    in.enough = always;
    buf_clear(&found);
    do {
        const struct eviction_query a = {
            .action = EVICTION_COUNT, .epoch = epoch, .from = buf_slice(&from)};
        assert_int_equal(eviction_scan(&in, &a, &found, &next), STATUS_OK);
        buf_clear(&from);
        buf_append(&from, next.data, next.size);
        pages++;
    } while (from.size);
    buf_release(&from);
    assert_true(pages > 1);
    assert_int_equal(evict(r)->status, STATUS_OK);
    assert_int_equal(keyspaces_find(&r->m.keyspaces, 0)->keys, 200);
    assert_int_equal(keyspaces_find(&r->m.keyspaces, 0)->bytes, 800);
}

/* Would break: an evicted hash leaves its fields' deadlines in the index, which
 * then grows without bound. */
RIG_TEST(a_hash_goes_with_the_deadlines_of_its_fields)
{
    struct rig *r = *state;

    tell(r, EVICT_OLDEST, 0);
    rig_says(r, "hset h a 1 b 2");
    rig_says(r, "hexpire h 1000 fields 1 a");
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 1);
    order(r);
    assert_int_equal(evict(r)->argument, 1);
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 0);
    assert_int_equal(rig_rows(r, LAYOUT_EVICTION), 0);
    assert_int_equal(keyspaces_find(&r->m.keyspaces, 0)->bytes, 0);
}

TEST(a_command_beyond_the_bounds_is_malformed)
{
    static const uint8_t key[KEY_BYTES_MAX + 1];
    struct eviction_command c;

    for (size_t more = 0; more < 2; more++) {
        buf_clear(&found);
        eviction_begin(&found, EVICTION_REMOVE, 1);
        eviction_add(&found, &(struct eviction_line){
                                 .key = {key, KEY_BYTES_MAX + more}});
        assert_int_equal(eviction_decode(buf_slice(&found), &c), !more);
        buf_clear(&found);
        eviction_begin(&found, EVICTION_INDEX, 1);
        for (unsigned i = 0; i < EVICTION_LINES_MAX + more; i++)
            eviction_add(&found, &(struct eviction_line){.key = {key, 1}});
        assert_int_equal(eviction_decode(buf_slice(&found), &c), !more);
    }
}

RIG_TEST(only_what_can_never_fit_is_refused)
{
    struct rig *r = *state;

    tell(r, EVICT_OLDEST, 0);
    assert_string_equal(rig_many(r, "rpush a", 2, 60000), "!QUOTA");
    for (unsigned i = 0; i < 3; i++)
        assert_string_not_equal(rig_many(r, "rpush a", 1, 60000), "!QUOTA");
    tell(r, EVICT_OLDEST, KEYSPACE_NO_BYTES);
    assert_string_equal(rig_says(r, "set b 1"), "!QUOTA");
}

/* Each of its operations fits. Release 0.5.0 executes it. */
RIG_TEST(a_transaction_that_alone_exceeds_the_limit_is_refused)
{
    static const char value[60000];
    struct rig *r = *state;
    struct operation o = {.op = OP_TRANSACT, .key = slice_str("a")};
    struct buf list = {0};

    tell(r, EVICT_OLDEST, 0);
    transaction_begin(&list, 0, 2, 0);
    for (unsigned i = 0; i < 2; i++)
        operation_encode(&(struct operation){
                             .op = OP_SET, .key = slice_of(&"ab"[i], 1),
                             .value = slice_of(value, sizeof value)},
                         &list);
    o.value = buf_slice(&list);
    r->level = LEVEL_OF_SHARED_LIMITS;
    assert_int_equal(rig_do(r, 1000, o)->status, STATUS_QUOTA);
    assert_string_equal(order(r), "");
    r->level = LEVEL_OF_SHARED_LIMITS - 1;
    assert_int_equal(rig_do(r, 1000, o)->status, STATUS_OK);
    buf_release(&list);
}

RIG_TEST(a_scan_is_short_and_trusts_nothing)
{
    struct rig *r = *state;
    struct write_set set = {0};
    struct eviction_command c;

    tell(r, EVICT_OLDEST, 0);
    rig_says(r, "mset a 1 b 1 c 1");
    assert_int_equal(scan(r, EVICTION_REMOVE, 1), STATUS_OK);
    assert_int_equal(next.data[next.size - 1], 'c');
    found.size--;
    assert_false(eviction_decode(buf_slice(&found), &c));
    write_set_put(&set, buf_slice(&next), slice_str("short"));
    mem_table_apply(&r->store, &set);
    write_set_release(&set);
    assert_int_equal(scan(r, EVICTION_REMOVE, 3), STATUS_CORRUPT);
    epoch++;
    assert_int_equal(scan(r, EVICTION_REMOVE, 1), STATUS_NOT_MET);
}

static int release_all(void **state UNUSED)
{
    buf_release(&found);
    buf_release(&next);
    return 0;
}

TEST_GROUP(NULL, release_all)
