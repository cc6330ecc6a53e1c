/* alarms.h - the alarms that nodes have told, shown.
 *
 * Their texts are the nodes' own: a newer one may have alarms that this program
 * has never heard of. */
#ifndef CLIENT_CLI_ADMIN_ALARMS_H
#define CLIENT_CLI_ADMIN_ALARMS_H

#include <jansson.h>

#include "client/cli/admin/survey.h"
#include "client/view/status.h"

/* After an empty line, critical ones first: each alarm with the nodes that have
 * it, then its advice. Nothing if none is on. */
void alarms_print(const struct survey *s, FILE *out);

#endif
