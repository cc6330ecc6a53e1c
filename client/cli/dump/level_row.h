/* level_row.h - a dump's first row, if it states the level that the rest needs.
 *
 *   {"feature_level":10,"key":"coatcheck:feature-level","type":"newer",...}
 *
 * It makes `load` refuse such a file before it writes anything. This release
 * writes no such row, because none of its rows needs more than level 10. */
#ifndef CLIENT_CLI_DUMP_LEVEL_ROW_H
#define CLIENT_CLI_DUMP_LEVEL_ROW_H

#include "client/cli/file/columns.h"

/* Returns the row's level, or 0 if it is another kind of row. */
unsigned level_row_read(const struct fields *f);

#endif
