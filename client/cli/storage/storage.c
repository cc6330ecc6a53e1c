/* storage.c - see storage.h. */
#include "client/cli/storage/storage.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/storage/backend.h"

enum { ABANDONED_SECONDS = 24 * 3600 };

/* Followed by the Unix time and a random number. */
static const char temporary_prefix[] = ".coatcheck-put-";

enum storage_result storage_fail(struct storage_error *error,
                                 const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    vsnprintf(error->text, sizeof error->text, format, ap);
    va_end(ap);
    error->unreadable = false;
    for (char *c = error->text; *c; c++)
        if (iscntrl((unsigned char)*c))
            *c = ' ';
    return STORAGE_FAILED;
}

char *storage_join(const char *folder, const char *name)
{
    size_t length = strlen(folder), size = length + strlen(name) + 2;
    bool slash = length && *name && folder[length - 1] != '/';
    char *path = xmalloc(size);

    snprintf(path, size, "%s%s%s", folder, slash ? "/" : "", name);
    return path;
}

bool storage_write_all(int fd, struct slice bytes)
{
    while (bytes.size) {
        ssize_t n = write(fd, bytes.data, bytes.size);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return false;
        bytes = slice_of(bytes.data + n, bytes.size - (size_t)n);
    }
    return true;
}

/* ---- locations ---- */

/* Returns true if the colon at `colon` is that of "2027-01-31T03:15". A time
 * alone could also be the end of a remote's name, as in "nas-01:07". */
static bool has_date_and_time(const char *location, size_t colon)
{
    enum { BEFORE = sizeof "2027-01-31T03" - 1 };
    static const char pattern[] = "[0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9]"
                                  "[T_. -][0-9][0-9]:[0-9][0-9]*";

    return colon >= BEFORE && !fnmatch(pattern, location + colon - BEFORE, 0);
}

bool storage_names_remote(const char *location)
{
    const size_t colon = strcspn(location, ":/");

    return location[colon] == ':' && !has_date_and_time(location, colon);
}

/* Prefixes the cause in `error` with the action and path. Returns `result`. */
static enum storage_result describe(enum storage_result result,
                                    const struct storage *s, const char *verb,
                                    const char *name,
                                    struct storage_error *error)
{
    if (result != STORAGE_OK) {
        const struct storage_error cause = *error;
        char *path = storage_path(s, name);
        storage_fail(error, "cannot %s %s: %s", verb, path, cause.text);
        error->unreadable = cause.unreadable;
        free(path);
    }
    return result;
}

struct storage *storage_open(const char *location, unsigned flags,
                             struct storage_error *error)
{
    struct storage *s = xcalloc(1, sizeof *s);
    enum storage_result result;

    *s = (struct storage){.location = xstrdup(location), .flags = flags,
                          .fd = -1};
    if (*location == ':') {
        result = storage_fail(error, "cannot open %s: the name of the remote "
                              "is missing before the colon", location);
    } else if (storage_names_remote(location)) {
        /* Whatever the current directory holds: a local copy must never pass
         * for one that is off the machine. */
        result = describe(remote_open(s, error), s, "open", "", error);
        if (result == STORAGE_MISSING) {
            const struct storage_error cause = *error;
            storage_fail(error, "%s; for a local directory, write ./%s",
                         cause.text, location);
        }
    } else {
        result = describe(directory_open(s, error), s,
                          flags & STORAGE_CREATE ? "make" : "open", "", error);
    }
    if (result == STORAGE_OK)
        return s;
    storage_close(s);
    return NULL;
}

void storage_close(struct storage *s)
{
    if (!s)
        return;
    if (s->fd >= 0)
        close(s->fd);
    free(s->location);
    free(s->remote);
    free(s->root);
    free(s);
}

bool storage_is_remote(const struct storage *s)
{
    return s->fd < 0;
}

int storage_directory_fd(const struct storage *s)
{
    return s->fd;
}

