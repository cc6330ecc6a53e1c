/* test_secret.c - passwords and tokens. */
#include "tests/unit/test.h"

#include <time.h>

#include "rpc/tls/secret.h"

/* Breaks if a wrong password matches, equal passwords have equal hashes, or the
 * user document rejects a generated hash. */
TEST(a_hash_is_of_one_password)
{
    struct access_secret s = {.kind = SECRET_PASSWORD};
    char hash[ACCESS_HASH_MAX + 1], again[ACCESS_HASH_MAX + 1];
    struct buf b = {0};
    struct reader r;

    assert_int_equal(secret_hash(slice_str("pw"), hash), STATUS_OK);
    assert_int_equal(secret_hash(slice_str("pw"), again), STATUS_OK);
    assert_string_not_equal(hash, again);
    assert_int_equal(secret_check(slice_str("pw"), hash), STATUS_OK);
    assert_int_equal(secret_check(slice_str("pW"), hash), STATUS_NOT_MET);
    s.hash = slice_str(hash);
    access_secret_encode(&s, &b);
    r = reader_of(buf_slice(&b));
    assert_null(access_secret_read(&r, &s));
    buf_release(&b);
    *strrchr(hash, '$') = 0; /* keep only the salt */
    assert_int_equal(secret_check(slice_str("pw"), hash), STATUS_NOT_MET);
    assert_int_equal(secret_check(slice_str("pw"), "$y$j9T$$$"),
                     STATUS_NOT_MET);
}

static clock_t cost_of(const char *hash)
{
    clock_t begun = clock();

    assert_int_equal(secret_check(slice_str("pw"), hash), STATUS_NOT_MET);
    return clock() - begun;
}

/* Breaks if response time reveals which users exist. Compares CPU time with a
 * wide margin: skipping the hash is 10,000 times faster. */
TEST(an_unknown_user_costs_a_hash)
{
    char hash[ACCESS_HASH_MAX + 1];

    assert_int_equal(secret_hash(slice_str("other"), hash), STATUS_OK);
    assert_true(cost_of("") * 100 > cost_of(hash));
}

/* Breaks if stored tokens stop working, or two different logins get the same
 * MAC. */
TEST(digests_are_stable)
{
    uint8_t key[ACCESS_DIGEST_BYTES] = {1}, a[sizeof key], b[sizeof key];
    char text[SECRET_TOKEN_SIZE], other[SECRET_TOKEN_SIZE];

    secret_digest(slice_str("abc"), a);
    secret_hex(a, 8, text);
    assert_string_equal(text, "ba7816bf8f01cfea"); /* FIPS 180-2, B.1 */
    secret_mac(key, slice_str("ab"), slice_str("c"), a);
    secret_mac(key, slice_str("a"), slice_str("bc"), b);
    assert_false(secret_same(a, b));
    secret_mac(key, slice_str("ab"), slice_str("c"), b);
    assert_true(secret_same(a, b));
    secret_token(text);
    secret_token(other);
    assert_int_equal(strlen(text), SECRET_TOKEN_SIZE - 1);
    assert_string_not_equal(text, other);
}
