/* staged.h - a Redis door in the test's own process, on a node of one loop.
 *
 * The test makes the turns. The linker puts its connections, its clock, its map
 * and its shard in the place of the real ones (see CMakeLists.txt). */
#ifndef TESTS_UNIT_NODE_FRONT_REDIS_STAGED_H
#define TESTS_UNIT_NODE_FRONT_REDIS_STAGED_H

#include "node/front/redis/redis.h"

enum { STAGED_CLIENTS = 64 };

struct conn {
    struct buf out;  /* all that was written, and not taken by the test */
    bool paused, closed;
};

extern struct staged {
    uv_loop_t uv;
    struct node node;
    struct loop loop;
    struct redis *door;
    struct map_group groups[2]; /* the meta group, and one for all keys */
    struct cluster_map map;
    instant now;
    instant progress; /* the last report of a long transaction */
    struct conn conns[STAGED_CLIENTS];
    struct redis_client clients[STAGED_CLIENTS], *places[STAGED_CLIENTS];
    size_t ballast;      /* waits for connections that are not the door's */
    unsigned asked;      /* requests of the door's own; the last one: */
    struct origin asker;
    unsigned mailed;     /* to other nodes */
} staged;

/* Setup and teardown of a test. */
int staged_begin(void **state);
int staged_end(void **state);
#define STAGED(test)                                                           \
    cmocka_unit_test_setup_teardown(test, staged_begin, staged_end)

/* One more, who may do everything. */
struct redis_client *staged_client(void);
/* It sends an inline command, or these bytes. False: that has to wait. */
bool staged_says(struct redis_client *c, const char *line);
bool staged_sends(struct redis_client *c, struct slice bytes);
/* Exactly this waits for it, and is taken. */
void staged_hears(struct redis_client *c, const char *text);
void staged_turn(void);

#endif
