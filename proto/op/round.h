/* round.h - the operations of transactions across groups, as bytes.
 *
 * A request with OPERATION_ANY_GROUP goes to the COORDINATOR of its keyspace:
 * the leader of the group that owns round_slot(). It runs such requests in
 * ROUNDS, by two-phase commit. A group whose keys a round uses is one of its
 * PARTICIPANTS. docs/internals/transactions.md describes the protocol.
 *
 * A keyspace has two LANES, each with one round at a time. A
 * round's number names its lane. "Another round" below is one of the same lane.
 * No round gets a slot that the other lane holds.
 *
 * Between nodes; `argument` is the participant's group:
 *
 *   LOCK     round | u8 mode | n times {u32 want | u32 size | name}
 *            Locks the slots that `mode` says (enum lock_mode), and reads the
 *            named records. Replies:
 *              OK             the records (struct lock_record), a prefix of
 *                             those named; struct lock_grant. A cut number
 *                             may precede them: lock_cut_encode(). Before that
 *                             may come a handover (handover.h)
 *              NOT_MET        another round holds locks; the value is its id
 *              STALE_REQUEST  this number has finished; `version` is the
 *                             highest that has
 *            From level 11, a value of 9 bytes asks only for the group's usage
 *            (node/core/order/recount.h).
 *   COMMIT   round | u64 clock | u32 chunk | u32 chunks | [u64 cut] |
 *            operations. The clock's top bit is set if there is a cut,
 *            and the next two for `level_9` and `level_11`.
 *            Also in the participant's log. If the round holds the locks and
 *            this chunk is the next, executes its calls at `clock`. The last
 *            chunk releases the locks. With no chunks it is an abort. The
 *            reply's `argument` is the next chunk plus 1, or 0 if the round
 *            holds no locks; `version` is 1 if any round does.
 *            Its `expire_at` is its version if it stored a receipt.
 *            Between nodes, its `key` may be a handover.
 *   RESOLVE  round. Asks the coordinator to finish that round.
 *
 * From a frontend to the coordinator:
 *
 *   DOWNLOAD u32 offset; `argument` is the answer's ID. If the answer to an
 *            EVAL_LONG_REPLY is too long for one reply, that reply has the ID
 *            as its `version`, and an error in place of the answer. Replies:
 *              OK         whole items from that offset on; `version` is the
 *                         next offset, or 0 at the end
 *              NOT_FOUND  the answer has expired, or another node has it
 *            Without an offset, it releases the answer.
 *
 * Only in logs:
 *
 *   PREPARE  round | slots (slot_set.h); `argument` is the keyspace
 *   OUTCOME  an operation_reply, which becomes the result of its session. With
 *            bit 0 of `argument` it is BUSY unless it follows an OUTCOME that
 *            was just executed. Bit 1 (level 7): its transaction writes
 *   DECIDE   for each participant: u16 size | key | the header of a COMMIT |
 *            u32 size | segments. Stores the COMMIT under that key in the
 *            script store's keyspace, with the segments of the transactions
 *            whose OUTCOME was executed in this entry. The reply's `argument`
 *            is their number. `argument` is the highest cut number of the
 *            grants, and the reply's `version` is the round's cut number
 *
 *   round    u64 number | u64 random
 *   segment  u16 place of its transaction | u32 size | operations
 *
 * The operations of a COMMIT are calls (calls.h), GETs that only present a
 * fence, keep a reply (guard.h), or give a mark or a step (below), and flushes
 * (flushdb.h). Pure; decoders check bounds. */
#ifndef PROTO_OP_ROUND_H
#define PROTO_OP_ROUND_H

#include "proto/op/guard.h"
#include "proto/op/handover.h"
#include "proto/op/operation.h"
#include "proto/slot_set.h"

enum {
    ROUND_ID_BYTES = 16,
    COMMIT_HEADER_BYTES = ROUND_ID_BYTES + 16, /* without a cut */
    SEGMENT_HEADER_BYTES = 6,
    LOCK_REPLY_BYTES = 1 << 20, /* a single record may exceed this */
    /* Two groups whose clocks differ by more than this cannot take part in the
     * same transaction or slot move. */
    GROUP_SKEW_MAX_MS = 10000,
};

enum txn_lane { TXN_LANE_QUICK, TXN_LANE_SLOW, TXN_LANES };

/* Set in the numbers of the slow lane's rounds. */
#define ROUND_SLOW_LANE (UINT64_C(1) << 63)

/* Identifies a round: a batch of transactions across groups that commit
 * together. Numbers increase within a lane. The random half keeps ids unique
 * if a recovery causes numbers to be reused. */
struct round_id {
    uint64_t number, random;
};

static inline bool round_id_equal(struct round_id a, struct round_id b)
{
    return a.number == b.number && a.random == b.random;
}

static inline enum txn_lane round_lane(struct round_id id)
{
    return id.number & ROUND_SLOW_LANE ? TXN_LANE_SLOW : TXN_LANE_QUICK;
}

