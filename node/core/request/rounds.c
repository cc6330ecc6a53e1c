/* rounds.c - see rounds.h. */
#include "node/core/request/rounds.h"
#include "proto/base/planted.h"

#include <stdlib.h>

void rounds_release(struct rounds *r)
{
    free(r->asked);
    free(r->next);
    *r = (struct rounds){0};
}

void rounds_ask(struct rounds *r, uint32_t group, uint64_t replica,
                uint64_t term, uint64_t seq)
{
    if (r->n_next == r->cap_next) {
        r->cap_next = r->cap_next ? r->cap_next * 2 : 16;
        r->next = xrealloc(r->next, r->cap_next * sizeof *r->next);
    }
    r->next[r->n_next++] = (struct round_entry){group, replica, term, seq};
}

bool rounds_send(struct rounds *r, instant now, duration lost,
                 struct buf *out)
{
    struct round_entry *rows = r->asked;
    unsigned cap = r->cap_asked;
    size_t begun;

    if (!r->n_next)
        return false;
    if (r->in_flight &&
        instant_since(now, r->sent).ms < MAX_OF(lost.ms, r->patience.ms))
        return false;
    r->took = rounds_lag(r, now);
    r->asked = r->next;
    r->n_asked = r->n_next;
    r->cap_asked = r->cap_next;
    r->next = rows;
    r->n_next = 0;
    r->cap_next = cap;

    begun = item_begin(out, ITEM_READ_ROUND);
    buf_u64(out, ++r->id);
    buf_u32(out, r->n_asked);
    for (unsigned i = 0; i < r->n_asked; i++) {
        buf_u32(out, r->asked[i].group);
        buf_u64(out, r->asked[i].term);
        buf_u64(out, r->asked[i].replica);
    }
    item_end(out, begun);
    r->in_flight = true;
    r->sent = now;
    return true;
}

static void wait_twice(struct rounds *r, uint64_t ms)
{
    r->patience = MS(MIN_OF(2 * ms, (uint64_t)ROUND_LOST_MS_MAX));
}

bool rounds_answer(struct rounds *r, instant now, struct slice body,
                   rounds_confirm *confirm, void *arg)
{
    struct reader in = reader_of(body);
    uint64_t id = reader_u64(&in);
    uint32_t n = reader_u32(&in);
    struct slice yes = reader_bytes(&in, n);

    if (in.failed || reader_left(&in))
        return false;
    if (r->in_flight && id < r->id)
        wait_twice(r, MAX_OF(r->patience.ms, (uint64_t)ROUND_LOST_MS));
    if (!r->in_flight || (id != r->id && !PLANTED(READ_ANY_ROUND)))
        return true;
    if (n != r->n_asked)
        return PLANTED(READ_ANY_ROUND) && id != r->id;
    r->in_flight = false;
    r->took = instant_since(now, r->sent);
    wait_twice(r, r->took.ms);
    for (uint32_t i = 0; i < n; i++)
        if (yes.data[i])
            confirm(arg, &r->asked[i]);
    return true;
}

duration rounds_lag(const struct rounds *r, instant now)
{
    duration age = instant_since(now, r->sent);

    if (r->in_flight)
        return MS(MAX_OF(age.ms, r->took.ms));
    return age.ms < ROUND_LAG_KEPT_MS ? r->took : MS(0);
}

void rounds_reset(struct rounds *r)
{
    r->in_flight = false;
    r->n_next = r->n_asked = 0;
}
