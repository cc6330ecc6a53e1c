/* test_cmd_keyspace.c - keyspace create, alter, drop and list. */
#include "tests/unit/test.h"

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

TEST(keyspaces_come_and_go)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    EXPECT(0, "ok\n", "keyspace", "create", "carts", "--bytes-max", "20M",
           "--default-ttl", "30m");
    r = RUN("-e", e, "keyspace", "list");
    assert_has(r->out, "carts");
    assert_has(r->out, "20.0 MiB");
    assert_has(r->out, "30m");
    free(r);
    EXPECT(0, "ok\n", "keyspace", "alter", "carts", "--keys-max", "5");
    r = RUN("-e", e, "-o", "json", "keyspace", "list");
    assert_has(r->out, "\"keys_max\": \"5\"");
    assert_has(r->out, "\"bytes_max\": \"20971520\"");
    free(r);
    EXPECT(0, "ok\n", "keyspace", "drop", "carts");
    EXPECT(2, "", "keyspace", "drop", "carts");
    EXPECT(2, "", "keyspace", "drop", "default");
    nodes_stop(t);
}

static void says(struct run *r, int code, const char *text)
{
    assert_int_equal(r->code, code);
    assert_has(code ? r->err : r->out, text);
    free(r);
}

TEST(the_multi_key_setting_is_set_and_listed)
{
    struct nodes *t = nodes_start(3);

    e = t->f.endpoints;
    says(RUN("-e", e, "keyspace", "list"), 0, "atomic");
    EXPECT(0, "ok\n", "keyspace", "alter", "default", "--multi-key=per-key");
    says(RUN("-e", e, "-o", "json", "keyspace", "list"), 0,
         "\"multi_key\": \"per-key\"");
    EXPECT(0, "ok\n", "keyspace", "create", "one", "--together");
    says(RUN("-e", e, "-o", "json", "keyspace", "list"), 0,
         "\"multi_key\": null");
    says(RUN("-e", e, "keyspace", "alter", "one", "--multi-key=atomic"), 2,
         "does not apply to this keyspace");
    nodes_stop(t);
}

TEST(nonsense_is_a_usage_error)
{
    e = closed_port();
    EXPECT(2, "", "keyspace");
    EXPECT(2, "", "keyspace", "paint", "x");
    EXPECT(2, "", "keyspace", "create");
    EXPECT(2, "", "keyspace", "list", "x");
    EXPECT(2, "", "keyspace", "alter", "x");
    EXPECT(2, "", "keyspace", "drop", "x", "--keys-max", "5");
    EXPECT(2, "", "keyspace", "create", "x", "--bytes-max", "20Q");
    EXPECT(2, "", "keyspace", "create", "x", "--bytes-max", "9999999999999G");
    EXPECT(2, "", "keyspace", "create", "x", "--keys-max", "-1");
    EXPECT(2, "", "keyspace", "create", "x", "--default-ttl", "soon");
    EXPECT(2, "", "keyspace", "create", "x", "--multi-key", "yes");
    EXPECT(2, "", "keyspace", "create", "x", "--evict", "lfu");
    EXPECT(2, "", "keyspace", "create", "x", "--multi-key=atomic",
           "--together");
}
