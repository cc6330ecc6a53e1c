/* presence.h - how a primary and its standbys show each other that they exist.
 *
 * A standby announces itself beside the markers, once for each day. A primary
 * that takes writes but stores no log files writes a heartbeat instead. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_PRESENCE_H
#define CLIENT_CLI_ARCHIVE_AGENT_PRESENCE_H

#include "client/cli/archive/agent/location.h"

/* Counted from the start of the announcement's day. */
enum { PRESENCE_SILENCE_MS = 4 * 86400000 };

struct announcements {
    bool has_standby;
    struct archive_name expired; /* one that can be deleted, or empty */
};
/* Searches a listing of the markers. Ignores the primary's own, which are from
 * its time as a standby. */
struct announcements presence_find(const struct storage_list *markers,
                                   const uint8_t primary[ID_BYTES],
                                   uint64_t now_ms);

void presence_start_heartbeat(struct storage_transfer *t, struct storage *s,
                              uint64_t generation, uint64_t time_ms);
/* Sets `*time_ms` to 0 unless there is an intact one. Blocking. */
MUST_CHECK enum storage_result presence_read_heartbeat(struct location *l,
                                                       uint64_t generation,
                                                       uint64_t *time_ms);

#endif
