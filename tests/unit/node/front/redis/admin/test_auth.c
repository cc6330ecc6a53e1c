/* test_auth.c - AUTH, HELLO AUTH and ACL, with Redis' error messages. */
#include "tests/unit/node/shell/with_users.h"

#include "tests/unit/node/front/redis/talk.h"

#define NOAUTH "-NOAUTH Authentication required.\r\n"
#define WRONGPASS                                                              \
    "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
#define NO_KEY                                                                 \
    "-NOPERM this user has no permissions to access one of the keys used as "  \
    "arguments\r\n"
#define OK "+OK\r\n"
#define QUEUED "+QUEUED\r\n"

static int setup(void **state)
{
    start_with_users(state);
    redis_daemon = node;
    return 0;
}

static int open_with(const char *login)
{
    int fd = talk_open();

    talk(fd, login, OK);
    return fd;
}

/* Sends `line` and asserts that the reply, a line or a bulk string, contains
 * `words`. */
static void says(int fd, const char *line, const char *words)
{
    char reply[600];

    talk_send(fd, line);
    talk_read_reply(fd, reply, sizeof reply);
    must_say(reply, words);
}

/* Breaks if client libraries cannot detect that a login is needed, or a
 * pipelined command runs as the wrong user. */
TEST(a_login_holds_from_its_place_on)
{
    int fd = talk_open();

    talk(fd, "ping\r\nget k\r\ninfo\r\nauth sesame\r\n",
         "+PONG\r\n" NOAUTH NOAUTH WRONGPASS);
    says(fd, "hello 3\r\n", "-NOAUTH HELLO must be called");
    talk(fd, "hello 3 auth root x\r\n", WRONGPASS);
    talk(fd, "auth root sesame\r\nset k v\r\nauth anna sesame\r\nget k\r\n"
             "auth root x\r\nacl whoami\r\nset a:1 v\r\nreset\r\nget a:1\r\n",
         OK OK OK NO_KEY WRONGPASS "$4\r\nanna\r\n" OK "+RESET\r\n" NOAUTH);
    talk(fd, "hello 3 setname n auth anna sesame\r\n", "%7\r\n");
    talk_close(fd);
}

/* Breaks if an unauthenticated client can make a node buffer unlimited input or
 * output. */
TEST(strangers_are_bounded)
{
    int fd = talk_open();

    talk(fd, "*2\r\n$4\r\nauth\r\n$1048576\r\n",
         "-ERR Protocol error: unauthenticated bulk length\r\n");
    talk_expect_end(fd);
    talk_close(fd);
    fd = talk_open();
    talk(fd, "mget a b c d e f g h i j\r\n",
         "-ERR Protocol error: unauthenticated multibulk length\r\n");
    talk_expect_end(fd);
    talk_close(fd);
}

/* Breaks if a command executes partially, or a write-only user can read. */
TEST(keys_need_their_rights)
{
    int fd = open_with("auth root sesame\r\n");

    talk(fd, "acl setuser w on >pw %W~w* %R~r* +@all\r\nset r1 v\r\n"
             "auth w pw\r\n", OK OK OK);
    talk(fd, "mset w1 v r1 w\r\nset w1 v\r\nget w1\r\nset w1 v get\r\n"
             "incr w2\r\ngetdel w1\r\nrename w1 w2\r\ncopy w1 w2\r\n",
         NO_KEY OK NO_KEY NO_KEY NO_KEY NO_KEY NO_KEY NO_KEY);
    talk(fd, "get r1\r\nmsetnx w{x}1 v w{x}2 v\r\ndel w1\r\n",
         "$1\r\nv\r\n:1\r\n:1\r\n");
    talk(fd, "flushdb\r\n", "-NOPERM this user has no permissions to run the "
                            "'flushdb' command\r\n");
    says(fd, "acl setuser w ~*\r\n", "-NOPERM");
    talk_close(fd);
}

/* Breaks if a transaction bypasses permissions, or EXEC does not check them
 * again. */
TEST(calls_and_transactions_need_them_too)
{
    int root = open_with("auth root sesame\r\n"), fd;

    talk(root, "acl setuser t on >pw ~{t}* %R~r* +@all\r\n", OK);
    fd = open_with("auth t pw\r\n");
    talk(fd, "hset {t}h f v\r\nhset r f v\r\nhlen r\r\nlmpop 2 {t}l r left\r\n"
             "watch x\r\n", ":1\r\n" NO_KEY ":0\r\n" NO_KEY NO_KEY);
    says(fd, "sort {t}l by x*\r\n", "-NOPERM");
    talk(fd, "multi\r\nincr {t}n\r\nget x\r\n", OK "+QUEUED\r\n" NO_KEY);
    says(fd, "exec\r\n", "-EXECABORT");
    talk(fd, "multi\r\nincr {t}n\r\n", OK "+QUEUED\r\n");
    talk(root, "acl setuser t resetkeys %R~{t}*\r\n", OK);
    talk(fd, "exec\r\nmulti\r\nget {t}n\r\nexec\r\n",
         NO_KEY OK "+QUEUED\r\n*1\r\n$-1\r\n");
    talk(root, "acl deluser t\r\n", ":1\r\n");
    talk_close(fd);
    talk_close(root);
}

