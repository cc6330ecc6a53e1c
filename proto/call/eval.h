/* eval.h - OP_EVAL: a Lua script, run by the leader of its key's group or by a
 * coordinator (proto/op/round.h).
 *
 * An EVAL has a session like any write, but the log holds only its effects, as
 * an EXEC (exec.h). The reply is like that of a call (calls.h).
 *
 *   key       the script's first key, used for routing
 *   argument  enum eval_kind | enum eval_flag | sender id << 32
 *   value     u32 size of the grants | grants | then, by kind:
 *     SCRIPT  u32 key count | strings: the source, the keys, the arguments
 *     MULTI   u32 checks | u32 steps | checks (exec.h) | steps: operations,
 *             CALL, LOOK, SCRIPT, flushes, listings (listing.h) or guards
 *             (proto/op/guard.h), which do not nest. The answer is an ARRAY of
 *             their answers, or NO_ARRAY if a check fails
 *     others  u32 0 | strings
 *   string    u32 size | bytes
 *   grant     u8 USE_READ or USE_WRITE | u8 size | a key prefix
 *             With EVAL_RULES, also lists of command rules (denials.h):
 *             u8 EVAL_GRANT_RULE | u8 size | a rule; and after each list
 *             u8 EVAL_GRANT_END | u8 size | the user's name
 *             and, from feature level 8, channel rules (channel_rules.h):
 *             u8 EVAL_GRANT_CHANNEL | u8 size | a pattern
 *             From level 9, that byte also has the uses that the pattern
 *             grants, and a prefix with EVAL_GRANT_EXACT is a whole key.
 *
 * The first node that receives the request sets the sender id and the grants.
 * For that node's audit log, the `argument` of an OK reply has USE_READ or
 * USE_WRITE if a command of the script was denied that right, and EVAL_DENIED
 * if a command rule denied one.
 *
 * Pure. The decoder checks bounds; any thread. */
#ifndef PROTO_CALL_EVAL_H
#define PROTO_CALL_EVAL_H

#include "proto/call/calls.h"
#include "proto/call/exec.h"

enum eval_kind {
    EVAL_SCRIPT = 0,
    EVAL_MULTI = 1,
    /* Requests to the script store, which holds loaded scripts. */
    EVAL_LOAD = 2,   /* takes a source, returns its SHA */
    EVAL_EXISTS = 3, /* takes SHAs, returns an ARRAY of 0 and 1 */
    EVAL_SOURCE = 4, /* takes a SHA, returns the source or NULL */
    EVAL_FLUSH = 5,
    /* FUNCTION requests to the library store; see function.h. */
    EVAL_LIBRARIES_READ = 6,
    EVAL_LIBRARIES_CHANGE = 7,
    EVAL_KIND_LAST = EVAL_LIBRARIES_CHANGE,
};

enum eval_flag {
    EVAL_READ_ONLY = 1 << 8,
    /* Set if no earlier attempt of this request can be executed. Only then may
     * a script that writes nothing bypass the log; its reply then carries no
     * group clock. */
    EVAL_FIRST = 1 << 9,
    EVAL_LIMITED = 1 << 10, /* only the key prefixes in `grants` are allowed */
    /* The routing key is a guess. With EVAL_FIRST, if the first key that the
     * script uses is in another group, the reply is CROSS_GROUP with that key
     * as its value. */
    EVAL_ANYWHERE = 1 << 11,
    EVAL_UNKNOWN = 1 << 12, /* script not found; the step returns NOSCRIPT */
    /* Fail with CROSS_GROUP if the script's keys or size exceed one group. The
     * sender then retries it as a transaction across groups
     * (proto/op/round.h). */
    EVAL_MAY_CROSS = 1 << 13,
    EVAL_FUNCTION = 1 << 14, /* FCALL: a function name replaces the source */
    /* Report the keys that the script read. Unless the script
     * was stopped or a watched key changed, the answer is an ARRAY of the
     * script's answer and the keys of its read-only commands: BYTES with a
     * length-prefixed string per key, or NULL if there were too many. */
    EVAL_TRACKED = 1 << 15,
    /* The sender can fetch an answer that is too long for one reply in pieces
     * (OP_DOWNLOAD in proto/op/round.h). */
    EVAL_LONG_REPLY = 1 << 16,
    /* The MULTI is a batch of pipelined commands. It has a short time limit and
     * ignores SCRIPT KILL: if it is stopped, its sender runs the steps one by
     * one. */
    EVAL_BATCH = 1 << 17,
    /* Stop the script if it publishes, because the message would overtake
     * another that the sender still holds. */
    EVAL_SILENT = 1 << 18,
    EVAL_RULES = 1 << 19, /* `grants` has command rules. */
    /* After a FLUSHALL, the sender will empty the other databases. */
    EVAL_MAY_FLUSH_ALL = 1 << 20,
    /* The client sends this FUNCTION to every master, so a change that is
     * already in effect succeeds. Feature level 10. */
    EVAL_REPEATED = 1 << 21,
    EVAL_FLAGS_ALL = 0x7f00 | EVAL_TRACKED | EVAL_LONG_REPLY | EVAL_BATCH |
                     EVAL_SILENT | EVAL_RULES | EVAL_MAY_FLUSH_ALL |
                     EVAL_REPEATED,
};

