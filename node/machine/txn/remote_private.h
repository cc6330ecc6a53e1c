/* remote_private.h - the rows behind remote.h. */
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
    uint32_t have, size; /* of its record; of the whole */
    uint32_t want;
    uint16_t group;
    uint8_t state;
    bool wanted;         /* or asked for */
    bool hinted;         /* if UNKNOWN: `data` is a hint */
    bool optional;       /* wanted only after a prediction */
    bool peeked;         /* it is, or was, read without a lock */
    bool is_tree;
    union {
        uint64_t locked_ms; /* a data key: its group's clock when it came */
        struct { /* a row under the tree's owner key */
            struct remote_row *key; /* that names it; NULL: none does now */
            uint32_t pages, pass;
            uint32_t misses; /* passes that missed some, in quarters */
            uint32_t width;  /* pages missed in `pass` */
            uint32_t element_bytes; /* on average */
            uint32_t ahead_after;   /* passes */
        } tree;
        struct {
            struct remote_row *whole; /* of one group's part; else NULL */
            uint32_t slots;           /* that were locked when it began */
            uint32_t left;            /* bytes; UINT32_MAX: all */
            uint32_t keys, keys_max;  /* of all parts; 0: no limit */
        } list;
    };
};

struct remote {
    uint32_t keyspace;
    uint64_t seed;
    struct arena memory;
    struct arena hints; /* apart, so that they never fill the round */
    bool full, hints_full;
    bool torn;
    struct hash_table rows;
    struct buf all;    /* pointers to the rows in the table */
    size_t expected;   /* the offset there of the next one that find() tries */
    struct buf wanted; /* pointers to rows */
    size_t taken;      /* bytes of those */
    struct remote_group *groups;
    unsigned n_groups;
    struct remote_counts counts;
    uint64_t reads;     /* of this pass */
    uint64_t depth;     /* the first of them that failed, */
    uint32_t failed_in; /* ... in this pass */
    bool predicted;     /* in this pass; */
    size_t speculated;  /* ... bytes of large records wanted since */
    uint32_t reads_ahead;
    uint64_t reread;    /* bytes, after COSTLY_PASSES */
    const struct remote_row *missed[2]; /* first, in the last two passes */
    uint32_t missed_in;
    struct buf name;
};

/* `row` may be NULL. */
void remote_want_row(struct remote *t, struct remote_row *row, uint32_t bytes);
/* The row of this page's tree; NULL: no key has named it. */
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
