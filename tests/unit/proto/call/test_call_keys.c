/* test_call_keys.c - enumerating the keys of calls. */
#include "tests/unit/test.h"

#include "proto/call/call_keys.h"
#include "tests/unit/proto/call_sample.h"

static bool note(void *arg, struct slice key)
{
    buf_append(arg, key.data, key.size);
    return !slice_equal(key, slice_str("!"));
}

static void names(struct operation o, const char *keys)
{
    struct buf seen = {0};

    assert_int_equal(operation_written_keys(&o, note, &seen),
                     !strchr(keys, '!'));
    buf_u8(&seen, 0);
    assert_string_equal((const char *)seen.data, keys);
    buf_release(&seen);
}

/* Breaks if a retried write can be ordered after a later command that reads its
 * key. */
TEST(each_key_is_visited)
{
    struct buf room = {0};

    names(sample_call("hset a f v", &room), "a");
    names(sample_call("zunionstore a 2 b c weights 1 2", &room), "abc");
    names(sample_call("sort a store b", &room), "ab");
    names(sample_call("sinter a ! c", &room), "a!");
    names(sample_exec("w", "get a", "lmove b c left left", &room), "wabc");
    names(sample_exec("w", "get !", "get b", &room), "w!");
    buf_release(&room);
}
