/* test_backup_chain.c - reading an incremental backup together with its
 * bases. */
#include <limits.h>
#include <unistd.h>

#include "client/cli/backup/backup_chain.h"
#include "tests/unit/client/cli/backup_made.h"

enum { KEYS = 60 };

/* The model: each key's version, from which its value is derived. 0 means that
 * the key is absent. */
static uint64_t versions[KEYS];

static const char *key_of(unsigned i)
{
    static char key[16];

    snprintf(key, sizeof key, "k%02u", i);
    return key;
}

static const char *value_of(unsigned i)
{
    static char value[64];

    snprintf(value, sizeof value, "%u at %u", i, (unsigned)versions[i]);
    return value;
}

/* Writes a backup of the model with `groups` groups. With a `base`, it contains
 * only the values newer than version `known`. */
static void make(const char *path, uint8_t id, unsigned groups,
                 const char *base, uint8_t base_id, uint64_t known)
{
    struct buf *items = xcalloc(groups, sizeof *items);
    struct backup_dir d;

    for (unsigned i = 0; i < KEYS; i++)
        if (versions[i])
            made_item(&items[made_group(key_of(i), groups)], key_of(i),
                      versions[i],
                      base && versions[i] <= known ? NULL : value_of(i));
    assert_true(backup_dir_make(&d, path));
    memset(d.m.id, id, ID_BYTES);
    memset(d.m.base_id, base ? base_id : 0, ID_BYTES);
    d.m.base = base ? xstrdup(base) : NULL;
    made_keyspaces(&d);
    made_groups(&d, items, groups, true);
    assert_true(backup_dir_finish(&d));
    backup_dir_close(&d);
    for (unsigned g = 0; g < groups; g++)
        buf_release(&items[g]);
    free(items);
}

/* Asserts that the chain at `path` contains exactly the model. */
static void assert_model(const char *path, unsigned backups)
{
    bool seen[KEYS] = {false};
    struct backup_position place, last = {0};
    struct backup_chain c;
    struct backup_walk *w;
    struct copy_item i;
    unsigned n = 0;

    assert_true(backup_chain_open(&c, path));
    assert_int_equal(c.n, backups);
    w = backup_walk_new(&c);
    while (backup_walk_next(w, &i, &place)) {
        unsigned k = (unsigned)atoi((const char *)i.key.data + 6);
        assert_true(k < KEYS && !seen[k]);
        seen[k] = true;
        assert_int_equal(i.kind, COPY_RECORD);
        assert_int_equal(get_u64(i.value.data + COPY_VALUE_VERSION_AT),
                         versions[k]);
        assert_true(slice_equal(
            slice_of(i.value.data + COPY_VALUE_HEADER_BYTES,
                     i.value.size - COPY_VALUE_HEADER_BYTES),
            slice_str(value_of(k))));
        /* Positions must increase, so that a restore can resume from one. */
        assert_true(!n || place.chunk > last.chunk ||
                    (place.chunk == last.chunk &&
                     (place.group > last.group || place.item > last.item)));
        last = place;
        n++;
    }
    assert_string_equal(c.why, "");
    backup_walk_free(w);
    backup_chain_close(&c);
    for (unsigned k = 0; k < KEYS; k++)
        assert_int_equal(seen[k], versions[k] != 0);
}

