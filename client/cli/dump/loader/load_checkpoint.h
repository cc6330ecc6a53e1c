/* load_checkpoint.h - FILE.loaded, which records the progress of a load, its
 * input and its destination.
 *
 *   ROWS OFFSET SIZE SUM CLUSTER KEYSPACE
 *
 * Earlier releases wrote only the first three fields. */
#ifndef CLIENT_CLI_DUMP_LOADER_LOAD_CHECKPOINT_H
#define CLIENT_CLI_DUMP_LOADER_LOAD_CHECKPOINT_H

#include "client/cli/cli.h"
#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/codec/message.h"
#include "proto/limits.h"

struct load_checkpoint {
    uint64_t rows; /* leading rows of the file that are written */
    uint64_t size; /* file size; 0: unknown */
    bool summed;   /* false: old format, without the fields below */
    uint32_t sum;  /* checksum of those rows (rows.h), or of an RDB file */
    char cluster[2 * ID_BYTES + 1];       /* hex ID; "": not known yet */
    char keyspace[KEYSPACE_NAME_MAX + 1]; /* the value of -k, or "" */
};

/* Saves the checkpoint, ignoring errors. `offset` is the number of bytes
 * read. */
void load_checkpoint_write(const char *file, const struct load_checkpoint *p,
                           uint64_t offset);
/* Returns false if FILE.loaded is unreadable or invalid. If it does not exist,
 * the checkpoint is the start of the input. */
MUST_CHECK bool load_checkpoint_read(const char *file,
                                     struct load_checkpoint *p);

/* Records the cluster ID if none is set. Returns false if another one is
 * set. */
bool load_checkpoint_claim(struct load_checkpoint *p,
                           const uint8_t cluster[ID_BYTES]);

/* Compares the saved checkpoint `was` with `now`, the state after skipping its
 * rows. Returns NULL, or a static reason why the load cannot resume. Clusters
 * are not compared. */
const char *load_checkpoint_mismatch(const struct load_checkpoint *was,
                                     const struct load_checkpoint *now);

#endif
