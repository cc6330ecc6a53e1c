/* request.h - one request of the caller, from submission to its one reply.
 *
 * Pure memory: requests come from a pool and keep their payload's buffer, so
 * that a busy client allocates nothing per request. A request is always in
 * exactly one place:
 *
 *            +--------------------------------------------+
 *            v                                            |
 *   FREE -> READY -> UNROUTED  waits for the cluster map -+
 *                 -> PARKED    behind another write ------+
 *                 -> DELAYED   until wake_at -------------+
 *                 -> QUEUED    for its connection --> SENT -> FREE
 */
#ifndef CLIENT_ENGINE_REQUEST_H
#define CLIENT_ENGINE_REQUEST_H

#include "client/coatcheck.h"
#include "client/engine/order.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/base/time.h"
#include "proto/codec/message.h"
#include "proto/identity.h"
#include "proto/op/operation.h"

enum request_op {
    REQUEST_GET,
    REQUEST_SET,
    REQUEST_DELETE,
    REQUEST_OPERATE,
    REQUEST_MAP,
    REQUEST_SCAN,
    REQUEST_WATCH,
    REQUEST_VOID, /* decides a write that was given up: proto/given_up.h */
    /* A long poll: proto/op/await.h. Ends with NOT_FOUND if it expires. */
    REQUEST_AWAIT,
};

enum request_place {
    REQUEST_FREE,
    REQUEST_READY,
    REQUEST_UNROUTED,
    REQUEST_PARKED,
    REQUEST_DELAYED,
    REQUEST_QUEUED,
    REQUEST_SENT,
};

/* How far a write with its caller's ID has come: once.h. */
enum once_stage {
    ONCE_STAGE_NONE,
    ONCE_STAGE_DIRECT,
    ONCE_STAGE_CLAIM,
    ONCE_STAGE_BESIDE,
};

struct request {
    struct request *next, *prev;
    struct request_list *list; /* the one it is in */
    enum request_op op;
    enum request_place place;
    enum consistency consistency;
    enum op operation; /* of OPERATE */
    enum once_stage once;
    uint16_t slot;
    uint32_t group;    /* of SCAN, WATCH; 0: whose the slot is */
    uint32_t leader;   /* the last one known when it was routed; a node id */
    unsigned lane;
    unsigned attempts; /* times sent */
    unsigned pauses;   /* times delayed */
    unsigned quick;    /* times sent elsewhere at once */
    instant deadline;
    instant began;     /* when it was submitted */
    bool takes;        /* see request_is_awaited() */
    bool announced;    /* the node does not count its attempt: reporter.h */
    bool counted;      /* a node has counted it */
    bool abandoned;    /* see embedded_client_abandon() */
    uint64_t born;     /* behind this failure of the client's: fail_fast.c */
    instant since;   /* in this place; of QUEUED and SENT */
    instant moved_at; /* of SENT: its silence counts from here; link.c */
    uint64_t ends_at; /* ... its last byte's place in what its link sends */
    instant progress_at; /* ... when its node last reported progress for it */
    instant wake_at; /* of DELAYED */
    uint64_t id;     /* in the table of calls */
    struct link *link; /* of QUEUED and SENT */
    struct order_write order; /* of writes; of a read only `hash` */
    uint64_t number;          /* grows with each one that is submitted */
    uint64_t turn;            /* ... with each sending */
    enum status refusal;      /* the last one, OK if none */
    char refusal_detail[96];
    bool has_session;          /* a write that carries an id */
    bool modest;               /* it is, or sends, a modest void: given_up.h */
    bool follows;              /* a script behind one that crosses: across.h */
    bool relayed;              /* a watch for a leader that is out of reach */
    struct identity *by;       /* whose; NULL: it was not sent yet */
    struct request_id session;
    struct identity_pin pin;   /* its former number, until it is sent again */
    struct buf payload; /* the encoded request */
    coat_on_reply *on_reply;
    void *user;
};

struct request_list {
    struct request *first, *last;
    unsigned count;
};

/* From one place to another (to->... FREE and back only by the pool). `list` is
 * appended to. */
void request_move(struct request *r, enum request_place place,
                  struct request_list *list);

/* Whether it changes something. */
static inline bool request_is_write(const struct request *r)
{
    return r->op == REQUEST_SET || r->op == REQUEST_DELETE ||
           (r->op == REQUEST_OPERATE && operation_is_write(r->operation));
}

/* Has it an ID that it may still have to claim? */
static inline bool request_is_unclaimed(const struct request *r)
{
    return r->once == ONCE_STAGE_DIRECT || r->once == ONCE_STAGE_CLAIM;
}

/* A get that sees what the client has written before it. */
static inline bool request_is_ordered_read(const struct request *r)
{
    return r->consistency == CONSISTENCY_LINEARIZABLE &&
           (r->op == REQUEST_GET ||
            (r->op == REQUEST_OPERATE &&
             (r->operation == OP_GET || r->operation == OP_LOOK)));
}

/* May it be sent again although an earlier try may have been executed? */
static inline bool request_is_repeatable(const struct request *r)
{
    return !request_is_write(r) || r->has_session;
}

/* Is it a write that may have taken something (proto/call/takes.h)? Then
 * neither its deadline nor its number of attempts ends it. */
static inline bool request_is_awaited(const struct request *r)
{
    return r->takes && (r->place == REQUEST_SENT || r->order.doubtful);
}

struct request_pool {
    struct request_list free;
};

/* A request that is nowhere (place FREE, no list). */
struct request *request_take(struct request_pool *pool);
/* Out of its list and back; keeps small buffers. */
void request_give(struct request_pool *pool, struct request *r);
void request_pool_release(struct request_pool *pool);

#endif
