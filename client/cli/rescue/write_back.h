/* write_back.h - writes a dump to cli->keyspace, and accounts for every key.
 *
 * The load records each key's outcome in a journal in the workspace. Keys that
 * met another client's write are then written again (staging.h). Finally, a
 * scan counts the keys that are present. Blocking. */
#ifndef CLIENT_CLI_RESCUE_WRITE_BACK_H
#define CLIENT_CLI_RESCUE_WRITE_BACK_H

#include "client/cli/dump/transfer.h"
#include "client/cli/rescue/workspace.h"

#define WRITE_BACK_DUMP "keys.jsonl" /* in the workspace */

struct write_back_counts {
    uint64_t keys;     /* written, and found afterwards */
    uint64_t vanished; /* written, but not found */
    uint64_t failed;
    uint64_t expired, expired_fields;
};

/* Names the keys that failed, which are not an error. Prints errors and returns
 * an exit code. The callback of `step` is not used. */
MUST_CHECK int write_back(struct cli *cli, const struct workspace *w,
                          struct load_step step, struct write_back_counts *out);

#endif
