/* test_leader_ids.c - spans of versions, and their rows. */
#include "node/machine/history/leader_ids.h"

#include "node/machine/command.h"
#include "proto/base/blob.h"
#include "tests/sim/cluster/mem_store.h"
#include "tests/unit/node/core/core_test.h"

enum { INITIAL = 77 };

static struct leader_ids *ids;
static struct mem_table store;
static uint64_t version;

static int reset(void **state UNUSED)
{
    leader_ids_free(ids);
    ids = NULL;
    mem_table_release(&store);
    version = 0;
    return 0;
}

static struct blob *command_entry(uint32_t leader)
{
    const struct command c = {
        .operation = {.op = OP_DELETE, .key = slice_str("k")},
        .session = {.client = {9}, .sequence = 1}};
    struct entry_writer w = {0};
    struct blob *entry;

    assert_true(entry_writer_add(&w, &c));
    entry = blob_new(entry_writer_size(&w));
    entry_writer_write(&w, 1, entry->data);
    entry_writer_release(&w);
    return leader ? entry_with_leader(entry, leader) : entry;
}

/* Applies one entry per character: '|' is a barrier, '.' a command without an
 * id, and a letter a command with that id. Returns the id at the end. */
static uint32_t apply(const char *log)
{
    for (; *log; log++) {
        struct blob *entry =
            *log == '|' ? NULL : command_entry(*log == '.' ? 0 : (uint8_t)*log);
        struct write_set set = {0};
        leader_ids_apply(&ids, ++version, blob_slice(entry), &set);
        mem_table_apply(&store, &set);
        write_set_release(&set);
        blob_unref(entry);
    }
    return leader_ids_at(ids, version, INITIAL);
}

static void restart(void)
{
    leader_ids_free(ids);
    ids = NULL;
    for (unsigned i = 0; i < store.n; i++)
        assert_int_equal(leader_ids_load(&ids, mem_row_key(&store.v[i]),
                                         mem_row_value(&store.v[i])),
                         STATUS_OK);
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, reset)

FIXTURE_TEST(an_id_leaves_the_commands_as_they_are)
{
    struct blob *entry = command_entry(5);
    struct entry_reader r = entry_reader_of(blob_slice(entry));
    struct command c;

    assert_int_equal(entry_leader(blob_slice(entry)), 5);
    assert_false(entry_joins(blob_slice(entry)));
    assert_true(entry_next(&r, &c));
    assert_int_equal(c.session.client[0], 9);
    assert_false(entry_next(&r, &c));
    assert_int_equal(r.status, STATUS_OK);
    blob_unref(entry);
}

/* Breaks if a store below level 7 gets a row that release 3 does not know. */
FIXTURE_TEST(nothing_is_stored_before_the_first_id)
{
    assert_int_equal(apply("|..|."), INITIAL);
    assert_int_equal(store.n, 0);
    assert_int_equal(apply("aa.."), 'a');
    assert_int_equal(store.n, 1);
    assert_int_equal(leader_ids_at(ids, 5, INITIAL), INITIAL);
    assert_int_equal(leader_ids_at(ids, 6, INITIAL), 'a');
}

/* Breaks if elections after a rollback can pass for the undone writes. */
FIXTURE_TEST(different_histories_have_different_ids)
{
    static const char *const logs[] = {"a...", "a..|", "a.||", "a|||", "a|b."};
    uint32_t seen[ARRAY_LEN(logs)];

    for (unsigned i = 0; i < ARRAY_LEN(logs); i++) {
        reset(state);
        seen[i] = apply(logs[i]);
        for (unsigned k = 0; k < i; k++)
            assert_int_not_equal(seen[i], seen[k]);
    }
}

FIXTURE_TEST(a_restart_keeps_the_ids)
{
    const uint32_t computed = apply("a.|");

    restart();
    assert_int_equal(apply("|"), computed);
    assert_int_equal(apply("."), 'a');
    assert_int_equal(leader_ids_load(&ids, slice_str("~Kl"), slice_str("")),
                     STATUS_CORRUPT);
}

FIXTURE_TEST(the_oldest_spans_are_dropped)
{
    for (unsigned i = 0; i <= LEADER_SPANS_MAX / 4; i++)
        apply("a|b|");
    assert_int_equal(store.n, LEADER_SPANS_MAX);
    restart();
    assert_int_equal(leader_ids_at(ids, 4, INITIAL), 0);
    assert_int_equal(leader_ids_at(ids, 5, INITIAL), 'a');
}
