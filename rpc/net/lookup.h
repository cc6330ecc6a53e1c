/* lookup.h - from a host's name to its addresses, without waiting for anybody.
 *
 * getaddrinfo() hangs for as long as a name server says nothing, and nobody can
 * cancel it. libuv would run it in its pool, where two names that hang keep all
 * others waiting, a loop cannot be closed before they are done, and a forked
 * child cannot exit(), as it would wait for threads that only its parent has.
 * So a name has a thread of its own here, which nobody ever waits for.
 *
 * A name is looked up once at a time: who asks meanwhile gets the same answer.
 * The process remembers each answer for a minute, for lookup_recent().
 * Bounded: LOOKUP_NAMES_MAX names, LOOKUP_FOUND_MAX addresses of one.
 *
 * Called on the loop's thread; the callback comes from the loop. */
#ifndef RPC_NET_LOOKUP_H
#define RPC_NET_LOOKUP_H

#include <netinet/in.h>
#include <stdbool.h>
#include <uv.h>

#include "proto/base/macros.h"
#include "proto/base/time.h"

enum { LOOKUP_NAMES_MAX = 64, LOOKUP_FOUND_MAX = 16 };
/* With its defaults, the resolver tries three servers twice, for 5 s each. */
enum { LOOKUP_SLOW_MS = 30000 };

union lookup_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct lookup_found {
    const char *why; /* NULL: found; else why not, static text */
    int error;       /* of getaddrinfo() */
    unsigned n;      /* above 0 when found */
    union lookup_address at[LOOKUP_FOUND_MAX]; /* their ports are 0 */
};

struct lookup;

/* Borrows `found` until it returns. The look-up is gone then. */
typedef void lookup_on_found(const struct lookup_found *found, void *user);

/* Begin. `host` is copied. NULL: it could not begin, `*why` (static text) says
 * what is missing; there will be no callback. */
MUST_CHECK struct lookup *lookup_new(uv_loop_t *loop, const char *host,
                                     lookup_on_found *on_found, void *user,
                                     const char **why);

/* Nobody wants to know any more: no callback. The loop has to run on for its
 * memory, but never waits for the answer. NULL is legal. */
void lookup_free(struct lookup *l);

/* Does this result say that the name does not exist? Other failures leave its
 * previous addresses valid. */
bool lookup_is_denial(const struct lookup_found *found);

void lookup_set_port(union lookup_address *at, uint16_t port);

/* The following may be called from any thread. */

/* The addresses found for `host` in the last minute. False: there are none, and
 * `out` is unchanged. */
bool lookup_recent(const char *host, struct lookup_found *out);
/* The recent addresses, or else a blocking lookup. Only for startup. */
void lookup_wait(const char *host, struct lookup_found *out);
/* The longest time that one of the recent answers took. */
duration lookup_slowest(void);

#endif
