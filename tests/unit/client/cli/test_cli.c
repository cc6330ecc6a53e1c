/* test_cli.c - options before the command, exit codes, error lines. */
#include "tests/unit/test.h"

#include "tests/unit/client/cli/run_cli.h"

/* Broken: scripts could not tell failures apart. */
TEST(exit_codes_follow_the_status)
{
    assert_int_equal(exit_code_of(COAT_OK), 0);
    assert_int_equal(exit_code_of(COAT_NOT_FOUND), 1);
    assert_int_equal(exit_code_of(COAT_NOT_MET), 1);
    assert_int_equal(exit_code_of(COAT_KEY_TOO_LARGE), 2);
    assert_int_equal(exit_code_of(COAT_TIMEOUT), 3);
    assert_int_equal(exit_code_of(COAT_UNAVAILABLE), 3);
    assert_int_equal(exit_code_of(COAT_NOT_INITIALISED), 3);
    assert_int_equal(exit_code_of(COAT_BUSY), 4);
    assert_int_equal(exit_code_of(COAT_DENIED), 4);
    assert_int_equal(exit_code_of(COAT_WRONG_CLUSTER), 4);
    assert_int_equal(exit_code_of(COAT_UNKNOWN), 5);
    assert_int_equal(exit_code_of((enum coat_status)999), 5);
}

/* Broken: a script would believe that a mistyped command worked. */
TEST(mistakes_of_usage_exit_with_2_and_say_what)
{
    static const char *const lines[][4] = {
        {"nonsense"}, {"--nonsense"}, {"-o", "yaml", "status"},
        {"--timeout", "x", "status"}, {"--timeout", "0", "status"},
        {"--timeout", "-5", "status"}, {"set"}, {"set", "k"}, {"get"},
        {"get", "a", "b"}, {"del"}, {"set", "a", "b", "c"}, {"cluster"},
        {"cluster", "nonsense"}, {"map", "x"}, {"status", "x"},
        {"bench", "--op", "x"}, {"-e", "a:b:c", "get", "k"},
        {"-k", "a b", "get", "k"}, {"-e", "", "status"},
        {"-k", "", "get", "k"}, {"get", "k", "-k", ""},
    };

    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        const char *arguments[5] = {lines[i][0], lines[i][1], lines[i][2],
                                    lines[i][3], NULL};
        struct run *r = run_cli_input(NULL, 0, false, arguments);
        if (r->code != 2 || !r->err_size)
            fail_msg("line %u: exit %d, %s", i, r->code, r->err);
        assert_int_equal(r->out_size, 0);
        free(r);
    }
    RUN_CODE(2, "-o");
}

TEST(a_command_that_is_none_is_told_which_was_meant)
{
    struct run *r = RUN("put", "a", "b");

    assert_has(r->err, "unknown command 'put': did you mean set?");
    free(r);
    r = RUN("GET", "--help");
    assert_int_equal(r->code, 0);
    free(r);
}

/* Broken: a key with a line end in it would make two lines of one error. */
TEST(an_error_is_one_line_whatever_the_key)
{
    struct run *r = RUN("-e", closed_port(), "--timeout", "50", "get", "a\nb");

    assert_one_line(r->err);
    assert_has(r->err, "get a\\nb: ");
    free(r);
}

/* Broken: a program that was promised objects gets a line of text when it is
 * refused something. */
TEST(every_error_is_an_object_for_programs)
{
    struct run *r = RUN("-e", "a:b:c", "-o", "json", "status");

    assert_int_equal(r->code, 2);
    assert_has(r->err, "{\"error\":\"-e\",\"status\":\"INVALID\",\"text\":\"");
    assert_one_line(r->err);
    free(r);
    r = RUN("-o", "json", "load", "/nowhere/a: b");
    assert_int_equal(r->code, 2);
    assert_string_equal(r->err, "{\"error\":\"load\",\"status\":\"INVALID\","
                                "\"text\":\"cannot open /nowhere/a: b: No such "
                                "file or directory\"}\n");
    free(r);
}

/* Broken: who forgot to start the cluster would wait for it; here an hour. */
TEST(a_closed_port_is_told_at_once)
{
    static const char row[] = "{\"key\":\"k\",\"value\":\"v\"}\n";
    static const char *const lines[][3] = {
        {"get", "k"}, {"set", "k", "v"}, {"scan"}, {"count"}, {"watch", "k"},
        {"watch", "*"}, {"lock", "l"}, {"dump", "-"}, {"load", "-"},
        {"bench"}, {"del", "a", "b"}, {"txn", "then get k"}, {"status"}};

    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        struct run *r = run_cli_input(
            row, sizeof row - 1, false,
            (const char *const[]){"-e", closed_port(), "--timeout", "3600000",
                                  lines[i][0], lines[i][1], lines[i][2],
                                  NULL});
        if (r->code != 3)
            fail_msg("%s: exit %d, %s", lines[i][0], r->code, r->err);
        assert_has(r->err, closed_port());
        free(r);
    }
}

