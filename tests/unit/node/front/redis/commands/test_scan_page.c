/* test_scan_page.c - SCAN. */
#include "tests/unit/node/front/redis/many_keys.h"

#include <stdio.h>
#include <stdlib.h>

/* Runs one SCAN, updates `cursor`, and counts the returned keys. */
static void scan_once(int fd, char *cursor, const char *options,
                      unsigned *seen, unsigned *others)
{
    char line[200], key[LINE];

    snprintf(line, sizeof line, "scan %s %s\r\n", cursor, options);
    talk_send(fd, line);
    assert_int_equal(count_of(fd, '*'), 2);
    read_bulk(fd, cursor, LINE);
    for (unsigned n = count_of(fd, '*'); n; n--) {
        read_bulk(fd, key, sizeof key);
        if (!strncmp(key, "scan:", 5))
            seen[strtoul(key + 5, NULL, 10)]++;
        else
            ++*others;
    }
}

/* Breaks if a scan misses keys or never ends. */
TEST(a_scan_returns_every_key_once)
{
    static const char *const options[] = {"", "count 1", "count 7",
                                          "count 100000", "type string"};
    int fd = talk_open();

    for (unsigned i = 0; i < ARRAY_LEN(options); i++) {
        unsigned *seen = xcalloc(MANY, sizeof *seen), others = 0;
        char cursor[LINE] = "0";
        do
            scan_once(fd, cursor, options[i], seen, &others);
        while (strcmp(cursor, "0"));
        for (unsigned k = 0; k < MANY; k++)
            assert_int_equal(seen[k], 1);
        assert_int_equal(others, 10);
        free(seen);
    }
    talk_close(fd);
}

/* Breaks if later pages ignore the MATCH pattern. */
TEST(a_scan_keeps_to_its_pattern)
{
    unsigned *seen = xcalloc(MANY, sizeof *seen), others = 0, sum = 0;
    char cursor[LINE] = "0";
    int fd = talk_open();

    do
        scan_once(fd, cursor, "match scan:0?5* count 50", seen, &others);
    while (strcmp(cursor, "0"));
    for (unsigned k = 0; k < MANY; k++)
        sum += seen[k];
    assert_int_equal(sum, 100);
    assert_int_equal(seen[999] + seen[0] + others, 0);
    do
        scan_once(fd, cursor, "type hash count 500", seen, &others);
    while (strcmp(cursor, "0") != 0);
    assert_int_equal(seen[999] + seen[0] + others, 0);
    /* Would break: `redis-cli --scan --pattern "$UNSET" | xargs redis-cli del`
     * would delete everything. */
    talk(fd, "scan 0 match \"\"\r\n", "*2\r\n$1\r\n0\r\n*0\r\n");
    talk(fd, "scan x\r\nscan 0 count 0\r\nscan 0 count x\r\nscan 0 match\r\n"
             "scan 0 foo 1\r\n",
         "-ERR invalid cursor\r\n-ERR syntax error\r\n"
         "-ERR value is not an integer or out of range\r\n"
         "-ERR syntax error\r\n-ERR syntax error\r\n");
    talk(fd, "scan -1\r\n", "-ERR invalid cursor: it was not returned by a "
                             "SCAN of this cluster\r\n");
    free(seen);
    talk_close(fd);
}

/* Breaks if a cursor is invalid after a restart or on another node. Clients
 * that start over on an invalid cursor might never finish. */
TEST(a_cursor_outlives_its_node)
{
    unsigned *seen = xcalloc(MANY, sizeof *seen), others = 0, twice = 0;
    char cursor[LINE] = "0";
    unsigned pages = 0;
    int fd = talk_open();

    do {
        scan_once(fd, cursor, "count 60", seen, &others);
        if (++pages % 5 || !strcmp(cursor, "0"))
            continue;
        talk_close(fd);
        daemon_stop(redis_daemon);
        daemon_start(redis_daemon);
        fd = talk_open();
        assert_true(pages < 100);
    } while (strcmp(cursor, "0"));
    for (unsigned k = 0; k < MANY; k++) {
        assert_true(seen[k] > 0);
        twice += seen[k] > 1;
    }
    assert_int_equal(twice, 0);
    /* A cursor without a place restarts the scan. */
    memset(seen, 0, MANY * sizeof *seen);
    snprintf(cursor, sizeof cursor, "%u", 12345);
    do
        scan_once(fd, cursor, "count 500", seen, &others);
    while (strcmp(cursor, "0"));
    for (unsigned k = 0; k < MANY; k++)
        assert_int_equal(seen[k], 1);
    free(seen);
    talk_close(fd);
}

static int start(void **state)
{
    redis_daemon_start(state);
    return fill(state);
}

TEST_GROUP(start, redis_daemon_stop)
