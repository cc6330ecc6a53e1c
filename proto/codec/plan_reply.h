/* plan_reply.h - the meta group leader's reply to PLAN: the automatic changes
 * that are running, blocked or planned.
 *
 * Each line has text for people and numeric fields for programs. Pure. */
#ifndef PROTO_CODEC_PLAN_REPLY_H
#define PROTO_CODEC_PLAN_REPLY_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"

enum { PLAN_LINES_MAX = 1000, PLAN_TEXT_MAX = 191 };

enum plan_line_kind {
    PLAN_LINE_NOW = 1,  /* in progress */
    PLAN_LINE_WAITING,  /* blocked, for the reason in the text */
    PLAN_LINE_NEXT,     /* planned, but not started */
};

struct plan_line {
    enum plan_line_kind kind;
    /* The line's subject, or 0; group 0 means the meta group if `replica` is
     * set. */
    uint32_t node, group;
    uint64_t replica;
    uint64_t in_ms;        /* time remaining; 0: none or unknown */
    uint64_t bytes;        /* data size of a new replica; 0: none or unknown */
    /* Bytes that the replica has received; not sent here, but taken from its
     * node's status. */
    uint64_t come;
    /* Id of the slot move that the line describes, or 0. */
    uint64_t move;
    uint32_t pass;         /* the move's copy pass; 0: none or unknown */
    uint64_t copied;       /* key and value bytes that the move has copied */
    char text[PLAN_TEXT_MAX + 1];
};

/* Zero-initialised is empty. */
struct plan_reply {
    uint64_t epoch;        /* map epoch */
    bool paused;           /* automatic moves and replacements are paused */
    bool cut;              /* the list is truncated */
    struct plan_line *lines;
    unsigned n;
    /* Not lines, because scripts wait until there are none. */
    char advice[PLAN_TEXT_MAX + 1];
    char leaders[PLAN_TEXT_MAX + 1]; /* whether they follow their clients */
};
void plan_reply_release(struct plan_reply *m);

/* Appends a line, or sets `cut` if there are already PLAN_LINES_MAX. */
void plan_reply_add(struct plan_reply *m, const struct plan_line *about,
                    const char *fmt, ...) PRINTF(3, 4);

/* Encodes a PlanReply message (client.proto). */
void plan_reply_encode(const struct plan_reply *m, struct buf *out);
/* Fails with BAD_MESSAGE, leaving `out` empty. */
enum status plan_reply_decode(struct slice bytes, struct plan_reply *out);

#endif
