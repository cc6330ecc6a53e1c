/* test_write_options.c - conditions and deadlines on the command line. */
#include "tests/unit/test.h"

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Broken: a condition would be forgotten between the shell and the cluster. */
TEST(conditions_decide_what_is_written)
{
    struct nodes *t = nodes_start(3);

    e = t->f.endpoints;
    EXPECT(0, "ok\n", "set", "k", "1", "--if-absent");
    EXPECT(1, "", "set", "k", "2", "--if-absent");
    EXPECT(1, "1", "set", "k", "2", "--if-absent", "--previous");
    EXPECT(0, "1", "set", "k", "2", "--if-value", "1", "--previous");
    EXPECT(1, "", "set", "k", "3", "--if-version", "99");
    EXPECT(0, "ok\n", "set", "k", "3", "--if-version", "2", "--if-present");
    EXPECT(1, "0 deleted\n", "del", "k", "--if-value", "x");
    EXPECT(0, "3", "del", "k", "--if-value", "3", "--previous");
    nodes_stop(t);
}

TEST(deadlines_are_set_kept_and_dropped)
{
    struct nodes *t = nodes_start(1);

    e = t->f.endpoints;
    EXPECT(0, "ok\n", "set", "k", "v", "--ttl", "1.5s");
    EXPECT(0, "1500\n", "ttl", "k");
    EXPECT(0, "ok\n", "set", "k", "w", "--keep-ttl");
    EXPECT(0, "1500\n", "ttl", "k");
    EXPECT(0, "ok\n", "set", "k", "w", "--past", "--deadline",
           "1970-01-01T00:20:00Z"); /* the clock of these nodes is early */
    EXPECT(0, "200000\n", "ttl", "k");
    EXPECT(0, "ok\n", "set", "k", "w");
    EXPECT(0, "never\n", "ttl", "k");
    nodes_stop(t);
}

/* Broken: seconds given for milliseconds would delete the key and say ok. */
TEST(a_deadline_that_is_over_has_to_be_meant)
{
    struct nodes *t = nodes_start(1);
    struct run *r;

    e = t->f.endpoints;
    r = RUN("-e", e, "set", "k", "v", "--deadline", "1900000000");
    assert_int_equal(r->code, 2);
    assert_has(r->err, "not seconds");
    free(r);
    RUN_CODE(0, "-e", e, "set", "k", "v");
    r = RUN("-e", e, "expire", "k", "--deadline", "2020-01-31T12:00:00Z");
    assert_int_equal(r->code, 2);
    assert_has(r->err, "--past");
    free(r);
    EXPECT(0, "ok\n", "expire", "k", "--deadline", "2020-01-31T12:00:00Z",
           "--past");
    nodes_stop(t);
}

/* Broken: a typing error would write something else than was meant. */
TEST(nonsense_is_refused_with_a_reason)
{
    e = closed_port();
    EXPECT(2, "", "set", "k", "v", "--ttl", "soon");
    EXPECT(2, "", "set", "k", "v", "--ttl", "1s", "--deadline", "5");
    EXPECT(2, "", "set", "k", "v", "--ttl", "1s", "--keep-ttl");
    EXPECT(2, "", "set", "k", "v", "--deadline", "5pm");
    EXPECT(2, "", "set", "k", "v", "--if-version", "x");
    EXPECT(2, "", "set", "k", "v", "--if-fence", "0");
    EXPECT(2, "", "set", "k", "v", "--if-absent", "--if-present");
    EXPECT(2, "", "get", "k", "--ttl", "1s");
}

/* Breaks if a user who means seconds loses data after milliseconds. */
TEST(a_lifetime_without_a_unit_is_refused)
{
    static const char *const ways[][4] = {
        {"set", "k", "v", "--ttl=3600"},
        {"expire", "k", "3600"},
        {"txn", "then set k v ttl 3600"},
        {"txn", "then expire k 3600"},
        {"lock", "--ttl=3600"},
        {"token", "create", "--ttl=3600"},
        {"keyspace", "create", "--default-ttl=3600"},
        {"keyspace", "alter", "--stream=3600"},
        {"group", "remove", "--linger=3600"},
        {"replace-after", "3600"}};
    struct nodes *t = nodes_start(1);
    struct run *r;

    e = t->f.endpoints;
    for (unsigned i = 0; i < sizeof ways / sizeof *ways; i++) {
        r = RUN("-e", e, ways[i][0], ways[i][1], ways[i][2], ways[i][3]);
        assert_int_equal(r->code, 2);
        assert_has(r->err, "with a unit");
        free(r);
    }
    r = RUN("-e", e, "set", "k", "v", "--ttl", "60ms");
    assert_int_equal(r->code, 0);
    assert_string_equal(r->err, "");
    free(r);
    nodes_stop(t);
}
