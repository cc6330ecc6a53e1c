/* logins.h - verifies users' passwords and tokens.
 *
 * Tokens are checked synchronously. Passwords are hashed on a worker
 * (node/shell/security/password_worker.h), one at a time per loop. Connections
 * with equal credentials wait for the same hash. Correct passwords are cached
 * as HMACs under a key private to this process, and stay valid while the user
 * keeps them. A burst of reconnections therefore costs one hash per password.
 * An unknown user takes as long as a wrong password.
 *
 * Guessing is throttled (throttle.h). A suspect address waits before each hash.
 * A suspect pair of address and user also waits before the cache lookup,
 * because the lack of an immediate reply would reveal that a guess is wrong.
 *
 * All functions run on the connection's loop. */
#ifndef NODE_FRONT_LOGINS_H
#define NODE_FRONT_LOGINS_H

#include "node/front/authorize.h"

enum {
    LOGINS_CACHE_SIZE = 4096, /* cached passwords per loop */
    LOGINS_WAITING_MAX = 64,  /* distinct pending credentials per loop */
    /* Pending attempts per throttled address and loop. All throttled addresses
     * together get half of LOGINS_WAITING_MAX. */
    LOGINS_SUSPECT_MAX = 4,
};

/* Tries to log `p` in, and copies the credentials. `p` must have no pending
 * login, and is unchanged on failure. `*why` is set to a static string.
 *
 * OK               logged in; a cluster without users accepts any credentials
 * INCOMPLETE       login_context_events.decided will report the result
 * UNAUTHENTICATED  wrong credentials, a disabled user or an insecure connection
 * BUSY             too many logins are pending
 * UNAVAILABLE      this node has not received the users yet */
enum status logins_try(struct login_context *p, struct slice user,
                       struct slice secret, const char **why);
/* The values of `*why` for wrong credentials and for a connection without
 * TLS. */
extern const char logins_wrong[], logins_need_tls[];

/* Stops waiting for the pending login of `p`, if any. No callback follows. */
void logins_cancel(struct login_context *p);
/* Processes pending logins. Must be called every 100 ms. */
void logins_tick(struct authorizer *g);

#endif
