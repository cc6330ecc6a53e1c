/* test_tls_context.c - errors name the unusable file and the cause. */
#include "tests/unit/rpc/bench.h"

#include <openssl/err.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "tests/unit/rpc/pki.h"

#define NODE "DNS:n1,URI:coatcheck:node"

static struct pki ca, node;

static int setup(void **state UNUSED)
{
    ca = pki_authority();
    node = pki_node(&ca, "n1");
    return 0;
}

static int teardown(void **state UNUSED)
{
    pki_forget();
    return 0;
}

static void names(const char *error, const char *path, const char *cause)
{
    if (strncmp(error, path, strlen(path)) != 0 || !strstr(error, cause))
        fail_msg("'%s' does not say '%s' of %s", error, cause, path);
    assert_int_equal(ERR_peek_error(), 0);
}

static void refused(const char *cert, const char *key, const char *trusted,
                    const char *path, const char *cause)
{
    const struct tls_files f = {cert, key, trusted};
    char error[TLS_ERROR_SIZE] = "";

    assert_null(tls_context_node(&f, error));
    names(error, path, cause);
}

static void refused_as(struct pki_options w, const char *cause)
{
    struct pki p;

    w.by = w.by ? w.by : &ca;
    p = pki_make(w);
    refused(p.cert, p.key, ca.cert, p.cert, cause);
}

static const char *first_bytes(const char *path, size_t less)
{
    struct buf all = {0};
    const char *cut;

    pki_read(path, &all);
    cut = pki_file(slice_of(all.data, all.size - less));
    buf_release(&all);
    return cut;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_context_tells_its_names_and_dates)
{
    struct pki between = pki_make(
        (struct pki_options){&ca, .authority = true, .ends = 50});
    struct pki own = pki_make((struct pki_options){
        &between, .names = "DNS:*.db.test,IP:::1,URI:coatcheck:node"});
    struct tls_context *c;
    int64_t now = time(NULL);

    own.cert = pki_both(own.cert, between.cert);
    c = pki_node_context(&own, ca.cert);
    assert_true(tls_context_is_for(c, "a.db.test"));
    assert_true(tls_context_is_for(c, "0:0::1"));
    assert_false(tls_context_is_for(c, "db.test"));
    assert_false(tls_context_is_for(c, ".db.test"));
    /* The certificate's subject name must not count as a host name. */
    assert_false(tls_context_is_for(c, "test-3"));
    assert_int_equal((tls_context_expiry(c).own - now + 3600) / 86400, 30);
    assert_int_equal((tls_context_expiry(c).authority - now + 3600) / 86400,
                     50);
    tls_context_unref(c);
}

FIXTURE_TEST(one_file_may_hold_certificate_and_key)
{
    node.cert = node.key = pki_both(node.key, node.cert);
    tls_context_unref(pki_node_context(&node, ca.cert));
}

FIXTURE_TEST(unreadable_files_are_named)
{
    const char *empty = pki_file(slice_str(""));
    const char *large = pki_file(slice_str(""));
    const char *text = pki_file(slice_str("hello\n"));

    assert_int_equal(truncate(large, 5 << 20), 0);
    refused("/no/such", node.key, ca.cert, "/no/such", "No such file");
    refused(node.cert, "/", ca.cert, "/", "not a regular file");
    refused(node.cert, node.key, "/dev/null", "/dev/null",
            "not a regular file");
    refused(large, node.key, ca.cert, large, "larger than 4 MiB");
    refused(empty, node.key, ca.cert, empty, "no certificate in PEM");
    refused(node.cert, text, ca.cert, text, "no key in PEM");
    refused(node.cert, empty, ca.cert, empty, "no key in PEM");
}

/* A truncated CA bundle must fail even if its first certificate is intact. */
FIXTURE_TEST(truncated_pem_is_named)
{
    const char *two = pki_both(ca.cert, pki_authority().cert);

    for (size_t less = 10; less < 200; less += 45) {
        const char *cert = first_bytes(node.cert, less);
        const char *key = first_bytes(node.key, less);
        const char *bundle = first_bytes(two, less);
        refused(cert, node.key, ca.cert, cert, "truncated");
        refused(node.cert, key, ca.cert, key, "truncated");
        refused(node.cert, node.key, bundle, bundle, "truncated");
    }
}

