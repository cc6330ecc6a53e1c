/* test_users.c - the commands user, role and token, and where passwords come
 * from; with a real daemon. */
#include "tests/unit/node/shell/with_users.h"

#include <fcntl.h>
#include <unistd.h>

#define FAILS(code, words, command) fails(command, code, words)

static void fails(int got, int code, const char *words)
{
    must_say(said, words);
    assert_int_equal(got, code);
}

/* Breaks if a password appears in `ps` or in an error message, or a script
 * hangs at a prompt. */
TEST(a_password_is_never_an_argument)
{
    assert_true(dup2(open("/dev/null", O_RDONLY), STDIN_FILENO) >= 0);
    FAILS(2, "cannot be an argument", CLI("--password", "sesame", "status"));
    FAILS(2, "never pass the password",
          ADMIN("user", "password", "anna", "sesame"));
    assert_null(strstr(said, "sesame"));
    FAILS(2, "needs a password", CLI("--user", "anna", "get", "a:1"));
    FAILS(2, "requires --user", CLI("get", "k", "--password-file", sesame));
    FAILS(2, "--new-password-file", ADMIN("user", "add", "x"));
    FAILS(2, "empty", ADMIN("user", "add", "x", "--new-password-file", "-"));
    FAILS(4, "not logged in", CLI("get", "k"));
    FAILS(4, "not logged in", CLI("status"));
    setenv("COATCHECK_USER", "anna", 1);
    setenv("COATCHECK_PASSWORD", "sesame", 1);
    FAILS(0, "anna\n", CLI("user", "whoami"));
    FAILS(2, "only to COATCHECK_USER", CLI("user", "whoami", "--user", "root"));
    unsetenv("COATCHECK_USER");
    unsetenv("COATCHECK_PASSWORD");
    FAILS(0, "no login is needed", ADMIN("user", "whoami"));
}

/* Breaks if revoking a mistyped name appears to succeed. */
TEST(roles_are_granted_and_revoked)
{
    MUST(AS("root", "role", "add", "r", "--read", "*/x\xff*", "--operate",
            "--write", "default"));
    MUST(AS("root", "role", "grant", "r", "--read", "default/"));
    MUST(AS("root", "role", "revoke", "r", "--operate"));
    FAILS(0, " read */x\\xff*, read-write default/*\n", ADMIN("role", "list"));
    FAILS(1, "no such rule", ADMIN("role", "revoke", "r", "--read", "*/y"));
    FAILS(1, "not have", ADMIN("role", "revoke", "r", "--operate"));
    FAILS(1, "no such keyspace", ADMIN("role", "grant", "r", "--read", "k/"));
    FAILS(2, "KEYSPACE/PREFIX", ADMIN("role", "grant", "r", "--read", "a:*"));
    FAILS(4, "already", ADMIN("role", "add", "r"));
    FAILS(4, "built in", ADMIN("role", "grant", "reader", "--operate"));
    FAILS(4, "user anna has this role", ADMIN("role", "remove", "a"));
    FAILS(1, "does not have", ADMIN("user", "revoke", "anna", "r"));
    FAILS(1, "no such role", ADMIN("user", "grant", "anna", "ghost"));
    MUST(ADMIN("role", "remove", "r"));
    FAILS(1, "no such role", ADMIN("role", "remove", "r"));
}

/* Breaks if revoking a role gives a user a command that the role denied. */
TEST(a_revoked_role_lifts_no_denial_unasked)
{
    MUST(ADMIN("role", "add", "mixed", "--read", "*/x", "--commands=-keys"));
    MUST(ADMIN("role", "add", "denies", "--commands=-keys"));
    MUST(ADMIN("user", "add", "mia", "--no-password", "--role", "mixed",
               "--role", "reader"));
    FAILS(4, "would gain", ADMIN("user", "revoke", "mia", "mixed"));
    MUST(ADMIN("user", "grant", "mia", "denies"));
    FAILS(4, "would gain", ADMIN("user", "revoke", "mia", "mixed", "denies"));
    MUST(ADMIN("user", "revoke", "mia", "mixed"));
    MUST(ADMIN("user", "revoke", "mia", "denies"));
    MUST(ADMIN("user", "grant", "mia", "mixed"));
    MUST(ADMIN("user", "revoke", "mia", "mixed", "--lift-denials"));
    MUST(ADMIN("user", "remove", "mia"));
    MUST(ADMIN("role", "remove", "mixed"));
    MUST(ADMIN("role", "remove", "denies"));
}

