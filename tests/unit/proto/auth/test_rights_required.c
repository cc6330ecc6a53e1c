/* test_rights_required.c - which rights each operation needs. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "proto/auth/rights.h"
#include "proto/map/map_change.h"
#include "proto/op/scan.h"
#include "tests/unit/proto/access_sample.h"
#include "tests/unit/proto/call_sample.h"

/* The user anna may read the prefixes r and b, and write w and b. */
static struct rights *table;

static int setup(void **state)
{
    const struct access_rule rules[] = {
        {RIGHT_READ, true, 0, slice_str("r")},
        {RIGHT_WRITE, true, 0, slice_str("w")},
        {RIGHTS_OF_KEYS, true, 0, slice_str("b")}};
    struct access_user both = sample_user("backup", "operator");
    struct buf d = {0};
    int failed;

    (void)state;
    both.roles[both.n_roles++] = slice_str("reader");
    failed = sample_put_user(&d, sample_user("root", "admin")) ||
             sample_put_role(&d, "some", 0, rules, 3) ||
             sample_put_user(&d, sample_user("anna", "some")) ||
             sample_put_user(&d, sample_user("nobody", NULL)) ||
             sample_put_user(&d, sample_user("otto", "operator")) ||
             sample_put_user(&d, both) || rights_new(buf_slice(&d), &table);
    buf_release(&d);
    return failed;
}

static int teardown(void **state)
{
    (void)state;
    rights_free(table);
    return 0;
}

static enum lack lack(const char *user, enum op op, const char *key,
                      struct slice value, uint32_t flags)
{
    const struct operation o = {.op = op, .key = slice_str(key),
                                .value = value, .flags = flags};

    return rights_lack_for(rights_holder(table, slice_str(user)), 0, &o);
}

static enum lack anna(enum op op, const char *key, const char *value,
                      uint32_t flags)
{
    return lack("anna", op, key, slice_str(value), flags);
}

/* Breaks if a new operation is allowed to all users by default. */
TEST(without_rights_nothing_is_allowed)
{
    for (unsigned op = 0; op <= OP_LAST + 1; op++) {
        assert_int_equal(lack("nobody", op, "k", slice_str("v"), 0) ==
                             LACK_NOTHING, op == OP_LEAVE);
        assert_int_equal(lack("root", op, "k", slice_str("v"), 0),
                         LACK_NOTHING);
    }
}

/* Breaks if a write-only user can read by requesting the previous value. */
TEST(revealing_a_value_needs_read)
{
    assert_int_equal(anna(OP_SET, "w", "", OPERATION_IF_VERSION), LACK_NOTHING);
    assert_int_equal(anna(OP_SET, "r", "", 0), LACK_WRITE);
    assert_int_equal(anna(OP_GET, "w", "", OPERATION_META), LACK_READ);
    for (unsigned op = 0; op <= OP_LAST; op++) {
        if (!(operation_kind(op)->flags & OPERATION_PREVIOUS))
            continue;
        assert_int_equal(anna(op, "w", "", OPERATION_PREVIOUS), LACK_READ);
        assert_int_equal(anna(op, "w", "", OPERATION_IF_VALUE), LACK_READ);
        assert_int_equal(anna(op, "b", "", OPERATION_PREVIOUS), LACK_NOTHING);
    }
    assert_int_equal(anna(OP_INCR, "w", "", 0), LACK_READ);
    assert_int_equal(anna(OP_INCR_FLOAT, "w", "", 0), LACK_READ);
    assert_int_equal(anna(OP_SET_BIT, "w", "", 0), LACK_READ);
    assert_int_equal(anna(OP_COPY, "r", "w", 0), LACK_NOTHING);
    assert_int_equal(anna(OP_COPY, "w", "b", 0), LACK_READ);
    assert_int_equal(anna(OP_COPY, "b", "r", 0), LACK_WRITE);
    assert_int_equal(anna(OP_RENAME, "r", "b", 0), LACK_WRITE);
    assert_int_equal(anna(OP_RENAME, "w", "b", 0), LACK_READ);
    assert_int_equal(anna(OP_RENAME, "b", "w", 0), LACK_NOTHING);
}

/* Breaks if rights are checked only for a Redis command's first key, or only
 * for the key that routes it. */
TEST(each_key_of_a_call_counts)
{
    static const struct {
        const char *line;
        enum lack lack;
    } cases[] = {
        {"hset w f v", LACK_NOTHING},       {"hset r f v", LACK_WRITE},
        {"hget w f", LACK_READ},            {"lpop w", LACK_READ},
        {"zadd w incr 1 m", LACK_READ},     {"lmove b w left left", 0},
        {"sunionstore w r b", LACK_NOTHING}, {"sunionstore w r w", LACK_READ},
        {"zunion 2 r x", LACK_READ},        {"sort r store w", LACK_NOTHING},
        {"sort r store r", LACK_WRITE},     {"sort_ro r get x*", LACK_READ},
        {"lmpop 0 b left", LACK_WRITE},     {"object help", LACK_NOTHING}};
    const struct holder *h = rights_holder(table, slice_str("anna"));
    struct buf room = {0}, list = {0};
    struct operation o;

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        o = sample_call(cases[i].line, &room);
        assert_int_equal(rights_lack_for(h, 0, &o), cases[i].lack);
        buf_clear(&list);
        transaction_begin(&list, 0, 0, 1);
        operation_encode(&o, &list);
        assert_int_equal(lack("anna", OP_TRANSACT, "x", buf_slice(&list), 0),
                         cases[i].lack);
    }
    buf_release(&list);
    o = sample_call("get x", &room);
    o.key = slice_str("b");
    assert_int_equal(rights_lack_for(h, 0, &o), LACK_READ);
    o = sample_exec("r", "get r", "set w v", &room);
    assert_int_equal(rights_lack_for(h, 0, &o), LACK_NOTHING);
    o = sample_exec("x", "get r", "set w v", &room);
    assert_int_equal(rights_lack_for(h, 0, &o), LACK_READ);
    o = sample_exec("r", "get r", "set r v", &room);
    assert_int_equal(rights_lack_for(h, 0, &o), LACK_WRITE);
    buf_release(&room);
}

