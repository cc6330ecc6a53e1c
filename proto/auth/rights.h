/* rights.h - users and roles (access.h), compiled into a table for a fast
 * permission check on every request.
 *
 * Rights are additive, and anything that no rule allows is denied. The rules of
 * a user's roles are merged and sorted, and redundant rules are dropped.
 * Checking a key takes one binary search, plus one for the user's own rules. A
 * user with access to all keys needs no search. A user's exact keys are
 * compared one by one, if no prefix matches.
 *
 * A shared table is immutable, so any thread may read it. Pure. */
#ifndef PROTO_AUTH_RIGHTS_H
#define PROTO_AUTH_RIGHTS_H

#include "proto/auth/access.h"
#include "proto/op/operation.h"

struct call_words;
struct command_set;
struct rights;
struct rights_set;

/* Replaces the id of a keyspace that is unknown to this node. Only rules for
 * all keyspaces match it. */
#define RIGHTS_NO_KEYSPACE (UINT64_C(1) << 32)

/* The user that AUTH means if it names none. */
#define RIGHTS_DEFAULT_USER "default"
/* Its access_user.created, if it is not in the document. */
#define RIGHTS_NOT_STORED UINT64_MAX

/* The permissions of one user. */
struct holder {
    /* Cluster rights, plus READ or WRITE if granted for all keys; an admin has
     * all bits. */
    unsigned rights;
    unsigned n_sets;
    const struct command_set *denied; /* NULL: no command is; see denials.h */
    bool has_channel_rules;           /* see channel_rules.h */
    /* READ and WRITE, if the user has them for its exact keys, and for the
     * channels that match its patterns. 0 without such rules. */
    uint8_t exact_rights, channel_rights;
    const struct rights_set *sets[ACCESS_USER_ROLES_MAX + 1];
    const struct access_user *user; /* NULL in the unrestricted instance */
};

/* Returns true if `h` (may be NULL) passes every check. */
static inline bool rights_allow_all(const struct holder *h)
{
    return h && h->rights & RIGHT_ADMIN && !h->denied && !h->has_channel_rules;
}

/* Permissions that allow everything. */
extern const struct holder rights_unrestricted;

/* Builds a table from a copy of `document`. Fails like access_decode(), and
 * then sets `*out` to NULL. */
enum status rights_new(struct slice document, struct rights **out);
/* Like rights_new(), but unless `hash` is empty, a login is required, and the
 * table has an admin `default` with that password hash, which it borrows. A
 * user of that name in the document takes precedence. rights_bytes() returns
 * the document unchanged. */
enum status rights_new_with_default(struct slice document, struct slice hash,
                                    struct rights **out);
/* Returns true if the document itself requires a login. */
bool rights_is_guarded(const struct rights *t);
/* Returns true if the document itself has users. */
bool rights_has_users(const struct rights *t);
/* Requires a login, whatever the document says. Call it before sharing `t`. */
void rights_require_login(struct rights *t);
/* Has rights_bytes() return a copy of `document`, from which the table's own
 * was derived (old_rules.h). Call it at most once, before sharing `t`. */
void rights_set_source(struct rights *t, struct slice document);
/* Adds a reference. rights_free() drops a reference, and accepts NULL. */
struct rights *rights_ref(struct rights *t);
void rights_free(struct rights *t);

const struct access *rights_access(const struct rights *t);
struct slice rights_bytes(const struct rights *t);
/* Returns the permissions of a user, even a disabled one, or NULL if there is
 * no such user. The table owns the result. */
const struct holder *rights_holder(const struct rights *t, struct slice name);

/* Returns true if `h` has `right` (READ or WRITE) for all keys with the prefix
 * `key`. */
bool rights_cover(const struct holder *h, enum right right, uint64_t keyspace,
                  struct slice key);
/* The same for that key alone. An empty key stands for all keys. */
bool rights_cover_key(const struct holder *h, enum right right,
                      uint64_t keyspace, struct slice key);
/* Returns the longest prefix of `begin` shared by all keys in [begin, end). An
 * empty `end` means no upper bound. */
struct slice rights_span(struct slice begin, struct slice end);
/* Returns true if `now` has every right, key, command and channel of `before`.
 * The two can belong to different tables. */
bool rights_keep_all(const struct holder *before, const struct holder *now);

/* The result of a permission check: which right is missing. */
enum lack {
    LACK_NOTHING,
    LACK_READ,
    LACK_WRITE,
    LACK_RANGE,
    LACK_OPERATE,
    LACK_KEYSPACES,
    LACK_BACKUP,
    LACK_LIBRARIES,
    LACK_ADMIN,
    LACK_COMMAND, /* a command rule denies it */
    LACK_FLUSH,
    LACK_CHANNEL,
};
/* These return static text: a one-word name, and a message for the user. */
const char *lack_name(enum lack lack);
const char *lack_text(enum lack lack);

/* Checks that `h` has the cluster right `right`. */
enum lack rights_lack(const struct holder *h, enum right right);
/* Checks an operation that the frontend has validated (struct request). Each
 * key needs WRITE if it may change, and READ if the reply reveals anything
 * about its value. Operations not listed in rights_required.c require an
 * admin. */
enum lack rights_lack_for(const struct holder *h, uint64_t keyspace,
                          const struct operation *o);
/* Checks a Redis command with valid arity. On denial, `*place` is the index of
 * the offending argument, or 0 if the command would read keys that it does not
 * name. */
enum lack rights_lack_for_call(const struct holder *h, uint64_t keyspace,
                               const struct call_words *w, uint32_t *place);
/* Checks that `h` may run scripts, which requires any right on any key or
 * channel. */
enum lack rights_lack_for_scripts(const struct holder *h);
/* Checks that `h` may run a script in a keyspace that does not exist yet, which
 * requires a rule for all keyspaces. */
enum lack rights_lack_for_first_script(const struct holder *h);
/* Appends the permissions of `h` in `keyspace` as script grants (eval.h). */
void rights_grants(const struct holder *h, uint64_t keyspace, struct buf *out);

#endif
