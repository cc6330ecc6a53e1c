/* conn_slow.c - handles peers that do not read their replies or do not close.
 *
 * A client that sends a whole pipeline before reading any reply would deadlock
 * if we waited for it to read. So we read ahead, up to a limit. A client that
 * exceeds the limit and reads nothing for FULL_CHECKS seconds is considered
 * deadlocked.
 *
 * A sender that stalls is disconnected only if others wait for its memory.
 *
 * Connections at risk are kept on a list that is checked once a second. */
#include <stdlib.h>

#include "rpc/conn_private.h"

enum {
    CHECK_MS = 1000,
    FULL_CHECKS = 10,
    STALL_CHECKS = 10,
    SILENT_CHECKS = 20,
    SHUT_CHECKS = 5, /* silence allowed after all output was sent */
    UNREAD_CHECKS = 120,
};

struct stream_look conn_look(const struct conn *c)
{
    const struct stream_ops *ops = c->stream->ops;

    return ops->look && !c->closing ? ops->look(c->stream)
                                    : (struct stream_look){.unsent = SIZE_MAX};
}

uint64_t conn_sent(const struct conn *c)
{
    size_t flight = c->flying ? c->flight.size - c->flight_at : 0;

    if (!flight)
        return c->sent;
    /* Include the part of the write in flight that has been sent. */
    return c->sent + flight - MIN_OF(flight, conn_look(c).unsent);
}

/* ---- reading ahead ---- */

static bool is_full(const struct conn *c)
{
    return c->in.size + READ_SIZE > c->events->ahead_max;
}

static bool is_crowded(const struct conn_set *set, size_t bytes)
{
    size_t max = set->options.partial_max;

    return max && bytes > max / 4 * 3;
}

void conn_gather(struct conn *c)
{
    c->gathers = true;
}

void conn_seek_end(struct conn *c)
{
    c->seeks_end = c->paused;
    conn_update_reading(c);
}

bool conn_reads_ahead(const struct conn *c)
{
    enum { GATHER_MIN = 64, GATHER_MAX = 1024, MESSAGE_BYTES = 512 };
    size_t max = c->set->options.partial_max;
    size_t share = MIN_OF(MAX_OF(conn_set_share(c->set), (unsigned)GATHER_MIN),
                          (unsigned)GATHER_MAX);

    if (c->gathers && c->in.size - c->in_at < share * MESSAGE_BYTES &&
        !is_full(c) &&
        (!max || c->set->partial < max / 8))
        return true;
    if (c->seeks_end && !is_full(c) && (!max || c->set->partial < max / 16))
        return true;
    return c->flying && c->events->ahead_max && !is_full(c) &&
           !is_crowded(c->set, c->set->partial);
}

void conn_drop_input(struct conn *c)
{
    conn_input_drop(c);
    c->in_at = 0;
    c->stashed = false;
    conn_backlog_update(c);
    conn_reserve_end(c);
    conn_set_note_held(c);
}

void conn_ignore(struct conn *c)
{
    if (c->deaf || c->closing)
        return;
    c->deaf = true;
    if (!c->delivering)
        conn_drop_input(c);
    conn_slow_begin(c);
    conn_update_reading(c);
}

/* ---- periodic checks ---- */

static bool is_slow(const struct conn *c)
{
    return c->flying || c->deaf || c->claim || c->preferred;
}

/* Handles a possible deadlock in which neither side is reading. */
static void check_full(struct conn *c)
{
    /* The reservations of others will end, so they are no deadlock. */
    size_t lasting = c->set->unreserved + (c->reserved ? c->held : 0);

    if (c->in_at) { /* free input that was already processed */
        conn_input_consume(c, c->in_at);
        c->in_at = 0;
    }
    if (is_full(c) && c->untaken >= FULL_CHECKS) {
        conn_drop_input(c);
        c->events->on_overfull(c, true);
    } else if (is_crowded(c->set, lasting) && c->untaken >= FULL_CHECKS &&
               c == conn_set_greediest(c->set)) {
        conn_evict(c);
    } else {
        conn_update_reading(c); /* resume reading if there is room again */
    }
}

/* Returns true if a graceful close has taken too long. A peer that still has
 * output to receive gets a longer timeout, unless the loop's connections
 * together hold too much unsent output. */