/* Breaks if listings show secrets, ordinary users can manage themselves, or the
 * last admin can be removed. */
TEST(users_and_tokens_are_listed)
{
    MUST(ADMIN("user", "add", "app", "--no-password", "--role", "reader"));
    FAILS(0, "cct_", ADMIN("token", "create", "app", "ci", "--ttl", "1d"));
    FAILS(4, "this label", ADMIN("token", "create", "app", "ci"));
    FAILS(0, "token ci", ADMIN("user", "list"));
    FAILS(0, "\"passwords\": 0", ADMIN("-o", "json", "user", "list"));
    assert_null(strstr(said, "$y$"));
    FAILS(0, "\"expired\": false", ADMIN("-o", "json", "token", "list", "app"));
    FAILS(1, "no such token", ADMIN("token", "revoke", "app", "cd"));
    FAILS(4, "already", ADMIN("user", "add", "app", "--no-password"));
    FAILS(4, "refused", AS("anna", "user", "grant", "anna", "admin"));
    FAILS(4, "right `operate`", AS("anna", "status"));
    FAILS(4, "no enabled admin", AS("root", "user", "remove", "root"));
    MUST(ADMIN("user", "remove", "app"));
    FAILS(1, "no such user", ADMIN("user", "remove", "app"));
}

/* Breaks if commands request more keys than they need, and so fail for a user
 * who is limited to a prefix. */
TEST(a_prefix_is_enough_for_its_keys)
{
    MUST(AS("root", "mset", "a", "x", "a;", "x"));
    MUST(AS("anna", "mset", "a:7", "x", "a:8", "x"));
    FAILS(0, "a:8", AS("anna", "scan", "a:*"));
    FAILS(0, "a:7", AS("anna", "scan", "--reverse", "--prefix", "a:"));
    FAILS(0, "2", AS("anna", "count", "a:[78]"));
    FAILS(4, "within one prefix", AS("anna", "scan", "a*"));
    FAILS(1, "not found", AS("anna", "get", "a:none"));
    MUST(AS("anna", "lock", "a:lock", "true"));
    MUST(AS("anna", "del", "--prefix", "a:"));
    FAILS(0, "x", AS("root", "get", "a;"));
}

/* Breaks if a restored cluster needs no login, has different permissions, or
 * locks out the user who restored it. */
TEST(a_backup_has_the_users)
{
    struct daemon *first = node;
    char backup[SCRATCH_PATH + 8];

    snprintf(backup, sizeof backup, "%s/backup", first->root);
    MUST(AS("anna", "set", "a:1", "kept"));
    FAILS(4, "operate", AS("anna", "backup", backup));
    scratch_remove(backup);
    MUST(AS("root", "backup", backup));
    for (unsigned has_users = 0; has_users < 2; has_users++) {
        node = daemon_new();
        daemon_start(node);
        MUST(CLI("cluster", "init", "--groups", "1", "--for-restore"));
        if (has_users)
            MUST(CLI("user", "add", "nobody", "--role", "admin",
                     "--new-password-file", sesame));
        MUST(AS("nobody", "restore", backup));
        FAILS(4, "not logged in", CLI("get", "a:1"));
        FAILS(0, "kept", AS("anna", "get", "a:1"));
        FAILS(4, "may not read", AS("anna", "get", "b"));
        assert_int_equal(AS("nobody", "get", "a:1"), has_users ? 0 : 4);
        daemon_stop(node);
        daemon_free(node);
    }
    node = first;
}

TEST_GROUP(start_with_users, stop_with_users)
