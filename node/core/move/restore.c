/* restore.c - see restore.h. */
#include "node/core/move/restore.h"

#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/machine/move/copy_page.h"
#include "proto/backup/restore.h"

static void answer(struct shard *s, const struct routed *q, enum status status,
                   const char *detail, struct effects *fx)
{
    const struct reply r = {.status = status, .detail = detail};

    replies_send(s, q->from, OP_RESTORE, &r, fx);
}

/* Proposes `op`. The client of `q` gets its reply when that is applied. */
static void propose(struct shard *s, struct replica *r, const struct routed *q,
                    enum op op, struct slice value, struct effects *fx)
{
    const struct operation o = {.op = op, .value = value};
    struct routed own = *q;

    own.operation = &o;
    own.asked = OP_RESTORE;
    propose_write(s, r, &own, fx);
}

/* ---- restore state ---- */

static enum restore_phase phase_of(const struct move *m)
{
    if (m->phase == MOVE_NONE)
        return m->last < RESTORE_MOVE ? RESTORE_NOTHING : RESTORE_DONE;
    if (m->id != RESTORE_MOVE)
        return RESTORE_DONE;
    /* A group that already owns its slots is not reported as done: it still
     * needs the final step of the slot move that implements the restore. */
    return m->whole || m->phase == MOVE_TAKEN ? RESTORE_WHOLE
                                              : RESTORE_COPYING;
}

static void send_state(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx)
{
    const struct move *m = &r->machine.move;
    const struct restore_state state = {phase_of(m), buf_slice(&m->at)};
    struct buf *text = &r->jobs->restore; /* the reply borrows it */
    struct reply reply = {.status = STATUS_OK, .has_value = true};

    buf_clear(text);
    restore_state_encode(&state, text);
    reply.value = buf_slice(text);
    replies_send(s, q->from, OP_RESTORE, &reply, fx);
}

/* ---- steps ---- */

static void step(struct shard *s, struct replica *r, const struct routed *q,
                 enum move_step_kind kind, struct effects *fx)
{
    struct move_step next = {.kind = kind, .id = RESTORE_MOVE, .pass = 1};
    struct slot_set slots = {0};
    struct buf value = {0};

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        if (s->map->owner[i] == r->group)
            slot_set_add(&slots, i);
    if (kind == MOVE_STEP_IN)
        next.slots = slots.bits;
    move_step_encode(&next, &value);
    propose(s, r, q, OP_MOVE, buf_slice(&value), fx);
    buf_release(&value);
}

static void page(struct shard *s, struct replica *r, const struct routed *q,
                 const struct restore_request *ask, struct effects *fx)
{
    const struct copy_head head = {
        .flags = COPY_FROZEN | (ask->flags & RESTORE_LAST ? COPY_END : 0) |
                 (ask->flags & RESTORE_REPLAY ? COPY_REPLAY : 0),
        .pass = 1,
        .move = RESTORE_MOVE,
        .after = copy_cursor_hash(ask->at),
        .clock = ask->clock,
        .version = ask->version,
    };
    struct copy_head read;
    struct buf value = {0};

    copy_head_write(&head, buf_grow(&value, COPY_HEAD_BYTES));
    buf_append(&value, ask->items.data, ask->items.size);
    if (value.size >
        COPY_PAGE_BYTES_MAX + value_limit_room(s->map->value_limit.peak_steps))
        answer(s, q, STATUS_TOO_LARGE,
               "a page of the backup is larger than the largest record", fx);
    else if (copy_check(buf_slice(&value), &read) != STATUS_OK)
        answer(s, q, STATUS_CORRUPT, "not valid backup records", fx);
    else if (s->map->level < copy_items_level(ask->items))
        answer(s, q, STATUS_WRONG_VERSION, COPY_NEEDS_UPGRADE, fx);
    else
        propose(s, r, q, OP_IMPORT, buf_slice(&value), fx);
    buf_release(&value);
}

/* Returns why the restore can never complete, or NULL. Only earlier releases
 * let a cluster get into these states. */
static const char *why_impossible(const struct shard *s,
                                  const struct replica *r)
{
    /* A recovery gives a group its slots even if their data is incomplete, so
     * the restore cannot continue after one. */
    if (s->map->recovered || r->machine.move.last > RESTORE_MOVE)
        return "it was recovered before the restore had finished: create a new "
               "cluster";
    for (unsigned i = 0; i < s->map->n_keyspaces; i++)
        if (s->map->keyspaces[i].state == KEYSPACE_ACTIVE &&
            keyspaces_is_purged(&r->machine.keyspaces, s->map->keyspaces[i].id))
            return "a dropped keyspace had an id that the backup uses: create "
                   "a new cluster";
    return NULL;
}

void restore_serve(struct shard *s, struct replica *r, const struct routed *q,
                   struct effects *fx)
{
    enum move_phase phase = r->machine.move.phase;
    const char *why = why_impossible(s, r);
    struct restore_request ask;

    if (restore_request_decode(q->operation->value, &ask) != STATUS_OK)
        answer(s, q, STATUS_INVALID, NULL, fx);
    else if (!s->map->restoring)
        answer(s, q, STATUS_DENIED, "the cluster was not created with `cluster "
               "init --for-restore`, or has already been restored", fx);
    else if (!mover_leads(r) || /* earlier entries are not applied yet */
             (ask.what == RESTORE_BEGIN && s->map->epoch < ask.version))
        replies_refuse(s, q->from, OP_RESTORE, r->group, STATUS_UNAVAILABLE,
                       fx);
    else if (why)
        answer(s, q, STATUS_DENIED, why, fx);
    else if (ask.what == RESTORE_STATE)
        send_state(s, r, q, fx);
    else if (ask.what == RESTORE_BEGIN)
        step(s, r, q, MOVE_STEP_IN, fx);
    else if (ask.what == RESTORE_PAGE)
        page(s, r, q, &ask, fx);
    else
        step(s, r, q, phase == MOVE_TAKEN ? MOVE_STEP_CLEAN : MOVE_STEP_TAKE,
             fx);
}

bool restore_refuses(struct shard *s, const struct request *q,
                     struct effects *fx)
{
    enum op op = q->operation.op;
    const bool standby = s->map->role.kind == CLUSTER_STANDBY;
    const bool catching_up = s->map->role.catching_up;
    const struct reply r = {
        .status = STATUS_UNAVAILABLE,
        .detail = standby
                      ? "this standby has not loaded the archive yet"
                      : "this new cluster is waiting for `coatcheck restore`"};

    /* Keyspace changes are refused too: the backup assigns the keyspace IDs,
     * and a dropped ID can never hold records again. */
    if ((!s->map->restoring && !catching_up) || op == OP_RESTORE ||
        (standby && op == OP_ARCHIVE) ||
        (operation_is(op, KIND_META) && (op != OP_KEYSPACE || catching_up)))
        return false;
    replies_send(s, q->from, op, &r, fx);
    return true;
}