/* Broken: nobody would find out how to use it. */
TEST(help_is_at_every_level)
{
    static const char *const commands[] = {"set", "get", "del", "status",
                                           "map", "cluster", "bench"};
    struct run *r = RUN("--help");

    assert_int_equal(r->code, 0);
    for (unsigned i = 0; i < ARRAY_LEN(commands); i++) {
        struct run *h = RUN(commands[i], "--help");
        assert_has(r->out, commands[i]);
        assert_int_equal(h->code, 0);
        assert_has(h->out, "Usage: coatcheck");
        assert_has(h->out, commands[i]);
        free(h);
    }
    free(r);
    r = RUN("cluster", "init", "--help");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "--replicas");
    free(r);
    r = RUN("--version");
    assert_int_equal(r->code, 0);
    assert_string_equal(r->out, "coatcheck " COAT_VERSION "\n");
    free(r);
}

/* Broken: who tries -h first would be told of a mistake. */
TEST(a_letter_asks_for_help_as_its_name_does)
{
    static const char *const lines[][3] = {
        {NULL}, {"get"}, {"help"}, {"lock", "name"}, {"cluster"},
        {"cluster", "init"}, {"set", "k", "-5"},
    };
    struct run *by_name, *by_letter;

    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        const char *line[5] = {lines[i][0], lines[i][1], lines[i][2]};
        unsigned n = 0;
        while (line[n])
            n++;
        line[n] = "--help";
        by_name = run_cli_input(NULL, 0, false, line);
        line[n] = "-h";
        by_letter = run_cli_input(NULL, 0, false, line);
        assert_int_equal(by_letter->code, 0);
        assert_has(by_letter->out, "Usage: coatcheck");
        assert_string_equal(by_letter->out, by_name->out);
        free(by_name);
        free(by_letter);
    }
}

/* Broken: an error would not say what to do, or fill the screen. */
TEST(errors_are_one_line_that_says_what_to_do)
{
    char *text;
    size_t size;
    FILE *f = open_memstream(&text, &size);
    struct cli cli = {.err = f};

    assert_int_equal(cli_fail(&cli, "set k", COAT_UNKNOWN, "broke"), 5);
    fflush(f);
    assert_one_line(text);
    assert_has(text,
               "set k: the outcome is unknown (broke); the request may have");
    rewind(f);
    assert_int_equal(cli_fail(&cli, "k", COAT_CONNECTION,
                              "cannot connect to h:1"), 3);
    fflush(f);
    assert_has(text,
               "coatcheck: k: cannot connect to h:1; check that coatcheckd");
    fclose(f);
    free(text);
}

/* Broken: the environment would be ignored, or win over -e. */
TEST(endpoints_come_from_the_environment_unless_given)
{
    struct cli cli = {.out = stdout, .err = stderr};
    char name[] = "coatcheck", e[] = "-e", b[] = "b:2", get[] = "get",
         none[] = "";
    char *given[] = {name, e, b, get, none, NULL};
    char *plain[] = {name, get, none, NULL}, *again[] = {name, get, none, NULL};

    setenv("COATCHECK_ENDPOINTS", "a:1", 1);
    assert_int_equal(cli_main(&cli, 3, plain), 2); /* an empty key */
    assert_string_equal(cli.endpoints, "a:1");
    assert_int_equal(cli_main(&cli, 5, given), 2);
    assert_string_equal(cli.endpoints, "b:2");
    unsetenv("COATCHECK_ENDPOINTS");
    assert_int_equal(cli_main(&cli, 3, again), 2);
    assert_string_equal(cli.endpoints, "127.0.0.1:7410");
}

/* Broken: commands would not use what was given before them. */
TEST(options_reach_the_library)
{
    struct cli cli = {.endpoints = "one:1,[::1]:2", .timeout = 7,
                      .keyspace = "ks"};
    struct address a[CLI_NODES_MAX];
    unsigned n;

    assert_true(cli_endpoints(&cli, a, &n));
    assert_int_equal(n, 2);
    assert_int_equal(a[1].port, 2);
    assert_string_equal(cli_options(&cli).endpoints, "one:1,[::1]:2");
    assert_int_equal(cli_options(&cli).timeout, 7);
    assert_string_equal(cli_options(&cli).keyspace, "ks");
}
