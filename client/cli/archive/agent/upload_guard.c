/* upload_guard.c - see upload_guard.h. */
#include "client/cli/archive/agent/upload_guard.h"

#include "proto/archive/archive_file.h"

void upload_guard_start(struct upload_guard *g, struct storage *storage,
                        const char *timeline, const char *name,
                        struct slice file)
{
    struct archive_log log;

    *g = (struct upload_guard){.ids = {archive_file_cut_id(file)}};
    storage_start_peek(&g->reads[0], storage, name, ARCHIVE_HEADER_BYTES);
    if (archive_log_decode_header(file, &log) != STATUS_OK)
        return;
    g->ids[1] = log.previous_id;
    storage_start_peek(&g->reads[1], storage,
                       archive_log_name(timeline, log.sequence - 1).text,
                       ARCHIVE_HEADER_BYTES);
}

bool upload_guard_is_done(const struct upload_guard *g)
{
    return storage_is_done(&g->reads[0]) && storage_is_done(&g->reads[1]);
}

enum upload_verdict upload_guard_end(struct upload_guard *g)
{
    bool passes = true, failed = false;

    for (size_t i = 0; i < ARRAY_LEN(g->reads); i++) {
        uint64_t id;

        if (storage_wait(&g->reads[i]) == STORAGE_FAILED &&
            !g->reads[i].error.unreadable) {
            g->error = g->reads[i].error;
            failed = true;
        }
        id = archive_file_cut_id(buf_slice(&g->reads[i].bytes));
        passes &= !id || id == g->ids[i];
        buf_release(&g->reads[i].bytes);
    }
    if (!passes)
        return UPLOAD_FORBIDDEN;
    return failed ? UPLOAD_UNCHECKED : UPLOAD_ALLOWED;
}
