/* cached_iter.c - see cached_iter.h.
 *
 * An entry has the numbers of its base and its view (u64), then keys and values
 * with their sizes (u16). An empty key is the end of the range. Earlier views
 * cannot use the entry, because it may omit records that the memtables delete.
 * An empty entry only notes that the range was scanned. */
#include "node/store/rocks/cached_iter.h"

#include "node/store/store_private.h"

enum { VIEW_AT = 8, HEADER_BYTES = 16, SIZES_BYTES = 4 };

void cached_iter_open(struct cached_iter *it, const struct store_view *v,
                      const struct store_iter_options *o)
{
    *it = (struct cached_iter){
        .state = o->cache_range ? CACHED_ITER_NEW : CACHED_ITER_UNCACHED,
        .view = v,
        .options = *o,
    };
}

void cached_iter_close(struct cached_iter *it)
{
    if (it->changed)
        row_cache_put(it->view->store->rows, buf_slice(&it->name),
                      buf_slice(&it->entry));
    if (it->below.view)
        skipping_iter_close(&it->below);
    buf_release(&it->name);
    buf_release(&it->entry);
}

static void look_up(struct cached_iter *it)
{
    const struct store_view *v = it->view;
    struct row_segment *pin = NULL;
    struct slice found;

    buf_u8(&it->name, LAYOUT_PAGE); /* no cached record begins with it */
    buf_u8(&it->name, it->back);
    buf_u32(&it->name, (uint32_t)it->options.lower.size);
    buf_append(&it->name, it->options.lower.data, it->options.lower.size);
    buf_append(&it->name, it->options.upper.data, it->options.upper.size);
    if (row_cache_get(v->store->rows, buf_slice(&it->name), &found, &pin) !=
        ROW_FOUND) {
        it->state = CACHED_ITER_UNCACHED;
        it->changed = true;
    } else if (found.size > HEADER_BYTES &&
               get_u64(found.data) == v->base->number &&
               get_u64(found.data + VIEW_AT) <= v->number) {
        it->state = CACHED_ITER_REPLAYING;
        buf_append(&it->entry, found.data, found.size);
        it->unread = reader_of(buf_slice(&it->entry));
        (void)reader_bytes(&it->unread, HEADER_BYTES);
    } else {
        it->state = CACHED_ITER_RECORDING;
        buf_u64(&it->entry, v->base->number);
        buf_u64(&it->entry, v->number);
    }
    row_segment_unref(pin);
}

static void replay(struct cached_iter *it)
{
    it->key = reader_bytes(&it->unread, reader_u16(&it->unread));
    it->value = reader_bytes(&it->unread, reader_u16(&it->unread));
}

/* Takes the position of the iterator below, and records it if there is room. */
static void follow(struct cached_iter *it)
{
    struct slice value = {0};

    it->key = it->below.files.key;
    if (it->state != CACHED_ITER_RECORDING)
        return;
    if (it->key.size)
        value = cached_iter_value(it);
    if (cached_iter_status(it) != STATUS_OK ||
        it->name.size + it->entry.size + SIZES_BYTES + it->key.size +
                value.size > ROW_BYTES_MAX) {
        it->state = CACHED_ITER_UNCACHED;
        return;
    }
    buf_u16(&it->entry, (uint16_t)it->key.size);
    buf_append(&it->entry, it->key.data, it->key.size);
    buf_u16(&it->entry, (uint16_t)value.size);
    buf_append(&it->entry, value.data, value.size);
    put_u64(it->entry.data + VIEW_AT, it->view->number);
    it->changed = true;
}

static void seek_below(struct cached_iter *it, struct slice key)
{
    if (!it->below.view)
        skipping_iter_open(&it->below, it->view, &it->options);
    skipping_iter_seek(&it->below, key, it->back);
}

void cached_iter_seek(struct cached_iter *it, struct slice key, bool back)
{
    it->back = back;
    if (it->state == CACHED_ITER_NEW &&
        slice_equal(key, back ? it->options.upper : it->options.lower))
        look_up(it);
    else
        it->state = CACHED_ITER_UNCACHED;
    if (it->state == CACHED_ITER_REPLAYING) {
        replay(it);
        return;
    }
    seek_below(it, key);
    follow(it);
}

void cached_iter_step(struct cached_iter *it, bool deleted)
{
    bool at_key = true;

    if (it->state == CACHED_ITER_REPLAYING) {
        if (!deleted && reader_left(&it->unread)) {
            replay(it);
            return;
        }
        it->state = CACHED_ITER_RECORDING;
        seek_below(it, it->key);
        at_key = slice_equal(it->below.files.key, it->key);
    }
    /* Deleted records are left to the iterator below, which learns to skip
     * them. Otherwise each pop from a queue would replay the earlier ones. */
    if (deleted && it->state == CACHED_ITER_RECORDING) {
        it->state = CACHED_ITER_UNCACHED;
        buf_clear(&it->entry);
        it->changed = true;
    }
    if (at_key)
        skipping_iter_step(&it->below, deleted);
    follow(it);
}
