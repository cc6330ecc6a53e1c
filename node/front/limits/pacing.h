/* pacing.h - decides when a limited user's request may start.
 *
 * For each rate, an allowance holds the time until which the rate is used up
 * (a token bucket in its virtual scheduling form). A request reserves the
 * earliest free start and adds its cost, so connections are served in turn. A
 * request of any size can start; later ones wait until it is paid for.
 *
 * Only the first request in a connection's input waits here. If it may be
 * refused and cannot start within PACING_DELAY_MAX, it is held for that time
 * and then refused. Refusals have a rate of their own.
 *
 * Pure. Times are in nanoseconds. */
#ifndef NODE_FRONT_LIMITS_PACING_H
#define NODE_FRONT_LIMITS_PACING_H

#include "proto/auth/access.h"

#define PACING_MS UINT64_C(1000000)
#define PACING_SECOND (1000 * PACING_MS)
/* How far a user may run ahead of a rate. */
#define PACING_BURST (100 * PACING_MS)
#define PACING_DELAY_MAX PACING_SECOND
/* The longest wait that one request, or any amount of output, can cause. */
#define PACING_DEBT_MAX (60 * PACING_SECOND)

/* What one user has used of a node. */
struct allowance {
    struct access_limits limits;
    uint64_t requests_until, bytes_until;
    uint64_t overhead_until; /* refusals and exempt requests */
    uint64_t connections;
};

enum pacing_kind {
    /* Refusing it also refuses the input that has arrived after it, which
     * would otherwise overtake it. Time spent in the input counts as delay. */
    PACING_REFUSABLE,
    /* Is refused only if no input has arrived after it. */
    PACING_REFUSABLE_IF_LAST,
    /* Is refused regardless of other input. */
    PACING_INDEPENDENT,
    PACING_PATIENT,  /* waits as long as the rates require */
    PACING_EXECUTED, /* has already run, and is only charged */
    PACING_CONTROL,  /* is exempt from the limits, but has a fixed rate */
    PACING_NOTICE,   /* the same, for a cheap message that gets no reply */
};

struct pacing_request {
    enum pacing_kind kind;
    uint64_t bytes;
    uint64_t timeout; /* a native client's, which shortens the delay; or 0 */
    /* The connection's unanswered requests, and the likely size of a reply. */
    uint64_t in_flight, reply_bytes;
    bool follows_refusal; /* it would overtake a refused request */
};

enum pacing_verdict {
    PACING_WAIT,
    PACING_START,
    PACING_OVER_RATE,
    PACING_OVER_CONNECTIONS,
};

/* One connection. Starts zeroed. */
struct pacing {
    bool counted;     /* included in allowance.connections */
    bool internal;    /* serves another connection, so it is never counted */
    uint64_t started; /* number of requests */

    /* The current request. */
    uint64_t since; /* when it was first seen; 0 if there is none */
    uint64_t until; /* the end of its wait */
    uint64_t bytes;
    uint64_t input; /* from pacing_resume() */
    bool reserved;  /* it has been charged to the rates */
    enum pacing_verdict verdict; /* valid from `until`; WAIT if undecided */

    /* The next `backlog` bytes of input had arrived by `backlog_since`. */
    uint64_t backlog, backlog_since;
    enum pacing_verdict backlog_refusal; /* WAIT if they are not refused */
    bool overflowed; /* more may have waited in the client's send buffer */
};

/* Sets the limits. Changing a rate cancels its debt. */
void allowance_set(struct allowance *a, struct access_limits limits);
/* Charges bytes that have already been transferred. */
void allowance_charge(struct allowance *a, uint64_t bytes, uint64_t now);
/* Charges the reply to a PACING_CONTROL request to the fixed rate. */
void allowance_charge_exempt(struct allowance *a, uint64_t bytes, uint64_t now);
/* Returns how long a new request would have to wait. */
uint64_t allowance_wait(const struct allowance *a, uint64_t now);
/* Returns the requests and bytes that could start now; UINT64_MAX for a rate
 * without a limit. */
struct access_limits allowance_spare(const struct allowance *a, uint64_t now);

/* Counts the connection if the limit has room for it, or stops counting it if
 * the limit is exceeded. Returns true if the connection may be served. */
bool pacing_join(struct pacing *p, struct allowance *a);
void pacing_leave(struct pacing *p, struct allowance *a);

/* Decides on the connection's current request. After PACING_WAIT, call
 * pacing_resume() at `p->until` and ask again. Any other verdict is repeated,
 * without another charge, until pacing_next(). `now` must not be 0. */
enum pacing_verdict pacing_decide(struct pacing *p, struct allowance *a,
                                  const struct pacing_request *r, uint64_t now);
/* `input` is the number of bytes that wait, including the current request. */
void pacing_resume(struct pacing *p, uint64_t input, uint64_t now);
/* Discards the decision on a waiting request, because the limits changed. */
void pacing_reconsider(struct pacing *p);
/* Refunds a waiting request that will never start. */
void pacing_abandon(struct pacing *p, struct allowance *a);
/* Ends the current request. */
void pacing_next(struct pacing *p);

#endif
