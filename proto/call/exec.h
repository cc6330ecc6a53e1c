/* exec.h - OP_EXEC: calls that are executed atomically, by one group or by a
 * coordinator (proto/op/round.h).
 *
 * An EXEC represents MULTI ... EXEC, or the writes of a script. It is routed by
 * `key`, which is any of its keys. The format of `value` is:
 *
 *   u32 checks | u32 calls | u32 flags (exec_flag) | u32 size of the answer |
 *   u64 clock | checks | calls | guards | answer
 *   check:  u16 key size | u64 version | u64 deadline | key
 *   call:   an operation, CALL or LOOK (calls.h)
 *   guards: only with EXEC_GUARDED: u32 size | items
 *
 * A check passes if the key has this version and deadline (0 and 0 if absent)
 * by the group clock. If a check fails, nothing runs and the status is NOT_MET.
 * Otherwise the calls run in order under one version, and each sees the earlier
 * writes. As in Redis, a call that returns an error changes nothing, and the
 * rest still run. CROSS_GROUP, QUOTA, TOO_LARGE and BUSY abort the whole EXEC.
 *
 * A nonzero `clock` is the time at which the calls run, and is not ahead of the
 * group clock. It makes a script's calls behave as they did in the script.
 *
 * A check with version 0 and a nonzero deadline carries an absence token
 * (proto/op/absence.h). It passes if the key has no record at all; the leader
 * has verified the token before. The leader cannot do so for an EXEC sent in
 * parts, which fails with CROSS_GROUP and goes to the coordinator.
 *
 * Only a script's EXEC has guard ITEMS (proto/op/guard.h). They are checks too,
 * and are stored with the calls' writes. An item is a GET with one flag:
 *
 *   IF_FENCE  presents the token for its key. Fails if that refuses it.
 *   ONCE      keeps the reply in its `value`. Fails if the ID has a record.
 *             The reply's own value is a part of the EXEC's answer: the item's
 *             `argument` is its offset << 32 | its size.
 *
 * The call MESSAGE (1 if sharded, channel, text) returns 0. The leader
 * publishes such messages in log order, and sets EXEC_PUBLISHED in the reply's
 * argument. A cached reply lacks this flag.
 *
 * A NOT_MET reply has the argument 1. With a `clock` it is not cached, so the
 * script can run again under the same session.
 *
 * The reply's value is the supplied answer, if any, or else an ARRAY (answer.h)
 * of the calls' answers. The reply has the command's version.
 *
 * Pure. The decoder checks bounds; any thread. */
#ifndef PROTO_CALL_EXEC_H
#define PROTO_CALL_EXEC_H

#include "proto/op/operation.h"

enum {
    /* Limit on the watched keys, and on the commands, of a single-group
     * transaction. */
    EXEC_ITEMS_MAX = 16384,
    /* Flag in the reply's `argument`: the leader has published the
     * transaction's pub/sub messages. Must not overlap the bits of enum
     * call_use. */
    EXEC_PUBLISHED = 4,
};

enum exec_flag {
    /* This EXEC depends on the writes of the previous command in its entry. It
     * fails with NOT_MET unless that command is an EXEC that was just
     * executed. */
    EXEC_FOLLOWS = 1 << 0,
    /* The script ran at feature level 11 or later. The entry's level cannot
     * tell, because it may have risen since. */
    EXEC_LEVEL_11 = 1 << 1,
    EXEC_GUARDED = 1 << 2, /* level 11; exec_encode() sets it */
    EXEC_FLAGS_ALL = EXEC_FOLLOWS | EXEC_LEVEL_11 | EXEC_GUARDED,
};

struct exec_check {
    struct slice key;
    uint64_t version, deadline;
};

struct exec {
    uint32_t n_checks, n_calls;
    uint32_t flags;
    uint64_t clock_ms;
    struct slice checks; /* read with exec_check_decode() */
    struct slice calls;  /* read with operation_decode() */
    struct slice answer; /* precomputed reply; may be empty */
    struct slice guards; /* read with operation_decode() */
};

void exec_check_encode(const struct exec_check *c, struct buf *out);
/* The key points into the input. Fails with BAD_MESSAGE. */
enum status exec_check_decode(struct reader *r, struct exec_check *out);

/* Append the operation's value. */
void exec_encode(const struct exec *e, struct buf *out);
/* Decodes an EXEC; slices point into `value`. Only the framing of calls is
 * checked. Fails with BAD_MESSAGE, or TOO_LARGE above TRANSACTION_ITEMS_MAX. */
enum status exec_decode(struct slice value, struct exec *out);

static inline bool exec_is_guarded(const struct operation *o)
{
    return o->op == OP_EXEC && o->value.size >= 12 &&
           get_u32(o->value.data + 8) & EXEC_GUARDED;
}

/* Gets the reply that a guard item keeps, which borrows from `answer`. Returns
 * false unless it is a valid item with ONCE. */
bool exec_kept_reply(const struct operation *item, struct slice answer,
                     struct operation_reply *out);

/* Turns a guard item into that of a COMMIT, whose `value` is the whole reply.
 * It then borrows from `room`. */
void exec_expand_item(struct operation *item, struct slice answer,
                      struct buf *room);

/* Encodes the arguments of a PUBLISH within a transaction: u8 1 if sharded,
 * then the channel and the text, each as u32 size | bytes. */
void exec_message_append(const struct slice words[4], struct buf *out);

/* Returns the limit on the number of watched keys, and of commands, in `o`. */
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