/* Breaks if a transaction executes although one of its keyless commands is
 * denied. */
TEST(exec_looks_again_at_commands_without_keys)
{
    int root = open_with("auth root sesame\r\n"), fd;

    talk(root, "acl setuser p on >pw ~p:* ~ch:* +@all\r\n", OK);
    fd = open_with("auth p pw\r\n");
    talk(fd, "multi\r\nping\r\nset p:m 1\r\npublish ch:1 x\r\nexec\r\n",
         OK QUEUED QUEUED QUEUED "*3\r\n+PONG\r\n" OK ":0\r\n");
    talk(fd, "multi\r\nping\r\nset p:m 2\r\npublish ch:1 x\r\n",
         OK QUEUED QUEUED QUEUED);
    talk(root, "acl setuser p resetkeys ~p:*\r\n", OK);
    talk(fd, "exec\r\nget p:m\r\n",
         "-NOPERM this user has no permissions to access one of the channels "
         "used as arguments\r\n$1\r\n1\r\n");
    talk(root, "acl deluser p\r\n", ":1\r\n");
    talk_close(fd);
    talk_close(root);
}

/* Breaks if KEYS and SCAN show other users' keys, or no keys at all. */
TEST(scans_stay_within_a_prefix)
{
    int fd = open_with("auth root sesame\r\n");

    talk(fd, "flushdb\r\nmset a 1 a:s 1 a; 1 b 1\r\nauth anna sesame\r\n",
         OK OK OK);
    talk(fd, "keys a:*\r\n", "*1\r\n$3\r\na:s\r\n");
    talk(fd, "scan 0 match a:* count 100\r\n",
         "*2\r\n$1\r\n0\r\n*1\r\n$3\r\na:s\r\n");
    says(fd, "keys a*\r\n", "within one prefix");
    says(fd, "scan 0\r\n", "within one prefix");
    says(fd, "scan 0 match a:* match *\r\n", "within one prefix");
    says(fd, "dbsize\r\n", "-NOPERM");
    talk(fd, "select 1\r\nset a:1 v\r\n", OK NO_KEY);
    talk_close(fd);
}

/* Breaks if an ACL command changes a user incorrectly or only partially. */
TEST(users_are_made_shown_and_removed)
{
    int fd = open_with("auth root sesame\r\n"), other;

    talk(fd, "acl setuser default on >one >two >one ~d:* +@read\r\n", OK);
    other = open_with("auth two\r\n");
    says(fd, "acl setuser default off -got\r\n", "modifier '-got'");
    says(fd, "acl setuser default <three\r\n", "'<...': The password you");
    talk(fd, "acl setuser default <two +@write\r\n", OK);
    talk(other, "auth two\r\nauth one\r\nset d:1 v\r\n", WRONGPASS OK OK);
    talk(fd, "acl dryrun default get d:1\r\n", OK);
    says(fd, "acl dryrun default mget d:1 e\r\n", "to access the 'e' key");
    says(fd, "acl dryrun default config get x\r\n", "run the 'config' command");
    says(fd, "acl dryrun ghost get k\r\n", "-ERR User 'ghost' not found");
    says(fd, "acl setuser root off\r\n", "no enabled admin");
    says(fd, "acl setuser a/b on\r\n", "1 to 64");
    says(fd, "acl deluser ghost default\r\n", "cannot be removed");
    talk(fd, "acl setuser default off\r\nacl setuser brief\r\n", OK OK);
    talk(fd, "acl deluser ghost brief\r\nacl getuser brief\r\n",
         ":1\r\n$-1\r\n");
    talk_expect_end(other);
    says(fd, "acl genpass 5\r\n", "$2\r\n");
    talk(fd, "acl log reset\r\nacl log\r\nacl getuser anna\r\n",
         OK "*0\r\n*12\r\n$5\r\nflags\r\n*2\r\n$2\r\non\r\n$6\r\nrole:a\r\n");
    talk_close(other);
    talk_close(fd);
}

TEST_GROUP(setup, stop_with_users)
