/* reclaim.c - see reclaim.h. */
#include "node/machine/state/reclaim.h"

#include "node/machine/machine.h"
#include "node/machine/state/tree_owner.h"

/* Bounds the bytes of pages that a scan reads just to learn their numbers. */
enum { SEEN_BYTES_MAX = 4 << 20 };

/* ---- encoding ranges of pages to delete ---- */

void reclaim_add(struct buf *out, const struct reclaim_line *l)
{
    buf_u32(out, l->keyspace);
    buf_u64(out, l->tree);
    buf_u64(out, l->version);
    buf_u32(out, l->first);
    buf_u32(out, l->count);
    buf_u8(out, l->last);
}

bool reclaim_next(struct reader *r, struct reclaim_line *out)
{
    uint8_t last;

    if (r->failed || !reader_left(r))
        return false;
    out->keyspace = reader_u32(r);
    out->tree = reader_u64(r);
    out->version = reader_u64(r);
    out->first = reader_u32(r);
    out->count = reader_u32(r);
    last = reader_u8(r);
    out->last = last;
    r->failed |= last > 1 || !out->tree || out->count > UINT32_MAX - out->first;
    return !r->failed;
}

bool reclaim_check(struct slice lines)
{
    struct reader r = reader_of(lines);
    struct reclaim_line line;

    while (reclaim_next(&r, &line))
        ;
    return !r.failed;
}

/* ---- the pages of one tree ---- */

struct reclaim_scan {
    const struct copy_source *in;
    struct buf *out;
    unsigned work;
    size_t seen;      /* bytes of pages scanned */
    struct buf key;   /* key of the current dead-tree or owner record */
    uint32_t page;    /* next page number of the current tree */
    enum status status;
};

static bool is_enough(const struct reclaim_scan *k)
{
    return k->work >= RECLAIM_WORK_MAX || k->seen >= SEEN_BYTES_MAX;
}

/* Adds one range to delete for each run of consecutive page numbers. */
static void add_singly(struct reclaim_scan *k, struct reclaim_line l,
                       const uint32_t *pages, unsigned n, bool last)
{
    l.first = n ? pages[0] : 0;
    for (unsigned i = 0; i < n; i++) {
        if (pages[i] != l.first + l.count) {
            reclaim_add(k->out, &l);
            l.first = pages[i];
            l.count = 0;
        }
        l.count++;
    }
    l.last = last;
    reclaim_add(k->out, &l);
    k->work += n + 2;
    k->page = l.first + l.count;
}

/* Adds a batch of the tree's pages from k->page on, whose numbers may be
 * sparse. Returns true if no pages remain. */
static bool add_some(struct reclaim_scan *k, struct reclaim_line l)
{
    const struct copy_source *in = k->in;
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    uint32_t pages[RECLAIM_SINGLY_MAX], page = 0;
    unsigned n = 0;
    bool more;

    in->seek(in->of, layout_page_key(key, l.keyspace, l.tree, k->page));
    while ((more = tree_page_here(in, l.keyspace, l.tree, &page)) &&
           n < RECLAIM_SINGLY_MAX && k->seen < SEEN_BYTES_MAX) {
        if (page == UINT32_MAX) {
            k->status = STATUS_CORRUPT;
            return false;
        }
        pages[n++] = page;
        k->seen += in->size(in->of);
        in->next(in->of);
    }
    if (!more || n < RECLAIM_SINGLY_MAX ||
        page - pages[0] >= RECLAIM_RANGE_MAX) {
        add_singly(k, l, pages, n, !more);
        return !more;
    }
    l.first = pages[0];
    l.count = MIN_OF((uint32_t)RECLAIM_RANGE_MAX, UINT32_MAX - l.first);
    reclaim_add(k->out, &l);
    k->work += RECLAIM_SINGLY_MAX;
    k->page = l.first + l.count;
    return false;
}

/* Adds a tree's pages for deletion. Returns true if all were added; the
 * iterator is then past k->key. */
static bool add_tree(struct reclaim_scan *k, struct reclaim_line l)
{
    while (k->status == STATUS_OK && !is_enough(k)) {
        if (!add_some(k, l))
            continue;
        buf_u8(&k->key, 0);
        k->in->seek(k->in->of, buf_slice(&k->key));
        k->key.size--;
        return true;
    }
    return false;
}

/* ---- scans; a cursor is a record's key plus a u32be page number ---- */

