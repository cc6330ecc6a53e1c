/* test_backup_chunks.c - backups on a remote, where each chunk is a file. */
#include <unistd.h>

#include "client/cli/backup/backup_chain.h"
#include "client/cli/storage/rclone.h"
#include "tests/unit/client/cli/backup_made.h"

enum { KEYS = 15 }; /* a chunk each: more than there are transfers */

static void need_rclone(void)
{
    struct rclone_server server;
    struct storage_error error;

    if (rclone_server(&server, 15000, &error) == STORAGE_MISSING &&
        !getenv("COAT_STRICT"))
        skip();
}

/* Writes all but the manifest. The base, if any, must have the ID 1. */
static void begin(struct backup_dir *d, const char *path, uint8_t id,
                  const char *base)
{
    struct buf items = {0};
    char key[16];

    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "k%02u", i);
        made_item(&items, key, i + 1, base ? NULL : "value");
    }
    assert_true(backup_dir_make(d, path));
    memset(d->m.id, id, ID_BYTES);
    memset(d->m.base_id, base != NULL, ID_BYTES);
    d->m.base = base ? xstrdup(base) : NULL;
    made_keyspaces(d);
    made_groups(d, &items, 1, !base);
    buf_release(&items);
}

static void make(const char *path, const char *base)
{
    struct backup_dir d;

    begin(&d, path, base ? 2 : 1, base);
    assert_true(backup_dir_finish(&d));
    backup_dir_close(&d);
}

/* Reads all keys, or fails with the message `damage`. */
static void must_read(const char *path, const char *damage)
{
    struct backup_position place;
    struct backup_chain c;
    struct backup_walk *w;
    struct copy_item item;
    unsigned keys = 0;

    if (!backup_chain_open(&c, path))
        fail_msg("%s", c.why);
    w = backup_walk_new(&c);
    while (backup_walk_next(w, &item, &place))
        keys++;
    if (damage)
        must_say(c.why, damage);
    else
        assert_int_equal(keys, KEYS);
    backup_walk_free(w);
    backup_chain_close(&c);
}

/* Breaks if a backup is unreadable after `rclone copy` in either direction. */
TEST(both_layouts_are_read_anywhere)
{
    need_rclone();
    make("disk:split", NULL);
    make("whole", NULL);
    assert_int_equal(dir_count("split", "group-1"), KEYS);
    assert_int_equal(dir_count("whole", "group-1"), 1);
    must_read("split", NULL);
    must_read("disk:whole", NULL);
    make("disk:moved", "/elsewhere/split");
    must_read("disk:moved/", NULL);
    assert_int_equal(unlink("split/group-1.01010101.00000007"), 0);
    must_read("disk:split", "group-1.01010101.00000007: No such file");
    file_flip("split/group-1.01010101.00000002", 60);
    must_read("disk:split", "00000002: group 1, chunk 3 of 15 is damaged");
}

/* Breaks if a backup succeeds although another one has deleted its files. */
TEST(of_two_writers_only_one_succeeds)
{
    struct storage_error error;
    struct backup_dir first, second;

    need_rclone();
    begin(&first, "disk:shared", 1, NULL);
    assert_true(backup_chunks_flush(first.chunks, &error));
    begin(&second, "disk:shared", 2, NULL);
    assert_false(backup_dir_finish(&first));
    must_say(first.why, "another backup");
    assert_true(backup_dir_finish(&second));
    must_read("shared", NULL);
    assert_true(backup_dir_delete(&second));
    assert_false(file_exists("shared"));
    backup_dir_close(&first);
    backup_dir_close(&second);
}

static int enter_scratch(void **state)
{
    setenv("RCLONE_CONFIG", "/dev/null", 1);
    setenv("RCLONE_CONFIG_DISK_TYPE", "local", 1);
    return scratch_setup(state) || chdir(*state);
}

TEST_GROUP(enter_scratch, scratch_teardown)
