/* conn_backlog.c - see conn_backlog.h. */
#include "rpc/conn_backlog.h"

#include <limits.h>

#include "rpc/conn_private.h"

enum {
    FIRST_QUANTUM_MIN = 8,
    QUANTUM_MIN = 64, /* makes a write of the replies worth its system call */
};

void conn_backlog_update(struct conn *c)
{
    if (!c->stashed || conn_closing(c) || c->deaf)
        c->burst = 0;
    c->set->backlogged -= c->backlogged;
    c->backlogged = c->burst >= FIRST_QUANTUM_MIN && c->set->options.reading_ms;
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

unsigned conn_set_share(const struct conn_set *set)
{
    unsigned n = set->line_count + set->called_count + set->backlogged;

    return CONN_ROUND_MESSAGES / MAX_OF(n, 1u);
}
