/* load_step.h - selects and counts the rows that load_keyspace() leaves out.
 *
 * An expired key is not touched, and neither is a hash whose fields have all
 * expired. Pure. */
#ifndef CLIENT_CLI_DUMP_LOADER_LOAD_STEP_H
#define CLIENT_CLI_DUMP_LOADER_LOAD_STEP_H

#include "client/cli/dump/collection_rows.h"
#include "client/cli/dump/transfer.h"

/* Call before a key's first row is parsed. */
void load_step_begin_key(const struct load_step *s, struct collection_load *c,
                         uint64_t now_ms);

/* Returns true if the parsed row is to be written, and adjusts its deadline.
 * Sets c->first for the first such row of a key. */
bool load_step_keeps(struct load_step *s, struct collection_load *c,
                     bool collection, uint64_t *deadline);

#endif
