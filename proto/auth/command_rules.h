/* command_rules.h - lists of Redis ACL rules, such as "-@dangerous +info".
 *
 * A rule is + or -, followed by a command, command|subcommand or @category. A
 * list is lowercase text with one space between rules. The last rule that
 * matches a command decides, and a command that none matches is allowed. A name
 * that this release does not know matches nothing.
 *
 * Pure; any thread. */
#ifndef PROTO_AUTH_COMMAND_RULES_H
#define PROTO_AUTH_COMMAND_RULES_H

#include "proto/base/bytes.h"
#include "proto/base/macros.h"

enum {
    COMMAND_RULES_BYTES_MAX = 4096,
    COMMAND_RULE_BYTES_MAX = 64,
    COMMAND_ROWS_MAX = 512,
};

#define COMMAND_CATEGORY_LIST(X)                                               \
    X(KEYSPACE, "keyspace")                                                    \
    X(READ, "read")                                                            \
    X(WRITE, "write")                                                          \
    X(SET, "set")                                                              \
    X(SORTEDSET, "sortedset")                                                  \
    X(LIST, "list")                                                            \
    X(HASH, "hash")                                                            \
    X(STRING, "string")                                                        \
    X(BITMAP, "bitmap")                                                        \
    X(HYPERLOGLOG, "hyperloglog")                                              \
    X(GEO, "geo")                                                              \
    X(STREAM, "stream")                                                        \
    X(PUBSUB, "pubsub")                                                        \
    X(ADMIN, "admin")                                                          \
    X(FAST, "fast")                                                            \
    X(SLOW, "slow")                                                            \
    X(BLOCKING, "blocking")                                                    \
    X(DANGEROUS, "dangerous")                                                  \
    X(CONNECTION, "connection")                                                \
    X(TRANSACTION, "transaction")                                              \
    X(SCRIPTING, "scripting")                                                  \
    X(JSON, "json")                                                            \
    X(BLOOM, "bloom")

enum {
#define X(constant, name) CATEGORY_INDEX_##constant,
    COMMAND_CATEGORY_LIST(X)
#undef X
    COMMAND_CATEGORIES
};

/* Bit i stands for command_categories[i]. */
enum {
#define X(constant, name) CATEGORY_##constant = 1 << CATEGORY_INDEX_##constant,
    COMMAND_CATEGORY_LIST(X)
#undef X
};

struct command_row {
    const char *name; /* "get" or "config|get" */
    uint32_t categories;
    int arity; /* 0 if we do not support it */
};

extern const char *const command_categories[COMMAND_CATEGORIES];
extern const struct command_row command_table[];
extern const unsigned command_table_rows;

/* Returns the row of a command whose first argument is `sub` (may be empty):
 * the subcommand's if there is one, else the command's, else NULL. Ignores
 * case. */
const struct command_row *command_row_find(struct slice name, struct slice sub);
/* Returns a category's bit, or 0. Ignores case. */
uint32_t command_category_find(struct slice name);

/* A set of rows. A zeroed struct is empty. */
struct command_set {
    uint64_t bits[COMMAND_ROWS_MAX / 64];
};

static inline bool command_set_has(const struct command_set *s,
                                   const struct command_row *row)
{
    size_t i = (size_t)(row - command_table);

    return s->bits[i / 64] >> i % 64 & 1;
}

/* Takes the first rule off `*list`. Returns false at the end. */
bool command_rules_next(struct slice *list, struct slice *rule);
/* Returns true if the rule is about `row`, whatever its sign. */
bool command_rule_matches(struct slice rule, const struct command_row *row);
/* Returns the rule that decides about `row`, or an empty slice. */
struct slice command_rules_last(struct slice list,
                                const struct command_row *row);
struct command_set command_rules_denied(struct slice list);

/* Checks the syntax and size of a stored list, but not its names: replicas of
 * different releases must agree on the result. */
bool command_rules_valid(struct slice list);
/* Appends a rule that a user typed, and drops earlier rules for the same name,
 * or all of them for @all. Returns NULL, or a static error with `list`
 * unchanged. */
MUST_CHECK const char *command_rules_add(struct buf *list, struct slice rule);

#endif
