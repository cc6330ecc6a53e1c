/* test_command_docs.c - the rows of the table of commands. */
#include "tests/unit/test.h"

#include "proto/auth/command_rules.h"
#include "proto/call/table/command_docs.h"

/* Breaks if a binary search could miss a command. */
TEST(rows_are_sorted_by_name)
{
    for (unsigned i = 1; i < command_table_rows; i++)
        if (strcmp(command_table[i - 1].name, command_table[i].name) >= 0)
            fail_msg("%s is out of order", command_table[i].name);
}

TEST(supported_rows_are_documented)
{
    for (unsigned i = 0; i < command_table_rows; i++) {
        const struct command_row *row = &command_table[i];
        const struct command_doc *d = command_doc_find(slice_str(row->name));
        assert_int_equal(!d, !row->arity);
        if (d && (!d->summary || !d->group == !strchr(d->name, '|')))
            fail_msg("%s has the wrong columns", d->name);
    }
}

/* Breaks if a rule on a subcommand is ignored, because its command has
 * categories of its own. */
TEST(subcommands_are_found_by_their_command)
{
    for (unsigned i = 0; i < command_table_rows; i++) {
        const char *name = command_table[i].name;
        size_t n = strcspn(name, "|");
        if (name[n] &&
            command_row_find(slice_of(name, n), slice_str(name + n + 1)) !=
                &command_table[i])
            fail_msg("%s is not found", name);
    }
}
