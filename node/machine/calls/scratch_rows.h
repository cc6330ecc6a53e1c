/* scratch_rows.h - the records of a scratch host (scratch_host.h), and how its
 * writes are undone. For scratch_host.c. */
#ifndef NODE_MACHINE_CALLS_SCRATCH_ROWS_H
#define NODE_MACHINE_CALLS_SCRATCH_ROWS_H

#include "node/machine/calls/scratch_host.h"

/* A record whose bytes are in the arena or in a shared page. */
struct scratch_record {
    uint8_t *data;
    /* Bytes loaded, and full size. `size` is UINT32_MAX until the record is
     * read. If a written record is not whole, only its header has changed. */
    uint32_t have, size;
    uint32_t room;
    bool present, written;
    uint64_t turn;       /* number of the script that wrote it */
};

struct row {
    uint64_t hash;
    struct slice key;
    struct scratch_record now;
    /* Serial numbers of the last call that wrote this record, that counted it
     * toward the page limit, and that gave it the default TTL. */
    uint64_t changed, touched, born;
    /* Keyspace notifications of the last write. */
    uint8_t events[2];
    uint8_t borrowed;                /* count of uncopied range reads */
};

enum { SCRATCH_ROWS_SIZES = 128 };

struct scratch_host {
    struct scratch_host_setup setup;
    struct call_host host;
    struct arena memory;
    struct row **table; /* open addressing */
    size_t n, slots;
    struct buf key;
    struct buf shared;  /* referenced pages, as struct blob pointers */
    uint64_t call, pages, written, trees;
    struct buf bases;   /* u64 by temporary tree: see scratch_host_base() */
    uint64_t turn, relied;
    bool speculates;     /* see scratch_host_speculate() */
    unsigned speculated; /* keys, by the current script */
    uint64_t scanned, script_scanned; /* by the call, and by the script */
    /* The earliest hash field deadline seen, ignoring those that the current
     * script has set. */
    uint64_t fields_due;
    struct buf undo;    /* undo log of the current script */
    size_t undo_call;   /* offset in `undo` of the last call's records */
    void *unused[SCRATCH_ROWS_SIZES]; /* free lists by size class */
    /* Buffers that the last command has replaced with larger ones, as an array
     * of struct scratch_record. They are reused after it ends. */
    struct buf outgrown;
    _Alignas(16) uint8_t first[16384]; /* last, because it is not zeroed */
};

uint64_t scratch_rows_hash(const struct scratch_host *d, struct slice key);

/* Returns the row of a store key, or NULL. */
struct row *scratch_rows_find(const struct scratch_host *d, uint64_t hash,
                              struct slice key);
/* Finds or adds the row of a store key. Returns NULL at the memory limit. */
struct row *scratch_rows_add(struct scratch_host *d, uint64_t hash,
                             struct slice key);

static inline bool scratch_rows_is_unread(const struct row *row)
{
    return row->now.size == UINT32_MAX;
}

/* Ensures that at least `want` bytes of the row's record are loaded. */
enum status scratch_rows_load(struct scratch_host *d, struct row *row,
                              uint32_t want);

/* Allocates a temporary tree ID. These count down from UINT64_MAX, so they
 * never collide with those of stored trees. */
uint64_t scratch_rows_new_tree(struct scratch_host *d, uint64_t base);
/* Implements call_host.clone_tree. */
enum status scratch_rows_clone(struct call *c,
                               const struct layout_collection *head,
                               uint64_t *copy);

/* Marks the start of a call. */
void scratch_rows_begin(struct scratch_host *d);

/* Resizes the row's record to `size` bytes, preserving the first `kept`.
 * Returns NULL at the memory limit. */
uint8_t *scratch_rows_rewrite(struct scratch_host *d, struct row *row,
                              size_t size, size_t kept);
void scratch_rows_erase(struct scratch_host *d, struct row *row);

#endif
