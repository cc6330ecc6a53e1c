/* redis_mode.c - see redis_mode.h. */
#include "node/shell/datadir/redis_mode.h"

#include <stdio.h>

#include "proto/base/log.h"

/* That of 0.4.0, whose Compose file was the first with standalone mode. */
enum { STANDALONE_LEVEL = 9 };

static const char name[] = "redis-mode";

static struct slice text_of(bool standalone)
{
    return slice_str(standalone ? "standalone\n" : "cluster\n");
}

static enum status read_mode(const struct datadir *d, bool *standalone)
{
    struct buf b = {0};
    enum status st = file_read(d->path, name, &b);

    *standalone = slice_equal(buf_slice(&b), text_of(true));
    if (st == STATUS_OK && !slice_equal(buf_slice(&b), text_of(*standalone)))
        st = STATUS_CORRUPT;
    buf_release(&b);
    return st;
}

enum status redis_mode_recall(const struct datadir *d, bool *standalone,
                              char *error)
{
    const enum status st = read_mode(d, standalone);

    if (st == STATUS_NOT_FOUND) {
        *standalone = !d->map || d->map->level >= STANDALONE_LEVEL;
        return STATUS_OK;
    }
    if (st != STATUS_OK)
        snprintf(error, DATADIR_ERROR_SIZE, "cannot read %.200s/%s (%s): set "
                 "redis-mode to cluster or standalone for one start", d->path,
                 name, file_status_text(st));
    return st;
}

void redis_mode_record(const struct datadir *d, bool standalone)
{
    bool recorded;

    if ((read_mode(d, &recorded) != STATUS_OK || recorded != standalone) &&
        file_replace(d->path, name, text_of(standalone)) != STATUS_OK)
        log_warn("mark_not_kept", "path=%s/%s", d->path, name);
}
