/* broadcast_message.h - the queries that one Redis frontend broadcasts to all
 * others, and their replies.
 *
 * Between nodes, each is a MAIL frame. Little-endian:
 *
 *   u8 kind | u8 cut | u16 0 | u32 n | u64 id | n rows, or n times u32
 *   row:  u8 space | u8 database | u16 silent | u32 name size |
 *         u32 text size | name | text
 *
 * Database 255 means a named keyspace. Its u32 ID then precedes the name.
 *
 *   PUBLISH   deliver each row's text to the subscribers of its channel
 *             -> COUNTS: the number of receivers, for each row. Those of a
 *             silent row are only counted. It may begin with a silent row whose
 *             text is the two marks of a struct holdback_item. That row is not
 *             a message. If it is the only row, the ID is 0 and there is no
 *             reply
 *   LISTENERS -> COUNTS: the number of subscribers of each row's channel
 *   CHANNELS  one row -> NAMES: a row for each channel of its space that
 *             matches its name; `cut` if there are too many
 *   SETTLED   one row, whose text is u32 notify-keyspace-events
 *             -> COUNTS: the number of loops that do not use that value yet
 *   KILL      one empty row: end the slow scripts -> COUNTS: how many
 *   FORGET    one empty row: forget the sources of scripts -> COUNTS: 0
 *
 * Each of these has one row:
 *
 *   CLIENT_LIST  its text is a filter (admin/client_list.c) -> NAMES: the line
 *                of each client that matches; `cut` if there are too many
 *   CLIENT_END   the same: disconnect or unblock them -> COUNTS: how many
 *   KEY_COUNTS   its text is u32 node (admin/info.c) -> NAMES: a row from each
 *                loop, whose name has three u64 for each database: keys, keys
 *                with a deadline, and their mean time to live in ms
 *   MONITOR_WANTED  empty: report commands (stats/monitor.c) -> COUNTS: 0
 *   MONITOR_LINES   its text is lines of MONITOR, in RESP -> COUNTS: 0
 *   READERS_LAG  its text is u32 pressure: slow down writes for a moment
 *                (core/jobs/fitness/slowdown.h) -> COUNTS: 0
 *
 * From feature level 11 on:
 *
 *   RIGHTS       one row, whose text is u64 epoch of the users
 *                -> COUNTS: the number of loops that enforce older ones
 *
 * A reply has the ID of its query. Pure; the decoder checks bounds. */
#ifndef NODE_FRONT_REDIS_PUBSUB_BROADCAST_MESSAGE_H
#define NODE_FRONT_REDIS_PUBSUB_BROADCAST_MESSAGE_H

#include "node/front/redis/pubsub/channels.h"
#include "proto/base/status.h"

enum broadcast_message_kind {
    BROADCAST_MESSAGE_PUBLISH = 1,
    BROADCAST_MESSAGE_LISTENERS = 2,
    BROADCAST_MESSAGE_CHANNELS = 3,
    BROADCAST_MESSAGE_SETTLED = 4,
    /* Replies. */
    BROADCAST_MESSAGE_COUNTS = 5,
    BROADCAST_MESSAGE_NAMES = 6,
    /* Queries about scripts. */
    BROADCAST_MESSAGE_KILL = 7,
    BROADCAST_MESSAGE_FORGET = 8,
    /* Queries about the server. */
    BROADCAST_MESSAGE_CLIENT_LIST = 9,
    BROADCAST_MESSAGE_CLIENT_END = 10,
    BROADCAST_MESSAGE_KEY_COUNTS = 11,
    BROADCAST_MESSAGE_MONITOR_WANTED = 12,
    BROADCAST_MESSAGE_MONITOR_LINES = 13,
    BROADCAST_MESSAGE_READERS_LAG = 14,
    BROADCAST_MESSAGE_RIGHTS = 15,
    BROADCAST_MESSAGE_LAST = BROADCAST_MESSAGE_RIGHTS,
};

enum {
    BROADCAST_MESSAGE_HEADER_BYTES = 16,
    BROADCAST_MESSAGE_ROW_BYTES = 12, /* header before name and text */
    BROADCAST_MESSAGE_DATABASES = 16,
    LEVEL_OF_RIGHTS_QUERY = 11,
    TALLY_BYTES_MAX = 8 << 20, /* limit for a NAMES reply */
};

struct broadcast_message_row {
    enum space space;
    unsigned database; /* the publisher's database; see database.h */
    struct slice name, text;
    bool silent;
};

struct broadcast_message {
    enum broadcast_message_kind kind;
    bool cut;
    uint32_t n;
    uint64_t id;
    struct slice body;
    /* Of a combined reply, and never sent: the nodes that it lacks. */
    const uint32_t *silent;
    unsigned n_silent;
};

static inline bool broadcast_message_is_answer(enum broadcast_message_kind kind)
{
    return kind == BROADCAST_MESSAGE_COUNTS || kind == BROADCAST_MESSAGE_NAMES;
}

/* Returns true if the reply to this kind of query is NAMES. */
static inline bool broadcast_message_lists(enum broadcast_message_kind kind)
{
    return kind == BROADCAST_MESSAGE_CHANNELS ||
           kind == BROADCAST_MESSAGE_CLIENT_LIST ||
           kind == BROADCAST_MESSAGE_KEY_COUNTS;
}

/* These start a message in the empty buffer `out`, and append a row to it. */
void broadcast_message_begin(struct buf *out, enum broadcast_message_kind kind);
void broadcast_message_add(struct buf *out,
                           const struct broadcast_message_row *row);
/* Returns the number of bytes that broadcast_message_add() appends. */
size_t broadcast_message_row_size(const struct broadcast_message_row *row);
void broadcast_message_set_id(struct buf *out, uint64_t id);

/* Validates the header and all rows, or returns BAD_MESSAGE. `out` borrows from
 * `bytes`. */
enum status broadcast_message_decode(struct slice bytes,
                                     struct broadcast_message *out);
/* Reads the next row of a body. Returns false at the end. */
bool broadcast_message_next(struct reader *r,
                            struct broadcast_message_row *out);

/* ---- tallies: replies that are being accumulated ---- */

/* Initializes the empty buffer `tally` as an empty reply to `q`. */
void tally_begin(struct buf *tally, const struct broadcast_message *q);
void tally_count(struct buf *tally, uint32_t row, uint32_t more);
void tally_name(struct buf *tally, struct slice name);
/* Adds another reply. Returns false if its kind or length does not match. */
MUST_CHECK bool tally_merge(struct buf *tally,
                            const struct broadcast_message *answer);
/* Returns the reply accumulated so far, which borrows from `tally`. */
struct broadcast_message tally_of(const struct buf *tally);

static inline uint32_t
broadcast_message_count(const struct broadcast_message *answer, uint32_t i)
{
    return get_u32(answer->body.data + (size_t)i * sizeof(uint32_t));
}

#endif
