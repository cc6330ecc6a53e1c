/* test_multi.c - MULTI, EXEC, DISCARD. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>
#include <sys/socket.h>

#include "proto/call/exec.h"

#define OK "+OK\r\n"
#define Q "+QUEUED\r\n"
#define ABORT "-EXECABORT Transaction discarded because of previous errors.\r\n"
#define MESSAGE "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n"
#define NOT_INSIDE "-ERR Command not allowed inside a transaction"

TEST(a_command_that_fails_leaves_the_others_alone)
{
    int fd = talk_open();

    talk(fd, "multi\r\nset {a}k 1\r\nlpush {a}k x\r\nincr {a}k\r\n"
             "blpop {a}l 0\r\nexec\r\nget {a}k\r\n",
         OK Q Q Q Q "*4\r\n" OK "-WRONGTYPE Operation against a key holding "
         "the wrong kind of value\r\n:2\r\n*-1\r\n$1\r\n2\r\n");
    talk(fd, "exec\r\ndiscard\r\nmulti\r\nmulti\r\nwatch k\r\nexec\r\n",
         "-ERR EXEC without MULTI\r\n-ERR DISCARD without MULTI\r\n" OK
         "-ERR MULTI calls can not be nested\r\n"
         "-ERR WATCH inside MULTI is not allowed\r\n*0\r\n");
    talk_close(fd);
}

/* Breaks if a transaction that is reported as failed has effects, so that a
 * retry executes its commands twice. */
TEST(what_is_refused_spoils_all)
{
    static const char *const refused[][2] = {
        {"fly", "-ERR unknown command 'fly', with args beginning with: "},
        {"get", "-ERR wrong number of arguments for 'get' command"},
        {"set \"\" v", "-ERR the key is empty"},
        {"save", NOT_INSIDE},
        {"select 2", NOT_INSIDE ": only its first command can change the "
                                "database"}};
    int fd = talk_open();

    for (unsigned i = 0; i < ARRAY_LEN(refused); i++) {
        talk(fd, "multi\r\nincr b\r\n", OK Q);
        talk_send(fd, refused[i][0]);
        talk(fd, "\r\nincr b\r\nexec\r\n", refused[i][1]);
        talk_expect(fd, "\r\n" Q ABORT);
    }
    talk(fd, "multi\r\nincr b\r\ndiscard\r\nmulti\r\nincr b\r\nreset\r\n"
             "get b\r\n", OK Q OK OK Q "+RESET\r\n$-1\r\n");
    talk_close(fd);
}

/* Breaks if a replayed append-only file loses its transactions, or runs them or
 * their neighbors in another database. */
TEST(a_first_select_chooses_the_database)
{
    int fd = talk_open();

    for (unsigned i = 0; i < 20; i++)
        talk_send(fd, "append s a\r\nmulti\r\nselect 3\r\nappend s b\r\n"
                      "eval \"redis.call('append', 's', 'c')\" 0\r\nexec\r\n"
                      "del s\r\nmulti\r\nselect 0\r\ngetdel s\r\nexec\r\n");
    for (unsigned i = 0; i < 20; i++)
        talk_expect(fd, ":1\r\n" OK Q Q Q "*3\r\n" OK ":1\r\n$-1\r\n:1\r\n"
                        OK Q Q "*2\r\n" OK "$1\r\na\r\n");
    talk_close(fd);
}

/* Breaks if later writes go to a database that the client has not selected. */
TEST(a_select_that_is_not_executed_has_no_effect)
{
    static const char *const endings[][2] = {
        {"discard\r\n", OK},
        {"get\r\nexec\r\n",
         "-ERR wrong number of arguments for 'get' command\r\n" ABORT},
        {"select 5\r\nselect 5\r\nexec\r\n",
         NOT_INSIDE ": only its first command can change the database\r\n"
         Q ABORT},
        {"get here\r\nexec\r\n", Q "*-1\r\n"},
        {"del here\r\nexec\r\n",
         Q "-ERR not executed: a transaction that writes can watch only keys "
           "of its own database\r\n"},
        {"reset\r\nexists here\r\nselect 4\r\n", "+RESET\r\n:0\r\n" OK}};
    int fd = talk_open();

    talk(fd, "select 4\r\n", OK);
    for (unsigned i = 0; i < ARRAY_LEN(endings); i++) {
        talk(fd, "watch here\r\nset here 1\r\nmulti\r\nselect 3\r\n",
             OK OK OK Q);
        talk(fd, endings[i][0], endings[i][1]);
        talk(fd, "del here\r\n", ":1\r\n");
    }
    talk_close(fd);
}

