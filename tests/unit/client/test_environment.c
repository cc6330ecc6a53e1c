/* test_environment.c - options from the process' environment. */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/test.h"

#include "client/coatcheck.h"

static char error[COAT_ERROR_MAX];

/* Breaks if the library and the CLI choose different clusters, or a variable
 * overrides an explicit option. */
TEST(the_endpoints_are_those_of_the_command_line)
{
    struct coat_options o = COAT_OPTIONS;

    unsetenv("COATCHECK_ENDPOINTS");
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    assert_null(o.endpoints);
    setenv("COATCHECK_ENDPOINTS", "", 1);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    assert_null(o.endpoints);
    setenv("COATCHECK_ENDPOINTS", "127.0.0.1:1,127.0.0.1:2", 1);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    assert_string_equal(o.endpoints, "127.0.0.1:1,127.0.0.1:2");
    o.endpoints = "127.0.0.1:3";
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    assert_string_equal(o.endpoints, "127.0.0.1:3");
}

TEST(what_is_wrong_is_named)
{
    struct coat_options o = COAT_OPTIONS;

    setenv("COATCHECK_ENDPOINTS", "127.0.0.1:x", 1);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error),
                     COAT_INVALID);
    assert_non_null(strstr(error, "COATCHECK_ENDPOINTS: '127.0.0.1:x'"));
    assert_null(o.endpoints);
    o.size = 0;
    assert_int_equal(coat_options_from_env(&o, error, sizeof error),
                     COAT_INVALID);
    assert_non_null(strstr(error, "COAT_OPTIONS"));
}

/* Breaks if a program uses plaintext although TLS was requested, or pairs one
 * user's certificate with another user's key. */
TEST(tls_is_taken_or_refused_but_never_dropped)
{
    struct coat_options o = COAT_OPTIONS;

    unsetenv("COATCHECK_ENDPOINTS");
    setenv("COATCHECK_TLS", "yes", 1);
    assert_true(coat_options_from_env(&o, error, sizeof error));
    assert_string_equal(error, "COATCHECK_TLS must be 0 or 1");
    setenv("COATCHECK_TLS", "1", 1);
    setenv("COATCHECK_CA", "ca", 1);
    setenv("COATCHECK_CERT", "crt", 1);
    assert_true(coat_options_from_env(&o, error, sizeof error));
    assert_non_null(strstr(error, "COATCHECK_KEY"));
    setenv("COATCHECK_KEY", "key", 1);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    assert_int_equal(o.tls, 1);
    assert_string_equal(o.tls_ca, "ca");
    assert_string_equal(o.tls_cert, "crt");
    assert_string_equal(o.tls_key, "key");
    o.tls_cert = "mine";
    o.tls_key = NULL;
    setenv("COATCHECK_TLS", "0", 1);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    assert_int_equal(o.tls, 1);
    assert_null(o.tls_key);
    o.size = offsetof(struct coat_options, tls_ca);
    assert_true(coat_options_from_env(&o, error, sizeof error));
    assert_non_null(strstr(error, "rebuild this program"));
}
