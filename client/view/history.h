/* history.h - what status and the console show of the archive and of
 * streams. */
#ifndef CLIENT_VIEW_HISTORY_H
#define CLIENT_VIEW_HISTORY_H

#include <jansson.h>

#include "client/view/survey.h"

/* Returns what the meta group's leader reported, or NULL. */
const struct archive_health *history_archive(const struct survey *s);
/* Returns JSON null if the archive is off. */
json_t *history_archive_json(const struct survey *s);

/* Returns the lag that a standby's meta leader reported, or NULL. */
const struct standby_health *history_standby(const struct survey *s);
/* Returns JSON null in place of NULL. */
json_t *history_standby_json(const struct survey *s);
/* Returns why the cluster's role refuses writes, or NULL for a primary. */
const char *history_role_note(const struct cluster_map *map);

/* Appends to `notes` why a removed group may outlast its `linger_ms`, and how
 * to end each wait. */
void history_linger_notes(const struct cluster_map *map, uint32_t group,
                          uint64_t linger_ms, json_t *notes);

#endif