/* These overlap neither enum call_use nor EXEC_PUBLISHED. */
enum {
    EVAL_DENIED = 8,
    EVAL_GRANT_RULE = 16,
    EVAL_GRANT_END = 32,
    EVAL_GRANT_CHANNEL = 64,
    EVAL_GRANT_EXACT = 128,
};

/* Loaded scripts are stored under this key, in a hidden keyspace that the
 * cluster map does not list. */
#define EVAL_SCRIPTS_KEY "scripts"
#define EVAL_STORE_KEYSPACE UINT32_C(0x7fffffff)
/* Function libraries are stored under this key, in the same keyspace. */
#define EVAL_LIBRARIES_KEY "functions"

enum { EVAL_SHA_BYTES = 40 }; /* lowercase hexadecimal */
extern const char eval_no_script[]; /* Redis' NOSCRIPT error */

struct eval {
    enum eval_kind kind;
    unsigned flags;
    struct slice grants;
    bool has_channel_rules;      /* among the grants */
    uint32_t n_keys, n_words;
    struct slice words;          /* arguments; read with eval_word() */
    uint32_t n_checks, n_steps;
    struct slice checks, steps;
};

static inline bool eval_is_for_store(const struct operation *o)
{
    return o->op == OP_EVAL && (uint8_t)o->argument >= EVAL_LOAD;
}

static inline bool eval_is_of_libraries(const struct operation *o)
{
    return o->op == OP_EVAL && (uint8_t)o->argument >= EVAL_LIBRARIES_READ;
}

/* The key of a request to the script store or the library store. */
static inline struct slice eval_store_key(enum eval_kind kind)
{
    return slice_str(kind >= EVAL_LIBRARIES_READ ? EVAL_LIBRARIES_KEY
                                                 : EVAL_SCRIPTS_KEY);
}

static inline uint32_t eval_sender(const struct operation *o)
{
    return (uint32_t)(o->argument >> 32);
}

static inline struct slice eval_word(struct reader *r)
{
    return reader_bytes(r, reader_u32(r));
}

/* The encoders append to `value`, and set `out` to an operation that points
 * into `value` and to a key. */

/* Encodes the `n` >= 2 arguments of EVAL: source, key count, keys, others.
 * Returns NULL, or a static Redis error. */
MUST_CHECK const char *eval_encode(const struct slice *words, uint32_t n,
                                   bool read_only, struct buf *value,
                                   struct operation *out);
void eval_encode_store(enum eval_kind kind, const struct slice *words,
                       uint32_t n, struct buf *value, struct operation *out);
/* Re-encodes the valid script request `o`, restricting it to the key prefixes
 * in `grants`. */
void eval_encode_limited(const struct operation *o, struct slice grants,
                         struct buf *value, struct operation *out);

/* Appends one grant; `text` has at most 255 bytes. */
void eval_add_grant(struct buf *out, uint8_t kind, struct slice text);

/* Append the value of a MULTI, whose steps are `e->calls`. */
void eval_encode_multi(const struct exec *e, struct buf *value);
/* Returns a MULTI operation that borrows `key` (may be empty) and `value`. */
struct operation eval_of_multi(struct slice key, struct slice value);

/* Decodes an EVAL; slices point into `o`. The commands of a MULTI are checked
 * only for framing. Fails with BAD_MESSAGE, or with TOO_LARGE for too many
 * arguments, watched keys or commands. */
enum status eval_decode(const struct operation *o, struct eval *out);

/* Likewise, but an EXEC counts as a MULTI without grants, and any other
 * operation as one without steps. */
enum status eval_decode_multi(const struct operation *o, struct eval *out);

/* Returns true if `o` is an EVAL other than a MULTI of plain commands. */
bool eval_has_script(const struct operation *o);

/* Returns true if the grants allow `use` (enum call_use) of `key`. An empty key
 * stands for all keys. */
bool eval_may(const struct eval *e, unsigned use, struct slice key);
/* Returns true if they allow reading all keys that begin with `prefix`. */
bool eval_may_scan(const struct eval *e, struct slice prefix);

/* Visits the declared nonempty keys, including a MULTI's watched keys and those
 * of its commands. Returns false if `visit` did. */
bool eval_keys(const struct operation *o, operation_key *visit, void *arg);
/* Likewise, with the names of its IDs' records. */
bool eval_keys_and_ids(const struct operation *o, operation_key *visit,
                       void *arg);

/* Like operation_keys(), without the names of IDs' records. */
bool operation_user_keys(const struct operation *o, operation_key *visit,
                         void *arg);

#endif
