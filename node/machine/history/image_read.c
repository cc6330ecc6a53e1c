/* image_read.c - see image_read.h.
 *
 * Rows are stored by cut and then slot, but are sent by slot and then cut. A
 * request usually spans one cut; void cuts add more, which are merged here. A
 * position is the store key of the next row. A row of cached replies can exceed
 * a frame, so a position within one ends with a u16: the replies sent.
 *
 * A cut's flushes are stored last, but are sent first, in a pass of their own.
 * All changes of a filter's page are sent as one item.
 */
#include "node/machine/history/image_read.h"

#include "node/machine/history/image_row.h"
#include "node/machine/standby/torn_read.h"
#include "node/machine/state/sessions.h"
#include "proto/archive/archive.h"
#include "proto/archive/images.h"
#include "proto/backup/page_bits.h"
#include "proto/base/planted.h"

enum { EXHAUSTED = UINT16_MAX };

/* The unread rows of one cut. */
struct run {
    uint64_t cut;
    uint16_t slot; /* of the first, or EXHAUSTED */
};

struct merge {
    const struct copy_source *view;
    const struct archive_request *request;
    struct slice at;        /* the store key in request->at */
    struct image_key start; /* `at` parsed, or zeroed */
    uint16_t replies_sent;  /* of that row */
    uint16_t end;           /* the pass covers the slots below this */
    size_t empty, limit;    /* sizes of the page, in bytes */
    size_t changes;         /* bytes of such rows that were read for it */
    struct buf runs, scratch;
    struct buf bits;        /* set by the changes of one page */
    struct slice key;       /* at the iterator */
    struct image_key row;   /* `key`, parsed */
    enum status status;
};

static enum status read_seal(const struct copy_source *view, uint64_t from,
                             uint64_t to, struct archive_seal *seal)
{
    uint8_t key[IMAGE_CUT_KEY_BYTES];
    struct images state = {0};
    struct slice value;
    size_t size;

    if (view->get(view->of, image_state_key(), &value, &size)) {
        enum status st = image_state_decode(value, &state);
        if (st != STATUS_OK)
            return st;
    }
    if (from < state.trimmed && !PLANTED(TRIM_UNNOTICED))
        return STATUS_COMPACTED;
    if (to > state.sealed)
        return STATUS_NOT_MET;
    if (!view->get(view->of, image_cut_key(key, HISTORY_SEAL, to), &value,
                   &size))
        return STATUS_NOT_FOUND;
    return archive_seal_decode(value, seal);
}

/* Parses the iterator's key. Returns false after the requested cuts. */
static bool load_row(struct merge *m)
{
    uint8_t end[IMAGE_CUT_KEY_BYTES];

    if (m->status != STATUS_OK || !m->view->key(m->view->of, &m->key) ||
        slice_compare(m->key,
                      image_cut_key(end, HISTORY_IMAGE, m->request->to)) >= 0)
        return false;
    m->status = image_key_parse(m->key, &m->row);
    return m->status == STATUS_OK;
}

static bool seek(struct merge *m, uint64_t cut, uint16_t slot)
{
    uint8_t prefix[IMAGE_PREFIX_BYTES];
    struct slice key =
        image_prefix(prefix, &(struct image_key){.cut = cut, .slot = slot});

    if (m->at.size && cut == m->start.cut && slot == m->start.slot)
        key = m->at;
    m->view->seek(m->view->of, key);
    return load_row(m);
}

/* Lists the cuts that have rows from the start position on. */
static void find_runs(struct merge *m)
{
    uint64_t cut = m->request->from;

    while (seek(m, cut, m->start.slot + (cut < m->start.cut))) {
        if (m->row.cut == cut) {
            const struct run run = {cut++, m->row.slot};
            buf_append(&m->runs, &run, sizeof run);
        } else {
            cut = m->row.cut;
        }
    }
}

/* Returns the oldest cut among those with the lowest slot, or NULL. */
static struct run *next_run(const struct merge *m)
{
    struct run *runs = (void *)m->runs.data, *best = NULL;

    for (size_t i = 0; i < m->runs.size / sizeof *runs; i++)
        if (runs[i].slot < (best ? best->slot : m->end))
            best = &runs[i];
    return best;
}

/* Appends a session record (sessions.h) as the items that a slot move uses.
 * Returns false, with the next position in m->scratch, if only some fit. */
static bool append_replies(struct merge *m, struct archive_image *image,
                           struct buf *out)
{
    const unsigned first = slice_equal(m->key, m->at) ? m->replies_sent : 0;
    struct reader in = reader_of(image->item.value);
    uint8_t key[SESSION_KEY_BYTES + 2] = {0};

    reader_u64(&in);
    image->item = (struct copy_item){COPY_CLIENT, 0, slice_of(key, sizeof key),
                                     reader_bytes(&in, 16)};
    memcpy(key, m->row.key.data, MIN_OF(m->row.key.size, sizeof key));
    if (!first && !in.failed)
        archive_image_append(image, out);
    for (unsigned i = 0; !in.failed && reader_left(&in); i++) {
        struct slice head = reader_bytes(&in, 16);
        struct slice reply = reader_bytes(&in, reader_u32(&in));

        if (i < first || in.failed)
            continue;
        buf_clear(&m->scratch);
        if (i > first && out->size + reply.size > m->limit) {
            buf_append(&m->scratch, m->key.data, m->key.size);
            buf_u16(&m->scratch, (uint16_t)i);
            return false;
        }
        buf_append(&m->scratch, head.data, head.size);
        buf_append(&m->scratch, reply.data, reply.size);
        image->item.kind = COPY_RESULT;
        image->item.value = buf_slice(&m->scratch);
        archive_image_append(image, out);
    }
    if (in.failed)
        m->status = STATUS_CORRUPT;
    return true;
}

