/* scratch_host.h - a host (call.h) whose records can be read at once.
 *
 * Reads run on one, on a store's memory or on a view of it; and scripts, whose
 * calls see what those before them wrote. That lies in the draft alone: nothing
 * reaches a store. Pure, but for what `read`, `share` and `walk` do; one thread
 * at a time. */
#ifndef NODE_MACHINE_CALLS_SCRATCH_HOST_H
#define NODE_MACHINE_CALLS_SCRATCH_HOST_H

#include "node/machine/calls/call.h"
#include "proto/base/blob.h"

/* The record of a store key, good until `read` is called again: the draft
 * copies it. OK, NOT_FOUND, or why the call stops. Of a user's key it may give
 * only the first `want` bytes; `*size` is that of the whole. */
typedef enum status draft_read(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size);
/* A page that is at hand, borrowed: the draft takes a reference instead of a
 * copy. NULL: it has to be read. */
typedef struct blob *draft_share(void *arg, struct slice key);
/* Visit the records from `lower` to before `upper`, each with its header at
 * least, until a visit gives false. OK, or why the call stops. */
typedef bool draft_record(void *arg, struct slice key, struct slice record);
typedef enum status draft_walk(void *arg, struct slice lower,
                               struct slice upper, draft_record *visit,
                               void *visit_arg);
/* Is this user's key the group's? OK, or why the call stops. */
typedef enum status draft_owns(void *arg, struct slice key);
/* A user's key is looked at for the first time, and the store has this of it
 * (absent: 0 and 0). */
typedef void draft_seen(void *arg, struct slice key, uint64_t version,
                        uint64_t deadline);

struct draft_setup {
    draft_read *read;
    draft_share *share; /* may be NULL */
    draft_walk *walk;  /* only for draft_list() */
    draft_owns *owns;  /* NULL: all are */
    draft_seen *seen;  /* may be NULL */
    void (*deed)(void *arg, struct slice key, enum deed deed); /* may be NULL */
    void *arg;
    uint32_t keyspace;
    uint64_t default_ttl_ms; /* the keyspace's; 0: none */
    uint64_t seed;      /* of its table: clients choose the keys */
    size_t bytes_max;   /* that it holds; beyond: TOO_LARGE */
    uint64_t pages_max; /* that one call reads or writes; the same */
    struct call_piece *piece; /* as call_run_piece() takes it */
};

struct draft;
struct draft *draft_new(const struct draft_setup *setup);
void draft_free(struct draft *d);
/* Forget all that was read and written, and go on so. */
void draft_reset(struct draft *d, const struct draft_setup *setup);

/* Execute a call, as call_run(); what does not end OK is taken back. What it
 * writes has the version DRAFT_VERSION. */
#define DRAFT_VERSION UINT64_MAX
MUST_CHECK enum status draft_run(struct draft *d, const struct call_words *w,
                                 uint32_t chance, uint64_t clock_ms,
                                 struct buf *out);
/* Did the last call that ended OK write? */
bool draft_wrote(const struct draft *d);
/* Another script's calls begin. */
void draft_turn(struct draft *d);
/* When the first key expires that they have found as an earlier turn wrote it;
 * UINT64_MAX: none does. */
uint64_t draft_relied(const struct draft *d);
/* Bytes that it holds. */
size_t draft_bytes(const struct draft *d);

/* Visit the records that were written, in no order; `record` NULL: removed. */
typedef void draft_written(void *arg, struct slice key,
                           const struct slice *record);
void draft_each_written(const struct draft *d, draft_written *visit, void *arg);

/* Visit the users' keys that begin with `prefix`, in no order, as the calls so
 * far have left them; expired ones too, and only their headers count. They have
 * the slot of `prefix`, and are not `seen`. A visit that gives false is the
 * last. OK, or why the call stops. */
typedef bool draft_key(void *arg, struct slice key,
                       const struct layout_value *v);
MUST_CHECK enum status draft_list(struct draft *d, struct slice prefix,
                                  draft_key *visit, void *arg);

/* For all hosts. Does a keyspace's default time to live hold for this write?
 * For strings where it does for OP_SET; for collections that the call has
 * `made`. */
bool call_lives_by_default(const struct call *c, const struct held *to,
                           bool made);

#endif
