/* test_key_walk.c - commands on all keys of a cluster while slots move between
 * groups. */
#include "tests/unit/node/front/redis/many_keys.h"

#include <pthread.h>
#include <stdatomic.h>

enum { MOVES = 3, KEYS = MANY + 10 };

static _Atomic bool over;
static char why[500]; /* error of a failed move, or empty */

/* Repeatedly moves all slots of one group to the next group. */
static void *move_about(void *arg)
{
    char out[500], operand[16], to[4];

    (void)arg;
    for (unsigned i = 0; i < MOVES && !why[0]; i++) {
        snprintf(operand, sizeof operand, "group=%u", 1 + i % 3);
        snprintf(to, sizeof to, "%u", 1 + (i + 1) % 3);
        if (daemon_cli(redis_daemon, out, sizeof out, "move", "slots", operand,
                       "--to", to, "--wait=100s", NULL))
            snprintf(why, sizeof why, "%s", out[0] ? out : "it failed");
    }
    over = true;
    return NULL;
}

static pthread_t start_moving(void)
{
    pthread_t thread;

    over = false;
    assert_int_equal(pthread_create(&thread, NULL, move_about, NULL), 0);
    return thread;
}

static void stop_moving(pthread_t thread)
{
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_string_equal(why, "");
}

static void scan_all(int fd)
{
    unsigned *seen = xcalloc(MANY, sizeof *seen), others = 0;
    char cursor[LINE] = "0", line[LINE + 20], key[LINE];

    do {
        snprintf(line, sizeof line, "scan %s count 50\r\n", cursor);
        talk_send(fd, line);
        assert_int_equal(count_of(fd, '*'), 2);
        read_bulk(fd, cursor, sizeof cursor);
        for (unsigned n = count_of(fd, '*'); n; n--) {
            read_bulk(fd, key, sizeof key);
            if (!strncmp(key, "scan:", 5))
                seen[strtoul(key + 5, NULL, 10)]++;
            else
                others++;
        }
    } while (strcmp(cursor, "0"));
    for (unsigned i = 0; i < MANY; i++)
        assert_true(seen[i] > 0);
    assert_true(others >= 10);
    free(seen);
}

/* Breaks if a key in a moving slot is missed or counted twice. */
TEST(no_key_is_missed_while_slots_move)
{
    pthread_t moving = start_moving();
    char key[LINE];

    do {
        int fd = talk_open(); /* restarts the test's time limit */
        talk_send(fd, "dbsize\r\n");
        assert_int_equal(count_of(fd, ':'), KEYS);
        talk_send(fd, "keys *\r\n");
        assert_int_equal(count_of(fd, '*'), KEYS);
        for (unsigned i = 0; i < KEYS; i++)
            read_bulk(fd, key, sizeof key);
        scan_all(fd);
        talk_close(fd);
    } while (!over);
    stop_moving(moving);
}

/* Breaks if keys in a moving slot survive FLUSHDB. */
TEST(flushing_leaves_nothing_while_slots_move)
{
    pthread_t moving = start_moving();

    do {
        int fd;
        fill(state);
        fd = talk_open();
        talk(fd, "select 0\r\nflushdb\r\ndbsize\r\n", "+OK\r\n+OK\r\n:0\r\n");
        talk_close(fd);
    } while (!over);
    stop_moving(moving);
}

/* Breaks if a database appears empty while its only key is moving. */
TEST(a_random_key_is_found_while_slots_move)
{
    int fd = talk_open();
    pthread_t moving;

    talk(fd, "flushall\r\nset k 1\r\nselect 1\r\nset one 1\r\n",
         "+OK\r\n+OK\r\n+OK\r\n+OK\r\n");
    moving = start_moving();
    do {
        int spread = talk_open();
        talk_send(spread, "randomkey\r\nrandomkey\r\nrandomkey\r\n");
        talk(fd, "randomkey\r\nrandomkey\r\n", "$3\r\none\r\n$3\r\none\r\n");
        talk_expect(spread, "$1\r\nk\r\n$1\r\nk\r\n$1\r\nk\r\n");
        talk_close(spread);
    } while (!over);
    stop_moving(moving);
    talk_close(fd);
}

static int start(void **state)
{
    redis_daemon_start(state);
    return fill(state);
}

TEST_GROUP(start, redis_daemon_stop)
