/* staging.h - replaces a collection that other clients keep writing.
 *
 * Its rows are loaded under a temporary name in the same slot, and RENAME then
 * replaces the key atomically. The temporary key has a deadline while it is
 * loaded, in case this process is killed. Blocking. */
#ifndef CLIENT_CLI_RESCUE_STAGING_H
#define CLIENT_CLI_RESCUE_STAGING_H

#include "client/cli/dump/transfer.h"
#include "client/cli/kv/keys.h"
#include "client/cli/rescue/workspace.h"

struct staging {
    struct keys *keys; /* a session for the target */
    const struct workspace *workspace;
    struct load_step step; /* as for the whole dump */
    FILE *dump;
    uint64_t line; /* lines read from it */
};

/* Deletes the temporary key that a killed run may have left. */
void staging_clean(struct staging *s);

/* Writes a refused key again, and clears k->status if that succeeds. Keys must
 * come in the dump's order. Prints errors that concern more than this key, and
 * returns their exit code. */
MUST_CHECK int staging_replace(struct staging *s, struct loaded_key *k);

#endif
