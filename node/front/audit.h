/* audit.h - who did or tried what, in the daemon's log, at any level.
 *
 *   audit_login    a login that was right
 *   audit_wrong    one that was not
 *   audit_denied   a request
 *   audit_change   a change of the cluster was asked for, or a backup begun,
 *   audit_result   ... and what came of the change
 *
 * No line has a key, a value or a secret. Of equal refusals the first is
 * written, then their count once a minute; the last AUDIT_KEPT kinds are kept
 * for ACL LOG.
 *
 * One for the node; any thread. */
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
};

struct refusal {
    enum refusal_kind kind;
    struct slice user;       /* any bytes; empty: nobody */
    const char *from;        /* "host:port"; the port does not count */
    const char *what, *lacks; /* static words */
};

struct audit_entry {
    enum refusal_kind kind;
    char user[AUDIT_TEXT_SIZE], host[AUDIT_TEXT_SIZE];
    const char *what, *lacks;
    uint64_t count, written; /* in all; of them in the log */
    instant last, written_at;
};

struct audit *audit_new(void);
void audit_free(struct audit *a);

void audit_refused(struct audit *a, const struct refusal *r, instant now);
/* Write the counts that are due. */
void audit_tick(struct audit *a, instant now);
/* Copy them, the latest first; gives how many. */
unsigned audit_entries(struct audit *a, struct audit_entry out[AUDIT_KEPT]);
/* Forget them; their counts are written first. */
void audit_reset(struct audit *a, instant now);

/* `by`: "password" ... */
void audit_login(struct slice user, const char *from, const char *by);
/* An operation that was allowed; nothing unless it is worth a line. `id`: the
 * request's. */
void audit_asked(struct slice user, const char *from, uint64_t id,
                 const struct operation *o);
void audit_answered(struct slice user, const char *from, uint64_t id,
                    enum op op, const struct operation_reply *r);
/* The same of a message that changes the node itself. */
void audit_told(struct slice user, const char *from, const char *what);

#endif
