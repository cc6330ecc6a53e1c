/* access.h - the document that holds a cluster's users and roles.
 *
 * The meta group stores the document next to the cluster map, and every node
 * has a copy. It contains hashes of secrets, so it is never sent to clients
 * with the map. The map only records when the document last changed
 * (cluster_map.access_epoch).
 *
 *   document  u8 format | u8 flags | u16 tickets | u16 roles | u16 users |
 *             u64 epoch | tickets | roles | users, both sorted by name
 *   text      u8 size | bytes
 *   rule      u32 keyspace | u8 rights | u8 1: every keyspace | text prefix
 *   role      text name | u8 rights | u8 n | n rules | commands
 *   secret    u8 kind | u64 expires | text label | text hash
 *   user      text name | u8 1: disabled, 2: limited | u8 own | u64 created |
 *             u8 n | n texts, roles | u8 n | n rules | u8 n | n secrets |
 *             if limited: u64 requests | u64 bytes | u64 connections |
 *             commands
 *   commands  only if bit 7 of `rights` or `own` is set: u16 size | bytes
 *   ticket    a secret
 *
 * Little-endian. Equal documents have equal encodings. See access_change.h for
 * changes and rights.h for permission checks. Pure. */
#ifndef PROTO_AUTH_ACCESS_H
#define PROTO_AUTH_ACCESS_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    ACCESS_FORMAT = 1,
    /* The format of a document with an extended record: one that uses a field
     * of ACCESS_EXTENDED_LEVEL. */
    ACCESS_FORMAT_EXTENDED = 2,
    ACCESS_EXTENDED_LEVEL = 7,
    ACCESS_BYTES_MAX = 1 << 20,
    ACCESS_USERS_MAX = 4096,
    ACCESS_ROLES_MAX = 1024,
    ACCESS_RULES_MAX = 64,      /* per role, or given directly to a user */
    ACCESS_USER_ROLES_MAX = 16,
    ACCESS_SECRETS_MAX = 4,     /* per user */
    ACCESS_TICKETS_MAX = 16,
    ACCESS_NAME_MAX = 64,       /* also limits token labels */
    ACCESS_PREFIX_MAX = 255,
    ACCESS_PASSWORD_MAX = 256,
    ACCESS_HASH_MAX = 127,
    ACCESS_DIGEST_BYTES = 32,
};

/* Required prefix of every password hash: yescrypt with 16 MiB. The cost is
 * fixed so that a client cannot use it to exhaust a node's memory. */
#define ACCESS_HASH_PREFIX "$y$j9T$"

enum right {
    RIGHT_READ = 1 << 0, /* READ and WRITE apply to keys */
    RIGHT_WRITE = 1 << 1,
    RIGHT_OPERATE = 1 << 2,   /* inspect the cluster, drain nodes; no data */
    RIGHT_KEYSPACES = 1 << 3, /* create, alter and drop keyspaces */
    RIGHT_ADMIN = 1 << 4,     /* implies all other rights */
    RIGHTS_OF_KEYS = RIGHT_READ | RIGHT_WRITE,
    RIGHTS_OF_CLUSTER = RIGHT_OPERATE | RIGHT_KEYSPACES | RIGHT_ADMIN,
};

struct access_rule {
    unsigned rights;     /* RIGHT_READ, RIGHT_WRITE or both */
    bool all_keyspaces;  /* the rule applies to all keyspaces */
    uint32_t keyspace;   /* an id, so a re-created keyspace is not covered */
    struct slice prefix; /* key prefix; empty matches all keys */
    /* `prefix` is a whole key. Only for a user, and with `all_keyspaces`. */
    bool exact;
};

/* Some rules are stored under IDs that no keyspace gets. A user's channel
 * pattern (channel_rules.h) is the prefix of a READ rule with this ID. access.c
 * has the others. */
#define ACCESS_CHANNELS UINT32_MAX

/* A sequence of rules as encoded by access_rule_encode(). */
struct access_rules {
    unsigned n;
    struct slice bytes;
};

struct access_role {
    struct slice name;
    unsigned rights; /* subset of RIGHTS_OF_CLUSTER */
    struct access_rules rules;
    struct slice commands; /* command_rules.h; empty: denies nothing */
};

enum secret_kind {
    SECRET_PASSWORD = 1, /* `hash` is a crypt(5) string */
    SECRET_TOKEN = 2,    /* `hash` is the token's SHA-256 */
};

struct access_secret {
    enum secret_kind kind;
    uint64_t expires;   /* a token's expiry in Unix ms; 0: never */
    struct slice label; /* a token's name; empty for a password */
    struct slice hash;
};

