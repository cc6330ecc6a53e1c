/* images.c - see images.h. */
#include "proto/archive/images.h"

#include <assert.h>

enum { PAGE_SIZE_AT = 8, PAGE_ROWS_AT = 12 };

void archive_seal_encode(const struct archive_seal *s, struct buf *out)
{
    buf_u64(out, s->id);
    buf_u64(out, s->version);
    buf_u64(out, s->clock_ms);
    slot_set_encode(&s->slots, out);
}

enum status archive_seal_decode(struct slice bytes, struct archive_seal *out)
{
    struct reader in = reader_of(bytes);

    out->id = reader_u64(&in);
    out->version = reader_u64(&in);
    out->clock_ms = reader_u64(&in);
    if (in.failed ||
        slot_set_decode(reader_bytes(&in, reader_left(&in)), &out->slots))
        return STATUS_CORRUPT;
    return STATUS_OK;
}

void archive_image_append(const struct archive_image *i, struct buf *out)
{
    buf_u16(out, i->slot);
    buf_u64(out, i->cut);
    buf_u64(out, i->since);
    copy_item_append(&i->item, out);
}

enum status archive_image_read(struct reader *in, struct archive_image *out)
{
    struct slot_set slots;

    out->slot = reader_u16(in);
    out->cut = reader_u64(in);
    out->since = reader_u64(in);
    if (copy_item_read(in, &out->item) != STATUS_OK || out->slot > SLOT_COUNT)
        return STATUS_BAD_MESSAGE;
    return out->item.kind == COPY_FLUSH
               ? slot_set_decode(out->item.value, &slots)
               : STATUS_OK;
}

int archive_image_compare(const struct archive_image *a,
                          const struct archive_image *b)
{
    if ((a->item.kind == COPY_FLUSH) != (b->item.kind == COPY_FLUSH))
        return a->item.kind == COPY_FLUSH ? -1 : 1;
    if (a->slot != b->slot)
        return a->slot < b->slot ? -1 : 1;
    if (a->cut != b->cut)
        return a->cut < b->cut ? -1 : 1;
    return (a->since > b->since) - (a->since < b->since);
}

/* The last flush of these slots. */
struct flush {
    uint32_t keyspace;
    uint64_t cut, since;
    struct slot_set slots;
};

/* Returns true for the keyspace's first flush. */
static bool add_flush(struct buf *flushes, const struct archive_image *i)
{
    struct flush *v = (void *)flushes->data;
    struct flush f = {get_be32(i->item.key.data + 1), i->cut, i->since};
    bool first = true;

    if (slot_set_decode(i->item.value, &f.slots) != STATUS_OK)
        assert(!"an image that was not checked");
    for (size_t k = 0; k < flushes->size / sizeof *v; k++) {
        if (v[k].keyspace != f.keyspace)
            continue;
        first = false;
        if (!memcmp(v[k].slots.bits, f.slots.bits, sizeof f.slots.bits)) {
            v[k] = f;
            return false;
        }
    }
    buf_append(flushes, &f, sizeof f);
    return first;
}

bool archive_image_admit(struct buf *flushes, const struct archive_image *i)
{
    const struct flush *v = (const void *)flushes->data;

    if (i->item.kind == COPY_FLUSH)
        return add_flush(flushes, i);
    if (i->slot == SLOT_COUNT || i->item.key.size < COPY_FLUSH_KEY_BYTES ||
        !(copy_item_is_data(&i->item) || copy_item_is_tree(&i->item)))
        return true;
    for (size_t k = 0; k < flushes->size / sizeof *v; k++)
        if (v[k].keyspace == get_be32(i->item.key.data + 1) &&
            slot_set_has(&v[k].slots, i->slot) &&
            (i->cut == v[k].cut ? i->since < v[k].since : i->cut < v[k].cut))
            return false;
    return true;
}

void archive_page_begin(uint64_t id, struct buf *out)
{
    assert(!out->size);
    buf_u64(out, id);
    buf_u32(out, 0);
}

void archive_page_end(struct slice next, struct buf *out)
{
    put_u32(out->data + PAGE_SIZE_AT, (uint32_t)(out->size - PAGE_ROWS_AT));
    buf_append(out, next.data, next.size);
}

enum status archive_page_decode(struct slice bytes, struct archive_page *out)
{
    struct reader in = reader_of(bytes);

    out->id = reader_u64(&in);
    out->rows = reader_bytes(&in, reader_u32(&in));
    out->next = reader_bytes(&in, reader_left(&in));
    if (in.failed || (out->next.size && !out->rows.size))
        return STATUS_BAD_MESSAGE;
    return STATUS_OK;
}
