/* prefixes.c - see prefixes.h. */
#include "node/front/redis/tracking/prefixes.h"

#include <stdio.h>
#include <stdlib.h>

enum { QUOTED_MAX = 64 };

void prefixes_release(struct prefixes *p)
{
    for (unsigned i = 0; i < p->n; i++)
        buf_release(&p->v[i]);
    free(p->v);
    *p = (struct prefixes){0};
}

static bool starts_with(struct slice key, struct slice prefix)
{
    return key.size >= prefix.size &&
           slice_equal(slice_of(key.data, prefix.size), prefix);
}

static bool overlap(struct slice a, struct slice b)
{
    return starts_with(a, b) || starts_with(b, a);
}

/* The number of prefixes that sort before `key` or equal it. */
static unsigned rank(const struct prefixes *p, struct slice key)
{
    unsigned low = 0, high = p->n;

    while (low < high) {
        unsigned middle = low + (high - low) / 2;
        if (slice_compare(buf_slice(&p->v[middle]), key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int prefixes_match(const struct prefixes *p, struct slice key)
{
    unsigned at = rank(p, key);

    return at && starts_with(key, buf_slice(&p->v[at - 1])) ? (int)at - 1 : -1;
}

static const char *overlap_error(struct slice a, const char *kind,
                                 struct slice b, char *text, size_t size)
{
    snprintf(text, size,
             "ERR Prefix '%.*s' overlaps with %s prefix '%.*s'. Prefixes for a "
             "single client must not overlap.",
             (int)MIN_OF(a.size, (size_t)QUOTED_MAX),
             a.size ? (const char *)a.data : "", kind,
             (int)MIN_OF(b.size, (size_t)QUOTED_MAX),
             b.size ? (const char *)b.data : "");
    return text;
}

static const char *check(const struct prefixes *p, const struct slice *more,
                         unsigned n, char *text, size_t size)
{
    size_t bytes = p->bytes;

    for (unsigned i = 0; i < n; i++)
        bytes += more[i].size;
    if (p->n + n > PREFIXES_MAX || bytes > PREFIXES_BYTES_MAX)
        return "ERR not executed: a client can track at most 1024 prefixes, "
               "with 64 KiB in total";
    for (unsigned i = 0; i < n; i++) {
        for (unsigned k = 0; k < p->n; k++)
            if (overlap(more[i], buf_slice(&p->v[k])))
                return overlap_error(more[i], "an existing",
                                     buf_slice(&p->v[k]), text, size);
        for (unsigned k = i + 1; k < n; k++)
            if (overlap(more[i], more[k]))
                return overlap_error(more[i], "another provided", more[k], text,
                                     size);
    }
    return NULL;
}

const char *prefixes_add(struct prefixes *p, const struct slice *more,
                         unsigned n, char *text, size_t size)
{
    const char *error = check(p, more, n, text, size);

    if (error || !n)
        return error;
    p->v = xrealloc(p->v, (p->n + n) * sizeof *p->v);
    for (unsigned i = 0; i < n; i++) {
        unsigned at = rank(p, more[i]);
        memmove(p->v + at + 1, p->v + at, (p->n - at) * sizeof *p->v);
        p->v[at] = (struct buf){0};
        buf_append(&p->v[at], more[i].data, more[i].size);
        p->n++;
        p->bytes += more[i].size;
    }
    return NULL;
}
