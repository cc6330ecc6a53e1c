/* operation.h - one operation on keys, as bytes.
 *
 * The same bytes travel from a client to its node (inside OperateRequest), from
 * node to node (passed on) and in the Raft log (a command): one codec, no
 * conversion. Fixed layout, little-endian:
 *
 *   u8 op | u8 0 | u16 key size | u32 flags | u32 value size | u64 argument |
 *   key | value | then, each only if its flag is set, in this order:
 *     u64 expire    OPERATION_TTL, OPERATION_DEADLINE
 *     u64 version   OPERATION_IF_VERSION
 *     u64 fence     OPERATION_IF_FENCE
 *     u32 size and that many bytes   one of IF_VALUE, SNAPSHOT and ONCE
 *
 * Which there are, and what each takes: operation_table.h.
 *
 * WHAT THE OPERATIONS DO (everything is decided when the command is applied, by
 * the group's state and clock; equal on all replicas)
 *
 *   SET        store `value`. Drops the key's deadline unless KEEP_TTL, TTL or
 *              DEADLINE is given. OK; NOT_MET if a condition fails
 *   DELETE     remove the key. OK; NOT_FOUND if there was none
 *   INCR       add the signed 64-bit `argument` to a decimal number; a missing
 *              key counts as 0. The reply's value is the new number as text,
 *              its argument that number.
 *              A number is written as this makes it: no plus, no leading
 *              zeroes. NOT_A_NUMBER, OVERFLOW; keeps the deadline. With
 *              EXPIRE_NX a TTL or DEADLINE is that of a key without one
 *   INCR_FLOAT the same with `argument` as the bits of a double. From level 9
 *              it adds as HINCRBYFLOAT if the larger magnitude is in [1e-7,
 *              1e21); otherwise as doubles, giving the shortest exact text.
 *              NOT_A_NUMBER (also for a text over 64 bytes), OVERFLOW
 *   APPEND     put `value` behind the present one (missing: empty). The reply's
 *              argument is the new length. VALUE_TOO_LARGE; keeps the deadline
 *   SET_RANGE  overwrite from offset `argument` on, zero-padded. As APPEND; an
 *              empty `value` changes nothing
 *   SET_BIT    bit `argument` / 2 becomes `argument` % 2; the first bit is the
 *              highest of the first byte. Zero-padded as SET_RANGE. The reply's
 *              argument is what it was; keeps the deadline
 *   COPY       the key that `value` names gets what `key` holds, its deadline
 *              too. The reply's argument is the size. NOT_FOUND; with IF_ABSENT
 *              NOT_MET if there is something already; CROSS_GROUP if its slot
 *              is another group's
 *   RENAME     the same, and `key` is gone. To its own name: OK, and nothing
 *              changes
 *   EXPIRE     change only the deadline (TTL, DEADLINE or PERSIST), if the
 *              EXPIRE_* conditions hold. OK; NOT_FOUND; NOT_MET. The version
 *              stays
 *   TRANSACT   `value` is a transaction (below); `key` is any of its keys, it
 *              routes. CROSS_GROUP if a key (of either list, or compared) is
 *              in a slot of another group, unless it has ANY_GROUP (round.h)
 *
 *   KEYSPACE   create, change or drop the keyspace named `key`: keyspace.h
 *   PART, JOIN a command that is too large for one entry:
 *              node/machine/state/parts.h
 *
 *   GET        read. With META the value is left out, its size is in the
 *              reply's argument. Not a command: never in the log, but inside of
 *              transactions
 *
 * A COLLECTION (calls.h) is WRONG_TYPE to all that reads or compares a value.
 * SET replaces it; DELETE, EXPIRE, RENAME, COPY, fences and other conditions
 * work as on a string (a large one is TOO_LARGE to copy in a transaction). GET
 * with META is OK: operation_reply_type() tells the type, and the size is what
 * quotas count of its elements.
 *
 * CONDITIONS are looked at before anything changes; all given must hold, else
 * NOT_MET and nothing is changed (with PREVIOUS the present value comes back
 * all the same; the reply's version is that of what is there).
 *
 * IF_FENCE: `fence` is a fencing token: the version that a lock's key got when
 * the lock was taken. Refused with FENCED when a higher one was presented for
 * this key before, whatever came of that; the highest is kept for a day after
 * its last use, also while the key does not exist.
 *
 * One log entry rewrites at most 64 MiB, and looks at values up to the one that
 * exceeds 32 MiB together: what comes behind that in the same entry gets BUSY
 * and can be sent again. A transaction that would find no room in an entry of
 * its own gets TOO_LARGE.
 *
 * A DEADLINE at or before the group clock: SET stores nothing and removes the
 * key, EXPIRE removes it; both OK, as an expiry (watchers see expire).
 *
 * A TRANSACTION, as etcd has it: if all compares hold the first list is
 * executed, else the second; atomically, each operation sees those before it.
 *
 *   u16 compares | u16 then | u16 else | u16 0 | compares | then | else
 *   compare:  u8 what (operation_compare) | u8 relation | u16 key size |
 *             u32 value size | u64 number | key | value
 *   then, else: operations (without IF_FENCE, ONCE and TRANSACT inside). With
 *             ANY_GROUP, from level 11, also CALL and LOOK
 *
 * A fence is the transaction's own: IF_FENCE of TRANSACT, for its `key`, which
 * need not be one of those inside. FENCED before anything is compared.
 *
 * A failed operation (NOT_A_NUMBER, NOT_MET, ...; NOT_FOUND is no failure)
 * undoes the whole transaction, which ends with its status and the operation's
 * place in the reply's argument. So does a reply beyond 16 MiB: TOO_LARGE.
 * A value that is to be compared as a number and is none ends it, too, whatever
 * the other compares say: NOT_A_NUMBER, with -1 less the compare's place.
 * Its reply's value: u8 1 if the first list ran, else 0 | u8 failed | u16 n | n
 * times {u32 size, a reply as operation_reply_encode writes it}. From level 10,
 * `failed` is the first compare that did not hold, from 1; otherwise it is 0.
 *
 * Pure. All decoders check bounds; any thread. */
