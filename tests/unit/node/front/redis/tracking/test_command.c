/* test_command.c - CLIENT TRACKING and its options, on a node with several
 * loops. */
#include "tests/unit/node/front/redis/listening.h"

#define Q "+QUEUED\r\n"
#define NIL "_\r\n"
#define KEY(key) "*1\r\n$1\r\n" key "\r\n"
#define STALE(key) ">2\r\n$10\r\ninvalidate\r\n" KEY(key)
#define FLUSH ">2\r\n$10\r\ninvalidate\r\n" NIL

static void refused(int fd, const char *options, const char *words)
{
    char line[100], reply[300];

    snprintf(line, sizeof line, "client %s\r\n", options);
    talk_send(fd, line);
    talk_read_reply(fd, reply, sizeof reply);
    if (reply[0] != '-' || !strstr(reply, words))
        fail_msg("%s: %s", options, reply);
}

TEST(a_refused_command_changes_nothing)
{
    int fd = talk_open();

    refused(fd, "tracking maybe", "syntax error");
    refused(fd, "tracking on prefix a", "requires BCAST");
    refused(fd, "tracking on bcast optin", "not compatible");
    refused(fd, "tracking on optin optout", "both OPTIN mode and OPTOUT");
    refused(fd, "tracking on redirect 99999", "does not exist");
    refused(fd, "tracking on redirect 1 redirect 1", "a single other");
    refused(fd, "caching yes", "only when the client is in tracking mode");
    talk(fd, "client getredir\r\nclient tracking on optin\r\n", ":-1\r\n" OK);
    refused(fd, "tracking on bcast", "switch BCAST");
    refused(fd, "tracking on optout", "switch OPTIN/OPTOUT");
    refused(fd, "caching no", "only valid when tracking is enabled in OPTOUT");
    until_it_says(fd, "client info\r\n", " flags=t ");
    until_it_says(fd, "info clients\r\n", "tracking_clients:1\r");
    talk(fd, "reset\r\nclient getredir\r\n", "+RESET\r\n:-1\r\n");
    until_it_says(fd, "info clients\r\n", "tracking_clients:0\r");
    talk_close(fd);
}

/* CLIENT CACHING applies only to the next command or transaction. The test uses
 * database 1, which is in one group, so invalidations arrive in order. */
TEST(caching_covers_one_command_or_transaction)
{
    int fd = open_resp3(), writer = talk_open();

    talk(fd, "select 1\r\nclient tracking on optin\r\nget a\r\n", OK OK NIL);
    talk(fd, "client caching yes\r\nget b\r\nget c\r\n", OK NIL NIL);
    talk(fd, "client caching yes\r\nmulti\r\nget d\r\nexec\r\nget e\r\n",
         OK OK Q "*1\r\n" NIL NIL);
    talk(fd, "multi\r\nclient caching yes\r\nget f\r\nexec\r\nget g\r\n",
         OK Q Q "*2\r\n" OK NIL NIL);
    talk(writer, "select 1\r\nmset a 1 c 1 e 1 g 1\r\nmset b 1 d 1 f 1\r\n",
         OK OK OK);
    talk_expect(fd, STALE("b") STALE("d") STALE("f"));
    close(fd);
    until_it_says(writer, "info stats\r\n", "tracking_total_keys:0\r");
    talk_close(writer);
}

/* Breaks if an undeclared key is not tracked, or the list of keys leaks into
 * the reply. The keys a and b are in different groups. */
TEST(scripts_track_the_keys_that_they_read)
{
    int fd = open_resp3(), writer = talk_open();

    talk(fd, "client tracking on\r\n", OK);
    talk(fd, "eval_ro \"return redis.call('exists', 'a')\" 0\r\n", ":0\r\n");
    talk(writer, "set a 1\r\n", OK);
    talk_expect(fd, STALE("a"));
    talk(fd, "multi\r\neval \"return {redis.call('exists', 'a', 'b')}\" 0\r\n"
             "ping\r\nexec\r\n", OK Q Q "*2\r\n*1\r\n:1\r\n+PONG\r\n");
    talk(writer, "set b 1\r\n", OK);
    talk_expect(fd, STALE("b"));
    talk(fd, "eval_ro \"for i = 1, 17 do redis.call('get', ('k'):rep(65000)) "
             "end\" 0\r\n", NIL FLUSH);
    close(fd);
    talk_close(writer);
}

/* Invalidations reach a REDIRECT target on another event loop. Of eight
 * clients, some are likely to be on another one. */
TEST(redirect_reaches_any_loop)
{
    int target = talk_open(), writer = talk_open(), fds[8];
    char id[40], line[100];

    talk_send(target, "client id\r\nsubscribe __redis__:invalidate\r\n");
    talk_read_reply(target, id, sizeof id);
    hears(target, "subscribe __redis__:invalidate :1");
    snprintf(line, sizeof line, "client tracking on bcast prefix r redirect %s",
             id + 1);
    for (unsigned i = 0; i < ARRAY_LEN(fds); i++)
        talk(fds[i] = open_resp3(), line, OK);
    talk(writer, "set r 1\r\n", OK);
    for (unsigned i = 0; i < ARRAY_LEN(fds); i++)
        talk_expect(target, "*3\r\n$7\r\nmessage\r\n"
                            "$20\r\n__redis__:invalidate\r\n" KEY("r"));
    talk(writer, "client kill type pubsub\r\nset r 2\r\n", ":1\r\n" OK);
    snprintf(line, sizeof line, ">2\r\n$21\r\ntracking-redir-broken\r\n%s", id);
    for (unsigned i = 0; i < ARRAY_LEN(fds); i++) {
        talk_expect(fds[i], line);
        until_it_says(fds[i], "client info\r\n", " flags=tRB ");
        close(fds[i]);
    }
    close(target);
    talk_close(writer);
}

/* BCAST mode reports only keys that the user may read. This test must run last,
 * because it adds users to the cluster. */
TEST(bcast_reports_only_readable_keys)
{
    int root = talk_open(), fd;

    talk(root, "acl setuser root on >pw-of-root ~* +@all\r\n", OK);
    close(root);
    root = talk_open();
    until_it_says(root, "auth root pw-of-root\r\n", "+OK");
    talk(root, "acl setuser ann on >pw-of-ann ~x* ~y* +@read\r\n", OK);
    fd = talk_open();
    until_it_says(fd, "auth ann pw-of-ann\r\n", "+OK");
    talk(fd, "client reply skip\r\nhello 3\r\nclient tracking on bcast\r\n",
         OK);
    talk(root, "select 1\r\nmset secret 1 x 1\r\n", OK OK);
    talk_expect(fd, STALE("x"));
    talk(root, "acl setuser ann resetkeys ~y*\r\n", OK);
    talk_expect(fd, FLUSH);
    talk(root, "mset x 2 y 2\r\n", OK);
    talk_expect(fd, STALE("y"));
    close(fd);
    close(root);
}

TEST_GROUP(start_with_loops, redis_daemon_stop)