/* Breaks if EXEC runs commands that the client tried to discard. */
TEST(a_discard_that_is_refused_spoils_all)
{
    int fd = talk_open();

    talk(fd, "multi\r\nincr r\r\ndiscard all\r\nincr r\r\nexec\r\nget r\r\n",
         OK Q "-ERR wrong number of arguments for 'discard' command\r\n" Q ABORT
         "$-1\r\n");
    talk_close(fd);
}

/* Breaks if replies are out of order, or a later command overtakes EXEC. */
TEST(commands_without_keys_have_their_places)
{
    int fd = talk_open();

    talk(fd, "multi\r\nping\r\nincr c\r\ninfo nothing\r\nclient setname n\r\n"
             "select 0\r\nincr c\r\nsintercard 0 a\r\nexec\r\n"
             "client getname\r\n",
         OK Q Q Q Q Q Q Q "*7\r\n+PONG\r\n:1\r\n$0\r\n\r\n" OK OK ":2\r\n"
         "-ERR numkeys should be greater than 0\r\n$1\r\nn\r\n");
    talk_send(fd, "incr c\r\nmulti\r\n");
    for (unsigned i = 0; i < 1500; i++) /* over the in-flight limit */
        talk_send(fd, "echo e\r\n");
    talk(fd, "exec\r\n", ":3\r\n" OK);
    for (unsigned i = 0; i < 1500; i++)
        talk_expect(fd, Q);
    talk_expect(fd, "*1500\r\n");
    for (unsigned i = 0; i < 1500; i++)
        talk_expect(fd, "$1\r\ne\r\n");
    talk_close(fd);
}

TEST(transactions_keep_their_order_in_a_pipeline)
{
    int fd = talk_open();
    char expected[100];

    for (unsigned i = 0; i < 200; i++)
        talk_send(fd, "multi\r\nget {d}x\r\nrpush {d}l e\r\nexec\r\n"
                      "multi\r\nget {d}x\r\nllen {d}l\r\nexec\r\n");
    for (unsigned i = 1; i <= 200; i++) {
        snprintf(expected, sizeof expected, OK Q Q "*2\r\n$-1\r\n:%u\r\n", i);
        talk_expect(fd, expected);
        talk_expect(fd, expected);
    }
    talk_close(fd);
}

TEST(keys_may_be_in_several_groups)
{
    int fd = talk_open();

    talk(fd, "multi\r\nmset e 1 f 1 g 1 h 1 i 1 j 1\r\nclient setname n\r\n"
             "lpush f x\r\nincr e\r\nexec\r\ndel e f g h i j\r\n",
         OK Q Q Q Q "*4\r\n" OK OK "-WRONGTYPE Operation against a key holding "
         "the wrong kind of value\r\n:2\r\n:6\r\n");
    talk_close(fd);
}

/* Breaks if a later command overtakes a script that is rerouted to the
 * coordinator. */
TEST(scripts_with_undeclared_keys_keep_their_order)
{
    int fd = talk_open();
    char expected[40];

    for (unsigned i = 0; i < 30; i++)
        talk_send(fd, i % 3 == 2
                          ? "incr {b}s\r\n"
                          : "eval \"for _, k in ipairs({'a', 'c', 'd'}) do "
                            "redis.call('incr', '{' .. k .. '}s') end return "
                            "redis.call('incr', '{b}s')\" 1 {a}s\r\n");
    for (unsigned i = 1; i <= 30; i++) {
        snprintf(expected, sizeof expected, ":%u\r\n", i);
        talk_expect(fd, expected);
    }
    talk(fd, "get {a}s\r\n", "$2\r\n20\r\n");
    talk_close(fd);
}

/* Breaks if a message is duplicated or lost, or a reply is out of order. */
TEST(a_message_is_published_once)
{
    static const char *const middles[][2] = {
        {"get none", "$-1\r\n"},
        {"set m 1", OK},
        {"mset k 1 l 1 m 1 n 1 o 1", OK},
        {"eval \"return 7\" 1 m", ":7\r\n"},
        {"eval \"return 7\" 5 k l m n o", ":7\r\n"}};
    int fd = talk_open(), listener = talk_open();

    talk(listener, "subscribe c\r\n",
         "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    for (unsigned i = 0; i < ARRAY_LEN(middles); i++) {
        talk_send(fd, "multi\r\npublish c 1\r\n");
        talk_send(fd, middles[i][0]);
        talk(fd, "\r\npublish c 2\r\npublish d 3\r\nget none\r\nexec\r\n",
             OK Q Q Q Q Q "*5\r\n:1\r\n");
        talk_expect(fd, middles[i][1]);
        talk_expect(fd, ":1\r\n:0\r\n$-1\r\n");
        talk_expect(listener, MESSAGE "1\r\n" MESSAGE "2\r\n");
    }
    talk(fd, "watch m\r\nset m 2\r\nmulti\r\nset m 3\r\npublish c 4\r\nexec\r\n"
             "publish c 5\r\n", OK OK OK Q Q "*-1\r\n:1\r\n");
    talk_expect(listener, MESSAGE "5\r\n");
    talk_close(listener);
    talk_close(fd);
}

