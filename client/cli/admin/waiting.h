/* waiting.h - what --wait does: the cluster is looked at again and again until
 * a thing is done, and whoever waits is told how far it is.
 *
 * On a terminal a line is written anew; elsewhere one comes now and then (none
 * with -o json). Ctrl-C ends the waiting, not the work, and says so. Blocking;
 * one at a time. */
#ifndef CLIENT_CLI_ADMIN_WAITING_H
#define CLIENT_CLI_ADMIN_WAITING_H

#include "client/cli/admin/survey.h"
#include "proto/codec/plan_reply.h"

/* The cluster at one moment. */
struct waiting_look {
    const struct survey *s;        /* with survey_nodes() */
    const struct plan_reply *plan; /* NULL: nobody was asked for it */
};

struct waiting {
    const char *what;  /* begins what is said: "node remove 3" */
    const char *unit;  /* what is counted: "replicas" */
    bool bar;          /* a bar shows how much of that is done, while no replica
                          is copied */
    uint64_t ms;       /* at most; 0: as long as it takes */
    uint64_t epoch;    /* of the change: older maps are not judged by */
    bool sees_old_maps; /* `done` gets them anyway, and checks the epoch */
    /* The cluster does it by itself: ask for its plan, which says what is in
     * the way. This is what waits if it is paused: "its replicas will move";
     * NULL: the plan does not matter. */
    const char *by_plan;
    bool of_moves;     /* if it takes long, tell what the plan says of moves of
                          slots; they go on in a paused cluster */
    /* Is it done? If not, how many are left to do; who cannot tell this time
     * leaves it as it was. */
    bool (*done)(const struct waiting_look *look, void *user, unsigned *left);
    void *user;
    /* Where `done` writes what is in the way, if the plan does not know it;
     * empty: nothing. May be NULL. */
    const char *why;
};

/* 0 when it is done. EXIT_UNAVAILABLE after saying why it is not: the time is
 * over, the cluster is paused, or no node has answered for a minute. */
MUST_CHECK int wait_until(struct cli *cli, const struct waiting *w);

/* Is nothing under way, and nothing to come? */
bool plan_is_quiet(const struct plan_reply *m);

#endif
