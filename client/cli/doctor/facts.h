/* facts.h - what `doctor` knows of a cluster. */
#ifndef CLIENT_CLI_DOCTOR_FACTS_H
#define CLIENT_CLI_DOCTOR_FACTS_H

#include "client/view/activity.h"
#include "client/view/survey.h"
#include "proto/auth/rights.h"
#include "proto/codec/plan_reply.h"

struct cli;

struct doctor_facts {
    struct survey survey;
    bool denied;                      /* the user may not read node status */
    struct cluster_activity activity; /* of the nodes that have answered */
    uint64_t asked_ms, now_ms;        /* Unix time here, before and after */
    struct rights *users;             /* NULL: none, or see `users_error` */
    struct plan_reply plan;
    char users_error[256], plan_error[256]; /* empty: none */
};

/* Fills the zeroed `f`; release it in any case. Blocking. Returns 0 if there is
 * a map; otherwise prints the error and returns the exit code. */
MUST_CHECK int doctor_facts_gather(struct cli *cli, struct doctor_facts *f);
void doctor_facts_release(struct doctor_facts *f);

#endif
