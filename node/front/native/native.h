/* native.h - the internal state and functions of the native frontend.
 *
 * For node/front/native/ only. */
#ifndef NODE_FRONT_NATIVE_NATIVE_H
#define NODE_FRONT_NATIVE_NATIVE_H

#include <sys/queue.h>

#include "node/front/authorize.h"
#include "node/front/backpressure.h"
#include "node/front/doors.h"
#include "node/shell/node.h"
#include "rpc/calls.h"
#include "rpc/conn.h"

enum {
    /* Unsent bytes at which a client's reads are held back. */
    NATIVE_HOLD_BYTES = 4 << 20,
    NATIVE_REQUESTS_MAX = 4096,  /* requests in flight per client */
    NATIVE_UNANSWERED_MAX = 8192,
    NATIVE_FULL_SIZE = 160,
    /* Bits of origin.tag for the message type; activity.c uses the rest. */
    NATIVE_TAG_TYPE_BITS = 8,
    NATIVE_KEY_LOG_BYTES = 128 << 10,
    /* The highest of those bits: the client reports the request's outcome. */
    NATIVE_TAG_REPORTED = 1 << 7,
};

/* A read that is delayed until its client's output has room for the value. */
struct held {
    STAILQ_ENTRY(held) next;
    struct effect effect;
};

struct client {
    struct native *native;
    struct conn *conn;   /* NULL if this entry is free */
    uint32_t place;      /* index in native.v; never changes */
    uint32_t generation;
    uint32_t next_free;  /* next free entry's index + 1 */
    uint32_t under_way;
    uint32_t waits;      /* those of under_way that only wait for a key */
    uint32_t writes;     /* sent since under_way was last 0 */
    instant wakes_until; /* until then, an expired wait is woken (auth.c) */
    uint32_t watches;    /* open watches; not counted in under_way */
    /* Pending requests to the node itself, such as STATUS; not counted in
     * under_way. */
    uint32_t asked;
    bool paused;
    bool limited;        /* paused at its share since the last report */
    bool resumed;        /* it has delivered nothing since its pause */
    unsigned paced_at;   /* the tick of the pause, or of a reply during it */
    unsigned exempt;     /* ticks for which it has no share */
    bool ending;         /* close after the last pending reply */
    /* `guest` marks an extra connection, accepted above the client limit for
     * status requests only. `refused` means that it was denied a data
     * request. */
    bool guest, refused;
    bool dismissed;      /* closing because its rights changed (auth.c) */
    bool local;          /* connected through the admin socket */
    bool in_process;     /* another frontend of this node */
    bool reports;        /* it has sent REPORT_ERRORS */
    bool takes_large;    /* it has sent REPORT_TAKES_LARGE */
    bool takes_progress; /* it has sent REPORT_TAKES_PROGRESS */
    bool drains;         /* it has sent REPORT_DRAINED */
    bool over_rate;      /* a request was refused since the last of those */
    bool is_retry;       /* the latest request repeats an earlier one */
    uint8_t announced;   /* the report_event for request `announced_id`, or 0 */
    uint64_t announced_id;
    struct login_context pass;
    uint64_t login_id;   /* request ID of the pending AUTH */
    TAILQ_ENTRY(client) in_guests;
    STAILQ_HEAD(, held) held;
    TAILQ_ENTRY(client) in_holding; /* linked while `held` is not empty */
    unsigned reading;    /* reads running on worker threads */
    size_t usual;        /* decaying maximum of recent value sizes */
    struct room_taking taking;
    struct room_ending silence;
    TAILQ_HEAD(, request_key) keys; /* for the slow log: activity.c */
    LIST_HEAD(, relayed) relayed;   /* requests relayed to other nodes */
};

struct watch_door; /* defined in watch.c */

