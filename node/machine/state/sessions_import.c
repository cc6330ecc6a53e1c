/* sessions_import.c - imports cached replies during a slot move, or from a
 * standby's primary. See sessions.h. */
#include "node/machine/state/sessions_impl.h"

bool sessions_result_check(struct slice bytes)
{
    return bytes.size >= 16 &&
           session_reply_fits(get_u64(bytes.data),
                              slice_of(bytes.data + 16, bytes.size - 16));
}

void sessions_import_result(struct sessions *s, const uint8_t *id,
                            struct slice bytes, uint64_t clock)
{
    struct session q = {.sequence = get_u64(bytes.data),
                        .not_after = get_u64(bytes.data + 8)};
    uint32_t client = session_find(s, id);

    if (session_is_over(q.not_after, clock) ||
        (client != SESSION_NOBODY &&
         (session_result(s, client, q.sequence) ||
          q.sequence < s->clients[client].acknowledged)))
        return;
    memcpy(q.client, id, sizeof q.client);
    buf_append(sessions_remember(s, &q), bytes.data + 16, bytes.size - 16);
    sessions_remembered(s, &q);
}

void sessions_import_client(struct sessions *s, const uint8_t *id,
                            uint64_t acknowledged, uint64_t not_after_max,
                            uint64_t clock)
{
    uint32_t client = session_find(s, id);
    struct session_client *c;

    if (session_is_over(not_after_max, clock))
        return;
    if (client == SESSION_NOBODY) {
        if (!acknowledged)
            /* Do not create a session for a client with no acknowledgements. */
            return;
        client = session_add(s, id);
    }
    c = &s->clients[client];
    if (acknowledged <= MAX_OF(c->acknowledged, c->touched ? c->told : 0) &&
        not_after_max <= c->not_after_max)
        return;
    session_touch(s, client, acknowledged);
    /* Make this entry write a session record, which persists the client's
     * acknowledgement and latest retry deadline. */
    c->not_after_max = MAX_OF(c->not_after_max, not_after_max);
    session_later(s, client);
    if (!c->open)
        c->open = session_record_append(s, c);
}

/* ---- a standby ---- */

static void inherit_open_record(struct sessions *s, const uint8_t *id)
{
    const uint32_t client = session_find(s, id);

    if (client != SESSION_NOBODY && s->clients[client].open)
        session_inherit(s, &s->clients[client]);
}

static bool has_reply(const struct session_row *row, struct slice reply)
{
    const uint8_t *at = row->record->bytes.data + row->offset;

    return slice_equal(slice_of(at + RESULT_HEADER, get_u32(at + 16)), reply);
}

void sessions_inherit_result(struct sessions *s, const uint8_t *id,
                             struct slice bytes, uint64_t clock,
                             struct write_set *set)
{
    const uint64_t sequence = get_u64(bytes.data);
    const uint32_t client = session_find(s, id);
    const struct session_row *row = NULL;

    if (session_is_over(get_u64(bytes.data + 8), clock))
        return;
    if (client != SESSION_NOBODY && sequence >= s->clients[client].acknowledged)
        row = session_result(s, client, sequence);
    if (row && !has_reply(row, slice_of(bytes.data + 16, bytes.size - 16)))
        session_result_remove(s, *row, set);
    sessions_import_result(s, id, bytes, clock);
    inherit_open_record(s, id);
}

void sessions_inherit_client(struct sessions *s, const uint8_t *id,
                             uint64_t acknowledged, uint64_t not_after_max,
                             uint64_t clock)
{
    sessions_import_client(s, id, acknowledged, not_after_max, clock);
    inherit_open_record(s, id);
}
