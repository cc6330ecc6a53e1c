/* identity.c - see identity.h. */
#include "proto/identity.h"

#include <assert.h>
#include <stdlib.h>

/* A copy may be delayed a little longer than we wait; much less than what the
 * cluster accepts, as clocks differ. */
enum { LATER_MS = 30000, AHEAD_MS = SESSION_AHEAD_MAX_MS - 30000 };

void identity_init(struct identity *i, const uint8_t *client)
{
    *i = (struct identity){.next = 1};
    memcpy(i->client, client, sizeof i->client);
}

void identity_add(struct identity *i, struct request_id *id)
{
    *id = (struct request_id){.sequence = i->next++, .older = i->newest};
    if (i->newest)
        i->newest->newer = id;
    else
        i->oldest = id;
    i->newest = id;
}

void identity_forget(struct identity *i, struct request_id *id)
{
    if (!id->sequence)
        return;
    if (id->older)
        id->older->newer = id->newer;
    else
        i->oldest = id->newer;
    if (id->newer)
        id->newer->older = id->older;
    else
        i->newest = id->older;
    *id = (struct request_id){0};
}

void identity_pin(struct identity *i, struct request_id *id,
                  struct identity_pin *pin)
{
    if (pin->of == i && pin->id.sequence <= id->sequence)
        return;
    identity_unpin(pin);
    pin->of = i;
    pin->id = (struct request_id){
        .sequence = id->sequence, .older = id->older, .newer = id};
    *(id->older ? &id->older->newer : &i->oldest) = &pin->id;
    id->older = &pin->id;
}

void identity_unpin(struct identity_pin *pin)
{
    if (pin->of)
        identity_forget(pin->of, &pin->id);
    pin->of = NULL;
}

bool identity_took_effect(enum status answer)
{
    switch (answer) {
    case STATUS_INVALID:
    case STATUS_KEY_EMPTY:
    case STATUS_KEY_TOO_LARGE:
    case STATUS_VALUE_TOO_LARGE:
    case STATUS_TOO_LARGE:
    case STATUS_CROSS_GROUP:
    case STATUS_DENIED:
    case STATUS_QUOTA:
    case STATUS_WRONG_VERSION:
        return false;
    default:
        return status_retry(answer) != RETRY_SAFE;
    }
}

void identity_told(struct identity *i, instant now, uint64_t clock_ms)
{
    i->ahead = (int64_t)(clock_ms - now.ms);
    i->told = true;
}

void identity_guess(struct identity *i, instant now, uint64_t wall_ms)
{
    if (!i->told)
        i->ahead = (int64_t)(wall_ms - now.ms);
}

bool identity_mistimed(const struct request_id *id, enum status why,
                       uint64_t clock_ms)
{
    return clock_ms &&
           ((why == STATUS_INVALID &&
             id->not_after > clock_ms + SESSION_AHEAD_MAX_MS) ||
            (why == STATUS_EXPIRED && id->not_after < clock_ms));
}

/* At least as long as what was given up is; but a wrong idea of the time that
 * has been mended since must not stay in it. */
static uint64_t not_after(const struct identity *i, instant now,
                          duration remaining)
{
    uint64_t clock = now.ms + (uint64_t)i->ahead;
    uint64_t own = clock + MIN_OF(remaining.ms + LATER_MS, (uint64_t)AHEAD_MS);

    return MAX_OF(own, MIN_OF(i->open_until, clock + AHEAD_MS));
}

void identity_session(struct identity *i, struct request_id *id, instant now,
                      duration remaining, struct session *out)
{
    uint64_t oldest = i->oldest ? i->oldest->sequence : id->sequence;

    assert(id->sequence);
    *out = (struct session){.sequence = id->sequence};
    memcpy(out->client, i->client, sizeof out->client);
    out->acknowledged = MIN_OF(oldest, id->sequence);
    if (!id->not_after) {
        id->not_after = not_after(i, now, remaining);
        id->acknowledged = out->acknowledged;
    }
    out->not_after = id->not_after;
}

void identity_stamp(struct identity *i, struct request_id *id,
                    struct buf *payload, instant now, duration remaining)
{
    struct session s;

    assert(payload->size >= SESSION_BYTES);
    identity_session(i, id, now, remaining, &s);
    payload->size -= SESSION_BYTES;
    session_encode(&s, payload);
}

/* ---- writes that are given up ---- */

bool identity_is_decided(enum status answer, uint64_t clock_ms)
{
    if (!clock_ms || answer == STATUS_INVALID)
        return false;
    return status_retry(answer) == RETRY_NO || answer == STATUS_EXPIRED ||
           answer == STATUS_STALE_REQUEST;
}

void identity_has_copies(struct identity *i, const struct request_id *id)
{
    i->open_until = MAX_OF(i->open_until, id->not_after);
}

void identity_gave_up(struct identity *i, const struct request_id *id)
{
    i->gave_up = MAX_OF(i->gave_up, id->sequence);
    identity_has_copies(i, id);
}

void identity_answered(struct identity *i, const struct request_id *id,
                       enum status answer)
{
    if (answer != STATUS_EXPIRED)
        i->heard = MAX_OF(i->heard, id->acknowledged);
}

bool identity_is_open(const struct identity *i, instant now)
{
    return i->oldest ||
           i->open_until + LATER_MS >= now.ms + (uint64_t)i->ahead;
}

/* ---- one for each group ---- */

void identities_init(struct identities *s, const uint8_t *client)
{
    *s = (struct identities){0};
    memcpy(s->client, client, sizeof s->client);
}

void identities_release(struct identities *s)
{
    for (uint32_t i = 0; i < s->n; i++)
        free(s->v[i]);
    free(s->v);
    *s = (struct identities){0};
}

static struct identity *identity_new(const struct identities *s,
                                     uint32_t group)
{
    struct identity *i = xmalloc(sizeof *i);
    uint8_t client[sizeof s->client];

    memcpy(client, s->client, sizeof client);
    put_u32(client + 12, get_u32(client + 12) ^ group);
    identity_init(i, client);
    i->ahead = s->time.ahead;
    i->told = s->time.told;
    return i;
}

struct identity *identities_of(struct identities *s, uint32_t group)
{
    if (group >= s->n) {
        uint32_t n = group + 1;
        s->v = xrealloc(s->v, n * sizeof(struct identity *));
        memset(s->v + s->n, 0, (n - s->n) * sizeof(struct identity *));
        s->n = n;
    }
    if (!s->v[group])
        s->v[group] = identity_new(s, group);
    return s->v[group];
}
