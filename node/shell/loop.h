/* loop.h - an event loop: a thread that runs one shard and its effects.
 *
 * Each iteration (a "turn") has two phases:
 *
 *   poll    input from sockets and other loops is passed to the shard
 *   check   EVENT_TURN runs, the log write starts, and each connection's
 *           output is sent in one write. Timers fire only here, after the
 *           sockets were drained (hazard L22).
 *
 * The main loop, which may have no shard, owns struct node (node.h).
 * All functions run on the loop's thread unless stated otherwise. */
#ifndef NODE_SHELL_LOOP_H
#define NODE_SHELL_LOOP_H

#include <stdatomic.h>
#include <uv.h>

#include "node/core/event.h"
#include "node/core/pinned_views.h"
#include "node/shell/frontend.h"
#include "node/shell/resources/keyspace_meter.h"
#include "node/shell/resources/meter.h"
#include "node/shell/resources/overload.h"
#include "node/shell/resources/top_meter.h"
#include "node/shell/turns.h"
#include "raft/wal/wal.h"
#include "rpc/net/mailbox.h"

struct backups;
struct checkpoints;
struct conn_set;
struct authorizer;
struct installs;
struct node;
struct rights;
struct shard;
struct stores;

enum { LOOPS_MAX = 64 };

struct loop {
    struct node *node;
    unsigned index;               /* in node.loops */
    uv_loop_t *uv;
    /* Storage for `uv`, except on the main loop. */
    uv_loop_t own;
    uv_thread_t thread;
    struct mailbox *mailbox;

    struct shard *shard;          /* NULL before the node is ACTIVE */
    /* The shard built by start_replicas(), until loop_begin() activates it. */
    struct shard *prepared;
    /* Set if the data directory is an outdated copy (lineage.h). `refused`: the
     * cluster refuses the node. `doubtful`: it has readmitted the node, which
     * is still catching up. */
    bool refused, doubtful;
    struct effects fx;
    bool draining, stopped;
    struct letters outbox[LOOPS_MAX + 1]; /* see post_flush() */
    bool posting;
    bool batching;                /* post_to() leaves messages in the outbox */
    unsigned posted;              /* messages in all outboxes */
    atomic_size_t waiting;        /* bytes of messages queued for this loop */
    /* Loops reported to the shard as backlogged. */
    bool told_full[LOOPS_MAX];

    struct stores *stores;
    void *frontends[FRONTENDS_MAX];       /* by number; see frontend.h */
    struct rights *rights;        /* the access rights that frontends enforce */
    /* The current users are not known; see users.h. */
    bool rights_unknown;
    struct authorizer *guard;          /* checks requests against `rights` */
    struct checkpoints *checkpoints;
    struct installs *installs;
    struct backups *backups;
    struct pinned_views pinned;   /* of `stores`, which expires them */
    struct conn_set *conns;       /* client connections */
    struct memory_hub *in_process; /* connections between frontends */
    struct top_meter top;
    struct meter meter;

    struct turns turns;
    uv_prepare_t before_poll;     /* only without a shard */
    uv_timer_t tick;              /* every 100 ms */
    unsigned ticks;
    uint64_t borrowed_bytes;      /* see store_env_lend() */
    uint32_t leader_changes;      /* as last reported to the frontends */
    unsigned statuses;            /* status and activity requests in progress */
    /* During shutdown, `closing` means that new requests are refused, and
     * `answered` that no client is waiting for a reply. */
    bool closing, answered;
    struct keyspace_meter keyspace_meter;
    struct overload_meter overload;
};

/* Adds a random offset to the monotonic clocks below. Call once, before any
 * thread starts. Raft's timers are aligned to fixed intervals, so nodes on one
 * machine would otherwise campaign at the same instant and split the vote. */
void node_clock_shift(void);
/* Sets the wall clock back by 20 years, so that no key expires in the temporary
 * node of `restore --only`. Call it before any thread starts. */
void node_clock_set_back(void);
/* Clocks; any thread. */
instant node_now(void);
wal_instant node_now_us(void);
uint64_t node_wall_ms(void);
/* Returns the time of this thread's last node_now() or node_now_us(), in
 * wrapping microseconds. It is recent, because every event reads the clock. */
uint32_t node_last_us(void);
/* Returns the CPU time that this thread has used since its last call. */
duration node_cpu_since_last(void);

/* Logs a fatal error, such as a failed sync, and exits without sending anything
 * more. Any thread. */
[[noreturn]] void node_die(const char *what, const char *detail);

/* Returns the loop that runs `group`. */
struct loop *loop_of(struct node *n, uint32_t group);

/* Initializes `l`. Call on the main thread, before the loop runs. */
void loop_init(struct loop *l, struct node *n, unsigned index);
/* Installs the prepared shard and carries out its startup effects. */
void loop_begin(struct loop *l);

/* Passes `e` to the shard, if there is one, and carries out all effects.
 * Borrows `e`. If called from within an effect, it queues the new effects after
 * the pending ones. */
void loop_step(struct loop *l, const struct event *e);
/* Carries out the pending effects. Within an effect, leaves them to the outer
 * call. */
void loop_drain(struct loop *l);
/* Like loop_step() from within an effect, but sends the resulting replies
 * immediately, so their bytes may be freed on return. That is safe because
 * replies are unordered. Watch replies and other effects are queued. */
void loop_step_replies(struct loop *l, const struct event *e);
/* Carries out an EFFECT_READ that a frontend had deferred. */
void loop_read(struct loop *l, const struct effect *e);
/* Delivers `e`, which must not point to other data, to loop `to`: directly if
 * that is the current loop, otherwise by message. */
void loop_post_event(struct loop *from, struct loop *to,
                     const struct event *e);

#endif
