/* rocks_error.c - see rocks_error.h. */
#include "node/store/rocks/rocks_error.h"

#include <errno.h>
#include <inttypes.h>
#include <rocksdb/c.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/log.h"

struct rule {
    const char *prefix; /* of the text; "" is any */
    const char *inside; /* has to stand somewhere in it */
    enum status status;
};

/* The first match wins: causes before classes. */
static const struct rule rules[] = {
    {"", "No space left on device", STATUS_DISK_FULL},
    {"", "Disk quota exceeded", STATUS_DISK_FULL},
    {"", "Max allowed space was reached", STATUS_DISK_FULL},
    {"IO error", "lock hold by current process", STATUS_BUSY},
    {"IO error", "While lock file", STATUS_BUSY},
    {"Result incomplete", "Write stall", STATUS_STALLED},
    {"Result incomplete", "", STATUS_INCOMPLETE},
    /* store_set_cache_only() */
    {"Operation timed out", "Deadline exceeded", STATUS_INCOMPLETE},
    {"Corruption", "No such file or directory", STATUS_CORRUPT},
    {"Corruption", "IO error", STATUS_IO_ERROR},
    {"Corruption", "", STATUS_CORRUPT},
    {"NotFound", "", STATUS_NOT_FOUND},
    {"Invalid argument", "error_if_exists is true", STATUS_EXISTS},
    {"Invalid argument", "create_if_missing is false", STATUS_NOT_FOUND},
    {"Invalid argument", "Directory exists", STATUS_EXISTS},
    {"Invalid argument", "", STATUS_INTERNAL},
    {"Not implemented", "", STATUS_INTERNAL}, /* we ask what it cannot do */
    {"Shutdown in progress", "", STATUS_CLOSED},
    {"IO error", "", STATUS_IO_ERROR},
};

enum status rocks_status(const char *text)
{
    if (!text)
        return STATUS_OK;
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        const struct rule *r = &rules[i];
        if (!strncmp(text, r->prefix, strlen(r->prefix)) &&
            strstr(text, r->inside))
            return r->status;
    }
    return STATUS_IO_ERROR;
}

/* Whatever the class: it may be told as the cause of a Corruption. */
static bool has_cause(const char *text, const char *cause)
{
    return text && strstr(text, "IO error") && strstr(text, cause);
}

static bool is_shortage(const char *text)
{
    return has_cause(text, "Too many open files") ||
           has_cause(text, "Cannot allocate memory");
}

/* RocksDB reports some failed system calls as an invalid argument. */
static enum status blame_disk(enum status status)
{
    return status == STATUS_INTERNAL ? STATUS_IO_ERROR : status;
}

enum status rocks_open_status(const char *text)
{
    if (is_shortage(text))
        return STATUS_BUSY;
    if (has_cause(text, "Permission denied") ||
        has_cause(text, "Read-only file system"))
        return STATUS_DENIED;
    if (has_cause(text, "No such file or directory"))
        return STATUS_CORRUPT;
    return blame_disk(rocks_status(text));
}

static bool harmless(enum status status)
{
    return status == STATUS_OK || status == STATUS_STALLED ||
           status == STATUS_INCOMPLETE || status == STATUS_NOT_FOUND;
}

static void tell(struct rocks_place place, const char *what, enum status status,
                 const char *text)
{
    if (!harmless(status) &&
        (!place.last || atomic_exchange(place.last, (int)status) !=
                            (int)status))
        log_error("store_error", "store=%" PRIu64 " dir=%s op=%s status=%s "
                  "text=\"%s\"", place.tag, place.dir, what,
                  status_name(status), text);
}

enum status rocks_error(struct rocks_place place, const char *what,
                        char *errptr, char *error, size_t error_size)
{
    enum status status = rocks_status(errptr);

    if (!errptr)
        return STATUS_OK;
    if (error && error_size)
        snprintf(error, error_size, "%s", errptr);
    tell(place, what, status, errptr);
    rocksdb_free(errptr);
    return status;
}

enum status rocks_read_error(struct rocks_place place, const char *what,
                             char *errptr)
{
    bool passes = is_shortage(errptr);
    enum status status = rocks_error(place, what, errptr, NULL, 0);

    return passes ? STATUS_STALLED : blame_disk(status);
}

enum status rocks_read_errno(struct rocks_place place, const char *what,
                             int cause)
{
    char room[64];

    if (cause != EIO && cause != EMFILE && cause != ENFILE && cause != ENOMEM)
        return STATUS_OK;
    tell(place, what, STATUS_IO_ERROR, strerror_r(cause, room, sizeof room));
    return cause == EIO ? STATUS_IO_ERROR : STATUS_STALLED;
}
