/* expiry_scan.c - looks into the index of deadlines, by workers.
 *
 * Behind what was swept lie the marks of what was deleted; the shard says where
 * the index begins, so a look walks over few of them, but nobody knows how few:
 * never on the loop; and it may take milliseconds, so the loops go first
 * (patient.h).
 *
 * The records that the lines are about are read here, too, so that no replica
 * has to when the sweep is applied (node/machine/state/expiry.h). If they will
 * have to be known all the same they are kept (store_keep): then applying the
 * sweep need not wait for a worker here, and others behind it. */
#include "node/shell/store/expiry_scan.h"

#include <stdlib.h>

#include "node/machine/state/expiry.h"
#include "node/shell/cold/prefetch.h"
#include "node/shell/loop.h"
#include "node/shell/store/read/inline_reads.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/view_job.h"
#include "node/store/memory/row_cache.h"
#include "node/store/store.h"
#include "node/store/store_iter.h"
#include "node/store/store_view.h"

struct look_job {
    struct view_job job;
    uint32_t group;
    struct buf from;
    uint64_t until;
    unsigned max;
    size_t bytes_max;
    bool keep, lines_only;
    bool malformed;       /* a key of the index */
    struct buf keys;      /* u32 size, key; each */
    unsigned n;
    struct buf next;
    uint64_t *held;       /* of each key */
    /* Of the records: */
    struct buf data_keys;
    struct slice *key;
    unsigned *line;       /* whose it is */
    bool *of_fields;      /* that line is about a hash's fields */
    unsigned n_records;
    struct buf kept;      /* u32 record, u32 size, its bytes; each */
};

/* How many records are read at once. All of them are in memory then, with the
 * blocks that they stand in, so with large ones it is one after the other. */
enum { READ_FIRST = 4, READ_MAX = 16, READ_BYTES = 1 << 20 };

static bool take(struct look_job *j, struct slice key)
{
    struct layout_deadline line;

    /* What cannot be read is passed on: the shard says so. */
    if (layout_deadline_key_parse(key, &line) != STATUS_OK) {
        j->malformed = true;
        return false;
    }
    if (line.deadline > j->until || j->n == j->max ||
        j->keys.size >= j->bytes_max) {
        buf_append(&j->next, key.data, key.size);
        return false;
    }
    buf_u32(&j->keys, (uint32_t)key.size);
    buf_append(&j->keys, key.data, key.size);
    j->n++;
    return true;
}

/* List the keys of the lines' records. */
static void list_records(struct look_job *j)
{
    struct reader in = reader_of(buf_slice(&j->keys));
    struct layout_deadline line;

    /* None is longer than its line's: the buffer does not move. */
    buf_reserve(&j->data_keys, j->keys.size);
    for (unsigned i = 0; i < j->n; i++) {
        size_t begin = j->data_keys.size;
        j->held[i] = SWEEP_UNKNOWN;
        if (layout_deadline_key_parse(reader_bytes(&in, reader_u32(&in)),
                                      &line) != STATUS_OK ||
            (line.kind != LAYOUT_DATA && line.kind != LAYOUT_FIELDS))
            continue;
        layout_data_key_append(&j->data_keys, line.keyspace, line.user_key);
        j->key[j->n_records] = slice_of(j->data_keys.data + begin,
                                        j->data_keys.size - begin);
        j->of_fields[j->n_records] = line.kind == LAYOUT_FIELDS;
        j->line[j->n_records++] = i;
    }
}

/* Errors are for who has to know the record: here nothing is known then. */
static uint64_t held_until(enum status st, struct slice record, bool of_fields)
{
    if (st == STATUS_NOT_FOUND)
        return 0;
    if (st != STATUS_OK)
        return SWEEP_UNKNOWN;
    return of_fields ? sweep_fields_held(record) : sweep_held(record);
}

/* Copies: what is pinned holds more than its own bytes. */
static void keep(struct look_job *j, unsigned record, struct slice value)
{
    if (!j->keep || !value.size ||
        j->key[record].size + value.size > ROW_BYTES_MAX)
        return;
    buf_u32(&j->kept, record);
    buf_u32(&j->kept, (uint32_t)value.size);
    buf_append(&j->kept, value.data, value.size);
}

/* Read `n` records from `first` on; gives how many bytes they have. Which ones
 * failed is told by their own statuses, and in the log. */
