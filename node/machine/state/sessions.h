/* sessions.h - a group's memory of first results: each write at most once.
 *
 * A write with a session (proto/op/operation.h) is looked up when it is
 * applied. What was executed before is not executed again: its first result
 * comes back, also when it is sent again while the first is still on its way
 * (both are in the log, the second finds the first's result). What the table
 * holds is in the store too, one record for each client and entry (or part of 1
 * MiB):
 *
 *   'r' client[16] index:u64be part:u16be ->
 *       format:u8 inherited:u8 results:u16 0:u32 acknowledged:u64
 *       not_after_max:u64,
 *       then each result: sequence:u64 not_after:u64 size:u32 reply
 *
 * so that it survives restarts and moves with snapshots. Everything decided
 * here is a function of these records and of the log: replicas agree, also one
 * that was restored. So a client is known exactly while it has a record, and
 * its newest record stays until the clock is beyond the latest not_after of the
 * client: what was acknowledged stays refused (STALE_REQUEST) for as long as it
 * could come again.
 *
 * A result is dropped only when it is acknowledged or past not_after, or when
 * its client has left (OP_LEAVE). A full table refuses (BUSY) and never evicts.
 *
 * Keyed sessions (proto/op/keyed_session.h) have a share of their own: half of
 * bytes_max, of which one user may take half. They count toward no other limit.
 * From LEVEL_OF_KEYED_SHARES on, a user may hold only as much as is still free
 * of that half, but always a small reserve, until they total bytes_max.
 *
 * A standby's group inherits the results of all the primary's groups (level 7).
 * They count toward no limit, or the table could be full after a promotion.
 *
 * Full is also a table of SESSION_CLIENTS_MAX clients, until it has been
 * widened: that was the rule of earlier programs, and their logs are applied as
 * they were. The record of it is the first of all: client 0, index 0, part 0 ->
 * u8 2. Pure; no malloc per command. */
#ifndef NODE_MACHINE_STATE_SESSIONS_H
#define NODE_MACHINE_STATE_SESSIONS_H

#include <stdint.h>

#include "node/store/write_set.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/op/operation.h"

enum {
    SESSION_CLIENTS_MAX = 16384,          /* in one group */
    SESSION_TABLE_BYTES_MAX = 64 << 20,
    SESSION_CLIENT_BYTES_MAX = 16 << 20,  /* of one client, of many */
    SESSION_USER_BUCKETS = 64,
};

struct session_record;
struct session_client;
struct session_row;

struct sessions {
    uint64_t seed;
    struct session_client *clients; /* a slab */
    uint32_t n_clients, used_clients, cap_clients, free_client;
    uint32_t *by_id;                /* open addressing: place + 1 */
    uint32_t by_id_size;
    struct session_row *rows;       /* open addressing: results */
    uint32_t n_rows, rows_size;
    uint32_t *by_time;              /* heap of clients by not_after_max, id */
    uint32_t *touched;              /* clients seen in this entry */
    uint32_t n_touched, cap_touched;
    uint32_t last;                  /* place + 1 of the client seen last */
    size_t result_at;               /* of sessions_remember(), in its bytes */
    uint32_t result_client;         /* whose tail record has that result */
    size_t bytes;
    size_t inherited_bytes;         /* not part of bytes */
    uint32_t extra_drops;           /* of expired records, for this entry */
    bool wide;                      /* not bounded by clients_max */
    uint32_t clients_max;           /* as above; tests take less */
    size_t bytes_max, client_bytes_max;
    uint32_t keyed_clients;         /* part of n_clients */
    size_t keyed_bytes;             /* part of bytes */
    size_t user_bytes[SESSION_USER_BUCKETS]; /* keyed_bytes, by hash of user */
};

void sessions_init(struct sessions *s, uint64_t seed);
void sessions_release(struct sessions *s);
/* Have what the next write of the last client touches come from memory. */
void sessions_expect(const struct sessions *s);
/* Forget everything. */
void sessions_clear(struct sessions *s);

/* One record of the store; they come in the order of their keys. What it
 * remembers is read too: replies as operation.h has them, of outcomes that are
 * remembered. STATUS_CORRUPT, STATUS_WRONG_VERSION */
enum status sessions_load(struct sessions *s, struct slice key,
                          struct slice value);

/* May this write be executed at `clock`, in an entry marked with `level`?
 *
 * OK             yes; then sessions_remember() its result
 * EXISTS         it was: `*reply` is what was remembered (valid until the next
 *                call)
 * EXPIRED        the clock is beyond not_after
 * INVALID        not_after is more than SESSION_AHEAD_MAX_MS ahead
 * STALE_REQUEST  its client said that it has the reply
 * BUSY           the table is full */
enum status sessions_look(struct sessions *s, const struct session *q,
                          uint64_t clock, unsigned level, struct slice *reply);

/* Returns true if the condition `q->after` holds. Changes no state. */
bool sessions_is_in_order(struct sessions *s, const struct session *q);

/* Is this a keyed session whose share has no room for another result? */
bool sessions_share_is_full(const struct sessions *s, const struct session *q,
                            unsigned level);

/* The remembered reply of this write, until the next call; empty: none.
 * Changes no state. */
struct slice sessions_recall(struct sessions *s, const struct session *q);

/* Append the reply's bytes to what this gives, then call
 * sessions_remembered(). Only after sessions_look() said OK. */
struct buf *sessions_remember(struct sessions *s, const struct session *q);
void sessions_remembered(struct sessions *s, const struct session *q);

/* This client has left: forget it. Not in the entry that has a write of it.
 * A keyed session stays. */
void sessions_leave(struct sessions *s, const uint8_t *id,
                    struct write_set *set);
/* From now on only bytes are counted. */
void sessions_widen(struct sessions *s, struct write_set *set);
/* Is it time to? */
static inline bool sessions_are_many(const struct sessions *s)
{
    return !s->wide && s->n_clients >= s->clients_max / 4 * 3;
}

/* ---- what comes from another group with its slots (copy_page.h) ---- */

/* A first result of there: `bytes` are u64 sequence | u64 not_after | reply. It
 * is kept unless it is known, acknowledged or too old at `clock`, and whatever
 * the limits are: a superfluous one harms nobody, as a client and a sequence
 * name one write for ever. */
void sessions_import_result(struct sessions *s, const uint8_t *id,
                            struct slice bytes, uint64_t clock);
/* What a client has acknowledged there, and when all it sent is too late. */
void sessions_import_client(struct sessions *s, const uint8_t *id,
                            uint64_t acknowledged, uint64_t not_after_max,
                            uint64_t clock);
/* The same for a standby, which inherits them. The primary's result replaces a
 * different one, because only the primary can have executed a write. */
void sessions_inherit_result(struct sessions *s, const uint8_t *id,
                             struct slice bytes, uint64_t clock,
                             struct write_set *set);
void sessions_inherit_client(struct sessions *s, const uint8_t *id,
                             uint64_t acknowledged, uint64_t not_after_max,
                             uint64_t clock);
/* Would these bytes of a result be kept? */
bool sessions_result_check(struct slice bytes);

/* The entry at `index` ends: append its records to `set` and drop what may be
 * dropped. For every entry with commands, also without sessions. */
void sessions_entry_end(struct sessions *s, uint64_t index, uint64_t clock,
                        struct write_set *set);

/* Bytes of a record's key. */
enum { SESSION_KEY_BYTES = 1 + 16 + 8 + 2 };

#endif
