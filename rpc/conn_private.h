/* conn_private.h - what conn.c and conn_*.c share. Not for anybody else. */
#ifndef RPC_CONN_PRIVATE_H
#define RPC_CONN_PRIVATE_H

#include <sys/queue.h>

#include "rpc/conn_backlog.h"
#include "rpc/conn_hold.h"
#include "rpc/conn_reserve.h"

enum {
    READ_SIZE = 64 * 1024,  /* the shared read buffer */
    TURN_SIZE = 256 * 1024, /* of a larger message, in one turn */
    SPARE_SIZE_MIN = 4096,  /* what a buffer begins with */
    SPARE_SIZE_MAX = 65536, /* larger ones are not kept */
    SPARES_MAX = 32,
    HELD_LISTS = 32,        /* by powers of two: 2 GiB and more in the last */
    DETAIL_SIZE = 120,
    CALLED_MAX = 512,  /* together less than one poll of libuv takes, */
    WAITING_MAX = 256, /* which is 1,024 */
};

/* Where a connection stands that had something to read, and no time for it. */
enum line_place {
    LINE_NONE,
    LINE_WAITING, /* its stream reads, and is told "not now" */
    LINE_PARKED,  /* its stream does not read */
    LINE_CALLED,  /* nobody else reads before it has */
};

#define NO_FRAME SIZE_MAX

TAILQ_HEAD(conn_list, conn);

/* Connections that have a callback due from the loop: see `idle`. */
struct ready_queue {
    struct conn_list conns;
    unsigned count;
};

struct conn_set {
    uv_loop_t *loop;
    struct conn_options options;
    struct conn_list all;
    struct conn_list dirty; /* has output that no write is under way for */
    struct ready_queue ready, backlog; /* see conn_backlog.h */
    unsigned backlogged;               /* connections, also paused ones */
    struct conn_list held[HELD_LISTS]; /* by the size of `conn.held` */
    struct conn_list slow; /* to be looked at by `timer`: conn_slow.c */
    unsigned count;
    size_t pending, partial; /* of all: `counted`, `held` */
    struct conn_stats stats;

    struct conn_list claims; /* granted or not, oldest first */
    unsigned waiting;        /* claims that are not granted in full */
    size_t reserved;         /* sum of `conn.reserved` */
    size_t unreserved;       /* sum of `conn.held` without a reservation */
    uint64_t freed;          /* bytes, since all claims were last examined */

    /* With options.reading_ms: when reading began after the last flush, on the
     * clock of conn_clock(), 0: not yet; and who is in line. */
    uint64_t reading_since;
    struct conn_list line; /* who waits or is parked, oldest first */
    unsigned line_count, parked_count, called_count;
    uint64_t turn; /* flushes so far */
    uint64_t late; /* the turn behind which a whole line was called, or 0 */

    uint64_t clock_ns; /* the last result of conn_clock() */
    uint64_t produced; /* bytes of output so far */
    uint32_t (*recent_us)(void); /* or NULL */
    uint32_t checked_us;         /* its result when a slice was last checked */

    /* Runs while `ready` or `backlog` is not empty: the loop does not wait. */
    uv_idle_t idle;
    uv_timer_t timer; /* runs while `slow` is not empty */
    uv_prepare_t prepare; /* these two only when driven */
    uv_check_t check;
    bool driven;
    bool freeing;
    unsigned handles; /* not closed yet */

    uint8_t *space; /* READ_SIZE */
    struct buf spares[SPARES_MAX];
    unsigned spare_count;
};

struct conn {
    TAILQ_ENTRY(conn) in_all;
    TAILQ_ENTRY(conn) in_dirty;
    TAILQ_ENTRY(conn) in_ready;
    TAILQ_ENTRY(conn) in_held; /* while `held_list` is not 0 */
    TAILQ_ENTRY(conn) in_slow;
    TAILQ_ENTRY(conn) in_line; /* while it waits, or is parked */
    TAILQ_ENTRY(conn) in_claims; /* while `claim` is not 0 */
    struct conn_set *set;
    struct stream *stream;
    const struct conn_events *events;
    void *user;
    struct conn_traffic *traffic; /* or NULL */

    /* Output: frames are appended to `out`; what a flush could not write at
     * once moves to `flight`, which stays as it is until it is written. */
    struct buf out;
    struct buf flight;
    size_t flight_at;
    size_t counted; /* of it, in set->pending */
    conn_hold_check *hold; /* or NULL */
    size_t hold_bytes;     /* size of `out` when `hold` was set */
    uint64_t sent;
    size_t begun; /* offset in `out` of the frame of conn_begin, or NO_FRAME */

    /* Input: the beginning of a frame whose rest is missing, `wanted` bytes
     * being needed to go on. Or, while `stashed`, whole frames that were read
     * when delivering had to stop, from `in_at` on. */
    struct buf in;
    struct blob *memory; /* ... that it lies in, if that is its own; or NULL */
    size_t in_at;
    size_t wanted;
    size_t held; /* memory of `in`, in set->partial */
    unsigned held_list; /* index + 1 in set->held */
    size_t claim, reserved; /* bytes asked for the next message, and granted */
    bool preferred;
    uint32_t payload_max;
    /* Large one-way frames do not count toward pending_max: so many bytes,
     * until conn_sent() reaches `exempt_until`. */
    uint64_t exempt, exempt_until;
    size_t dropping; /* bytes left of a frame that is not delivered */
    uint64_t burst;  /* messages delivered since nothing was left stashed */
    bool backlogged;
    bool gave_way; /* its last delivery ended for the sake of others */

