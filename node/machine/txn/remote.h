/* remote.h - the records that a transaction round has fetched from its
 * participants, and those that it still needs.
 *
 * Transactions read from here while they run (txn_run.h). A missing record is
 * queued (`wanted`). Between two passes over the transactions, the coordinator
 * fetches the queued rows with OP_LOCK (proto/op/round.h), which also locks
 * their slots. A fetched record cannot change until the round ends, unless it
 * was read without a lock (peeked).
 *
 * A script that finds each record through the previous one would need a pass
 * for each. Read-ahead therefore grows with the number of passes: more pages of
 * a tree that keeps missing some, and keys that share a prefix with the missing
 * keys. Those keys are hints: they are not locked, and are only used for
 * guessing.
 *
 * Pure; one thread at a time. */
#ifndef NODE_MACHINE_TXN_REMOTE_H
#define NODE_MACHINE_TXN_REMOTE_H

#include "node/machine/calls/script/script_context.h"
#include "proto/op/round.h"

struct remote;
struct remote_row;

/* The default read size, the same as in scratch_host.c. */
enum { TXN_USUAL_BYTES = 4096 + LAYOUT_VALUE_HEADER_BYTES };

/* A participating group. They are numbered from 0, in order of first use. */
struct remote_group {
    uint32_t id;
    bool lost; /* its locks and records are no longer valid */
    struct lock_grant grant;
    bool lacked_room; /* a pass has refused a transaction for that */
};

struct remote *remote_new(uint32_t keyspace, uint64_t seed, size_t bytes_max);
void remote_free(struct remote *t);

/* Raises `bytes_max` to `data_max`, which then also limits the scratch host and
 * the results of a slow pass. remote_data_max() is 0 until then. */
void remote_enlarge(struct remote *t, size_t data_max);
size_t remote_data_max(const struct remote *t);

unsigned remote_groups(const struct remote *t);
/* Returns a participating group. The pointer is valid until one is added. */
struct remote_group *remote_group(const struct remote *t, unsigned number);
/* Returns the number of the group with this ID, adding it if it is new. */
unsigned remote_add_group(struct remote *t, uint32_t id);

/* Returns true if a record was dropped because bytes_max was reached. */
bool remote_is_full(const struct remote *t);
/* Marks the table as full, so that key listings request no further pages. */
void remote_give_up(struct remote *t);

struct remote_counts {
    uint32_t pass;   /* current run of the transactions, from 1 */
    uint32_t stalls; /* runs that got no further than the last */
    uint64_t misses; /* reads that found no record, not even one read ahead */
    uint64_t wanted; /* records queued for fetching */
};

/* Returns the transaction round's live counters, valid as long as `t`. */
const struct remote_counts *remote_counts(const struct remote *t);

/* ---- for transactions ---- */

/* Starts a pass, which is one run of the transactions. */
void remote_pass(struct remote *t);

/* Notes that the current run has guessed a command's reply, so it may request
 * unneeded records. */
void remote_predicted(struct remote *t);

/* Gets the first `want` bytes of a fetched record, like scratch_host_read.
 * `name` is that of a struct lock_item. INCOMPLETE means that the record must
 * be fetched; `*size` is then 0 unless it is known to exist. UNAVAILABLE means
 * that this transaction round cannot get it. */
enum status remote_read(struct remote *t, struct slice name, uint32_t want,
                        struct slice *record, size_t *size);

/* Gets the record that was read ahead, without a lock, for a key not yet
 * fetched. Returns false if there is none. */
bool remote_hint(struct remote *t, struct slice name, struct slice *record,
                 size_t *size);

/* Returns true if the user key was requested, but has been neither fetched nor
 * read ahead. */
bool remote_lacks(struct remote *t, struct slice key);

/* Like scratch_host_walk, for the data keys with `prefix`, in any order. Fails
 * like remote_read(), or with TOO_LARGE beyond `keys_max` keys (0: no
 * limit). It may omit user keys that do not match `pattern`, unless that is
 * empty. */
enum status remote_walk(struct remote *t, struct slice prefix,
                        struct slice pattern, uint32_t keys_max,
                        scratch_host_record *visit, void *arg);

/* Like remote_walk(), but only guarantees the keys of `range`, whose end it
 * sets before it visits any. */
