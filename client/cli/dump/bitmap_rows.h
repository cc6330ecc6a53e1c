/* bitmap_rows.h - the elements of a sparse string (proto/op/sparse_string.h) in
 * a dump. Its rows are those of a collection (collection_rows.h):
 *
 *   {"key":"k","type":"bitmap","elements":[["20000000",""],["4096","ab"]]}
 *
 * The first element is [length, ""]. The others are [offset, bytes]; what they
 * do not cover is zero. */
#ifndef CLIENT_CLI_DUMP_BITMAP_ROWS_H
#define CLIENT_CLI_DUMP_BITMAP_ROWS_H

#include "client/cli/dump/collection_rows.h"

/* Reads the key's length. Like bitmap_rows_next(), it returns COAT_WRONG_TYPE
 * if the key is no longer a string, and passes on the errors of d->run. */
enum coat_status bitmap_rows_length(const struct collection_dump *d,
                                    uint64_t *out);

/* Receives bytes of the string, which are valid during the call. */
typedef void bitmap_rows_visit(void *arg, uint64_t offset, struct slice bytes);

/* Visits the next parts from `*at` on that are not zero, in ascending order,
 * and advances `*at`. It has reached `length` when none are left. */
enum coat_status bitmap_rows_next(const struct collection_dump *d,
                                  uint64_t length, uint64_t *at,
                                  bitmap_rows_visit *visit, void *arg);

/* Validates the row that `l` has parsed. `fits` says whether its elements could
 * be read. Returns NULL or an error message. */
const char *bitmap_rows_check(struct collection_load *l, bool fits);

/* Runs the commands that write the row. */
enum coat_status bitmap_rows_run(const struct collection_load *l,
                                 collection_run *run, void *arg);

#endif
