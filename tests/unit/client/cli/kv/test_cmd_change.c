/* test_cmd_change.c - incr, append, expire, persist and ttl. */
#include "tests/unit/test.h"

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

TEST(numbers_and_texts_grow)
{
    struct nodes *t = nodes_start(3);

    e = t->f.endpoints;
    EXPECT(0, "1\n", "incr", "n");
    EXPECT(0, "6\n", "incr", "n", "5");
    EXPECT(0, "-4\n", "incr", "n", "--", "-10");
    EXPECT(0, "-6\n", "incr", "n", "-2", "--timeout", "4000");
    EXPECT(2, "", "incr", "n", "-x");
    EXPECT(0, "1\n", "incr", "hits", "--ttl", "60s", "--nx");
    EXPECT(0, "2\n", "incr", "hits", "--ttl", "90s", "--nx");
    EXPECT(0, "60000\n", "ttl", "hits");
    EXPECT(0, "3\n", "incr", "hits", "--ttl", "90s");
    EXPECT(0, "90000\n", "ttl", "hits");
    EXPECT(2, "", "incr", "hits", "--nx");
    EXPECT(0, "2\n", "append", "signed", "-5");
    EXPECT(2, "", "incr", "n", "five");
    EXPECT(2, "", "incr", "n", "1", "2");
    EXPECT(0, "3\n", "append", "s", "abc");
    EXPECT(0, "5\n", "append", "s", "de");
    EXPECT(2, "", "append", "s");
    EXPECT(4, "", "incr", "s");
    nodes_stop(t);
}

TEST(deadlines_come_and_go)
{
    struct nodes *t = nodes_start(1);
    struct run *r;

    e = t->f.endpoints;
    EXPECT(1, "", "expire", "k", "5s");
    EXPECT(1, "", "ttl", "k");
    EXPECT(0, "ok\n", "set", "k", "value");
    EXPECT(0, "ok\n", "expire", "k", "5s");
    EXPECT(0, "5000\n", "ttl", "k");
    r = RUN("-e", e, "-o", "json", "ttl", "k");
    assert_has(r->out, "\"ttl_ms\": 5000");
    assert_has(r->out, "\"size\": 5");
    free(r);
    EXPECT(0, "ok\n", "persist", "k");
    EXPECT(0, "never\n", "ttl", "k");
    EXPECT(2, "", "expire", "k");
    EXPECT(2, "", "expire", "k", "soon");
    EXPECT(2, "", "expire", "k", "5s", "--deadline", "99");
    EXPECT(2, "", "persist", "k", "l");
    nodes_stop(t);
}
