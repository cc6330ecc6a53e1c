/* frontend.h - the interface between an event loop and one client protocol.
 *
 * The shell is independent of protocols. node/main.c passes it a table of
 * frontends (node_options.doors). Each loop creates one instance of each, and
 * stores it in loop.frontends at the same index, which is the frontend's
 * number. The `conn` of an origin (node/core/event.h) contains that number, so
 * that frontends.c can route replies.
 *
 * All functions run on the loop's thread. */
#ifndef NODE_SHELL_FRONTEND_H
#define NODE_SHELL_FRONTEND_H

#include "node/core/event.h"

struct loop;
struct login_context;
struct script_cursors;
struct script_query;
struct stream;

enum { FRONTEND_BITS = 2, FRONTENDS_MAX = 1 << FRONTEND_BITS };

/* A frontend's use of its connection limit, summed over loops. */
struct frontend_usage {
    bool full;            /* some loop has reached its connection limit */
    uint64_t turned_away; /* connections refused at the limit since startup */
};

/* A frontend that sends no requests to a shard leaves the callbacks from
 * `reply` to `watch_reply` NULL. */
struct frontend {
    const char *name; /* label in metrics and alarms */
    /* Adds this loop's connection usage to `sum`. */
    void (*usage)(const struct loop *l, struct frontend_usage *sum);
    /* Returns the state to store in loop.frontends. Does not listen yet. */
    void *(*make)(struct loop *l);
    /* Starts accepting clients. On failure, returns false with a message in
     * error[LISTENER_ERROR_SIZE]. */
    bool (*listen)(struct loop *l, char *error);
    /* Takes an in-process connection, and returns its login context. May be
     * NULL. */
    struct login_context *(*accept)(struct loop *l, struct stream *stream);
    /* Called when the shares of the open file limit (node->files) change. */
    void (*files_changed)(struct loop *l);
    /* Called when loop.rights or loop.rights_unknown has changed. The previous
     * table is released on return. May be NULL. */
    void (*rights_changed)(struct loop *l);
    /* Sends a reply (EFFECT_REPLY). The client may have disconnected. */
    void (*reply)(struct loop *l, const struct effect *e);
    /* Returns false if this EFFECT_READ can run now. If the client has too much
     * pending output, copies the read, defers it and returns true. */
    bool (*hold_read)(struct loop *l, const struct effect *e);
    /* Called when a worker's read for `from` begins and when it ends. */
    void (*reading)(struct loop *l, struct origin from, bool begins);
    /* Deliver a watch's changes (EFFECT_WATCH) and its EFFECT_REPLY, on the
     * group's loop. NULL if the protocol has no watches. */
    void (*watch_part)(struct loop *l, const struct effect *e);
    void (*watch_reply)(struct loop *l, const struct effect *e);
    /* Handles a links_send_message() from the same frontend on another node, on
     * loop 0. Borrows `bytes`. Returns false if they are malformed. May be
     * NULL. */
    bool (*peer_message)(struct loop *l, uint32_t node, struct slice bytes);
    /* Handles EFFECT_PUBLISH, on the group's loop. May be NULL. */
    void (*publish)(struct loop *l, const struct effect *e);
    /* Returns the scope (script/subscribers.h) of a keyspace's messages. May be
     * NULL. */
    uint32_t (*message_scope)(struct loop *l, uint32_t keyspace);
    /* Gives a script the SCAN cursors of its keyspace. May be NULL. */
    void (*cursors)(struct loop *l, uint32_t keyspace,
                    struct script_cursors *out);
    /* Runs a server command, such as INFO, for a script, then calls
     * script_query_done(). May be NULL. */
    void (*query)(struct loop *l, struct script_query *q);
    /* Called when a leader has changed (shard_leader_changes()), so that failed
     * requests can be retried immediately. May be NULL. */
    void (*leaders_changed)(struct loop *l);
    /* Called once per loop iteration. Runs the deferred reads that now fit. */
    void (*turn)(struct loop *l);
    /* Called after output is flushed. Returns true if more work can proceed, so
     * the loop must not sleep. */
    bool (*wants_turn)(const struct loop *l);
    void (*tick)(struct loop *l); /* every 100 ms */
    /* Stops accepting clients, and refuses new requests as not executed.
     * Requests in flight continue. */
    void (*stop)(struct loop *l);
    /* Returns true if a client is waiting for a reply. */
    bool (*owes)(const struct loop *l);
    /* Frees the state after the loop has stopped. May be NULL. */
    void (*release)(struct loop *l);
};

/* Returns origin.conn for the client at index `place` in the connection table
 * of frontend `number`. The two highest bits are reserved for origins other
 * than frontends. */
static inline uint64_t origin_conn(uint32_t generation, uint32_t place,
                                   unsigned number)
{
    return (uint64_t)(generation & 0x3fffffff) << 32 |
           (uint64_t)place << FRONTEND_BITS | number;
}

#endif
