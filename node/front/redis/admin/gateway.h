/* gateway.h - in-process connections that carry one HTTP request.
 *
 * Each command gets exactly one RESP2 reply: those that would change that, the
 * login or the database are refused. This is the only header of the Redis
 * frontend that the HTTP frontend includes. */
#ifndef NODE_FRONT_REDIS_ADMIN_GATEWAY_H
#define NODE_FRONT_REDIS_ADMIN_GATEWAY_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"

struct conn;
struct loop;
struct pass;
struct redis_args;
struct redis_client;
struct redis_command;
struct stream;

/* Blocking commands time out this long after the request began. */
enum { REDIS_GATEWAY_BLOCK_MS = 30000 };

struct redis_gateway_options {
    /* No element is popped for an HTTP client that has gone. Borrowed until the
     * stream is closed. */
    const struct conn *client;
    bool read_only;     /* commands with side effects fail with READONLY */
    bool events;        /* it may subscribe and monitor */
    size_t transaction; /* its bytes, from MULTI to EXEC; 0: there is none */
};

/* Like doors_connect(). `keyspace` may be any keyspace, not only a numbered
 * database; empty: the default one. Fails with NO_KEYSPACE or
 * NOT_INITIALISED. */
MUST_CHECK enum status redis_gateway_connect(struct loop *l,
                                             const struct pass *login,
                                             struct slice keyspace,
                                             struct redis_gateway_options o,
                                             struct stream **out);

/* The static error for a command that such a client may not run, or NULL. */
const char *redis_gateway_refusal(const struct redis_client *c,
                                  const struct redis_command *what,
                                  const struct redis_args *a);

#endif