char *storage_path(const struct storage *s, const char *name)
{
    struct buf path = {0};

    if (!s->root || *s->root)
        return storage_join(s->location, name);
    /* A slash after "NAME:" would make the path absolute. */
    buf_append(&path, s->remote, strlen(s->remote));
    buf_append(&path, name, strlen(name) + 1);
    return (char *)path.data;
}

void storage_warn(const struct storage *s, const char *command, FILE *err)
{
    if (storage_is_remote(s) && !s->encrypted)
        fprintf(err, "coatcheck: %s: warning: %s is not encrypted, and will "
                "hold all data and password hashes: use an rclone remote of "
                "type crypt\n", command, s->location);
}

/* ---- files ---- */

enum storage_result storage_put(struct storage *s, const char *name,
                                struct slice bytes, struct storage_error *error)
{
    const char *slash = strrchr(name, '/');
    char temporary[PATH_MAX];
    enum storage_result result;
    uint64_t unique;

    if (getrandom(&unique, sizeof unique, 0) != sizeof unique)
        abort(); /* a request this small is never cut short */
    snprintf(temporary, sizeof temporary, "%.*s%s%lld-%016" PRIx64,
             slash ? (int)(slash + 1 - name) : 0, name, temporary_prefix,
             (long long)time(NULL), unique);
    result = s->backend->put(s, name, temporary, bytes, error);
    return describe(result == STORAGE_MISSING ? STORAGE_FAILED : result, s,
                    "write", name, error);
}

enum storage_result storage_get_range(struct storage *s, const char *name,
                                      uint64_t offset, size_t size,
                                      struct buf *out,
                                      struct storage_error *error)
{
    size_t before = out->size;
    enum storage_result result = s->backend->get(
        s, name, offset, MIN_OF(size, SIZE_MAX / 4), out, error);

    if (result != STORAGE_OK)
        out->size = before;
    return describe(result, s, "read", name, error);
}

enum storage_result storage_get(struct storage *s, const char *name,
                                size_t size_max, struct buf *out,
                                struct storage_error *error)
{
    size_t before = out->size;
    enum storage_result result = storage_get_range(
        s, name, 0, size_max + (size_max < SIZE_MAX), out, error);

    if (out->size - before <= size_max)
        return result;
    out->size = before;
    storage_fail(error, "it is larger than %zu bytes", size_max);
    return describe(STORAGE_FAILED, s, "read", name, error);
}

static enum storage_result delete_entry(struct storage *s, const char *name,
                                        bool is_folder,
                                        struct storage_error *error)
{
    enum storage_result result = s->backend->remove(s, name, is_folder, error);

    return describe(result == STORAGE_MISSING ? STORAGE_OK : result, s,
                    "delete", name, error);
}

enum storage_result storage_delete(struct storage *s, const char *name,
                                   struct storage_error *error)
{
    return delete_entry(s, name, false, error);
}

enum storage_result storage_delete_folder(struct storage *s, const char *folder,
                                          struct storage_error *error)
{
    return delete_entry(s, folder, true, error);
}

/* ---- listings ---- */

static int compare_entries(const void *a, const void *b)
{
    const struct storage_entry *x = a, *y = b;

    return strcmp(x->name, y->name);
}

/* Deletes a temporary file whose writer was killed long ago. */
static void delete_if_abandoned(struct storage *s, const char *folder,
                                const char *name)
{
    long long created = strtoll(name + strlen(temporary_prefix), NULL, 10);
    struct storage_error ignored;
    char *path = storage_join(folder, name);

    if (s->flags & STORAGE_CREATE && created < time(NULL) - ABANDONED_SECONDS)
        delete_entry(s, path, false, &ignored);
    free(path);
}

enum storage_result storage_list(struct storage *s, const char *folder,
                                 struct storage_list *out,
                                 struct storage_error *error)
{
    struct buf found = {0};
    enum storage_result result = s->backend->list(s, folder, &found, error);

