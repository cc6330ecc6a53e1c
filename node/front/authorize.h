/* authorize.h - checks rights. It is the only path from a frontend to the
 * shard.
 *
 * Each connection has a login context, `struct login_context`. A request
 * becomes an event only here, together with its sender's login context;
 * tests/tidy enforces this. The node that receives a request checks the rights,
 * using what it knows at that time. Other nodes and the log trust the result,
 * so replicas never disagree about rights.
 *
 * A connection that has no rights yet is a STRANGER. Frontends limit its input
 * and output to STRANGER_BYTES_MAX. If there are too many, the oldest are
 * closed.
 *
 * Each event loop has one authorizer, which its frontends share. All functions
 * run on that loop. */
#ifndef NODE_FRONT_AUTHORIZE_H
#define NODE_FRONT_AUTHORIZE_H

#include <sys/queue.h>

#include "node/shell/node.h"
#include "proto/auth/login.h"
#include "proto/auth/rights.h"
#include "proto/codec/join.h"

struct attempt;
struct audit;
struct conn;
struct logins;
struct login_context;

enum {
    STRANGER_BYTES_MAX = 16 << 10,
    /* The limit on unauthenticated connections per node. It is lowered to half
     * of the node's connection limit if that is less. */
    STRANGERS_MAX = 1024,
    LOGIN_FROM_SIZE = 56,   /* "[v6]:port" */
};

enum login_change {
    LOGIN_CHANGED, /* the rights or the login state may have changed */
    /* The connection has lost a right of any kind. The frontend must have each
     * request that waits or streams checked again, or end it. */
    LOGIN_NARROWED,
    /* The frontend must close the connection: its user or token is gone, or it
     * logged in while there were no users and now there are some. */
    LOGIN_ENDED,
    /* The frontend must close the connection, because too many have not logged
     * in. */
    LOGIN_CROWDED,
    /* The frontend must close the connection after its pending replies, because
     * its user has too many. Repeated until the connection is closed. */
    LOGIN_OVER_LIMIT,
};

struct login_context_events {
    void (*news)(struct login_context *p, enum login_change news);
    /* Reports the result of an asynchronous login (logins.h). `why` is a static
     * string. */
    void (*decided)(struct login_context *p, enum status st, const char *why);
    /* The connection counts toward its user's limit only during a request. */
    bool per_request;
};

struct login_context {
    const struct holder *who; /* current rights; NULL if there are none */
    struct limiter *limiter;  /* NULL unless the user has limits */
    struct conn *conn;
    bool inherited; /* see login_context_inherit() */
    bool rules_applied; /* to its requests, by the Redis frontend; inherited */
    bool stranger;
    struct authorizer *guard;
    const struct login_context_events *events; /* NULL in a copy */
    struct arrival arrival;
    char from[LOGIN_FROM_SIZE];
    char certified[ACCESS_NAME_MAX + 1]; /* user named by the certificate */
    uint64_t certified_from, certified_until; /* its validity, in Unix ms */

    /* The login. */
    char user[ACCESS_NAME_MAX + 1]; /* empty without a login */
    /* Distinguishes a recreated user of the same name. */
    uint64_t created;
    bool by_token;
    uint8_t token[ACCESS_DIGEST_BYTES];
    bool unchecked;                 /* logged in while there were no users */
    struct attempt *attempt;        /* pending password check, or NULL */

    unsigned since; /* loop tick at which it last gained or lost its login */
    TAILQ_ENTRY(login_context) in_all, in_strangers, in_attempt;
};

TAILQ_HEAD(login_contexts, login_context);

struct authorizer {
    struct loop *l;
    struct audit *audit;   /* shared by all loops */
    struct accounts *accounts; /* of limited users; shared by all loops */
    LIST_HEAD(, limiter) limiters;
    /* Password checker; NULL until the first password login. */
    struct logins *logins;
    struct login_contexts all, strangers; /* oldest first */
    unsigned n_strangers;
    uint64_t expires;      /* earliest expiry of a token in use, or 0 */
    uint64_t logged_expiry; /* loop 0: of the last credential that it logged */
};

