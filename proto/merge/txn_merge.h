/* txn_merge.h - the order in which to read the changes of several groups, so
 * that each transaction comes in one piece and in its own order.
 *
 * A SOURCE is one group's changes of one keyspace. Among them are the STEPS of
 * transactions across groups (proto/op/watch.h). A source waits at the step
 * that begins its part, until all participants have come that far. The
 * transaction is then OPEN, and only the sources that owe it a part are read,
 * the lowest step first. Whenever none is open, the changes that were read form
 * whole transactions. Nothing is buffered here.
 *
 * All groups apply a lane's rounds in one order, but two lanes may cross, and a
 * slot move may hold a source back. The transactions in the way are then opened
 * together, so there is no deadlock. Those of the quick lane keep their order.
 *
 * A source that began after its part never shows it. The owner must detect
 * that, and call txn_source_pass().
 *
 * Zeroed, a merge is empty. Pure. */
#ifndef PROTO_MERGE_TXN_MERGE_H
#define PROTO_MERGE_TXN_MERGE_H

#include "proto/op/round.h"
#include "proto/op/watch.h"

/* Values of a part's `owned`, for the owner of a merge (proto/op/watch.h). */
enum { WATCH_OFFERS_STEPS = 2, WATCH_UNSETTLED = 3 };

struct txn_source {
    uint32_t group;
    /* Set by the owner, who then calls txn_merge_update(). */
    bool busy;   /* in the middle of a transaction within its group */
    bool held;   /* cannot be read until other sources have advanced */
    bool behind; /* has more changes to read */

    struct watch_step at[TXN_LANES];    /* the last step read */
    struct watch_step owed[TXN_LANES];  /* an open transaction lasts to here */
    struct watch_step named[TXN_LANES]; /* the last one that needs it begins */
    struct watch_step doubted[TXN_LANES]; /* an earlier value of `named` */
    bool is_doubted;

    /* While it waits: its transaction's lane and groups, and how many bytes of
     * those have arrived. */
    enum txn_lane lane;
    struct buf groups;
    size_t arrived;
};

struct txn_merge {
    struct txn_source *v; /* sorted by group */
    unsigned n;
    uint32_t turn;        /* the group to read; 0 unless something is open */
    bool is_held;         /* `turn` may depend on the others, so all are read */
    uint64_t ends;        /* grows whenever nothing is open, even in passing */
};

static inline bool step_is_before(struct watch_step a, struct watch_step b)
{
    return a.round != b.round ? a.round < b.round : a.number < b.number;
}

void txn_merge_release(struct txn_merge *m);
/* Finds or adds a source. The result is valid until the next one is added. */
struct txn_source *txn_merge_source(struct txn_merge *m, uint32_t group);

bool txn_merge_may_read(const struct txn_merge *m, uint32_t group);
/* Reports that the step `value` was read from `group`. Repeats are ignored.
 * Returns false if it is malformed. */
bool txn_merge_step(struct txn_merge *m, uint32_t group, struct slice value);
void txn_merge_update(struct txn_merge *m);

/* Returns true if `s` has yet to finish an open transaction of that lane. */
bool txn_source_owes(const struct txn_source *s, enum txn_lane lane);

/* Call periodically. Returns true, and marks `s` as doubted, if it has not
 * reached a transaction that needed it at the previous call. */
bool txn_source_doubt(struct txn_source *s);
/* Reports that `s` has no more parts of the rounds that had named it when it
 * became doubted. */
void txn_source_pass(struct txn_source *s);

#endif
