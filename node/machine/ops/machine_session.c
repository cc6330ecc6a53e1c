/* machine_session.c - commands with a session: at most once; and clients that
 * leave. See sessions.h. */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "proto/base/planted.h"

/* A remembered reply as a result; its value goes to the step's own buffer. */
static enum status recall(struct machine_step *s, struct slice bytes,
                          struct result *r)
{
    struct operation_reply m;
    enum status st = operation_reply_decode(bytes, &m);

    if (st != STATUS_OK)
        return st;
    *r = (struct result){
        .status = m.status,
        .version = m.version,
        .expire_at = m.expire_at,
        .clock = m.clock,
        .argument = m.argument,
        .repeated = m.repeated,
    };
    if (!m.has_value)
        return STATUS_OK;
    r->value = (struct piece){.where = PIECE_OUT,
                              .size = (uint32_t)m.value.size,
                              .offset = s->out.size};
    pause_append(&s->out, m.value);
    return STATUS_OK;
}

bool machine_session_first(struct machine *m, struct machine_step *s,
                           const struct session *q, struct result *r)
{
    struct slice reply;
    enum status st =
        sessions_look(&m->sessions, q, s->clock_ms, s->entry.level, &reply);

    if (st == STATUS_OK || (PLANTED(RETRY_RUNS_AGAIN) && st == STATUS_EXISTS))
        return true;
    *r = (struct result){.status = st, .clock = s->clock_ms};
    /* An entry's first one always fits, however small its room is set. */
    if (st == STATUS_EXISTS && s->out.size > s->entry_out &&
        !machine_reply_room(s, reply.size)) {
        r->status = STATUS_BUSY; /* it is still remembered the next time */
        return false;
    }
    /* What is remembered was encoded by us, or checked when it was loaded. */
    if (st == STATUS_EXISTS && recall(s, reply, r) != STATUS_OK)
        assert(!"a first result that cannot be read");
    return false;
}

/* Like operation_reply_encode(), but may pause. The value comes last. */
static void encode(struct operation_reply reply, struct buf *out)
{
    enum { VALUE_SIZE_AT = 4 };
    const struct slice value = reply.value;
    const size_t at = out->size;

    reply.value.size = 0;
    operation_reply_encode(&reply, out);
    put_u32(out->data + at + VALUE_SIZE_AT, (uint32_t)value.size);
    pause_append(out, value);
}

void machine_session_remember(struct machine *m, struct machine_step *s,
                              const struct session *q, const struct result *r)
{
    /* What changed nothing and may be tried again is no result. Nor is that its
     * keyspace has gone: there may be a new one of that name, and a door that
     * did not know has it tried again (replies_no_keyspace()). */
    if (status_retry(r->status) == RETRY_SAFE || r->open ||
        r->status == STATUS_NO_KEYSPACE || PLANTED(RETRY_RUNS_AGAIN))
        return;
    encode(machine_reply(s, r), sessions_remember(&m->sessions, q));
    sessions_remembered(&m->sessions, q);
}

enum status machine_leave_known(const struct machine *m,
                                const struct operation *o)
{
    (void)m;
    return o->value.size % LEAVE_ID_BYTES ||
                   o->value.size > (size_t)LEAVE_IDS_MAX * LEAVE_ID_BYTES
               ? STATUS_WRONG_VERSION
               : STATUS_OK;
}

void machine_leave(struct doing *d, const struct operation *o,
                   struct result *r)
{
    (void)r;
    for (size_t at = 0; at < o->value.size; at += LEAVE_ID_BYTES)
        sessions_leave(&d->m->sessions, o->value.data + at, &d->s->set);
    sessions_widen(&d->m->sessions, &d->s->set);
}
