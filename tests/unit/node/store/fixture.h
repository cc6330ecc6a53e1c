/* fixture.h - a store in a temporary directory, for the tests of node/store. */
#ifndef TESTS_UNIT_NODE_STORE_FIXTURE_H
#define TESTS_UNIT_NODE_STORE_FIXTURE_H

#include <sys/types.h>

#include "tests/unit/test.h"

#include "node/store/store.h"
#include "node/store/store_view.h"

struct fixture {
    char root[256]; /* made by mkdtemp, removed at the end */
    char dir[300];  /* the store's, inside */
    struct store_env *env;
    struct store *store;
    struct store_env_options options; /* of the env, */
    bool with_options;                /* if not the defaults */
};

/* A root directory and an env; no store yet. NULL options: defaults. */
void fixture_init(struct fixture *f, const struct store_env_options *options);

/* Close what is open and remove the root. */
void fixture_release(struct fixture *f);

/* Open (or create) the fixture's store; fails the test if that does. */
void fixture_open(struct fixture *f);

/* Close without a flush, as a crash would leave it; what was cached is
 * forgotten with the env. */
void fixture_close(struct fixture *f);

/* The same, and open again. */
void fixture_reopen(struct fixture *f);

/* cmocka setup and teardown: *state is a fixture with an open store. */
int fixture_setup(void **state);
int fixture_teardown(void **state);

/* The disk fails while a folder is listed: after so many more names readdir()
 * gives an error, once. */
void fail_listing_after(unsigned names);

/* Damage a file at this byte; done twice it is as before. */
void flip_bit(const char *path, off_t at);

/* Make or remove a directory tree below $TMPDIR or /tmp. */
void temp_root(char *out, size_t size);
void remove_tree(const char *path);

/* Apply one put, delete or range delete of plain keys; must be OK. */
void put(struct store *s, const char *key, const char *value);
void del(struct store *s, const char *key);
void del_range(struct store *s, const char *begin, const char *end);

/* Apply a group record with this applied index; must be OK. */
void put_record(struct store *s, uint64_t index);

/* Bytes that depend on `key`, do not compress, and include no NUL. */
void fill_value(const char *key, void *out, size_t size);
/* Apply `count` puts of 1 KiB of those, keys "<prefix>0000".. */
void put_many(struct store *s, const char *prefix, unsigned count);

/* The value of `key` must be `value`; NULL: must not be there. */
void expect(struct store *s, const struct store_view *view, const char *key,
            const char *value);

/* Reads whole values. */
static inline enum status store_multi_get(
    struct store *s, const struct store_view *view, const struct slice *keys,
    size_t n, enum store_tier tier, struct store_value *values,
    enum status *statuses)
{
    return store_multi_get_some(s, view, keys, n, SIZE_MAX, tier, values,
                                statuses);
}

#endif
