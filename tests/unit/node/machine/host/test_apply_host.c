/* test_apply_host.c - the effects of calls on trees, deadlines, quotas, key
 * events and limits; and native operations on collections. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/host/apply_host.h"
#include "proto/old_levels.h"

#define says(line, text) assert_string_equal(rig_says(r, line), text)
#define key_events(text) assert_string_equal(rig_key_events(r), text)

static enum status does(struct rig *r, enum op op, const char *key,
                        const char *value, uint32_t flags)
{
    struct operation o = rig_op(op, key, value, flags);

    o.expire = flags & OPERATION_TTL ? 100 : 0;
    return rig_do(r, MAX_OF(r->clock, (uint64_t)1000), o)->status;
}

static void limit(struct rig *r, struct keyspace_limits l)
{
    struct buf value = {0};

    l.changed = r->index;
    keyspace_limits_encode(&l, &value);
    rig_do(r, 1000, (struct operation){.op = OP_KEYSPACE,
                                       .value = buf_slice(&value)});
    buf_release(&value);
}

/* Would break: a replica executes a SET that release 0.2.0 has logged and
 * rejected, or takes the value to compare with for an option. */
RIG_TEST(newer_conditions_go_by_the_level_of_the_entry)
{
    struct rig *r = *state;

    limit(r, (struct keyspace_limits){.flags = KEYSPACE_UNCOUNTED,
                                      .default_ttl_ms = 50});
    for (r->level = 6; r->level < 8; r->level++) {
        says("SET k v IFNE KEEPTTL", "-ERR syntax error");
        says("SET k v IFDNE IFEQ", "-ERR syntax error");
        says("SET k v EX 0 IFDEQ x", "-ERR syntax error");
        says("SET k v IFEQ IFNE", "null");
    }
    rig_exec(r, (struct exec){0},
             "SET k v IFNE KEEPTTL; PTTL k; INCREX n; PTTL n");
    assert_string_equal(rig_ends(r), "[+OK 50 [1 1] -1]");
}

RIG_TEST(a_tree_is_buried_wherever_its_header_goes)
{
    struct rig *r = *state;

    for (unsigned i = 0; i < 7; i++) {
        rig_many(r, "RPUSH k", 300, 8);
        assert_int_equal(rig_rows(r, LAYOUT_OWNER), i + 1);
        assert_int_equal(rig_rows(r, LAYOUT_DEAD), i);
        says("SET other v", "+OK");
        if (i == 0)
            says("SET k v", "+OK");
        if (i == 1)
            says("RENAME other k", "+OK");
        if (i == 2)
            assert_false(does(r, OP_SET, "k", "v", OPERATION_IF_PRESENT));
        if (i == 3)
            assert_int_equal(does(r, OP_COPY, "other", "k", 0), STATUS_OK);
        if (i == 4)
            assert_int_equal(does(r, OP_DELETE, "k", "", 0), STATUS_OK);
        if (i == 5) {
            says("PEXPIRE k 5", "1");
            r->clock += 5;
            assert_int_equal(does(r, OP_SET, "k", "v", 0), STATUS_OK);
        }
        rig_says(r, "DEL k");
    }
    assert_int_equal(rig_rows(r, LAYOUT_DEAD), 7);
    assert_int_equal(rig_lines(r), 0);
}

RIG_TEST(ids_of_trees_survive_a_restart)
{
    struct rig *r = *state;
    struct write_set kept = {0};

    rig_many(r, "RPUSH a", 300, 8);
    mem_table_kept(&r->store, &kept);
    assert_int_equal(machine_load_kept(&r->m, &kept), STATUS_OK);
    write_set_release(&kept);
    rig_many(r, "RPUSH b", 400, 9);
    says("LINDEX a 299", "'00000299'");
    assert_int_equal(r->m.trees, 2);
}

