/* test_options.c - rows become argp's options, and store their values. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/options.h"

static struct args {
    bool force, own;
    const char *file;
    unsigned count, flags;
    uint64_t rate;
} got;
static char errors[256];

static const struct option_row rows[] = {
    {"force", NULL, OPTION_FLAG(args, force), "Force", .group = 2},
    {"file", "PATH", OPTION_TEXT(args, file), .letter = 'f'},
    {"path", .flags = OPTION_ALIAS},
    {"nx", NULL, OPTION_BITS(args, flags, 1)},
    {"gt", NULL, OPTION_BITS(args, flags, 4)},
    {"count", "N", OPTION_NUMBER(args, count, parse_u64, 2, 9)},
    {"rate", "SIZE", OPTION_NUMBER(args, rate, parse_size, 0, UINT64_MAX),
     .error = "bad rate '%s'"},
    {"own", NULL, OPTION_CASE('o')},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static error_t take(int key, char *arg, struct argp_state *state)
{
    state->err_stream = state->input;
    if (options_take(rows, &got, key, arg, state) == 0)
        return 0;
    got.own |= key == 'o';
    return key == 'o' ? 0 : ARGP_ERR_UNKNOWN;
}

/* Returns the first line of the error, or "". */
static const char *parse(const char *arguments)
{
    static const struct argp argp = {options, take};
    static char line[128];
    FILE *f = fmemopen(errors, sizeof errors, "w+");
    char *argv[16] = {0};
    int argc = 0;

    got = (struct args){0};
    snprintf(line, sizeof line, "t %s", arguments);
    for (char *rest = line; rest;)
        argv[argc++] = strsep(&rest, " ");
    argp_parse(&argp, argc, argv, ARGP_NO_EXIT, NULL, f);
    fclose(f);
    errors[strcspn(errors, "\n")] = 0;
    return errors;
}

/* Would break: a number is truncated, or overwrites the next field. */
TEST(each_option_sets_only_its_field)
{
    assert_string_equal(parse("--force --nx --gt --count 9 --rate 1T"), "");
    assert_true(got.force);
    assert_null(got.file);
    assert_int_equal(got.flags, 5);
    assert_int_equal(got.count, 9);
    assert_int_equal(got.rate, UINT64_C(1) << 40);
}

TEST(letters_and_aliases_name_the_same_option)
{
    parse("-f a");
    assert_string_equal(got.file, "a");
    parse("--path b");
    assert_string_equal(got.file, "b");
}

/* Would break: argp's key for an operand is 0, like that of an alias. */
TEST(other_keys_are_left_to_the_parser)
{
    assert_string_equal(parse("--own word"), "t: Too many arguments");
    assert_true(got.own);
    assert_false(got.force);
}

TEST(a_bad_number_is_refused)
{
    assert_string_equal(parse("--count 2"), "");
    assert_string_equal(parse("--count 1"),
                        "t: --count takes a number from 2 to 9, not '1'");
    assert_string_not_equal(parse("--count 10"), "");
    assert_string_equal(parse("--rate %s"), "t: bad rate '%s'");
}

TEST(the_help_comes_from_the_row)
{
    assert_string_equal(options[0].doc, "Force");
    assert_int_equal(options[0].group, 2);
}
