/* value_limit.h - a cluster's limit on the size of a string or an element.
 *
 * It is VALUE_BYTES_MAX unless an operator raises it (MAP_VALUE_LIMIT, feature
 * level 9). Three bounds must be kept apart:
 *
 *   the limit   decides what may be written now
 *   its peak    decides what may be read, returned, moved and restored, so that
 *               lowering the limit strands no value
 *   the formats have LARGE_VALUE_ROOM more than in earlier releases, whatever
 *               the limit: frames, log entries and store records
 *
 * Pure. */
#ifndef PROTO_VALUE_LIMIT_H
#define PROTO_VALUE_LIMIT_H

#include <stddef.h>
#include <stdint.h>

#include "proto/limits.h"

enum {
    VALUE_LIMIT_STEPS_MAX = 7,
    LARGE_VALUE_BYTES_MAX = (VALUE_LIMIT_STEPS_MAX + 1) * VALUE_BYTES_MAX,
    /* A command's other arguments, beside an element of a raised limit. */
    LARGE_VALUE_ARGUMENTS = 64 << 10,
    LARGE_VALUE_ROOM =
        LARGE_VALUE_BYTES_MAX - VALUE_BYTES_MAX + LARGE_VALUE_ARGUMENTS,
    LARGE_FRAME_PAYLOAD_MAX = FRAME_PAYLOAD_MAX + LARGE_VALUE_ROOM,
};

/* In steps of VALUE_BYTES_MAX above the default, so zero is the default. */
struct value_limit {
    uint8_t steps;
    uint8_t peak_steps; /* the highest that `steps` has been */
};

static inline size_t value_limit_bytes(struct value_limit l)
{
    return (l.steps + 1u) * (size_t)VALUE_BYTES_MAX;
}

static inline size_t value_limit_peak(struct value_limit l)
{
    return (l.peak_steps + 1u) * (size_t)VALUE_BYTES_MAX;
}

/* Returns what to add to a bound that holds one value of the default size, so
 * that it holds one of `steps`. */
static inline size_t value_limit_room(unsigned steps)
{
    return steps ? steps * (size_t)VALUE_BYTES_MAX + LARGE_VALUE_ARGUMENTS : 0;
}

#endif
