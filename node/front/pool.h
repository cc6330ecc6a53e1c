/* pool.h - in-process instances of the client library, for one frontend on one
 * loop.
 *
 * Requests share a client if they have the same login, keyspace and source
 * host. Scans, watches and deletes of ranges have separate clients, so they
 * never delay a single-key request. A client always reads its connection: a
 * slow reader pauses only its own stream.
 *
 * The default timeout counts from the last progress of what a request waits
 * for, its group or the node: a report (node/core/txn/progress.h), or an answer
 * to a request that had to wait. */
#ifndef NODE_FRONT_POOL_H
#define NODE_FRONT_POOL_H

#include "client/embedded.h"
#include "node/front/authorize.h"

enum {
    POOL_CLIENTS_MAX = 256,   /* then a new one replaces an unused one */
    POOL_REQUESTS_MAX = 4096, /* the native frontend's limit per connection */
    POOL_TIMEOUT_MS = 10000,  /* the default */
};

TAILQ_HEAD(kv_queue, kv_waiter);

struct kv_client {
    struct coat_client *library;
    unsigned last_lane;
    struct pool *pool;          /* NULL once it is closing */
    struct login_context login; /* a copy; its address has port 0 */
    size_t host_size;           /* length of "host:" in login.from */
    char keyspace[KEYSPACE_NAME_MAX + 1];
    bool patient, deletes;
    unsigned users, idle_ticks;
    TAILQ_ENTRY(kv_client) link;

    /* For the frontend. */
    unsigned scans, lock_waits;
    struct buf fields;       /* scratch space */
    struct kv_queue waiting; /* requests that wait for this client */
};

struct pool {
    struct loop *l;
    TAILQ_HEAD(kv_clients, kv_client) clients; /* most recently used first */
    unsigned count;
    bool stopping;    /* keep no unused client */
    instant progress; /* when a request that had to wait was last served */
    instant served[GROUP_COUNT_MAX]; /* the same, by group ID modulo that */
};

/* The client that a request needs. */
struct pool_need {
    const struct login_context *login;
    const char *keyspace; /* empty for scans and watches */
    bool patient;         /* the request has the default timeout */
    bool deletes;         /* it deletes a range */
    unsigned users_max;   /* skip a client with so many users; 0: skip none */
    const char *address;  /* set by pool_find() */
};

void pool_init(struct pool *pool, struct loop *l);
/* Closes all clients. */
void pool_close(struct pool *pool);
/* Call every 100 ms. Extends default timeouts while the node makes progress,
 * and closes idle clients, at once if their login has ended. */
void pool_tick(struct pool *pool);

/* Returns NULL if the request needs a new client. */
struct kv_client *pool_find(struct pool *pool, struct pool_need *need);
/* Returns true if a new client keeps the pool within POOL_CLIENTS_MAX. */
bool pool_can_add(struct pool *pool);
/* Adds a user to what pool_find() returned, or to a new client. */
struct kv_client *pool_acquire(struct pool *pool, struct kv_client *found,
                               const struct pool_need *need);
static inline void pool_release(struct kv_client *c)
{
    c->users--;
}

/* Returns when the default timeout ends, counted from the last progress. */
instant pool_patient_until(const struct pool *pool, const char *keyspace);
/* Returns how much of the default timeout that progress has left a watch. */
duration pool_time_left(const struct kv_client *c,
                        const struct coat_watch *watch);

#endif
