/* findings.h - builds the JSON document of `doctor`. Pure.
 *
 * A command has a shell variable for a value that only the operator knows. It
 * is written "${NAME:?}", so that the command fails if it is pasted unset. */
#ifndef CLIENT_VIEW_DOCTOR_FINDINGS_H
#define CLIENT_VIEW_DOCTOR_FINDINGS_H

#include "client/view/json.h"
#include "proto/base/macros.h"

struct findings {
    json_t *list, *skipped; /* arrays */
    json_t *current;        /* borrowed from `list` */
};

/* Formats a string for the functions below, which take it. */
json_t *say(const char *format, ...) PRINTF(1, 2);

/* Starts a finding, or continues the one with the same check and reason. `node`
 * may be 0. */
void finding(struct findings *to, const char *severity, const char *check,
             uint32_t node, json_t *reason, json_t *advice);
/* These add to the current finding, unless it has the same already. */
void finding_command(struct findings *to, json_t *command);
/* A command for the machine of `node`, to be run before its restart. */
void finding_node_command(struct findings *to, uint32_t node, json_t *command);
void finding_setting(struct findings *to, uint32_t node, const char *name,
                     json_t *value);
void findings_skip(struct findings *to, const char *checks, json_t *reason);

/* Returns the document, and releases `from`. The findings keep their order,
 * except that notes come last. */
json_t *findings_finish(struct findings *from, const char *ignored);
/* Returns true if `name` is in the comma-separated `list`. */
bool findings_list_has(const char *list, const char *name);

#endif
