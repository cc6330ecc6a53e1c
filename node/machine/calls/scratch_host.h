/* scratch_host.h - a host (call.h) that reads records synchronously.
 *
 * Read-only calls run on it, over a store's memory or over a view. So do
 * scripts, whose calls see the writes of earlier calls. Those writes stay in
 * the scratch host and never reach a store. Pure, except for what `read`,
 * `share` and `walk` do; one thread at a time. */
#ifndef NODE_MACHINE_CALLS_SCRATCH_HOST_H
#define NODE_MACHINE_CALLS_SCRATCH_HOST_H

#include "node/machine/calls/call.h"
#include "node/machine/state/keyspaces.h"
#include "proto/base/blob.h"

/* Gets the record of a store key, which must stay valid until the next read.
 * Returns OK, NOT_FOUND, or a status that stops the call. For a user key, the
 * first `want` bytes suffice; `*size` is the full size. */
typedef enum status scratch_host_read(void *arg, struct slice key,
                                      uint32_t want, struct slice *record,
                                      size_t *size);
/* Returns a cached page, which the host references instead of copying it, or
 * NULL if the page must be read. */
typedef struct blob *scratch_host_share(void *arg, struct slice key);
/* A walk visits the records in [lower, upper), each with at least its header,
 * until the visitor returns false. It returns OK or a status that stops the
 * call. */
typedef bool scratch_host_record(void *arg, struct slice key,
                                 struct slice record);
typedef enum status scratch_host_walk(void *arg, struct slice lower,
                                      struct slice upper,
                                      scratch_host_record *visit,
                                      void *visit_arg);
/* Returns OK if the group owns the key, or else a status that stops the
 * call. */
typedef enum status scratch_host_owns(void *arg, struct slice key);
/* Called on the first access to a user key, with its stored version and
 * deadline (both 0 if it is absent). */
typedef void scratch_host_seen(void *arg, struct slice key, uint64_t version,
                               uint64_t deadline);

struct scratch_host_setup {
    scratch_host_read *read;
    scratch_host_share *share; /* may be NULL */
    scratch_host_walk *walk;  /* only for scratch_host_list() */
    scratch_host_owns *owns;  /* NULL: the group owns all keys */
    scratch_host_seen *seen;  /* may be NULL */
    void (*key_event)(void *arg, struct slice key,
                      enum key_event event); /* may be NULL */
    void *arg;
    uint32_t keyspace;
    /* The cluster's feature level, or 0 for the latest. A call that needs a
     * higher one stops with WRONG_VERSION. */
    unsigned level;
    uint64_t default_ttl_ms; /* 0: the keyspace has no default */
    uint64_t seed;      /* hash seed, because clients choose the keys */
    size_t bytes_max;   /* memory limit; more is TOO_LARGE */
    uint64_t pages_max; /* pages per call; more is TOO_LARGE */
    bool recycles;      /* reuse the memory of overwritten records */
    /* COPY does not read a collection's pages, but clones its tree. It stops
     * with CROSS_GROUP unless the limit is SCRATCH_HOST_ASSIGNED. */
    bool clones;
    size_t answer_max;  /* see struct call_host */
    struct value_limit limit;
    struct call_piece *piece; /* passed to call_run_piece() */
};

struct scratch_host;
struct scratch_host *scratch_host_new(const struct scratch_host_setup *setup);
void scratch_host_free(struct scratch_host *d);
/* Discards all reads and writes, and starts over with `setup`. */
void scratch_host_reset(struct scratch_host *d,
                        const struct scratch_host_setup *setup);

/* Executes a call like call_run(), and rolls it back unless it returns OK.
 * Written keys get the version SCRATCH_HOST_VERSION, unless only their deadline
 * changes. */
#define SCRATCH_HOST_VERSION UINT64_MAX
enum status scratch_host_run(struct scratch_host *d, const struct call_words *w,
                             uint32_t chance, uint64_t clock_ms,
                             struct buf *out);
/* Returns true if the last successful call wrote anything. */
bool scratch_host_wrote(const struct scratch_host *d);
/* Returns the cost of the last command: the pages that it touched, plus one for
 * each 4 KiB that it wrote and each CALL_SCAN_PAGE that it scanned. */
