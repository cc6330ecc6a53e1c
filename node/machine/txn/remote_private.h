/* remote_private.h - the data structures of remote.h. */
#ifndef NODE_MACHINE_TXN_REMOTE_PRIVATE_H
#define NODE_MACHINE_TXN_REMOTE_PRIVATE_H

#include "node/machine/txn/remote.h"
#include "proto/base/hash_table.h"

enum { NO_GROUP = UINT16_MAX };

enum row_state { UNKNOWN, ABSENT, PRESENT, ELSEWHERE };

struct remote_row {
    struct hash_table_item item;
    struct slice name;
    const uint8_t *data;
    uint32_t have, size; /* bytes loaded, and the record's full size */
    uint32_t want;
    uint16_t group;
    uint8_t state;
    bool wanted;         /* queued for fetching, or in flight */
    /* In state UNKNOWN: `data` holds an unlocked read-ahead. */
    bool hinted;
    /* Only requested speculatively, after a command's reply was guessed. */
    bool optional;
    bool peeked;         /* it is, or was, read without a lock */
    bool is_tree;
    bool is_first_part; /* of a group's parts of a key listing */
    union {
        struct { /* for a data key: its group's grant at the fetch */
            uint64_t locked_ms, locked_us;
        };
        struct { /* valid if `is_tree` */
            struct remote_row *key; /* the owning key, or NULL */
            uint32_t pages, pass;
            /* Grows by 4 per run that missed a few pages, and by 1 per run that
             * missed many. */
            uint32_t misses;
            uint32_t width;  /* pages missed in run number `pass` */
            uint32_t element_bytes; /* average element size */
            /* Runs with misses before read-ahead starts. */
            uint32_t ahead_after;
        } tree;
        struct {
            /* If this row is one part of a key listing, the row of the whole
             * listing. */
            struct remote_row *whole;
            uint32_t slots; /* slots locked when the listing began */
            /* Bytes left to fetch, or replies for a LOCK_RANGE, whose end is
             * in the whole listing's `data`. UINT32_MAX: no limit. */
            uint32_t left;
            uint32_t keys, keys_max; /* keys in all parts; limit, or 0 */
            uint64_t count;          /* of a LOCK_COUNT */
        } list;
    };
};

struct remote {
    uint32_t keyspace;
    uint64_t seed;
    struct arena memory;
    /* Records read ahead without locks; separate so that they cannot fill
     * `memory`. */
    struct arena hints;
    size_t data_max;
    bool full, hints_full;
    bool torn;
    struct hash_table rows;
    struct buf all;    /* pointers to the rows in the table */
    size_t expected;   /* offset in `all` of the row that find() tries first */
    struct buf wanted; /* queue of pointers to the rows to fetch */
    size_t taken;      /* bytes of `wanted` already dequeued */
    struct remote_group *groups;
    unsigned n_groups;
    struct remote_counts counts;
    uint64_t reads;     /* reads in this run of the transactions */
    uint64_t depth;     /* `reads` at the first miss of run `failed_in` */
    uint32_t failed_in; /* the last run that missed a record */
    bool predicted;     /* this run has guessed a command's reply */
    size_t speculated;  /* bytes of large records requested after the guess */
    uint32_t reads_ahead;
    uint64_t count_ms; /* the time of the LOCK_COUNT, or 0 */
    uint32_t patterns; /* key listings with a pattern */
    /* Bytes read again after the first COSTLY_PASSES runs. */
    uint64_t reread;
    /* The first key missed in each of the last two runs of the transactions. */
    const struct remote_row *missed[2];
    uint32_t missed_in;
    struct buf name;
};

/* Queues `row`, which may be NULL, for a fetch of at least `bytes`. */
void remote_want_row(struct remote *t, struct remote_row *row, uint32_t bytes);
/* Returns the row of the page's tree, or NULL if no fetched key refers to
 * it. */
struct remote_row *remote_tree_of(struct remote *t, struct slice page);

static inline struct remote_row *row_at(const struct buf *rows, size_t at)
{
    return *(struct remote_row **)(void *)(rows->data + at);
}

static inline bool is_lost(const struct remote *t, const struct remote_row *row)
{
    return row->state == ELSEWHERE ||
           (row->group != NO_GROUP && t->groups[row->group].lost);
}

#endif
