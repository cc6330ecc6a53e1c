/* log_run.c - see log_run.h. */
#include "client/agent/follow/log_run.h"

#include <assert.h>

#include "proto/backup/copy_item.h"
#include "proto/base/planted.h"

enum { AHEAD_BYTES = 16 << 20 };

void log_run_cancel(struct log_run *r)
{
    for (unsigned i = 0; i < LOG_RUN_FILES_AHEAD; i++)
        transfer_drop(&r->files[i]);
    for (unsigned i = 0; i < LOG_RUN_PARTS_AHEAD; i++)
        transfer_drop(&r->parts[i]);
    r->streak = 0;
}

void log_run_release(struct log_run *r)
{
    log_run_cancel(r);
    buf_release(&r->catalog);
    buf_release(&r->log_catalog);
    buf_release(&r->items);
}

void log_run_start(struct log_run *r, struct standby_position from)
{
    if (r->log.id || !standby_same_cut(from.cut, r->to.cut))
        log_run_cancel(r);
    r->from = r->to = from;
    r->log = (struct archive_log){0};
    r->bytes = 0;
    buf_clear(&r->catalog);
}

/* The functions below work on the next log file, or once that is saved, on its
 * next part. */

static uint64_t next_number(const struct log_run *r)
{
    return r->log.id ? r->part : r->to.cut.sequence + 1;
}

static struct archive_name name_of(const struct log_run *r, uint64_t number)
{
    return r->log.id
               ? archive_part_name(r->to.timeline, r->log.sequence, number)
               : archive_log_name(r->to.timeline, number);
}

static struct transfer **handle_of(struct log_run *r, uint64_t number)
{
    return r->log.id ? &r->parts[number % LOG_RUN_PARTS_AHEAD]
                     : &r->files[number % LOG_RUN_FILES_AHEAD];
}

/* Sets `*log` to the header of the cut that `file` belongs to. */
static enum status check(struct log_run *r, struct slice file,
                         struct archive_log *log)
{
    enum status rv;

    *log = r->log;
    if (r->log.id)
        return archive_part_decode(file, log, r->part, &r->items);
    rv = archive_log_decode(file, log, &r->log_catalog, &r->items);
    if (rv != STATUS_OK)
        return rv;
    r->file_bytes = file.size;
    if (r->keeps_rights)
        archive_log_keep_rights(file, &r->log_catalog);
    if (log->previous_id != r->to.cut.id && !PLANTED(FOLLOWER_IGNORES_CHAIN))
        return STATUS_NOT_MET;
    return log->id && log->sequence == next_number(r) ? rv : STATUS_NOT_MET;
}

static bool is_spooled(struct log_run *r, struct archive_log *log)
{
    struct buf file = {0};
    bool found =
        r->spool->get(r->spool->user, name_of(r, next_number(r)).text, &file) &&
        check(r, buf_slice(&file), log) == STATUS_OK;

    buf_release(&file);
    return found;
}

static void read_ahead(struct log_run *r, uint64_t last)
{
    uint64_t next = next_number(r), count = MAX_OF(r->streak, 1U);

    count = MIN_OF(count, (uint64_t)(1 + AHEAD_BYTES / (r->file_bytes + 1)));
    if (r->log.id) {
        count = LOG_RUN_PARTS_AHEAD;
        last = r->log.parts - 1;
    }
    for (uint64_t n = next; n < next + count && n <= last; n++)
        transfers_poll(r->transfers, handle_of(r, n), FOLLOWER_GET,
                       name_of(r, n).text);
}

static enum log_run_result save(struct log_run *r, const struct transfer *t,
                                struct archive_log *log,
                                struct follow_trouble *trouble)
{
    const char *name = t->call.name.text, *why;
    enum status rv;

    if (!transfer_check(t, trouble))
        return LOG_RUN_FAILED;
    if (t->status == STATUS_NOT_FOUND && !r->log.id)
        return LOG_RUN_MISSING;
    if (t->status == STATUS_NOT_FOUND) {
        follow_missing_file(trouble, name);
        return LOG_RUN_FAILED;
    }
    rv = check(r, buf_slice(&t->bytes), log);
    if (rv != STATUS_OK) {
        follow_bad_file(trouble, name, rv);
        return LOG_RUN_FAILED;
    }
    /* Stop before any group applies a part of this cut. */
    if (copy_items_level(buf_slice(&r->items)) > r->level) {
        follow_fail(trouble, STANDBY_TROUBLE_LEVEL, "%s", COPY_NEEDS_UPGRADE);
        return LOG_RUN_FAILED;
    }
    if (log->parts && log_run_files(r) && !r->resuming)
        return LOG_RUN_LARGE;
    why = r->spool->put(r->spool->user, name, buf_slice(&t->bytes));
    if (why)
        follow_fail(trouble, STANDBY_TROUBLE_UNREACHABLE, "%s", why);
    return why ? LOG_RUN_FAILED : LOG_RUN_ADDED;
}

static void add_file(struct log_run *r)
{
    const struct archive_log *l = &r->log;

    r->to.cut = (struct archive_point){l->sequence, l->id, l->time_ms};
    r->to.version = l->version;
    r->to.clock = l->clock;
    r->bytes += l->bytes + r->log_catalog.size;
    if (r->log_catalog.size) {
        buf_clear(&r->catalog);
        buf_append(&r->catalog, r->log_catalog.data, r->log_catalog.size);
    }
    r->streak += r->streak < LOG_RUN_FILES_AHEAD;
    r->log = (struct archive_log){0};
}

enum log_run_result log_run_extend(struct log_run *r, uint64_t last,
                                   struct follow_trouble *trouble)
{
    struct transfer **handle = handle_of(r, next_number(r));
    enum log_run_result rv = LOG_RUN_ADDED;
    struct archive_log log;

    assert(r->to.cut.sequence < last);
    if (!r->resuming || *handle || !is_spooled(r, &log)) {
        read_ahead(r, last);
        if (!*handle || (*handle)->state != TRANSFER_DONE)
            return LOG_RUN_PENDING;
        rv = save(r, *handle, &log, trouble);
    }
    if (rv == LOG_RUN_MISSING || rv == LOG_RUN_FAILED)
        log_run_cancel(r);
    if (rv != LOG_RUN_ADDED)
        return rv;
    transfer_drop(handle);
    r->part = r->log.id ? r->part + 1 : 0;
    r->log = log;
    if (r->part < log.parts)
        return LOG_RUN_PENDING; /* one part per call, so that calls are short */
    add_file(r);
    return LOG_RUN_ADDED;
}
