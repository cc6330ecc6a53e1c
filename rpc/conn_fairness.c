/* conn_fairness.c - decides which connection is read next; see conn_private.h.
 *
 * The kernel reports readable sockets in the same order every time, so the
 * first sockets could starve the last. A connection that finds the reading time
 * used up therefore joins a queue. A flush admits the next batch (LINE_CALLED)
 * once the previous batch has read. A connection that read just before that
 * flush could not join yet, so it is admitted on arrival. Otherwise the last
 * connections would miss every second batch.
 *
 * Every poll examines each socket that was left unread, and libuv polls up to
 * 48 times in a row while 1,024 sockets are readable. So the tail of a long
 * queue is parked: it is removed from the poll until it is admitted. */
#include "rpc/conn_private.h"

enum { NS_PER_BYTE_WRITTEN = 1 };

uint64_t conn_clock(struct conn_set *set)
{
    set->clock_ns = uv_hrtime() + set->produced * NS_PER_BYTE_WRITTEN;
    return set->clock_ns;
}

bool conn_line_is_over(struct conn_set *set, uint64_t since)
{
    uint64_t ns_max = (uint64_t)set->options.reading_ms * 1000000;

    return ns_max && conn_clock(set) - since >= ns_max;
}

void conn_line_leave(struct conn *c)
{
    struct conn_set *set = c->set;

    if (c->in_line_as == LINE_CALLED) {
        set->called_count--;
    } else if (c->in_line_as != LINE_NONE) {
        TAILQ_REMOVE(&set->line, c, in_line);
        set->line_count--;
        set->parked_count -= c->in_line_as == LINE_PARKED;
    }
    c->in_line_as = LINE_NONE;
}

static void admit(struct conn *c)
{
    c->in_line_as = LINE_CALLED;
    c->set->called_count++;
}

/* Queues `c` for its turn to read, but only if it certainly has input: an idle
 * connection would block the queue. If `c` has already read in this loop
 * iteration, the stream may only be probing for more. */
static void join(struct conn *c)
{
    struct conn_set *set = c->set;

    if (c->in_line_as != LINE_NONE || c->read_in == set->turn)
        return;
    if (set->late && c->read_in == set->late &&
        set->called_count < CALLED_MAX) {
        admit(c);
        return;
    }
    TAILQ_INSERT_TAIL(&set->line, c, in_line);
    c->in_line_as = ++set->line_count > WAITING_MAX ? LINE_PARKED
                                                    : LINE_WAITING;
    if (c->in_line_as == LINE_PARKED) {
        set->parked_count++;
        c->stream->ops->read_stop(c->stream);
    }
}

static bool others_go_first(const struct conn *c)
{
    return c->in_line_as != LINE_CALLED &&
           (c->set->called_count || c->set->parked_count);
}

/* Returns true if a large message has used up its quota for this iteration.
 * Reading it all could delay small requests by tens of milliseconds. */
static bool quota_is_used(const struct conn *c)
{
    return c->read_in == c->set->turn && c->read_now >= TURN_SIZE &&
           c->in.size && c->wanted > TURN_SIZE;
}

bool conn_line_may_read(struct conn *c)
{
    struct conn_set *set = c->set;

    if (!set->options.reading_ms)
        return true;
    if (quota_is_used(c))
        return false;
    if (others_go_first(c) ||
        (set->reading_since && conn_line_is_over(set, set->reading_since))) {
        join(c);
        return false;
    }
    if (!set->reading_since)
        set->reading_since = conn_clock(set); /* the first read starts it */
    if (c->read_in != set->turn)
        c->read_now = 0;
    c->read_in = set->turn;
    conn_line_leave(c);
    return true;
}

void conn_line_turn(struct conn_set *set)
{
    struct conn *c;

    set->reading_since = 0;
    set->turn++;
    if (set->called_count)
        return;
    while (set->called_count < CALLED_MAX && (c = TAILQ_FIRST(&set->line))) {
        bool parked = c->in_line_as == LINE_PARKED;
        conn_line_leave(c);
        admit(c);
        if (parked)
            conn_update_reading(c);
    }
    set->late = set->called_count && !set->line_count ? set->turn - 1 : 0;
}
