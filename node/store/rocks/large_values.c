/* large_values.c - see large_values.h. */
#include "node/store/rocks/large_values.h"

#include <assert.h>

void large_values_head_write(uint8_t *at, size_t size, struct slice begin)
{
    assert(size > LARGE_VALUES_BYTES && size <= UINT32_MAX);
    assert(begin.size >= LARGE_VALUES_BEGIN_BYTES);
    at[0] = LAYOUT_VALUE_APART;
    put_u32(at + 1, (uint32_t)size);
    memcpy(at + 5, begin.data, LARGE_VALUES_BEGIN_BYTES);
}

void large_values_key(struct buf *out, struct slice key)
{
    buf_clear(out);
    buf_u8(out, LARGE_VALUES_KIND);
    buf_append(out, key.data, key.size);
}

struct slice large_values_end(void)
{
    static const uint8_t end[1] = {LARGE_VALUES_KIND + 1};

    return slice_of(end, sizeof end);
}
