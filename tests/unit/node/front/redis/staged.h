/* staged.h - a Redis frontend in the test process, on a node with one event
 * loop.
 *
 * The test runs the loop iterations. The linker replaces the connections,
 * clock, cluster map and shard with mocks (see CMakeLists.txt). */
#ifndef TESTS_UNIT_NODE_FRONT_REDIS_STAGED_H
#define TESTS_UNIT_NODE_FRONT_REDIS_STAGED_H

#include "node/front/redis/redis.h"
#include "rpc/conn_hold.h"

enum { STAGED_CLIENTS = 64 };

struct conn {
    struct buf out;  /* output that the test has not consumed */
    bool paused, closed;
    conn_hold_check *hold;
    size_t hold_bytes;
};

extern struct staged {
    uv_loop_t uv;
    struct node node;
    struct loop loop;
    struct redis *door;
    struct map_group groups[2]; /* the meta group, and one for all keys */
    struct cluster_map map;
    instant now;
    instant progress; /* time of a long transaction's last progress report */
    struct conn conns[STAGED_CLIENTS];
    struct redis_client clients[STAGED_CLIENTS], *places[STAGED_CLIENTS];
    size_t ballast;      /* output bytes pending on other frontends */
    /* Number of the frontend's internal requests. `asker` is the origin of the
     * last one. */
    unsigned asked;
    struct origin asker;
    unsigned mailed;     /* number of messages sent to other nodes */
    bool lacks_links;
} staged;

/* Setup and teardown of a test. */
int staged_begin(void **state);
int staged_end(void **state);
#define STAGED_TEST(f) TEST_WITH(f, staged_begin, staged_end)

/* Adds a client with all permissions. */
struct redis_client *staged_client(void);
/* These send an inline command or raw bytes from `c`. They return false if the
 * command has to wait. */
bool staged_says(struct redis_client *c, const char *line);
bool staged_sends(struct redis_client *c, struct slice bytes);
/* Asserts that the client's pending output equals `text`, and clears it. */
void staged_hears(struct redis_client *c, const char *text);
void staged_turn(void);

#endif
