/* test_keys.c - what commands about keys share: how values are printed. */
#include "tests/unit/test.h"

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Broken: a person would have to read JSON on one line; or a pipe would get
 * other bytes than the value's. */
TEST(json_is_indented_for_people_only)
{
    static const char value[] = "{\"b\":[1,19.90],\"a\":null}";
    struct nodes *t = nodes_start(1);
    struct run *r;

    e = t->f.endpoints;
    RUN_CODE(0, "-e", e, "set", "k", value);
    EXPECT(0, value, "get", "k");
    r = run_cli_input(NULL, 0, true,
                      (const char *const[]){"-e", e, "get", "k", NULL});
    assert_has(r->out, "\r\n  \"b\": [");
    assert_has(r->out, " 19.90\r\n");
    free(r);
    RUN_CODE(0, "-e", e, "set", "k", "{broken");
    r = run_cli_input(NULL, 0, true,
                      (const char *const[]){"-e", e, "get", "k", NULL});
    assert_string_equal(r->out, "{broken\r\n");
    free(r);
    nodes_stop(t);
}

/* Broken: who types a value would have to end it twice. */
TEST(one_end_of_input_is_enough)
{
    static const char typed[] = "typed\n\4";
    struct nodes *t = nodes_start(1);
    int terminal, status;
    pid_t child;

    e = t->f.endpoints;
    child = forkpty(&terminal, NULL, NULL, NULL);
    assert_true(child >= 0);
    if (!child) {
        execl(COATCHECK, COATCHECK, "-e", e, "set", "k", "-", (char *)NULL);
        _exit(127);
    }
    assert_int_equal(write(terminal, typed, sizeof typed - 1),
                     sizeof typed - 1);
    assert_int_equal(waitpid(child, &status, 0), child);
    close(terminal);
    assert_int_equal(status, 0);
    EXPECT(0, "typed\n", "get", "k");
    nodes_stop(t);
}

TEST(bytes_that_are_no_text_are_escaped_unless_raw)
{
    struct nodes *t = nodes_start(1);
    struct run *r;

    e = t->f.endpoints;
    r = run_cli_input("a\tb", 3, false,
                      (const char *const[]){"-e", e, "set", "k", "-", NULL});
    assert_int_equal(r->code, 0);
    free(r);
    EXPECT(0, "k\ta\\tb\n", "mget", "k");
    EXPECT(0, "k\ta\tb\n", "-o", "raw", "mget", "k");
    nodes_stop(t);
}
