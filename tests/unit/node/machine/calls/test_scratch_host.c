/* test_scratch_host.c - calls see the store, overlaid with their own writes. */
#include "tests/unit/test.h"

#include <stdio.h>
#include "tests/unit/node/machine/calls/caller.h"

static struct {
    uint8_t record[LAYOUT_VALUE_HEADER_BYTES + 10000];
    enum status says;
    unsigned reads;
    char seen[64];
} store;

/* The store holds one string "s": 10,000 bytes, version 7, deadline
 * 2,000,000. */
static enum status read_store(void *arg UNUSED, struct slice key, uint32_t want,
                              struct slice *record, size_t *size)
{
    store.reads++;
    *size = sizeof store.record;
    *record = slice_of(store.record, MIN_OF(*size, (size_t)want));
    if (store.says)
        return store.says;
    return key.data[key.size - 1] == 's' ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status owns(void *arg UNUSED, struct slice key)
{
    return key.data[0] == 'x' ? STATUS_CROSS_GROUP : STATUS_OK;
}

static void seen(void *arg UNUSED, struct slice key, uint64_t version,
                 uint64_t deadline)
{
    size_t at = strlen(store.seen);

    snprintf(store.seen + at, sizeof store.seen - at, "%c:%d:%d ", key.data[0],
             (int)version, (int)deadline);
}

static void begin(struct caller *c, size_t bytes_max, uint64_t pages_max)
{
    memset(&store, 0, sizeof store);
    memset(store.record, 'v', sizeof store.record);
    layout_value_header(store.record, &(struct layout_value){
                                          .version = 7,
                                          .expire_at_ms = 2000000});
    scratch_host_reset(c->scratch, &(struct scratch_host_setup){
        .read = read_store, .owns = owns, .seen = seen, .bytes_max = bytes_max,
        .pages_max = pages_max});
}

/* Would break: a script's transaction fails to validate a key that the script
 * read. */
CALLER_TEST(each_stored_key_is_reported_once)
{
    struct caller *c = *state;

    begin(c, 1 << 20, 100);
    assert_says(c, "STRLEN s", "10000");
    assert_says(c, "GETRANGE s 9998 -1", "'vv'");
    assert_says(c, "RENAME s t", "+OK");
    assert_says(c, "PTTL t", "1000000");
    assert_says(c, "EXISTS s t", "1");
    assert_string_equal(store.seen, "s:7:2000000 t:0:0 ");
    assert_int_equal(store.reads, 3);
    begin(c, 1 << 20, 100);
    c->clock_ms = 2000000;
    assert_says(c, "GET s", "null");
    assert_string_equal(store.seen, "s:0:0 ");
}

static void count(void *arg, struct slice key UNUSED,
                  const struct slice *record UNUSED)
{
    ++*(unsigned *)arg;
}

/* Would break: the partial writes of an aborted call are visible to the next
 * call. */
CALLER_TEST(an_aborted_call_is_rolled_back)
{
    struct caller *c = *state;
    unsigned written = 0;

    begin(c, 1 << 20, 100);
    assert_says(c, "SET a 1", "+OK");
    assert_says(c, "MSET a 2 b 2 x 2", "!CROSS_GROUP");
    store.says = STATUS_INCOMPLETE;
    assert_says(c, "MSET a 3 c 3", "!INCOMPLETE");
    store.says = STATUS_OK;
    assert_says(c, "MGET a b c", "['1' null null]");
    scratch_host_each_written(c->scratch, count, &written);
    assert_int_equal(written, 1);
}

/* Would break: one read or script exhausts memory or blocks the event loop. */
CALLER_TEST(bytes_and_pages_are_bounded)
{
    struct caller *c = *state;

    begin(c, 1 << 24, 10);
    for (int i = 0; i < 300; i++)
        caller_says(c, "RPUSH l %0200d", i);
    assert_says(c, "LLEN l", "300");
    assert_says(c, "LRANGE l 0 -1", "!TOO_LARGE");
    begin(c, 8000, 10);
    assert_says(c, "GET s", "!TOO_LARGE");
    assert_in_range(scratch_host_bytes(c->scratch), 1, 8000);
}

/* Would break: a script that deletes or expires many keys runs out of memory,
 * or reads a stale value or deadline afterward. */
CALLER_TEST(a_value_is_read_only_when_a_call_needs_it)
{
    struct caller *c = *state;
    int64_t keys, bytes;

    begin(c, 1000, 100);
    assert_says(c, "EXISTS s", "1");
    assert_says(c, "TYPE s", "+string");
    assert_says(c, "PEXPIRE s 5", "1");
    assert_says(c, "PTTL s", "5");
    scratch_host_growth(c->scratch, &keys, &bytes);
    assert_true(!keys && !bytes);
    assert_says(c, "UNLINK s", "1");
    scratch_host_growth(c->scratch, &keys, &bytes);
    assert_true(keys == -1 && bytes == -10001);
    assert_int_equal(store.reads, 1);

    begin(c, 1 << 20, 100);
    scratch_host_begin_script(c->scratch);
    assert_says(c, "PEXPIRE s 5", "1");
    assert_says(c, "GETRANGE s 9998 -1", "'vv'");
    assert_says(c, "PTTL s", "5");
    scratch_host_undo_script(c->scratch);
    assert_says(c, "PTTL s", "1000000");
    assert_says(c, "PERSIST s", "1");
    assert_says(c, "RENAME s t", "+OK");
    assert_says(c, "PTTL t", "-1");
    assert_says(c, "GETRANGE t 9998 -1", "'vv'");
}