#ifndef PROTO_OP_OPERATION_H
#define PROTO_OP_OPERATION_H

#include <stdint.h>

#include "proto/base/blob.h"
#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"
#include "proto/limits.h"
#include "proto/op/operation_table.h"

enum {
    OPERATION_HEADER_BYTES = 20,
    REMEMBER_MAX_MS = 3600000,     /* of OP_REMEMBER */
    VERIFY_BYTES_MAX = 64 << 20,   /* of OP_VERIFY */
    TRANSACT_OPERATIONS_MAX = 128, /* compares and both lists together */
    TRANSACT_BYTES_MAX = 4 << 20,
};
/* Of `expire`, also added to a clock: nothing can overflow. */
#define OPERATION_EXPIRE_MAX (UINT64_C(1) << 60)

struct operation {
    enum op op;
    uint32_t flags;
    uint64_t argument;     /* INCR: int64; INCR_FLOAT: a double's bits;
                              SET_RANGE: the offset; else 0 */
    struct slice key, value;
    uint64_t expire;       /* with TTL or DEADLINE */
    uint64_t if_version;
    uint64_t fence;
    struct slice if_value; /* also for SNAPSHOT (snapshot.h), ONCE (guard.h) */
};

/* Bytes that operation_encode() appends. */
size_t operation_bytes(const struct operation *o);
void operation_encode(const struct operation *o, struct buf *out);
/* The same to `at`, which has room for them; gives the place behind. */
uint8_t *operation_write(const struct operation *o, uint8_t *at);
/* Do all its slices lie there? Not in NULL. */
bool operation_lies_in(const struct operation *o, const struct blob *memory);
/* Read one operation off `r`; slices borrow. Only layout and bounds:
 * BAD_MESSAGE. For bytes of a client call operation_check() next. */
enum status operation_decode(struct reader *r, struct operation *out);
/* Is it one that a client may ask for, with a legal combination of flags, key
 * and value within the limits (a transaction's inside too)? OK, KEY_EMPTY,
 * KEY_TOO_LARGE, VALUE_TOO_LARGE, TOO_LARGE, BAD_MESSAGE, INVALID.
 * `*why` (may be NULL) a static text or NULL. */
enum status operation_check(const struct operation *o, const char **why);
/* The same of a command that stands in a log. That may be a larger transaction
 * than a client's: leaders have written default ttls into them behind the check
 * of their size. What passes operation_check() always passes this. */
enum status operation_check_logged(const struct operation *o);

/* The feature level that it needs if that is above SERVING_LEVEL_MIN, or else
 * 0. Of what passes operation_check(). */
unsigned operation_level(const struct operation *o);

/* The most bytes that its value may have, under the highest value limit. */
size_t operation_value_max(const struct operation *o);

/* An IMPORT's value may be larger than a client's: the largest record. So may
 * that of a RESTORE, which becomes one. */
enum { OPERATION_PAGE_BYTES_MAX = VALUE_BYTES_MAX + KEY_BYTES_MAX + 512 };

/* ---- transactions ---- */

enum operation_compare {
    COMPARE_VERSION = 1,
    COMPARE_VALUE = 2,  /* byte by byte */
    COMPARE_NUMBER = 3, /* both as numbers (decimal.h), exactly */
    COMPARE_LAST = COMPARE_NUMBER,
};
enum operation_relation {
    RELATION_EQUAL = 1, RELATION_NOT_EQUAL, RELATION_LESS, RELATION_GREATER,
    RELATION_AT_MOST, RELATION_AT_LEAST, RELATION_LAST = RELATION_AT_LEAST,
};
struct compare {
    enum operation_compare what; /* an absent key: version 0; compares false
                                    with any value but as NOT_EQUAL */
    enum operation_relation relation;
    struct slice key;
    uint64_t version;
    struct slice value;          /* of NUMBER: its text */
};
struct transaction {
    unsigned n_compares, n_then, n_else;
    struct reader compares;      /* transaction_compare() reads them in turn, */
    struct reader operations;    /* ... operation_decode() these: then, else */
};
void transaction_begin(struct buf *out, unsigned compares, unsigned n_then,
                       unsigned n_else);
