/* exec.h - OP_EXEC: calls that are executed at one moment, by one group or by a
 * coordinator (proto/op/round.h).
 *
 * It is what MULTI ... EXEC becomes, and what a script wrote. `key` is any of
 * its keys: it routes. `value`:
 *
 *   u32 checks | u32 calls | u32 flags (exec_flag) | u32 size of the answer |
 *   u64 clock | checks | calls | answer
 *   check:  u16 key size | u64 version | u64 deadline | key
 *   call:   an operation, CALL or LOOK (calls.h)
 *
 * A check holds if the key has this version and deadline (absent: 0 and 0), by
 * the group's clock. If one does not, nothing is executed: NOT_MET. Else the
 * calls run in turn, each seeing those before it, all with one version. One
 * that answers with an error changes nothing, and the others go on, as in
 * Redis. CROSS_GROUP, QUOTA, TOO_LARGE and BUSY are of the whole, of which
 * nothing is left then.
 *
 * `clock`, unless 0, is the calls' time, and not after the group's: a script's
 * calls do what they did when it ran.
 *
 * A check of version 0 with another deadline holds if the key has no record at
 * all. Its leader has checked the rest of what it means: proto/op/absence.h. It
 * cannot if the EXEC comes in parts: that is CROSS_GROUP, for the coordinator.
 *
 * The call MESSAGE (1 if sharded, channel, text) answers 0. The leader
 * publishes such messages in the order of its log, and says so in the reply's
 * argument: EXEC_PUBLISHED. A cached reply does not.
 *
 * NOT_MET has 1 in its reply's argument. With a `clock` it is no first result:
 * the script runs again under the same session.
 *
 * The reply's value is an ARRAY (answer.h) of the calls' answers, or the answer
 * that came with it if it has one. Its version is the command's.
 *
 * Pure. The decoder checks bounds; any thread. */
#ifndef PROTO_CALL_EXEC_H
#define PROTO_CALL_EXEC_H

#include "proto/op/operation.h"

enum {
    EXEC_ITEMS_MAX = 16384, /* of checks, and of calls, within one group */
    EXEC_PUBLISHED = 4,     /* beside the bits of enum call_use */
};

enum exec_flag {
    /* NOT_MET unless the command before it in its entry is an EXEC that was
     * executed just now: it was made on what that one wrote. */
    EXEC_FOLLOWS = 1 << 0,
    EXEC_FLAGS_ALL = EXEC_FOLLOWS,
};

struct exec_check {
    struct slice key;
    uint64_t version, deadline;
};

struct exec {
    uint32_t n_checks, n_calls;
    uint32_t flags;
    uint64_t clock_ms;
    struct slice checks; /* exec_check_decode() reads them in turn, */
    struct slice calls;  /* ... operation_decode() these */
    struct slice answer; /* empty: none */
};

void exec_check_encode(const struct exec_check *c, struct buf *out);
/* The key borrows. BAD_MESSAGE */
MUST_CHECK enum status exec_check_decode(struct reader *r,
                                         struct exec_check *out);

/* Append the operation's value. */
void exec_encode(const struct exec *e, struct buf *out);
/* Take it apart; slices borrow. Of the calls only the layout is looked at.
 * BAD_MESSAGE; TOO_LARGE: over TRANSACTION_ITEMS_MAX items. */
MUST_CHECK enum status exec_decode(struct slice value, struct exec *out);

/* Append the message of a MESSAGE with these words: u8 1 if it is sharded, then
 * its channel and its text, each as u32 size | bytes. */
void exec_message_append(const struct slice words[4], struct buf *out);

/* The most checks, and calls, that `o` may have. */
static inline uint32_t exec_items_max(const struct operation *o)
{
    return o->flags & OPERATION_ANY_GROUP ? TRANSACTION_ITEMS_MAX
                                          : EXEC_ITEMS_MAX;
}

static inline bool exec_check_has_token(const struct exec_check *c)
{
    return !c->version && c->deadline;
}

#endif
