/* given_up.h - writes that ended unknown: what has to be asked before a later
 * one may go out.
 *
 * A copy of such a write may still lie in a socket, or in a node that sleeps.
 * Executed behind a later write it would bring an old value back. So the next
 * write to its slot waits until the group has decided it: it is sent a void, an
 * operation that changes nothing, under the same client and sequence. Whichever
 * of the two is executed first leaves its result, and the other one finds that
 * and does nothing (proto/op/operation.h, exactly once). An answered write
 * costs nothing, and neither does one that is given up if nothing is written
 * there any more.
 *
 * The answer to a void that says "replies below N have arrived" decides all
 * below N as well (proto/identity.h), so one void mostly settles its slot. But
 * no other: that may be another group's by now, which has heard nothing.
 *
 * A write with OPERATION_ANY_GROUP has its result in the coordinator's group,
 * so its void goes there. It is also found by all later such writes, as a
 * script may use keys that it does not name.
 *
 * Pure. Entries are by slot, so that a search takes one look however many there
 * are. */
#ifndef PROTO_GIVEN_UP_H
#define PROTO_GIVEN_UP_H

#include "proto/identity.h"

struct given_up_write {
    uint64_t sequence;
    uint64_t acknowledged;  /* as its void said */
    bool asked;             /* its void is under way */
    bool script;            /* it was an OP_EVAL */
};

/* Those of one slot and one identity. */
struct given_up {
    struct given_up *next;  /* in its bucket */
    struct identity *by;
    uint16_t slot;
    bool any_group;         /* they went to the coordinator */
    struct given_up_write *writes; /* in no order */
    unsigned n, cap;
    uint64_t newest;        /* the highest there was */
    unsigned asked;         /* voids under way */
    bool tried;             /* one void was answered, and did not do */
    bool modest;            /* the owner's: a plain void was denied */
    uint64_t not_after;     /* the latest of them; goes with their voids */
    instant until;          /* by our clock: nothing of it can come any more */
    struct buf key;         /* one of the slot's, by which voids are routed */
    void *waiting;          /* the owner's list of who waits for it, malloc'ed;
                               NULL: nobody */
};

struct given_ups {
    struct given_up **buckets; /* NULL: there never was one */
    unsigned count;            /* writes */
    size_t bytes;              /* of entries and their keys */
};

void given_ups_release(struct given_ups *g);

/* The operation of a void: NOT_MET or NOT_FOUND, and nothing has changed. Also
 * a nearly full disk takes it. */
struct operation given_up_void(struct slice key);

/* That of the writes of `e`. */
struct operation given_up_void_for(const struct given_up *e);

/* The void of a write `o` that is not given up, but whose answer is lost, for
 * who has to know: was it executed? The answer is its first result, or one that
 * `o` cannot have: then it was not, and no copy of it ever will be.
 *
 * That is given_up_void() unless `o` has conditions, and goes to one group.
 * Then it is a transaction, in `room`, that fails at a place where `o` does
 * not; a nearly full disk refuses that. (A transaction may be too large to be
 * outdone so. If that fails at its first operation it has changed nothing, and
 * counts as not executed.)
 *
 * `o` is one that operation_check() likes, and not KIND_META. */
struct operation given_up_void_of(const struct operation *o, struct buf *room);
/* Is `r`, the answer to that, the void's own? */
bool given_up_void_won(const struct operation *o,
                       const struct operation_reply *r);

/* Those voids need the right to write their key, and as transactions to read
 * it. Who is denied them sends a MODEST one, which needs no right that its
 * write did not, and tells nothing of any key: for a script another script,
 * else a transaction that only compares. It is the second choice: a nearly full
 * disk refuses transactions, and scripts take longer. It is made in `room`.
 *
 * This is that of the write `sequence` of `e`. */
struct operation given_up_modest(const struct given_up *e, uint64_t sequence,
                                 struct buf *room);
/* Has `o` one whose answer can be told from its own? If not, its sender has
 * had all rights for the other void. (A transaction that only compares changes
 * nothing, and may count as not executed.) */
bool given_up_has_modest(const struct operation *o);
/* As given_up_void_of() and given_up_void_won(), for such an `o` of `by`. */
struct operation given_up_modest_of(const struct operation *o,
                                    const struct identity *by,
                                    struct buf *room);
bool given_up_modest_won(const struct operation *o, const struct identity *by,
                         const struct operation_reply *r);

/* `id` of `by` is given up; `key` is copied. Also tells the identity. Gives its
 * entry. What may write several keys is to be found by the slot of each. */
struct given_up *given_up_add(struct given_ups *g, struct identity *by,
                              const struct request_id *id, uint16_t slot,
                              struct slice key, instant now);

/* Something of this slot that is not settled, NULL if there is nothing. */
struct given_up *given_up_find(struct given_ups *g, uint16_t slot,
                               instant now);
/* ... of any slot that `o` may write. */
struct given_up *given_up_find_operation(struct given_ups *g,
                                         const struct operation *o,
                                         instant now);

/* The same for every slot that `o` may write: a copy goes to a second key, a
 * transaction to many. `o` is one that operation_check() likes. Nothing is kept
 * of one that can write no key. */
void given_up_add_operation(struct given_ups *g, struct identity *by,
                            const struct request_id *id,
                            const struct operation *o, instant now);

/* Which write is to be asked for now; 0: none, or enough are. Then counts as
 * asked; `id` is what its void is sent with. */
uint64_t given_up_ask(struct given_up *e, struct request_id *id);
/* The void of `sequence` ended, decided or not. True: all of `e` is settled. It
 * stays until given_up_drop(). */
bool given_up_answered(struct given_ups *g, struct given_up *e,
                       uint64_t sequence, bool decided, instant now);
/* Forget an entry that nobody asks or waits for. */
void given_up_drop(struct given_ups *g, struct given_up *e);

/* Call `each` with every entry that has something left, and forget the others.
 * It may not add or drop any. */
typedef void given_up_each(void *arg, struct given_up *e);
void given_ups_walk(struct given_ups *g, instant now, given_up_each *each,
                    void *arg);

#endif