struct native {
    struct loop *l;
    struct watch_door *watch_door;
    struct listener *listener;
    struct pipe_listener *socket; /* the admin socket, on loop 0 */
    /* Admin socket connections; not counted in `open`. */
    unsigned n_local;
    /* After its removal from the cluster, the node keeps listening until this
     * time, for a client that polls its status. */
    instant polled_until;
    struct client **v;
    uint32_t count, cap;
    uint32_t free_head;  /* index + 1 of the first free entry in `v` */
    unsigned open;
    /* The sum of under_way - waits, and the clients that add to it. */
    unsigned running, active;
    TAILQ_HEAD(, client) holding;
    TAILQ_HEAD(, client) guests; /* reserved connections, oldest first */
    unsigned n_guests;
    uint64_t turned_away, logged_turned_away;
    char full[NATIVE_FULL_SIZE]; /* error message for the connection limit */
    /* Error frame that the listener sends when it rejects a connection. */
    struct buf refusal;
    struct calls relayed; /* requests that other nodes serve: relay.c */
    /* Keeps the IDs of relayed requests distinct across restarts. */
    uint64_t ticket_salt;
    /* Batches of watch events sent to other nodes, and not yet acknowledged
     * (relay_target.c). */
    struct calls unacked;
    /* Batches of watch events that wait for room on a peer connection, oldest
     * first. */
    TAILQ_HEAD(, unacked) unsent;
    /* The keys of recent requests (traffic.c), and which log is filling. */
    unsigned key_log;
    struct native_key_log {
        size_t size;
        uint8_t bytes[NATIVE_KEY_LOG_BYTES];
    } key_logs[2];
    /* The reads and scripts of old libraries, by a hash: resends.c. */
    struct unanswered {
        uint64_t conn, id;
    } unanswered[NATIVE_UNANSWERED_MAX];
};

static inline struct native *native_of(const struct loop *l)
{
    return l->frontends[FRONTEND_NATIVE];
}

/* Returns the number that identifies the client in origin.conn. */
static inline uint64_t native_number(const struct client *c)
{
    return origin_conn(c->generation, c->place, FRONTEND_NATIVE);
}

/* Rejects the client's new requests, cancels its watches, and closes the
 * connection after its last pending reply. */
void native_dismiss(struct client *c);
/* Closes the connection if `ending` is set and no reply is pending. */
void native_end_if_answered(struct client *c);

/* ---- replies.c ---- */

/* Closes a client that does not read its replies. */
void native_cut_off(struct client *c);
/* Returns the client for an origin's `conn`, or NULL if it has disconnected. */
struct client *native_client(const struct native *d, uint64_t conn);

/* Sends a reply to the client `conn`, unless it has disconnected. */
void native_send(struct loop *l, uint64_t conn, uint64_t id, uint16_t type,
                 struct slice payload);
/* Sends a batch of watch events. Returns false if the connection is closed or
 * closing. */
bool native_part(struct loop *l, uint64_t conn, uint64_t id,
                 struct slice part);
/* Returns the client's unsent bytes, or 0 if it has disconnected. */
size_t native_waiting(const struct loop *l, uint64_t conn);
/* Encodes the reply in `e` and sends it to its client. */
void native_reply(struct loop *l, const struct effect *e);

/* ---- backpressure.c: delays reads for clients with much unsent output ---- */

/* Pauses or resumes the client, by the number of its requests in flight. */
void native_pace(struct client *c);

/* Callbacks of the frontend; see struct frontend. */
bool native_hold_read(struct loop *l, const struct effect *e);
void native_reading(struct loop *l, struct origin from, bool begins);
void native_turn(struct loop *l);
bool native_wants_turn(const struct loop *l);

/* Cancels a disconnected client's delayed reads, so the shard stops waiting for
 * them. */
void native_forget_held(struct client *c);

/* ---- resends.c ---- */

/* Sends PROGRESS to the clients that wait. Call at each tick. */
void native_tell_progress(struct native *d);
/* Returns true if `q` must be dropped: an earlier attempt will be answered. */
bool native_is_copy(struct client *c, const struct request *q);
void native_answered(struct client *c, uint64_t id);

/* ---- reserved_connections.c: connections above the limit ---- */

/* Returns true if this loop has reached its limit of client connections. */
bool native_is_full(const struct native *d);
/* Returns the listener's limit, which includes the reserved connections. */
unsigned native_conns_max(const struct loop *l);
/* Marks `c` as a reserved connection: one above the client limit, which may not
 * request data. This may close an older one. */
void native_mark_reserved(struct client *c);
/* Stops counting `c` as reserved, because it closed or now fits the limit. */
void native_clear_reserved(struct client *c);
/* Returns true if `c` may request data. A reserved connection that is denied
 * will be closed soon. */
bool native_admits_data(struct client *c);
/* Formats the limit's error message in d->full. The first call also builds
 * d->refusal. */
