/* relay.h - the payload of RELAY: a request that is meant for another node.
 *
 *   u32 node | u16 message type | that message's payload
 *
 * The replies are those of the enclosed request. Pure. */
#ifndef PROTO_CODEC_RELAY_H
#define PROTO_CODEC_RELAY_H

#include "proto/base/bytes.h"

enum {
    RELAY_TO_LEADER = 0, /* placeholder for the node ID in a relayed WATCH */
    RELAY_HEADER_BYTES = 6,
};

struct relay_request {
    uint32_t node;
    uint16_t type;
    struct slice payload;
};

/* Writes the header to `out`, and returns it. */
static inline struct slice relay_header(uint8_t out[RELAY_HEADER_BYTES],
                                        uint32_t to, uint16_t type)
{
    put_u32(out, to);
    put_u16(out + 4, type);
    return slice_of(out, RELAY_HEADER_BYTES);
}

/* `m` points into `bytes`. Returns false if the header is truncated. */
static inline bool relay_request_decode(struct slice bytes,
                                        struct relay_request *m)
{
    struct reader r = reader_of(bytes);

    m->node = reader_u32(&r);
    m->type = reader_u16(&r);
    m->payload = reader_bytes(&r, reader_left(&r));
    return !r.failed;
}

#endif
