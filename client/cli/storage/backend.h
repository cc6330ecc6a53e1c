/* backend.h - the interface between storage.c and its two backends. */
#ifndef CLIENT_CLI_STORAGE_BACKEND_H
#define CLIENT_CLI_STORAGE_BACKEND_H

#include "client/cli/storage/storage.h"

/* As in storage.h, except that an error holds only the cause, and that any
 * function may return STORAGE_MISSING. */
struct storage_backend {
    /* `temporary` is an unused name in the same folder as `name`. */
    enum storage_result (*put)(struct storage *s, const char *name,
                               const char *temporary, struct slice bytes,
                               struct storage_error *error);
    enum storage_result (*get)(struct storage *s, const char *name,
                               uint64_t offset, size_t size, struct buf *out,
                               struct storage_error *error);
    /* Appends a struct storage_entry per file, in any order. */
    enum storage_result (*list)(struct storage *s, const char *folder,
                                struct buf *out, struct storage_error *error);
    enum storage_result (*remove)(struct storage *s, const char *name,
                                  bool is_folder, struct storage_error *error);
};

struct storage {
    const struct storage_backend *backend;
    char *location;
    unsigned flags;
    int fd; /* the directory, or -1 */
    /* Only for a remote. */
    char *remote; /* "NAME:", or "NAME:/" for an absolute path */
    char *root;   /* the rest of the location, without outer slashes */
    unsigned timeout_ms;
    bool encrypted;
    bool needs_rename; /* a partial upload would be visible */
};

enum storage_result directory_open(struct storage *s,
                                   struct storage_error *error);
/* STORAGE_MISSING: rclone is not installed, or has no such remote. */
enum storage_result remote_open(struct storage *s, struct storage_error *error);

/* Sets the error, and returns STORAGE_FAILED. */
PRINTF(2, 3)
enum storage_result storage_fail(struct storage_error *error,
                                 const char *format, ...);
/* Joins two paths, either of which may be empty. The caller frees it. */
char *storage_join(const char *folder, const char *name);
/* Sets errno on failure. */
bool storage_write_all(int fd, struct slice bytes);

#endif
