/* test_cmd_txn.c - transactions as clauses. */
#include "tests/unit/test.h"

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

TEST(the_right_list_runs)
{
    static const char lines[] =
        "# a comment\n\nif present {a}x\nthen del {a}x\n";
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    EXPECT(0, "{a}x\tset\n{a}n\tincr\t1\n", "txn", "if absent {a}x",
           "then set {a}x \"5 6\"", "then incr {a}n", "else get {a}x");
    EXPECT(1, "{a}x\tget\t5 6\n", "txn", "if absent {a}x",
           "then set {a}x 7", "else get {a}x");
    EXPECT(0, "{a}n\tincr\t0\n", "txn", "if value {a}x = '5 6'",
           "if version {a}n > 0", "then incr {a}n -1");
    EXPECT(0, "{a}f\tincr\t1\n", "txn", "if fence {a}l 7", "then incr {a}f");
    EXPECT(4, "", "txn", "if fence {a}l 6", "then incr {a}f");
    r = run_cli_input(lines, sizeof lines - 1, false,
                      (const char *const[]){"-e", e, "-o", "json", "txn", "-",
                                            NULL});
    assert_int_equal(r->code, 0);
    assert_has(r->out, "\"ran\": \"then\"");
    free(r);
    nodes_stop(t);
}

/* Broken: a shop with 10 left has none, since "10" comes before "9". */
TEST(an_order_of_numbers_is_theirs)
{
    static const char windows[] = "\xef\xbb\xbfif value {a}n > 9\r\n"
                                  "then get {a}n\r\n";
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    EXPECT(0, "ok\n", "set", "{a}n", "10");
    EXPECT(0, "{a}n\tget\t10\n", "txn", "if value {a}n > 9", "then get {a}n");
    EXPECT(0, "{a}n\tget\t10\n", "txn", "if {a}n > 9", "then get {a}n");
    EXPECT(0, "{a}n\tget\t10\n", "txn", "if value {a}n >= 10.0",
           "then get {a}n");
    EXPECT(1, "", "txn", "if value {a}n = 10.0", "then get {a}n");
    EXPECT(0, "{a}n\tget\t10\n", "txn", "if number {a}n = 10.0",
           "then get {a}n");
    EXPECT(0, "{a}n\tget\t10\n", "txn", "if text {a}n < 9", "then get {a}n");
    EXPECT(0, "{a}n\tget\t10\n", "txn", "if value {a}n < x", "then get {a}n");
    r = run_cli_input(windows, sizeof windows - 1, false,
                      (const char *const[]){"-e", e, "txn", "-", NULL});
    assert_string_equal(r->out, "{a}n\tget\t10\n");
    free(r);
    EXPECT(0, "ok\n", "set", "{a}n", "ten");
    r = RUN("-e", e, "txn", "if fence {a}l 7", "if present {a}n",
            "if value {a}n > 9", "then get {a}n");
    assert_int_equal(r->code, 4);
    assert_one_line(r->err);
    assert_has(r->err, "'if value {a}n > 9': the value is not a number");
    free(r);
    nodes_stop(t);
}

TEST(clauses_that_are_none_are_refused)
{
    static const char *const bad[] = {
        "when x",          "if absent",      "if version k = x", "if fence k",
        "if fence k 0",    "if fence k x",
        "if value k ~ v",  "if number k > x",  "then",           "then jump k",
        "then set k",      "then incr k x",  "then expire k soon",
        "then set \"k",    "then set k v ttl never"};
    struct run *r;

    e = closed_port();
    for (unsigned i = 0; i < sizeof bad / sizeof *bad; i++) {
        r = RUN("-e", e, "txn", bad[i]);
        assert_int_equal(r->code, 2);
        assert_one_line(r->err);
        free(r);
    }
    r = RUN("-e", e, "txn", "then get k", "if absent k");
    assert_has(r->err, "conditions must come before");
    free(r);
    r = RUN("-e", e, "txn", "else get k", "then get k");
    assert_has(r->err, "in that order");
    free(r);
}
