/* scan_snapshot.h - the snapshot of a scan, and the cursors of COAT_SNAPSHOT.
 *
 *   cursor  u8 flags | u32 size | position | views (snapshot_write())
 *
 * A cursor has no views if the scan has delivered nothing, or everything.
 *
 * A default scan has an OPTIONAL snapshot, and goes on without one that it
 * cannot take or has lost. Its cursors are plain ones: most are never used, and
 * their views would make dumps and other snapshots wait. */
#ifndef CLIENT_STREAM_SCAN_SNAPSHOT_H
#define CLIENT_STREAM_SCAN_SNAPSHOT_H

#include "client/stream/scan.h"

/* Starts to take the snapshot, or opens the cursor's. Needs the map. When it is
 * taken or has failed, the scan gets a tick. As snapshot_resume(). */
enum status scan_snapshot_open(struct coat_scan *s);
/* The scan has no snapshot afterwards. */
void scan_snapshot_close(struct coat_scan *s);

/* Returns the cursor for `position`. The views then outlive the scan. */
char *scan_snapshot_cursor(const struct coat_scan *s, struct slice position,
                           bool is_bound);
/* Sets the scan's position and views. BAD_CURSOR */
enum status scan_snapshot_parse(struct coat_scan *s, const char *cursor);

#endif
