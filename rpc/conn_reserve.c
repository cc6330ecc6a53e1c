/* conn_reserve.c - see conn_reserve.h. */
#include "rpc/conn_private.h"

/* Returns true if the input without a reservation has used up its share. */
static bool is_short(const struct conn_set *set)
{
    return set->options.gate_reads && set->options.partial_max &&
           set->unreserved > set->options.partial_max / 4;
}

static bool fits(const struct conn *c)
{
    const struct conn_set *set = c->set;
    size_t total = set->reserved + c->claim - c->reserved;

    return c == TAILQ_FIRST(&set->claims) ||
           (total <= set->options.partial_max / 2 &&
            total + set->unreserved <= set->options.partial_max);
}

static void grant(struct conn *c)
{
    struct conn_set *set = c->set;

    if (!c->reserved)
        set->unreserved -= c->held;
    set->reserved += c->claim - c->reserved;
    c->reserved = c->claim;
    set->waiting--;
}

void conn_reserve_admit(struct conn_set *set)
{
    struct conn *c = TAILQ_FIRST(&set->claims);

    while (c && set->waiting) {
        if (conn_awaits_memory(c)) {
            if (!fits(c))
                return;
            grant(c);
            conn_set_mark_ready(c); /* resumes reading */
        }
        c = TAILQ_NEXT(c, in_claims);
    }
}

/* Returns true if `c` needs a larger reservation for its next read. */
static bool must_claim(const struct conn *c)
{
    return c->in.size && !c->stashed && c->wanted > c->claim &&
           c->wanted > (is_short(c->set) ? CONN_SMALL_BYTES : 2 * READ_SIZE) &&
           conn_must_reserve(c);
}

size_t conn_reserve(struct conn *c)
{
    struct conn_set *set = c->set;

    if (must_claim(c) && !conn_awaits_memory(c)) {
        if (!c->claim) {
            TAILQ_INSERT_TAIL(&set->claims, c, in_claims);
            conn_slow_watch(c);
        }
        c->claim = c->wanted + READ_SIZE; /* small arguments may follow */
        set->waiting++;
        if (c->preferred || (set->waiting == 1 && fits(c)))
            grant(c);
        else
            conn_reserve_admit(set);
    }
    if (conn_awaits_memory(c))
        return 0;
    /* Thousands may be about to wait, each with what it has read. */
    return !c->reserved && is_short(set) ? SPARE_SIZE_MIN : READ_SIZE;
}

void conn_reserve_end(struct conn *c)
{
    struct conn_set *set = c->set;

    if (!c->claim)
        return;
    TAILQ_REMOVE(&set->claims, c, in_claims);
    set->waiting -= conn_awaits_memory(c);
    set->reserved -= c->reserved;
    if (c->reserved)
        set->unreserved += c->held;
    c->claim = c->reserved = 0;
}

void conn_prefer(struct conn *c, bool on)
{
    c->preferred = on;
    if (!on)
        return;
    conn_slow_watch(c);
    if (conn_awaits_memory(c)) {
        grant(c);
        conn_set_mark_ready(c);
    }
}
