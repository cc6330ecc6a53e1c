/* test_hash_fields.c - import and export of whole hashes with field
 * deadlines. */
#include "tests/unit/test.h"

#include "node/machine/types/hash_fields.h"
#include "tests/unit/node/machine/calls/mock_host.h"

static void import(struct call *c, void *arg)
{
    struct collection *k =
        collection_create(c, slice_str("h"), LAYOUT_TYPE_HASH);
    const uint64_t deadlines[] = {0, c->clock_ms, c->clock_ms + 5, UINT64_MAX};

    (void)arg;
    for (size_t i = 0; i < ARRAY_LEN(deadlines); i++)
        assert_true(hash_fields_put(
            c, k,
            &(struct element){.name = slice_of(&"abcd"[i], 1),
                              .deadline = deadlines[i]}));
    collection_end(k, KEY_EVENT_NONE);
}

static bool note(void *arg, const struct element *e)
{
    buf_append(arg, e->name.data, e->name.size);
    return true;
}

static void export(struct call *c, void *arg)
{
    hash_fields_walk(c, collection_open(c, slice_str("h"), LAYOUT_TYPE_HASH),
                     note, arg);
}

MOCK_TEST(expired_fields_neither_come_in_nor_go_out)
{
    struct mock_host *s = *state;
    struct buf names = {0};

    assert_int_equal(mock_do(s, import, NULL), STATUS_OK);
    assert_int_equal(mock_shape(s, "h").head.count, 3);
    assert_string_equal(mock_reply(s, "HPEXPIRETIME h FIELDS 4 a b c d"),
                        "[-1 -2 1000005 1152921504606846976]");
    s->later_ms = 5;
    assert_int_equal(mock_do(s, export, &names), STATUS_OK);
    assert_true(slice_equal(buf_slice(&names), slice_str("ad")));
    buf_release(&names);
}
