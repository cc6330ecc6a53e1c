/* test_backup_dir.c - creating and reading a backup directory, and detecting
 * damage. */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/client/cli/backup_made.h"

/* Writes a backup of two groups with several chunks each. */
static void make(const char *path)
{
    struct buf items[2] = {0};
    struct backup_dir d;
    char key[16];

    for (unsigned i = 0; i < 20; i++) {
        snprintf(key, sizeof key, "k%02u", i);
        made_item(&items[made_group(key, 2)], key, i + 1, "some value");
    }
    assert_true(backup_dir_make(&d, path));
    memset(d.m.id, 5, ID_BYTES);
    made_keyspaces(&d);
    made_groups(&d, items, 2, true);
    assert_true(backup_dir_finish(&d));
    backup_dir_close(&d);
    buf_release(&items[0]);
    buf_release(&items[1]);
}

static unsigned mode_of(const char *path)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_mode & 0777;
}

/* Reads group 1 and returns the final status. Stores the number of intact
 * chunks in `good` and the error message in `why`. */
static enum backup_read read_first(const char *path, unsigned *good, char *why)
{
    struct backup_reader r;
    struct backup_dir d;
    enum backup_read got;

    *good = 0;
    assert_true(backup_dir_open(&d, path));
    backup_reader_init(&r, &d, &d.m.groups[0]);
    while ((got = backup_reader_next(&r)) == BACKUP_READ_CHUNK)
        ++*good;
    snprintf(why, sizeof d.why, "%s", d.why);
    backup_reader_suspend(&r);
    backup_dir_close(&d);
    return got;
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

static off64_t sent_bytes, largest_piece;

int sync_file_range(int fd UNUSED, off64_t at, off64_t bytes,
                    unsigned flags UNUSED)
{
    sent_bytes = at == sent_bytes ? at + bytes : 0;
    largest_piece = MAX_OF(largest_piece, bytes);
    return 0;
}

/* Breaks if a file reaches the disk in one burst, which delays the log of a
 * node on the same disk. */
FIXTURE_TEST(a_file_goes_to_the_disk_piece_by_piece)
{
    struct backup_dir d;
    struct backup_writer w = {.dir = &d, .fd = -1, .row.group = 1};
    struct buf page = {0};

    while (page.size < 100000)
        made_item(&page, "key", 1, "some value");
    sent_bytes = largest_piece = 0;
    assert_true(backup_dir_make(&d, path_of(*state, "b")));
    assert_true(backup_writer_begin(&w));
    while (w.row.chunks < 2)
        assert_true(backup_writer_add(&w, buf_slice(&page), 1));
    assert_in_range(sent_bytes, BACKUP_CHUNK_BYTES, w.row.bytes);
    assert_in_range(largest_piece, 1, 2 * page.size);
    backup_writer_release(&w);
    backup_dir_close(&d);
    buf_release(&page);
}

/* Breaks if other users of the machine can read the data. */
FIXTURE_TEST(only_its_owner_reads_it)
{
    const char *path = path_of(*state, "b");
    char why[512];
    unsigned good;

    make(path);
    assert_int_equal(mode_of(path), 0700);
    assert_int_equal(mode_of(path_of(path, "manifest")), 0600);
    assert_int_equal(mode_of(path_of(path, "group-1")), 0600);
    assert_int_equal(read_first(path, &good, why), BACKUP_READ_END);
    assert_true(good > 3);
}

/* Breaks if a new backup overwrites an existing backup or unrelated files. */
FIXTURE_TEST(what_is_there_stays)
{
    const char *path = path_of(*state, "b");
    struct backup_dir d;

    make(path);
    assert_false(backup_dir_make(&d, path));
    must_say(d.why, "already contains a backup");
    backup_dir_close(&d);
    assert_int_equal(unlink(path_of(path, "manifest")), 0);
    assert_false(backup_dir_open(&d, path));
    must_say(d.why, "did not finish");
    backup_dir_close(&d);
    /* The files of an unfinished backup are removed. */
    assert_true(backup_dir_make(&d, path));
    assert_int_equal(dir_count(path, "group"), 0);
    backup_dir_close(&d);
    file_put(path_of(path, "letter"), slice_str("dear"));
    assert_false(backup_dir_make(&d, path));
    must_say(d.why, "is not empty");
    backup_dir_close(&d);
    assert_true(file_exists(path_of(path, "letter")));
}

/* Breaks if a user's files are mistaken for the leftovers of a backup. */
FIXTURE_TEST(names_that_look_like_its_own_stay)
{
    static const char *const names[] = {
        "group-notes.txt", "group-1.jpg", "group-",   "group-0",
        "group-01",        "group-+1",    "group--1", "group-4294967297"};
    struct backup_dir d;

    file_put(path_of(*state, "group-1"), slice_str(""));
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        file_put(path_of(*state, names[i]), slice_str("dear"));
        assert_false(backup_dir_make(&d, *state));
        must_say(d.why, "is not empty");
        backup_dir_close(&d);
        assert_int_equal(dir_count(*state, "group"), 2);
        assert_int_equal(unlink(path_of(*state, names[i])), 0);
    }
}

