/* hash_rows.h - the deadlines of a hash's fields in a dump.
 *
 * A field that expires is [field, value, deadline], in ms since 1970. */
#ifndef CLIENT_CLI_DUMP_HASH_ROWS_H
#define CLIENT_CLI_DUMP_HASH_ROWS_H

#include "client/cli/dump/collection_rows.h"

/* Ask for the deadlines of `pairs`, the fields and values of an HSCAN. `*out`
 * gets an array of elements, each an array of texts, without fields that have
 * gone meanwhile. It borrows from `pairs`, and is for free(); NULL unless OK.
 * COAT_TOO_LARGE: ask for fewer fields. COAT_BAD_MESSAGE; those of `run`. */
enum coat_status hash_rows_elements(const struct collection_dump *d,
                                    const struct coat_answer *pairs,
                                    struct coat_answer **out);

/* Is this text a deadline that a field can have? */
bool hash_rows_is_deadline(struct slice text);

#endif
