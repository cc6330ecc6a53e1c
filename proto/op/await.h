/* await.h - OP_AWAIT: a long poll on a group's leader, for blocking commands
 * and key events.
 *
 * Frontends send it, and clients do, for single keys. The
 * leader replies as soon as the condition holds, or with TIMEOUT at the
 * deadline. After any other status (NOT_LEADER, MOVED, ...) the sender retries
 * without missing anything. A reply is only a hint: the waiter must then run
 * its command, and another client may have been faster.
 *
 * `argument` is the wait's id, which the sender picks at random. A wait
 * replaces an earlier wait with the same id, which gets CANCELLED. `value` is
 * little-endian:
 *
 *   u8 kind | u8 type | u16 0 | u32 takes | u32 group | u64 since | u64 after
 *
 *   ELEMENTS  `key` holds a collection of `type` with more elements than the
 *             waiters with an earlier `since` will take. Up to `takes` elements
 *             are then reserved until the waiter sends OVER or waits again,
 *             for at most a second
 *   CHANGE    `key` holds a value of `type` with a version above `after`. The
 *             reply has that version
 *   GROUP     the stream at `key` may have entries for a consumer group that
 *             had none at the version `after`, or the key holds no stream. A
 *             u64 hash of the group's name replaces `takes` and `group`. Its
 *             waiters wake one at a time, after the previous waiter's OVER or
 *             after a second
 *   KEY_EVENTS
 *             `group` has applied changes after version `after`; no key. The
 *             reply lists the events up to its own version. AWAIT_FROM_NOW, or
 *             a version that the leader has not reached, gets an empty list
 *             after a ReadIndex round
 *   LOCK      `key` is absent, or its deletion has been proposed, and no waiter
 *             has an earlier `since`. The waiter then sends a ticketed SET. It
 *             keeps its place for a second after any reply, also a TIMEOUT.
 *             From level 11, `after` may name the waiter. Its place then stays
 *             vacant for AWAIT_PLACE_MS, for another wait with that name. That
 *             wait gets OK, with the `since` of its new place as the version
 *   OVER      ends the wait with this id on `key`. Returns OK. If `after` is
 *             set, a named waiter leaves its place vacant
 *
 * ELEMENTS, CHANGE and GROUP may be a BATCH: the value
 * continues with more keys of the same group, each a u16 size and the key. A
 * batch is queued on each key. It is answered once, for the first key that is
 * ready, with a version that covers all its keys. It gets MOVED if any key is
 * in another group. Its OVER names only `key`.
 *
 * A TICKETED SET has only the flags IF_ABSENT, TTL and perhaps ONCE, and a
 * wait's id as its `argument`. It gets NOT_MET if another wait is first in the
 * key's queue. Vacant places do not count.
 *
 * The value of a reply to KEY_EVENTS:
 *
 *   u8 missing | 3 x 0 | u32 former | u64 until | key events, in order
 *   key event:  u32 keyspace | u8 kind (key_event.h) | u8 0 | u16 key size |
 *               key
 *
 * From level 11, a row of the kind KEY_EVENTS_STEP has a STEP (watch.h) in
 * place of its key, and a version; or a bound (front/redis/feed/event_order.h).
 * AWAIT_FROM_NOW gets each lane's last end.
 *
 * If the wait's `type` is AWAIT_EVERY_CHANGE, each change has
 * one row, even if it has no key event. Such a row has 1 in place of the 0, and
 * the change's u64 version after the key.
 *
 * AWAIT_FILTERED is the same for the keys that match the
 * filter (key_filter.h) with which the wait's value continues. Other changes
 * cause an empty reply after about AWAIT_PROGRESS_MS, so the sender advances.
 *
 * `missing` means that some requested events were discarded, or that the
 * group's history was rolled back. If `former` is nonzero, the list ends where
 * the group took over slots from group `former`, whose last change to them has
 * version `until`.
 *
 * Pure. The decoders check bounds; any thread. */
#ifndef PROTO_OP_AWAIT_H
#define PROTO_OP_AWAIT_H

#include "proto/call/key_event.h"
#include "proto/op/operation.h"

enum await_kind {
    AWAIT_ELEMENTS = 1,
    AWAIT_CHANGE = 2,
    AWAIT_KEY_EVENTS = 3,
    AWAIT_OVER = 4,
    AWAIT_GROUP = 5,
    AWAIT_LOCK = 6,
};

enum {
    AWAIT_BYTES = 28,
    AWAIT_KEYS_MAX = 256,  /* keys in one wait */
    AWAIT_MS = 60000,      /* the timeout that frontends use */
    /* The longest wait of a client. It bounds the effect of a client that is
     * gone, and how long a stopping node owes replies. */
    AWAIT_CLIENT_MS = 1000,
    AWAIT_CLAIM_MS = 1000,
    AWAIT_PLACE_MS = 10000,
    /* A silent wait proves nothing, because its leader may be out of reach. A
     * command therefore times out with null only if it has found its keys empty
     * at most this long before. Workers that poll each second read no more. */
    AWAIT_FRESH_MS = 1500,
    AWAIT_EVERY_CHANGE = 1,
    AWAIT_FILTERED = 2,
    AWAIT_PROGRESS_MS = 500,
    KEY_EVENTS_HEADER_BYTES = 16,
};
#define AWAIT_FROM_NOW UINT64_MAX
#define KEY_EVENTS_STEP ((enum key_event)255)

struct await {
    enum await_kind kind;
    uint64_t id;
    struct slice key;
    struct slice more_keys; /* further keys to wait on, encoded */
    struct slice filter;    /* for AWAIT_FILTERED */
    uint8_t type;   /* value type; see node/store/layout.h */
    uint32_t takes;
    uint32_t group;
    uint64_t consumer_group;
    uint64_t since; /* start of the wait, on the group clock */
    uint64_t after;
};

static inline bool await_is_filtered(const struct await *a)
{
    return a->kind == AWAIT_KEY_EVENTS && a->type == AWAIT_FILTERED;
}

static inline bool await_is_ticketed(const struct operation *o)
{
    return o->op == OP_SET && o->argument &&
           (o->flags & ~(uint32_t)OPERATION_ONCE) ==
               (OPERATION_IF_ABSENT | OPERATION_TTL);
}

/* Encodes `a` without `more_keys` and `filter`. The result borrows the key and
 * `room`. */
struct operation await_encode(const struct await *a, uint8_t room[AWAIT_BYTES]);
/* Appends another key to wait on to the operation's value. */
void await_append_key(struct buf *value, struct slice key);
/* Returns the next key of `more_keys`, or an empty slice at the end. */
struct slice await_next_key(struct reader *more_keys);
/* The keys point into `o`. Fails with BAD_MESSAGE. */
enum status await_decode(const struct operation *o, struct await *out);

/* ---- key events ---- */

struct key_events {
    bool missing;
    uint32_t former;
    uint64_t until;
    struct reader rows;
};

struct key_event_row {
    uint32_t keyspace;
    enum key_event key_event; /* a newer release may send unknown values */
    struct slice key;
    uint64_t version;         /* 0: not included */
};

/* Write KEY_EVENTS_HEADER_BYTES to `at`. */
void key_events_header(uint8_t *at, const struct key_events *d);
void key_events_append(struct buf *out, const struct key_event_row *row);
/* Decodes the header and validates all rows. Fails with BAD_MESSAGE. */
enum status key_events_decode(struct slice value, struct key_events *out);
/* Reads the next row, whose key is borrowed. Returns false at the end. */
bool key_events_next(struct key_events *d, struct key_event_row *out);

#endif
