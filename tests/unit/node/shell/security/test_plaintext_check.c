/* test_plaintext_check.c - public addresses without TLS. Nothing here
 * listens. */
#include "tests/unit/node/shell/scratch.h"

#include <stdio.h>

#include "node/shell/node.h"
#include "node/shell/security/plaintext_check.h"

static struct node_options o;
static char error[CERTIFICATES_ERROR_SIZE];

static void begin(const char *data, const char *host)
{
    o = (struct node_options){.peer_listen = {.host = "127.0.0.1"}};
    snprintf(o.data, sizeof o.data, "%s", data);
    snprintf(o.client_listen.host, sizeof o.client_listen.host, "%s", host);
}

/* Runs the checks of node_run(). Returns true if the node serves plaintext
 * beyond loopback. */
static bool start(void)
{
    assert_true(plaintext_check(&o, error));
    return plaintext_check_start(&o);
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

FIXTURE_TEST(only_loopback_is_served_plainly_unasked)
{
    static const char *const own[] = {"127.0.0.1", "127.9.8.7", "::1",
                                      "::ffff:127.0.0.1", "localhost"};
    static const char *const open[] = {"0.0.0.0", "::", "10.1.2.3", "0",
                                       "2001:db8::1", "::ffff:10.1.2.3"};

    for (unsigned i = 0; i < ARRAY_LEN(own); i++) {
        begin(*state, own[i]);
        assert_false(start());
    }
    for (unsigned i = 0; i < ARRAY_LEN(open); i++) {
        begin(*state, open[i]);
        assert_false(plaintext_check(&o, error));
        must_say(error, open[i]);
        must_say(error, "or set insecure");
        o.security.insecure = true;
        assert_true(start());
    }
}

FIXTURE_TEST(each_port_counts_and_is_named)
{
    begin(*state, "127.0.0.1");
    o.redis_sentinel_listen = (struct address){.host = "0.0.0.0"};
    assert_false(plaintext_check(&o, error));
    must_say(error, "redis-sentinel-listen: 0.0.0.0 can be reached");
    o.redis_cluster_listen = (struct address){.host = "0.0.0.0"};
    assert_false(plaintext_check(&o, error));
    must_say(error, "redis-cluster-listen: 0.0.0.0 can be reached");
    o.redis_listen = o.redis_cluster_listen;
    assert_false(plaintext_check(&o, error));
    must_say(error, "redis-listen: 0.0.0.0 can be reached from other machines");
    o.peer_listen = o.redis_listen;
    assert_false(plaintext_check(&o, error));
    must_say(error, "peer-listen: ");
}

FIXTURE_TEST(tls_protects_only_when_it_is_required)
{
    begin(*state, "0.0.0.0");
    o.security.cert[0] = 'c';
    assert_false(start());
    o.security.plain_too = true;
    assert_false(plaintext_check(&o, error));
    must_say(error, "tls-mode allow");
}
