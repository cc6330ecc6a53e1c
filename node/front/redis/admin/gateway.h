/* gateway.h - in-process connections that carry one HTTP request.
 *
 * Each command gets exactly one RESP2 reply: those that would change that, the
 * login or the database are refused. This is the only header of the Redis
 * frontend that the HTTP frontend includes. */
#ifndef NODE_FRONT_REDIS_ADMIN_GATEWAY_H
#define NODE_FRONT_REDIS_ADMIN_GATEWAY_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/op/operation.h"

struct conn;
struct loop;
struct login_context;
struct redis_args;
struct redis_client;
struct redis_command;
struct stream;

/* Blocking commands time out this long after the request began. */
enum { REDIS_GATEWAY_BLOCK_MS = 30000 };

struct redis_gateway_options {
    /* The HTTP connection, checked so that no element is popped after its
     * client has disconnected. Borrowed until the stream is closed. */
    const struct conn *client;
    bool read_only;     /* commands with side effects fail with READONLY */
    bool events;        /* allows subscriptions and MONITOR */
    size_t transaction; /* bytes from MULTI through EXEC; 0 without MULTI */
    /* For requests with an idempotency key. */
    struct session session; /* of the only write (http/claim.h), or zero */
    bool has_id;            /* the commands are guarded with it */
    bool repeated;          /* an earlier request had the same key */
    bool claimed;           /* `repeated` covers what no guard does */
};

/* How a request runs under a claim's session (http/claim.h). Duplicates are
 * detected by the session table of one group, so all copies must take the same
 * route. The plan therefore depends only on the request's commands. */
enum redis_gateway_plan {
    REDIS_GATEWAY_READS,       /* changes no data; needs no deduplication */
    REDIS_GATEWAY_ONE_KEY,     /* with a session, in its key's group */
    REDIS_GATEWAY_TRANSACTION, /* with a session, wrapped in MULTI and EXEC */
    REDIS_GATEWAY_FIRST_ONLY,  /* without a session: a repetition is refused */
};

/* Chooses the plan for a request, whose `commands` are encoded in RESP. Sets
 * `*unguardable` if one of them has effects that no guard covers. */
enum redis_gateway_plan
redis_gateway_plan(struct loop *l, struct slice commands, bool *unguardable);

/* Opens an in-process Redis connection with the rights of `login`. `keyspace`
 * may be any keyspace, not only a numbered database; if empty, it is the
 * default one. Fails with NO_KEYSPACE or NOT_INITIALISED. */
enum status redis_gateway_connect(struct loop *l,
                                  const struct login_context *login,
                                  struct slice keyspace,
                                  struct redis_gateway_options o,
                                  struct stream **out);

/* Returns true if the command may run beside a guarded transaction's write. */
bool redis_gateway_needs_no_guard(const struct redis_client *c,
                                  const struct redis_command *what);

/* Returns a static error if the command is not allowed over HTTP, else NULL. */
const char *redis_gateway_refusal(const struct redis_client *c,
                                  const struct redis_command *what,
                                  const struct redis_args *a);

#endif
