/* page_bits.c - see page_bits.h. */
#include "proto/backup/page_bits.h"

enum { RUN_HEAD_BYTES = 4 };

bool page_bits_encode(const uint8_t *was, struct slice now, struct buf *out)
{
    const size_t first = out->size;
    size_t head = 0, end = 0; /* of the last run: in `out`, and in the page */

    if (now.size > PAGE_BITS_PAGE_MAX)
        return false;
    for (size_t i = 0; i < now.size; i++) {
        uint8_t old;

        while (was && i + 9 <= now.size &&
               get_u64(was + i) == get_u64(now.data + i))
            i += 8;
        old = was ? was[i] : 0;
        if (old & ~now.data[i]) {
            out->size = first;
            return false;
        }
        if (old == now.data[i])
            continue;
        if (!end || i - end > RUN_HEAD_BYTES) {
            head = out->size;
            buf_u16(out, (uint16_t)i);
            buf_u16(out, 0);
            end = i;
        }
        for (; end <= i; end++)
            buf_u8(out, end == i ? now.data[i] ^ old : 0);
        put_u16(out->data + head + 2,
                (uint16_t)(out->size - head - RUN_HEAD_BYTES));
    }
    return true;
}

size_t page_bits_end(struct slice runs)
{
    struct reader in = reader_of(runs);
    size_t end = 0;

    while (!in.failed && reader_left(&in)) {
        const size_t offset = reader_u16(&in), size = reader_u16(&in);

        reader_bytes(&in, size);
        end = MAX_OF(end, offset + size);
    }
    return in.failed || end > PAGE_BITS_PAGE_MAX ? 0 : end;
}

void page_bits_apply(struct slice runs, uint8_t *page)
{
    for (struct reader in = reader_of(runs); reader_left(&in);) {
        uint8_t *at = page + reader_u16(&in);
        const struct slice run = reader_bytes(&in, reader_u16(&in));

        for (size_t i = 0; i < run.size; i++)
            at[i] |= run.data[i];
    }
}