enum status remote_walk_range(struct remote *t, struct slice prefix,
                              struct slice pattern, struct key_range *range,
                              uint32_t keys_max, scratch_host_record *visit,
                              void *arg);

/* Counts the stored keys that have not expired at `*clock_ms`, except in the
 * encoded slots `outside`. Later calls get the time of the first. Fails like
 * remote_read(). */
enum status remote_count(struct remote *t, struct slice outside,
                         uint64_t *clock_ms, uint64_t *keys);

/* Gets the participant from which a user key or its guard record was fetched,
 * or returns false. */
bool remote_group_of(struct remote *t, struct slice key, unsigned *number);

/* ---- for the coordinator ---- */

/* Queues a user key for fetching, because a transaction declares it. */
void remote_want(struct remote *t, struct slice key, bool only_head);
/* Likewise, for the guard record of a key or ID. */
void remote_want_guard(struct remote *t, struct slice key);

/* Queues keys that share a prefix with the first keys missed in the last two
 * runs of the transactions. The amount grows with the runs and bytes used so
 * far, and is divided among `groups`. A `late` transaction round reads further,
 * to finish within its time limit. The keys are read without locks. */
void remote_read_ahead(struct remote *t, unsigned groups, bool late);

/* Returns true if running the transactions as of `time_ms` could show them a
 * key or field that had already expired when it was locked. */
bool remote_may_revive(const struct remote *t, uint64_t time_ms);

/* Returns true if all keys locked after `time_ms` are absent, and nothing
 * expires between then and the last lock. Implies !remote_may_revive(). */
bool remote_is_same_at(const struct remote *t, uint64_t time_ms);

/* Returns true if a script whose TIME was `time_us` or later may have written a
 * fetched key. */
bool remote_has_later_time(const struct remote *t, uint64_t time_us);

/* Adds the slots of the queued keys to `slots`. Returns true if any was new. */
bool remote_wants_other_slots(const struct remote *t, struct slot_set *slots);

/* Marks the queued records to be read without locks. No result is final until
 * remote_drop_peeked(). The keys of queued pages are queued again, so that each
 * group reads a key and its pages from the same state. Returns false, changing
 * nothing, if a key listing is queued. */
MUST_CHECK bool remote_peek(struct remote *t);
/* Returns true if unlocked reads contradict each other. A collection may then
 * mix two versions, so no transaction may run before remote_drop_peeked(). */
bool remote_is_torn(const struct remote *t);
/* Discards all records that were read without locks, and queues them again. */
void remote_drop_peeked(struct remote *t);

struct remote_key {
    struct slice key;
    uint64_t version, deadline; /* both 0 if the key is absent */
};
/* Appends a remote_key for each user key, and returns their earliest deadline
 * or UINT64_MAX. Returns 0 if a key is not fetched, or has fields that expire,
 * since that changes no version. */
uint64_t remote_peeked_keys(const struct remote *t, struct buf *out);

/* A record or key listing to fetch, and the group to fetch it from. */
struct remote_wanted {
    struct remote_row *row;
    enum {
        REMOTE_OF_SLOT,   /* the owner of `slot` */
        REMOTE_OF_GROUP,  /* the participant `number` */
        REMOTE_OF_ALL,    /* listing: call remote_list_at() for each group */
        REMOTE_LIST_SLOT, /* listing: only at the owner of `slot` */
    } whom;
    uint16_t slot;
    unsigned number;
    bool hints; /* a key listing for read-ahead; it takes no locks */
};

/* Dequeues the oldest row to fetch. Returns false if there is none. */
bool remote_next(struct remote *t, struct remote_wanted *out);

/* Declines a row of REMOTE_OF_SLOT or REMOTE_OF_ALL, so that reading it gives
 * UNAVAILABLE. */
void remote_decline(struct remote_row *row);

/* Queues this participant's part of a key listing. */
void remote_list_at(struct remote *t, struct remote_row *list, unsigned number);

/* Assigns the row to a participant and returns the item to request, which
 * borrows the row's name. */
struct lock_item remote_ask(struct remote_row *row, unsigned number);

/* Copies a fetched record into its row. The participant's `grant` must be up to
 * date. Returns false if the record is malformed. */
MUST_CHECK bool remote_fill(struct remote *t, struct remote_row *row,
                            const struct lock_record *record);

#endif
