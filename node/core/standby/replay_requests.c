/* replay_requests.c - see replay_requests.h. */
#include "node/core/standby/replay_requests.h"

#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/standby/open_reads.h"
#include "node/machine/move/copy_page.h"
#include "node/machine/standby/replay_page.h"
#include "proto/backup/restore.h"
#include "proto/call/eval.h"

static void fail(struct shard *s, const struct routed *q, enum status status,
                 const char *detail, struct effects *fx)
{
    replies_send(s, q->from, OP_RESTORE,
                 &(struct reply){.status = status, .detail = detail}, fx);
}

static void send_position(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx)
{
    struct buf *value = &r->jobs->restore; /* the reply borrows it */
    struct reply reply = {.has_value = true};

    buf_clear(value);
    replay_position_encode(r->machine.replay.position, value);
    reply.value = buf_slice(value);
    replies_send(s, q->from, OP_RESTORE, &reply, fx);
}

/* Copies `page` without the records of dropped keyspaces. Proposes the settings
 * of the others, because a group counts keys only once it has those. */
static enum status admit_items(struct shard *s, struct replica *r,
                               struct slice page, struct buf *out,
                               struct effects *fx)
{
    uint32_t keyspace = EVAL_STORE_KEYSPACE;
    enum status st = STATUS_OK;
    struct copy_item i;

    buf_reserve(out, page.size);
    buf_append(out, page.data, COPY_HEAD_BYTES);
    for (struct copy_reader in = copy_reader_of(page); copy_next(&in, &i);) {
        const bool in_keyspace = i.kind == COPY_FLUSH ||
                                 (i.kind != COPY_HERE && i.mark < SLOT_COUNT);
        if (in_keyspace && get_be32(i.key.data + 1) != keyspace) {
            keyspace = get_be32(i.key.data + 1);
            st = keyspace == EVAL_STORE_KEYSPACE
                     ? STATUS_OK
                     : tenancy_admit(s, r, keyspace, fx);
        }
        if (st != STATUS_OK && st != STATUS_NO_KEYSPACE)
            return st;
        if (st == STATUS_OK || !in_keyspace)
            copy_item_append(&i, out);
    }
    return STATUS_OK;
}

static void propose_page(struct shard *s, struct replica *r,
                         const struct routed *q, struct slice page,
                         struct effects *fx)
{
    struct buf admitted = {0};
    const enum status st = admit_items(s, r, page, &admitted, fx);
    const struct operation o = {.op = OP_IMPORT, .value = buf_slice(&admitted)};
    struct routed own = *q;

    own.operation = &o;
    own.asked = OP_RESTORE;
    if (st == STATUS_OK)
        propose_write(s, r, &own, fx);
    else
        replies_refuse(s, q->from, OP_RESTORE, r->group, st, fx);
    buf_release(&admitted);
}

static struct buf page_of(const struct restore_request *request)
{
    const struct copy_head head = replay_page_head(request->version);
    struct buf page = {0};

    copy_head_write(&head, buf_grow(&page, COPY_HEAD_BYTES));
    buf_append(&page, request->items.data, request->items.size);
    return page;
}

static void take_page(struct shard *s, struct replica *r,
                      const struct routed *q,
                      const struct restore_request *request, struct effects *fx)
{
    struct buf page = page_of(request);
    struct copy_head head;

    if (page.size >
        COPY_PAGE_BYTES_MAX + value_limit_room(s->map->value_limit.peak_steps))
        fail(s, q, STATUS_TOO_LARGE,
             "the page is larger than the largest record", fx);
    else if (copy_check(buf_slice(&page), &head) != STATUS_OK ||
             replay_page_check(buf_slice(&page)) != STATUS_OK)
        fail(s, q, STATUS_CORRUPT, "the log file has an invalid record", fx);
    else if (s->map->level < copy_items_level(request->items) ||
             s->map->level < replay_page_level(buf_slice(&page)))
        fail(s, q, STATUS_WRONG_VERSION, COPY_NEEDS_UPGRADE, fx);
    else
        propose_page(s, r, q, buf_slice(&page), fx);
    buf_release(&page);
}

void replay_requests_serve(struct shard *s, struct replica *r,
                           const struct routed *q,
                           const struct restore_request *request,
                           struct effects *fx)
{
    /* This node's map may not show yet that the base has been loaded. */
    if (!mover_leads(r) || s->map->restoring)
        replies_refuse(s, q->from, OP_RESTORE, r->group, STATUS_UNAVAILABLE,
                       fx);
    else if (r->machine.gate.mode != GATE_STANDBY)
        fail(s, q, STATUS_NOT_MET, "the cluster is not a standby", fx);
    else if (s->nearly_full &&
             (!open_reads_are_held(r) || PLANTED(FULL_DISK_KEEPS_HOLD)))
        replies_refuse(s, q->from, OP_RESTORE, r->group, STATUS_DISK_FULL, fx);
    else if (request->what == RESTORE_POSITION)
        send_position(s, r, q, fx);
    else
        take_page(s, r, q, request, fx);
}

instant replay_requests_ease_at(const struct shard *s, struct replica *r)
{
    instant *held = &r->machine.replay.held;

    if (!(r->machine.open_slot.now & OPEN_HELD))
        return INSTANT_NEVER;
    if (!held->ms)
        *held = s->now;
    return r->role == GROUP_LEADER ? instant_add(*held, MS(REPLAY_HOLD_MS))
                                   : INSTANT_NEVER;
}

/* The entry precedes the next run, which starts only after this or an earlier
 * leader has applied the REPLAY_SHOW. */
void replay_requests_ease(struct shard *s, struct replica *r,
                          struct effects *fx)
{
    const struct replay_span span = {.epoch = r->machine.replay.first_epoch,
                                     .hold = REPLAY_EASE};
    struct operation o = {.op = OP_IMPORT};
    struct buf key = {0}, page;

    if (!instant_reached(s->now, replay_requests_ease_at(s, r)))
        return;
    r->machine.replay.held = s->now; /* to try again */
    if (r->applied < r->lead_floor)
        return;
    page = page_of(&(struct restore_request){0});
    replay_span_encode(&span, &key);
    copy_item_append(&(struct copy_item){COPY_HERE, REPLAY_NO_SLOT,
                                         buf_slice(&key), slice_str("")},
                     &page);
    o.value = buf_slice(&page);
    (void)propose_own(s, r, &o, RECEIVER_NONE, fx);
    buf_release(&key);
    buf_release(&page);
}
