/* atomic_file.h - replaces a file only when the new content is complete.
 *
 * Output goes to FILE.part, which is renamed to FILE at the end. A backup that
 * fails or is interrupted therefore leaves the previous one intact, and can be
 * resumed. Three kinds of output are written directly: anything but a regular
 * file (a pipe, a device), a file in a folder where no other file can be
 * created, and a file that was passed to us already open.
 *
 * There is one writer at a time: FILE.part is locked (flock) until it is
 * renamed or abandoned. A second writer gets EWOULDBLOCK and changes
 * nothing. */
#ifndef CLIENT_CLI_FILE_ATOMIC_FILE_H
#define CLIENT_CLI_FILE_ATOMIC_FILE_H

#include <stdbool.h>
#include <stdio.h>

#include "proto/base/macros.h"

struct atomic_file {
    FILE *f;
    char *path; /* of the file itself, links followed */
    char *part; /* where it is written; NULL: there */
};

/* Is this a name for a plain file that is our output, as /dev/stdout is after
 * `> log`, or that we have open for appending? Whoever opened it has said where
 * in it we write; it is never replaced or cut. */
bool atomic_file_is_given(const char *path);

/* Begin anew. False: errno says why; there is nothing to release. EEXIST: a
 * part is there that we may not write, such as another user's. */
MUST_CHECK bool atomic_file_new(struct atomic_file *p, const char *path);

/* Where an earlier writer has ended. That was found out without the lock. */
struct part_place {
    long long size;
    bool in_place;
    /* Is it still so? Asked under the lock, before anything is changed. NULL:
     * it is. */
    bool (*holds)(void *user);
    void *user;
};

/* Go on behind the first `size` bytes of what is there already, in FILE.part;
 * if that is not there and `in_place`, in FILE: earlier releases wrote there.
 * What is behind them is cut off. False with EINVAL: there are not as many;
 * with ESTALE: `at` holds no more. */
MUST_CHECK bool atomic_file_go_on(struct atomic_file *p, const char *path,
                                  struct part_place at);

/* It is whole: make it lasting, under its own name. False: errno says why; the
 * part stays. Releases `p`. */
MUST_CHECK bool atomic_file_end(struct atomic_file *p);
/* It is not: the part stays for later, the file is as it was. Releases `p`;
 * harmless if that has been. */
void atomic_file_leave(struct atomic_file *p);

#endif
