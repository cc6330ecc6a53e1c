/* transfer.h - `dump` and `load` of cli->keyspace, as steps of another command.
 *
 * Both block, print progress and errors, and return an exit code. */
#ifndef CLIENT_CLI_DUMP_TRANSFER_H
#define CLIENT_CLI_DUMP_TRANSFER_H

#include "client/cli/cli.h"

/* Writes all keys to cli->out, which the caller must check for errors. Gets
 * their number, and the value limit that they need. */
MUST_CHECK int dump_keyspace(struct cli *cli, uint64_t *keys, unsigned *steps);

/* The outcome for one key. All of it is borrowed. */
struct loaded_key {
    struct slice key;
    uint64_t line; /* of its first row */
    bool collection;
    enum coat_status status;
    const char *detail;
};

struct load_step {
    bool has_ttl; /* the keyspace has a default TTL, which must not apply */
    /* Deadlines up to this time had passed in the source, and do not count. */
    uint64_t clock_ms;
    /* If set, keys and fields get the time that they had left at this one. */
    uint64_t ttl_from_ms;
    /* Called in the dump's order for each key that was written or refused. */
    void (*on_key)(const struct loaded_key *k, void *user);
    void *user;
    /* Results: the keys, and the fields of other keys, that were left out. */
    uint64_t expired, expired_fields;
};

/* Loads all of such a dump. A refused key is not an error. */
MUST_CHECK int load_keyspace(struct cli *cli, const char *path,
                             struct load_step *step);

#endif
