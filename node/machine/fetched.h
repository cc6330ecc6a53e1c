/* fetched.h - a record of the store as applying gets to see it. Pure. */
#ifndef NODE_MACHINE_FETCHED_H
#define NODE_MACHINE_FETCHED_H

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/blob.h"
#include "proto/base/bytes.h"
#include "proto/base/macros.h"

/* One record that FETCH asked for. */
struct fetched {
    bool present;
    size_t size;         /* of the stored record */
    struct slice record; /* its beginning: at least fetch_given() bytes, but
                            only FETCH_CUT_BYTES once the answers before it
                            hold bytes_max already */
    bool unread;         /* nothing is said of it: see FETCH's `some` */
};
enum {
    FETCH_CUT_BYTES = 64,
    FETCH_SMALL_BYTES = 8 * 1024, /* larger records may lie apart
                                     (large_values.h) */
};

/* Added to what FETCH wants of a record: all of it if that is no more than
 * FETCH_SMALL_BYTES. */
#define FETCH_SMALL 0x80000000u

/* How much `want` is of a record of `size` bytes. */
static inline size_t fetch_wanted(size_t size, uint32_t want)
{
    if (want & FETCH_SMALL && size <= FETCH_SMALL_BYTES)
        return size;
    return MIN_OF(size, (size_t)(want & ~FETCH_SMALL));
}

/* How much of it is given: always enough to bury a collection. What counts
 * towards bytes_max is fetch_wanted(), as in all releases. */
static inline size_t fetch_given(size_t size, uint32_t want)
{
    return MAX_OF(fetch_wanted(size, want),
                  MIN_OF(size, (size_t)FETCH_CUT_BYTES));
}

/* A look into a store's memory, as of the last APPLY, without an effect (see
 * docs/decisions/0058). `ask` calls `found` with what FETCH would give of the
 * key, borrowed; or does not, for whatever reason. It must not wait. `shared`
 * is NULL, or the whole record, of which one may take a reference. */
typedef void peek_found(void *with, const struct fetched *f,
                        struct blob *shared);
typedef void peek_ask(void *arg, uint32_t group, struct slice key,
                      uint32_t want, peek_found *found, void *with);
/* These keys, at most PEEK_KEYS, will be asked for soon: only pages, or only
 * users' keys. `seen` gets their records as far as a cache has them, else
 * nothing; borrowed until the next peek, and only good for hints
 * (page_prefetch.h). */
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
