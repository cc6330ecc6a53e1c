/* read_text.h - a text as the file that load reads. */
#ifndef TESTS_UNIT_CLIENT_CLI_READ_TEXT_H
#define TESTS_UNIT_CLIENT_CLI_READ_TEXT_H

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/file/rows.h"

static inline void rows_of_text(struct rows *r, const char *text, size_t size)
{
    FILE *f = tmpfile();

    if (!f || fwrite(text, 1, size, f) != size || fflush(f))
        abort();
    rewind(f);
    rows_open(r, dup(fileno(f)), NULL);
    fclose(f);
}

#endif