static void begin(struct reclaim_scan *k, struct slice from, size_t key_size)
{
    if (from.size == key_size + 4) {
        k->page = get_be32(from.data + key_size);
        from.size = key_size;
    }
    buf_append(&k->key, from.data, from.size);
    k->in->seek(k->in->of, from);
}

/* Returns true and sets k->key if the iterator is at a record of this kind. */
static bool is_at(struct reclaim_scan *k, uint8_t kind, size_t key_size)
{
    struct slice key;

    if (!k->in->key(k->in->of, &key) || key.data[0] != kind) {
        buf_clear(&k->key);
        return false;
    }
    if (key.size != key_size) {
        k->status = STATUS_CORRUPT;
        return false;
    }
    if (!slice_equal(key, buf_slice(&k->key)))
        k->page = 0;
    buf_clear(&k->key);
    buf_append(&k->key, key.data, key.size);
    return true;
}

static enum status end(struct reclaim_scan *k, size_t begun, struct buf *next)
{
    buf_clear(next);
    if (k->status != STATUS_OK) {
        k->out->size = begun;
    } else if (k->key.size) {
        buf_append(next, k->key.data, k->key.size);
        put_be32(buf_grow(next, 4), k->page);
    }
    buf_release(&k->key);
    return k->status;
}

static enum status walk_dead(const struct copy_source *in, struct slice from,
                             struct buf *out, struct buf *next)
{
    struct reclaim_scan k = {.in = in, .out = out};
    size_t begun = out->size;

    begin(&k, from, LAYOUT_DEAD_KEY_BYTES);
    while (is_at(&k, LAYOUT_DEAD, LAYOUT_DEAD_KEY_BYTES) &&
           add_tree(&k, (struct reclaim_line){
                            .version = get_be64(k.key.data + 1),
                            .keyspace = get_be32(k.key.data + 9),
                            .tree = get_be64(k.key.data + 13)}))
        ;
    return end(&k, begun, next);
}

enum status reclaim_slots(const struct copy_source *in,
                          const uint8_t slots[MOVE_SLOT_BYTES],
                          struct slice from, struct buf *out, struct buf *next)
{
    struct reclaim_scan k = {.in = in, .out = out};
    struct tree_owner o = {0};
    size_t begun = out->size;
    unsigned seen = 0, read = 0;
    bool waits = false;
    uint64_t version;

    begin(&k, from, LAYOUT_OWNER_KEY_BYTES);
    while (is_at(&k, LAYOUT_OWNER, LAYOUT_OWNER_KEY_BYTES) &&
           seen++ < COPY_KEYS_MAX && read < RECLAIM_OWNERS_MAX) {
        enum status st =
            tree_owner_parse(&o, buf_slice(&k.key), in->value(in->of));
        if (st == STATUS_OK && move_has(slots, o.slot)) {
            st = tree_owner_lives(&o, in, &version);
            read++;
        }
        if (st == STATUS_OK) {
            in->next(in->of);
            continue;
        }
        k.status =
            st == STATUS_NOT_FOUND ? tree_owner_is_staging(&o, in, &waits) : st;
        if (waits || /* at the cursor, since the round may yet be aborted */
            !add_tree(&k, (struct reclaim_line){.keyspace = o.keyspace,
                                                .tree = o.tree}))
            break;
    }
    tree_owner_release(&o);
    return end(&k, begun, next);
}

enum status reclaim_run(const struct copy_source *in, struct slice from,
                        struct buf *out, struct buf *next)
{
    uint8_t slots[SLOT_TABLE_BYTES];
    enum status st = STATUS_CORRUPT;
    struct slice record;
    size_t size;

    if (from.size && from.data[0] == LAYOUT_DEAD)
        return walk_dead(in, from, out, next);
    buf_clear(next);
    if (in->get(in->of, layout_single_key(LAYOUT_SLOTS), &record, &size))
        st = machine_load_slots(slots, record);
    /* Wait at the cursor. Skipping the slot would miss its dead trees. */
    if (st == STATUS_OK && open_slot_torn(open_slot_stored(record)).now &&
        !PLANTED(OPEN_SLOT_AUDITED)) {
        memmove(buf_grow(next, from.size), from.data, from.size);
        return STATUS_OK;
    }
    if (PLANTED(AUDIT_NOT_OWNED))
        memset(slots, 0xff, sizeof slots);
    return st == STATUS_OK ? reclaim_slots(in, slots, from, out, next) : st;
}
