/* app.h - a simulated application with one Redis connection at a time.
 *
 * While the trial has load, an application connects to a random node and takes
 * steps. A step sends commands; the next follows some time after their replies.
 * Some connections send in fragments or read late. Under faults, some are
 * closed with commands in flight.
 *
 * All replies enter the trial's hash, and are checked for errors: without a
 * fault there must be none, and with faults only the documented ones. */
#ifndef TESTS_SIM_REDIS_APP_H
#define TESTS_SIM_REDIS_APP_H

#include "tests/sim/redis/nodes.h"
#include "tests/sim/redis/reply.h"
#include "tests/sim/trial.h"

enum { APP_PENDING_MAX = 1024 };

struct app;
/* `r` is NULL if the connection has ended first. `tag` is from app_send(). */
typedef void app_on_reply(struct app *a, const struct resp *r, unsigned tag);

/* Only `step` is required. */
struct app_workload {
    unsigned apps, pause_ms; /* the longest pause between steps */
    bool sends_nonsense;     /* so errors about its commands are expected */
    /* These two run without faults or load, and may use app_wait(). */
    void (*prepare)(struct app *a);
    void (*check)(struct app *a);
    void (*connected)(struct app *a);
    void (*step)(struct app *a);
    /* Takes RESP3 pushes. If it is set, all connections use RESP3. */
    void (*pushed)(struct app *a, const struct resp *r);
};

struct app {
    const struct app_workload *workload;
    unsigned index;        /* within its workload */
    unsigned connection;   /* unique in the trial; 0: not connected */
    struct sim_node *node;
    bool ordered, fragments;
    /* private */
    struct app *next;
    struct sim_loop *loop;
    struct host_socket socket;
    struct buf output;
    struct {
        app_on_reply *on_reply;
        unsigned tag;
    } pending[APP_PENDING_MAX];
    unsigned sent, answered;
    bool writing, parsing, may_end;
    uint64_t *replies;
};

/* What all applications know about the trial. */
extern struct apps {
    struct trial *trial;
    struct nodes_options nodes;
    bool loading;
    bool faults;    /* the trial has faults */
    bool stable;    /* it has neither faults nor planned changes */
    unsigned depth; /* of the longest pipelines */
    unsigned period_ms; /* steps bunch up at its multiples, so they race */
    /* If set, the only fault is that this node is cut off for a while. */
    const struct sim_node *only_victim;
    uint64_t outage_from, outage_until;
} apps;

/* ---- for workloads ---- */

/* Returns a random number below `n`. */
unsigned app_draw(unsigned n);
uint64_t app_now(void);
/* Returns a random delay of up to about `ms`. */
unsigned app_pause(unsigned ms);
#define app_fail(...) cluster_fail(&apps.trial->c, __VA_ARGS__)

/* Sends a command, whose arguments are separated by spaces. `on_reply` may be
 * NULL. */
void app_send(struct app *a, app_on_reply *on_reply, unsigned tag,
              const char *format, ...) PRINTF(4, 5);
/* Replaces the connection. Returns false if `n` is NULL or refuses it. */
bool app_connect(struct app *a, struct sim_node *n, enum host_port port);
void app_close(struct app *a);
/* Runs the simulation until all of its commands are answered. */
void app_wait(struct app *a);

/* ---- for the scenario ---- */

/* Creates the applications of a workload, which start once there is load. */
void apps_add(const struct app_workload *w, uint64_t *replies);
/* Calls `prepare` or `check` with a new connection, which may get no error. */
void apps_call(void (*function)(struct app *a));
/* Waits until all applications have their replies. */
void apps_wait(void);
void apps_close(void);
void apps_on_died(struct sim_node *n);

#endif