void transaction_compare_encode(struct buf *out, const struct compare *c);
enum status transaction_decode(struct slice value, struct transaction *out);
enum status transaction_compare(struct reader *r, struct compare *out);

/* A key that an operation may write; false: enough. */
typedef bool operation_key(void *arg, struct slice key);
/* Visit those of `o`, a write that operation_check() likes: its own, the one
 * that it copies to, all in both lists of a transaction. False: a visit was the
 * last. */
bool operation_written_keys(const struct operation *o, operation_key *visit,
                            void *arg);

/* Visit all keys that `o` names, also those that it only reads or compares. */
bool operation_keys(const struct operation *o, operation_key *visit, void *arg);

/* ---- what comes back ---- */

/* `value`      see above; the page of a scan
 * `has_value`  an empty value is not none
 * `repeated`   it is the reply of an earlier request with this ID: guard.h
 * `version`    of what was read or written; 0: none
 * `expire_at`  the key's deadline now; 0: none. Of GET, EXPIRE
 * `clock`      the group clock when it was executed, ms; 0: it was not
 * `argument`   see above */
#define OPERATION_REPLY_FIELDS                                                 \
    enum status status;                                                        \
    bool has_value;                                                            \
    bool repeated;                                                             \
    struct slice value;                                                        \
    uint64_t version;                                                          \
    uint64_t expire_at;                                                        \
    uint64_t clock;                                                            \
    uint64_t argument;
struct operation_reply {
    OPERATION_REPLY_FIELDS
};
/* Of a GET with META that is OK: enum layout_type, 0 for a string. Only the
 * reply of a collection has a value: this one byte. */
static inline unsigned operation_reply_type(const struct operation_reply *m)
{
    return m->has_value && m->value.size ? m->value.data[0] : 0;
}
size_t operation_reply_bytes(const struct operation_reply *m);
void operation_reply_encode(const struct operation_reply *m, struct buf *out);
uint8_t *operation_reply_write(const struct operation_reply *m, uint8_t *at);
enum status operation_reply_decode(struct slice bytes,
                                   struct operation_reply *m);

/* ---- exactly once ---- */

/* Who sends a write, so that it is executed at most once however often it is
 * sent (SAFETY, Exactly once). Zero `sequence`: nobody; then a write that
 * may have been proposed is never repeated. */
struct session {
    uint8_t client[16];    /* random, for the life of the client */
    uint64_t sequence;     /* 1..., one per write, never reused */
    uint64_t acknowledged; /* replies below it have arrived: forget them */
    uint64_t not_after;    /* group time, ms; at most 5 minutes ahead */
    /* The write gets BUSY unless the client's write with this sequence number
     * was executed or acknowledged (SAFETY, Order). 0: no such condition. */
    uint64_t after;
    bool chained;          /* the client sets `after` wherever order matters */
    /* With `chained`: no earlier attempt can have been or still be executed,
     * and the client ignores this one's reply once it sends another. */
    bool only_attempt;
};
enum { SESSION_BYTES = 40, SESSION_AHEAD_MAX_MS = 300000 };

/* Returns true if a group accepts the session's time limit at `clock_ms`. */
static inline bool session_is_timely(const struct session *s, uint64_t clock_ms)
{
    return s->not_after - clock_ms <= SESSION_AHEAD_MAX_MS;
}

/* Returns true if a write with this cached result satisfies a later write's
 * `after`. Others may be sent again, to the coordinator if nowhere else. */
static inline bool session_may_continue(enum status result)
{
    return status_retry(result) == RETRY_NO && result != STATUS_CROSS_GROUP &&
           result != STATUS_TOO_LARGE;
}

/* LEAVE: `value` has the ids of senders that have ended, `key` is any of the
 * group's. Only of those is it true that none of their writes can come any
 * more: each was answered, and no try of one was left without an answer. Groups
 * then forget them at once, not when the time of their writes is over. It need
 * not be waited for, and may get lost. In the log it has no key, and maybe no
 * ids: from the first one on a group's memory of senders is bounded by its
 * bytes alone. */
enum { LEAVE_ID_BYTES = 16, LEAVE_IDS_MAX = 256 };

/* SESSION_BYTES: client | u64 sequence | u64 acknowledged | u64 not_after.
 * Each message has its own place for `after`. */
void session_encode(const struct session *s, struct buf *out);
/* Empty bytes are no session: all zero.
 * BAD_MESSAGE (another size), INVALID (sequence 0, acknowledged beyond it) */
enum status session_decode(struct slice bytes, struct session *out);

#endif
