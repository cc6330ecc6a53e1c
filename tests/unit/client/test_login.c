/* test_login.c - the library logs in, on each connection; with a daemon. */
#include "tests/unit/node/shell/with_users.h"

#include "client/coatcheck.h"

static char error[COAT_ERROR_MAX], endpoint[32];

static struct coat_options options_of(const char *user, const char *password)
{
    struct coat_options o = COAT_OPTIONS;

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", node->port);
    o.endpoints = endpoint;
    o.timeout = 60000;
    o.user = user;
    o.password = password;
    return o;
}

static void is_refused(struct coat_options o, const char *words)
{
    assert_null(coat_connect(&o, error, sizeof error));
    must_say(error, words);
}

static enum coat_status set(struct coat_session *s, const char *key)
{
    return coat_set_wait(s, COAT_STR(key), COAT_STR("v"), NULL, NULL);
}

/* Broken: a program waits for its whole time, and is told nothing of use. */
static void what_is_wrong_is_said_at_once(void **state UNUSED)
{
    struct coat_options o = options_of("anna", NULL);

    is_refused(o, "needs a password");
    o.password_file = path_of(socket_folder, "none");
    is_refused(o, "none: No such file");
    is_refused(options_of(NULL, "sesame"), "no user");
    is_refused(options_of("an na", "sesame"), "1 to 64");
    is_refused(options_of("anna", ""), "empty");
    is_refused(options_of(NULL, NULL), "not logged in: this cluster has users");
    is_refused(options_of("anna", "wrong"), "wrong user or password");
    o = options_of("anna", "sesame");
    o.size = offsetof(struct coat_options, user); /* of an older header */
    is_refused(o, "not logged in");
}

/* Broken: a restart of a node logs its clients out; or a user who is back
 * cannot go on. */
static void the_login_is_repeated(void **state UNUSED)
{
    struct coat_options o = options_of("lena", "sesame");
    struct coat_session *s;
    enum coat_status st;

    ADD_USER("lena", "a");
    s = coat_connect(&o, error, sizeof error);
    assert_non_null(s);
    assert_int_equal(set(s, "a:1"), COAT_OK);
    assert_int_equal(set(s, "b"), COAT_DENIED);
    must_say(coat_session_detail(s), "may not write");
    daemon_kill(node);
    daemon_start(node);
    assert_int_equal(set(s, "a:2"), COAT_OK);
    MUST(ADMIN("user", "disable", "lena"));
    /* It may be sent by the connection that has just been closed. */
    st = set(s, "a:3");
    assert_true(st == COAT_UNAUTHENTICATED || st == COAT_UNKNOWN);
    assert_int_equal(set(s, "a:4"), COAT_UNAUTHENTICATED);
    MUST(ADMIN("user", "enable", "lena"));
    assert_int_equal(set(s, "a:3"), COAT_OK);
    coat_disconnect(s);
}

/* Broken: one user's password is sent for another. */
static void the_environment_names_user_and_password(void **state UNUSED)
{
    struct coat_options o = options_of(NULL, NULL);
    struct coat_session *s;

    setenv("COATCHECK_USER", "anna", 1);
    setenv("COATCHECK_PASSWORD_FILE", sesame, 1);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    s = coat_connect(&o, error, sizeof error);
    assert_non_null(s);
    coat_disconnect(s);
    o = options_of("root", NULL);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    assert_string_equal(o.user, "root");
    assert_null(o.password_file);
    unsetenv("COATCHECK_USER");
    unsetenv("COATCHECK_PASSWORD_FILE");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_wrong_is_said_at_once),
        cmocka_unit_test(the_login_is_repeated),
        cmocka_unit_test(the_environment_names_user_and_password),
    };

    return cmocka_run_group_tests(tests, start_with_users, stop_with_users);
}
