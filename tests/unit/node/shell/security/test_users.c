/* test_users.c - a node keeps its users, and is never open by accident. */
#include "tests/unit/node/shell/with_users.h"

#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/datadir/datadir.h"

static const char *file(const char *name)
{
    return path_of(node->data, name);
}

/* Starts the node and asserts that an unauthenticated write never succeeds,
 * even during startup. */
static void start_and_try(void)
{
    enum status st;
    struct ask a;

    daemon_start(node);
    ask_open(&a, node->port);
    while ((st = ask_set(&a, "k", "v")) != STATUS_UNAUTHENTICATED)
        assert_int_equal(st, STATUS_UNAVAILABLE);
    ask_close(&a);
}

/* Breaks if other local users can read the hashes, a node that lost the file
 * admits everyone or locks everyone out permanently, or a node starts with a
 * file that it cannot parse. */
TEST(its_file_is_kept_healed_and_fetched_anew)
{
    struct buf b = {0};
    struct stat st;

    start_with_users(NULL);
    daemon_stop(node);
    assert_int_equal(stat(file("access"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_false(file_exists(socket_path));
    file_flip(file("access"), 40);
    start_and_try();
    assert_true(daemon_said(node, "file_healed"));
    daemon_kill(node);
    assert_int_equal(unlink(file("access")), 0);
    assert_int_equal(unlink(file("copies/access")), 0);
    start_and_try();
    MUST(AS("anna", "set", "a:1", "v"));
    daemon_stop(node);
    file_get(file("access"), &b);
    file_seal(&b, "access", 2);
    file_put(file("access"), buf_slice(&b));
    assert_int_equal(daemon_start_refused(node), 1);
    assert_true(daemon_said(node, "newer"));
    buf_release(&b);
    daemon_free(node);
    scratch_remove(socket_folder);
}

/* Breaks if a connection from before the first user keeps its access, including
 * one whose login was never verified. */
TEST(the_first_user_enables_logins)
{
    struct ask early, claims;

    start_open();
    ask_open(&early, node->port);
    ask_open(&claims, node->port);
    assert_int_equal(log_in(&claims, "root", "anything"), STATUS_OK);
    MUST(CLI("role", "add", "r", "--operate"));
    ask_must_set(&early, "k", "v");
    MUST(CLI("user", "add", "root", "--role", "admin", "--new-password-file",
             sesame));
    assert_int_equal(ask_set(&early, "k", "w"), STATUS_UNAUTHENTICATED);
    assert_int_equal(log_in(&early, "root", "sesame"), STATUS_OK);
    ask_get(&early, "k", "v");
    assert_false(ask_receive(&claims));
    ask_close(&early);
    ask_close(&claims);
    stop_with_users(NULL);
}
