/* dump_scan.h - reads the keys of one keyspace for a dump, in its snapshot if
 * it has one. Blocking.
 *
 * Entries are taken from the scan in batches, and the first requests for all
 * collections of a batch are pipelined. */
#ifndef CLIENT_CLI_DUMP_DUMP_SCAN_H
#define CLIENT_CLI_DUMP_DUMP_SCAN_H

#include "client/cli/dump/collection_rows.h"
#include "client/cli/dump/dump_snapshot.h"

struct dump_scan;

/* Borrows its arguments. `keyspace` NULL: that of `k`. */
struct dump_scan *dump_scan_new(struct keys *k, struct dump_snapshot *snapshot,
                                const char *keyspace);
void dump_scan_free(struct dump_scan *s);

/* Starts a range, and ends the previous one. `wanted` has a bit for each type
 * of collection (enum layout_type) to read ahead. */
MUST_CHECK enum coat_status dump_scan_range(struct dump_scan *s,
                                            struct coat_scan_options o,
                                            unsigned wanted);
/* Like coat_scan_next() and coat_scan_type(). */
MUST_CHECK enum coat_status
dump_scan_next(struct dump_scan *s, struct coat_entry *e, const char **type);
/* Returns the cursor of a plain scan after the last entry, or NULL if no range
 * was started. The caller frees it. */
char *dump_scan_cursor(const struct dump_scan *s);

/* Calls collection_rows_write() with this scan's callbacks, for the last entry
 * or any other key. Prints any error, and returns an exit code. */
MUST_CHECK int dump_scan_read(struct dump_scan *s, struct collection_dump c,
                              FILE *out);
/* Prints an error of the scan, and returns its exit code. */
int dump_scan_fail(struct dump_scan *s, enum coat_status status);

#endif