#define ACCESS_LIMIT_MAX (UINT64_C(1) << 40)

/* What a user may use of each node. 0 means no limit. */
struct access_limits {
    uint64_t requests; /* per second */
    uint64_t bytes;    /* per second, received and sent together */
    uint64_t connections;
};

static inline bool access_has_limits(const struct access_limits *l)
{
    return l->requests || l->bytes || l->connections;
}

struct access_user {
    struct slice name;
    bool disabled;
    /* Mask for the rights in `rules`; as in Redis, commands and keys are
     * granted separately. The user is an admin if the mask has ADMIN, READ and
     * WRITE, and the rules cover all keys of all keyspaces. */
    unsigned own;
    uint64_t created; /* creation epoch; identifies a re-created user */
    unsigned n_roles, n_secrets;
    struct slice roles[ACCESS_USER_ROLES_MAX];
    struct access_rules rules;
    struct access_secret secrets[ACCESS_SECRETS_MAX];
    struct access_limits limits;
    struct slice commands; /* as in a role */
};

/* A decoded document. All slices point into the encoded bytes. A zeroed struct
 * represents a cluster that never had a document. */
struct access {
    uint64_t epoch; /* map epoch of the last change */
    bool guarded;   /* login is required; stays set once a user was added */
    unsigned n_users, n_roles, n_tickets;
    struct access_user *users; /* owned */
    struct access_role *roles; /* owned */
    /* Tokens that allow an uninitialized node to join. */
    struct access_secret tickets[ACCESS_TICKETS_MAX];
};

/* Decodes and validates a document; empty input gives a zeroed struct. On an
 * error there is nothing to release, and `*why` (may be NULL) is set to static
 * text.
 *
 * WRONG_VERSION  written by a newer release
 * BAD_MESSAGE    truncated, or has trailing bytes
 * INVALID        invalid name, rule or secret, or unknown role
 * TOO_LARGE      exceeds a limit */
enum status access_decode(struct slice bytes, struct access *out,
                          const char **why);
void access_encode(const struct access *a, struct buf *out);
void access_release(struct access *a);
/* Returns the epoch of a valid encoded document. */
uint64_t access_epoch(struct slice bytes);

/* Returns NULL if there is no such user. O(log n). */
const struct access_user *access_user_find(const struct access *a,
                                           struct slice name);
/* Finds built-in roles too. Returns NULL if there is no such role. */
const struct access_role *access_role_find(const struct access *a,
                                           struct slice name);

/* The built-in roles, which cannot be changed. */
enum { ACCESS_BUILTIN_ROLES = 4 };
extern const struct access_role access_builtin_roles[ACCESS_BUILTIN_ROLES];

/* Returns true if `name` has 1 to 64 characters of A-Z a-z 0-9 . _ - @ */
bool access_name_fits(struct slice name);
extern const char access_name_rule[]; /* error message for an invalid name */
/* Returns the reason why a password is invalid, or NULL if it is valid. */
const char *access_password_fault(struct slice password);

/* Returns the user's cluster rights, including RIGHT_ADMIN for an admin. */
unsigned access_user_rights(const struct access *a,
                            const struct access_user *u);
bool access_user_has_role(const struct access_user *u, struct slice role);
/* Returns true if the user has channel patterns, and "*" is not among them. */
bool access_user_has_channel_rules(const struct access_user *u);
bool access_user_has_all_channels(const struct access_user *u);
/* Returns true if the record needs ACCESS_FORMAT_EXTENDED. */
bool access_user_is_extended(const struct access_user *u);

/* ---- parts of a document ---- */

/* A prefix has at most ACCESS_PREFIX_MAX bytes, any other text 255. */
void access_rule_encode(const struct access_rule *rule, struct buf *out);
void access_role_encode(const struct access_role *role, struct buf *out);
void access_secret_encode(const struct access_secret *s, struct buf *out);
void access_user_encode(const struct access_user *u, struct buf *out);

/* Reads the next key rule from access_rules.bytes. Returns false at the end. */
bool access_rule_next(struct reader *r, struct access_rule *out);
/* The same for channel patterns. */
bool access_channel_next(struct reader *r, struct slice *pattern);
/* These decode one record from `r`, and return NULL or a static error
 * message. */
const char *access_role_read(struct reader *r, struct access_role *out);
const char *access_secret_read(struct reader *r, struct access_secret *out);
const char *access_user_read(struct reader *r, struct access_user *out);

#endif
