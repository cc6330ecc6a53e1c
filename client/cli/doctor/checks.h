/* checks.h - the production checklist, as a function of the facts. Pure. */
#ifndef CLIENT_CLI_DOCTOR_CHECKS_H
#define CLIENT_CLI_DOCTOR_CHECKS_H

#include "client/cli/doctor/facts.h"

/* The names of the checks, besides those of the alarms. */
#define DOCTOR_CHECKS                                                          \
    "availability,upgrade,replicas,spare_node,disk_space,zones,sync_time,"     \
    "clock,tls,logins,flush,settings,backup,layout,durability,waivers"

struct doctor_policy {
    uint64_t backup_age_ms; /* the oldest acceptable backup */
    const char *ignored;    /* names of checks, with commas */
};

/* Returns the output of `coatcheck -o json doctor`. `f` must have a map. No fix
 * depends on a later one, or undoes another. */
json_t *doctor_examine(const struct doctor_facts *f,
                       const struct doctor_policy *policy);

#endif