RIG_TEST(values_of_a_collection_are_the_wrong_type)
{
    struct rig *r = *state;

    rig_many(r, "RPUSH k", 300, 8);
    assert_int_equal(does(r, OP_INCR, "k", "", 0), STATUS_WRONG_TYPE);
    assert_int_equal(does(r, OP_APPEND, "k", "v", 0), STATUS_WRONG_TYPE);
    assert_int_equal(does(r, OP_SET_BIT, "k", "", 0), STATUS_WRONG_TYPE);
    assert_int_equal(does(r, OP_SET, "k", "v", OPERATION_PREVIOUS),
                     STATUS_WRONG_TYPE);
    assert_int_equal(does(r, OP_DELETE, "k", "", OPERATION_IF_VALUE),
                     STATUS_WRONG_TYPE);
    assert_int_equal(does(r, OP_SET, "k", "v", OPERATION_IF_ABSENT),
                     STATUS_NOT_MET);
    assert_int_equal(does(r, OP_EXPIRE, "k", "", OPERATION_TTL), STATUS_OK);
    key_events("-:k:expire:4 ");
    assert_int_equal(does(r, OP_RENAME, "k", "to", 0), STATUS_OK);
    key_events("D:k:rename_from:0 P:to:rename_to:4 ");
    assert_int_equal(does(r, OP_COPY, "to", "copy", 0), STATUS_OK);
    says("LPOP to", "'00000000'");
    says("LLEN copy", "300");
    says("PTTL copy", "100");
    assert_int_equal(rig_rows(r, LAYOUT_OWNER), 2);
    assert_int_equal(rig_rows(r, LAYOUT_DEAD), 0);
}

RIG_TEST(changes_have_key_events)
{
    struct rig *r = *state;
    struct change last;

    says("RPUSH k a", "1");
    key_events("P:k:rpush:4 ");
    says("LPOP k", "'a'");
    key_events("D:k:lpop+del:0 ");
    says("SET k v PX 10", "+OK");
    key_events("P:k:set+expire:0 ");
    says("PEXPIRE k 20", "1");
    key_events("-:k:expire:0 ");
    r->clock += 20;
    says("SADD k m", "1");
    key_events("X:k:expired:0 P:k:sadd:2 ");
    rig_do(r, r->clock, (struct operation){.op = OP_REMEMBER, .argument = 99});
    says("SET k old", "+OK");
    rig_changes(r, &last);
    assert_int_equal(last.flags, WATCH_HAD_LARGE);
    says("APPEND k er", "5");
    assert_int_equal(rig_changes(r, &last), 1);
    assert_slice(last.previous, "old");
    assert_slice(last.value, "older");
}

RIG_TEST(quotas_count_elements)
{
    struct rig *r = *state;
    const struct group_keyspace *g;

    limit(r, (struct keyspace_limits){.bytes_max = 5000});
    g = keyspaces_counted(&r->m.keyspaces, 0);
    assert_string_equal(rig_many(r, "RPUSH k", 300, 8), "300");
    assert_int_equal(g->bytes, 1 + 300 * (8 + 4));
    assert_string_equal(rig_many(r, "RPUSH k", 300, 8), "!QUOTA");
    assert_int_equal(does(r, OP_COPY, "k", "c", 0), STATUS_QUOTA);
    assert_int_equal(r->m.trees, 1);
    says("LLEN k", "300");
    assert_int_equal(does(r, OP_SET, "k", "v", 0), STATUS_OK);
    assert_int_equal(g->bytes, 2);
    assert_int_equal(g->keys, 1);
    assert_int_equal(rig_rows(r, LAYOUT_DEAD), 1);
}

RIG_TEST(a_default_ttl_is_for_what_is_set_or_made)
{
    struct rig *r = *state;

    limit(r, (struct keyspace_limits){.flags = KEYSPACE_UNCOUNTED,
                                      .default_ttl_ms = 50});
    rig_exec(r, (struct exec){0},
             "SET s v; PTTL s; INCR n; PTTL n; SADD k a; PTTL k; PERSIST k;"
             "SADD k b; PTTL k; SET n 1 KEEPTTL; PTTL n");
    assert_string_equal(rig_ends(r), "[+OK 50 1 -1 1 50 1 1 -1 +OK -1]");
    rig_exec(r, (struct exec){0},
             "PFADD h; PTTL h; PERSIST h; PFMERGE h; PTTL h; BITOP NOT b s;"
             "PTTL b; MSETEX 1 m KEEPTTL; PTTL m; PERSIST m;"
             "SET m v IFEQ KEEPTTL; PTTL m; MSETEX 1 n 1 KEEPTTL; PTTL n");
    assert_string_equal(rig_ends(r),
                        "[1 50 1 +OK -1 1 50 1 50 1 +OK 50 1 -1]");
}

/* Would break: one command exhausts every replica's memory or blocks its event
 * loop for minutes, again after each restart. */
