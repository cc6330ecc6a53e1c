/* test_cert.c - generated certificates verify for their intended use. */
#include "tests/unit/node/shell/scratch.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/auth/cert.h"

static char error[TLS_ERROR_SIZE];

static struct tls_verdict judged(const struct cert_pair *by, X509 *cert,
                                 struct tls_demand demand)
{
    struct tls_trust trust = {X509_STORE_new()};
    struct tls_verdict v;
    bool good;

    assert_true(X509_STORE_add_cert(trust.all, by->cert));
    X509_STORE_set_flags(trust.all, X509_V_FLAG_X509_STRICT);
    good = tls_verify(&trust, cert, NULL, &demand, &v);
    assert_int_equal(good, v.code == X509_V_OK);
    X509_STORE_free(trust.all);
    return v;
}

static int64_t days_of(const X509 *cert)
{
    return (tls_verify_seconds(X509_get0_notAfter(cert)) + 3600 - time(NULL)) /
           86400;
}

TEST(nodes_and_users_are_told_apart)
{
    const char *const hosts[] = {"n1", "::1", "10.0.0.1"};
    struct cert_pair ca, node, user;
    struct tls_verdict v;

    assert_true(cert_authority(9, &ca, error));
    assert_true(cert_node(&ca, hosts, 3, 5, &node, error));
    assert_true(cert_user(&ca, "a@b", 5, &user, error));
    for (unsigned i = 0; i < 3; i++)
        assert_true(tls_verify_is_for(node.cert, hosts[i]));
    v = judged(&ca, node.cert, (struct tls_demand){true, true});
    assert_string_equal(v.who.name, "n1");
    v = judged(&ca, user.cert, (struct tls_demand){0});
    assert_int_equal(v.who.party, STREAM_USER);
    assert_string_equal(v.who.name, "a@b");
    assert_true(judged(&ca, user.cert, (struct tls_demand){.node = true}).code);
    assert_int_equal(days_of(node.cert), 5);
    assert_true(tls_verify_seconds(X509_get0_notBefore(node.cert)) <=
                time(NULL) - 300);
    cert_pair_release(&ca);
    cert_pair_release(&node);
    cert_pair_release(&user);
}

TEST(a_renewal_keeps_key_and_names)
{
    const char *const hosts[] = {"n1", "10.0.0.1"};
    const struct tls_demand demand = {.node = true, .name = "10.0.0.1"};
    struct cert_pair ca, next, node, longer = {0};
    X509 *again;

    assert_true(cert_authority(9, &ca, error));
    assert_true(cert_authority(9, &next, error));
    assert_true(cert_node(&ca, hosts, 2, 5, &node, error));
    again = cert_renew(&next, node.cert, 0, error);
    assert_int_equal(X509_check_private_key(again, node.key), 1);
    assert_int_equal(days_of(again), 365);
    assert_int_equal(judged(&next, again, demand).code, X509_V_OK);
    assert_int_not_equal(judged(&ca, again, demand).code, X509_V_OK);
    /* Certificates stay valid after their authority's certificate is
     * renewed. */
    longer.cert = cert_renew(&ca, ca.cert, 0, error);
    assert_int_equal(days_of(longer.cert), 3650);
    assert_int_equal(judged(&longer, node.cert, demand).code, X509_V_OK);
    assert_null(cert_renew(&next, ca.cert, 0, error));
    must_say(error, "a user or this authority");
    X509_free(again);
    cert_pair_release(&ca);
    cert_pair_release(&next);
    cert_pair_release(&node);
    cert_pair_release(&longer);
}

static unsigned mode_of(const char *path)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_mode & 0777;
}

TEST_WITH(files_are_private_whole_and_not_overwritten,
          scratch_setup, scratch_teardown)
{
    const char *crt = path_of(*state, "crt"), *key = path_of(*state, "key");
    const char *link = path_of(*state, "link");
    struct cert_pair ca, other, back;

    assert_true(cert_authority(9, &ca, error));
    assert_true(cert_authority(9, &other, error));
    assert_true(cert_write(crt, ca.cert, false, error));
    assert_true(cert_write_key(key, ca.key, false, error));
    assert_int_equal(mode_of(key), 0600);
    assert_int_equal(mode_of(crt), 0644);
    assert_false(cert_write_key(key, other.key, false, error));
    must_say(error, "File exists");
    assert_true(cert_read_authority(crt, key, &back, error));
    cert_pair_release(&back);
    assert_int_equal(chmod(key, 0644), 0);
    assert_int_equal(symlink(key, link), 0);
    assert_true(cert_write_key(link, other.key, true, error));
    assert_int_equal(mode_of(key), 0640);
    assert_false(cert_read_authority(crt, key, &back, error));
    must_say(error, "not the authority's key");
    assert_int_equal(dir_count(*state, "key"), 1);
    cert_pair_release(&ca);
    cert_pair_release(&other);
}
