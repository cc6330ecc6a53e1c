/* role_report.h - shows a cluster's standby status. */
#ifndef CLIENT_CLI_STANDBY_ROLE_REPORT_H
#define CLIENT_CLI_STANDBY_ROLE_REPORT_H

#include <jansson.h>
#include <stdio.h>

#include "proto/standby/standby.h"

void role_report_print(const struct standby_status *s, FILE *out);
/* Returns JSON null if `s` is NULL. */
json_t *role_report_json(const struct standby_status *s);
/* Says what a forced promotion of the standby `name` keeps and risks. */
void role_report_loss(const struct standby_status *s, const char *name,
                      bool without_archive, FILE *out);

#endif