RIG_TEST(absent_keys_and_computing_count_too)
{
    struct rig *r = *state;
    struct buf b = {0};

    rig_many(r, "RPUSH k", 3000, 8);
    buf_append(&b, "SORT k BY {k}", 13);
    memset(buf_grow(&b, 60000), 'x', 60000);
    buf_append(&b, "* STORE k", 10);
    says((const char *)b.data, "!TOO_LARGE");
    buf_clear(&b);
    for (unsigned i = 0; i < 200; i++)
        buf_append(&b, "LCS a a LEN;", 12);
    b.data[b.size - 1] = 0;
    rig_exec(r, (struct exec){0}, (const char *)b.data);
    assert_string_equal(rig_ends(r), "!TOO_LARGE");
    buf_release(&b);
}

RIG_TEST(too_many_pages_leave_nothing)
{
    struct rig *r = *state;
    unsigned rows;

    /* Each value is a page, which COPY reads and writes. */
    for (unsigned i = 0; i < 4; i++)
        rig_many(r, "RPUSH k", CALL_PAGES_MAX / 8, 1100);
    says("LLEN k", "32768");
    rows = r->store.n;
    says("COPY k c", "!TOO_LARGE");
    says("SORT k BY nosort STORE c", "!TOO_LARGE");
    assert_int_equal(r->store.n, rows);
    assert_int_equal(r->m.trees, 1);
    r->level = LEVEL_OF_LONG_ENTRIES; /* has no limit on pages */
    says("SORT k BY nosort STORE c", "32768");
    r->level = LEVEL_OF_LONG_ENTRIES - 1;
    says("COPY k d", "!TOO_LARGE");
    says("LTRIM k 1000 -1", "+OK");
    says("COPY k d", "1");
}

RIG_TEST(an_entry_that_has_done_enough_is_busy)
{
    struct rig *r = *state;

    says("SETRANGE k 16000000 x", "16000001");
    for (unsigned i = 0; i < 8; i++)
        rig_call(r, "SETRANGE k 0 x");
    assert_string_equal(rig_ends(r), "16000001");
    assert_string_equal(rig_said(r, 7), "!BUSY");
}

enum { ENTRIES = 3000, ENTRY_BYTES = 2000 };

/* Applies an EXEC with one command for each entry. Returns the size of its
 * write set. */
static size_t for_each_entry(struct rig *r, const char *command,
                             const char *rest)
{
    struct buf lines = {0};

    for (unsigned i = 0; i < ENTRIES; i++)
        lines.size += (size_t)snprintf((char *)buf_reserve(&lines, 40), 40,
                                       "%s%s e%u %s", i ? ";" : "", command, i,
                                       rest);
    rig_exec(r, (struct exec){0}, (const char *)lines.data);
    buf_release(&lines);
    assert_int_equal(rig_ends(r)[0], '[');
    return write_set_bytes(&r->step.set);
}

/* Would break: new deadlines rewrite every value, a patched collection loses
 * its elements, or replicas of 0.4.0 count differently. */
RIG_TEST(many_deadlines_change_without_their_values)
{
    const size_t values = (size_t)ENTRIES * ENTRY_BYTES;
    struct rig *r = *state;
    char line[32];

    limit(r, (struct keyspace_limits){0});
    for (unsigned i = 0; i < ENTRIES; i++) {
        snprintf(line, sizeof line, i % 2 ? "SET e%u" : "HSET e%u f", i);
        rig_many(r, line, 1, ENTRY_BYTES);
    }
    r->level = LEVEL_OF_NAME_READS - 1;
    assert_true(for_each_entry(r, "PEXPIRE", "50") > values);
    r->level = LEVEL_OF_NAME_READS;
    assert_true(for_each_entry(r, "PEXPIRE", "70") < values / 8);
    assert_int_equal(rig_next_due(r), 1070);
    says("HSET e2998 g 1", "1");
    says("HSTRLEN e2998 f", "2000");
    says("PTTL e2998", "70");
    says("STRLEN e2999", "2000");
    says("PTTL e2999", "70");
    for_each_entry(r, "DEL", "");
    assert_int_equal(rig_rows(r, LAYOUT_DATA), 0);
    assert_int_equal(rig_next_due(r), UINT64_MAX);
    assert_int_equal(keyspaces_counted(&r->m.keyspaces, 0)->bytes, 0);
}