void native_format_limit(struct native *d);
/* Logs the number of rejected clients, at most once a minute. */
void native_log_rejected(struct native *d);

/* ---- auth.c ---- */

/* Sets up the login context of a new connection. */
void auth_begin(struct client *c, enum login_transport way);
/* Handles an AUTH request, and replies exactly once through native_send(). */
void auth_on_request(struct client *c, uint64_t id, struct slice payload);
/* Send `m` with this node's identity and the epoch of its users. */
void auth_send(struct loop *l, uint64_t conn, uint64_t id, struct auth_reply m);

/* ---- watch.c ---- */

enum {
    WATCH_LOOP_SHIFT = 24,
    WATCH_PENDING = 1 << 20,
};

struct taken {
    uint64_t token;
    uint64_t conn;
    unsigned loop; /* the loop to notify when the watch may continue */
};

struct watch_door *watch_door_new(void);
void watch_door_free(struct watch_door *d);
/* Starts a client's watch, unless it returns an error. If `relay` is set and
 * another node leads the group, the watch is relayed to that node. */
enum status watch_ask(struct client *c, struct origin from, instant deadline,
                      struct slice payload, bool relay, const char **why);
/* Starts a watch that another node has authorized and relayed. */
enum status watch_ask_relayed(struct loop *l, struct origin from,
                              instant deadline, uint64_t scope,
                              struct slice payload);
/* Notifies the watch's loop that it may send the next batch of events. */
void watch_tell_taken(struct loop *l, const struct taken *t);
/* Cancels one watch, or all watches of the connection if `whole` is set. */
void watch_cancel(struct loop *l, struct origin from, bool whole);
/* Callbacks of the frontend; see struct frontend. */
void watch_part(struct loop *l, const struct effect *e);
void watch_reply(struct loop *l, const struct effect *e);
/* Resumes watches whose clients have room again. Runs once per loop
 * iteration. */
void watch_turn(struct loop *l);

/* ---- admin.c, status.c: requests to the node itself, from `conn` ---- */

/* Returns the node to which the client should send such requests in future, or
 * an empty hint if `r` does not call for one. */
struct hint native_hint(struct loop *l, const struct reply *r);
void admin_map(struct loop *l, uint64_t conn, uint64_t id,
               struct slice payload);
void admin_init(struct loop *l, uint64_t conn, uint64_t id,
                struct slice payload);
void admin_error(struct loop *l, uint64_t conn, uint64_t id, enum status why,
                 const char *detail);
/* Handles a STATUS request, including the check of the client's rights. */
void status_ask(struct client *c, uint64_t id, struct slice payload);
/* Handles a STATUS request that another node has authorized. A reply follows
 * only if this returns OK. */
enum status status_ask_relayed(struct loop *l, uint64_t conn, uint64_t id,
                               struct slice payload);

/* ---- activity.c ---- */

/* Record a request before it goes to the shard, and its reply, for the keyspace
 * statistics and the slow log. */
void native_note_request(struct client *c, struct request *q);
void native_note_reply(struct client *c, const struct effect *e);
/* Frees the keys that were saved for the slow log, when the client
 * disconnects. */
void native_forget_keys(struct client *c);
/* Handles an ACTIVITY request. The caller has checked the rights. The client's
 * node hides the keys that the client may not read. */
void native_on_activity(struct loop *l, uint64_t conn, uint64_t id,
                        struct slice payload);

/* ---- traffic.c ---- */

void native_traffic_request(struct client *c, const struct request *q);
/* Records a reply that top_meter_draw() has chosen. `k` may be NULL. */
void native_traffic_record_reply(struct client *c, const struct effect *e,
                                 const struct map_keyspace *k);
/* Counts a batch of watch events for the client's user. */
void native_traffic_watch(struct client *c, size_t bytes);

/* ---- outcomes.c ---- */

void native_on_report(struct client *c, uint64_t id, struct slice payload);
/* Call these for each request for data, and for its reply. */
void native_outcome_begin(struct client *c, struct request *q);
void native_outcome_end(struct client *c, const struct effect *e);

/* ---- join.c ---- */

void join_on_request(struct client *c, uint64_t id, struct slice payload);
void join_on_invite(struct loop *l, uint64_t conn,
                    const struct frame_header *h, struct slice payload);
/* Replies to a JOIN once the meta group has decided on its map change. */
void join_decided(struct loop *l, const struct effect *e);

#endif
