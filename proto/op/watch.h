/* watch.h - asking a group for its changes, and the changes, as bytes.
 *
 * A WATCH request goes to the leader of one group. It is answered by any number
 * of WATCH_PART frames with the request's id and at the end, whoever ends it,
 * by exactly one ERROR reply that says why: NOT_LEADER (with a hint: ask there,
 * from where the parts ended), COMPACTED (what it asked for, or had not read
 * yet, is not kept any more: read everything anew), CANCELLED (the client sent
 * WATCH_CANCEL with the same id), BUSY, ...
 *
 * Little-endian:
 *
 *   request  u8 flags | u8 kind | u16 progress ms / 10 | u32 group |
 *            u64 after | u32 begin size | u32 end size | begin | end |
 *            FOLLOWS: u32 slot | ANCHORED: anchor |
 *            u8 flags >> 8, unless that is 0
 *
 *   part     u64 through | u64 clock | u32 events | u32 owned | events |
 *            anchor, if the top bit of `events` is set
 *   anchor   u64 version | u32 id
 *   event    u8 kind | u8 flags | u16 key size | u32 value size |
 *            u32 previous size | u8 key event | u8 then | u8 type |
 *            u8 notes | u64 version | key | value | previous
 *
 * Events come in the order of their versions, each once, none left out; equal
 * versions (of one transaction) in the order in which they were made.
 * `through`: every change with a version up to it has been told by the end of
 * this part; a part without events is a progress mark. The first part has none
 * and comes at once: it says where the watch begins. Asking again with
 * `after` = `through` goes on exactly behind; events of the part with higher
 * versions come again then (a transaction that did not fit), in the same
 * order.
 *
 * The key event (key_event.h) is what was done; `then` is a second one of the
 * same moment (lpop, then del), or 0. `type` (enum layout_type) is what the key
 * holds then: the PUT of a collection has no value, and what one held before is
 * LARGE. Only a watch with DEEDS is told what changes no value, as a new
 * deadline: events of the kind DEED, without value and without what was before.
 *
 * PREVIOUS: every event tells what was there before: a value of up to
 * WATCH_PREVIOUS_BYTES_MAX, nothing, or that it was LARGE: larger than that, or
 * behind 32 MiB of old values which the same log entry has changed, or too
 * large for a message together with the new value, or, with it, larger than a
 * quarter of the history that the node keeps of a group (1 to 16 MiB: 128 MiB
 * for the groups of a loop thread). Groups look at old values only while
 * somebody asks. The first such watch has its group begin with it
 * (its own first part comes then), all replicas alike; the group goes on for at
 * least four minutes behind the last such watch, so that one can be resumed,
 * whoever leads by then. A watch that comes to a change of its range that was
 * made when nobody asked is COMPACTED: no event comes without what was before.
 *
 * KEYS_ONLY: changes come without values, so the watch continues past a value
 * that the history lacks.
 *
 * MAY_OMIT: where a change stream lacks the value of a paged string, the PUT
 * comes with the type 128 and no value. Other watches are COMPACTED there.
 *
 * DOCUMENTS: a JSON document's text is its value, and with PREVIOUS its
 * previous value, up to LISTED_DOCUMENT_BYTES_MAX. Groups record that on
 * demand, like previous values. MAY_OMIT accepts a stream that lacks it.
 *
 * ENDS: a transaction's events in a group have one version, unless it takes
 * several log entries. Then they are CONTINUED, like other events of the
 * keyspace in between, and an END without a key follows, whatever the range.
 *
 * STEPS: a transaction across groups is divided into numbered steps, each a run
 * of its changes in one group. An event without a key precedes each step,
 * whatever the range:
 *
 *   STEP     u64 round (round.h) | u64 number | u32 groups
 *
 * The upper half of the number is the transaction's place in its round. Only a
 * group's first step of a transaction lists the groups, which are all that have
 * a part. The step WATCH_STEP_END follows the group's last change of a round.
 *
 * SETTLED: `owned` is WATCH_UNSETTLED until the rounds that hold locks in the
 * keyspace have ended. Later anchors cover all that was decided before.
 *
 * OLDEST: with `after` = WATCH_AFTER_OLDEST, the watch begins where the
 * keyspace's change stream does, or without one, the history in memory. Nodes
 * of earlier releases answer COMPACTED.
 *
 * SLOTS THAT MOVE. A group tells what it changes itself, so who watches has to
 * go from group to group with the slots. Where it gave some away, or got some,
 * each group's history has a MARK, in its place among the changes. A watch that
 * FOLLOWS is told the marks of slots that it may have keys of, and acts as
 * client/stream/watch_moves.h says; any other one is COMPACTED there. Marks are
 * events without a key:
 *
 *   GIVEN    they have gone to the group `other`: all changes that were made
 *            here have been told
 *   TAKEN    they have come from `other`: the next changes are made here
 *   value    u64 last | u64 first | u32 other | u32 slots that the group has
 *            left. The changes of these slots end at version `last` in the
 *            former group and go on above `first` in the new one
 *
 * `owned`, in the first part of a watch that FOLLOWS: watch_owned() of the
 * slots that the group had there. In its later parts: WATCH_OFFERS_ANCHORS if
 * it could be ANCHORED, WATCH_OFFERS_STEPS if it has ENDS alone. Else 0.
 *
 * ROLLBACKS reuse versions. Each part of an ANCHORED watch therefore names the
 * group's newest version and the id of its history there. A request returns the
 * last such anchor, or zeros, and is COMPACTED if the history lacks it.
 *
 * Pure; all decoders check bounds; any thread. */