void round_id_encode(struct round_id id, struct buf *out);
struct round_id round_id_read(struct reader *r);

/* Returns the slot whose leader coordinates the keyspace's transactions across
 * groups. If the keyspace keeps all keys in one slot, it is that slot, so that
 * no other group is involved. */
uint16_t round_slot(uint32_t keyspace);

/* Returns true if the keys of `o` span several groups in owner[SLOT_COUNT]. */
bool round_is_needed(const uint32_t *owner, uint32_t keyspace,
                     const struct operation *o);

/* Returns true if `o` may run as a transaction across groups. */
bool round_supports(const struct operation *o);

/* Prefix of the message for the user in a coordinator's INVALID reply. */
#define ROUND_REFUSAL "not executed: "
static inline bool round_is_refusal(const struct operation_reply *r)
{
    return r->status == STATUS_INVALID &&
           r->value.size >= sizeof ROUND_REFUSAL &&
           !memcmp(r->value.data, ROUND_REFUSAL, sizeof ROUND_REFUSAL - 1);
}

/* ---- LOCK ---- */

/* A LOCK request names a record by its store key (node/store/layout.h), or by a
 * special name that starts with one of these bytes. */
enum lock_name {
    /* Checks a watched key that was missing: u64 token (absence.h) | a data
     * key. The returned record is absent if the key has been absent since the
     * token. */
    LOCK_ABSENCE = 'A',
    /* A LOCK_ABSENCE that the leader has disproved. */
    LOCK_ABSENCE_BROKEN = 'B',
    /* Lists keys: u32 group | u32 size | a prefix of data keys | the key to
     * begin at. The returned record is: u8 1 if there are more | n times {u32
     * size | data key | lock_record}, of the keys in locked slots. */
    LOCK_LIST = 'L',
    LOCK_HINTS = 'H', /* level 7: like LOCK_LIST, with unlocked slots */
    /* Level 9: like LOCK_LIST, with u32 size | a pattern (glob.h) after the
     * prefix. The participant may omit the keys that do not match it. */
    LOCK_MATCHES = 'M',
    /* Level 10: like LOCK_MATCHES, with a u64 number after the pattern, which
     * may be empty. The participant returns its share of that many keys, and
     * visits at most LOCK_RANGE_VISITS. */
    LOCK_RANGE = 'R',
    /* Level 10: named like LOCK_RANGE. Counts the keyspace's keys in locked
     * slots that have not expired at the time `number`. The returned record is:
     * u8 1 if there are more | u64 count | the key to continue at, if any.
     * From level 11, its pattern is the slots to omit (slot_set.h). */
    LOCK_COUNT = 'N',
};

enum { LOCK_RANGE_VISITS = 16384 };

static inline bool lock_name_is_list(struct slice name)
{
    return name.data[0] == LOCK_LIST || name.data[0] == LOCK_HINTS ||
           name.data[0] == LOCK_MATCHES || name.data[0] == LOCK_RANGE ||
           name.data[0] == LOCK_COUNT;
}

struct lock_list {
    enum lock_name kind;
    uint32_t group;
    struct slice prefix, pattern, from;
    uint64_t number;
};

void lock_list_encode(const struct lock_list *list, struct buf *name);
/* The result borrows from `name`. If that is malformed, its prefix is empty. */
struct lock_list lock_list_of(struct slice name);

enum lock_mode {
    LOCK_NAMED, /* lock the slots of the named keys */
    LOCK_ALL,   /* lock all slots of the group */
    LOCK_PEEK,  /* level 7: lock nothing; records may be stale */
};

struct lock_request {
    struct round_id round;
    enum lock_mode mode;
    struct slice items; /* read with lock_item_read() */
};

struct lock_item {
    uint32_t want; /* maximum bytes to return per record */
    struct slice name;
};

void lock_request_begin(struct round_id round, enum lock_mode mode,
                        struct buf *out);
void lock_item_encode(const struct lock_item *item, struct buf *out);
/* Also validates all items. Fails with BAD_MESSAGE. */
enum status lock_request_decode(struct slice value, struct lock_request *out);
/* Returns false at the end, or on malformed input (`r->failed`). */
bool lock_item_read(struct reader *r, struct lock_item *out);

/* Extracts the user key whose slot the item locks. Returns false for a tree
 * page or a key listing. */
bool lock_item_key(const struct lock_item *item, struct slice *key);

/* A record returned by a lock request. Encoded as u8 state | if PRESENT: u32
 * full size | u32 returned size | bytes. */
struct lock_record {
    enum { LOCK_ABSENT, LOCK_PRESENT, LOCK_ELSEWHERE } state;
    uint32_t size;
    struct slice bytes;
};

void lock_record_encode(const struct lock_record *record, struct buf *out);
/* Returns false on malformed input. */
MUST_CHECK bool lock_record_read(struct reader *r, struct lock_record *out);

