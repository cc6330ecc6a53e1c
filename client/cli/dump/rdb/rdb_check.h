/* rdb_check.h - the first pass over an RDB file: verifies it, and counts what
 * it holds. It needs no cluster. */
#ifndef CLIENT_CLI_DUMP_RDB_RDB_CHECK_H
#define CLIENT_CLI_DUMP_RDB_RDB_CHECK_H

#include "client/cli/dump/rdb/rdb_input.h"

enum { RDB_SMALL_FILTER_BYTES = 1 << 20 };

/* Zero-initialize it, and release `filters`. */
struct rdb_summary {
    uint64_t checksum;
    uint32_t databases; /* bit n: database n (0 to 15) has keys to write */
    unsigned steps;     /* the value limit that they need */
    /* The headers of larger Bloom filters, which must be written before their
     * bytes: u64 offset in the file | u32 size | header. */
    struct buf filters;
};

/* Reports everything that cannot be loaded, and with --dry-run the contents.
 * Returns an exit code. */
int rdb_check(struct rdb_input *in, struct rdb_summary *out);

#endif
