/* spool.h - appends bytes, or sorts entries, in bounded memory. What does not
 * fit goes to temporary files.
 *
 * To initialize either struct, zero it and set `error`. A failure stores errno
 * there, and reads then return zeros. */
#ifndef CLIENT_CLI_DUMP_RDB_SPOOL_H
#define CLIENT_CLI_DUMP_RDB_SPOOL_H

#include <stdio.h>

#include "proto/base/bytes.h"

enum { SPOOL_MEMORY_BYTES = 1 << 20, SORTER_ENTRIES = 1 << 16 };

struct spool {
    int *error;
    uint64_t size;
    struct buf memory;
    FILE *file;        /* if set, it has all the bytes */
    uint64_t position; /* of the file */
};

/* Must not follow a read, unless the spool was cleared. */
void spool_add(struct spool *s, struct slice bytes);
void spool_read(struct spool *s, uint64_t at, void *to, size_t size);
/* Empties the spool and frees its resources. It can be used again. */
void spool_clear(struct spool *s);

/* Ordered by its bytes. */
struct sorter_entry {
    uint8_t name[16], id[16];
    uint64_t at;
};

struct sorter {
    int *error;
    uint64_t count;
    struct buf unsorted;
    struct spool runs[48]; /* sorted; run i is empty, or merges 2^i batches */
    struct spool sorted;
};

void sorter_add(struct sorter *s, const struct sorter_entry *e);
/* Call this once, between adding and getting. */
void sorter_sort(struct sorter *s);
struct sorter_entry sorter_get(struct sorter *s, uint64_t i);
/* As spool_clear(). */
void sorter_clear(struct sorter *s);

#endif
