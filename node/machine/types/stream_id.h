/* stream_id.h - the id of a stream's entry: "milliseconds-number".
 *
 * As one number, the milliseconds above; as an element's name, its 16 bytes
 * big-endian. Pure. */
#ifndef NODE_MACHINE_TYPES_STREAM_ID_H
#define NODE_MACHINE_TYPES_STREAM_ID_H

#include "proto/base/bytes.h"

typedef unsigned __int128 stream_id;

#define STREAM_ID_MAX (~(stream_id)0)
enum { STREAM_ID_BYTES = 16 };

static inline stream_id stream_id_of(uint64_t ms, uint64_t number)
{
    return (stream_id)ms << 64 | number;
}

/* "7-1", or "7", which has the number `missing`. False: it is none. */
bool stream_id_parse(struct slice text, uint64_t missing, stream_id *out);
/* Append it to an answer, as text. */
void stream_id_answer(struct buf *out, stream_id id);

/* As a name, in `at`; and back (0 if it is none). */
struct slice stream_id_name(uint8_t at[STREAM_ID_BYTES], stream_id id);
stream_id stream_id_named(struct slice name);

#endif
