/* archive_requests.c - see archive_requests.h. */
#include "node/core/history/archive_requests.h"

#include <stdlib.h>

#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/standby/fence_keeper.h"

enum { REPLY_BYTES_MAX = 4 * ARCHIVE_PAGE_BYTES }; /* per loop iteration */

struct archive_reply {
    struct archive_reply *next;
    struct buf value;
};

void archive_replies_turn(struct archive_replies *replies)
{
    while (replies->previous) {
        struct archive_reply *sent = replies->previous;
        replies->previous = sent->next;
        buf_release(&sent->value);
        free(sent);
    }
    *replies = (struct archive_replies){.previous = replies->current};
}

void archive_replies_release(struct archive_replies *replies)
{
    while (replies->current || replies->previous)
        archive_replies_turn(replies);
}

static bool is_write(struct slice value)
{
    struct archive_request request;
    struct standby_request standby;

    if (standby_request_decode(value, &standby) == STATUS_OK)
        return standby.kind != STANDBY_STATUS;
    return archive_request_decode(value, &request) == STATUS_OK &&
           request.kind != ARCHIVE_STATUS && request.kind != ARCHIVE_CUTS &&
           request.kind != ARCHIVE_STANDBY;
}

bool archive_requests_write(struct shard *s, struct replica *r,
                            const struct routed *q, struct effects *fx)
{
    static const struct session none;
    const struct operation o = {.op = OP_CUT_LOG, .argument = CUT_LOG_REQUEST,
                                .value = q->operation->value};
    struct routed write = *q;

    if (r->group)
        return fence_keeper_renew(s, r, q, fx);
    if (!is_write(o.value))
        return false;
    write.operation = &o;
    write.session = &none;
    write.asked = OP_ARCHIVE;
    if (s->stopping)
        replies_refuse(s, q->from, OP_ARCHIVE, 0, STATUS_NOT_LEADER, fx);
    else
        propose_write(s, r, &write, fx);
    return true;
}

static enum status read_value(struct shard *s, const struct replica *r,
                              struct slice bytes, struct buf *out)
{
    struct archive_request request;
    struct standby_status status;
    enum status st = archive_request_decode(bytes, &request);

    if (st != STATUS_OK || r->group)
        return STATUS_INVALID;
    if (request.kind == ARCHIVE_CUTS)
        return cut_log_page(&r->machine, &request, out);
    if (!role_driver_status(s, &status))
        return STATUS_NOT_LEADER;
    if (request.kind == ARCHIVE_STATUS && request.at.size &&
        !notice_board_post(&s->jobs->agent_notices, request.at, s->now))
        return STATUS_INVALID;
    if (request.kind == ARCHIVE_STANDBY)
        standby_status_encode(&status, out);
    else
        archive_status_encode(&status.archive, out);
    return STATUS_OK;
}

void archive_requests_read(struct shard *s, const struct replica *r,
                           const struct read *x, struct effects *fx)
{
    struct archive_replies *replies = &s->jobs->archive_replies;
    struct archive_reply *kept = xcalloc(1, sizeof *kept);
    struct reply reply = {.status = STATUS_BUSY};

    if (replies->bytes < REPLY_BYTES_MAX)
        reply.status =
            read_value(s, r, slice_of(x->key, x->key_size), &kept->value);
    kept->next = replies->current;
    replies->current = kept;
    replies->bytes += kept->value.size;
    reply.has_value = reply.status == STATUS_OK;
    if (reply.has_value)
        reply.value = buf_slice(&kept->value);
    replies_send(s, x->from, OP_ARCHIVE, &reply, fx);
}
