/* image_read.h - answers an agent's requests from a view of a data group.
 *
 * The seal, the trimmed mark and the rows all come from that one view, so a
 * concurrent trim cannot shorten a page unnoticed. Pure. */
#ifndef NODE_MACHINE_HISTORY_IMAGE_READ_H
#define NODE_MACHINE_HISTORY_IMAGE_READ_H

#include "node/machine/move/copy_run.h"

struct archive_request;

/* Writes the reply to ARCHIVE_SEAL or ARCHIVE_IMAGES into the empty `out`.
 * Fails as proto/archive/images.h says, or with CORRUPT or WRONG_VERSION for
 * unreadable rows; `out` must then be discarded. An agent that is too old gets
 * DENIED here. Passes ARCHIVE_TORN on to torn_read(). */
enum status image_read(const struct copy_source *view,
                       const struct archive_request *request, struct buf *out);

#endif
