/* fetched.h - a store record, as passed to the state machine. Pure. */
#ifndef NODE_MACHINE_FETCHED_H
#define NODE_MACHINE_FETCHED_H

#include <stddef.h>

#include "proto/base/blob.h"
#include "proto/base/bytes.h"
#include "proto/base/macros.h"

/* The result of reading one record from the store (EFFECT_FETCH). */
struct fetched {
    bool present;
    size_t size;         /* full size of the stored record */
    /* The start of the record: at least fetch_given() bytes. Once the fetch's
     * earlier results have reached its limit (bytes_max), only
     * FETCH_CUT_BYTES. */
    struct slice record;
    /* Not read, because the fetch was allowed to stop early. */
    bool unread;
    /* NULL, or the whole record, to which the receiver may take a reference. */
    struct blob *shared;
};
enum {
    FETCH_CUT_BYTES = 64,
    /* Larger records may be stored separately (large_values.h). */
    FETCH_SMALL_BYTES = 8 * 1024,
    /* Calls get larger records from a worker, shared, to spare the loop. */
    FETCH_COPY_BYTES = 2 << 20,
};

/* A flag in a FETCH's `want`: return the whole record if it has at most
 * FETCH_SMALL_BYTES. */
#define FETCH_SMALL 0x80000000u

/* Returns how many bytes `want` requests of a record of `size` bytes. */
static inline size_t fetch_wanted(size_t size, uint32_t want)
{
    if (want & FETCH_SMALL && size <= FETCH_SMALL_BYTES)
        return size;
    return MIN_OF(size, (size_t)(want & ~FETCH_SMALL));
}

/* Returns how many bytes of a record a fetch delivers: those wanted, but always
 * enough to find a collection's tree. The extra bytes do not count toward the
 * fetch's limit (bytes_max), so that all releases count alike. */
static inline size_t fetch_given(size_t size, uint32_t want)
{
    return MAX_OF(fetch_wanted(size, want),
                  MIN_OF(size, (size_t)FETCH_CUT_BYTES));
}

/* A peek reads a store's memory synchronously, as of the last applied write
 * (docs/decisions/0058). `ask` must not block. It either calls `found` with
 * what a full fetch would return, borrowed, or does nothing. `shared` is NULL
 * or the whole record, to which the callback may take a reference. */
typedef void peek_found(void *with, const struct fetched *f,
                        struct blob *shared);
typedef void peek_ask(void *arg, uint32_t group, struct slice key,
                      uint32_t want, peek_found *found, void *with);
/* Announces up to PEEK_KEYS keys that will be read soon, either all pages or
 * all user keys. `seen` receives their cached records, or empty slices. These
 * are valid until the next peek, and only as hints (page_prefetch.h). */
enum { PEEK_KEYS = 32 };
typedef void peek_expect(void *arg, uint32_t group, const struct slice *keys,
                         unsigned n, struct slice *seen);
struct peek {
    peek_ask *ask; /* NULL: nothing is in memory */
    void *arg;
    uint32_t group;
    peek_expect *expect; /* may be NULL */
};

#endif