static bool is_late(const struct conn *c)
{
    const struct conn_set *set = c->set;
    bool may_pause = !c->shut && set->pending <= set->options.pending_max;
    unsigned silent_max = c->was_shut ? SHUT_CHECKS : SILENT_CHECKS;

    return c->untaken >= UNREAD_CHECKS ||
           (c->silent >= silent_max && !may_pause);
}

bool conn_has_stalled(const struct conn *c)
{
    return c->stalls > STALL_CHECKS;
}

/* Returns true if this side is the reason why no input arrives. */
static bool is_held_up(const struct conn *c)
{
    if (conn_awaits_memory(c))
        return true;
    if (c->paused || c->gated || c->stashed)
        return !c->flying || !c->untaken;
    return conn_look(c).unread;
}

/* With TLS, the number of unread bytes may be too low by a few records. */
bool conn_is_cut_short(const struct conn *c, size_t size)
{
    struct stream_look look = conn_look(c);

    return look.ended && c->in.size + look.unread + READ_SIZE < size;
}

static void check_conn(struct conn *c)
{
    uint64_t sent = conn_sent(c);
    bool took = sent != c->seen_sent, spoke = c->received != c->seen_received;

    c->untaken = took || !(c->flying || c->deaf) ? 0 : c->untaken + 1;
    c->silent = took || spoke ? 0 : c->silent + 1;
    c->seen_sent = sent;
    c->seen_received = c->received;
    if ((c->claim || c->preferred) && c->received - c->progress < READ_SIZE &&
        !is_held_up(c)) {
        c->stalls++;
    } else {
        c->stalls = 0;
        c->progress = c->received;
    }
    if (c->untaken >= SILENT_CHECKS && conn_look(c).lost)
        conn_close(c, STATUS_CONNECTION, "its machine does not answer");
    else if (c->finishing && is_late(c))
        conn_close(c, c->why, c->detail);
    else if (c->deaf && c->flying && c->untaken >= UNREAD_CHECKS)
        conn_close(c, STATUS_CONNECTION, "replies are not being read");
    else if (c->reserved && c->set->waiting && conn_has_stalled(c))
        conn_evict(c);
    else if (conn_awaits_memory(c) && conn_is_cut_short(c, c->wanted))
        conn_end_input(c, STATUS_CLOSED, "the peer closed the connection");
    else if (c->stashed && c->events->ahead_max && !conn_reads_ahead(c))
        check_full(c);
}

/* Checks each slow connection once. A check may close other connections. */
void conn_slow_look(struct conn_set *set)
{
    struct conn *c;
    unsigned n = 0;

    TAILQ_FOREACH(c, &set->slow, in_slow)
    n++;
    while (n-- && (c = TAILQ_FIRST(&set->slow))) {
        TAILQ_REMOVE(&set->slow, c, in_slow);
        c->is_slow = is_slow(c);
        if (!c->is_slow)
            continue;
        TAILQ_INSERT_TAIL(&set->slow, c, in_slow);
        check_conn(c);
    }
    if (TAILQ_EMPTY(&set->slow))
        uv_timer_stop(&set->timer);
}

static void on_timer(uv_timer_t *timer)
{
    conn_slow_look(timer->data);
}

void conn_slow_begin(struct conn *c)
{
    struct conn_set *set = c->set;

    if (c->is_slow || c->closing)
        return;
    if (TAILQ_EMPTY(&set->slow) && !set->freeing)
        uv_timer_start(&set->timer, on_timer, CHECK_MS, CHECK_MS);
    c->is_slow = true;
    c->silent = c->untaken = 0;
    TAILQ_INSERT_TAIL(&set->slow, c, in_slow);
}

void conn_slow_watch(struct conn *c)
{
    c->stalls = 0;
    c->progress = c->received;
    conn_slow_begin(c);
}

void conn_slow_forget(struct conn *c)
{
    if (c->is_slow)
        TAILQ_REMOVE(&c->set->slow, c, in_slow);
    c->is_slow = false;
}

void conn_slow_init(struct conn_set *set)
{
    uv_timer_init(set->loop, &set->timer);
    set->timer.data = set;
    uv_unref((uv_handle_t *)&set->timer);
}
