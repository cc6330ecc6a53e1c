/* guard_record.c - see guard_record.h. */
#include "node/machine/state/guard_record.h"

static bool is_live(struct slice record, uint64_t clock_ms,
                    struct layout_fence *f)
{
    return layout_fence_parse(record, f) == STATUS_OK &&
           f->drop_after_ms > clock_ms;
}

bool fence_refuses(struct slice record, uint64_t token, uint64_t clock_ms)
{
    struct layout_fence f;

    return is_live(record, clock_ms, &f) &&
           (token < f.fence || record.data[0] == LAYOUT_ONCE_FORMAT);
}

enum guard_verdict once_verdict(struct slice record, const struct once *once,
                                uint64_t clock_ms)
{
    struct layout_fence f;

    if (!is_live(record, clock_ms, &f))
        return GUARD_RAN;
    return record.size >= ONCE_HEAD_BYTES &&
                   !memcmp(record.data + LAYOUT_FENCE_BYTES, once->fingerprint,
                           ONCE_DIGEST_BYTES)
               ? GUARD_REPEATED
               : GUARD_REUSED;
}

enum status once_record_reply(struct slice record, struct operation_reply *out)
{
    struct reader r = reader_of(record);

    reader_bytes(&r, ONCE_HEAD_BYTES);
    if (r.failed ||
        operation_reply_decode(slice_of(r.at, reader_left(&r)), out) ||
        !status_known(out->status) || status_retry(out->status) != RETRY_NO)
        return STATUS_BAD_MESSAGE;
    out->repeated = true;
    return STATUS_OK;
}

bool once_keeps(const struct once *once, enum status st, bool changed)
{
    return session_may_continue(st) && st != STATUS_QUOTA &&
           st != STATUS_NO_KEYSPACE &&
           (changed || !(once->flags & ONCE_IF_CHANGED));
}

void once_record_write(uint8_t *at, const struct once *once,
                       const struct operation_reply *reply, uint64_t clock_ms)
{
    layout_fence_write(at, &(struct layout_fence){
                               .drop_after_ms = clock_ms + ONCE_RECORD_MS});
    at[0] = LAYOUT_ONCE_FORMAT;
    memcpy(at + LAYOUT_FENCE_BYTES, once->fingerprint, ONCE_DIGEST_BYTES);
    operation_reply_write(reply, at + ONCE_HEAD_BYTES);
}
