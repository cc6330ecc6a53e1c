/* guard.h - conditions that any write can carry: a fencing token, and the
 * caller's ID, which makes a write safe to repeat. Feature level 11, except for
 * the token of a native write.
 *
 * Both are kept in GUARD RECORDS of the write's keyspace. These are not keys:
 * listings, watches, quotas and flushes ignore them. They have a slot, move
 * with it, and expire.
 *
 * OPERATION_ONCE: `if_value` names a record, and has the request's fingerprint.
 *
 *   no record            The write runs, and the record keeps its reply.
 *   same fingerprint     Nothing runs. The reply is that one, with `repeated`.
 *   another fingerprint  REUSED.
 *
 * The record's slot must be in the write's group, or in its round, or else the
 * reply is CROSS_GROUP. A refusal that may pass is not kept.
 *
 * A native write, which cannot go to the coordinator, first CLAIMS an ID of
 * another group. It then names a second record, in the slot of its own key.
 *
 * Redis commands carry their guards in a GUARD STEP of a MULTI (eval.h): a GET
 * with IF_FENCE, ONCE or both, whose `argument` is the number of steps that it
 * covers. Its key is the record's name, or empty without ONCE. It answers an
 * integer, enum guard_verdict, and each covered step still has one answer. The
 * record keeps those answers in sequence, as the value of a reply. The token
 * applies to every key that the steps write: if one has seen a higher token,
 * they write nothing.
 *
 * Pure; any thread. */
#ifndef PROTO_OP_GUARD_H
#define PROTO_OP_GUARD_H

#include "proto/op/operation.h"

enum {
    ONCE_DIGEST_BYTES = 16,
    ONCE_NAME_BYTES = 4 + ONCE_DIGEST_BYTES, /* a hash tag comes first */
    ONCE_BYTES = 1 + ONCE_DIGEST_BYTES + ONCE_NAME_BYTES,
    ONCE_ID_MAX = 255,
    /* A write can be repeated for so long. Its record lasts until a session
     * that began by then has expired. */
    ONCE_MS = 270000,
    ONCE_RECORD_MS = ONCE_MS + SESSION_AHEAD_MAX_MS,
};

enum once_flag {
    /* Keep no reply of a write that changed nothing, such as an empty pop. */
    ONCE_IF_CHANGED = 1 << 0,
    /* Do not run the write, and keep the reply CROSS_GROUP. */
    ONCE_CLAIM = 1 << 1,
    ONCE_FLAGS_ALL = ONCE_IF_CHANGED | ONCE_CLAIM,
};

/* Has the layout of `if_value`. */
struct once {
    uint8_t flags;
    uint8_t fingerprint[ONCE_DIGEST_BYTES];
    uint8_t name[ONCE_NAME_BYTES];
};
static_assert(sizeof(struct once) == ONCE_BYTES);

enum guard_verdict { GUARD_RAN, GUARD_REPEATED, GUARD_REUSED, GUARD_FENCED };

/* Returns NULL unless `o` has a well-formed ONCE. Points into its bytes. */
static inline const struct once *once_of(const struct operation *o)
{
    return o->flags & OPERATION_ONCE && o->if_value.size == ONCE_BYTES &&
                   !(o->if_value.data[0] & ~ONCE_FLAGS_ALL)
               ? (const struct once *)o->if_value.data
               : NULL;
}

/* `o` borrows `once`. */
static inline void once_attach(struct operation *o, const struct once *once)
{
    o->flags |= OPERATION_ONCE;
    o->if_value = slice_of(once, ONCE_BYTES);
}

static inline struct slice once_name(const struct once *once)
{
    return slice_of(once->name, ONCE_NAME_BYTES);
}

/* Puts the record into `slot`. */
void once_place(struct once *once, uint16_t slot);
/* Mixes a part of the request into the fingerprint. */
void once_describe(struct once *once, struct slice part);

/* Returns the guard step for `steps` steps. It borrows `once`, which may be
 * NULL. A `token` of 0 is none. */
struct operation guard_step(const struct once *once, uint64_t token,
                            uint32_t steps);

static inline bool guard_is_step(const struct operation *step)
{
    return step->op == OP_GET &&
           step->flags & (OPERATION_ONCE | OPERATION_IF_FENCE);
}

/* Returns the flags IF_FENCE and ONCE of `o` and its steps. */
uint32_t operation_guards(const struct operation *o);

/* `o` has passed operation_check(). */
static inline bool once_is_claim(const struct operation *o)
{
    return once_of(o) && once_of(o)->flags & ONCE_CLAIM;
}

#endif
