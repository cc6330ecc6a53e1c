/* shipper.c - see shipper.h. */
#include "client/agent/shipper.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/archive/images.h"
#include "proto/base/planted.h"

enum {
    PAGES_BYTES = 16 << 20, /* of all groups together */
    PAGE_BYTES_MIN = 16 << 10,
    RETRY_MIN_MS = 10,
    RETRY_MAX_MS = 500,
};

enum query_kind { QUERY_OLD_SEAL, QUERY_SEAL, QUERY_PAGE, QUERY_CUTS };
enum query_state { QUERY_WANTED, QUERY_SENT, QUERY_DONE };

struct query {
    enum query_kind kind;
    enum query_state state;
    struct source *source; /* NULL for QUERY_CUTS */
    instant not_before;
    duration backoff;
};

/* One group's share of the current cut. */
struct source {
    uint32_t group;
    struct query queries[QUERY_CUTS];
    bool has_slots; /* at either cut */
    bool removed;
    struct buf page;
    struct slice next; /* in `page`, like the following */
    struct reader rows;
    struct archive_image row;
    bool has_row;
};

struct upload {
    struct archive_point cut; /* zero for a part */
    size_t size;
    bool stored;
};

struct shipper {
    char *timeline;
    duration poll;
    struct query *sent[SHIPPER_REQUESTS_MAX];
    char broken[160];

    struct query cuts_query;
    struct buf cuts;
    struct reader unread; /* in `cuts` */
    struct archive_point previous;
    struct buf previous_groups; /* empty until the start has been confirmed */

    /* The current cut, if there are sources. */
    struct archive_cut cut;
    struct source *sources;
    unsigned source_count;
    struct slot_set covered[QUERY_SEAL + 1];
    struct archive_log log;
    struct buf items;
    struct buf flushes; /* for archive_image_admit() */

    /* A ring, in the order of the log. */
    struct upload uploads[ARCHIVE_UPLOADS_MAX];
    unsigned upload_first, upload_count;
    size_t upload_bytes;
    struct archive_point durable;
};

struct shipper *shipper_new(const char *timeline, struct archive_point start,
                            duration poll)
{
    struct shipper *s = xcalloc(1, sizeof *s);

    assert(start.sequence);
    s->timeline = xstrdup(timeline);
    s->poll = poll;
    s->previous = s->durable = start;
    s->cuts_query.kind = QUERY_CUTS;
    return s;
}

static void free_sources(struct shipper *s)
{
    for (unsigned i = 0; i < s->source_count; i++)
        buf_release(&s->sources[i].page);
    free(s->sources);
    s->sources = NULL;
    s->source_count = 0;
}

void shipper_free(struct shipper *s)
{
    if (!s)
        return;
    free_sources(s);
    buf_release(&s->cuts);
    buf_release(&s->previous_groups);
    buf_release(&s->items);
    buf_release(&s->flushes);
    free(s->timeline);
    free(s);
}

/* `source` is NULL if no single group is the cause. */
static void set_broken(struct shipper *s, const struct source *source,
                       const char *cause)
{
    char who[32] = "the cluster";

    if (source)
        snprintf(who, sizeof who, "group %" PRIu32, source->group);
    if (!s->broken[0])
        snprintf(s->broken, sizeof s->broken, "after cut %" PRIu64 ", %s %s",
                 s->previous.sequence, who, cause);
}

static const char rolled_back[] = "was rolled back or recovered";

/* ---- from cut to cut ---- */

static void begin_cut(struct shipper *s)
{
    const struct archive_cut *cut = &s->cut;
    struct reader before = reader_of(buf_slice(&s->previous_groups));
    uint32_t known = 0;

    s->log = (struct archive_log){
        .sequence = cut->sequence, .number = cut->number, .id = cut->id,
        .time_ms = cut->time_ms, .previous_id = cut->previous_id,
        .catalog_sequence = cut->catalog_sequence};
    memset(s->covered, 0, sizeof s->covered);
    buf_clear(&s->flushes);
    s->source_count = archive_cut_group_count(cut);
    s->sources = xcalloc(s->source_count, sizeof *s->sources);
    for (unsigned i = 0; i < s->source_count; i++) {
        struct source *source = &s->sources[i];
        source->group = archive_cut_group(cut, i);
        for (unsigned kind = 0; kind < QUERY_CUTS; kind++)
            source->queries[kind] =
                (struct query){.kind = kind, .source = source};
        while (known < source->group && reader_left(&before))
            known = reader_u32(&before);
        if (known != source->group) /* a new group */
            source->queries[QUERY_OLD_SEAL].state = QUERY_DONE;
    }
}

