/* reads.h - linearizable reads of one group, from the door to the store.
 *
 * NEXT     arrived; waits for a round to be started
 * ASKING   a majority is being asked whether the term still holds
 * READY    confirmed; waits until `index` is applied and the writes that its
 *          connection sent before it are decided
 * LOCKED   ready, but a transaction across groups has locked its key
 * OVERDUE  waits to be read again (request/overdue.h)
 * LOCKING  an OP_LOCK, until its locks are applied (txn/participant.h)
 *
 * A read's index is the highest commit index known when its round started,
 * which is not before it arrived. Reads leave READY in order, except during a
 * long entry (readpath.c). Memory comes from a pool shared by the shard, keys
 * up to READ_KEY_INLINE bytes need no malloc. Pure.
 *
 * Source: Ongaro's thesis, section 6.4; hazard L3 (no read index before the
 * barrier of the term committed) is raft/group's. */
#ifndef NODE_CORE_REPLICA_READS_H
#define NODE_CORE_REPLICA_READS_H

#include <sys/queue.h>

#include "node/core/event.h"
#include "proto/op/snapshot.h"

enum { READ_KEY_INLINE = 80, READ_LANES = 251 };

struct read {
    struct read *next;
    struct read *out_next, **out_slot; /* the pool's list of all that are out */
    LIST_ENTRY(read) lane;             /* while `in_lane` */
    uint64_t serial;                   /* grows in the order of arrival */
    struct origin from;
    enum op op;          /* GET, LOOK, LOCK, SCAN, WATCH, AWAIT; else a round */
    bool backup;         /* OP_SCAN: it is an OP_BACKUP */
    bool archive;        /* OP_SCAN: it is an OP_ARCHIVE */
    instant deadline;
    instant queued;      /* when it entered the read queue */
    uint32_t group;
    uint64_t replica;    /* whose store is asked */
    uint32_t keyspace;   /* of OP_SCAN, OP_WATCH */
    uint32_t key_size;
    uint16_t slot;       /* of OP_GET, OP_LOOK */
    uint64_t term;       /* replica.term when the store was asked, or 0; */
    uint32_t given;      /* ... replica.given, */
    uint32_t era;        /* ... and replica.era */
    bool meta;           /* only what is known of the value */
    bool absence;        /* OPERATION_ABSENCE */
    bool stale;
    bool expires;        /* as in struct request */
    bool confirmed;      /* by its forwarder: it needs no round */
    bool may_lease;      /* of OP_BACKUP: see readpath_confirm() */
    bool wide;           /* it has several keys; set only in a lane */
    bool in_lane;
    bool rereads;        /* the store has to be asked once more */
    bool overtaken;      /* a later read of its key was answered */
    bool swept;          /* it has proposed a sweep of its expired key */
    bool yields;         /* of OP_LOCK: its PREPARE is not proposed yet */
    bool patient;        /* of OP_LOCK: it waits while its group advances */
    uint16_t locked;     /* of OP_LOCK: slots that its round held */
    uint32_t partial;    /* locks.partial when the store was asked */
    uint64_t clock_ms;   /* the group clock when the store was asked */
    uint64_t gone_ms;    /* what has a deadline up to here has expired */
    uint64_t due_ms;     /* what is due by then must be expired first */
    uint64_t index;      /* applied must reach it */
    uint64_t after;      /* so must the connection's batch of this number */
    struct snapshot_ref snapshot;
    uint64_t view;       /* of SNAPSHOT_USE: as in EFFECT_VIEW_PIN */
    uint8_t *key;        /* the store key; the encoded LOOK; the request */
    uint8_t inlined[READ_KEY_INLINE];
};

/* What a GET, a LOOK or a LOCK was asked as; borrows from `x`. */
struct operation read_operation(const struct read *x);

struct read_list {
    struct read *head, **tail;
    unsigned n;
};

/* The shard's pool. */
struct read_pool {
    struct read *free, *first_out;
    unsigned out, max, kept;
    uint64_t serial;
    size_t key_bytes, key_bytes_max; /* of keys that are not inlined */
    /* Reads whose order request/overdue.h tracks, by a hash of connection and
     * group; the newest first. */
    LIST_HEAD(read_lane, read) lanes[READ_LANES];
};

void read_pool_init(struct read_pool *p, unsigned max, size_t key_bytes_max);
/* Frees also what is out: nobody has it any more. */
void read_pool_release(struct read_pool *p);
/* A read with room for a store key of `key_size` bytes at ->key, or NULL when
 * `max` or `key_bytes_max` are out. */
struct read *read_new(struct read_pool *p, size_t key_size);
void read_free(struct read_pool *p, struct read *r);

void read_list_init(struct read_list *l);
void read_list_add(struct read_list *l, struct read *r);
struct read *read_list_pop(struct read_list *l); /* NULL when empty */
/* Move all of `from` behind `to`. */
void read_list_move(struct read_list *to, struct read_list *from);

struct reads {
    struct read_list next, asking, ready, locked, locking, overdue;
    uint64_t asking_seq;     /* the asking set's number, grows */
    uint64_t asking_term;
    uint32_t confirmed;      /* bit per voter position */
    unsigned needed;         /* voters besides the leader itself */
    instant asked_at;
    uint32_t stamp;          /* the same for vitals.h */
    bool hedged;
    bool listed;             /* in shard.asking */
};

void reads_init(struct reads *r);

static inline unsigned reads_count(const struct reads *r)
{
    return r->next.n + r->asking.n + r->ready.n + r->locked.n + r->locking.n +
           r->overdue.n;
}

/* Does no read in NEXT need a round? */
bool reads_all_confirmed(const struct reads *r);
/* NEXT becomes ASKING (which is empty) at `index`. */
void reads_start(struct reads *r, instant now, uint64_t index, uint64_t term,
                 unsigned needed);
/* The member list has changed, and with it the majority and the voters'
 * numbers: the ASKING set has to start again. */
void reads_restart(struct reads *r);
/* A voter said yes to set `seq`. True when that completes the majority: the
 * set is READY now. */
bool reads_confirm(struct reads *r, uint64_t seq, unsigned voter);

/* The next READY read that may run, or NULL. */
struct read *reads_runnable(struct reads *r, uint64_t applied, uint64_t done);

/* Take out every read, or those past their deadline, and answer it. */
typedef void reads_answer(void *arg, struct read *r, enum status why);
void reads_fail(struct reads *r, enum status why, reads_answer *a, void *arg);
instant reads_expire(struct reads *r, instant now, reads_answer *a, void *arg);

#endif
