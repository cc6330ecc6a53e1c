/* test_move_reader.c - a real daemon's workers read the records that a slot
 * move copies and later deletes. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/one_daemon.h"

#include <stdio.h>

enum { KEYS = 3000, LARGE = 12 };

static int start_two_groups(void **state)
{
    (void)state;
    shared = daemon_new();
    daemon_start(shared);
    daemon_init(shared, "2");
    return 0;
}

static int teardown(void **state)
{
    ask_close(*state);
    free(*state);
    return 0;
}

/* Returns the size of value `i`. The sizes cover small values, those over 8
 * KiB, which the store keeps separately, and one of 300 KB, which fills a batch
 * of the slot move. */
static size_t size_of(unsigned i)
{
    return i < LARGE ? 1000u + i * i * 2500u : 20;
}

static struct slice value_of(unsigned i, struct buf *value)
{
    char text[24];

    buf_clear(value);
    snprintf(text, sizeof text, "value %u;", i);
    while (value->size < size_of(i))
        buf_append(value, text, strlen(text));
    return buf_slice(value);
}

static void move_all(const char *from, const char *to)
{
    char out[2000];

    assert_int_equal(daemon_cli(shared, out, sizeof out, "move", "slots", from,
                                "--to", to, "--wait=60s", NULL), 0);
}

/* Breaks if a slot move truncates a large value, or a batch of records repeats
 * the end of the previous one. */
TEST_WITH(every_value_arrives_whole_and_again, setup, teardown)
{
    struct ask *a = *state;
    struct buf value = {0};
    char key[16];

    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(ask_set_bytes(a, slice_str(key), value_of(i, &value)),
                         STATUS_OK);
    }
    move_all("group=1", "2");
    move_all("group=2", "1");
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "k%u", i);
        value_of(i, &value);
        buf_u8(&value, 0);
        ask_get(a, key, (const char *)value.data);
    }
    buf_release(&value);
}

TEST_GROUP(start_two_groups, stop_shared)