    *out = (struct storage_list){.entries = (void *)found.data};
    for (size_t i = 0; i < found.size / sizeof *out->entries; i++) {
        struct storage_entry e = out->entries[i];
        if (strncmp(e.name, temporary_prefix, strlen(temporary_prefix)) != 0) {
            out->entries[out->count++] = e;
            continue;
        }
        delete_if_abandoned(s, folder, e.name);
        free(e.name);
    }
    if (result != STORAGE_OK)
        storage_list_release(out);
    if (out->count)
        qsort(out->entries, out->count, sizeof *out->entries, compare_entries);
    return describe(result == STORAGE_MISSING ? STORAGE_OK : result, s, "read",
                    folder, error);
}

bool storage_list_has(const struct storage_list *list, const char *name)
{
    const struct storage_entry key = {.name = (char *)name};

    return list->count && bsearch(&key, list->entries, list->count, sizeof key,
                                  compare_entries);
}

void storage_list_release(struct storage_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->entries[i].name);
    free(list->entries);
    *list = (struct storage_list){0};
}

/* ---- transfers in the background ---- */

static void *run_transfer(void *transfer)
{
    struct storage_transfer *t = transfer;

    if (t->is_put) {
        struct storage s = *t->storage;

        s.flags |= t->put_flags;
        t->result = storage_put(&s, t->name, buf_slice(&t->bytes), &t->error);
        buf_release(&t->bytes);
    } else if (t->is_peek) {
        struct storage s = *t->storage;

        s.flags |= STORAGE_NO_RETRIES;
        t->result = storage_get_range(&s, t->name, 0, t->size_max, &t->bytes,
                                      &t->error);
    } else if (t->list) {
        t->result = storage_list(t->storage, t->name, t->list, &t->error);
    } else {
        t->result =
            storage_get(t->storage, t->name, t->size_max, &t->bytes, &t->error);
    }
    t->done = true;
    return NULL;
}

static void start_transfer(struct storage_transfer *t, const char *name)
{
    t->active = true;
    t->name = xstrdup(name);
    t->has_thread = !pthread_create(&t->thread, NULL, run_transfer, t);
    if (!t->has_thread)
        run_transfer(t);
}

void storage_start_put(struct storage_transfer *t, struct storage *s,
                       const char *name, struct buf *bytes)
{
    *t = (struct storage_transfer){.storage = s, .is_put = true,
                                   .bytes = *bytes};
    *bytes = (struct buf){0};
    start_transfer(t, name);
}

void storage_start_probe(struct storage_transfer *t, struct storage *s,
                         const char *name)
{
    *t = (struct storage_transfer){.storage = s, .is_put = true,
                                   .put_flags = STORAGE_NO_RETRIES};
    buf_u8(&t->bytes, '\n');
    start_transfer(t, name);
}

void storage_start_get(struct storage_transfer *t, struct storage *s,
                       const char *name, size_t size_max)
{
    *t = (struct storage_transfer){.storage = s, .size_max = size_max};
    start_transfer(t, name);
}

void storage_start_peek(struct storage_transfer *t, struct storage *s,
                        const char *name, size_t size)
{
    *t = (struct storage_transfer){.storage = s, .size_max = size,
                                   .is_peek = true};
    start_transfer(t, name);
}

void storage_start_list(struct storage_transfer *t, struct storage *s,
                        const char *folder, struct storage_list *out)
{
    *t = (struct storage_transfer){.storage = s, .list = out};
    start_transfer(t, folder);
}

bool storage_is_done(const struct storage_transfer *t)
{
    return !t->active || t->done;
}

enum storage_result storage_wait(struct storage_transfer *t)
{
    if (!t->active)
        return STORAGE_OK;
    if (t->has_thread)
        pthread_join(t->thread, NULL);
    t->active = false;
    free(t->name);
    t->name = NULL;
    return t->result;
}
