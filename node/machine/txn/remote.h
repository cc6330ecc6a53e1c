/* remote.h - the records that a round has fetched from its participants, and
 * those that it still wants.
 *
 * Transactions read from here while they run (txn_run.h). What is missing
 * becomes WANTED. Between two passes the coordinator asks for those rows by
 * OP_LOCK (proto/op/round.h), which also locks their slots. A record that was
 * fetched cannot change until the round ends, unless it was only PEEKED at.
 *
 * A script that finds each record through the one before would need a pass for
 * each. So reading ahead grows with the number of passes: more pages of a tree
 * that keeps missing some, and the keys whose prefix the missing keys share.
 * Those keys come as HINTS: without locks, and so only good for guessing.
 *
 * Pure; one thread at a time. */
#ifndef NODE_MACHINE_TXN_REMOTE_H
#define NODE_MACHINE_TXN_REMOTE_H

#include "node/machine/calls/scratch_host.h"
#include "proto/op/round.h"

struct remote;
struct remote_row;

/* A participant. They are numbered from 0, as they are first asked. */
struct remote_group {
    uint32_t id;
    bool lost; /* its locks do not count, nor what it has sent */
    struct lock_grant grant;
};

struct remote *remote_new(uint32_t keyspace, uint64_t seed, size_t bytes_max);
void remote_free(struct remote *t);

unsigned remote_groups(const struct remote *t);
/* Valid until one is added. */
struct remote_group *remote_group(const struct remote *t, unsigned number);
/* The number of the group with this id, which is added if it is new. */
unsigned remote_add_group(struct remote *t, uint32_t id);

/* Has it reached bytes_max? Then some record could not be kept. */
bool remote_is_full(const struct remote *t);
/* From now on it counts as full, and wants no further pages of lists. */
void remote_give_up(struct remote *t);

struct remote_counts {
    uint32_t pass;   /* from 1 */
    uint32_t stalls; /* passes that got no further than the one before */
    uint64_t misses; /* reads that found neither a record nor a hint */
    uint64_t wanted; /* rows */
};

/* Since the round began. Valid, and up to date, as long as `t`. */
const struct remote_counts *remote_counts(const struct remote *t);

/* ---- for transactions ---- */

/* A pass begins. */
void remote_pass(struct remote *t);

/* The pass goes on with a predicted answer, and may name unused records. */
void remote_predicted(struct remote *t);

/* As scratch_host_read, of a name of OP_LOCK. INCOMPLETE: it is wanted now;
 * `*size` is 0 unless it is known to be there. UNAVAILABLE: this round cannot
 * get it. */
MUST_CHECK enum status remote_read(struct remote *t, struct slice name,
                                   uint32_t want, struct slice *record,
                                   size_t *size);

/* The whole record that a wanted key had when it was read ahead, if any. */
bool remote_hint(struct remote *t, struct slice name, struct slice *record,
                 size_t *size);

/* Is this user's key wanted, and nothing known of it? */
bool remote_lacks(struct remote *t, struct slice key);

/* As scratch_host_walk, of the data keys with this prefix, in no order. The
 * same statuses, and TOO_LARGE: fetching has stopped because there are more
 * than `keys_max` (0: no limit). */
MUST_CHECK enum status remote_walk(struct remote *t, struct slice prefix,
                                   uint32_t keys_max,
                                   scratch_host_record *visit, void *arg);

/* The participant from which this user's key was fetched. False: none. */
bool remote_group_of(struct remote *t, struct slice key, unsigned *number);

/* ---- for the coordinator ---- */

/* A transaction names this user's key. */
void remote_want(struct remote *t, struct slice key);

/* Want keys near those that the last two passes have missed first, from so many
 * `groups`, in proportion to the passes and the bytes that the round has used.
 * A `late` round reads further, so that it ends within its time limit.
 * Without `hints` (below level 7) their slots have to be locked. */
void remote_read_ahead(struct remote *t, unsigned groups, bool hints,
                       bool late);

/* Could a pass at this time find a key or field alive that had expired when it
 * was locked? */
bool remote_may_revive(const struct remote *t, uint64_t time_ms);

/* Are all keys absent that were locked after this time, and does nothing expire
 * between it and the last lock? Implies !remote_may_revive(). */
bool remote_is_same_at(const struct remote *t, uint64_t time_ms);

/* Add the slots of the wanted keys to `slots`. False: it had them all. */
bool remote_wants_other_slots(const struct remote *t, struct slot_set *slots);

/* The wanted rows will be read without locks, and no pass counts until they are
 * dropped. Also wants the keys of wanted pages again: each group must read its
 * rows at one moment. False: they need locks, and nothing has changed. */
MUST_CHECK bool remote_peek(struct remote *t);
/* Do peeks contradict each other? Then a tree may have pages of two versions,
 * and no pass may run until they are dropped. */
bool remote_is_torn(const struct remote *t);
/* Forget the records of all peeked rows, and want them again. */
void remote_drop_peeked(struct remote *t);

/* Whom to ask for a row. */
struct remote_wanted {
    struct remote_row *row;
    enum {
        REMOTE_OF_SLOT,   /* the owner of `slot` */
        REMOTE_OF_GROUP,  /* the participant `number` */
        REMOTE_OF_ALL,    /* a list: remote_list_at() each group */
        REMOTE_LIST_SLOT, /* a list: remote_list_at() the owner of `slot` */
    } whom;
    uint16_t slot;
    unsigned number;
    bool hints; /* a list that needs no locks */
};

/* The next row that is wanted, in the order of wanting. False: none. */
bool remote_next(struct remote *t, struct remote_wanted *out);

/* Want this participant's part of a list. */
void remote_list_at(struct remote *t, struct remote_row *list, unsigned number);

/* The row is asked of this participant, by that item. The name is borrowed. */
struct lock_item remote_ask(struct remote_row *row, unsigned number);

/* Its record has come; copies. The participant's `grant` is up to date. False:
 * it is malformed. */
MUST_CHECK bool remote_fill(struct remote *t, struct remote_row *row,
                            const struct lock_record *record);

#endif
