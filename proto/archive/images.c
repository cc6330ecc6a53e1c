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
    out->slot = reader_u16(in);
    out->cut = reader_u64(in);
    out->since = reader_u64(in);
    if (copy_item_read(in, &out->item) != STATUS_OK || out->slot > SLOT_COUNT)
        return STATUS_BAD_MESSAGE;
    return STATUS_OK;
}

int archive_image_compare(const struct archive_image *a,
                          const struct archive_image *b)
{
    if (a->slot != b->slot)
        return a->slot < b->slot ? -1 : 1;
    if (a->cut != b->cut)
        return a->cut < b->cut ? -1 : 1;
    return (a->since > b->since) - (a->since < b->since);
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
