/* test_atomic_file.c - a file is replaced only once its replacement is
 * complete. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/test.h"

#include "client/cli/file/atomic_file.h"

struct fixture {
    char folder[64], file[80], part[90], link[80];
};

static void write_file(const char *path, const char *text)
{
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    fputs(text, f);
    fclose(f);
}

static void must_read(const char *path, const char *text)
{
    char got[100] = "";
    FILE *f = fopen(path, "r");

    assert_non_null(f);
    (void)!fread(got, 1, sizeof got - 1, f);
    fclose(f);
    assert_string_equal(got, text);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    strcpy(f->folder, "/tmp/coatcheck-part-XXXXXX");
    assert_non_null(mkdtemp(f->folder));
    snprintf(f->file, sizeof f->file, "%s/keys", f->folder);
    snprintf(f->part, sizeof f->part, "%s.part", f->file);
    snprintf(f->link, sizeof f->link, "%s/latest", f->folder);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    unlink(f->link);
    unlink(f->part);
    unlink(f->file);
    assert_int_equal(rmdir(f->folder), 0); /* no stray files remain */
    free(f);
    return 0;
}

static struct part_place at(long long size, bool in_place)
{
    return (struct part_place){.size = size, .in_place = in_place};
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if a failed dump destroys the previous one. */
FIXTURE_TEST(the_old_file_stays_until_the_new_one_is_whole)
{
    struct fixture *f = *state;
    struct atomic_file p;
    struct stat st;

    write_file(f->file, "old");
    assert_int_equal(chmod(f->file, 0600), 0);
    assert_true(atomic_file_new(&p, f->file));
    fputs("new", p.f);
    fflush(p.f);
    must_read(f->file, "old");
    atomic_file_leave(&p);
    must_read(f->file, "old");
    assert_true(atomic_file_resume(&p, f->file, at(2, false)));
    fputs("xt", p.f);
    assert_true(atomic_file_end(&p));
    must_read(f->file, "next");
    assert_int_equal(stat(f->file, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0600); /* the mode is preserved */
    assert_int_equal(access(f->part, F_OK), -1);
}

/* Breaks if two concurrent dumps replace a good file with a mix of both. */
FIXTURE_TEST(one_writes_at_a_time)
{
    struct fixture *f = *state;
    struct atomic_file p, second;

    write_file(f->file, "old");
    write_file(f->part, "what a longer one has left");
    /* 0: new file; 1: resume the partial file; 2: resume in place. */
    for (unsigned way = 0; way < 3; way++) {
        if (way == 1)
            write_file(f->part, "old");
        assert_true(way ? atomic_file_resume(&p, f->file, at(0, way == 2))
                        : atomic_file_new(&p, f->file));
        fputs("fir", p.f);
        fflush(p.f);
        assert_false(atomic_file_new(&second, f->file));
        assert_int_equal(errno, EWOULDBLOCK);
        assert_false(atomic_file_resume(&second, f->file, at(1, true)));
        assert_int_equal(errno, EWOULDBLOCK);
        atomic_file_leave(&second);
        must_read(f->part, "fir");
        fputs("st", p.f);
        assert_true(atomic_file_end(&p));
        must_read(f->file, "first");
    }
}

/* Breaks if a dump that an earlier release began cannot be resumed. */
FIXTURE_TEST(what_was_written_in_place_goes_on)
{
    struct fixture *f = *state;
    struct atomic_file p;

    write_file(f->file, "abcdef");
    assert_false(atomic_file_resume(&p, f->file, at(7, true)));
    assert_int_equal(errno, EINVAL);
    must_read(f->file, "abcdef");
    assert_int_equal(access(f->part, F_OK), -1);
    assert_true(atomic_file_resume(&p, f->file, at(3, true)));
    fputs("!", p.f);
    assert_true(atomic_file_end(&p));
    must_read(f->file, "abc!");
}

/* Breaks if resuming after the partial file was deleted overwrites the end of
 * the previous, complete dump. */
FIXTURE_TEST(without_its_part_a_dump_does_not_go_on)
{
    struct fixture *f = *state;
    struct atomic_file p;

    write_file(f->file, "the one before");
    assert_false(atomic_file_resume(&p, f->file, at(3, false)));
    assert_int_equal(errno, EINVAL);
    must_read(f->file, "the one before");
}

/* Breaks if a regular file replaces a symlink, or a pipe, whose reader would
 * then wait forever. */
FIXTURE_TEST(links_are_followed_and_devices_written_to)
{
    struct fixture *f = *state;
    struct atomic_file p;
    struct stat st;

    assert_int_equal(symlink(f->file, f->link), 0);
    assert_true(atomic_file_new(&p, f->link)); /* a dangling link */
    fputs("old", p.f);
    assert_true(atomic_file_end(&p));
    must_read(f->file, "old");
    assert_true(atomic_file_new(&p, f->link));
    fputs("new", p.f);
    assert_true(atomic_file_end(&p));
    must_read(f->file, "new");
    assert_int_equal(lstat(f->link, &st), 0);
    assert_true(S_ISLNK(st.st_mode));
    assert_true(atomic_file_new(&p, "/dev/null"));
    assert_null(p.part);
    assert_true(atomic_file_end(&p));
    assert_int_equal(stat("/dev/null", &st), 0);
    assert_true(S_ISCHR(st.st_mode));
}

/* Breaks if a dump by root replaces /dev/stdout with a regular file. */
FIXTURE_TEST(what_has_no_name_is_written_to)
{
    struct atomic_file p;
    char path[40], got[8] = "";
    FILE *f = tmpfile();

    assert_non_null(f);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(f));
    assert_true(atomic_file_new(&p, path));
    assert_null(p.part);
    fputs("new", p.f);
    assert_true(atomic_file_end(&p));
    assert_int_equal(fread(got, 1, sizeof got - 1, f), 3);
    assert_string_equal(got, "new");
    fclose(f);
}

FIXTURE_TEST(a_folder_that_is_not_there_is_an_error)
{
    struct fixture *f = *state;
    struct atomic_file p;
    char path[120];

    snprintf(path, sizeof path, "%s/none/keys", f->folder);
    assert_false(atomic_file_new(&p, path));
    assert_int_equal(errno, ENOENT);
    atomic_file_leave(&p); /* safe after a failed open */
}

enum { NOBODY = 65534 };

/* Writes "new" to `name` in `folder` as an unprivileged user, and commits the
 * file if `whole` is set. With `hidden`, that user cannot search the parent
 * directory. Returns errno, or 0 on success. */
static int user_writes(const char *folder, const char *name, bool hidden,
                       bool whole)
{
    pid_t pid = fork();
    struct atomic_file p;
    int how, why = 0;

    assert_true(pid >= 0);
    if (pid) {
        assert_int_equal(waitpid(pid, &how, 0), pid);
        assert_true(WIFEXITED(how));
        return WEXITSTATUS(how);
    }
    if (chdir(folder) || (hidden && chmod("..", 0)) ||
        (!geteuid() && (setgid(NOBODY) || setuid(NOBODY))))
        _exit(255);
    if (!atomic_file_new(&p, name) || fputs("new", p.f) < 0 ||
        (whole && !atomic_file_end(&p)))
        why = errno;
    atomic_file_leave(&p);
    _exit(why);
}

/* Breaks if a failed dump destroys the previous one when an ancestor directory
 * is not searchable, as after `sudo -u backup` in root's home. */
FIXTURE_TEST(a_file_below_a_closed_folder_has_its_part)
{
    struct fixture *f = *state;
    char inner[80], file[100], link[100];
    struct stat st;

    snprintf(inner, sizeof inner, "%s/inner", f->folder);
    snprintf(file, sizeof file, "%s/keys", inner);
    snprintf(link, sizeof link, "%s/latest", inner);
    assert_int_equal(mkdir(inner, 0700), 0);
    assert_int_equal(chmod(inner, 0777), 0);
    assert_int_equal(symlink("keys", link), 0);
    for (unsigned way = 0; way < 4; way++) {
        bool whole = way % 2;
        int why;
        write_file(file, "old");
        assert_int_equal(chmod(file, 0666), 0);
        why = user_writes(inner, way < 2 ? "keys" : "latest", true, whole);
        assert_int_equal(chmod(f->folder, 0700), 0);
        assert_int_equal(why, 0);
        must_read(file, whole ? "new" : "old");
    }
    assert_int_equal(lstat(link, &st), 0);
    assert_true(S_ISLNK(st.st_mode));
    assert_int_equal(unlink(link) | unlink(file) | rmdir(inner), 0);
}

/* Breaks if a partial file left by root makes another user's dumps overwrite
 * the previous dump in place. */
FIXTURE_TEST(the_part_of_another_user_is_in_the_way)
{
    struct fixture *f = *state;
    int why;

    write_file(f->file, "old");
    write_file(f->part, "theirs");
    assert_int_equal(chmod(f->folder, 0777) | chmod(f->file, 0666) |
                         chmod(f->part, 0444), 0);
    why = user_writes(f->folder, "keys", false, false);
    must_read(f->file, "old");
    must_read(f->part, "theirs");
    assert_int_equal(why, EEXIST);
}

/* Breaks if a writable file in a read-only directory cannot be used. */
FIXTURE_TEST(a_folder_that_takes_no_part_has_its_file_written)
{
    struct fixture *f = *state;
    int why;

    write_file(f->file, "old");
    assert_int_equal(chmod(f->file, 0666) | chmod(f->folder, 0555), 0);
    why = user_writes(f->folder, "keys", false, true);
    assert_int_equal(chmod(f->folder, 0700), 0);
    assert_int_equal(why, 0);
    must_read(f->file, "new");
}
