/* test_certificates.c - a node's certificates are read, and read again. */
#include "tests/unit/node/shell/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "node/shell/node.h"
#include "tests/unit/rpc/pki.h"

static uv_loop_t uv;
static struct loop loop;
static struct node n;
static struct pki ca;
static char error[CERTIFICATES_ERROR_SIZE];

static void put(const char *path, const char *from)
{
    struct buf bytes = {0};

    pki_read(from, &bytes);
    file_put(path, buf_slice(&bytes));
    assert_int_equal(chmod(path, 0600), 0);
    buf_release(&bytes);
}

static struct pki install(const char *names, int days)
{
    struct pki p =
        pki_make((struct pki_options){&ca, .names = names, .ends = days});

    put(n.o.security.cert, p.cert);
    put(n.o.security.key, p.key);
    return p;
}

static struct certificates_state reloaded(void)
{
    struct certificates_state s;

    certificates_reload(&n);
    uv_run(&uv, UV_RUN_DEFAULT);
    certificates_state(&n, &s);
    return s;
}

static int64_t days(int64_t when)
{
    return (when + 3600 - (int64_t)(node_wall_ms() / 1000)) / 86400;
}

static int setup(void **state)
{
    struct certificates_options *o = &n.o.security;

    scratch_setup(state);
    assert_int_equal(uv_loop_init(&uv), 0);
    loop = (struct loop){.node = &n, .uv = &uv};
    n = (struct node){.loops = &loop, .n_loops = 1,
                      .o = {.security = {.name = "n1"}}};
    snprintf(o->cert, sizeof o->cert, "%s", path_of(*state, "crt"));
    snprintf(o->key, sizeof o->key, "%s", path_of(*state, "key"));
    ca = pki_authority();
    snprintf(o->ca, sizeof o->ca, "%s", ca.cert);
    return 0;
}

static int teardown(void **state)
{
    tls_hub_free(certificates_accepting(&loop, TLS_PORT_NATIVE).hub);
    free(n.security);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&uv), 0);
    pki_forget();
    return scratch_teardown(state);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(without_a_certificate_all_is_plain)
{
    n.o.security.cert[0] = 0;
    assert_true(certificates_check(&n.o.security, true, error));
    assert_true(certificates_start(&n, error));
    assert_null(certificates_accepting(&loop, TLS_PORT_PEER).hub);
    assert_null(certificates_dialling(&n, "n2").hub);
    assert_string_equal(certificates_name(&n.o.security), "");
    assert_false(reloaded().tls);
}

/* Peers would reject a certificate that lacks the node's name. */
FIXTURE_TEST(the_certificate_has_the_node_s_names)
{
    struct map_node self = {.id = 1, .name = "old"};
    struct cluster_map *map = xcalloc(1, sizeof *map);

    install("DNS:n2,URI:coatcheck:node", 0);
    assert_false(certificates_check(&n.o.security, true, error));
    must_say(error, "is not for n1, this node's name");
    install("DNS:n1,URI:coatcheck:node", 0);
    assert_true(certificates_check(&n.o.security, true, error));
    map->nodes = &self;
    map->n_nodes = 1;
    n.dir.map = map;
    assert_false(certificates_start(&n, error));
    must_say(error, "not for old, this node's name in the cluster");
    install("DNS:n1,DNS:old,URI:coatcheck:node", 0);
    assert_true(certificates_start(&n, error));
    free(map);
}

FIXTURE_TEST(a_reload_that_fails_leaves_what_there_is)
{
    struct pki first = install("DNS:n1,URI:coatcheck:node", 10), second;
    struct certificates_state s;

    assert_true(certificates_start(&n, error));
    second = install("DNS:n1,URI:coatcheck:node", 40);
    put(n.o.security.key, first.key);
    s = reloaded();
    assert_true(s.tls && s.reload_failed);
    must_say(s.why, "key does not match the certificate");
    assert_int_equal(days(s.expiry.own), 10);
    put(n.o.security.key, second.key);
    tls_hub_count(certificates_dialling(&n, "").hub, TLS_LATE);
    s = reloaded();
    assert_false(s.reload_failed);
    assert_string_equal(s.why, "");
    assert_int_equal(days(s.expiry.own), 40);
    assert_int_equal(days(s.expiry.authority), 100);
    assert_int_equal(s.handshakes[TLS_LATE], 1);
    assert_int_equal(s.handshakes[TLS_DONE], 0);
}

static void install_for_http(struct pki_options wish)
{
    struct pki p = pki_make(wish);

    put(n.o.security.http_cert, p.cert);
    put(n.o.security.http_key, p.key);
}

/* The HTTP certificate need not name a node or come from a known authority. */
FIXTURE_TEST(the_http_port_may_have_its_own)
{
    struct certificates_options *o = &n.o.security;
    struct tls_hub *hub;
    struct certificates_state s;

    snprintf(o->http_cert, sizeof o->http_cert, "%s", path_of(*state, "h.crt"));
    snprintf(o->http_key, sizeof o->http_key, "%s", path_of(*state, "h.key"));
    install("DNS:n1,URI:coatcheck:node", 10);
    install_for_http((struct pki_options){.uses = "clientAuth"});
    assert_false(certificates_check(o, true, error));
    must_say(error, "a server needs serverAuth");
    install_for_http((struct pki_options){.begins = 2});
    assert_false(certificates_check(o, true, error));
    must_say(error, "is not valid before");
    install_for_http((struct pki_options){.ends = 50});
    assert_int_equal(chmod(o->http_key, 0644), 0);
    assert_false(certificates_check(o, true, error));
    must_say(error, "h.key");
    assert_int_equal(chmod(o->http_key, 0600), 0);
    assert_true(certificates_start(&n, error));
    hub = certificates_accepting(&loop, TLS_PORT_HTTP).hub;
    assert_ptr_not_equal(hub,
                         certificates_accepting(&loop, TLS_PORT_REDIS).hub);
    tls_hub_count(hub, TLS_LATE);

    install("DNS:n1,URI:coatcheck:node", 40);
    install_for_http((struct pki_options){.begins = -9, .ends = -2});
    s = reloaded(); /* reloads all certificates or none */
    must_say(s.why, "TLS of the HTTP port: ");
    must_say(s.why, "expired on");
    assert_int_equal(days(s.expiry.own), 10);
    assert_int_equal(days(s.http_expiry), 50);
    install_for_http((struct pki_options){.ends = 60});
    s = reloaded();
    assert_int_equal(days(s.expiry.own), 40);
    assert_int_equal(days(s.http_expiry), 60);
    assert_int_equal(s.handshakes[TLS_LATE], 1);
    tls_hub_free(hub);
}
