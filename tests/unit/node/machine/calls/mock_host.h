/* mock_host.h - strict in-memory storage (a host, see call.h) for tests of
 * commands on collections.
 *
 * Each record is an exact-size allocation that moves on every write, so the
 * sanitizers catch stale pointers. Like the state machine, the host frees a
 * deleted collection's pages based on its record's header. It can simulate
 * uncached records, and counts the attempts ("rounds") that a command needs. */
#ifndef TESTS_UNIT_NODE_MACHINE_CALLS_MOCK_HOST_H
#define TESTS_UNIT_NODE_MACHINE_CALLS_MOCK_HOST_H

#include "node/machine/calls/call.h"

struct mock_value {
    uint8_t *data; /* NULL if absent */
    size_t size;
    uint8_t type;
    uint16_t flags;
    uint64_t deadline;
};

/* A stored record: a user's key if `tree` is 0, otherwise a page of that
 * B+tree. */
struct mock_record {
    uint64_t tree;
    uint32_t page;
    struct slice key;
    struct mock_value now, before;
    /* When the record was last fetched, accessed, written, and visited by
     * mock_check(), as values of the host's `round` counter. */
    uint64_t named, touched, changed, seen;
    struct mock_record *next, *next_changed;
};

struct mock_host {
    /* Settings: */
    unsigned uncached;  /* percentage of records uncached in each call */
    unsigned pages_max; /* page limit per call; more gives TOO_LARGE */
    unsigned level;     /* for may_page(); 0: the oldest forms */
    bool damaged;       /* tolerate misuse that damaged data causes */
    bool rolls_back;    /* always roll back a call's writes */
    bool quick;         /* reallocate pages only if necessary */
    /* Added to the clock of 1,000,000 ms; expires no keys. */
    uint64_t later_ms;
    uint32_t chance;    /* the next call's random seed; counts up */
    /* Results of the last call: */
    unsigned rounds;    /* attempts; 1 if nothing was uncached */
    /* Pages accessed and written in the last attempt. */
    unsigned touched, written;
    unsigned named;     /* records fetched, over all attempts */
    struct buf answer, text;

    struct mock_record **all; /* includes deleted records */
    size_t n, pages;           /* length of `all`; number of live pages */
    struct mock_record **table, *changed;
    size_t slots;
    struct buf dead, graves; /* trees and allocations to be freed */
    uint64_t round, first_round, trees;
};

struct mock_host *mock_new(void);
void mock_free(struct mock_host *s);
/* cmocka's setup and teardown: *state is a struct mock_host. */
int mock_setup(void **state);
int mock_teardown(void **state);
#define MOCK_TEST(f) TEST_WITH(f, mock_setup, mock_teardown)

/* These run a function or a Redis command, and repeat it until it meets no
 * uncached record. */
typedef void mock_function(struct call *c, void *arg);
enum status mock_do(struct mock_host *s, mock_function *run, void *arg);
enum status mock_run(struct mock_host *s, const struct call_words *w);
/* Runs a command given as text, like caller_says(). */
const char *mock_reply(struct mock_host *s, const char *format, ...)
    PRINTF(2, 3);
/* Runs `command` with the arguments `each` repeated for every number in [from,
 * to), 500 numbers at a time. A # in `each` stands for the number. */
void mock_fill(struct mock_host *s, const char *command, const char *each,
               unsigned from, unsigned to);

/* These return the record; its `now.data` is NULL if it does not exist. */
struct mock_record *mock_key(struct mock_host *s, struct slice key);
struct mock_record *mock_page(struct mock_host *s, uint64_t tree,
                              uint32_t page);

/* ---- mock_check.c: checks against the documented formats ---- */

struct mock_shape {
    struct layout_collection head;
    uint64_t seed;
    unsigned height;         /* of the collection's tallest tree */
    unsigned leaves, spare;  /* leaf pages; free page numbers */
};

/* Aborts unless every collection is well-formed and every page belongs to
 * one. */
void mock_check(struct mock_host *s);
/* Checks the collection at `key`, which must exist, and returns its shape. */
struct mock_shape mock_shape(struct mock_host *s, const char *key);

#endif