static void count(uint64_t chunks, const char *damage, void *user)
{
    (void)chunks;
    *(unsigned *)user += damage != NULL;
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Breaks if a chain of backups restores old values or deleted keys. */
FIXTURE_TEST(the_newest_says_what_there_is)
{
    const char *a = path_of(*state, "a"), *b = path_of(*state, "b");
    const char *c = path_of(*state, "c");
    struct backup_chain chain;
    unsigned damaged = 0;

    for (unsigned i = 0; i < KEYS; i++)
        versions[i] = i % 7 ? i + 1 : 0;
    make(a, 1, 2, NULL, 0, 0);
    assert_model(a, 1);
    for (unsigned i = 0; i < KEYS; i += 3)
        versions[i] = i % 2 ? 100 + i : 0;
    make(b, 2, 3, a, 1, 99); /* the number of groups varies */
    assert_model(b, 2);
    versions[4] = 300;
    versions[5] = 0;
    make(c, 3, 1, b, 2, 299);
    assert_model(c, 3);
    assert_true(backup_chain_open(&chain, c));
    assert_int_equal(backup_chain_check(&chain, count, &damaged), 0);
    assert_int_equal(damaged, 0);
    backup_chain_close(&chain);
    file_flip(path_of(a, "group-2"), 100);
    assert_true(backup_chain_open(&chain, c));
    assert_true(backup_chain_check(&chain, count, &damaged) > 0);
    assert_true(damaged > 0);
    backup_chain_close(&chain);
}

/* Breaks if a backup that was moved with its base cannot be restored, or the
 * wrong base is used. */
FIXTURE_TEST(the_base_is_found_and_known)
{
    const char *old = path_of(*state, "old"), *other = path_of(*state, "other");
    const char *new = path_of(*state, "new"), *moved = path_of(*state, "moved");
    char here[PATH_MAX];
    struct backup_chain c;

    for (unsigned i = 0; i < KEYS; i++)
        versions[i] = i + 1;
    make(old, 1, 1, NULL, 0, 0);
    make(new, 2, 1, "/no/such/folder/old", 1, 50);
    assert_model(new, 2); /* the base is found in the same directory */
    assert_non_null(getcwd(here, sizeof here));
    assert_int_equal(chdir(new), 0);
    assert_model(".", 2);
    assert_model("./", 2);
    assert_model("../new/.", 2);
    assert_int_equal(chdir(here), 0);
    assert_int_equal(rename(old, moved), 0);
    assert_false(backup_chain_open(&c, new));
    must_say(c.why, "/no/such/folder/old is missing");
    backup_chain_close(&c);
    make(old, 7, 1, NULL, 0, 0);
    assert_false(backup_chain_open(&c, new));
    must_say(c.why, "is not the base backup of");
    backup_chain_close(&c);
    /* The base has the right ID, but lacks a value. */
    versions[9] = 11;
    make(other, 3, 1, moved, 1, 50);
    assert_true(backup_chain_open(&c, other));
    {
        struct backup_walk *w = backup_walk_new(&c);
        struct backup_position place;
        struct copy_item i;
        while (backup_walk_next(w, &i, &place))
            ;
        backup_walk_free(w);
    }
    must_say(c.why, "does not contain a value");
    backup_chain_close(&c);
}

/* Appends a collection of `pages` pages for the key "k". If `pages` is 0,
 * appends a marker that it is unchanged since the base backup. */
static void add_tree(struct buf *out, uint8_t tree, uint8_t pages)
{
    uint8_t key[COPY_PAGE_KEY_BYTES] = {'t', [COPY_TREE_KEY_BYTES - 1] = tree};
    uint8_t page[COPY_PAGE_SLOT_BYTES];

    put_u16(page, slot_of(slice_str("k")));
    copy_item_append(&(struct copy_item){pages ? COPY_RECORD : COPY_SAME, 0,
                                         slice_of(key, COPY_TREE_KEY_BYTES),
                                         slice_of("\0k", 2)}, out);
    for (; key[sizeof key - 1] < pages; key[sizeof key - 1]++)
        copy_item_append(&(struct copy_item){COPY_RECORD, 0,
                                             slice_of(key, sizeof key),
                                             slice_of(page, sizeof page)}, out);
}

/* Breaks if an unchanged collection is restored without its pages. */
FIXTURE_TEST(a_tree_comes_from_the_backup_that_has_it)
{
    static const uint8_t pages[3][3] = {{3, 2, 4}, {0, 5, 0}, {0, 0, 0}};
    const char *paths[3] = {path_of(*state, "a"), path_of(*state, "b"),
                            path_of(*state, "c")};
    struct buf items = {0}, got = {0};
    struct backup_position place;
    struct backup_chain c;
    struct backup_walk *w;
    struct copy_item i;

    for (uint8_t n = 0; n < 3; n++) {
        struct backup_dir d;
        for (uint8_t tree = 0; tree < 3; tree++)
            add_tree(&items, 1 + tree, pages[n][tree]);
        assert_true(backup_dir_make(&d, paths[n]));
        memset(d.m.id, n + 1, ID_BYTES);
        memset(d.m.base_id, n, ID_BYTES);
        d.m.base = n ? xstrdup(paths[n - 1]) : NULL;
        made_keyspaces(&d);
        made_groups(&d, &items, 1, true);
        assert_true(backup_dir_finish(&d));
        backup_dir_close(&d);
        buf_clear(&items);
    }
    add_tree(&items, 1, 3);
    add_tree(&items, 2, 5);
    add_tree(&items, 3, 4);
    assert_true(backup_chain_open(&c, paths[2]));
    w = backup_walk_new(&c);
    while (backup_walk_next(w, &i, &place))
        copy_item_append(&i, &got);
    assert_string_equal(c.why, "");
    assert_true(slice_equal(buf_slice(&got), buf_slice(&items)));
    backup_walk_free(w);
    backup_chain_close(&c);
    buf_release(&items);
    buf_release(&got);
}

/* Writes a backup with one document of an unreleased form, or with a `base`,
 * only its header. Returns the level that a restore needs. */
static unsigned level_of_document(const char *path, const char *base)
{
    uint8_t record[60] = {3, 6, 1, [48] = 1, 4};
    const struct copy_item document = {
        base ? COPY_SAME : COPY_RECORD, 0, slice_of("d\0\0\0\0k", 6),
        slice_of(record, base ? COPY_VALUE_HEADER_BYTES : sizeof record)};
    struct buf items = {0};
    struct backup_chain c;
    struct backup_dir d;
    unsigned damaged = 0;

    copy_item_append(&document, &items);
    assert_true(backup_dir_make(&d, path));
    memset(base ? d.m.base_id : d.m.id, 1, ID_BYTES);
    d.m.base = base ? xstrdup(base) : NULL;
    made_keyspaces(&d);
    made_groups(&d, &items, 1, false);
    assert_true(backup_dir_finish(&d));
    backup_dir_close(&d);
    buf_release(&items);
    assert_true(backup_chain_open(&c, path));
    assert_int_equal(c.dirs[0].m.level, base ? 0 : FEATURE_LEVEL);
    assert_int_equal(backup_chain_check(&c, count, &damaged), 0);
    assert_true(backup_chain_fits(&c));
    backup_chain_close(&c);
    return c.level;
}

/* Breaks if a restore into a lower level starts because the document is only in
 * the base. */
FIXTURE_TEST(a_chain_needs_the_level_of_its_values)
{
    const char *a = path_of(*state, "a"), *b = path_of(*state, "b");

    assert_int_equal(level_of_document(a, NULL), FEATURE_LEVEL);
    assert_int_equal(level_of_document(b, a), FEATURE_LEVEL);
}
