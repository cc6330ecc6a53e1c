/* shared_settings.h - compares the settings that all nodes should share. */
#ifndef CLIENT_VIEW_SHARED_SETTINGS_H
#define CLIENT_VIEW_SHARED_SETTINGS_H

#include "client/view/json.h"
#include "client/view/survey.h"

/* Returns an object with the values by name; empty for an earlier release. */
json_t *shared_settings_json(const struct node_status *s);
/* Appends a string to `notes` for each setting whose values differ. Nodes that
 * do not report a setting are not compared. */
void shared_settings_notes(const struct survey *s, json_t *notes);

#endif
