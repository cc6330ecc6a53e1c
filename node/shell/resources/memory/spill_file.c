/* spill_file.c - see spill_file.h. */
#include "node/shell/resources/memory/spill_file.h"

#include "proto/base/macros.h"

#ifdef COAT_JEMALLOC

#include <errno.h>
#include <fcntl.h>
#include <jemalloc/jemalloc.h>
#include <limits.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/log.h"

/* Test programs link this file without jemalloc. */
#pragma weak mallctl
#pragma weak mallocx

/* Address space only. The file is sparse, and mapped once. */
#define MAPPED_BYTES (UINT64_C(1) << 38)

static struct {
    char path[PATH_MAX];
    uint64_t keep_free;
    int fd;
    char *base;
    atomic_size_t used; /* address space that jemalloc has taken */
    atomic_uint arena;  /* 0 until the file is ready */
    atomic_bool failed; /* the last allocation failed */
} file;
static pthread_mutex_t creating = PTHREAD_MUTEX_INITIALIZER;
static _Thread_local int commit_error;

/* ---- jemalloc's hooks: they return true on failure, and must not allocate */

static bool decommit(extent_hooks_t *hooks UNUSED, void *extent,
                     size_t size UNUSED, size_t offset, size_t length,
                     unsigned arena UNUSED)
{
    return fallocate(file.fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                     (char *)extent + offset - file.base, (off_t)length);
}

/* Allocates disk space now, because a page fault could only raise SIGBUS. */
static bool commit(extent_hooks_t *hooks, void *extent, size_t size,
                   size_t offset, size_t length, unsigned arena)
{
    struct statfs fs;

    if (!fstatfs(file.fd, &fs) &&
        fs.f_bavail * (uint64_t)fs.f_bsize < file.keep_free + length) {
        commit_error = ENOSPC;
        return true;
    }
    commit_error = posix_fallocate(file.fd, (char *)extent + offset - file.base,
                                   (off_t)length);
    if (commit_error)
        (void)decommit(hooks, extent, size, offset, length, arena);
    return commit_error;
}

static void *extend(extent_hooks_t *hooks, void *wanted, size_t size,
                    size_t alignment, bool *zeroed, bool *committed,
                    unsigned arena)
{
    size_t used = file.used, at;

    do {
        at = used + (-(uintptr_t)(file.base + used) & (alignment - 1));
        if (wanted || at + size > MAPPED_BYTES)
            return NULL;
    } while (!atomic_compare_exchange_weak(&file.used, &used, at + size));
    if (*committed && commit(hooks, file.base + at, size, 0, size, arena))
        return NULL;
    *zeroed = true;
    return file.base + at;
}

static bool split(extent_hooks_t *hooks UNUSED, void *extent UNUSED,
                  size_t size UNUSED, size_t first UNUSED, size_t second UNUSED,
                  bool committed UNUSED, unsigned arena UNUSED)
{
    return false;
}

static bool merge(extent_hooks_t *hooks UNUSED, void *first UNUSED,
                  size_t first_size UNUSED, void *second UNUSED,
                  size_t second_size UNUSED, bool committed UNUSED,
                  unsigned arena UNUSED)
{
    return false;
}

/* ---- the file and its arena ---- */

static int configure(unsigned arena, const char *option, void *value,
                     size_t size)
{
    char name[64];

    snprintf(name, sizeof name, "arena.%u.%s", arena, option);
    return mallctl(name, NULL, NULL, value, size);
}

/* These three return 0 or an errno. The hooks are set after the arena exists,
 * so that its own state stays on the heap. */
static int create_arena(void)
{
    static extent_hooks_t table = {.alloc = extend,
                                   .commit = commit,
                                   .decommit = decommit,
                                   .split = split,
                                   .merge = merge};
    extent_hooks_t *hooks = &table;
    ssize_t decay_ms = 1000;
    size_t never = SIZE_MAX, size = sizeof(unsigned);
    unsigned arena;
    int error = mallctl("arenas.create", &arena, &size, NULL, 0);

    if (!error)
        error = configure(arena, "extent_hooks", (void *)&hooks,
                          sizeof(extent_hooks_t *));
    if (error)
        return error;
    /* Punching holes waits for the disk: leave it to jemalloc's thread. */
    (void)configure(arena, "dirty_decay_ms", &decay_ms, sizeof decay_ms);
    (void)configure(arena, "oversize_threshold", &never, sizeof never);
    file.arena = arena;
    return 0;
}

static int map_file(void)
{
    struct statfs fs;
    int error;

    if (unlink(file.path) || fstatfs(file.fd, &fs))
        return errno;
    if (fs.f_type == TMPFS_MAGIC) /* its pages are memory too */
        return ENOTSUP;
    file.base = mmap(NULL, MAPPED_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED,
                     file.fd, 0);
    if (file.base == MAP_FAILED)
        return errno;
    (void)madvise(file.base, MAPPED_BYTES, MADV_DONTDUMP);
    error = create_arena();
    if (error)
        munmap(file.base, MAPPED_BYTES);
    return error;
}

static int create_file(void)
{
    int error;

    file.fd = open(file.path,
                   O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file.fd < 0)
        return errno;
    error = map_file();
    if (error)
        close(file.fd);
    else
        log_info("spill_started", "note=\"large commands use the disk for lack "
                                  "of memory\"");
    return error;
}

bool spill_file_start(const char *dir, uint64_t keep_free)
{
    file.keep_free = keep_free;
    return mallocx && snprintf(file.path, sizeof file.path, "%s/spill", dir) <
                          (int)sizeof file.path;
}

void *spill_file_allocate(void *old, size_t size)
{
    void *block = NULL;
    char text[128];
    int error = 0;

    if (!file.arena) {
        pthread_mutex_lock(&creating);
        error = file.arena ? 0 : create_file();
        pthread_mutex_unlock(&creating);
    }
    if (!error) {
        commit_error = 0;
        block = mallocx(size, MALLOCX_ARENA(file.arena) | MALLOCX_TCACHE_NONE);
        error = commit_error ? commit_error : ENOMEM;
    }
    if (!atomic_exchange(&file.failed, !block) && !block)
        log_warn("spill_failed", "path=\"%s\" bytes=%zu error=\"%s\"",
                 file.path, size, strerror_r(error, text, sizeof text));
    if (block && old) { /* rallocx() might grow it where it is */
        memcpy(block, old, MIN_OF(size, malloc_usable_size(old)));
        free(old);
    }
    return block;
}

bool spill_file_has_arena(unsigned index)
{
    return index && index == file.arena;
}

#else

bool spill_file_start(const char *dir UNUSED, uint64_t keep_free UNUSED)
{
    return false;
}

void *spill_file_allocate(void *old UNUSED, size_t size UNUSED)
{
    return NULL;
}

bool spill_file_has_arena(unsigned index UNUSED)
{
    return false;
}

#endif
