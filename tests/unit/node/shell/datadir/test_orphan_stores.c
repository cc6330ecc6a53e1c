/* test_orphan_stores.c - which directories a starting node may delete to free
 * space. */
#include "tests/unit/node/shell/bare.h"

#include <unistd.h>

#include "node/shell/datadir/orphan_stores.h"
#include "node/shell/store/stores.h"

static const char *const folders[] = {"store-0", "store-9", "send-3", "half-7",
                                      "mine"};

static const char *in_group(const struct bare *b, const char *name)
{
    char dir[STORES_PATH_SIZE];

    stores_group_path(&b->n, 1, dir, sizeof dir);
    return path_of(dir, name);
}

/* Creates all `folders` in the directory of group 1. The first two are stores,
 * and the group's CURRENT file names the first. */
static int setup(void **state)
{
    static const uint8_t install_id[WAL_INSTALL_ID_BYTES];
    struct bare *b = bare_setup(state);

    assert_int_equal(dir_make(path_of(b->n.dir.path, "groups")), STATUS_OK);
    assert_int_equal(dir_make(in_group(b, "")), STATUS_OK);
    for (size_t i = 0; i < ARRAY_LEN(folders); i++)
        assert_int_equal(dir_make(in_group(b, folders[i])), STATUS_OK);
    file_put(in_group(b, "store-0/CURRENT"), slice_str("MANIFEST-000001\n"));
    file_put(in_group(b, "store-9/CURRENT"), slice_str("MANIFEST-000001\n"));
    assert_int_equal(stores_write_current(&b->n, 1, "store-0", install_id),
                     STATUS_OK);
    return 0;
}

/* Checks which of `folders` exist. `there` has '+' for present and '-' for
 * absent. */
static void must_have(const struct bare *b, const char *there)
{
    char found[ARRAY_LEN(folders) + 1] = "";

    for (size_t i = 0; i < ARRAY_LEN(folders); i++)
        found[i] = file_exists(in_group(b, folders[i])) ? '+' : '-';
    assert_string_equal(found, there);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, bare_teardown)

FIXTURE_TEST(room_is_made_beside_the_store_in_use)
{
    struct bare *b = *state;

    orphan_stores_make_room(&b->n);
    must_have(b, "+---+");
}

/* Breaks if the live store is deleted because CURRENT is damaged. */
FIXTURE_TEST(without_a_current_all_stores_stay)
{
    struct bare *b = *state;

    file_put(in_group(b, "CURRENT"), slice_str("damaged"));
    orphan_stores_make_room(&b->n);
    must_have(b, "+++-+");
}

/* Breaks if the live store is deleted because CURRENT was restored from an
 * outdated copy. */
FIXTURE_TEST(without_the_store_that_is_named_all_stay)
{
    struct bare *b = *state;

    assert_int_equal(unlink(in_group(b, "store-0/CURRENT")), 0);
    orphan_stores_make_room(&b->n);
    must_have(b, "+++-+");
}

/* Breaks if a snapshot transfer starts over after each restart. */
FIXTURE_TEST(with_room_half_a_snapshot_stays)
{
    struct bare *b = *state;

    orphan_stores_remove(&b->n, 1, NULL);
    must_have(b, "---++");
}