#ifndef PROTO_OP_WATCH_H
#define PROTO_OP_WATCH_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"
#include "proto/limits.h"
#include "proto/op/value_type.h"

enum watch_flag {
    WATCH_FROM_NOW = 1u << 0, /* `after` is not looked at */
    WATCH_PREVIOUS = 1u << 1, /* tell what was there before */
    WATCH_FOLLOWS = 1u << 2,
    WATCH_OWNER = 1u << 3,    /* with FOLLOWS and a slot: MOVED unless the group
                                 owns it */
    WATCH_DEEDS = 1u << 4,
    WATCH_KEYS_ONLY = 1u << 5, /* not with PREVIOUS */
    WATCH_ANCHORED = 1u << 6,
    WATCH_MAY_OMIT = 1u << 7,
    WATCH_DOCUMENTS = 1u << 8, /* since feature level 10; not with KEYS_ONLY */
    WATCH_ENDS = 1u << 9,      /* since feature level 10 */
    WATCH_STEPS = 1u << 10,    /* since feature level 11 */
    WATCH_SETTLED = 1u << 11,  /* likewise */
};
enum { WATCH_FLAGS_ALL = (1u << 12) - 1 };

enum watch_kind {
    WATCH_KEY = 1,    /* begin: the key */
    WATCH_PREFIX = 2, /* begin: the prefix, may be empty */
    WATCH_RANGE = 3,  /* begin inclusive, end exclusive or empty: no end */
};

enum {
    WATCH_HEADER_BYTES = 24,
    WATCH_PROGRESS_MIN_MS = 100,
    WATCH_PROGRESS_DEFAULT_MS = 1000,
    WATCH_PROGRESS_MAX_MS = 60000,
    WATCH_PART_HEADER_BYTES = 24,
    WATCH_EVENT_BYTES = 24, /* before key, value and previous */
    WATCH_MARK_BYTES = 24,
    WATCH_ANCHOR_BYTES = 12,
    WATCH_OFFERS_ANCHORS = 1,
    WATCH_ENTRY_MASK = 1023, /* a version's position within its log entry */
    WATCH_ANY_SLOT = SLOT_COUNT,
    WATCH_PREVIOUS_BYTES_MAX = 1 << 20,
    /* A part ends here, or behind one larger event. */
    WATCH_PART_BYTES_MAX = 256 * 1024,
};

#define WATCH_AFTER_OLDEST UINT64_MAX

#define WATCH_FORKED_TEXT                                                      \
    "the data was rolled back or restored, or its keyspace was recreated"

struct watch_anchor {
    uint64_t version;
    uint32_t id; /* 0: there is no anchor */
};

