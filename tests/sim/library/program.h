/* program.h - a simulated program with one client of the real C library.
 *
 * It has its own event loop (redis/host.h) and connections (network.h), and
 * uses only the public API. While the trial has load, it takes steps, from
 * outside its loop. A program with a session blocks in the library, so it runs
 * as a coroutine.
 *
 * All replies enter the trial's hash, and are checked for errors: without a
 * fault there must be none, and with faults only those that pass. */
#ifndef TESTS_SIM_LIBRARY_PROGRAM_H
#define TESTS_SIM_LIBRARY_PROGRAM_H

#include "client/coatcheck.h"
#include "tests/sim/library/network.h"
#include "tests/sim/redis/app.h"

/* Only `step` is required. */
struct workload {
    unsigned programs;
    unsigned sessions;     /* so many of them, the last ones, block */
    unsigned pause_ms;     /* the longest pause between steps */
    const char *keyspace;  /* NULL: the default one */
    bool may_lack_ids;     /* some programs set `at_most_once` */
    bool blocks_until_check; /* all programs but the first may */
    void (*step)(struct program *p);
    /* Runs after the faults, with the first program, whose calls must now
     * succeed. It may use program_wait(). */
    void (*check)(struct program *p);
};

struct program {
    const struct workload *workload;
    unsigned index;  /* within its workload */
    unsigned number; /* in the trial */
    struct coat_client *client;   /* one of these two is set */
    struct coat_session *session;
    bool at_most_once;
    unsigned pending; /* results of program_call() that await their reply */
    struct program *next;
    /* of network.c */
    enum cut cuts[CLUSTER_NODES_MAX];
    unsigned delay_ms;
    unsigned far_ms[CLUSTER_NODES_MAX];   /* added to the delay, each way */
    uint64_t received[CLUSTER_NODES_MAX]; /* bytes */
    struct socket *sockets;
    /* private */
    struct host *host;
    struct coroutine *coroutine;
    uint64_t wake_at, paused_until;
    unsigned next_pause_ms;
    bool closed;
    uint64_t *replies;
};

/* What all programs know about the trial, besides `apps`. */
extern struct library {
    struct program *programs, *running;
    uint64_t calm_from; /* a call that begins at this time must succeed */
    /* How long a watch may miss a change without ending; 0: no limit. */
    unsigned watch_lag_ms;
} library;

/* ---- for workloads ---- */

typedef void program_on_reply(struct program *p, const struct coat_reply *r,
                              uint64_t tag);

/* Gives the `user` of a request whose callback is program_replied(). */
void *program_call(struct program *p, program_on_reply *on_reply, uint64_t tag);
coat_on_reply program_replied;
/* The last two arguments of a request. */
#define THEN(p, on_reply, tag) program_replied, program_call(p, on_reply, tag)
/* Fails the trial unless the library has accepted a request. */
void program_submitted(enum coat_status status);
/* Submits a command, whose arguments are separated by spaces. */
void program_run(struct program *p, program_on_reply *on_reply, uint64_t tag,
                 const char *format, ...) PRINTF(4, 5);
/* Checks and counts the outcome of anything else that began at `began`. Returns
 * true if it is an answer, and false if it is an error. */
bool program_outcome(struct program *p, uint64_t began, enum coat_status status,
                     const char *detail);
/* Options for one request: any lane, and under faults often a short timeout. */
struct coat_call program_options(void);

static inline bool is_unknown(enum coat_status status)
{
    return coat_status_retry(status) == COAT_RETRY_UNSAFE;
}

/* Returns the text as a key or value, which is valid for the next few calls. */
struct coat_bytes text_of(const char *format, ...) PRINTF(1, 2);
/* Returns the number at the end of a key or value. */
unsigned number_in(struct coat_bytes text);
/* Have wall clocks jumped? Then deadlines may have passed early. */
bool clocks_have_jumped(void);

/* Stops the process. Its kernel still sends and receives. */
void program_pause(struct program *p, unsigned ms);
/* The same, once its loop has sent what was just submitted. */
void program_pause_after_sending(struct program *p, unsigned ms);
/* Only with a session: the program does something else for a while. */
void program_sleep(struct program *p, unsigned ms);
/* Call before using the library from `check`. */
void program_enter(struct program *p);
/* ... and afterwards, so that its loop runs. */
void program_flush(struct program *p);
/* Runs the simulation until all its calls have ended, then enters it. */
void program_wait(struct program *p);

/* ---- for the scenario and the network ---- */

/* Creates the programs of a workload, and returns the first. */
struct program *programs_add(const struct workload *w, uint64_t *replies);
/* Closes all clients, and waits until their loops have no handles. */
void programs_close(void);
/* Schedules the next iteration of its loop. */
void program_arm(struct program *p);

#endif