/* A group that records images (level 7) begins its records with the cut number
 * of its locks. lock_cut_take() removes and returns it, or returns 0. */
void lock_cut_encode(uint64_t cut, struct buf *out);
uint64_t lock_cut_take(struct slice *records);

/* The fields of a successful LOCK reply, apart from the records. */
struct lock_grant {
    uint64_t clock_ms;
    uint64_t time_us;               /* from the handover, or 0 */
    uint32_t slots;                 /* number of slots locked in this group */
    bool disk_full;
    uint64_t keys_left, bytes_left; /* room under the keyspace's limits */
    /* Commands that consume streams may exceed the byte limit a little. If set,
     * that allowance is used up, and the limits apply to them too. */
    bool overdrawn;
};

void lock_grant_encode(const struct lock_grant *g, struct operation_reply *out);
struct lock_grant lock_grant_of(const struct operation_reply *r);

/* ---- PREPARE, COMMIT, DECIDE ---- */

void prepare_encode(struct round_id round, const struct slot_set *slots,
                    struct buf *out);
/* Fails with BAD_MESSAGE. */
enum status prepare_decode(struct slice value, struct round_id *round,
                           struct slot_set *slots);

struct commit {
    struct round_id round;
    uint64_t clock_ms;
    uint32_t chunk, chunks;
    struct slice operations;
    /* The archive's last cut before the round, or 0. Only that of the first
     * chunk counts. */
    uint64_t cut;
    /* The transactions ran at that feature level or later. */
    bool level_9, level_11;
};

void commit_encode(const struct commit *c, struct buf *out);
/* Does not validate the operations. Fails with BAD_MESSAGE. */
enum status commit_decode(struct slice value, struct commit *out);
/* Validates a COMMIT and its operations before they enter a log. */
enum status commit_check(const struct operation *o, const char **why);

struct decision {
    struct slice key, header, segments;
};

void decision_encode(const struct decision *d, struct buf *out);
/* Both return false at the end, or on malformed input (`r->failed`). */
bool decision_read(struct reader *r, struct decision *out);
bool segment_read(struct reader *r, uint16_t *place, struct slice *operations);

/* Appends the operations of the first `count` transactions in `segments`. */
void segments_join(struct slice segments, unsigned count, struct buf *out);

/* ---- marks and receipts (level 11) ---- */

/* A MARK stands for a version that a COMMIT has yet to assign. A segment may
 * begin with one, as the `argument` of a GET without a key. Its calls then get
 * the COMMIT's version plus `place`, and the COMMIT stores a RECEIPT: an empty
 * key in the script store's keyspace, which has the COMMIT's version.
 *
 * A cached reply to a TRANSACT has marks in place of such versions, also as its
 * own. Its value then ends with the random half of the round's ID, as a u64. */
struct version_mark {
    uint16_t slot;    /* of the receipt; a round has one in each participant */
    uint16_t segment; /* among those of its transaction and participant */
    uint16_t place;   /* of its transaction in the round */
};

enum {
    VERSION_MARK_TAG = 0x7fff, /* top bits that no version reaches */
    RECEIPT_KEY_BYTES = 15,
    /* A receipt outlasts every session and guard record of its round. */
    RECEIPT_MS = ONCE_RECORD_MS + 2 * GROUP_SKEW_MAX_MS,
};

static inline bool version_is_mark(uint64_t version)
{
    return version >> 48 == VERSION_MARK_TAG;
}

static inline uint64_t version_mark_encode(struct version_mark m)
{
    return (uint64_t)VERSION_MARK_TAG << 48 | (uint64_t)m.slot << 32 |
           (uint32_t)m.segment << 16 | m.place;
}

static inline struct version_mark version_mark_decode(uint64_t mark)
{
    return (struct version_mark){(mark >> 32) % SLOT_COUNT,
                                 (uint16_t)(mark >> 16), (uint16_t)mark};
}

static inline bool marks_share_receipt(uint64_t a, uint64_t b)
{
    return a >> 16 == b >> 16;
}

/* Returns the mark that one of a COMMIT's operations presents, or 0. */
static inline uint64_t commit_mark_of(const struct operation *o)
{
    return o->op == OP_GET && !o->flags && version_is_mark(o->argument)
               ? o->argument
               : 0;
}

/* Returns true if one of a COMMIT's operations presents a STEP (watch.h). Its
 * value is that event's, without the round. */
static inline bool commit_has_step(const struct operation *o)
{
    return o->op == OP_GET && !o->flags && !o->argument && o->value.size >= 8 &&
           o->value.size % 4 == 0;
}

/* Returns the last mark of a COMMIT, which has its highest place, or 0. */
uint64_t commit_last_mark(struct slice operations);

struct slice receipt_key(uint64_t random, uint64_t mark,
                         uint8_t room[RECEIPT_KEY_BYTES]);
/* `key` is in the script store's keyspace. */
bool receipt_is_key(struct slice key);

#endif
