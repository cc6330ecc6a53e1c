/* access_change.h - one change of users and roles: the value of OP_ACCESS.
 *
 * Whoever changes a user or a role reads the document, and sends the whole row
 * as it shall be, with the epoch that it has read. At another epoch the change
 * is refused, and made anew. So nobody acts on another's past, and a change
 * that is sent twice is made once.
 *
 *   u8 kind | 7 x 0 | u64 epoch | body
 *
 * Pure. */
#ifndef PROTO_AUTH_ACCESS_CHANGE_H
#define PROTO_AUTH_ACCESS_CHANGE_H

#include "proto/auth/access.h"

/* With their bodies. */
enum access_change_kind {
    ACCESS_USER_PUT = 1, /* a user, new or not; `created` is not looked at */
    ACCESS_USER_REMOVE,  /* its name */
    ACCESS_ROLE_PUT,
    ACCESS_ROLE_REMOVE,
    ACCESS_TICKET,       /* a token; the oldest one makes room for it */
    ACCESS_REPLACE,      /* a document, in place of all there is */
    /* The same, and the cluster has its backup, in one step: MAP_RESTORED. So
     * it is never open to all, nor is whoever restores locked out before it has
     * done. u32 next keyspace | u32 next together | a document */
    ACCESS_RESTORED,
    ACCESS_CHANGE_LAST = ACCESS_RESTORED,
};

enum { ACCESS_CHANGE_HEAD_BYTES = 16, ACCESS_RESTORED_HEAD_BYTES = 8 };

struct access_change {
    enum access_change_kind kind;
    uint64_t epoch;    /* of the document that it was made for */
    struct slice body; /* borrowed */
};

void access_change_encode(const struct access_change *c, struct buf *out);
/* The body is not looked at.
 * BAD_MESSAGE; WRONG_VERSION: a kind of a newer program */
MUST_CHECK enum status access_change_decode(struct slice bytes,
                                            struct access_change *out);

/* Make the document that follows from `before`, with `epoch`, in `after`
 * (cleared first). That stays empty if it is so already; a whole document is
 * always a change. `*why` (may be NULL): static text.
 *
 * BUSY       made for another epoch
 * NOT_FOUND  no such user or role
 * INVALID    the row is none; users have the role that is to go; no enabled
 *            admin would be left, or the first user is none
 * others     as access_decode() */
MUST_CHECK enum status access_change_apply(struct slice before,
                                           const struct access_change *c,
                                           uint64_t epoch, struct buf *after,
                                           const char **why);

/* "user_put"; static. */
const char *access_change_name(enum access_change_kind kind);
/* The name of the user or role that it is about, unchecked; empty: none. */
struct slice access_change_about(const struct access_change *c);

#endif
