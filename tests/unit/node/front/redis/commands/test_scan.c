/* test_scan.c - commands over all keys of all groups. */
#include "tests/unit/node/front/redis/many_keys.h"

#include <stdio.h>
#include <stdlib.h>

/* Would break: KEYS over several groups, brackets in keys and patterns. */
TEST(keys_gives_what_matches)
{
    int fd = talk_open();
    char key[LINE];

    talk(fd, "keys scan:0123\r\n", "*1\r\n$9\r\nscan:0123\r\n");
    talk(fd, "keys other\\[3\\]\r\n", "*1\r\n$8\r\nother[3]\r\n");
    talk(fd, "keys other\\[[3\r\n", "*0\r\n"); /* other[ and a 3 */
    talk(fd, "keys scan:012[3\r\n", "*1\r\n$9\r\nscan:0123\r\n");
    talk(fd, "keys nothing*\r\n", "*0\r\n");
    talk(fd, "keys \"\"\r\n", "*0\r\n");
    talk_send(fd, "keys scan:09[0-9]?\r\n");
    assert_int_equal(count_of(fd, '*'), 100);
    for (unsigned i = 0; i < 100; i++) {
        read_bulk(fd, key, sizeof key);
        assert_memory_equal(key, "scan:09", 7);
    }
    talk_send(fd, "keys *\r\n");
    assert_int_equal(count_of(fd, '*'), MANY + 10);
    for (unsigned i = 0; i < MANY + 10; i++)
        read_bulk(fd, key, sizeof key);
    talk_close(fd);
}

/* Would break: what was set just before, in the same pipeline, would not be
 * counted. */
TEST(all_keys_are_counted)
{
    int fd = talk_open();

    talk(fd, "dbsize\r\nset one more\r\ndbsize\r\ndel one\r\ndbsize\r\n",
         ":1010\r\n+OK\r\n:1011\r\n:1\r\n:1010\r\n");
    talk_close(fd);
}

/* Would break: RANDOMKEY that knows only a few keys. */
TEST(any_key_may_be_the_random_one)
{
    unsigned *seen = xcalloc(MANY, sizeof *seen), different = 0;
    int fd = talk_open();
    char key[LINE];

    for (unsigned i = 0; i < 300; i++) {
        talk_send(fd, "randomkey\r\n");
        read_bulk(fd, key, sizeof key);
        if (!strncmp(key, "scan:", 5))
            seen[strtoul(key + 5, NULL, 10)]++;
        else
            assert_memory_equal(key, "other[", 6);
    }
    for (unsigned i = 0; i < MANY; i++)
        different += seen[i] != 0;
    assert_true(different > 30);
    free(seen);
    talk_close(fd);
}

/* Would break: keys that are left over; RANDOMKEY of nothing. */
TEST(flushing_leaves_nothing)
{
    int fd = talk_open();

    talk(fd, "flushdb now\r\n", "-ERR syntax error\r\n");
    talk(fd, "flushdb\r\ndbsize\r\nkeys *\r\nrandomkey\r\nscan 0 count 100\r\n",
         "+OK\r\n:0\r\n*0\r\n$-1\r\n*2\r\n$");
    talk_close(fd);
    fill(state);
    fd = talk_open();
    talk(fd, "flushall async\r\ndbsize\r\n", "+OK\r\n:0\r\n");
    talk_close(fd);
    fill(state);
}

static int start(void **state)
{
    redis_daemon_start(state);
    return fill(state);
}

TEST_GROUP(start, redis_daemon_stop)
