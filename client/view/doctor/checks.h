/* checks.h - the production checklist, as a function of the facts. Pure. */
#ifndef CLIENT_VIEW_DOCTOR_CHECKS_H
#define CLIENT_VIEW_DOCTOR_CHECKS_H

#include "client/view/activity.h"
#include "client/view/survey.h"
#include "proto/auth/rights.h"
#include "proto/codec/plan_reply.h"

/* The names of the checks, besides those of the alarms. */
#define DOCTOR_CHECKS                                                          \
    "availability,upgrade,replicas,spare_node,disk_space,zones,sync_time,"     \
    "clock,tls,logins,flush,settings,backup,layout,durability,waivers,"        \
    "secrets"

enum { DOCTOR_BACKUP_AGE_MS = 36 * 3600 * 1000 }; /* the default */

struct doctor_facts {
    struct survey survey;
    bool denied;                      /* the user may not read node status */
    struct cluster_activity activity; /* of the nodes that have answered */
    uint64_t asked_ms, now_ms;        /* Unix time here, before and after */
    struct rights *users;             /* NULL: none, or see `users_error` */
    bool public_login; /* every user can read this command's password file */
    struct plan_reply plan;
    char users_error[256], plan_error[256]; /* empty: none */
};

struct doctor_policy {
    uint64_t backup_age_ms; /* the oldest acceptable backup */
    const char *ignored;    /* names of checks, with commas */
};

/* Returns the output of `coatcheck -o json doctor`. `f` must have a map. No fix
 * depends on a later one, or undoes another. */
json_t *doctor_examine(const struct doctor_facts *f,
                       const struct doctor_policy *policy);

#endif
