/* test_temp_file.c - temporary files follow TMPDIR and leave nothing there. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/unit/test.h"

#include "client/cli/file/temp_file.h"

TEST(a_file_needs_tmpdir_but_has_no_name_in_it)
{
    char folder[] = "/tmp/coat-temp-XXXXXX";
    FILE *f;

    assert_non_null(mkdtemp(folder));
    setenv("TMPDIR", folder, 1);
    f = temp_file_stream();
    assert_non_null(f);
    assert_int_equal(rmdir(folder), 0);
    fputc('x', f);
    assert_int_equal(fseek(f, 0, SEEK_SET), 0);
    assert_int_equal(fgetc(f), 'x');
    fclose(f);

    assert_null(temp_file_stream());
    assert_int_equal(errno, ENOENT);
}

TEST(an_empty_tmpdir_counts_as_unset)
{
    setenv("TMPDIR", "", 1);
    assert_string_equal(temp_file_folder(), "/var/tmp");
    unsetenv("TMPDIR");
    assert_string_equal(temp_file_folder(), "/var/tmp");
}
