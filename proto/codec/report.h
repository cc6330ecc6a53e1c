/* report.h - the payload of REPORT, with which a client lets nodes count each
 * of its requests once, although a request may take many attempts.
 *
 *   u8 event | u8 operation | u8 status | u32 elapsed milliseconds
 *
 * Only REPORT_ENDED uses the last three fields, except that REPORT_ERRORS has
 * flags in place of the operation. Pure. */
#ifndef PROTO_CODEC_REPORT_H
#define PROTO_CODEC_REPORT_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum { REPORT_BYTES = 7 };

enum report_event {
    /* The client reports all of this connection's errors itself. */
    REPORT_ERRORS = 1,
    /* The client reports the next request itself, because it is ... */
    REPORT_LATE = 2,  /* ... a first attempt that has waited in the client */
    REPORT_RETRY = 3, /* ... a further attempt */
    /* A request that no node has counted has ended. */
    REPORT_ENDED = 4,
    /* The connection has no unanswered request. Once the user's rate refuses
     * one, the node refuses all until the next such report, so that none
     * overtakes it. */
    REPORT_DRAINED = 5,
};

/* The client accepts frames of LARGE_FRAME_PAYLOAD_MAX; PROGRESS frames. */
enum { REPORT_TAKES_LARGE = 1, REPORT_TAKES_PROGRESS = 2 };

/* PROGRESS lists the u32 IDs of the groups that are working off a backlog. With
 * this bit, an entry is about stale reads at the node that sends it. */
#define PROGRESS_STALE (UINT32_C(1) << 31)

struct client_report {
    uint8_t event, op, status;
    uint32_t elapsed_ms;
};

/* A missing key and an unmet condition are normal results. */
static inline bool report_is_error(enum status status)
{
    return status != STATUS_OK && status != STATUS_NOT_FOUND &&
           status != STATUS_NOT_MET;
}

/* Writes `m` to `out`, and returns the bytes. */
static inline struct slice report_encode(struct client_report m,
                                         uint8_t out[REPORT_BYTES])
{
    out[0] = m.event;
    out[1] = m.op;
    out[2] = m.status;
    put_u32(out + 3, m.elapsed_ms);
    return slice_of(out, REPORT_BYTES);
}

/* Returns false if `bytes` is truncated. Later releases may append fields. */
static inline bool report_decode(struct slice bytes, struct client_report *m)
{
    struct reader r = reader_of(bytes);

    m->event = reader_u8(&r);
    m->op = reader_u8(&r);
    m->status = reader_u8(&r);
    m->elapsed_ms = reader_u32(&r);
    return !r.failed;
}

#endif