/* Creates the authorizer for loop.guard. Loop 0's must be created first,
 * because the others share its audit log. */
struct authorizer *authorize_new(struct loop *l);
/* Callbacks of struct frontend. The native frontend calls them on behalf of all
 * frontends. */
void authorize_rights_changed(struct loop *l);
void authorize_tick(struct loop *l);

static inline bool authorize_has_users(const struct authorizer *g)
{
    return rights_access(g->l->rights)->guarded;
}

/* ---- login contexts ---- */

enum login_transport {
    LOGIN_BY_NETWORK,
    LOGIN_BY_SOCKET,
    LOGIN_BY_SOCKET_AS_OWNER
};

/* Initializes `p` for the new connection `c`. `p` must stay at the same address
 * until login_context_end(). */
void login_context_begin(struct login_context *p, struct loop *l,
                         struct conn *c, enum login_transport way,
                         const struct login_context_events *events);
/* Initializes `p` as a copy of the login `from`, without a connection, for
 * later connections to inherit. It ends for good when the login does. */
void login_context_copy(struct login_context *p,
                        const struct login_context *from);
void login_context_end(struct login_context *p);
/* Logs `p` in as `u`, a user in loop.rights. `token` is the token that was
 * used, or NULL for a password. A NULL `u` restores the connection's initial
 * identity. No callback is invoked. */
void login_context_become(struct login_context *p, const struct access_user *u,
                          const struct access_secret *token);
/* Copies the login and the peer address of `from` to `p`, and reports
 * LOGIN_CHANGED. From then on, `p` tracks changes to users independently. */
void login_context_inherit(struct login_context *p,
                           const struct login_context *from);
/* Returns the name of the connection's user, or an empty slice. */
struct slice login_context_name(const struct login_context *p);

/* ---- checks ----
 *
 * A denial is audited under the name `what`. `*why` is set to a static string.
 *   UNAUTHENTICATED  the connection has no valid login
 *   DENIED           the user lacks a right
 *   UNAVAILABLE      this node has not received the users yet */

/* Checks that `p` is authenticated and, unless `right` is 0, has that
 * cluster-wide right. */
enum status authorize_allows(struct login_context *p, unsigned right,
                             const char *what, const char **why);
/* Denies a request because of the missing right `lack`, or because `p` is not
 * authenticated. Returns the status for the reply. */
enum status authorize_deny(struct login_context *p, enum lack lack,
                           const char *what, const char **why);
/* Checks a node's request to join, which needs a valid ticket or admin
 * rights. */
enum status authorize_allows_join(struct login_context *p,
                                  const struct join_ticket *ticket,
                                  const char **why);
/* Returns the ID of the named keyspace, or RIGHTS_NO_KEYSPACE. */
uint64_t authorize_keyspace(const struct loop *l, struct slice name);

/* ---- requests; the loop must have a shard ---- */

/* The reason for refusing to remove RIGHTS_DEFAULT_USER. */
extern const char authorize_default_stays[];

/* Submits `q` to the shard if `p` has the rights for it. The reply may be
 * delivered before this function returns. */
enum status authorize_request(struct login_context *p, const struct request *q,
                              instant now, const char **why);
/* Checks the rights for a watch. `*scope` identifies the keyspace that was
 * checked, because the same name may denote a different keyspace on the loop or
 * node that serves the watch. */
enum status authorize_watch(struct login_context *p, const struct request *q,
                            uint64_t *scope, const char **why);
/* Starts an authorized watch on `to`, the loop of its group. Copies `q`. */
void authorize_begin_watch(struct loop *l, const struct request *q,
                           uint64_t scope, struct loop *to);
/* Submits `q` without a check. The node uses this for its own requests, which
 * are part of an action that is already authorized. */
void authorize_internal(struct loop *l, const struct request *q, instant now);
/* Audits the reply to a cluster change that `p` requested. */
void authorize_audit_change(const struct login_context *p,
                            const struct effect *e);
/* Audits any denied key access that the reply to a script reports. */
void authorize_audit_script(struct login_context *p,
                            const struct operation_reply *r);

#endif
