/* facts.h - asks a cluster for what `doctor` judges. */
#ifndef CLIENT_CLI_DOCTOR_FACTS_H
#define CLIENT_CLI_DOCTOR_FACTS_H

#include "client/view/doctor/checks.h"

struct cli;

/* Fills the zeroed `f`; release it in any case. Blocking. Returns 0 if there is
 * a map; otherwise prints the error and returns the exit code. */
MUST_CHECK int doctor_facts_gather(struct cli *cli, struct doctor_facts *f);
void doctor_facts_release(struct doctor_facts *f);

#endif
