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

#include <stdio.h>

#include "proto/base/bytes.h"

struct atomic_file {
    FILE *f;
    char *path; /* the final path, with links resolved */
    char *part; /* FILE.part; NULL when writing directly */
};

/* Returns true if `path` names a descriptor of this process for a regular file:
 * stdout, stderr, or one opened for appending. An example is /dev/stdout after
 * `> log`. Such a file is written at its current offset, and is never replaced
 * or truncated. */
bool atomic_file_is_given(const char *path);

/* Starts a new file. On failure, sets errno and leaves nothing to release.
 * EEXIST means that an unwritable FILE.part exists, such as another user's. */
MUST_CHECK bool atomic_file_new(struct atomic_file *p, const char *path);

/* The position at which an earlier writer stopped, read without the lock. */
struct part_place {
    long long size;
    bool in_place;
    /* Optional. Called under the lock, before any change. Returns true if the
     * position is still valid. */
    bool (*holds)(void *user);
    void *user;
};

/* Truncates FILE.part to at.size bytes and continues writing there. If it does
 * not exist and at.in_place is set, uses FILE, which earlier releases wrote
 * directly. Fails with EINVAL if the file is too short, and with ESTALE if
 * at.holds() returns false. */
MUST_CHECK bool atomic_file_resume(struct atomic_file *p, const char *path,
                                   struct part_place at);

/* Syncs the file and renames it to its final name. On failure, sets errno and
 * keeps FILE.part. Releases `p`. */
MUST_CHECK bool atomic_file_end(struct atomic_file *p);
/* Closes an incomplete file, keeping FILE.part for a later resume. Releases
 * `p`; safe to call if it is already released. */
void atomic_file_leave(struct atomic_file *p);

#endif