static enum lack transact(enum operation_compare what, const char *compared,
                          const char *otherwise, uint32_t flags)
{
    const struct compare c = {what, RELATION_EQUAL, slice_str(compared)};
    struct operation o = {.op = OP_SET, .key = slice_str("b")};
    struct buf value = {0};
    enum lack result;

    transaction_begin(&value, 1, 1, 1);
    transaction_compare_encode(&value, &c);
    operation_encode(&o, &value);
    o.key = slice_str(otherwise);
    operation_encode(&o, &value);
    result = lack("anna", OP_TRANSACT, "x", buf_slice(&value), flags);
    buf_release(&value);
    return result;
}

/* Breaks if a transaction routed by a permitted key can access forbidden
 * keys. */
TEST(each_key_of_a_transaction_counts)
{
    assert_int_equal(transact(COMPARE_VALUE, "r", "w", 0), LACK_NOTHING);
    assert_int_equal(transact(COMPARE_VALUE, "r", "x", 0), LACK_WRITE);
    assert_int_equal(transact(COMPARE_VALUE, "w", "w", 0), LACK_READ);
    assert_int_equal(transact(COMPARE_NUMBER, "w", "w", 0), LACK_READ);
    assert_int_equal(transact(COMPARE_VERSION, "w", "w", 0), LACK_NOTHING);
    assert_int_equal(transact(COMPARE_VERSION, "x", "w", 0), LACK_READ);
    assert_int_equal(transact(COMPARE_VALUE, "r", "w", OPERATION_IF_FENCE),
                     LACK_WRITE);
}

static enum lack scan(const char *begin, const char *end, const char *pattern)
{
    const struct scan s = {.group = 1, .begin = slice_str(begin),
                           .end = slice_str(end),
                           .pattern = slice_str(pattern)};
    struct buf bytes = {0};
    enum lack result;

    scan_encode(&s, &bytes);
    result = lack("anna", OP_SCAN, "", buf_slice(&bytes), 0);
    buf_release(&bytes);
    return result;
}

/* Breaks if a scan can extend past the permitted prefix. */
TEST(a_range_or_a_pattern_keeps_a_scan_in)
{
    assert_int_equal(scan("r1", "s", ""), LACK_NOTHING);
    assert_int_equal(scan("r1", "s0", ""), LACK_RANGE);
    assert_int_equal(scan("r1", "", ""), LACK_RANGE);
    assert_int_equal(scan("", "", "r*x"), LACK_NOTHING);
    assert_int_equal(scan("", "", "[r]*"), LACK_RANGE);
    assert_int_equal(scan("", "", "w*"), LACK_RANGE);
}

static enum lack otto(enum map_change_kind kind, uint64_t value)
{
    const struct map_change c = {.kind = kind, .node = 1, .value = value};
    struct buf bytes = {0};
    enum lack result;

    map_change_encode(&c, &bytes);
    result = lack("otto", OP_MAP, "-", buf_slice(&bytes), 0);
    buf_release(&bytes);
    return result;
}

/* Breaks if an operator can obtain data through a backup or by adding a
 * replica. */
TEST(an_operator_gets_no_data)
{
    const struct slice none = slice_of("", 0);

    assert_int_equal(otto(MAP_NODE_STATE, NODE_DRAINING), LACK_NOTHING);
    assert_int_equal(otto(MAP_NODE_STATE, NODE_LEAVING), LACK_ADMIN);
    assert_int_equal(otto(MAP_BACKUP_DONE, 1), LACK_BACKUP);
    assert_int_equal(otto(MAP_REPLICA_ADD, 0), LACK_ADMIN);
    assert_int_equal(lack("otto", OP_PLAN, "-", none, 0), LACK_NOTHING);
    assert_int_equal(lack("otto", OP_KEYSPACE, "k", none, 0), LACK_KEYSPACES);
    assert_int_equal(lack("otto", OP_BACKUP, "-", none, 0), LACK_BACKUP);
    assert_int_equal(lack("otto", OP_ACCESS_READ, "-", none, 0), LACK_BACKUP);
    assert_int_equal(lack("backup", OP_BACKUP, "-", none, 0), LACK_NOTHING);
    assert_int_equal(lack("backup", OP_ACCESS, "-", none, 0), LACK_ADMIN);
    assert_int_equal(lack("backup", OP_RESTORE, "-", none, 0), LACK_ADMIN);
}

TEST_GROUP(setup, teardown)