static size_t read_some(struct look_job *j, unsigned first, unsigned n)
{
    struct store_value values[READ_MAX] = {0};
    enum status statuses[READ_MAX];
    size_t bytes = 0;

    if (store_multi_get_some(store_view_store(j->job.view), j->job.view,
                             j->key + first, n, LAYOUT_EXPIRY_BYTES,
                             STORE_ANY, values, statuses) != STATUS_OK)
        j->keep = false;
    for (unsigned i = 0; i < n; i++) {
        j->held[j->line[first + i]] =
            held_until(statuses[i], values[i].bytes, j->of_fields[first + i]);
        bytes += values[i].bytes.size;
        if (statuses[i] == STATUS_OK && values[i].bytes.size == values[i].size)
            keep(j, first + i, values[i].bytes);
        store_value_release(&values[i]);
    }
    return bytes;
}

static void prefetch_from(const struct look_job *j, unsigned first)
{
    struct prefetch batch = {0};

    for (unsigned i = first; i < j->n_records; i++)
        prefetch_add(&batch, j->key[i], LAYOUT_EXPIRY_BYTES);
    prefetch_wait(&batch, store_view_store(j->job.view));
}

/* Once a read has blocked, the other records are prefetched. */
static void read_records(struct look_job *j)
{
    struct inline_reads timer = {0};
    unsigned n = READ_FIRST;
    bool prefetched = false;

    j->held = xcalloc(j->n, sizeof *j->held);
    j->key = xcalloc(j->n, sizeof *j->key);
    j->line = xcalloc(j->n, sizeof *j->line);
    j->of_fields = xcalloc(j->n, sizeof *j->of_fields);
    list_records(j);
    for (unsigned i = 0; i < j->n_records;) {
        unsigned now = MIN_OF(n, j->n_records - i);
        uint64_t began = inline_reads_begin(&timer);
        n = read_some(j, i, now) > READ_BYTES ? 1 : MIN_OF(n * 2, READ_MAX);
        i += now;
        if (inline_reads_end(&timer, began) && !prefetched && n > 1) {
            prefetch_from(j, i);
            prefetched = true;
        }
    }
}

static void records_free(struct look_job *j)
{
    struct reader in = reader_of(buf_slice(&j->kept));

    while (reader_left(&in)) {
        struct slice key = j->key[reader_u32(&in)];
        store_keep(store_view_store(j->job.view), j->job.view, key,
                   reader_bytes(&in, reader_u32(&in)));
    }
    free(j->held);
    free(j->key);
    free(j->line);
    free(j->of_fields);
    buf_release(&j->kept);
    buf_release(&j->data_keys);
}

static enum status look_work(void *job)
{
    static const uint8_t behind[1] = {LAYOUT_DEADLINE + 1};
    struct look_job *j = job;
    struct store_iter_options o = {.lower = buf_slice(&j->from),
                                   .upper = slice_of(behind, 1),
                                   .tier = STORE_ANY};
    struct store_iter *it = store_iter_new(j->job.view, &o);
    enum status st;

    store_iter_first(it);
    while (store_iter_valid(it) && take(j, store_iter_key(it)))
        store_iter_next(it);
    st = j->malformed ? STATUS_CORRUPT : store_iter_status(it);
    store_iter_free(it);
    if (j->n && !j->lines_only)
        read_records(j);
    return st;
}

static void look_done(void *job)
{
    struct look_job *j = job;
    struct event e = {.type = EVENT_DUE, .now = node_now()};

    e.due.group = j->group;
    e.due.status = j->job.status;
    e.due.keys = buf_slice(&j->keys);
    e.due.held = j->held;
    e.due.n = j->n;
    e.due.next = buf_slice(&j->next);
    loop_step(j->job.l, &e);
    records_free(j);
    buf_release(&j->from);
    buf_release(&j->keys);
    buf_release(&j->next);
}

void expiry_scan_begin(struct loop *l, const struct effect *e)
{
    struct look_job *j = xcalloc(1, sizeof *j);

    j->job = (struct view_job){.l = l, .view = view_job_view(l, e->group),
                               .work = look_work, .done = look_done,
                               .background = true,
                               .status = STATUS_IO_ERROR};
    j->group = e->group;
    j->until = e->due.until;
    j->max = e->due.max;
    j->bytes_max = e->due.bytes_max;
    j->keep = e->due.keep;
    j->lines_only = e->due.lines_only;
    buf_append(&j->from, e->due.from.data, e->due.from.size);
    view_job_start(&j->job);
}
