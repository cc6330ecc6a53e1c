/* conn_reserve.c - see conn_reserve.h. */
#include "rpc/conn_private.h"

/* Freeing this many bytes pays for examining one waiting claim. */
enum { BYTES_PER_WAITER = 256 };

bool conn_reserve_fits(size_t pool, size_t used, size_t size)
{
    return used + size + MIN_OF(2 * size, pool / 4) <= pool;
}

size_t conn_reserve_step(size_t pool, size_t used, size_t size, size_t held)
{
    size_t doubled = 2 * MAX_OF(held, (size_t)READ_SIZE);

    return used + size <= pool / 4 ? size : MIN_OF(size, doubled);
}

/* Returns true if the input without a reservation has used up its share. */
static bool is_short(const struct conn_set *set)
{
    return set->options.gate_reads && set->options.partial_max &&
           set->unreserved > set->options.partial_max / 4;
}

static size_t whole_size(const struct conn *c)
{
    return c->wanted + READ_SIZE; /* small arguments may follow */
}

static bool fits(const struct conn *c)
{
    const struct conn_set *set = c->set;
    const struct conn *oldest = TAILQ_FIRST(&set->claims);
    size_t max = set->options.partial_max, used = set->reserved - c->reserved;

    return c == oldest ||
           (conn_reserve_fits(max / 2, used - oldest->reserved,
                              whole_size(c)) &&
            used + c->claim + set->unreserved <= max);
}

static size_t next_claim(const struct conn *c)
{
    const struct conn_set *set = c->set;
    size_t pool = set->options.partial_max / 2, size = whole_size(c);

    if (c == TAILQ_FIRST(&set->claims) && size <= pool)
        return size;
    return conn_reserve_step(pool, set->reserved - c->reserved, size,
                             MAX_OF(c->claim, c->in.size));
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
    const bool may_skip = set->freed / BYTES_PER_WAITER >= set->waiting;
    struct conn *c = TAILQ_FIRST(&set->claims);

    if (may_skip)
        set->freed = 0;
    for (; c && set->waiting; c = TAILQ_NEXT(c, in_claims)) {
        if (!conn_awaits_memory(c))
            continue;
        if (fits(c)) {
            grant(c);
            conn_set_mark_ready(c); /* resumes reading */
        } else if (!may_skip) {
            return;
        }
    }
}

/* Returns true if `c` needs a larger reservation for its next read. */
static bool must_claim(const struct conn *c)
{
    return c->in.size && !c->stashed && c->wanted > c->claim &&
           c->in.size + READ_SIZE > c->claim &&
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
        c->claim = next_claim(c);
        set->waiting++;
        if (c->preferred || fits(c))
            grant(c);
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
    set->freed += c->reserved;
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
