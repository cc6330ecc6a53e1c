/* caller.h - runs Redis commands, given as text, on an initially empty
 * in-memory keyspace.
 *
 * Replies use this notation:
 *   null  noarray  3 (integer)  1.5d  'bytes'  +OK  -ERR ...  [a b]
 *   set[a b]  map[k v]  pairs[k v]; an aborted command: !TOO_LARGE */
#ifndef TESTS_UNIT_NODE_MACHINE_CALLS_CALLER_H
#define TESTS_UNIT_NODE_MACHINE_CALLS_CALLER_H

#include "node/machine/calls/scratch_host.h"

struct caller {
    struct scratch_host *scratch;
    uint64_t clock_ms;
    uint32_t chance;    /* the next call's random seed; counts up */
    struct buf answer;  /* the last reply */
    struct buf text;
    struct buf key_events;   /* of the last call: "hset:k del:k " */
};

/* cmocka's setup and teardown: *state is a struct caller. */
int caller_setup(void **state);
int caller_teardown(void **state);
#define CALLER_TEST(f) TEST_WITH(f, caller_setup, caller_teardown)

/* Runs a command with space-separated arguments ("" is an empty argument).
 * Returns the reply as text, valid until the next call. */
const char *caller_says(struct caller *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns the key events of the last call. */
const char *caller_key_events(struct caller *c);
/* Appends a reply as text, without a NUL. */
void caller_text(struct slice answer, struct buf *out);

#define assert_says(c, line, expected)                                         \
    assert_string_equal(caller_says(c, "%s", line), expected)

#endif
