/* stream_id.c - see stream_id.h. */
#include "node/machine/types/stream_id.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>

#include "node/machine/calls/call.h"
#include "proto/call/answer.h"

static bool parse_number(const uint8_t *at, size_t size, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < size; i++)
        if (at[i] < '0' || at[i] > '9' || ckd_mul(out, *out, 10) ||
            ckd_add(out, *out, at[i] - '0'))
            return false;
    return size;
}

bool stream_id_parse(struct slice text, uint64_t missing, stream_id *out)
{
    const uint8_t *dash = text.size ? memchr(text.data, '-', text.size) : NULL;
    size_t size = dash ? (size_t)(dash - text.data) : text.size;
    uint64_t ms, number = missing;

    pause_point(1 + text.size / 16);
    if (!parse_number(text.data, size, &ms) ||
        (dash && !parse_number(dash + 1, text.size - size - 1, &number)))
        return false;
    *out = stream_id_of(ms, number);
    return true;
}

void stream_id_answer(struct buf *out, stream_id id)
{
    char text[48];

    snprintf(text, sizeof text, "%" PRIu64 "-%" PRIu64, (uint64_t)(id >> 64),
             (uint64_t)id);
    answer_bytes(out, slice_str(text));
}

struct slice stream_id_name(uint8_t at[STREAM_ID_BYTES], stream_id id)
{
    put_be64(at, (uint64_t)(id >> 64));
    put_be64(at + 8, (uint64_t)id);
    return slice_of(at, STREAM_ID_BYTES);
}

stream_id stream_id_named(struct slice name)
{
    return name.size == STREAM_ID_BYTES
               ? stream_id_of(get_be64(name.data), get_be64(name.data + 8))
               : 0;
}
