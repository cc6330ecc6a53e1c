/* temp_file.c - see temp_file.h. */
#include "client/cli/file/temp_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

const char *temp_file_folder(void)
{
    const char *folder = getenv("TMPDIR");

    return folder && *folder ? folder : "/var/tmp";
}

int temp_file_open(void)
{
    char path[PATH_MAX];
    int fd;

    snprintf(path, sizeof path, "%s/coatcheck-XXXXXX", temp_file_folder());
    fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0)
        (void)unlink(path);
    return fd;
}

FILE *temp_file_stream(void)
{
    int fd = temp_file_open();
    FILE *f = fd < 0 ? NULL : fdopen(fd, "w+");

    if (fd >= 0 && !f)
        close(fd);
    return f;
}
