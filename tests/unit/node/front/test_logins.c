/* test_logins.c - passwords and tokens in the native frontend. */
#include "tests/unit/node/shell/with_users.h"

#include "node/front/logins.h"

static bool detail_is(struct auth_reply m, const char *words)
{
    return m.status == STATUS_UNAUTHENTICATED &&
           memmem(m.detail.data, m.detail.size, words, strlen(words));
}

static bool is_refused(struct ask *a, const char *user, const char *secret,
                       const char *words)
{
    send_login(a, user, secret);
    return detail_is(login_reply(a), words);
}

/* Breaks if a reply reveals which users exist, a failed login changes the
 * current user, or a password typed as a user name is logged. */
TEST(wrong_logins_change_nothing)
{
    char large[ACCESS_PASSWORD_MAX + 2] = "";
    struct ask a;

    memset(large, 'x', sizeof large - 1);
    open_as(&a, "anna");
    assert_true(is_refused(&a, "root", "Sesame", "wrong user or password"));
    assert_true(is_refused(&a, "sesame", "root", "wrong user or password"));
    assert_true(is_refused(&a, "root", "", "empty"));
    assert_true(is_refused(&a, "root", large, "longer than 256"));
    assert_true(is_refused(&a, large, "sesame", "1 to 64"));
    assert_true(is_refused(&a, "ro\not", "sesame", "1 to 64"));
    send_login(&a, "", "");
    assert_true(slice_equal(login_reply(&a).user, slice_str("anna")));
    ask_close(&a);
    daemon_wait_said(node, "audit_wrong user=root from=127.0.0.1");
    daemon_wait_said(node, "audit_wrong user=? from=127.0.0.1");
    assert_false(daemon_said(node, "esame"));
}

/* Breaks if a request pipelined after a login runs as the previous user. */
TEST(logins_in_a_pipeline_keep_their_order)
{
    struct ask a;

    ADD_USER("paul", "writer");
    ask_open(&a, node->port);
    send_login(&a, "paul", "sesame");
    send_login(&a, "nobody", "sesame");
    send_login(&a, "", "");
    assert_true(slice_equal(login_reply(&a).user, slice_str("paul")));
    assert_int_equal(login_reply(&a).status, STATUS_OK);
    assert_true(slice_equal(login_reply(&a).user, slice_str("nobody")));
    assert_int_equal(ask_set(&a, "k", "v"), STATUS_DENIED);
    ask_close(&a);
}

/* Breaks if clients that reconnect together get BUSY, or one disconnect cancels
 * the password hash that the others wait for. */
TEST(many_with_one_password_wait_for_one_hash)
{
    static struct ask a[4 * LOGINS_WAITING_MAX];

    ADD_USER("many", "reader");
    for (unsigned i = 0; i < ARRAY_LEN(a); i++)
        ask_open(&a[i], node->port);
    for (unsigned i = 0; i < ARRAY_LEN(a); i++)
        send_login(&a[i], "many", "sesame");
    ask_close(&a[0]);
    for (unsigned i = 1; i < ARRAY_LEN(a); i++) {
        assert_int_equal(login_reply(&a[i]).status, STATUS_OK);
        ask_close(&a[i]);
    }
}

/* Breaks if a cached password still works after it was changed. */
TEST(what_is_remembered_ends_with_the_password)
{
    const char *other = path_of(socket_folder, "other");
    struct ask a;

    ADD_USER("rita", "a");
    open_as(&a, "rita");
    file_put(other, slice_str("barley"));
    MUST(ADMIN("user", "password", "rita", "--keep", "--new-password-file",
               other));
    assert_int_equal(log_in(&a, "rita", "barley"), STATUS_OK);
    assert_int_equal(log_in(&a, "rita", "sesame"), STATUS_OK);
    MUST(ADMIN("user", "password", "rita", "--new-password-file", other));
    assert_int_equal(log_in(&a, "rita", "sesame"), STATUS_UNAUTHENTICATED);
    ask_must_set(&a, "a:1", "it is still connected");
    ask_close(&a);
}

static void token_of(const char *label, const char *ttl, char *token)
{
    MUST(ADMIN("token", "create", "anna", label, "--ttl", ttl));
    snprintf(token, 69, "%s", said);
}

/* Breaks if a revoked or expired token still works, or a token works for
 * another user. */
TEST(a_token_ends_with_its_connections)
{
    char token[69];
    struct ask a;

    token_of("ci", "1h", token);
    ask_open(&a, node->port);
    assert_int_equal(log_in(&a, "root", token), STATUS_UNAUTHENTICATED);
    assert_int_equal(log_in(&a, "anna", token), STATUS_OK);
    MUST(ADMIN("token", "revoke", "anna", "ci"));
    assert_false(ask_receive(&a));
    ask_close(&a);
    token_of("short", "1500ms", token);
    ask_open(&a, node->port);
    /* On a slow machine, the token may already have expired. */
    if (log_in(&a, "anna", token) == STATUS_OK)
        assert_false(ask_receive(&a));
    ask_close(&a);
    ask_open(&a, node->port);
    assert_true(is_refused(&a, "anna", token, "expired"));
    ask_close(&a);
    assert_false(daemon_said(node, token));
}

/* Breaks if password guesses are not throttled, or lock out other users. */
TEST(who_guesses_is_slowed_down)
{
    static struct ask a[4 * LOGINS_WAITING_MAX];
    struct ask user;
    char guess[16];
    bool busy = false;

    open_as(&user, "anna");
    for (unsigned i = 0; i < ARRAY_LEN(a); i++)
        ask_open(&a[i], node->port);
    for (unsigned i = 0; i < ARRAY_LEN(a); i++) {
        snprintf(guess, sizeof guess, "guess %u", i);
        send_login(&a[i], "root", guess);
    }
    assert_int_equal(log_in(&user, "anna", "sesame"), STATUS_OK);
    for (unsigned i = ARRAY_LEN(a); i-- > 0;) {
        busy = busy || login_reply(&a[i]).status == STATUS_BUSY;
        ask_close(&a[i]);
    }
    assert_true(busy);
    ask_close(&user);
}

TEST_GROUP(start_with_users, stop_with_users)
