/* plan_reply.h - what the leader of the meta group says to PLAN: what changes
 * in the cluster by itself, what waits, and what comes next.
 *
 * Lines are for people; their numbers for programs. Pure. */
#ifndef PROTO_CODEC_PLAN_REPLY_H
#define PROTO_CODEC_PLAN_REPLY_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"

enum { PLAN_LINES_MAX = 1000, PLAN_TEXT_MAX = 191 };

enum plan_line_kind {
    PLAN_LINE_NOW = 1,  /* under way */
    PLAN_LINE_WAITING,  /* for what the text says: nothing is done meanwhile */
    PLAN_LINE_NEXT,     /* comes then, if all goes well */
};

struct plan_line {
    enum plan_line_kind kind;
    uint32_t node, group;  /* what it is about; 0: no certain one (a group 0
                              has a replica) */
    uint64_t replica;
    uint64_t in_ms;        /* so long until it is done; 0: at once, or nobody
                              knows */
    uint64_t bytes;        /* of a replica that is made: of its data; 0: none,
                              or nobody knows */
    uint64_t come;         /* ... of which have come. Not sent: its node's
                              status has it */
    uint64_t move;         /* a move of slots that is under way: how far it is,
                              or why it waits. 0: about none */
    uint32_t pass;         /* ... that it copies; 0: none, or nobody knows */
    uint64_t copied;       /* ... bytes of keys and values that have come */
    char text[PLAN_TEXT_MAX + 1];
};

/* Zero-initialised is empty. */
struct plan_reply {
    uint64_t epoch;        /* of the map */
    bool paused;           /* nothing is moved or replaced */
    bool cut;              /* there are more than these */
    struct plan_line *lines;
    unsigned n;
};
void plan_reply_release(struct plan_reply *m);

/* Append one; beyond PLAN_LINES_MAX it is only noted that there are more. */
void plan_reply_add(struct plan_reply *m, const struct plan_line *about,
                    const char *fmt, ...) PRINTF(3, 4);

/* As a PlanReply message (client.proto). */
void plan_reply_encode(const struct plan_reply *m, struct buf *out);
/* BAD_MESSAGE: `out` is empty. */
MUST_CHECK enum status plan_reply_decode(struct slice bytes,
                                         struct plan_reply *out);

#endif