    struct ready_queue *ready_in; /* or NULL */
    bool is_dirty;
    enum line_place in_line_as;
    uint64_t read_in; /* the set's turn in which it was read from, */
    size_t read_now;  /* ... and how much */
    bool flying; /* a write of `flight` is under way */
    bool paused; /* by the owner */
    bool gathers; /* ... who wants input to be read meanwhile */
    bool seeks_end; /* ... all of it, to see whether the peer has left */
    bool gated;  /* by output that waits */
    bool stashed;
    bool delivering; /* inside the loop that calls on_frame */
    bool want_drain; /* somebody got BUSY */
    bool finishing;
    bool shut;     /* our end was sent, or is about to be */
    bool was_shut; /* it was */
    bool ended;    /* the peer has sent its end */
    bool end_told;
    bool deaf;     /* what comes is dropped */
    bool dropped;  /* ... and did come */
    bool closing;

    /* While `is_slow`: what had moved when it was looked at last, and for how
     * many looks nothing has. */
    bool is_slow;
    uint64_t received, seen_received, seen_sent;
    unsigned silent, untaken;
    uint64_t progress; /* `received` when `stalls` was last reset */
    unsigned stalls;   /* checks since then */

    enum status why;
    char detail[DETAIL_SIZE];
};

/* conn_set.c */

/* Put `c` on the list for the next flush / for the loop's next round. */
void conn_set_mark_dirty(struct conn *c);
void conn_set_mark_ready(struct conn *c);
/* Take it off both; it has no turn at reading to come, and its memory is about
 * to be free. */
void conn_set_forget(struct conn *c);
/* Count the memory of `c->in` anew. */
void conn_set_note_held(struct conn *c);
/* Who holds most for a frame's missing rest, within a factor of two; NULL:
 * nobody holds any. */
struct conn *conn_set_greediest(const struct conn_set *set);
/* Give `b`, which is without memory, some from the pool. */
void conn_set_borrow(struct conn_set *set, struct buf *b);
/* Empty `b` and give its memory to the pool, or free it. */
void conn_set_return(struct conn_set *set, struct buf *b);
void conn_set_add(struct conn_set *set, struct conn *c);
/* Takes `c` out; the set may be gone on return. */
void conn_set_remove(struct conn_set *set, struct conn *c);

/* conn_fairness.c: whose turn it is to be read, with options.reading_ms */

/* Is there time to read from `c` before the next flush? If not it has its turn
 * behind that one, before whoever reads now. */
bool conn_line_may_read(struct conn *c);
/* `c` does not read any more. */
void conn_line_leave(struct conn *c);
/* A flush begins. No callback runs. */
void conn_line_turn(struct conn_set *set);
/* Returns the time in ns, plus an estimate of what writing the output costs.
 * That happens only at the flush, and may take longer than producing it. */
uint64_t conn_clock(struct conn_set *set);
/* Is the time for reading over that began at `since`? Calls conn_clock(). */
bool conn_line_is_over(struct conn_set *set, uint64_t since);

/* conn_backlog.c */

/* Call after delivering, and when the input is dropped. */
void conn_backlog_update(struct conn *c);
/* Call between messages. Returns true if the quantum has used up its time. */
bool conn_slice_is_over(struct conn *c, uint64_t began_ns, unsigned quantum);

/* conn_input.c: all that changes the memory of `in` */

/* Copy to its end. */
void conn_input_append(struct conn *c, const uint8_t *data, size_t size);
/* Drop the first `n` bytes. The rest may lie elsewhere then. */
void conn_input_consume(struct conn *c, size_t n);
/* Drop everything, and the memory; back to the pool, if it is from there. */
void conn_input_drop(struct conn *c);
void conn_input_return(struct conn *c);

/* Moves a small remainder out of a large buffer. */
void conn_input_shrink(struct conn *c);

/* conn_reserve.c */

/* Without on_overfull, the owner of an on_bytes bounds its input itself. */
static inline bool conn_must_reserve(const struct conn *c)
{
    return c->set->options.gate_reads && c->set->options.partial_max &&
           (c->events->on_frame || c->events->on_overfull);
}
static inline bool conn_awaits_memory(const struct conn *c)
{
    return c->claim > c->reserved;
}
/* Claims memory if necessary. Returns how much to read, or 0 to wait. */
size_t conn_reserve(struct conn *c);
/* Gives up the claim, if any. Call conn_reserve_admit() afterward. */
void conn_reserve_end(struct conn *c);
/* Grants the claims that fit now. No callback runs. */
void conn_reserve_admit(struct conn_set *set);

/* conn_count.c: it has ended. */
void conn_count_end(const struct conn *c);

/* conn_slow.c */

/* A write is under way that the peer did not take at once, or it is to end: see
 * what becomes of it. */
void conn_slow_begin(struct conn *c);
/* Begins to check whether its input stalls. */
void conn_slow_watch(struct conn *c);
/* It is being closed. */
void conn_slow_forget(struct conn *c);
/* How its stream stands. */
struct stream_look conn_look(const struct conn *c);
/* Drop what was read and not delivered. */
void conn_drop_input(struct conn *c);
/* Read though nothing can be delivered now? */
bool conn_reads_ahead(const struct conn *c);
void conn_slow_init(struct conn_set *set);
/* What happens once a second. */
void conn_slow_look(struct conn_set *set);

/* conn.c */

/* Ask for bytes or stop, as is right now. */
void conn_update_reading(struct conn *c);

/* Drops the input to free its memory, tells the peer, and finishes. */
void conn_evict(struct conn *c);
/* Handles the end of the input. */
void conn_end_input(struct conn *c, enum status why, const char *detail);

/* Write what waits; no callback runs. */
void conn_write_out(struct conn *c);
/* Do what is due; callbacks run. */
void conn_run_ready(struct conn *c);

#endif
