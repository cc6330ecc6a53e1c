/* lookup.h - asynchronous host name resolution.
 *
 * getaddrinfo() blocks while a name server is unresponsive, and cannot be
 * cancelled. In libuv's thread pool, two stuck lookups would block all others,
 * a loop could not close until they end, and a forked child would hang in
 * exit() waiting for its parent's threads. So each name gets its own thread,
 * which is never joined.
 *
 * Concurrent requests for a name share one lookup. Results are cached for a
 * minute, for lookup_recent(). The limits are LOOKUP_NAMES_MAX names and
 * LOOKUP_FOUND_MAX addresses per name.
 *
 * Call on the loop's thread; callbacks run there too. */
#ifndef RPC_NET_LOOKUP_H
#define RPC_NET_LOOKUP_H

#include <netinet/in.h>
#include <uv.h>

#include "proto/base/macros.h"
#include "proto/base/time.h"

enum { LOOKUP_NAMES_MAX = 64, LOOKUP_FOUND_MAX = 16 };
/* How long a lookup may take: by default, the resolver tries three servers
 * twice, for 5 s each. */
enum { LOOKUP_SLOW_MS = 30000 };

union lookup_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct lookup_found {
    const char *why; /* static error message, or NULL on success */
    int error;       /* result of getaddrinfo() */
    unsigned n;      /* number of addresses; nonzero on success */
    union lookup_address at[LOOKUP_FOUND_MAX]; /* with port 0 */
};

struct lookup;

/* `found` is valid only during the callback, after which the lookup is
 * freed. */
typedef void lookup_on_found(const struct lookup_found *found, void *user);

/* Starts a lookup; `host` is copied. On failure, returns NULL, sets `*why` to
 * static text and never calls back. */
MUST_CHECK struct lookup *lookup_new(uv_loop_t *loop, const char *host,
                                     lookup_on_found *on_found, void *user,
                                     const char **why);

/* Cancels the callback without waiting for the resolver. The loop must keep
 * running to free the memory. Accepts NULL. */
void lookup_free(struct lookup *l);

/* Returns true if the name does not exist. Other failures leave its previous
 * addresses valid. */
bool lookup_is_denial(const struct lookup_found *found);

void lookup_set_port(union lookup_address *at, uint16_t port);

/* The following may be called from any thread. */

/* Gets the addresses found for `host` in the last minute. If there are none,
 * returns false and leaves `out` unchanged. */
bool lookup_recent(const char *host, struct lookup_found *out);
/* Gets the cached addresses, or does a blocking lookup. Only for startup. */
void lookup_wait(const char *host, struct lookup_found *out);
/* Returns the duration of the slowest recent lookup. */
duration lookup_slowest(void);

#endif
