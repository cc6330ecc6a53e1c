/* scratch_rows.h - the records of a scratch host (scratch_host.h), and how its
 * writes are undone. For scratch_host.c. */
#ifndef NODE_MACHINE_CALLS_SCRATCH_ROWS_H
#define NODE_MACHINE_CALLS_SCRATCH_ROWS_H

#include "node/machine/calls/scratch_host.h"

/* A record; its bytes are the arena's, or those of a shared page. */
struct known {
    uint8_t *data;
    uint32_t have, size; /* of it; of the whole. UINT32_MAX: it is not read */
    uint32_t room;
    bool present, written;
    uint64_t turn;       /* in which it was written */
};

struct row {
    uint64_t hash;
    struct slice key;
    struct known now;
    uint64_t changed, touched, born; /* numbers of calls */
    uint8_t events[2];               /* of the call `changed` */
    uint8_t borrowed;                /* ranges read without a copy */
};

enum { SCRATCH_ROWS_SIZES = 128 };

struct scratch_host {
    struct scratch_host_setup setup;
    struct call_host host;
    struct arena memory;
    struct row **table; /* open addressing */
    size_t n, slots;
    struct buf key;
    struct buf shared;  /* pointers to blobs */
    uint64_t call, pages, written, trees;
    uint64_t turn, relied;
    uint64_t fields_due; /* the earliest, of what was there before this turn */
    struct buf undo;    /* rows as they were before this turn, and behind */
    size_t undo_call;   /* ... so many bytes: before the last call */
    void *unused[SCRATCH_ROWS_SIZES]; /* lists of memory, by size */
    struct buf outgrown; /* struct known: unused once the last call has ended */
    _Alignas(16) uint8_t first[16384]; /* last, because it is not zeroed */
};

uint64_t scratch_rows_hash(const struct scratch_host *d, struct slice key);

/* The row of a store key; NULL: it has none. */
struct row *scratch_rows_find(const struct scratch_host *d, uint64_t hash,
                              struct slice key);
/* The same, added if need be; NULL: there is no room for it. */
struct row *scratch_rows_add(struct scratch_host *d, uint64_t hash,
                             struct slice key);

static inline bool scratch_rows_is_unread(const struct row *row)
{
    return row->now.size == UINT32_MAX;
}

/* Know at least `want` bytes of it. */
MUST_CHECK enum status scratch_rows_load(struct scratch_host *d,
                                         struct row *row, uint32_t want);

/* A call begins. */
void scratch_rows_begin(struct scratch_host *d);

/* Its record has `size` bytes, the first `kept` as they were; NULL: no room. */
uint8_t *scratch_rows_rewrite(struct scratch_host *d, struct row *row,
                              size_t size, size_t kept);
void scratch_rows_erase(struct scratch_host *d, struct row *row);

#endif