struct watch_request {
    uint32_t group;
    unsigned flags;
    enum watch_kind kind;
    struct slice begin, end;
    uint64_t after;        /* a version */
    uint32_t progress_ms;  /* an idle watch says so this often; 0: default */
    uint32_t slot;         /* with FOLLOWS: of all its keys, or ANY_SLOT */
    struct watch_anchor anchor; /* with ANCHORED */
};

void watch_encode(const struct watch_request *m, struct buf *out);
/* BAD_MESSAGE; INVALID; KEY_EMPTY, KEY_TOO_LARGE. Fills the default in. */
enum status watch_decode(struct slice bytes, struct watch_request *out);

/* ---- parts ---- */

enum change_kind {
    CHANGE_PUT = 1,
    CHANGE_DELETE = 2,
    CHANGE_EXPIRE = 3,
    /* Marks: */
    CHANGE_GIVEN = 4,
    CHANGE_TAKEN = 5,
    CHANGE_DEED = 6, /* no mark, and no change of the value */
    CHANGE_END = 7,  /* likewise: see ENDS */
    CHANGE_STEP = 8, /* likewise: see STEPS */
};

struct watch_step {
    uint64_t round, number;
};

enum { WATCH_STEP_BYTES = 16 }; /* without groups */
#define WATCH_STEP_END UINT64_MAX

static inline bool watch_is_mark(enum change_kind kind)
{
    return kind == CHANGE_GIVEN || kind == CHANGE_TAKEN;
}

enum watch_event_flag {
    WATCH_HAD_PREVIOUS = 1u << 0, /* there was a value: it is `previous` */
    WATCH_HAD_NOTHING = 1u << 1,  /* there was none */
    WATCH_HAD_LARGE = 1u << 2,    /* there was one, not told. None of them:
                                     nobody looked */
};

enum watch_event_note {
    WATCH_CONTINUED = 1u << 0,    /* its transaction lasts until the next END */
    WATCH_HAD_DOCUMENT = 1u << 1, /* what was there before is a document */
    WATCH_LISTED = 1u << 2,       /* a document is missing only if too large */
};

struct watch_event {
    enum change_kind kind;
    unsigned flags;
    struct slice key;
    struct slice value;    /* of PUT */
    struct slice previous;
    uint64_t version;
    uint8_t key_event, then, type;
    uint8_t notes; /* enum watch_event_note */
};

static inline size_t watch_event_bytes(const struct watch_event *e)
{
    return WATCH_EVENT_BYTES + e->key.size + e->value.size + e->previous.size;
}
void watch_event_encode(const struct watch_event *e, struct buf *out);
/* Removes from `e` what is not in `content` (enum change_content). */
void watch_event_limit(struct watch_event *e, unsigned content);

struct watch_mark {
    enum change_kind kind; /* GIVEN, TAKEN */
    uint64_t at;           /* the event's version: all before it is told */
    uint64_t last, first;  /* the former and the new group's */
    uint32_t other;        /* a group */
    uint32_t left;         /* slots */
};

void watch_mark_encode(const struct watch_mark *m, struct buf *value);
/* BAD_MESSAGE */
enum status watch_mark_decode(const struct watch_event *e,
                              struct watch_mark *out);

/* Of a group's slots (a bit each). The XOR over all groups is watch_owned_all()
 * whenever each slot has one owner. */
uint32_t watch_owned(const uint8_t slots[SLOT_COUNT / 8]);
uint32_t watch_owned_all(void);

/* Reserve a part's header at the end of `out`; gives where it begins. */
size_t watch_part_begin(struct buf *out);
void watch_part_end(struct buf *out, size_t begun, uint64_t through,
                    uint64_t clock_ms, uint32_t events);
/* Behind the end. */
void watch_part_owned(struct buf *out, size_t begun, uint32_t owned);
/* Appends an anchor to the finished part that fills `part`. */
void watch_part_anchor(struct buf *part, struct watch_anchor anchor);

struct watch_part {
    uint64_t through, clock_ms;
    uint32_t events, owned;
    struct reader rows;
    struct watch_anchor anchor;
};
/* BAD_MESSAGE */
enum status watch_part_decode(struct slice bytes, struct watch_part *out);
/* The next event; false at the end, or with rows.failed. */
bool watch_part_event(struct watch_part *p, struct watch_event *out);

#endif
