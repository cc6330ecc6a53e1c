/* test_command_rules.c - lists of command rules, and the table of commands. */
#include "tests/unit/test.h"

#include "proto/auth/command_rules.h"

static bool denies(const char *list, const char *name, const char *sub)
{
    const struct command_set set = command_rules_denied(slice_str(list));

    return command_set_has(&set,
                           command_row_find(slice_str(name), slice_str(sub)));
}

TEST(the_last_matching_rule_decides)
{
    assert_true(denies("-@dangerous +info", "FlushAll", "async"));
    assert_false(denies("-@dangerous +info", "info", ""));
    assert_true(denies("+info -@dangerous", "info", ""));
    assert_true(denies("-config +config|get", "config", "SET"));
    assert_false(denies("-config +config|get", "config", "GET"));
    assert_true(denies("-@write", "xgroup", "import"));
    assert_true(denies("-@read", "xinfo", "export"));
    assert_false(denies("-get -future -@future", "getdel", ""));
}

/* Breaks if the table is not sorted, if a row escapes -@all, or if scripts,
 * which match rule by rule, disagree with the frontends' sets. */
TEST(every_row_is_found_and_denied)
{
    for (unsigned i = 0; i < command_table_rows; i++) {
        struct command_set set;
        struct buf rule = {0};
        assert_true(denies("-@all", command_table[i].name, ""));
        buf_u8(&rule, '-');
        buf_append(&rule, command_table[i].name, strlen(command_table[i].name));
        set = command_rules_denied(buf_slice(&rule));
        assert_true(command_set_has(&set, &command_table[i]));
        for (unsigned k = 0; k < command_table_rows; k++)
            assert_int_equal(
                command_set_has(&set, &command_table[k]),
                command_rule_matches(buf_slice(&rule), &command_table[k]));
        buf_release(&rule);
    }
}

TEST(bad_and_excess_rules_are_refused)
{
    static const char *const bad[] = {"get", "-", "-get ", " -get", "-a  -b",
                                      "-\xff"};
    struct buf list = {0};

    for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
        assert_false(command_rules_valid(slice_str(bad[i])));
        assert_non_null(command_rules_add(&list, slice_str(bad[i])));
    }
    assert_non_null(command_rules_add(&list, slice_of("-get\0x", 6)));
    while (list.size < COMMAND_RULES_BYTES_MAX - 4)
        buf_append(&list, "-ab ", 4);
    buf_append(&list, "-get", 4);
    assert_null(command_rules_add(&list, slice_str("+get")));
    assert_non_null(command_rules_add(&list, slice_str("-set")));
    assert_true(command_rules_valid(buf_slice(&list)));
    buf_u8(&list, 'x');
    assert_false(command_rules_valid(buf_slice(&list)));
    buf_release(&list);
}