static bool readdir_fails;

/* Overrides the C library's readdir(), which is named readdir64() with large
 * file support. */
struct dirent *readdir(DIR *list)
{
    const char *name = sizeof(struct dirent) == sizeof(struct dirent64)
                           ? "readdir64"
                           : "readdir";
    struct dirent *(*real)(DIR *) = dlsym(RTLD_NEXT, name);

    if (readdir_fails) {
        errno = EIO;
        return NULL;
    }
    return real(list);
}

static void must_not_make(const char *path)
{
    struct backup_dir d;
    bool made;

    readdir_fails = true;
    made = backup_dir_make(&d, path);
    readdir_fails = false;
    assert_false(made);
    must_say(d.why, "cannot read");
    must_say(d.why, strerror(EIO));
    backup_dir_close(&d);
}

/* Breaks if a finished backup is overwritten, or the files of an unfinished
 * backup end up in the next one. */
FIXTURE_TEST(a_folder_that_cannot_be_listed_is_not_empty)
{
    const char *path = path_of(*state, "b");

    make(path);
    must_not_make(path);
    assert_int_equal(unlink(path_of(path, "manifest")), 0);
    must_not_make(path);
}

/* Breaks if damage goes undetected, or the error does not identify the damaged
 * part. */
FIXTURE_TEST(damage_is_named)
{
    const char *path = path_of(*state, "b");
    const char *file = path_of(path, "group-1");
    char why[512];
    unsigned good, all;

    make(path);
    assert_int_equal(read_first(path, &all, why), BACKUP_READ_END);
    file_flip(file, (size_t)file_size(file) - 5);
    assert_int_equal(read_first(path, &good, why), BACKUP_READ_DAMAGED);
    assert_int_equal(good, all - 1);
    must_say(why, "group-1: group 1, chunk");
    must_say(why, "is damaged");
    assert_int_equal(truncate(file, file_size(file) - 1), 0);
    assert_int_equal(read_first(path, &good, why), BACKUP_READ_LOST);
    must_say(why, "is truncated");
    file_copy(path_of(path, "group-2"), file);
    assert_int_equal(read_first(path, &good, why), BACKUP_READ_DAMAGED);
    assert_int_equal(good, 0);
    must_say(why, "belongs to another backup");
    file_flip(file, 0);
    assert_int_equal(read_first(path, &good, why), BACKUP_READ_LOST);
    must_say(why, "group 1, chunk 1 of");
    assert_int_equal(unlink(file), 0);
    assert_int_equal(read_first(path, &good, why), BACKUP_READ_LOST);
    must_say(why, "No such file");
}

/* Breaks if a manifest from a newer release is reported as damaged. */
FIXTURE_TEST(a_newer_format_is_told)
{
    const char *path = path_of(*state, "b");
    struct backup_dir d;

    make(path);
    file_flip(path_of(path, "manifest"), 17); /* in the format number */
    assert_false(backup_dir_open(&d, path));
    must_say(d.why, "use a newer coatcheck");
    backup_dir_close(&d);
    file_flip(path_of(path, "manifest"), 17);
    file_flip(path_of(path, "manifest"), 60);
    assert_false(backup_dir_open(&d, path));
    must_say(d.why, "is damaged");
    backup_dir_close(&d);
}
