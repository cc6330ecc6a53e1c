/* clients.h - clients of a simulated cluster: what they ask, and their history.
 *
 * Each has a connection to one node and asks there, several requests at once;
 * when the node dies it goes to another. Others write and give up as the client
 * library does (writers.h). While two nodes take themselves for a group's
 * leader doubters write through the newer one and ask the older one for what
 * was just written, directly and through every loop of another node that would
 * forward to it. Owners wire the judge's hooks to clients_replied and
 * clients_died. */
#ifndef TESTS_SIM_CLIENTS_CLIENTS_H
#define TESTS_SIM_CLIENTS_CLIENTS_H

#include "tests/sim/checks/history.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/clients/writers.h"
#include "tests/sim/cluster/cluster.h"

enum {
    CLIENTS_MAX = 12,
    FEW_NODES = 7, /* a larger cluster has at least one client per machine */
    CLIENT_DEPTH_MAX = 12,
    KEYS_PER_GROUP = 3,
    OWN_CONN = 1 << 20, /* plus its number: a read that follows no request */
    DOUBTER_PLACE = 100, /* the first one's connections */
    /* One at each node, then one at each loop. */
    DOUBTERS = CLUSTER_NODES_MAX * (1 + CLUSTER_LOOPS_MAX),
    CLIENT_KEYS_MAX = KEYS_PER_GROUP * CLUSTER_GROUPS_MAX,
};

struct clients;

struct client {
    struct clients *owner;
    uint64_t conn;     /* 0: none */
    unsigned generation;
    unsigned place;    /* the node's */
    size_t asked[CLIENT_DEPTH_MAX];
    unsigned outstanding;
    bool ahead;        /* a doubter's: read before what came before it */
};

struct clients {
    struct cluster *c;
    struct history h;
    struct client v[CLUSTER_NODES_MAX];
    unsigned n, depth;
    struct writer writer[WRITERS_MAX];
    unsigned n_writers;
    struct client doubter[DOUBTERS];
    unsigned pause_max;      /* ms between bursts */
    uint64_t deadline_ms;    /* 0: at random */
    bool running;
    char keys[CLIENT_KEYS_MAX][16];
    unsigned n_keys;         /* key k belongs to group k / KEYS_PER_GROUP + 1 */
    bool registers;          /* no deletes: check.h can decide all of it */
    uint64_t ok, refused, unknown;
    uint64_t begun, begun_max; /* 0: no limit */
};

/* After it: l->pause_max, and writers by clients_writers(). */
void clients_init(struct clients *l, struct cluster *c, unsigned n,
                  unsigned depth);
void clients_writers(struct clients *l, unsigned n);
void clients_release(struct clients *l);
/* Count an answer. */
void clients_count(struct clients *l, enum status st);
/* Ask now and again, until clients_stop(). */
void clients_run(struct clients *l);
void clients_stop(struct clients *l);
/* One request by client `at` through node `n`, which is up; gives its number in
 * the history. */
size_t clients_ask(struct clients *l, unsigned at, struct sim_node *n,
                   enum op op, enum read_mode mode, unsigned key);
/* Requests that wait for an answer. */
unsigned clients_waiting(const struct clients *l);

void clients_replied(struct clients *l, const struct effect *e);
void clients_died(struct clients *l, struct sim_node *n);

#endif
