/* test_cmd_cert.c - the command cert, and the options of TLS. */
#include "tests/unit/client/cli/run_cli.h"

#include "client/cli/auth/cert.h"
#include "tests/unit/node/shell/scratch.h"

/* Runs the CLI and expects exit code `want`, with `text` on stdout if `want` is
 * 0 and on stderr otherwise. */
#define SAYS(want, text, ...)                                                  \
    do {                                                                       \
        struct run *r_ = RUN(__VA_ARGS__);                                     \
        if (r_->code != (want))                                                \
            fail_msg("exit %d: %s", r_->code, r_->err);                        \
        assert_has((want) ? r_->err : r_->out, text);                          \
        free(r_);                                                              \
    } while (0)

static int setup(void **state)
{
    return scratch_setup(state) || chdir(*state);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, scratch_teardown)

FIXTURE_TEST(one_command_makes_authority_and_nodes)
{
    const struct tls_files f = {"certs/node-::1.crt", "certs/node-::1.key",
                                "certs/ca.crt"};
    char error[TLS_ERROR_SIZE];
    struct tls_context *c;

    SAYS(0, "certs/node-a.test.crt: node a.test\n", "cert", "ca", "a.test",
         "::1");
    c = tls_context_node(&f, error);
    assert_non_null(c);
    tls_context_unref(c);
    SAYS(0, "  for        *.b.test\n", "cert", "node", "b", "*.b.test");
    SAYS(0, "\"kind\": \"user\",\n    \"name\": \"al\"", "cert", "user", "al",
         "-o", "json");
    SAYS(0, "certs/ca.crt: authority /CN=Coatcheck authority", "cert", "show",
         "certs/ca.crt");
}

FIXTURE_TEST(nothing_is_overwritten_without_force)
{
    struct buf before = {0}, after = {0};

    RUN_CODE(0, "cert", "ca", "a");
    file_get("certs/node-a.key", &before);
    SAYS(4, "certs/ca.key: the file already exists", "cert", "ca");
    SAYS(4, "certs/node-a.key: the file already exists", "cert", "node", "a");
    SAYS(0, "valid      until", "cert", "renew", "certs/node-a.crt",
         "certs/ca.crt");
    file_get("certs/node-a.key", &after);
    assert_true(slice_equal(buf_slice(&before), buf_slice(&after)));
    RUN_CODE(0, "cert", "node", "a", "--force");
    buf_release(&after);
    file_get("certs/node-a.key", &after);
    assert_false(slice_equal(buf_slice(&before), buf_slice(&after)));
    /* Renewal must refuse a file that also contains a key, which would be
     * lost. */
    buf_release(&before);
    file_get("certs/node-a.crt", &before);
    buf_append(&after, before.data, before.size);
    file_put("both", buf_slice(&after));
    SAYS(2, "both: the file contains more than", "cert", "renew", "both");
    buf_release(&before);
    buf_release(&after);
}

/* Breaks if renewing a whole folder fails when it is needed most. */
FIXTURE_TEST(an_expired_authority_is_renewed_with_its_certificates)
{
    char error[TLS_ERROR_SIZE];
    struct cert_pair ca;

    RUN_CODE(0, "cert", "ca", "a");
    assert_true(
        cert_read_authority("certs/ca.crt", "certs/ca.key", &ca, error));
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(ca.cert), -60));
    assert_true(X509_sign(ca.cert, ca.key, EVP_sha256()) > 0);
    assert_true(cert_write("certs/ca.crt", ca.cert, true, error));
    cert_pair_release(&ca);
    SAYS(2, "the authority has expired", "cert", "renew", "certs/node-a.crt");
    RUN_CODE(0, "cert", "renew", "certs/node-a.crt", "certs/ca.crt");
    RUN_CODE(0, "cert", "renew", "certs/node-a.crt");
}

FIXTURE_TEST(mistakes_are_named)
{
    SAYS(2, "expected ca, node, user, show or renew\n", "cert");
    SAYS(2, "not 'make'", "cert", "make");
    SAYS(2, "cert node NAME [HOST...]", "cert", "node");
    SAYS(2, "no certificate authority found", "cert", "node", "a");
    SAYS(2, "'../a' is not a host name", "cert", "node", "../a");
    SAYS(2, "omit the port", "cert", "node", "a", "b:7410");
    SAYS(2, "'a' is listed twice", "cert", "ca", "a", "a");
    SAYS(2, "a user name must be", "cert", "user", "a/b");
    SAYS(2, "too many", "cert", "user", "a", "b");
    SAYS(2, "--days must be 1 to 36500", "cert", "ca", "--days", "0");
    SAYS(4, "x/y: cannot create the directory", "cert", "ca", "--dir", "x/y");
    SAYS(2, "none: No such file", "cert", "show", "none");
    assert_false(file_exists("certs"));
}

/* A command with TLS options must never fall back to plaintext. */
FIXTURE_TEST(commands_that_ask_for_tls_get_it_or_fail)
{
    struct nodes *t = nodes_start(1);
    const char *e = t->f.endpoints;

    /* Creating the authority must work although the --ca file does not exist
     * yet. */
    RUN_CODE(0, "--ca", "certs/ca.crt", "cert", "ca");
    SAYS(2, "TLS: none: No such file", "-e", e, "get", "k", "--ca", "none");
    SAYS(2, "but not its key", "-e", e, "--cert", "certs/ca.crt", "status");
    SAYS(3, "it does not speak TLS",
         "-e", e, "--ca", "certs/ca.crt", "get", "k");
    SAYS(3, "it does not speak TLS", "-e", e, "status", "--ca", "certs/ca.crt");
    SAYS(3, "it does not speak TLS",
         "-e", e, "lock", "--ca", "certs/ca.crt", "l");
    nodes_stop(t);
}
