/* bytes.c - see bytes.h. */
#include "proto/base/bytes.h"

#include <assert.h>
#include <stdckdint.h>
#include <stdlib.h>

#include "proto/base/alloc_hook.h"
#include "proto/base/log.h"

int slice_compare(struct slice a, struct slice b)
{
    size_t n = MIN_OF(a.size, b.size);
    int rv = n ? memcmp(a.data, b.data, n) : 0;
    if (rv)
        return rv;
    return a.size < b.size ? -1 : a.size > b.size;
}

void out_of_memory(size_t bytes)
{
    log_error("out_of_memory", "bytes=%zu", bytes);
    abort();
}

void *(*alloc_hook)(void *old, size_t size);

void *xmalloc(size_t size)
{
    void *p = alloc_hook ? alloc_hook(NULL, size) : NULL;

    if (!p)
        p = malloc(size ? size : 1);
    if (!p)
        out_of_memory(size);
    return p;
}

void *xcalloc(size_t n, size_t size)
{
    size_t bytes;
    void *p = alloc_hook && !ckd_mul(&bytes, n, size) ? alloc_hook(NULL, bytes)
                                                      : NULL;

    if (p)
        return memset(p, 0, n * size);
    p = calloc(n ? n : 1, size ? size : 1);
    if (!p)
        out_of_memory(size);
    return p;
}

void *xrealloc(void *old, size_t size)
{
    void *p = old && alloc_hook ? alloc_hook(old, size) : NULL;

    /* Only malloc() has a fast path in jemalloc. */
    if (!p)
        p = old ? realloc(old, size ? size : 1) : xmalloc(size);
    if (!p)
        out_of_memory(size);
    return p;
}

char *xstrdup(const char *text)
{
    size_t n = strlen(text) + 1;
    return memcpy(xmalloc(n), text, n);
}

void buf_release(struct buf *b)
{
    if (b->data) /* free(NULL) takes jemalloc's slow path */
        free(b->data);
    *b = (struct buf){0};
}

void buf_enlarge(struct buf *b, size_t more)
{
    enum { COPIED_MAX = 4096 };
    size_t cap = b->cap;
    uint8_t *old = b->data;

    assert(more <= SIZE_MAX / 4);
    if (cap < 64)
        cap = 64;
    while (cap - b->size < more)
        cap *= 2;
    if (old && b->cap <= COPIED_MAX) { /* faster than jemalloc's realloc() */
        b->data = memcpy(xmalloc(cap), old, b->cap);
        free(old);
    } else {
        b->data = xrealloc(old, cap);
    }
    b->cap = cap;
}

void buf_consume(struct buf *b, size_t n)
{
    assert(n <= b->size);
    b->size -= n;
    if (n && b->size)
        memmove(b->data, b->data + n, b->size);
}
