/* large_values.c - see large_values.h. */
#include "node/store/rocks/large_values.h"

#include <assert.h>

void apart_head_write(uint8_t *at, size_t size, struct slice begin)
{
    assert(size > APART_BYTES && size <= UINT32_MAX);
    assert(begin.size >= APART_BEGIN_BYTES);
    at[0] = LAYOUT_VALUE_APART;
    put_u32(at + 1, (uint32_t)size);
    memcpy(at + 5, begin.data, APART_BEGIN_BYTES);
}

void apart_key(struct buf *out, struct slice key)
{
    buf_clear(out);
    buf_u8(out, APART_KIND);
    buf_append(out, key.data, key.size);
}

struct slice apart_end(void)
{
    static const uint8_t end[1] = {APART_KIND + 1};

    return slice_of(end, sizeof end);
}
