/* writers.h - clients that write with an identity, and give up.
 *
 * They do with the client library's pure parts what its engine does: writes to
 * a key stay in order (order.h), each has an id and is sent again, also after
 * silence, until its time is over (identity.h); what was given up is settled
 * before a later write to its slot goes out (given_up.h). Their requests lie in
 * the sockets of nodes that stand still, and now and then they miss a refusal
 * and what is answered after it.
 *
 * What holds: no write, sent again or given up, is executed behind a later one
 * of the same writer to the same key (struct past, `ordered`). Writers with an
 * even index chain their sessions, and none of their writes passes a refused
 * one. The others act like a library before 0.4.0. */
#ifndef TESTS_SIM_CLIENTS_WRITERS_H
#define TESTS_SIM_CLIENTS_WRITERS_H

#include "client/engine/order.h"
#include "client/engine/routes.h"
#include "proto/given_up.h"
#include "tests/sim/cluster/cluster.h"

struct clients;
struct writer;

enum { WRITERS_MAX = 3, WRITES_MAX = 12, WRITER_PLACE = 40 };

/* A write, or a void that settles some. */
struct write {
    struct writer *owner;
    bool busy, sent;
    bool delivered;         /* a copy of it has gone to a shard */
    bool must_fail;         /* it names a write that was not delivered */
    size_t number;          /* in the history */
    enum op op;
    unsigned key;
    uint64_t deadline;      /* world time */
    uint64_t wake;          /* ... the one that counts */
    uint64_t tried;         /* the try that is waited for */
    unsigned attempts, place;
    enum status last;       /* the last refusal */
    struct order_write order;
    struct identity *by;
    struct request_id id;
    struct given_up *settles; /* of a void */
    uint64_t sequence;
};

struct writer {
    struct clients *of;
    unsigned index;
    unsigned generation[CLUSTER_NODES_MAX];
    uint64_t suspect[CLUSTER_NODES_MAX]; /* silent: others first, until then */
    struct routes routes;
    struct order order;
    struct identities identities;
    struct given_ups given_ups;
    struct rng rng;
    uint64_t tries;
    uint64_t deaf_until; /* answers before that come too late */
    struct write write[WRITES_MAX];
};

void writer_init(struct writer *x, struct clients *of, unsigned index);
void writer_release(struct writer *x);
/* Begin one more write, if there is room. */
void writer_begin(struct writer *x);
/* True when it was for this writer. */
bool writer_replied(struct writer *x, const struct effect *e);
void writer_died(struct writer *x, const struct sim_node *n);
/* Writes that have not ended. */
unsigned writer_waiting(const struct writer *x);

#endif
