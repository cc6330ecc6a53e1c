/* order.h - keeps writes to one key in the order they were submitted.
 *
 * Pure. Outstanding writes stand in a hash table by key (and lane), in order of
 * submission. Nodes keep the order of a connection, but may refuse one write
 * and execute the next; and either answer may be late or lost. A write with a
 * try that was not answered is DOUBTFUL.
 *
 * Invariant: when a write goes out, no younger one to its key has been executed
 * and no copy of one still can be; and each copy of an older one that can still
 * be executed is ahead of it on the same connection. So it goes out
 *   - when all older ones are on that connection and route, and none is
 *   doubtful;
 *   - when no younger one is on its way or doubtful; and
 *   - never after a younger one has ended that was executed, or may have been:
 *     it is OVERTAKEN.
 *
 * A doubtful write that is overtaken, or that an older one would wait for, is
 * not sent again. A VOID goes in its place, under its id (proto/given_up.h),
 * and brings its first result if it has one. If it has none it never will: it
 * is doubtful no more, and begins anew under another id unless it is overtaken.
 * Voids go out together, the youngest first and on one connection, so that no
 * write is overtaken because of them. They cost a pipeline of one key one round
 * trip after a failure, and nothing while answers come.
 *
 * Each write also names order_older() in its session, so that only a fault
 * can leave one overtaken.
 *
 * Two keys of one hash are treated as one; that only makes them wait. */
#ifndef CLIENT_ENGINE_ORDER_H
#define CLIENT_ENGINE_ORDER_H

#include <stdint.h>

enum { ORDER_WINDOW = 32 };

struct order_write {
    struct order_write *older, *younger;               /* in the bucket */
    struct order_write *older_unsent, *younger_unsent; /* of those not sent */
    uint32_t hash;
    bool listed;
    bool refused;        /* was sent once */
    bool paced;          /* the log refused it: it goes out only while fewer
                            than ORDER_WINDOW are ahead of it */
    bool overtaken;
    bool doubtful;       /* an earlier try was executed, or may yet be */
    bool voided;         /* a void was sent: from then on only voids are */
    bool alone;          /* it can have no void, so it is never on its way
                            together with another; set after order_add */
    bool crosses;        /* it goes to the coordinator, which keeps no order
                            with groups; set before it is sent */
    const void *sent_on; /* the connection, NULL while not on its way */
};

struct order_bucket {
    struct order_write *oldest, *youngest;
    struct order_write *oldest_unsent, *youngest_unsent;
};

struct order {
    struct order_bucket *buckets;
    uint32_t n_buckets; /* a power of two */
    uint32_t count;
    uint32_t doubts;    /* of them are doubtful */
};

void order_init(struct order *o);
/* Everything was removed before. */
void order_release(struct order *o);

/* `w` is borrowed until order_remove; the youngest of its key. O(1). */
void order_add(struct order *o, struct order_write *w, uint32_t hash);
void order_remove(struct order *o, struct order_write *w);

/* Is it a void that goes out for `w`? */
bool order_wants_void(const struct order_write *w);
/* May `w` (or its void), which is not on its way, go out on this connection
 * now? O(1), but for one that was refused. One that is overtaken and not
 * doubtful is to be ended instead. */
bool order_may_send(const struct order *o, const struct order_write *w,
                    const void *connection);

/* It went out (order_may_send said yes); it was refused or never arrived. */
void order_sent(struct order *o, struct order_write *w,
                const void *connection);
void order_refused(struct order *o, struct order_write *w);

/* Nobody knows what became of a try of `w`. */
void order_doubt(struct order *o, struct order_write *w);
/* Its void, which has come back (order_refused), was executed in its place, or
 * it was refused for good. */
void order_renew(struct order *o, struct order_write *w);

/* `w` ends, and was not refused for certain: what was sent of it may have been
 * executed. */
void order_executed(struct order_write *w);

/* The doubtful write that may have waited for what has just happened to `w`,
 * NULL if none. */
struct order_write *order_next_doubt(const struct order *o,
                                     const struct order_write *w);

/* The oldest write of this hash that is not on its way, NULL if none: who may
 * go when something has changed. */
struct order_write *order_first_unsent(const struct order *o, uint32_t hash);

/* The youngest write of this hash, and the next older one than `w`; NULL: there
 * is none. */
struct order_write *order_youngest(const struct order *o, uint32_t hash);
struct order_write *order_older(const struct order_write *w);

#endif
