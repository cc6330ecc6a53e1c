/* restore.c - see restore.h. */
#include "proto/backup/restore.h"

#include "proto/op/round.h"

void restore_request_encode(const struct restore_request *a, struct buf *out)
{
    buf_u32(out, (uint32_t)a->what);
    buf_u32(out, a->group);
    buf_u64(out, a->version);
    buf_u64(out, a->clock);
    buf_u32(out, a->flags);
    buf_u32(out, (uint32_t)a->at.size);
    buf_append(out, a->at.data, a->at.size);
    buf_append(out, a->items.data, a->items.size);
}

enum status restore_request_decode(struct slice bytes,
                                   struct restore_request *out)
{
    struct reader r = reader_of(bytes);
    uint32_t what = reader_u32(&r);

    *out = (struct restore_request){0};
    out->group = reader_u32(&r);
    out->version = reader_u64(&r);
    out->clock = reader_u64(&r);
    out->flags = reader_u32(&r);
    out->at = reader_bytes(&r, reader_u32(&r));
    out->items = reader_bytes(&r, reader_left(&r));
    if (r.failed)
        return STATUS_BAD_MESSAGE;
    out->what = (enum restore_what)what;
    return !what || what > RESTORE_WHAT_LAST || !out->group ||
                   out->flags & ~(unsigned)(RESTORE_LAST | RESTORE_REPLAY)
               ? STATUS_INVALID
               : STATUS_OK;
}

void restore_state_encode(const struct restore_state *s, struct buf *out)
{
    buf_u32(out, (uint32_t)s->phase);
    buf_u32(out, 0);
    buf_append(out, s->at.data, s->at.size);
}

enum status restore_state_decode(struct slice bytes, struct restore_state *out)
{
    struct reader r = reader_of(bytes);
    uint32_t phase = reader_u32(&r);

    if (reader_u32(&r) || r.failed || phase > RESTORE_DONE)
        return STATUS_BAD_MESSAGE;
    out->phase = (enum restore_phase)phase;
    out->at = reader_bytes(&r, reader_left(&r));
    return STATUS_OK;
}

uint64_t restore_version(uint64_t version, uint64_t clock_ms, uint64_t now_ms)
{
    enum { PER_MS_BITS = 20 };
    const uint64_t begin_ms = UINT64_C(1577836800000); /* 2020-01-01 UTC */
    const uint64_t span_ms = UINT64_C(1) << 42; /* 139 years; avoids overflow */
    const uint64_t least = UINT64_C(1) << 56;   /* floor for an unset clock */
    uint64_t line = MIN_OF(now_ms - MIN_OF(now_ms, begin_ms), span_ms);
    uint64_t age = MIN_OF(now_ms - MIN_OF(now_ms, clock_ms), span_ms);

    /* Return the higher of a version derived from the current time, and the
     * backup's version advanced by the backup's age. The latter can be higher
     * if a clock was ahead during an earlier restore. */
    return MAX_OF(MAX_OF(line << PER_MS_BITS, least),
                  version + ((age + 1) << PER_MS_BITS));
}

uint64_t restore_clock(uint64_t clock_ms, uint64_t real_ms)
{
    return real_ms && clock_ms > real_ms + GROUP_SKEW_MAX_MS ? real_ms
                                                             : clock_ms;
}
