/* storage.h - files in a directory or on an rclone remote.
 *
 * A location is a path or REMOTE:PATH. Names are relative to it and may contain
 * slashes; "LOCATION/NAME" is a location too. Folders are created as needed.
 *
 * Calls block, and any number of threads may use one storage. A call to a
 * remote is retried during an outage, and fails after about a minute. */
#ifndef CLIENT_CLI_STORAGE_STORAGE_H
#define CLIENT_CLI_STORAGE_STORAGE_H

#include <pthread.h>
#include <stdio.h>

#include "proto/base/bytes.h"

enum storage_result {
    STORAGE_OK,
    STORAGE_MISSING, /* the storage replied that there is no such file */
    STORAGE_FAILED,  /* nothing is known; a put or delete may take effect */
};

/* Set with any result but STORAGE_OK. One line with the path and the cause. */
struct storage_error {
    char text[512];
    /* After a get has FAILED: the storage works, but does not deliver this
     * file. It may be damaged, forbidden, or intact in cold storage. */
    bool unreadable;
};

enum storage_flag {
    /* For writers. Create a missing directory, for its owner only; its parent
     * must exist. Listings delete what killed writers left over a day ago. */
    STORAGE_CREATE = 1,
    STORAGE_NO_RETRIES = 2, /* a call to a remote is tried only once */
};

struct storage;

/* Returns true if a colon precedes the first slash, and is not in a time. */
bool storage_names_remote(const char *location);

/* Returns NULL on failure. A directory must exist, unless STORAGE_CREATE is
 * set. A path that does not exist on a remote looks empty. */
struct storage *storage_open(const char *location, unsigned flags,
                             struct storage_error *error);
/* Accepts NULL. */
void storage_close(struct storage *s);

bool storage_is_remote(const struct storage *s);
/* Returns the open directory, for locks and appends, or -1 for a remote. */
int storage_directory_fd(const struct storage *s);
/* Returns the location of `name`. The caller frees it. */
char *storage_path(const struct storage *s, const char *name);
/* For commands that write: warns if `s` is an unencrypted remote. */
void storage_warn(const struct storage *s, const char *command, FILE *err);

/* Creates or replaces a file durably. Readers never see a part of it, even if
 * the writer is killed. On remotes that are not object stores, a file that is
 * being replaced is missing for a moment. */
MUST_CHECK enum storage_result storage_put(struct storage *s, const char *name,
                                           struct slice bytes,
                                           struct storage_error *error);

/* Appends the whole file to `out`. Fails if it is larger than `size_max`. On
 * failure, `out` keeps its size. */
MUST_CHECK enum storage_result storage_get(struct storage *s, const char *name,
                                           size_t size_max, struct buf *out,
                                           struct storage_error *error);

/* Appends `size` bytes from `offset`, or fewer if the file ends before. */
MUST_CHECK enum storage_result
storage_get_range(struct storage *s, const char *name, uint64_t offset,
                  size_t size, struct buf *out, struct storage_error *error);

struct storage_entry {
    char *name; /* without its folder */
    uint64_t size;
    bool is_folder;
};

struct storage_list {
    struct storage_entry *entries; /* in strcmp() order */
    size_t count;
};

/* Lists one level of `folder` ("" is the top), without the temporary files of
 * puts. A missing folder is empty. On failure, `out` is empty. */
MUST_CHECK enum storage_result storage_list(struct storage *s,
                                            const char *folder,
                                            struct storage_list *out,
                                            struct storage_error *error);
bool storage_list_has(const struct storage_list *list, const char *name);
void storage_list_release(struct storage_list *list);

/* Deletes a file durably. Succeeds if it is missing. */
MUST_CHECK enum storage_result
storage_delete(struct storage *s, const char *name,
               struct storage_error *error);

/* Deletes a folder with all its contents, in any order, including what
 * interrupted puts have left. Succeeds if it is missing. A bucket with
 * versioning keeps the old versions. */
MUST_CHECK enum storage_result
storage_delete_folder(struct storage *s, const char *folder,
                      struct storage_error *error);

/* ---- transfers in the background ---- */

/* A call on a thread of its own. It must not move while it is active. */
struct storage_transfer {
    bool active; /* started, and not yet waited for */
    char *name;  /* valid while active */
    /* Valid after storage_wait(). The caller releases the `bytes` of a get. */
    struct buf bytes;
    struct storage_error error;
    /* Private. */
    struct storage *storage;
    size_t size_max;
    struct storage_list *list;
    unsigned put_flags; /* added to those of the storage */
    bool is_put, is_peek, has_thread;
    _Atomic bool done;
    enum storage_result result;
    pthread_t thread;
};

/* Both initialize `t` and copy `name`. A put takes `bytes` and zeroes it. */
void storage_start_put(struct storage_transfer *t, struct storage *s,
                       const char *name, struct buf *bytes);
void storage_start_get(struct storage_transfer *t, struct storage *s,
                       const char *name, size_t size_max);
/* Like a get, but one attempt to read at most the first `size` bytes. */
void storage_start_peek(struct storage_transfer *t, struct storage *s,
                        const char *name, size_t size);
/* Tests write access with one attempt to put a small file. */
void storage_start_probe(struct storage_transfer *t, struct storage *s,
                         const char *name);
/* Like a get. `out` is valid after storage_wait(). */
void storage_start_list(struct storage_transfer *t, struct storage *s,
                        const char *folder, struct storage_list *out);
/* Returns true if storage_wait() would not block. */
bool storage_is_done(const struct storage_transfer *t);
/* Ends a transfer; required before storage_close(). Returns STORAGE_OK if `t`
 * is not active. */
enum storage_result storage_wait(struct storage_transfer *t);

#endif
