/* guards.h - COAT.ONCE and COAT.FENCE, which put a guard (proto/op/guard.h) on
 * another command or on a transaction.
 *
 * A wrapped command is UNWRAPPED as soon as it is parsed. Rights, redirects,
 * statistics and batches then see the command itself, with `guard` set in its
 * arguments. Without a command, the two are MARKERS, which guard the MULTI that
 * queues them.
 *
 * A call that needs only its own group carries the guard in its flags. Anything
 * else goes as a MULTI with a guard step. Both have the same fingerprint. */
#ifndef NODE_FRONT_REDIS_COAT_GUARDS_H
#define NODE_FRONT_REDIS_COAT_GUARDS_H

#include "node/front/redis/redis.h"
#include "proto/op/guard.h"

/* What the client has written. An empty ID or a token of 0 is none. */
struct redis_guard {
    struct slice id;
    uint64_t token;
};

/* What is sent for it. Zeroed, it guards nothing. */
struct write_guard {
    bool has_id;
    struct once once;
    uint64_t token;
};

static inline bool write_guard_is_set(const struct write_guard *w)
{
    return w->has_id || w->token;
}

/* ---- guards.c: the commands ---- */

enum redis_guarding {
    GUARDING_READ,  /* it runs without the guard */
    GUARDING_WRITE,
    GUARDING_LOCK,  /* its handler uses the ID */
    GUARDING_NEVER,
};
enum redis_guarding redis_guarding_of(const struct redis_command *what);

static inline bool redis_is_wrapper(const struct redis_command *what)
{
    return what->now == redis_once || what->now == redis_fence;
}

/* Reads the leading wrappers, and sets `*at` to the argument after them.
 * Returns a static error, or NULL. */
const char *redis_guard_parse(const struct redis_args *a, struct redis_guard *g,
                              uint32_t *at);

/* What unwrapped arguments point to. */
struct redis_unwrapped {
    struct resp_parser parser;
    struct redis_guard guard;
};
/* Replaces `a` by the command that it wraps, unless that is refused or `a` is a
 * marker. Returns a static error, or NULL. */
const char *redis_unwrap(const struct redis_client *c, struct redis_args *a,
                         struct redis_unwrapped *room);
/* A quick test that most other commands fail. */
static inline bool redis_may_wrap(const struct redis_args *a)
{
    return a->n > 1 && redis_arg(a, 0).size >= strlen("COAT.ONCE") &&
           redis_arg(a, 0).data[4] == '.';
}
/* Returns the static error for a wrapper that remains after redis_unwrap(), or
 * NULL for a marker in a transaction. */
const char *redis_wrapper_refusal(const struct redis_client *c,
                                  const struct redis_args *a);

/* Starts any command whose arguments have a guard. */
redis_start redis_guard_start;
/* What redis_go() does while `cmd->guard` is set. */
void redis_guard_go(struct redis_cmd *cmd, redis_answer *answer);
/* Moves the guard in the flags of `cmd->op`, if any, into a guard step. */
void redis_guard_escalate(struct redis_cmd *cmd);

/* ---- write_guard.c: the operations ---- */

/* Adds the ID and the token of `g`, as far as it has them. */
void write_guard_add(struct write_guard *w, const struct login_context *login,
                     const struct redis_guard *g);
/* Returns false for a command that its options make a read, as with SORT. */
bool write_guard_covers(const struct operation *o);
/* Sets the fingerprint: for one operation, or for encoded steps. */
void write_guard_sign(struct write_guard *w, const struct operation *o);
void write_guard_sign_steps(struct write_guard *w, struct slice steps);
/* Appends the guard step for the next `n` steps. */
void write_guard_encode(const struct write_guard *w, uint32_t n,
                        struct buf *out);
/* Guards `o`, which then borrows `w` and `room`. Returns true if it has become
 * a MULTI, whose reply needs write_guard_result(). */
bool write_guard_apply(const struct write_guard *w, bool crosses,
                       struct operation *o, struct buf *room);
/* Turns the reply to a MULTI that begins with a guard step into that of the
 * steps: their answers in sequence, or REUSED or FENCED. */
void write_guard_result(struct operation_reply *r);

#endif
