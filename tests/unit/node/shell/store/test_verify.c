/* test_verify.c - a store's digest depends on its contents, not its layout on
 * disk. */
#include "tests/unit/node/shell/bare.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/machine/digest.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/verify.h"
#include "node/store/store.h"
#include "node/store/store_env.h"
#include "node/store/store_view.h"

enum { KEYS = 300, LARGE = 20000 };

static int setup(void **state)
{
    struct store_env_options o = {.cache_bytes = 1 << 20};
    struct bare *b = bare_setup(state);

    b->n.env = store_env_new(&o);
    b->n.loops[0].stores = stores_new(&b->n.loops[0]);
    return 0;
}

static int teardown(void **state)
{
    struct bare *b = *state;

    stores_close(&b->n.loops[0]);
    store_env_free(b->n.env);
    return bare_teardown(state);
}

/* Some values are large enough to be stored separately in SST files. */
static void put(struct write_set *set, unsigned i)
{
    static uint8_t bytes[LARGE];
    uint8_t key[LAYOUT_DATA_PREFIX_BYTES + 8];
    char name[8];
    size_t size = i % 50 ? 20 + i % 90 : LARGE;
    struct layout_value v = {.version = i + 1};

    snprintf(name, sizeof name, "k%05u", i);
    memset(bytes, (int)i, sizeof bytes);
    layout_value_header(bytes, &v);
    write_set_put(set, slice_of(key, layout_data_key(key, 0, slice_str(name))),
                  slice_of(bytes, size));
}

static struct store *make(struct bare *b, uint32_t group)
{
    uint8_t id[WAL_INSTALL_ID_BYTES];
    struct write_set first = {0};

    write_set_put(&first, slice_str("a"), slice_str("first"));
    assert_int_equal(stores_create(&b->n, group, &first, b->error), STATUS_OK);
    write_set_release(&first);
    assert_int_equal(stores_open(&b->n.loops[0], group, id, b->error),
                     STATUS_OK);
    return stores_find(&b->n.loops[0], group);
}

static void apply(struct store *s, const struct write_set *set)
{
    assert_int_equal(store_apply(s, set), STATUS_OK);
}

static struct digest look(struct store *s, struct slice from, size_t bytes_max)
{
    struct store_view *v = store_view_take(s);
    struct digest d;

    digest_begin(&d, bytes_max);
    assert_int_equal(verify_walk(v, from, &d), STATUS_OK);
    store_view_unref(v);
    return d;
}

/* Breaks if replicas appear to differ because they flush and compact at
 * different times. */
TEST_WITH(equal_contents_have_equal_digests, setup, teardown)
{
    struct bare *b = *state;
    struct store *one = make(b, 1), *other = make(b, 2);
    struct write_set set = {0};
    struct buf from = {0};
    unsigned pieces = 0;

    for (unsigned i = 0; i < KEYS; i++)
        put(&set, i);
    apply(one, &set);
    write_set_clear(&set);
    /* Write in reverse order, some keys twice, with a flush halfway. */
    for (unsigned i = KEYS; i-- > 0;) {
        put(&set, i);
        apply(other, &set);
        if (i == KEYS / 2)
            assert_int_equal(store_flush_wait(other), STATUS_OK);
        if (i % 3)
            write_set_clear(&set);
    }
    do {
        struct digest x = look(one, buf_slice(&from), 30000);
        struct digest y = look(other, buf_slice(&from), 30000);
        assert_int_equal(x.sum, y.sum);
        assert_int_equal(x.records, y.records);
        assert_true(slice_equal(buf_slice(&x.next), buf_slice(&y.next)));
        buf_clear(&from);
        buf_append(&from, x.next.data, x.next.size);
        digest_release(&x);
        digest_release(&y);
        pieces++;
    } while (from.size);
    assert_in_range(pieces, 4, 20);
    buf_release(&from);
    write_set_release(&set);
}
