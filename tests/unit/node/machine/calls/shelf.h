/* shelf.h - a host (call.h) that takes nothing on trust.
 *
 * Each record is memory of exactly its size that moves whenever it is written,
 * so the sanitizers see who keeps what was lent. It buries trees as the machine
 * does, by what their records tell. It can lack records, and counts rounds. */
#ifndef TESTS_UNIT_NODE_MACHINE_CALLS_SHELF_H
#define TESTS_UNIT_NODE_MACHINE_CALLS_SHELF_H

#include "node/machine/calls/call.h"

struct shelf_value {
    uint8_t *data; /* NULL: there is none */
    size_t size;
    uint8_t type;
    uint16_t flags;
    uint64_t deadline;
};

/* A user's key (tree 0) or a page. */
struct shelf_record {
    uint64_t tree;
    uint32_t page;
    struct slice key;
    struct shelf_value now, before;
    uint64_t named, touched, changed, seen; /* in which round or check */
    struct shelf_record *next, *next_changed;
};

struct shelf {
    /* To be set: */
    unsigned lacking;   /* of 100 records, before each call */
    unsigned pages_max; /* that a call touches; beyond: TOO_LARGE */
    bool damaged;       /* then a call may do what else would be its fault */
    bool forgets;       /* what a call wrote is taken back in any case */
    bool quick;         /* a page moves only if it has to */
    uint64_t later_ms;  /* than 1,000,000 is the clock; no key expires by it */
    uint32_t chance;    /* of the next call; counts up */
    /* Of the last call: */
    unsigned rounds;    /* 1: nothing was missing */
    unsigned touched, written; /* pages, in the last round */
    unsigned named;     /* records that it lacked, in all rounds */
    struct buf answer, text;

    struct shelf_record **all; /* also those that have gone */
    size_t n, pages;           /* ...; pages that are there */
    struct shelf_record **table, *changed;
    size_t slots;
    struct buf dead, graves; /* trees to be buried; memory to be freed */
    uint64_t round, first_round, trees;
};

struct shelf *shelf_new(void);
void shelf_free(struct shelf *s);
/* cmocka's setup and teardown: *state is a struct shelf. */
int shelf_setup(void **state);
int shelf_teardown(void **state);
#define SHELF_TEST(f)                                                          \
    cmocka_unit_test_setup_teardown(f, shelf_setup, shelf_teardown)

/* Each of these is one call, run until nothing is missing; as call_run(). */
typedef void shelf_function(struct call *c, void *arg);
enum status shelf_do(struct shelf *s, shelf_function *run, void *arg);
enum status shelf_run(struct shelf *s, const struct call_words *w);
/* As caller_says(). */
const char *shelf_says(struct shelf *s, const char *format, ...) PRINTF(2, 3);
/* The command with the words `each` has for `from` up to `to`, in calls of
 * 500; in `each` a # stands for the number. */
void shelf_fill(struct shelf *s, const char *command, const char *each,
                unsigned from, unsigned to);

/* One without `now.data` if there is none. */
struct shelf_record *shelf_key(struct shelf *s, struct slice key);
struct shelf_record *shelf_page(struct shelf *s, uint64_t tree, uint32_t page);

/* ---- shelf_check.c: the formats as their headers tell them ---- */

struct shelf_shape {
    struct layout_collection head;
    uint64_t seed;
    unsigned height;         /* of its highest tree */
    unsigned leaves, spare;  /* pages; numbers */
};

/* Aborts unless every collection is in order, and every page is one's. */
void shelf_check(struct shelf *s);
/* The same of one, which is there. */
struct shelf_shape shelf_shape(struct shelf *s, const char *key);

#endif
