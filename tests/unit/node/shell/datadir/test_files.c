/* test_files.c - small files are replaced as a whole or not at all. */
#include "tests/unit/node/shell/scratch.h"

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/shell/datadir/datadir.h"

static void must_hold(const char *dir, const char *name, const char *text)
{
    struct buf b = {0};

    assert_int_equal(file_read(dir, name, &b), STATUS_OK);
    assert_true(slice_equal(buf_slice(&b), slice_str(text)));
    buf_release(&b);
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Would break: a node that cannot read back who it is. */
FIXTURE_TEST(replaced_files_hold_the_last_content)
{
    const char *dir = *state;

    assert_int_equal(file_replace(dir, "f", slice_str("one")), STATUS_OK);
    must_hold(dir, "f", "one");
    assert_int_equal(file_replace(dir, "f", slice_str("")), STATUS_OK);
    must_hold(dir, "f", "");
    assert_int_equal(file_replace(dir, "f", slice_str("three")), STATUS_OK);
    must_hold(dir, "f", "three");
    assert_int_equal(dir_count(dir, ""), 1); /* nothing of the way is left */
}

/* Would break: a map larger than one read() would come back cut. */
FIXTURE_TEST(long_files_are_read_to_their_end)
{
    struct buf in = {0}, out = {0};

    for (unsigned i = 0; i < 100000; i++)
        buf_u32(&in, i * 2654435761u);
    assert_int_equal(file_replace(*state, "map", buf_slice(&in)), STATUS_OK);
    buf_append(&out, "old", 3); /* what was in the buffer goes */
    assert_int_equal(file_read(*state, "map", &out), STATUS_OK);
    assert_true(slice_equal(buf_slice(&in), buf_slice(&out)));
    buf_release(&in);
    buf_release(&out);
}

/* Would break: a stop between writing and renaming would take the identity
 * with it. What a stopped replacement left must neither be read nor be in the
 * way of the next one. */
FIXTURE_TEST(interrupted_replacement_leaves_the_old_content)
{
    const char *dir = *state;

    assert_int_equal(file_replace(dir, "identity", slice_str("old")),
                     STATUS_OK);
    file_put(path_of(dir, "identity.new"), slice_str("half of the n"));
    must_hold(dir, "identity", "old");
    assert_int_equal(file_replace(dir, "identity", slice_str("new")),
                     STATUS_OK);
    must_hold(dir, "identity", "new");
    assert_false(file_exists(path_of(dir, "identity.new")));
}

/* A child whose files may not grow above 100 bytes: the write really fails
 * half-way. */
static int replace_with_a_limit(const char *dir)
{
    struct rlimit l = {100, 100};
    uint8_t bytes[4096];
    pid_t pid = fork();
    int how;

    assert_true(pid >= 0);
    if (!pid) {
        memset(bytes, 'n', sizeof bytes);
        signal(SIGXFSZ, SIG_IGN);
        setrlimit(RLIMIT_FSIZE, &l);
        _exit(file_replace(dir, "f", slice_of(bytes, sizeof bytes)));
    }
    assert_int_equal(waitpid(pid, &how, 0), pid);
    assert_true(WIFEXITED(how));
    return WEXITSTATUS(how);
}

/* Would break: a full disk would destroy what it cannot replace. */
FIXTURE_TEST(failed_write_is_reported_and_changes_nothing)
{
    assert_int_equal(file_replace(*state, "f", slice_str("old")), STATUS_OK);
    assert_int_equal(replace_with_a_limit(*state), STATUS_IO_ERROR);
    must_hold(*state, "f", "old");
}

/* Would break: "there is none yet" and "it cannot be read" would be one, and a
 * node with an unreadable identity would take a new one. */
FIXTURE_TEST(missing_and_unreadable_are_told_apart)
{
    const char *dir = *state;
    struct buf b = {0};

    assert_int_equal(file_read(dir, "none", &b), STATUS_NOT_FOUND);
    assert_int_equal(mkdir(path_of(dir, "folder"), 0700), 0);
    assert_int_equal(file_read(dir, "folder", &b), STATUS_IO_ERROR);
    assert_int_equal(file_replace(path_of(dir, "no"), "f", slice_str("x")),
                     STATUS_NOT_FOUND);
    assert_int_not_equal(file_replace(dir, "folder", slice_str("x")),
                         STATUS_OK);
    buf_release(&b);
}

/* Would break: a first start, or a start after it, in a folder that is there
 * already. */
FIXTURE_TEST(folders_are_made_once_and_one_level_deep)
{
    const char *dir = *state;
    struct stat st;

    assert_int_equal(dir_make(path_of(dir, "a")), STATUS_OK);
    assert_int_equal(dir_make(path_of(dir, "a")), STATUS_OK);
    assert_int_equal(stat(path_of(dir, "a"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0700); /* nobody else's business */
    assert_int_equal(dir_make(path_of(dir, "b/c")), STATUS_NOT_FOUND);
    file_put(path_of(dir, "file"), slice_str(""));
    assert_int_equal(dir_make(path_of(dir, "file")), STATUS_IO_ERROR);
    assert_int_equal(dir_sync(path_of(dir, "a")), STATUS_OK);
    assert_int_equal(dir_sync(path_of(dir, "none")), STATUS_NOT_FOUND);
}

/* Would break: --data with a relative name. */
FIXTURE_TEST(folders_may_be_relative)
{
    int home = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    assert_int_equal(chdir(*state), 0);
    assert_int_equal(dir_make("here"), STATUS_OK);
    assert_true(file_exists("here"));
    assert_int_equal(fchdir(home), 0);
    close(home);
}

static int make_below(const char *path)
{
    return dir_make(path) != STATUS_OK;
}

/* Would break: a service's data in a folder that others may only pass through,
 * which cannot be opened to sync it. */
FIXTURE_TEST(a_folder_above_need_not_be_readable)
{
    const char *top = path_of(*state, "top"), *data = path_of(top, "data/");
    pid_t pid;
    int how;

    if (geteuid())
        skip();
    assert_int_equal(chmod(*state, 0755), 0);
    assert_int_equal(mkdir(top, 0711), 0);
    assert_int_equal(mkdir(data, 0700), 0);
    assert_int_equal(chown(data, 65534, 65534), 0);
    pid = fork();
    assert_true(pid >= 0);
    if (!pid)
        _exit(setgid(65534) || setuid(65534) || make_below(data));
    assert_int_equal(waitpid(pid, &how, 0), pid);
    assert_int_equal(how, 0);
}

/* Would break: a want of files between rename and sync leaves unknown which
 * content lasts, and that ends the node. */
FIXTURE_TEST(a_folder_that_is_not_opened_keeps_the_old_content)
{
    const char *dir = *state;
    pid_t pid;
    int how;

    assert_int_equal(file_replace(dir, "f", slice_str("old")), STATUS_OK);
    assert_int_equal(chmod(dir, 0333), 0);
    pid = fork();
    assert_true(pid >= 0);
    if (!pid && !geteuid() && setuid(65534))
        _exit(STATUS_INTERNAL);
    if (!pid)
        _exit(file_replace(dir, "f", slice_str("new")));
    assert_int_equal(waitpid(pid, &how, 0), pid);
    assert_int_equal(chmod(dir, 0700), 0);
    assert_true(file_exists(path_of(dir, "f.new")));
    assert_true(WIFEXITED(how));
    assert_int_equal(WEXITSTATUS(how), STATUS_DENIED);
    must_hold(dir, "f", "old");
}
