/* step.h - what a switch or a forced promotion does next. Pure. */
#ifndef CLIENT_AGENT_STEP_H
#define CLIENT_AGENT_STEP_H

#include "proto/standby/standby.h"

enum role_action {
    ROLE_WAIT,
    ROLE_SEND_FROM, /* send `request` to the old primary */
    ROLE_SEND_TO,   /* send it to the cluster that is to become the primary */
    ROLE_REPAIR,    /* end an abandoned file in all its groups, then likewise */
    /* The rest end the command. */
    ROLE_DONE,
    ROLE_CANCELLED,   /* the roles are as they were */
    ROLE_REFUSED,
    ROLE_UNREACHABLE, /* a cluster that is needed has never answered */
};

enum role_phase {
    ROLE_CHECKING,  /* nothing has changed */
    ROLE_PAUSED,    /* the old primary refuses writes, but can resume */
    ROLE_PREPARED,  /* a promotion awaits the agent, and can be cancelled */
    ROLE_COMMITTED, /* the change cannot be cancelled */
};

/* The reply to a request does not matter: the next status shows its effect. */
struct role_step {
    enum role_action action;
    enum role_phase phase;
    struct standby_request request;
    char text[768];     /* what happens, or why not */
    const char *advice; /* what to do if the command ends here; may be NULL */
};

static inline bool role_step_is_last(const struct role_step *step)
{
    return step->action >= ROLE_DONE;
}

/* Keeps the phase and the request. Returns true. */
bool role_step_set(struct role_step *step, enum role_action action,
                   const char *advice, const char *format, ...) PRINTF(4, 5);

#endif
