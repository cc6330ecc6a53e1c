/* course.h - the course of one simulated trial, and what it was made of.
 *
 *   start, leaders -> [ storm: faults, clients -> heal: within ten election
 *   timeouts every group serves through every node -> all answered, replicas
 *   equal ] x rounds, and once more with the faults of a finale (faults.h) ->
 *   with transactions across groups: a while without faults, in which none
 *   starves ->
 *   perhaps a lull: few faults while nobody asks, so that groups rest ->
 *   everything read, nothing left over, history true
 *
 * All follows from the seed; parts of it can be left out by hand to make a
 * failing run smaller. */
#ifndef TESTS_SIM_COURSE_H
#define TESTS_SIM_COURSE_H

#include "tests/sim/trial.h"

struct service_row;

struct course {
    struct cluster_options o;
    unsigned clients, writers, depth;
    unsigned pause_max;      /* ms between a client's bursts */
    bool registers;          /* sets and reads only */
    unsigned askers[ROW_KINDS]; /* of each row of the data API */
    unsigned asker_pause_max;
    unsigned rounds;
    unsigned storm_ms;
    unsigned every_ms;       /* between two faults, on average */
    unsigned finale_ms;      /* 0: none */
    unsigned lull_ms;        /* 0: none */
    uint64_t operations_max; /* of clients, in storms; 0: no limit */
    uint64_t losses;         /* these only; 0: as the seed says (faults.h) */
    const uint8_t *skip;     /* faults left out; borrowed */
    unsigned n_skip;
    const struct service_row *service; /* its fault replaces the storms */
    bool quiesced;                     /* when that fault begins */
    bool library;                      /* run by library_trial_run() */
    bool standby;                      /* run by standby_run() */
};

/* The trial of this seed. */
struct course course_of(uint64_t seed);
/* Returns the askers of the row `ids`. */
unsigned course_ids(uint64_t seed);
/* What comes and goes: in some trials nodes and replicas, in some of these
 * slots, in some of these groups, too; or always, wherever it may, ... */
enum wanders {
    WANDER_SOME,
    WANDER_NODES, /* nodes and replicas; slots never */
    WANDER_SLOTS, /* ... and slots; groups never */
    WANDER_GROUPS, /* all four */
    WANDER_TYPES, /* one of these three, and keys hold collections */
    WANDER_ACROSS, /* the same, and transactions cross groups */
    WANDER_EVICT,  /* the same, and keyspaces evict */
    WANDER_STREAMS, /* as TYPES or ACROSS, and consumers read a change stream */
    WANDER_ARCHIVE, /* as EVICT, ACROSS or STREAMS, with an archive */
    WANDER_STANDBY, /* as ACROSS, with standbys (standby/world.h) */
    WANDER_ADDRESSES, /* as NODES, and nodes change their addresses */
    WANDER_GROWTH, /* as TYPES or ACROSS, from 3 to 32 nodes (growth.h) */
};
/* From TYPES to STREAMS, every fourth seed has disk damage instead of moves. */
struct course course_wandering(uint64_t seed, enum wanders what);
/* The same without that exception, for trials that depend on moves. */
struct course course_base(uint64_t seed, enum wanders what);
/* The cluster that speed is measured with: 5 nodes, 8 groups. */
struct course course_large(uint64_t seed);

/* Ends all faults and stops the clients. Every group must serve again, and
 * every request must be answered. */
void course_heal(struct trial *t);
/* The same, then waits for all changes and checks the stores. */
void course_calm(struct trial *t);

/* Run it, from trial_init() on. The caller releases `t`. */
void course_run(struct trial *t, const struct course *x);

/* Returns 0 for half of the seeds. In the others, even small entries pause. */
unsigned course_pause_interval(uint64_t seed);

#endif