static void end_cut(struct shipper *s)
{
    s->previous =
        (struct archive_point){s->cut.sequence, s->cut.id, s->cut.time_ms};
    buf_clear(&s->previous_groups);
    buf_append(&s->previous_groups, s->cut.groups.data, s->cut.groups.size);
    free_sources(s);
}

static bool read_cut(struct shipper *s)
{
    return reader_left(&s->unread) &&
           archive_cut_decode(&s->unread, &s->cut) == STATUS_OK &&
           s->cut.groups.size;
}

static void next_cut(struct shipper *s)
{
    if (!read_cut(s))
        s->cuts_query.state = QUERY_WANTED;
    else if (s->cut.sequence != s->previous.sequence + 1 ||
             s->cut.previous_id != s->previous.id)
        set_broken(s, NULL, "was rolled back, or archiving was restarted");
    else
        begin_cut(s);
}

/* ---- requests ---- */

static bool is_due(const struct query *q, instant now)
{
    return q->state == QUERY_WANTED && instant_reached(now, q->not_before);
}

static struct query *due_query(struct shipper *s, instant now)
{
    for (unsigned i = 0; i < s->source_count; i++)
        for (unsigned kind = 0; kind < QUERY_CUTS; kind++)
            if (is_due(&s->sources[i].queries[kind], now))
                return &s->sources[i].queries[kind];
    return is_due(&s->cuts_query, now) ? &s->cuts_query : NULL;
}

static struct archive_request request_of(const struct shipper *s,
                                         const struct query *q)
{
    uint32_t share;

    if (q->kind == QUERY_CUTS) /* the first request includes the start */
        return (struct archive_request){
            .kind = ARCHIVE_CUTS,
            .sequence = s->previous.sequence - !s->previous_groups.size};
    if (q->kind != QUERY_PAGE)
        return (struct archive_request){
            .kind = ARCHIVE_SEAL, .group = q->source->group,
            .to = q->kind == QUERY_SEAL ? s->cut.number
                                        : s->cut.previous_number};
    assert(s->source_count);
    share = MAX_OF(PAGES_BYTES / s->source_count, (uint32_t)PAGE_BYTES_MIN);
    return (struct archive_request){
        .kind = ARCHIVE_IMAGES, .group = q->source->group,
        .sequence = FEATURE_LEVEL,
        .from = s->cut.previous_number, .to = s->cut.number,
        .bytes = MIN_OF(share, (uint32_t)ARCHIVE_PAGE_BYTES),
        .at = q->source->next};
}

bool shipper_next_request(struct shipper *s, instant now,
                          struct archive_request *request, unsigned *ticket)
{
    struct query *q = s->broken[0] ? NULL : due_query(s, now);

    for (unsigned i = 0; q && i < SHIPPER_REQUESTS_MAX; i++) {
        if (s->sent[i])
            continue;
        s->sent[i] = q;
        q->state = QUERY_SENT;
        *request = request_of(s, q);
        *ticket = i;
        return true;
    }
    return false;
}

/* ---- replies ---- */

static void take_cuts(struct shipper *s, instant now, struct slice value)
{
    s->cuts_query.not_before = instant_add(now, s->poll);
    buf_clear(&s->cuts);
    buf_append(&s->cuts, value.data, value.size);
    s->unread = reader_of(buf_slice(&s->cuts));
    if (!s->previous_groups.size) {
        if (!read_cut(s) || s->cut.id != s->previous.id ||
            s->cut.sequence != s->previous.sequence) {
            set_broken(s, NULL, rolled_back);
            return;
        }
        end_cut(s);
    }
    next_cut(s);
}

static enum status take_seal(struct shipper *s, const struct query *q,
                             struct slice value)
{
    struct archive_seal seal;

    if (archive_seal_decode(value, &seal) != STATUS_OK)
        return STATUS_BAD_MESSAGE;
    if (seal.id != (q->kind == QUERY_SEAL ? s->cut.id : s->cut.previous_id) &&
        !PLANTED(FORK_IGNORED))
        return STATUS_NOT_FOUND;
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++) {
        s->covered[q->kind].bits[i] |= seal.slots.bits[i];
        q->source->has_slots |= seal.slots.bits[i] != 0;
    }
    s->log.version = MAX_OF(s->log.version, seal.version);
    s->log.clock = MAX_OF(s->log.clock, seal.clock_ms);
    return STATUS_OK;
}