static void send_large_set(int fd, size_t size)
{
    struct buf b = {0};
    char head[60];

    snprintf(head, sizeof head, "*3\r\n$3\r\nset\r\n$1\r\np\r\n$%zu\r\n", size);
    talk_send(fd, head);
    memset(buf_grow(&b, size), 'x', size);
    buf_append(&b, "\r\n", 2);
    talk_send_bytes(fd, buf_slice(&b));
    buf_release(&b);
}

/* A MULTI may be larger than one log entry. For its actual size limits, see
 * ../test_across.c. */
TEST(a_transaction_may_exceed_a_log_entry)
{
    int fd = talk_open();

    talk(fd, "multi\r\n", OK);
    send_large_set(fd, 9 << 20);
    talk(fd, "exec\r\nmulti\r\n", Q "*1\r\n" OK OK);
    for (unsigned i = 0; i <= EXEC_ITEMS_MAX; i++)
        talk_send(fd, "set q 1\r\n");
    for (unsigned i = 0; i <= EXEC_ITEMS_MAX; i++)
        talk_expect(fd, Q);
    talk(fd, "incr q\r\nexec\r\n", Q "*16386\r\n");
    for (unsigned i = 0; i <= EXEC_ITEMS_MAX; i++)
        talk_expect(fd, OK);
    talk(fd, "get q\r\n", ":2\r\n$1\r\n2\r\n");
    talk_close(fd);
}

/* A large request is built over several loop iterations. Breaks if that loses
 * a watch or a command, or lets a pipelined command overtake the EXEC. */
TEST(a_large_transaction_keeps_its_watches_and_order)
{
    static const char *const cases[][3] = {
        {"watch p\r\nset p 1\r\n", OK OK, "*-1\r\n:1\r\n"},
        {"select 1\r\nwatch p\r\nselect 0\r\n", OK OK OK,
         "-ERR not executed: a transaction that writes can watch only keys of "
         "its own database\r\n:1\r\n"},
        {"watch p\r\n", OK, "*3\r\n" OK ":0\r\n:5000001\r\n:5000001\r\n"}};
    int fd = talk_open();

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        talk(fd, cases[i][0], cases[i][1]);
        talk_send(fd, "multi\r\n");
        send_large_set(fd, 5000000);
        talk(fd, "publish none 1\r\nappend p y\r\nexec\r\nstrlen p\r\n",
             OK Q Q Q);
        talk_expect(fd, cases[i][2]);
    }
    talk_close(fd);
}

/* Reads the long reply to COMMAND into `table`. */
static void read_table(int fd, struct buf *table)
{
    static const char end[] = "$3\r\nEND\r\n";
    const size_t size = strlen(end);

    talk_send(fd, "command\r\necho END\r\n");
    while (table->size < size ||
           memcmp(table->data + table->size - size, end, size))
        assert_int_equal(recv(fd, buf_grow(table, 1), 1, 0), 1);
    table->size -= size;
}

/* Breaks if a few KiB of keyless commands make the node buffer hundreds of MiB
 * of unread replies. */
TEST(replies_of_commands_without_keys_wait_for_room)
{
    int fd = talk_open(), other = talk_open();
    struct buf table = {0};
    char text[4000];
    unsigned n;

    read_table(fd, &table);
    n = (unsigned)((64 << 20) / table.size);
    talk(fd, "multi\r\nset g 1\r\n", OK Q);
    for (unsigned i = 0; i < n; i++)
        talk(fd, "command\r\n", Q);
    talk(fd, "client setname through\r\nincr g\r\n", Q Q);
    snprintf(text, sizeof text, "*%u\r\n" OK, n + 3);
    talk(fd, "exec\r\nping\r\n", text);
    talk_send(other, "client list\r\n");
    talk_read_reply(other, text, sizeof text);
    assert_null(strstr(text, "name=through"));
    for (unsigned i = 0; i < n; i++)
        talk_expect_bytes(fd, buf_slice(&table));
    talk(fd, "client getname\r\n", OK ":2\r\n+PONG\r\n$7\r\nthrough\r\n");
    buf_release(&table);
    talk_close(other);
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
