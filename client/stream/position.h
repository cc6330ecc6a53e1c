/* position.h - turns a read into the cursor of a watch that continues after it.
 *
 * Each page that a group reads on request names the version and anchor of its
 * view (proto/op/scan.h). A get with a position is a scan of one key. A scan's
 * position has the first page of each group. */
#ifndef CLIENT_STREAM_POSITION_H
#define CLIENT_STREAM_POSITION_H

#include "client/stream/cursor.h"
#include "client/stream/flow.h"
#include "proto/op/scan.h"

#define POSITION_NOT_STALE "a stale read cannot have a position"

/* ---- one key ---- */

/* Requests the page of a valid key, as flow_submit() does. With `documents`,
 * its group first begins to record them. */
enum status position_submit(struct coat_client *c, const char *keyspace,
                            struct slice key, bool documents, unsigned timeout,
                            coat_on_reply *on_page, void *user, uint64_t *id);
/* Converts that page to the reply of a get, which borrows from it. The group of
 * `*row` is 0 if there is no position. */
struct coat_reply position_decode(const struct coat_reply *page,
                                  struct cursor_row *row, bool *is_document);

/* The `user` of position_keep(), which ends a coat_session_wait(). */
struct position_waiter {
    struct coat_session *session;
    char **position; /* is freed, and replaced by a copy or NULL */
};
coat_on_position position_keep;

/* ---- scans ---- */

struct source;

struct position {
    uint32_t identity; /* of the watch */
    struct buf rows;
    uint64_t ownership; /* of their groups */
    bool complete;
};

/* Makes the scan ask for positions. Call once it has its keyspace. */
void position_configure(struct coat_scan *s, const struct coat_scan_options *o);
/* Call when the scan opens its sources, and with each page. */
void position_restart(struct coat_scan *s);
void position_add_page(struct source *x, const struct scan_page *page);

#endif
