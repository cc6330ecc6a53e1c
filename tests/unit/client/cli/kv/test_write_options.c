/* test_write_options.c - conditions and deadlines on the command line. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Broken: a condition would be forgotten between the shell and the cluster. */
static void conditions_decide_what_is_written(void **state)
{
    struct nodes *t = nodes_start(3);

    (void)state;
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

static void deadlines_are_set_kept_and_dropped(void **state)
{
    struct nodes *t = nodes_start(1);

    (void)state;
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
static void a_deadline_that_is_over_has_to_be_meant(void **state)
{
    struct nodes *t = nodes_start(1);
    struct run *r;

    (void)state;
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
static void nonsense_is_refused_with_a_reason(void **state)
{
    (void)state;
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

/* A command whose standard error is a terminal; what it wrote is in `out`. */
static struct run *on_a_terminal(const char *words)
{
    char line[100];
    struct run *r;
    int master, slave;

    snprintf(line, sizeof line, "exec \"$0\" -e \"$1\" %s 2>&1", words);
    assert_int_equal(openpty(&master, &slave, NULL, NULL, NULL), 0);
    r = run_child("/bin/sh",
                  (const char *const[]){"-c", line, COATCHECK, e, NULL}, NULL,
                  0, slave);
    close(slave);
    r->out_size = read_terminal(master, r->out);
    return r;
}

/* Broken: who means seconds would lose the key at once, without a word; or
 * scripts, and who has named the unit, would be bothered. */
static void a_short_plain_ttl_gets_a_note_on_a_terminal(void **state)
{
    static const struct {
        const char *words;
        bool noted;
    } ways[] = {{"set k v --ttl 60", true},
                {"expire k 60", true},
                {"set k v --ttl 60ms", false},
                {"set k v --ttl 1000", false}};
    struct nodes *t = nodes_start(1);
    struct run *r;

    (void)state;
    e = t->f.endpoints;
    for (unsigned i = 0; i < sizeof ways / sizeof *ways; i++) {
        r = on_a_terminal(ways[i].words);
        if (ways[i].noted)
            assert_has(r->out,
                       "60 means 60 milliseconds; write 60s for seconds");
        else
            assert_string_equal(r->out, "ok\r\n");
        free(r);
    }
    r = RUN("-e", e, "set", "k", "v", "--ttl", "60");
    assert_int_equal(r->code, 0);
    assert_string_equal(r->err, "");
    free(r);
    nodes_stop(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_decide_what_is_written),
        cmocka_unit_test(deadlines_are_set_kept_and_dropped),
        cmocka_unit_test(a_deadline_that_is_over_has_to_be_meant),
        cmocka_unit_test(nonsense_is_refused_with_a_reason),
        cmocka_unit_test(a_short_plain_ttl_gets_a_note_on_a_terminal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
