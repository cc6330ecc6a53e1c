/* load_repeats.h - counts the rows of a file that repeat an earlier key.
 *
 * It keeps a 64-bit hash of each of the first LOAD_REPEATS_KEYS_MAX keys. */
#ifndef CLIENT_CLI_DUMP_LOADER_LOAD_REPEATS_H
#define CLIENT_CLI_DUMP_LOADER_LOAD_REPEATS_H

#include <stdio.h>

#include "proto/base/bytes.h"

enum { LOAD_REPEATS_KEYS_MAX = 3 << 20 }; /* in a table of 32 MiB */

/* Zero-initialized is empty. */
struct load_repeats {
    uint64_t *hashes; /* open addressing; 0 is a free place */
    size_t size, keys;
    uint64_t rows;
    uint64_t first_line; /* of the first such row */
    struct buf first_key;
};

void load_repeats_add(struct load_repeats *r, const char *keyspace,
                      struct slice key, uint64_t line);
/* Prints a note if any key was repeated. */
void load_repeats_report(const struct load_repeats *r, FILE *out);
void load_repeats_release(struct load_repeats *r);

#endif
