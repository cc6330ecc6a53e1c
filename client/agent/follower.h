/* follower.h - applies an archive's log files to a standby that has its base.
 *
 * The follower takes the lease, finds the standby's position, and repeats:
 * fetch the next files, check them, save them in the spool, start them in the
 * meta group, send their pages, and end them. One such run has as many files
 * as are at hand. It also jumps to child timelines, and writes the marker and
 * drains the archive for a forced promotion.
 *
 * Its owner sends the requests and does the transfers, several at a time and in
 * any order. Failures are retried for ever. All progress is in the cluster, so
 * a follower may be dropped at any moment, and two may overlap. Pure. */
#ifndef CLIENT_AGENT_FOLLOWER_H
#define CLIENT_AGENT_FOLLOWER_H

#include "client/agent/follow/trouble.h"
#include "proto/base/time.h"
#include "proto/op/operation.h"

enum {
    FOLLOWER_REQUESTS_MAX = 64,
    FOLLOWER_TRANSFERS_MAX = 40,
};

/* Local copies of the files of a run, from which it is finished even if the
 * archive is unreachable. Copies may be lost or damaged, and may outlive the
 * follower. The calls are synchronous. */
struct follower_spool {
    /* Returns NULL, or why the file could not be saved. */
    const char *(*put)(void *user, const char *name, struct slice bytes);
    /* Appends the file to `out`. Returns false if there is none. */
    bool (*get)(void *user, const char *name, struct buf *out);
    void (*clear)(void *user);
    /* Makes all files durable. Returns NULL, or why it could not. */
    const char *(*sync)(void *user);
    void *user;
};

struct follower_options {
    uint64_t agent;    /* random, and not 0 */
    duration poll;     /* the least time between polls for the next file */
    size_t page_bytes; /* 0: the default */
    struct follower_spool spool;
    /* The standby's users were rewritten when it raised its level
     * (old_rules.h). Its primary may be as old, so rewrite its users too. */
    bool keeps_rights;
};

struct follower;

/* Borrows the standby's `map`. It is over at once if that is from before the
 * last role change, because slots may have moved since. */
struct follower *follower_new(const struct cluster_map *map,
                              const struct follower_options *options);
void follower_free(struct follower *f);

/* Acts on the results and the time. Call it before the next two functions. */
void follower_advance(struct follower *f, instant now);

/* A linearizable operation with the key "-". */
struct follower_request {
    unsigned ticket; /* below FOLLOWER_REQUESTS_MAX; needs exactly one reply */
    enum op op;
    uint32_t group;
    uint16_t slot;
    struct slice value; /* valid until the next call of any function */
};
/* Returns false if no request is due. */
bool follower_next_request(struct follower *f, struct follower_request *out);
/* Delivers a reply's value, or an error and its text. Copies `value`. */
void follower_reply(struct follower *f, unsigned ticket, enum status status,
                    struct slice value);

enum follower_transfer_kind {
    FOLLOWER_GET,
    FOLLOWER_LIST,   /* yields the folder's entries, each followed by a NUL */
    FOLLOWER_PROBE,  /* writes a file that nobody reads */
    FOLLOWER_CREATE, /* a marker */
};
struct follower_transfer {
    unsigned ticket; /* below FOLLOWER_TRANSFERS_MAX; needs one result */
    enum follower_transfer_kind kind;
    struct archive_name name;
};
/* Returns false if no transfer is due. */
bool follower_next_transfer(struct follower *f, struct follower_transfer *out);
/* Delivers OK and the bytes, NOT_FOUND for a missing file, or another status
 * and the text of the error. A missing folder is empty. Copies `bytes`. */
void follower_transferred(struct follower *f, unsigned ticket,
                          enum status status, struct slice bytes);

/* Returns true if the cluster's role needs no follower, or another agent has
 * the lease. Free the follower then. */
bool follower_is_over(const struct follower *f);
/* Returns true if dropping it now could leave a run partly applied. */
bool follower_is_applying(const struct follower *f);
/* Returns the primary's policies (backup_file.h) if a run has them, or 0. */
uint64_t follower_policies(const struct follower *f);
/* Returns the cluster's latest status, which is zeroed at first. */
const struct standby_status *follower_status(const struct follower *f);

#endif