FIXTURE_TEST(swapped_files_are_named)
{
    struct pki other = pki_node(&ca, "n2");

    refused(node.key, node.cert, ca.cert, node.key, "swapped");
    refused(node.cert, node.cert, ca.cert, node.cert, "swapped");
    refused(ca.cert, node.key, node.cert, node.cert, "swapped");
    refused(node.cert, other.key, ca.cert, other.key, "key does not match");
}

FIXTURE_TEST(unusable_keys_are_named)
{
    const char *locked = pki_encrypted_key(&node);
    struct pki weak = pki_make(
        (struct pki_options){&ca, .names = NODE, .rsa_bits = 1024});

    refused(node.cert, locked, ca.cert, locked, "the key is encrypted");
    refused(weak.cert, weak.key, ca.cert, weak.key, "1024 bits is too weak");
    assert_int_equal(chmod(node.key, 0644), 0);
    refused(node.cert, node.key, ca.cert, node.key, "world-readable");
    assert_int_equal(chmod(node.key, 0640), 0);
    tls_context_unref(pki_node_context(&node, ca.cert));
}

FIXTURE_TEST(certificates_that_others_would_refuse_are_named)
{
    struct pki other = pki_authority();
    struct buf many = {0};

    refused_as((struct pki_options){&other, .names = NODE},
               "not signed by a trusted");
    refused_as((struct pki_options){0}, "no DNS name or IP address");
    refused_as((struct pki_options){.names = "DNS:n1"}, "lacks the URI");
    refused_as((struct pki_options){.names = "URI:coatcheck:user/a"},
               "user a's");
    refused_as((struct pki_options){.names = NODE, .uses = "serverAuth"},
               "needs serverAuth and clientAuth");
    refused_as((struct pki_options){.names = NODE, .begins = -9, .ends = -2},
               "expired on 2");
    refused_as((struct pki_options){.names = NODE, .begins = 2},
               "not valid before");
    refused(node.cert, node.key, pki_both(ca.cert, pki_crl(&ca, &node, 5)),
            node.cert, "is revoked");
    for (unsigned i = 0; i < 1000; i++)
        many.size += (size_t)snprintf((char *)buf_reserve(&many, 32), 32,
                                      "DNS:h%u,", i);
    buf_append(&many, NODE, sizeof NODE);
    refused_as((struct pki_options){.names = (const char *)many.data},
               "more than 256 alternative names");
    buf_release(&many);
}

FIXTURE_TEST(a_client_needs_less_but_all_of_that)
{
    struct pki old =
        pki_make((struct pki_options){&ca, .begins = -9, .ends = -2});
    char error[TLS_ERROR_SIZE];

    tls_context_unref(pki_client_context(NULL, NULL));
    assert_null(tls_context_client(&(struct tls_files){node.cert}, error));
    assert_string_equal(error, "a certificate is given, but not its key");
    assert_null(tls_context_client(&(struct tls_files){.key = "k"}, error));
    assert_string_equal(error, "a key is given, but not its certificate");
    assert_null(
        tls_context_client(&(struct tls_files){old.cert, old.key}, error));
    names(error, old.cert, "expired on");
}

/* Breaks if a revoked certificate gets in because its CRL was not read. */
FIXTURE_TEST(a_crl_that_would_be_ignored_is_refused)
{
    const struct pki thief = pki_user(&ca, "thief");
    const char *crl = pki_crl(&ca, &thief, 5);
    const char *cert = pki_both(node.cert, crl), *key = pki_both(node.key, crl);
    const char *const trusted[] = {
        pki_both(pki_both(ca.cert, pki_file(slice_str("# no newline"))), crl),
        pki_both(ca.cert, pki_file(slice_str("\x30\x82\x01\x06 DER"))),
    };
    char error[TLS_ERROR_SIZE];

    refused(cert, node.key, ca.cert, cert, "CRL");
    refused(node.cert, key, ca.cert, key, "CRL");
    for (unsigned i = 0; i < ARRAY_LEN(trusted); i++) {
        const struct tls_files peers = {node.cert, node.key, ca.cert,
                                        trusted[i]};
        refused(node.cert, node.key, trusted[i], trusted[i], "CRL");
        assert_null(tls_context_node(&peers, error));
        names(error, trusted[i], "CRL");
        assert_null(
            tls_context_client(&(struct tls_files){.ca = trusted[i]}, error));
        names(error, trusted[i], "CRL");
    }
}
