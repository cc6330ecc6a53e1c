/* access_change.h - one change to users and roles: the value of OP_ACCESS.
 *
 * To change a user or role, a client reads the document, then sends the
 * complete new record with the epoch that it read. If the epoch has changed,
 * the request is refused and the client starts over. This prevents lost
 * updates, and a change that is sent twice is applied once.
 *
 *   u8 kind | 7 x 0 | u64 epoch | body
 *
 * Pure. */
#ifndef PROTO_AUTH_ACCESS_CHANGE_H
#define PROTO_AUTH_ACCESS_CHANGE_H

#include "proto/auth/access.h"

/* The kind of a change determines the format of its body. */
enum access_change_kind {
    ACCESS_USER_PUT = 1, /* body: a user; `created` is ignored */
    ACCESS_USER_REMOVE,  /* body: the user's name */
    ACCESS_ROLE_PUT,
    ACCESS_ROLE_REMOVE,
    ACCESS_TICKET,       /* body: a join token; may evict the oldest one */
    ACCESS_REPLACE,      /* body: a complete new document */
    /* Replaces all users and ends a restore in one step, so that a restored
     * cluster is never unprotected and the restoring client is not locked out
     * before it finishes. Body: u32 next_keyspace | u32 next_together (the
     * cluster map's ID counters) | a document */
    ACCESS_RESTORED,
    /* From LEVEL_OF_REQUIRED_LOGINS. Body: u8, 1 to require a login even
     * without users, and 0 to end that. */
    ACCESS_LOGINS,
    ACCESS_CHANGE_LAST = ACCESS_LOGINS,
};

enum { ACCESS_CHANGE_HEAD_BYTES = 16, ACCESS_RESTORED_HEAD_BYTES = 8 };

struct access_change {
    enum access_change_kind kind;
    uint64_t epoch;    /* epoch of the document that the sender read */
    struct slice body; /* borrowed */
};

void access_change_encode(const struct access_change *c, struct buf *out);
/* Does not validate the body. Fails with BAD_MESSAGE, or with WRONG_VERSION for
 * an unknown kind. */
enum status access_change_decode(struct slice bytes, struct access_change *out);

/* Applies `c` to the document `before`, and writes the result with `epoch` to
 * `after` (cleared first). `after` stays empty if nothing changes; replacing
 * the whole document always counts as a change. `*why` (may be NULL) is set to
 * static text.
 *
 * BUSY       the change was made for another epoch
 * NOT_FOUND  no such user or role
 * INVALID    the record is invalid, the role to remove is in use, or the
 *            result would have users, but no enabled admin or no logins
 * others     as access_decode() */
enum status access_change_apply(struct slice before,
                                const struct access_change *c, uint64_t epoch,
                                struct buf *after, const char **why);

/* Returns OK if a cluster at the feature level `level` can apply `c`. Otherwise
 * returns the status with which a release of that level refuses it. */
enum status access_change_check_level(const struct access_change *c,
                                      unsigned level);

/* Returns a static name such as "user_put". */
const char *access_change_name(enum access_change_kind kind);
/* Returns the unvalidated name of the affected user or role, or an empty
 * slice. */
struct slice access_change_about(const struct access_change *c);

#endif
