/* limiter.h - enforces the users' limits on connections; pacing.h decides.
 *
 * A limited user has one account on the node, which the loops share under a
 * lock. It outlives the user's connections, so reconnecting clears no debt.
 * Each of those connections has a limiter, login_context.limiter. For other
 * users that pointer is NULL, and frontends do nothing but test it.
 *
 * A delayed request stays in the input of its paused connection. */
#ifndef NODE_FRONT_LIMITS_LIMITER_H
#define NODE_FRONT_LIMITS_LIMITER_H

#include "node/front/authorize.h"
#include "node/front/limits/pacing.h"

/* ---- for authorize.c ---- */

struct accounts *limiter_accounts_new(void);
/* Creates, updates or frees p->limiter. Call whenever p->who was set. */
void limiter_follow(struct login_context *p);
/* Charges output, reports LOGIN_OVER_LIMIT, and closes abandoned connections.
 * Call every 100 ms. */
void limiter_tick(struct authorizer *g);

/* ---- for frontends ---- */

/* Decides on the request that the connection is delivering. On PACING_WAIT, the
 * connection has been paused, and will deliver the request again. Any other
 * verdict is repeated until limiter_next(). */
enum pacing_verdict limiter_admit(struct limiter *m, struct pacing_request r);
void limiter_next(struct limiter *m);
/* Charges input whose size was unknown to limiter_admit(). */
void limiter_charge(struct limiter *m, uint64_t bytes);
/* Exempts the last `bytes` of output, which answer a PACING_CONTROL request.
 * Otherwise, fetching the cluster map could use up a small limit. */
void limiter_exempt(struct limiter *m, uint64_t bytes);
/* Makes limiter_output_waits() true until the bytes so far are paid for. */
void limiter_delay_output(struct limiter *m);
bool limiter_output_waits(const struct limiter *m);
/* Returns the requests and bytes that could start now. */
struct access_limits limiter_spare(struct limiter *m);
/* Returns the seconds after which a retry may succeed; at least 1. */
unsigned limiter_retry_after(struct limiter *m);
/* Returns true if the connection was delayed in the last few seconds. */
bool limiter_is_active(const struct limiter *m);
/* Returns the static message for a refusal. */
const char *limiter_refusal(enum pacing_verdict verdict);

#endif
