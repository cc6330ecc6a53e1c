/* listing.h - which entries a scan lists, and where it resumes.
 *
 * The nodes filter by type and group keys into common prefixes
 * (SCAN_LISTING). */
#ifndef CLIENT_STREAM_LISTING_H
#define CLIENT_STREAM_LISTING_H

#include "client/stream/scan.h"

/* Copies the delimiter, type and budget. Returns an error message or NULL. */
const char *listing_configure(struct coat_scan *s,
                              const struct coat_scan_options *o, instant now);
/* Sets the scan's tag if its range or pattern allows only one hash tag, and
 * returns whether it has a tag. Call it after the cursors' identity is set. */
bool listing_infer_tag(struct coat_scan *s);
/* Adds the delimiter and type, if there are any, to a cursor's identity. */
uint32_t listing_identity(const struct coat_scan *s, uint32_t identity);
/* Sets the scan's position. STATUS_BAD_CURSOR */
enum status listing_parse_cursor(struct coat_scan *s, const char *cursor);

/* Sets `bound` to where the scan continues: the new begin, or in reverse the
 * new end. Returns false if nothing of the range is left. */
bool listing_position(const struct coat_scan *s, struct buf *bound);

bool listing_is_over_budget(const struct coat_scan *s);
/* Decides what a scan does while some source lacks a page.
 *
 * PULL_WAIT   budget is left, or a group has not answered yet
 * PULL_ENTRY  deliver the top entry, which every group has reached
 * PULL_END    the scan ends, positioned where the slowest group stopped */
enum pulled listing_drain(struct coat_scan *s);

#endif
