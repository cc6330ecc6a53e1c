/* conn_backlog.c - see conn_backlog.h. */
#include "rpc/conn_backlog.h"

#include <limits.h>

#include "rpc/conn_private.h"
#include "rpc/net/address.h"

enum {
    FIRST_QUANTUM_MIN = 8,
    QUANTUM_MIN = 64, /* makes a write of the replies worth its system call */
    /* A time slice is so long that cheap messages never use it up. */
    SLICE_MIN_NS = 200'000,
    SLICE_NS_PER_MESSAGE = 10'000,
    /* The clock is read after so many messages, or so much of the owner's. */
    CHECK_MESSAGES = 16,
    CHECK_US = 100,
};

void conn_backlog_update(struct conn *c)
{
    if (!c->stashed || conn_closing(c) || c->deaf) {
        c->burst = 0;
        c->gave_way = false;
    }
    c->set->backlogged -= c->backlogged;
    c->backlogged = (c->burst >= FIRST_QUANTUM_MIN || c->gave_way) &&
                    c->set->options.reading_ms;
    c->set->backlogged += c->backlogged;
}

unsigned conn_quantum(const struct conn *c)
{
    const struct conn_set *set = c->set;
    unsigned others = set->line_count + set->called_count + set->backlog.count;
    unsigned least = c->backlogged ? QUANTUM_MIN : FIRST_QUANTUM_MIN;

    if (!others)
        return UINT_MAX;
    return MAX_OF(CONN_ROUND_MESSAGES / (others + 1), least);
}

unsigned conn_batch_max(const struct conn *c)
{
    return c->backlogged ? UINT_MAX : conn_quantum(c);
}

void conn_give_way(struct conn *c)
{
    c->gave_way = true;
}

void conn_set_follow_clock(struct conn_set *set, uint32_t (*recent_us)(void))
{
    set->recent_us = recent_us;
}

bool conn_slice_is_over(struct conn *c, uint64_t began_ns, unsigned quantum)
{
    struct conn_set *set = c->set;
    uint32_t us = set->recent_us ? set->recent_us() : 0;
    uint64_t slice_ns = SLICE_MIN_NS + (uint64_t)quantum * SLICE_NS_PER_MESSAGE;

    if ((c->burst % CHECK_MESSAGES && us - set->checked_us < CHECK_US) ||
        !set->options.reading_ms)
        return false;
    set->checked_us = us;
    c->gave_way = conn_line_is_over(set, began_ns) ||
                  set->clock_ns - began_ns >= slice_ns;
    return c->gave_way;
}

unsigned conn_set_share(const struct conn_set *set)
{
    unsigned n = set->line_count + set->called_count + set->backlogged;

    return CONN_ROUND_MESSAGES / MAX_OF(n, 1u);
}

bool conn_close_if_reset(struct conn *c)
{
    char peer[ADDRESS_MAX + 1] = "?";

    if (conn_look(c).ended)
        conn_peer(c, peer);
    if (!peer[0])
        conn_close(c, STATUS_CONNECTION, "the peer is gone");
    return !peer[0];
}