uint64_t scratch_host_work(const struct scratch_host *d);

/* scratch_host_changes() appends one of these for each user key that the last
 * call wrote, in order. */
struct scratch_host_change {
    struct slice key;  /* valid as long as the host */
    uint8_t events[2]; /* the first two events (enum key_event) */
};
void scratch_host_changes(const struct scratch_host *d, struct buf *out);

/* Undoes the last call's writes. */
void scratch_host_rollback(struct scratch_host *d);

/* Sets how many pages each later command may touch. SCRATCH_HOST_ASSIGNED
 * removes the limit, for commands that replicas will not run because they
 * receive the resulting values; `answer_max` then also limits those values. */
#define SCRATCH_HOST_ASSIGNED UINT64_MAX
void scratch_host_limit(struct scratch_host *d, uint64_t pages_max);

/* scratch_host_find() gets a store key's current record, valid until the next
 * call. It returns OK, NOT_FOUND, or a status that would stop a call. */
struct scratch_host_found {
    struct slice record; /* at least the first `want` bytes */
    size_t size;
    bool written;        /* a call has written or removed the record */
};
enum status scratch_host_find(struct scratch_host *d, struct slice key,
                              uint32_t want, struct scratch_host_found *out);

/* Like scratch_host_find(), for a page. Unless `reads` is set, it finds only
 * pages that calls have written. */
enum status scratch_host_page(struct scratch_host *d, uint64_t tree,
                              uint32_t page, bool reads,
                              struct scratch_host_found *out);
/* Returns the stored tree that has the other pages of `tree`: itself, or the
 * one that it is a clone of. Returns 0 if calls have written all its pages. */
uint64_t scratch_host_base(const struct scratch_host *d, uint64_t tree);

/* Writes a record, as a separate call. Returns OK or TOO_LARGE. */
enum status scratch_host_put(struct scratch_host *d, struct slice key,
                             struct slice record);

/* Marks the start of the next script's calls. */
void scratch_host_begin_script(struct scratch_host *d);

/* While this is on, the first calls that need only a key's head (head_calls.h)
 * read its value too. */
void scratch_host_speculate(struct scratch_host *d, bool on);

/* Undoes the current script's writes. */
void scratch_host_undo_script(struct scratch_host *d);

/* Gets the keys and quota bytes that the current script adds to the
 * keyspace. Returns the same for only the keys that grow. */
struct amount scratch_host_growth(struct scratch_host *d, int64_t *keys,
                                  int64_t *bytes);
/* Returns the earliest deadline on which the current script depends, or
 * UINT64_MAX. This covers keys that it read after an earlier script wrote them,
 * and hash fields that it read and may not have created itself. */
uint64_t scratch_host_relied(const struct scratch_host *d);
/* Returns the bytes of memory in use. */
size_t scratch_host_bytes(const struct scratch_host *d);

/* Visits the written records in any order. `record` is NULL for a removal. If
 * only the deadline has changed, it may end after its head. */
typedef void scratch_host_written(void *arg, struct slice key,
                                  const struct slice *record);
void scratch_host_each_written(const struct scratch_host *d,
                               scratch_host_written *visit, void *arg);

/* Visits the current user keys with `prefix`, in the slot of `prefix` and in
 * any order, until the visitor returns false. Expired keys are included, only
 * headers are valid, and `seen` is not called. Returns OK or a status that
 * stops the call. */
typedef bool scratch_host_key(void *arg, struct slice key,
                              const struct layout_value *v);
enum status scratch_host_list(struct scratch_host *d, struct slice prefix,
                              scratch_host_key *visit, void *arg);
/* Returns true if a call has written or removed this user key, and then visits
 * it as scratch_host_list() would. */
bool scratch_host_list_written(struct scratch_host *d, struct slice key,
                               scratch_host_key *visit, void *arg);

/* Returns true if the keyspace's default TTL applies to this write: if the call
 * has created the key (`made`) or replaces its value, and neither brings an
 * expiry along nor asks for none. Used by all hosts. */
bool call_gets_default_ttl(struct call *c, const struct held *to, bool made);

#endif
