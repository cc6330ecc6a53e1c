/* test_login.c - login messages, and which connections must log in. */
#include "tests/unit/test.h"

#include "proto/auth/login.h"

/* Breaks if clients generated from client.proto cannot log in. */
TEST(messages_are_as_client_proto_says)
{
    struct auth_request q = {slice_str("al"), slice_str("pw")};
    struct auth_reply r = {STATUS_UNAUTHENTICATED, slice_str("d"),
                           slice_str("u"), 7};
    struct buf b = {0};

    auth_request_encode(&q, &b);
    assert_true(slice_equal(buf_slice(&b), slice_str("\x0a\2al\x12\2pw")));
    assert_int_equal(auth_request_decode(buf_slice(&b), &q), STATUS_OK);
    assert_true(slice_equal(q.secret, slice_str("pw")));
    assert_int_equal(auth_request_decode(slice_of(b.data, b.size - 1), &q),
                     STATUS_BAD_MESSAGE);
    buf_clear(&b);
    auth_reply_encode(&r, &b);
    assert_true(slice_equal(buf_slice(&b),
                            slice_str("\x08\x2d\x12\1d\x1a\1u\x20\7")));
    assert_int_equal(auth_reply_decode(buf_slice(&b), &r), STATUS_OK);
    assert_int_equal(r.epoch, 7);
    assert_int_equal(auth_reply_decode(slice_of("", 0), &r),
                     STATUS_BAD_MESSAGE);
    buf_release(&b);
}

/* Breaks if an upgrade locks out existing clients, or a TLS cluster is open to
 * all until its first user is added. */
TEST(without_users_only_tls_keeps_others_out)
{
    struct arrival a = {0};

    assert_int_equal(login_entry(&a, false), ENTRY_ALL);
    a.encrypted = true;
    assert_int_equal(login_entry(&a, false), ENTRY_ANONYMOUS);
    a.certified = CERTIFIED_USER;
    assert_int_equal(login_entry(&a, false), ENTRY_ANONYMOUS);
    a.certified = CERTIFIED_ADMIN;
    assert_int_equal(login_entry(&a, false), ENTRY_ALL);
    a = (struct arrival){.encrypted = true, .loopback = true};
    assert_int_equal(login_entry(&a, false), ENTRY_ALL);
    a = (struct arrival){.encrypted = true, .insecure = true};
    assert_int_equal(login_entry(&a, false), ENTRY_ALL);
}

/* Breaks if loopback, or `insecure`, is a way around the login. */
TEST(with_users_everybody_logs_in)
{
    for (unsigned i = 0; i < 8; i++) {
        struct arrival a = {.loopback = i & 1, .encrypted = i & 2,
                            .insecure = i & 4};
        assert_int_equal(login_takes_secret(&a), i != 0);
        assert_int_equal(login_entry(&a, true), ENTRY_ANONYMOUS);
        a.certified = CERTIFIED_ADMIN;
        assert_int_equal(login_entry(&a, true), ENTRY_CERTIFIED);
        a.certified = CERTIFIED_NODE;
        assert_int_equal(login_entry(&a, true), ENTRY_ALL);
        a.certified = CERTIFIED_NOT;
        a.owner = true;
        assert_int_equal(login_entry(&a, true), ENTRY_ALL);
    }
}