/* Merges the changes of the page at the iterator, and moves past them. */
static void append_changes(struct merge *m, struct archive_image *image,
                           struct buf *out)
{
    uint8_t prefix[IMAGE_PREFIX_BYTES + LAYOUT_PAGE_KEY_BYTES];

    memcpy(prefix, m->key.data, sizeof prefix);
    buf_clear(&m->bits);
    do {
        const struct slice runs = m->view->value(m->view->of);
        const size_t end = page_bits_end(runs), size = m->bits.size;

        if (end > size)
            memset(buf_grow(&m->bits, end - size), 0, end - size);
        if (end)
            page_bits_apply(runs, m->bits.data);
        else if (runs.size)
            m->status = STATUS_CORRUPT;
        else
            buf_clear(&m->bits);
        m->changes += m->key.size + runs.size;
        m->view->next(m->view->of);
    } while (load_row(m) && image_is_change(&m->row) &&
             !memcmp(m->key.data, prefix, sizeof prefix));
    buf_clear(&m->scratch);
    buf_u16(&m->scratch, image->slot);
    page_bits_encode(NULL, buf_slice(&m->bits), &m->scratch);
    if (m->scratch.size == COPY_PAGE_SLOT_BYTES)
        return;
    image->item = (struct copy_item){
        COPY_BITS, 0,
        slice_of(prefix + IMAGE_PREFIX_BYTES, LAYOUT_PAGE_KEY_BYTES),
        buf_slice(&m->scratch)};
    archive_image_append(image, out);
}

/* Appends the row at the iterator, and moves past it. Returns false as
 * append_replies() does. */
static bool append_row(struct merge *m, struct buf *out)
{
    struct archive_image image = {MIN_OF(m->row.slot, (uint16_t)SLOT_COUNT),
                                  m->row.cut, m->row.since};

    if (image_is_change(&m->row)) {
        append_changes(m, &image, out);
        return true;
    }
    image.item = image_item(&m->row, m->view->value(m->view->of), &m->scratch);
    if (m->row.key.data[0] != LAYOUT_SESSION)
        archive_image_append(&image, out);
    else if (!append_replies(m, &image, out))
        return false;
    m->view->next(m->view->of);
    return true;
}

/* Appends rows, and returns the next position. */
static struct slice append_rows(struct merge *m, struct buf *out)
{
    const struct copy_source *view = m->view;

    for (struct run *run, *last = NULL; (run = next_run(m)); last = run) {
        if (run != last && !seek(m, run->cut, run->slot))
            break; /* a read error, which the caller checks for */
        if (out->size > m->empty &&
            MAX_OF(out->size, m->changes) + view->size(view->of) > m->limit)
            return m->key;
        if (!append_row(m, out))
            return buf_slice(&m->scratch);
        run->slot =
            load_row(m) && m->row.cut == run->cut ? m->row.slot : EXHAUSTED;
    }
    return slice_str("");
}

/* Appends flushes, and then other rows. Returns the next position. */
static struct slice append_passes(struct merge *m, struct buf *out)
{
    m->empty = out->size;
    if (!m->at.size || m->start.slot == IMAGE_SLOT_FLUSH) {
        struct slice next;

        m->start.slot = IMAGE_SLOT_FLUSH;
        m->end = EXHAUSTED;
        find_runs(m);
        next = append_rows(m, out);
        if (next.size)
            return next;
        m->at = slice_str("");
        m->start = (struct image_key){0};
        buf_clear(&m->runs);
    }
    m->end = IMAGE_SLOT_FLUSH;
    find_runs(m);
    return append_rows(m, out);
}

static enum status read_page(const struct copy_source *view,
                             const struct archive_request *request,
                             struct buf *out)
{
    struct merge m = {
        .view = view, .request = request, .at = request->at,
        .limit = request->bytes ? request->bytes : ARCHIVE_PAGE_BYTES};
    struct archive_seal seal;

    if (request->sequence < SERVING_LEVEL_MIN)
        return STATUS_DENIED;
    if (request->from > request->to)
        return STATUS_INVALID;
    if (m.at.size == IMAGE_PREFIX_BYTES + SESSION_KEY_BYTES + 2 &&
        m.at.data[IMAGE_PREFIX_BYTES] == LAYOUT_SESSION) {
        m.at.size -= 2;
        m.replies_sent = get_u16(m.at.data + m.at.size);
    }
    if (m.at.size &&
        (image_key_parse(m.at, &m.start) != STATUS_OK ||
         m.start.cut < request->from || m.start.cut >= request->to))
        return STATUS_INVALID;
    m.status = read_seal(view, request->from, request->to, &seal);
    if (m.status != STATUS_OK)
        return m.status;
    archive_page_begin(seal.id, out);
    archive_page_end(append_passes(&m, out), out);
    buf_release(&m.runs);
    buf_release(&m.scratch);
    buf_release(&m.bits);
    return m.status;
}

enum status image_read(const struct copy_source *view,
                       const struct archive_request *request, struct buf *out)
{
    struct archive_seal seal;
    enum status st;

    if (request->kind == ARCHIVE_TORN)
        return torn_read(view, request->at, out);
    if (request->kind == ARCHIVE_IMAGES)
        return read_page(view, request, out);
    st = read_seal(view, request->to, request->to, &seal);
    if (st == STATUS_OK)
        archive_seal_encode(&seal, out);
    return st;
}
