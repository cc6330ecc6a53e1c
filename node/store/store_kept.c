/* store_kept.c - see store_kept.h. */
#include "node/store/store_kept.h"

#include "node/store/layout.h"
#include "node/store/store_iter.h"

static enum status read_range(struct store_view *view, struct slice lower,
                              struct slice upper, struct write_set *out)
{
    struct store_iter_options o = {.lower = lower, .upper = upper,
                                   .tier = STORE_ANY};
    struct store_iter *it = store_iter_new(view, &o);
    enum status st;

    for (store_iter_first(it); store_iter_valid(it); store_iter_next(it))
        write_set_put(out, store_iter_key(it), store_iter_value(it));
    st = store_iter_status(it);
    store_iter_free(it);
    return st;
}

static enum status read_kind(struct store_view *view, uint8_t kind,
                             struct write_set *out)
{
    const uint8_t next = (uint8_t)(kind + 1);

    return read_range(view, slice_of(&kind, 1), slice_of(&next, 1), out);
}

static enum status read_history(struct store_view *view, struct write_set *out)
{
    const uint8_t lower[] = {LAYOUT_HISTORY, HISTORY_KEPT};
    const uint8_t upper[] = {LAYOUT_HISTORY, HISTORY_KEPT + 1};

    return read_range(view, slice_of(lower, 2), slice_of(upper, 2), out);
}

enum status store_kept(struct store *s, struct write_set *out)
{
    static const uint8_t kinds[] = {
        LAYOUT_ACCESS,  LAYOUT_MEMBERS,   LAYOUT_REMEMBER, LAYOUT_KEYSPACE,
        LAYOUT_LOCK,    LAYOUT_NEXT_TREE, LAYOUT_PART,     LAYOUT_CLEANUP,
        LAYOUT_SESSION, LAYOUT_FLUSH,     LAYOUT_MOVE};
    struct store_view *view = store_view_take(s);
    enum status st = STATUS_OK;

    for (size_t i = 0; i < sizeof kinds && st == STATUS_OK; i++)
        st = read_kind(view, kinds[i], out);
    if (st == STATUS_OK)
        st = read_history(view, out);
    store_view_unref(view);
    return st;
}
