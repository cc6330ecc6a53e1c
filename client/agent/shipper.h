/* shipper.h - turns a cluster's cuts into the log files of one timeline.
 *
 * For each cut, the shipper reads every group's seals at that cut and the one
 * before, and merges the groups' pages of images. Its owner sends the requests
 * and stores the files, several at a time and in any order. Failed requests are
 * repeated for ever. If the cluster no longer continues the timeline, the
 * shipper is broken and produces nothing more.
 *
 * It holds one page per group and one part, and pauses while
 * SHIPPER_UPLOAD_BYTES are not stored. Pure. */
#ifndef CLIENT_AGENT_SHIPPER_H
#define CLIENT_AGENT_SHIPPER_H

#include "proto/archive/archive_file.h"
#include "proto/base/time.h"

enum {
    SHIPPER_REQUESTS_MAX = 64,
    SHIPPER_UPLOAD_BYTES = 16 << 20,
};

struct shipper;

/* Ships the cuts after `start`, which the cluster must still list. Asks for new
 * cuts every `poll`. Copies `timeline`. */
struct shipper *shipper_new(const char *timeline, struct archive_point start,
                            duration poll);
void shipper_free(struct shipper *s);

/* Returns false if no request is due. Otherwise, `request` is valid until the
 * next call, and `*ticket`, which is below SHIPPER_REQUESTS_MAX, must get
 * exactly one reply. */
bool shipper_next_request(struct shipper *s, instant now,
                          struct archive_request *request, unsigned *ticket);
/* Delivers a reply or an error, such as a timeout. Copies `value`. */
void shipper_reply(struct shipper *s, instant now, unsigned ticket,
                   enum status status, struct slice value);
/* Replaces the reply if the request's group has left the cluster map. */
void shipper_group_removed(struct shipper *s, unsigned ticket);

struct shipper_file {
    unsigned ticket; /* counts up, modulo ARCHIVE_UPLOADS_MAX */
    struct archive_name name;
    struct buf bytes; /* the caller releases them */
};
/* Returns false if no file is ready. Call it before shipper_next_request(),
 * because it consumes the pages. */
bool shipper_next_file(struct shipper *s, struct shipper_file *file);
/* The file is durable. */
void shipper_stored(struct shipper *s, unsigned ticket);

/* Returns the cut up to which all files are durable, to report as progress. */
struct archive_point shipper_durable(const struct shipper *s);
/* Returns why the timeline cannot continue, or NULL. */
const char *shipper_broken(const struct shipper *s);

#endif
