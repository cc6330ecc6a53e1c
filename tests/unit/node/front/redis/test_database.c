/* test_database.c - Redis databases are isolated and created on demand. For
 * several nodes, see tests/system/redis_api/test_databases.py. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>

#include "node/front/audit.h"
#include "proto/base/log.h"
#include "tests/unit/node/front/redis/staged.h"

/* Breaks if SELECT fails, so that a client that ignores the error flushes
 * database 0. */
TEST(databases_are_there_and_apart)
{
    int fd = talk_open(), cache = talk_open();

    talk(fd, "config get databases\r\nset session cart\r\n",
         "*2\r\n$9\r\ndatabases\r\n$2\r\n16\r\n+OK\r\n");
    talk(cache, "select 1\r\nget session\r\nset page x\r\nget page\r\n"
                "dbsize\r\n",
         "+OK\r\n$-1\r\n+OK\r\n$1\r\nx\r\n:1\r\n");
    talk(cache, "flushdb\r\ndbsize\r\n", "+OK\r\n:0\r\n");
    talk(fd, "get session\r\ndel session\r\n", "$4\r\ncart\r\n:1\r\n");
    talk(fd, "select 15\r\nselect 16\r\nselect -1\r\nselect x\r\n",
         "+OK\r\n-ERR DB index is out of range\r\n"
         "-ERR DB index is out of range\r\n"
         "-ERR value is not an integer or out of range\r\n");
    talk_close(fd);
    talk_close(cache);
}

/* Breaks if reading all databases creates sixteen keyspaces, or a pipeline that
 * begins with SELECT is refused. */
TEST(only_a_write_creates_a_database)
{
    int fd = talk_open();

    talk(fd, "select 7\r\ndbsize\r\nkeys *\r\nget a\r\nexists a b\r\n"
             "mget a b\r\nttl a\r\nrandomkey\r\nflushdb\r\n",
         "+OK\r\n:0\r\n*0\r\n$-1\r\n:0\r\n*2\r\n$-1\r\n$-1\r\n"
         ":-2\r\n$-1\r\n+OK\r\n");
    talk(fd, "select 8\r\nmset a 1 b 2 c 3\r\nincr a\r\nselect 9\r\n"
             "incr a\r\nselect 8\r\nmget a b c\r\n",
         "+OK\r\n+OK\r\n:2\r\n+OK\r\n:1\r\n+OK\r\n"
         "*3\r\n$1\r\n2\r\n$1\r\n2\r\n$1\r\n3\r\n");
    talk(fd, "scan 0 count 100 match b\r\n", "*2\r\n$1\r\n0\r\n*1\r\n"
                                              "$1\r\nb\r\n");
    talk(fd, "flushall\r\ndbsize\r\nselect 9\r\ndbsize\r\n",
         "+OK\r\n:0\r\n+OK\r\n:0\r\n");
    talk_close(fd);
}

TEST(nothing_moves_between_them)
{
    int fd = talk_open();

    talk(fd, "set a 1\r\nmove a 1\r\n", "+OK\r\n-ERR keys cannot be moved ");
    talk_close(fd);
    fd = talk_open();
    talk(fd, "swapdb 0 1\r\n", "-ERR keys cannot be moved ");
    talk_close(fd);
    fd = talk_open();
    talk(fd, "del a\r\n", ":1\r\n");
    talk_close(fd);
}

/* Breaks if the request to create a database is repeated in a tight loop while
 * the new map is pending or the meta group has no leader. */
STAGED_TEST(creation_is_retried_only_after_a_pause)
{
    static const enum status answers[] = {STATUS_UNAVAILABLE, STATUS_OK,
                                          STATUS_EXISTS};
    struct redis_client *c = staged_client();

    for (unsigned i = 0; i < ARRAY_LEN(answers); i++) {
        assert_int_equal(redis_database_ready(c, 3), STATUS_UNAVAILABLE);
        assert_int_equal(staged.asked, i + 1);
        redis_database_created(staged.door, 3,
                               &(struct operation_reply){.status = answers[i]});
        assert_int_equal(redis_database_ready(c, 3), STATUS_UNAVAILABLE);
        assert_int_equal(staged.asked, i + 1);
        staged.now.ms += 100;
    }
}

static char audited[1024];

static void keep_audit(enum log_level level UNUSED, const char *line)
{
    size_t n = strlen(audited);

    snprintf(audited + n, sizeof audited - n, "%s\n", line);
}

static struct redis_client *client_named(const char *user)
{
    struct redis_client *c = staged_client();

    snprintf(c->pass.user, sizeof c->pass.user, "%s", user);
    snprintf(c->pass.from, sizeof c->pass.from, "-");
    return c;
}

/* Has `c` trigger the creation of database 3, replies with `st`, and expects
 * `lines` in the audit log. */
static void causes(struct redis_client *c, enum status st, const char *lines)
{
    unsigned asked = staged.asked;

    audited[0] = 0;
    assert_int_equal(redis_database_ready(c, 3), STATUS_UNAVAILABLE);
    assert_int_equal(staged.asked, asked + 1);
    redis_database_created(staged.door, 3,
                           &(struct operation_reply){.status = st});
    assert_string_equal(audited, lines);
    staged.now.ms += 100;
}

#define LINES(user, status)                                                    \
    "audit_change user=" user " from=- request=3 what=keyspace_create "        \
    "name=db3\naudit_result user=" user " from=- request=3 op=KEYSPACE "       \
    "status=" status " epoch=0\n"

/* Breaks if the audit log omits who created a keyspace, or retries flood it
 * while the meta group has no leader. */
STAGED_TEST(database_creation_is_audited)
{
    struct redis_client *anna = client_named("anna");
    struct redis_client *bob = client_named("bob");

    log_set(keep_audit, LOG_LEVEL_ERROR);
    causes(anna, STATUS_UNAVAILABLE, LINES("anna", "UNAVAILABLE"));
    for (unsigned i = 0; i < 100; i++)
        causes(i % 2 ? anna : bob, STATUS_UNAVAILABLE, "");
    staged.now.ms += AUDIT_EVERY_MS;
    causes(anna, STATUS_UNAVAILABLE, LINES("anna", "UNAVAILABLE"));
    causes(bob, STATUS_OK, LINES("bob", "OK"));
    causes(anna, STATUS_EXISTS, ""); /* the new map has not arrived yet */
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
