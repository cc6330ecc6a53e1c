/* test_read_hint.c - which keys to prefetch, judging by an entry alone. */
#include "tests/unit/test.h"

#include "node/machine/machine.h"

enum { KEYSPACE = 7, CLOCK_MS = 1000 };

static struct operation op(enum op what, const char *key, uint32_t flags)
{
    return (struct operation){.op = what, .flags = flags,
                              .key = slice_str(key)};
}

static struct buf entry_of(const struct operation *v, size_t n)
{
    struct entry_writer w = {0};
    struct buf b = {0};

    for (size_t i = 0; i < n; i++)
        assert_true(entry_writer_add(
            &w, &(struct command){.keyspace = KEYSPACE, .operation = v[i]}));
    entry_writer_write(&w, CLOCK_MS, buf_grow(&b, entry_writer_size(&w)));
    entry_writer_release(&w);
    return b;
}

static void note(void *names, struct slice key)
{
    assert_int_equal(key.data[0], LAYOUT_DATA);
    assert_int_equal(get_be32(key.data + 1), KEYSPACE);
    buf_append(names, key.data + LAYOUT_DATA_PREFIX_BYTES,
               key.size - LAYOUT_DATA_PREFIX_BYTES);
}

/* Asserts that the entry's keys to prefetch, concatenated, equal `want`. */
static void must_name(struct slice entry, const char *want)
{
    struct buf names = {0};

    machine_foresee(entry, note, &names);
    buf_u8(&names, 0);
    assert_string_equal((const char *)names.data, want);
    buf_release(&names);
}

/* Would break: a bulk load reads a block for each key, or increments wait for
 * the disk one at a time. */
TEST(only_needed_keys_are_prefetched)
{
    const struct operation v[] = {
        op(OP_SET, "a", 0),
        op(OP_SET, "b", OPERATION_IF_VERSION),
        op(OP_INCR, "c", 0),
        op(OP_SET, "d", OPERATION_DEADLINE), /* a deadline in the past */
        op(OP_SWEEP, "e", 0),
        op(OP_DELETE, "f", 0),
        op(OP_DELETE, "", 0),
    };
    struct buf entry = entry_of(v, ARRAY_LEN(v));

    must_name(buf_slice(&entry), "bcdf");
    buf_release(&entry);
}

/* Either branch may run, so both are prefetched. A truncated transaction yields
 * only its complete keys. */
TEST(a_transaction_names_compares_and_both_branches)
{
    const struct operation inside[] = {
        op(OP_GET, "b", 0), op(OP_SET, "c", 0), op(OP_INCR, "d", 0)};
    struct operation whole = op(OP_TRANSACT, "a", 0);
    struct buf bytes = {0}, entry;

    transaction_begin(&bytes, 1, 2, 1);
    transaction_compare_encode(
        &bytes, &(struct compare){COMPARE_VERSION, RELATION_EQUAL,
                                  slice_str("a"), 1, slice_str("")});
    for (size_t i = 0; i < ARRAY_LEN(inside); i++)
        operation_encode(&inside[i], &bytes);
    whole.value = buf_slice(&bytes);
    entry = entry_of(&whole, 1);
    must_name(buf_slice(&entry), "abd");
    buf_release(&entry);
    for (whole.value.size = 0; whole.value.size < bytes.size;
         whole.value.size++) {
        struct buf names = {0};
        entry = entry_of(&whole, 1);
        machine_foresee(buf_slice(&entry), note, &names);
        assert_true(names.size < 3);
        buf_release(&names);
        buf_release(&entry);
    }
    buf_release(&bytes);
}

/* Prefetching runs before the entry has been validated. */
TEST(a_malformed_entry_prefetches_nothing)
{
    struct operation o = op(OP_INCR, "a", 0);
    struct buf entry = entry_of(&o, 1);

    for (size_t size = 0; size < entry.size; size++)
        must_name(slice_of(entry.data, size), "");
    entry.data[0] = COMMAND_LEVEL + 100;
    must_name(buf_slice(&entry), "");
    buf_release(&entry);
}
