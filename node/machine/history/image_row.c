/* image_row.c - see image_row.h. */
#include "node/machine/history/image_row.h"

enum { STATE_FORMAT = 1, STATE_ON = 1, STATE_BITS = 2 };

_Static_assert(IMAGE_PREFIX_BYTES + LAYOUT_DATA_PREFIX_BYTES + KEY_BYTES_MAX <=
                   LAYOUT_KEY_BYTES_MAX,
               "every key can have an image");

enum status image_key_parse(struct slice key, struct image_key *out)
{
    const uint8_t *at = key.data;

    if (key.size <= IMAGE_PREFIX_BYTES || at[0] != LAYOUT_HISTORY ||
        at[1] != HISTORY_IMAGE || at[20] > 1)
        return STATUS_CORRUPT;
    *out = (struct image_key){
        .cut = get_be64(at + 2),
        .slot = (uint16_t)(at[10] << 8 | at[11]),
        .since = get_be64(at + 12),
        .patch = at[20],
        .key = slice_of(at + IMAGE_PREFIX_BYTES, key.size - IMAGE_PREFIX_BYTES),
    };
    return out->slot <= IMAGE_SLOT_FLUSH ? STATUS_OK : STATUS_CORRUPT;
}

struct copy_item image_item(const struct image_key *k, struct slice value,
                            struct buf *scratch)
{
    struct copy_item item = {COPY_RECORD, 0, k->key, value};

    if (k->slot == IMAGE_SLOT_FLUSH) {
        item.kind = COPY_FLUSH;
    } else if (!value.size) {
        item.kind = COPY_GONE;
    } else if (k->patch) {
        item.kind = COPY_SAME;
    } else if (layout_is_page_key(k->key)) {
        buf_clear(scratch);
        buf_u16(scratch, k->slot);
        buf_append(scratch, value.data, value.size);
        item.value = buf_slice(scratch);
    }
    return item;
}

struct slice image_state_key(void)
{
    static const uint8_t key[] = {LAYOUT_HISTORY, HISTORY_KEPT, HISTORY_IMAGE};

    return slice_of(key, sizeof key);
}

void image_state_encode(const struct images *state, struct buf *out)
{
    buf_u8(out, STATE_FORMAT);
    buf_u8(out, (state->on ? STATE_ON : 0) | (state->bits ? STATE_BITS : 0));
    buf_u64(out, state->cut);
    buf_u64(out, state->sealed);
    buf_u64(out, state->trimmed);
    buf_u64(out, state->archived);
    buf_u64(out, state->since);
}

enum status image_state_decode(struct slice value, struct images *out)
{
    struct reader r = reader_of(value);
    uint8_t flags;

    if (reader_u8(&r) != STATE_FORMAT && !r.failed)
        return STATUS_WRONG_VERSION;
    flags = reader_u8(&r);
    out->on = flags & STATE_ON;
    out->bits = flags & STATE_BITS;
    out->cut = reader_u64(&r);
    out->sealed = reader_u64(&r);
    out->trimmed = reader_u64(&r);
    out->archived = reader_u64(&r);
    out->since = reader_u64(&r);
    return r.failed || reader_left(&r) ? STATUS_CORRUPT : STATUS_OK;
}
