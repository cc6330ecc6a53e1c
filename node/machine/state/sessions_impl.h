/* sessions_impl.h - the insides of the sessions table, for its two files. */
#ifndef NODE_MACHINE_STATE_SESSIONS_IMPL_H
#define NODE_MACHINE_STATE_SESSIONS_IMPL_H

#include "node/machine/state/sessions.h"
#include "proto/base/planted.h"
#include "proto/op/keyed_session.h"

enum {
    RECORD_FORMAT = 1,
    WIDE_FORMAT = 2,          /* of the record that says so */
    RECORD_HEADER = 24,
    RESULT_HEADER = 20,
    RECORD_USUAL = 128,       /* with one result */
    RECORD_FULL = 1 << 20,    /* then the next part begins */
    RECORD_OVERHEAD = 128,    /* what a record costs beside its bytes */
    CLIENT_OVERHEAD = 256,
    DROP_PER_ENTRY = 2,       /* of a client that writes one */
    DROP_BY_TIME = 32,        /* of all others, per entry */
};

/* One record of the store, in memory. */
struct session_record {
    struct session_record *next; /* of the client, by key */
    uint64_t index;
    uint16_t part;
    bool inherited;
    uint16_t n;
    uint16_t indexed;            /* of its results have a row, */
    uint32_t indexed_bytes;      /* ... and take so much behind the header */
    uint64_t sequence_max;       /* of its results */
    uint64_t not_after;
    struct buf bytes;            /* as in the store */
};

struct session_client {
    uint8_t id[16];
    uint64_t hash;
    uint64_t acknowledged;
    uint64_t not_after_max;      /* of all it ever had since it is known */
    struct session_record *head, *tail;
    struct session_record *open; /* first of this entry's, part of the list */
    struct session_record *unindexed; /* those before it have all rows; NULL:
                                       * all have */
    uint64_t sequence_max;       /* of all it ever had since it is known */
    uint64_t told;               /* acknowledged, as this entry says */
    size_t bytes;
    uint32_t time_at;            /* place in the heap */
    uint32_t next_free;          /* place + 1 */
    bool keyed;
    bool inherited;              /* like its last record */
    bool touched;
};

/* A result: where it stands. */
struct session_row {
    uint64_t sequence;
    uint32_t client;
    uint32_t offset;             /* of the result's header in the bytes */
    struct session_record *record; /* NULL: an empty row */
};

static inline unsigned session_user_bucket(const uint8_t *id)
{
    return id[KEYED_USER_AT] % SESSION_USER_BUCKETS;
}

/* The table grows by `bytes`, or shrinks, because of this client. */
static inline void session_count(struct sessions *s,
                                 const struct session_client *c, int64_t bytes)
{
    s->bytes += (size_t)bytes;
    if (c->keyed) {
        s->keyed_bytes += (size_t)bytes;
        s->user_bytes[session_user_bucket(c->id)] += (size_t)bytes;
    }
}

/* ---- sessions.c ---- */

/* This entry has to do with the client, which says that it has all replies
 * below `acknowledged`. */
void session_touch(struct sessions *s, uint32_t client, uint64_t acknowledged);
/* Where the client's result stands; NULL: there is none. Sequences mostly grow,
 * so that there cannot be one: results get their rows only when this is asked
 * of a number that is not new. */
const struct session_row *session_result(struct sessions *s, uint32_t client,
                                         uint64_t sequence);
/* A new last record of the client, without results. */
struct session_record *session_record_append(struct sessions *s,
                                             struct session_client *c);
/* Exempts the client and its last record from the table's limits. */
void session_inherit(struct sessions *s, struct session_client *c);
/* Removes a result that session_result() has just found. The caller must then
 * remember another one for this client. */
void session_result_remove(struct sessions *s, struct session_row row,
                           struct write_set *set);
/* Is it what machine_session_remember() writes? What is not would be found out
 * only by the client that sends again, perhaps on one replica alone. */
bool session_reply_fits(uint64_t sequence, struct slice reply);
/* Can nothing any more be executed that is not after this? At that very moment
 * it still can: several entries may be of one millisecond. */
static inline bool session_is_over(uint64_t not_after, uint64_t clock)
{
    return clock + PLANTED(FORGOTTEN_EARLY) > not_after;
}

/* ---- sessions_index.c: clients by id and by time, results by sequence ---- */
#define SESSION_NOBODY UINT32_MAX

uint32_t session_find(struct sessions *s, const uint8_t *id);
uint32_t session_add(struct sessions *s, const uint8_t *id);
/* It has no records any more. */
void session_remove(struct sessions *s, uint32_t client);
/* not_after_max was raised. */
void session_later(struct sessions *s, uint32_t client);
/* The client whose time is over first; NOBODY when there is none. */
uint32_t session_first(const struct sessions *s);

struct session_row *session_row(const struct sessions *s, uint32_t client,
                                uint64_t sequence);
void session_row_add(struct sessions *s, const struct session_row *row);
void session_row_remove(struct sessions *s, uint32_t client,
                        uint64_t sequence);

#endif
