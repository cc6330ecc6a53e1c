/* archive_reader.c - see archive_reader.h. */
#include "client/cli/archive/archive_reader.h"

#include <stdlib.h>

enum {
    /* Fetch this much ahead, if the next files are as large as the last. */
    AHEAD_BYTES = 16 << 20,
    PARTS_AHEAD = 4,
};

struct archive_reader *archive_reader_new(struct archive_index *x,
                                          const struct indexed_timeline *t,
                                          uint64_t first, uint64_t last,
                                          uint64_t previous_id)
{
    struct archive_reader *r = xcalloc(1, sizeof *r);

    r->index = x;
    r->timeline = t;
    r->last = last;
    r->previous_id = previous_id;
    r->complete = first - 1;
    r->files.next = r->files.started = first;
    r->file_bytes = AHEAD_BYTES;
    return r;
}

static struct storage_transfer *transfer_of(struct archive_fetches *f,
                                            uint64_t number)
{
    return &f->ring[number % ARCHIVE_FETCHES_MAX];
}

static void discard(struct archive_fetches *f)
{
    while (f->next < f->started) {
        struct storage_transfer *t = transfer_of(f, f->next++);
        (void)storage_wait(t);
        buf_release(&t->bytes);
    }
}

void archive_reader_free(struct archive_reader *r)
{
    discard(&r->files);
    discard(&r->parts);
    buf_release(&r->catalog);
    buf_release(&r->file_items);
    buf_release(&r->part_items);
    free(r);
}

static struct archive_name name_of(const struct archive_reader *r,
                                   const struct archive_fetches *f,
                                   uint64_t number)
{
    uint64_t cut = f == &r->files ? number : r->log.sequence;
    const char *timeline = archive_timeline_at(r->timeline, cut)->name.text;

    return f == &r->files
               ? archive_log_name(timeline, number)
               : archive_part_name(timeline, r->log.sequence, number);
}

static enum status decode_log(struct archive_reader *r, struct slice file)
{
    const struct indexed_timeline *t =
        archive_timeline_at(r->timeline, r->complete + 1);
    enum status st =
        archive_log_decode(file, &r->log, &r->catalog, &r->file_items);

    if (st != STATUS_OK)
        return st;
    if (r->log.sequence != r->complete + 1 ||
        (r->previous_id && archive_timeline_log_id(t, r->log.previous_id) !=
                               archive_timeline_log_id(t, r->previous_id)))
        return STATUS_NOT_MET;
    r->previous_id = r->log.id;
    r->file_bytes = file.size;
    r->parts.next = r->parts.started = 0;
    return STATUS_OK;
}

static enum status decode_part(struct archive_reader *r, struct slice file)
{
    return archive_part_decode(file, &r->log, r->part, &r->part_items);
}

/* Starts the downloads below `end`, then waits for the next and decodes it. */
static bool fetch(struct archive_reader *r, struct archive_fetches *f,
                  uint64_t end,
                  enum status (*decode)(struct archive_reader *, struct slice))
{
    const struct archive_name name = name_of(r, f, f->next);
    struct storage_transfer *t = transfer_of(f, f->next++);
    enum storage_result fetched;
    enum status decoded = STATUS_OK;

    for (; f->started < end; f->started++)
        storage_start_get(transfer_of(f, f->started), r->index->storage,
                          name_of(r, f, f->started).text,
                          ARCHIVE_FILE_BYTES_MAX);
    fetched = storage_wait(t);
    if (fetched == STORAGE_OK)
        decoded = decode(r, buf_slice(&t->bytes));
    else
        r->index->error = t->error;
    buf_release(&t->bytes);
    r->result = archive_index_result(r->index, name.text, fetched, decoded);
    return r->result == ARCHIVE_READ_OK;
}

static bool next_cut(struct archive_reader *r)
{
    size_t ahead =
        MIN_OF(2 + AHEAD_BYTES / r->file_bytes, (size_t)ARCHIVE_FETCHES_MAX);

    return r->complete < r->last &&
           fetch(r, &r->files, MIN_OF(r->files.next + ahead, r->last + 1),
                 decode_log);
}

bool archive_reader_next(struct archive_reader *r)
{
    if (r->result != ARCHIVE_READ_OK ||
        (r->part == r->log.parts && !next_cut(r)))
        return false;
    r->part = r->parts.next;
    if (r->part == r->log.parts) {
        r->items = buf_slice(&r->file_items);
        r->complete++;
        return true;
    }
    r->bad_part = !fetch(
        r, &r->parts, MIN_OF(r->part + PARTS_AHEAD, r->log.parts), decode_part);
    if (r->bad_part)
        return false;
    r->items = buf_slice(&r->part_items);
    return true;
}