static void next_row(struct source *source)
{
    source->has_row =
        reader_left(&source->rows) &&
        archive_image_read(&source->rows, &source->row) == STATUS_OK;
    if (!source->has_row && source->next.size)
        source->queries[QUERY_PAGE].state = QUERY_WANTED;
}

static enum status take_page(const struct shipper *s, struct source *source,
                             struct slice value)
{
    struct archive_page page;
    struct archive_image row;

    if (archive_page_decode(value, &page) != STATUS_OK)
        return STATUS_BAD_MESSAGE;
    if (page.id != s->cut.id)
        return STATUS_NOT_FOUND;
    for (struct reader in = reader_of(page.rows); reader_left(&in);)
        if (archive_image_read(&in, &row) != STATUS_OK)
            return STATUS_BAD_MESSAGE;
    buf_clear(&source->page);
    buf_reserve(&source->page, value.size);
    buf_append(&source->page, page.rows.data, page.rows.size);
    buf_append(&source->page, page.next.data, page.next.size);
    source->rows = reader_of(slice_of(source->page.data, page.rows.size));
    source->next = slice_of(source->rows.end, page.next.size);
    next_row(source);
    return STATUS_OK;
}

static struct query *end_query(struct shipper *s, unsigned ticket)
{
    struct query *q = s->sent[ticket];

    assert(q);
    s->sent[ticket] = NULL;
    q->state = QUERY_DONE;
    return q;
}

void shipper_reply(struct shipper *s, instant now, unsigned ticket,
                   enum status status, struct slice value)
{
    struct query *q = end_query(s, ticket);

    if (status == STATUS_OK && q->kind == QUERY_CUTS)
        take_cuts(s, now, value);
    else if (status == STATUS_OK && q->kind == QUERY_PAGE)
        status = take_page(s, q->source, value);
    else if (status == STATUS_OK)
        status = take_seal(s, q, value);

    if (status == STATUS_OK) {
        q->backoff = MS(0);
    } else if (status == STATUS_COMPACTED) {
        set_broken(s, q->source, "has discarded changes that are not archived");
    } else if (status == STATUS_NOT_FOUND) {
        set_broken(s, q->source, q->source ? rolled_back : "stopped archiving");
    } else {
        q->backoff.ms =
            MIN_OF(2 * q->backoff.ms + RETRY_MIN_MS, (uint64_t)RETRY_MAX_MS);
        q->not_before = instant_add(now, q->backoff);
        q->state = QUERY_WANTED;
    }
}

void shipper_group_removed(struct shipper *s, unsigned ticket)
{
    end_query(s, ticket)->source->removed = true;
}

/* ---- merging ---- */

/* Returns true if every group has its next row at hand, or has no more. */
static bool can_merge(struct shipper *s)
{
    for (unsigned i = 0; i < s->source_count; i++)
        for (unsigned kind = 0; kind < QUERY_CUTS; kind++)
            if (s->sources[i].queries[kind].state != QUERY_DONE)
                return false;
    /* A removed group is not missed if others had all slots at both cuts. */
    for (unsigned i = 0; i < s->source_count; i++) {
        const struct source *source = &s->sources[i];
        if (source->removed && (source->has_slots || source->page.size))
            set_broken(s, source, "was removed with changes not archived");
    }
    for (unsigned kind = 0; kind <= QUERY_SEAL; kind++)
        if (slot_set_count(&s->covered[kind]) != SLOT_COUNT)
            set_broken(s, NULL, "has no history for some slots");
    return !s->broken[0];
}

/* Ties go to the lower group, so that the order does not depend on paging. */
static bool precedes(const struct source *a, const struct source *b)
{
    int order = b ? archive_image_compare(&a->row, &b->row) : -1;

    if (b && PLANTED(MERGE_BY_SLOT))
        order = a->row.slot - b->row.slot;
    return order ? order < 0 : a < b;
}

static struct source *lowest(struct shipper *s, const struct source *except)
{
    struct source *best = NULL;

    for (unsigned i = 0; i < s->source_count; i++) {
        struct source *source = &s->sources[i];
        if (source != except && source->has_row && precedes(source, best))
            best = source;
    }
    return best;
}

