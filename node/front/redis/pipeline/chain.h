/* chain.h - keeps a connection's writes in order when one is refused. Pure.
 *
 * The writes that a connection has in flight to one group form a CHAIN. Each
 * names the one before it in its session (`after`), and the group executes it
 * only if that one was executed. Wherever a write is refused, the later ones
 * are therefore refused too, and all can be sent again in order.
 *
 * A refusal BREAKS the chain. Further writes are held until all of its writes
 * are answered. They are also held while a chain of an older cluster map is in
 * flight, because their keys may have changed groups.
 *
 * A write that the log refuses has cost log space. After such a refusal, chains
 * are limited to a window that grows with each success, as in TCP's slow start.
 * The refused writes are then at most proportional to the executed ones. */
#ifndef NODE_FRONT_REDIS_PIPELINE_CHAIN_H
#define NODE_FRONT_REDIS_PIPELINE_CHAIN_H

#include "proto/identity.h"

enum { CHAIN_WINDOW_MIN = 8, CHAIN_WINDOW_MAX = 1024 };

struct write_chain {
    struct write_chain *next;
    uint32_t group;
    unsigned in_flight;      /* 0: the struct is free */
    struct identity *sender;
    uint64_t last;           /* sequence number of the newest write */
    bool broken;
    bool advanced;           /* one of its writes needs no retry */
    struct identity_pin pin; /* at its first refused write */
};

/* The chains of one connection. A zeroed struct has none. */
struct write_chains {
    struct write_chain *first;
    unsigned in_flight, broken; /* writes; chains */
    uint64_t epoch;             /* of the map when the first write was sent */
    unsigned window;            /* most writes in a chain; 0: no limit */
};

void write_chains_release(struct write_chains *all);

/* Returns true if a new command should wait for the writes in flight. */
static inline bool write_chains_are_draining(const struct write_chains *all,
                                             uint64_t epoch)
{
    return all->broken || (all->in_flight && all->epoch != epoch);
}

/* Returns true if a write of `sender` may be sent to `group` now. */
bool write_chains_admit(const struct write_chains *all, uint64_t epoch,
                        uint32_t group, const struct identity *sender);

/* Adds a write that is being sent, completes its session, and returns its
 * chain. A write with an unknown outcome need not be admitted; it then breaks
 * the chain. So does one that `cancels` an earlier attempt. */
struct write_chain *write_chains_add(struct write_chains *all, uint64_t epoch,
                                     uint32_t group, struct identity *sender,
                                     bool cancels, struct session *session);

/* Removes the answered write `id` of `sender`. Returns true if held or refused
 * writes can now be sent without a pause. */
bool write_chains_remove(struct write_chains *all, struct write_chain *chain,
                         struct identity *sender, struct request_id *id,
                         const struct operation_reply *reply);

#endif
