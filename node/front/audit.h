/* audit.h - writes audit events to the daemon's log, whatever the log level.
 *
 *   audit_login    a successful login
 *   audit_wrong    a failed login
 *   audit_denied   a denied request
 *   audit_change   a requested cluster change, or the start of a backup
 *   audit_result   the outcome of a cluster change
 *   audit_flush, audit_flush_denied   a request to delete all keys
 *
 * No line contains a key, a value or a secret. A repeated refusal is logged the
 * first time, and then as a count once a minute. The latest AUDIT_KEPT distinct
 * refusals are kept for ACL LOG.
 *
 * A node has one instance, which any thread may use. */
#ifndef NODE_FRONT_AUDIT_H
#define NODE_FRONT_AUDIT_H

#include "proto/auth/access.h"
#include "proto/base/time.h"
#include "proto/op/operation.h"

struct audit;

enum { AUDIT_KEPT = 128, AUDIT_EVERY_MS = 60000, AUDIT_TEXT_SIZE = 65 };

enum refusal_kind {
    REFUSAL_LOGIN,
    REFUSAL_STRANGER,
    REFUSAL_KEY,
    REFUSAL_COMMAND,
    REFUSAL_CHANNEL,
};

struct refusal {
    enum refusal_kind kind;
    struct slice user;       /* arbitrary bytes; empty if there is no user */
    const char *from;        /* "host:port"; the port is ignored */
    /* Static names of the action and of the missing right or credential. */
    const char *what, *lacks;
};

struct audit_entry {
    enum refusal_kind kind;
    char user[AUDIT_TEXT_SIZE], host[AUDIT_TEXT_SIZE];
    const char *what, *lacks;
    uint64_t count, written; /* refusals in total, and those already logged */
    instant last, written_at;
};

struct audit *audit_new(void);
void audit_free(struct audit *a);

void audit_refused(struct audit *a, const struct refusal *r, instant now);
/* Logs the counts of repeated refusals that are due. */
void audit_tick(struct audit *a, instant now);
/* Copies the entries to `out`, newest first, and returns their number. */
unsigned audit_entries(struct audit *a, struct audit_entry out[AUDIT_KEPT]);
/* Logs all outstanding counts, and then removes all entries. */
void audit_reset(struct audit *a, instant now);

/* Logs a successful login. `by` is "password", "token" or "certificate". */
void audit_login(struct slice user, const char *from, const char *by);
/* Logs an allowed operation if it is of a kind that is audited. `id` is the
 * request ID. */
void audit_request(struct slice user, const char *from, uint64_t id,
                   const struct operation *o);
void audit_reply(struct slice user, const char *from, uint64_t id,
                 enum op op, const struct operation_reply *r);
/* Logs a flush of `keyspace`, or of all databases if that is empty. Denied ones
 * have their own event, so that they cannot use up its rate limit. */
void audit_flush(struct slice user, const char *from, const char *what,
                 struct slice keyspace, bool allowed);
/* Logs an administrative message to the node itself, such as INIT or JOIN. */
void audit_node_request(struct slice user, const char *from, const char *what);

#endif
