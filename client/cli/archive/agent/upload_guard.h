/* upload_guard.h - checks that an upload would not mix two histories.
 *
 * A clone can continue a timeline that has not grown since its disks were
 * copied. The storage has no conditional writes, so the guard reads the file
 * that the upload would replace. It also reads the previous log file, which
 * reveals a rival that wrote at the same moment. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_UPLOAD_GUARD_H
#define CLIENT_CLI_ARCHIVE_AGENT_UPLOAD_GUARD_H

#include "client/cli/storage/storage.h"

/* Zeroed, it is done and passes. It must not move while it is active. */
struct upload_guard {
    struct storage_transfer reads[2];
    uint64_t ids[2]; /* of the cuts that those files must have */
    struct storage_error error;
};

/* `file` is the log file or part that is to be stored as `name`. */
void upload_guard_start(struct upload_guard *g, struct storage *storage,
                        const char *timeline, const char *name,
                        struct slice file);
bool upload_guard_is_done(const struct upload_guard *g);
enum upload_verdict {
    UPLOAD_ALLOWED, /* also over an unreadable file, so that it is replaced */
    UPLOAD_UNCHECKED, /* the storage has failed; sets `error` */
    UPLOAD_FORBIDDEN, /* there is another history */
};
/* Waits for the reads. */
enum upload_verdict upload_guard_end(struct upload_guard *g);

#endif