static void add_row(struct shipper *s, const struct archive_image *row)
{
    struct copy_item item = row->item;
    size_t before = s->items.size;

    if (!archive_image_admit(&s->flushes, row))
        return;
    if (item.kind == COPY_FLUSH) {
        item.value = slice_str("");
        s->log.flushes++;
    }
    s->log.bits += item.kind == COPY_BITS;
    item.mark = row->slot;
    copy_item_append(&item, &s->items);
    s->log.items++;
    s->log.bytes += s->items.size - before;
    if (item.key.size && copy_item_is_counted(&item)) {
        s->log.deletes += item.kind == COPY_GONE;
        s->log.puts += item.kind != COPY_GONE;
    }
}

enum merged { MERGED_WAITING, MERGED_PART, MERGED_ALL };

static enum merged merge(struct shipper *s)
{
    struct source *source;

    if (!s->source_count || !can_merge(s))
        return MERGED_WAITING;
    while ((source = lowest(s, NULL))) {
        const struct source *rival = lowest(s, source);
        do {
            if (s->items.size >= ARCHIVE_PART_BYTES)
                return MERGED_PART;
            add_row(s, &source->row);
            next_row(source);
        } while (source->has_row && precedes(source, rival));
        if (source->queries[QUERY_PAGE].state != QUERY_DONE)
            return MERGED_WAITING;
    }
    return MERGED_ALL;
}

/* ---- files ---- */

/* The cluster discards what is reported as durable. So each later cut that was
 * handed out must be in the ring, in order, and the first file is unstored. */
static void check_uploads(const struct shipper *s)
{
    uint64_t sequence = s->durable.sequence;
    size_t bytes = 0;

    assert(s->upload_count <= ARCHIVE_UPLOADS_MAX);
    for (unsigned i = 0; i < s->upload_count; i++) {
        const struct upload *u =
            &s->uploads[(s->upload_first + i) % ARCHIVE_UPLOADS_MAX];

        assert(i || !u->stored);
        assert(!u->cut.sequence || u->cut.sequence == sequence + 1);
        sequence += u->cut.sequence != 0;
        bytes += u->stored ? 0 : u->size;
    }
    assert(sequence == s->previous.sequence);
    assert(bytes == s->upload_bytes);
}

bool shipper_next_file(struct shipper *s, struct shipper_file *file)
{
    struct upload upload = {0};
    enum merged merged;

    if (s->upload_count == ARCHIVE_UPLOADS_MAX ||
        s->upload_bytes >= SHIPPER_UPLOAD_BYTES)
        return false;
    merged = merge(s);
    if (merged == MERGED_WAITING)
        return false;
    if (merged == MERGED_ALL && s->log.parts && s->upload_count)
        return false; /* a log file vouches for its parts */
    assert(!s->broken[0]);
    assert(s->log.previous_id == s->previous.id);
    file->bytes = (struct buf){0};
    if (merged == MERGED_PART) {
        uint64_t part = s->log.parts++;
        file->name = archive_part_name(s->timeline, s->log.sequence, part);
        archive_part_encode(&s->log, part, buf_slice(&s->items), &file->bytes);
    } else {
        bool changed = s->cut.catalog_sequence == s->cut.sequence;
        file->name = archive_log_name(s->timeline, s->log.sequence);
        archive_log_encode(&s->log, changed ? s->cut.catalog : slice_str(""),
                           buf_slice(&s->items), &file->bytes);
        end_cut(s);
        upload.cut = s->previous;
        next_cut(s);
    }
    buf_clear(&s->items);
    upload.size = file->bytes.size;
    file->ticket = (s->upload_first + s->upload_count++) % ARCHIVE_UPLOADS_MAX;
    s->uploads[file->ticket] = upload;
    s->upload_bytes += upload.size;
    check_uploads(s);
    return true;
}

void shipper_stored(struct shipper *s, unsigned ticket)
{
    assert(!s->uploads[ticket].stored);
    s->uploads[ticket].stored = true;
    s->upload_bytes -= s->uploads[ticket].size;
    while (s->upload_count && s->uploads[s->upload_first].stored) {
        if (s->uploads[s->upload_first].cut.sequence)
            s->durable = s->uploads[s->upload_first].cut;
        s->upload_first = (s->upload_first + 1) % ARCHIVE_UPLOADS_MAX;
        s->upload_count--;
    }
    check_uploads(s);
}

struct archive_point shipper_durable(const struct shipper *s)
{
    return PLANTED(PROGRESS_NOT_DURABLE) ? s->previous : s->durable;
}

const char *shipper_broken(const struct shipper *s)
{
    return s->broken[0] ? s->broken : NULL;
}
