/* alarms.h - the alarms that nodes have told, shown.
 *
 * Their texts are the nodes' own: a newer one may have alarms that this program
 * has never heard of. */
#ifndef CLIENT_CLI_ADMIN_ALARMS_H
#define CLIENT_CLI_ADMIN_ALARMS_H

#include <jansson.h>

#include "client/cli/admin/survey.h"

/* After an empty line, critical ones first: each alarm with the nodes that have
 * it, then its advice. Nothing if none is on. */
void alarms_print(const struct survey *s, FILE *out);

/* Set "ready", "unready", "serving", "not_serving" and "alarms" of a node's
 * object; null where its program does not tell. */
void alarms_set_json(json_t *node, const struct node_status *s);

#endif
