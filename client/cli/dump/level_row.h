/* level_row.h - the first row of a dump that needs feature level 9 or more.
 *
 *   {"feature_level":9,"key":"coatcheck:feature-level","type":"bitmap",...}
 *
 * It makes `load` refuse such a file before it writes anything. Releases before
 * 0.5.0 do not know the field, so for them the row is an expired key of a type
 * that needs the same level: they skip it, or stop at it. */
#ifndef CLIENT_CLI_DUMP_LEVEL_ROW_H
#define CLIENT_CLI_DUMP_LEVEL_ROW_H

#include "client/cli/file/columns.h"

/* A lower level would put the row into every dump with a JSON document. */
enum { LEVEL_ROW_MIN = 9, LEVEL_ROW_BYTES = 160 };

/* Returns the row with its end of line, which it stores in `room`. */
struct slice level_row_format(unsigned level, char room[LEVEL_ROW_BYTES]);
/* Returns the row's level, or 0 if it is another kind of row. */
unsigned level_row_read(const struct fields *f);

#endif
