/* copy_run.c - see copy_run.h. */
#include "node/machine/move/copy_run.h"

#include "node/machine/history/image_row.h"
#include "node/machine/machine_state.h"
#include "node/machine/state/sessions.h"
#include "node/machine/state/tree_owner.h"
#include "node/store/layout.h"
#include "proto/base/planted.h"
#include "proto/call/eval.h"
#include "proto/slot.h"

enum {
    SESSION_HEADER = 24, /* header of a session record (sessions.h) */
    RESULT_HEADER = 20,  /* header of each cached reply in it */
};

struct run {
    const struct copy_source *in;
    const struct copy_request *ask;
    struct move move;      /* the move's state in the view */
    uint64_t clock;
    struct buf *out;
    size_t begun, bytes;   /* the page's offset in `out`, and size limit */
    uint32_t items;
    /* 1 if the first item is a client's acknowledgement (COPY_CLIENT), which
     * may repeat the end of the previous page. */
    uint32_t again;
    uint32_t mark;         /* copy pass in which the next items changed, or 0 */
    /* Client of the last session seen, if `has_client`. */
    uint8_t client[16];
    uint64_t acknowledged;
    bool has_client;
    bool full;
    struct tree_owner owner; /* the tree last examined */
    bool wanted;           /* that tree is live and in a moving slot */
    uint64_t version;      /* version of that tree's key */
    struct buf page;       /* scratch: the value of a page's item */
    enum status status;
};

static bool find(const struct copy_source *in, struct slice key,
                 struct slice *value)
{
    size_t size;

    return in->get(in->of, key, value, &size);
}

/* For a backup, selects all of the group's slots for copying, as if they were
 * being moved and no longer took writes. */
static enum status load_owned_slots(struct run *r, uint64_t index)
{
    struct slice slots;
    enum status st;

    if (!find(r->in, layout_single_key(LAYOUT_SLOTS), &slots))
        return STATUS_CORRUPT;
    st = machine_load_slots(r->move.slots, slots);
    if (st == STATUS_OK)
        r->move.version = machine_version_at(slots, index);
    r->move.phase = MOVE_FROZEN;
    return st;
}

/* Loads the view's clock and move state, and checks them against the
 * request. */
static enum status load_view(struct run *r)
{
    struct group_record record;
    struct slice value;
    enum status st;

    if (!find(r->in, layout_single_key(LAYOUT_GROUP), &value))
        return STATUS_CORRUPT;
    st = group_record_decode(value, &record);
    if (st != STATUS_OK)
        return st;
    r->clock = record.clock_ms;
    if (r->ask->owned)
        return load_owned_slots(r, record.applied_index);
    if (!find(r->in, layout_single_key(LAYOUT_MOVE), &value))
        return STATUS_NOT_MET;
    st = move_decode(value, &r->move);
    if (st != STATUS_OK)
        return st;
    return (r->move.phase == MOVE_OUT || r->move.phase == MOVE_FROZEN) &&
                   r->move.id == r->ask->move &&
                   (r->move.pass == r->ask->pass || PLANTED(PAGE_BEFORE_PASS))
               ? STATUS_OK
               : STATUS_NOT_MET;
}

/* Adds an item, or returns false if the page is full. The first item always
 * fits. So does the second if the first is a client's acknowledgement, which
 * may be a repeat; otherwise the page would make no progress. */
static bool add(struct run *r, enum copy_kind kind, struct slice key,
                struct slice value)
{
    const struct copy_item i = {kind, r->mark, key, value};
    size_t size = r->out->size - r->begun;

    if (r->items > r->again &&
        size + COPY_ITEM_BYTES + key.size + value.size > r->bytes) {
        r->full = true;
        return false;
    }
    copy_item_append(&i, r->out);
    if (!r->items++)
        r->again = kind == COPY_CLIENT;
    return true;
}

/* Adds the scan's position, even beyond the usual page size. If it does not fit
 * after a very large record, the next page continues from that record's key. */
static void add_here(struct run *r, struct slice key)
{
    r->bytes = PLANTED(PAGE_BEYOND_LIMIT) ? SIZE_MAX : COPY_PAGE_BYTES_MAX;
    add(r, COPY_HERE, key, slice_of("", 0));
}

/* ---- cached replies ---- */

/* Returns the key of a copied session item: the session record's key, followed
 * by the number `n` of its cached replies examined so far. */
static struct slice item_key(uint8_t at[SESSION_KEY_BYTES + 2],
                             struct slice key, unsigned n)
{
    memcpy(at, key.data, SESSION_KEY_BYTES);
    at[SESSION_KEY_BYTES] = (uint8_t)(n >> 8);
    at[SESSION_KEY_BYTES + 1] = (uint8_t)n;
    return slice_of(at, SESSION_KEY_BYTES + 2);
}

/* Adds an item that says which replies the session record's client has
 * acknowledged, according to its newest record. This stands in for replies
 * already deleted from this snapshot, even if later pages use an older one.
 * Moves the iterator. */
static bool add_client(struct run *r, struct slice key, unsigned done)
{
    uint8_t last[SESSION_KEY_BYTES], at[SESSION_KEY_BYTES + 2];
    struct slice found, value;

    if (r->has_client && !memcmp(r->client, key.data + 1, 16))
        return true;
    memcpy(last, key.data, 17);
    memset(last + 17, 0xff, sizeof last - 17);
    r->in->seek_back(r->in->of, slice_of(last, sizeof last));
    memcpy(r->client, key.data + 1, 16);
    r->acknowledged = 0;
    r->has_client = true;
    if (!r->in->key(r->in->of, &found) || found.size != SESSION_KEY_BYTES ||
        memcmp(found.data, key.data, 17))
        return true; /* the client's session has expired or ended */
    value = r->in->value(r->in->of);
    if (value.size < SESSION_HEADER)
        return true; /* not a client's record */
    r->acknowledged = get_u64(value.data + 8);
    r->has_client = add(r, COPY_CLIENT, item_key(at, key, done),
                        slice_of(value.data + 8, 16));
    return r->has_client;
}

/* Adds the record's cached replies from index `done` on, except acknowledged or
 * expired ones. */
static bool add_results(struct run *r, struct slice key, struct slice value,
                        unsigned done)
{
    struct reader in = reader_of(value);
    unsigned n = get_u16(value.data + 2);
    uint8_t at[SESSION_KEY_BYTES + 2];
    struct buf item = {0};
    bool room = true;

    reader_bytes(&in, SESSION_HEADER);
    for (unsigned i = 0; i < n && room && !in.failed; i++) {
        struct slice head = reader_bytes(&in, RESULT_HEADER);
        struct slice reply;
        if (in.failed)
            break;
        reply = reader_bytes(&in, get_u32(head.data + 16));
        if (i < done || get_u64(head.data) < r->acknowledged ||
            get_u64(head.data + 8) < r->clock)
            continue;
        buf_clear(&item);
        buf_append(&item, head.data, 16);
        buf_append(&item, reply.data, reply.size);
        room = add(r, COPY_RESULT, item_key(at, key, i + 1), buf_slice(&item));
    }
    buf_release(&item);
    if (in.failed)
        r->status = STATUS_CORRUPT;
    return room && !in.failed;
}

/* Copies a session record, if it still exists. `key` must not borrow from the
 * iterator. */
static bool take_session(struct run *r, struct slice key, unsigned done)
{
    struct slice value;

    if (!add_client(r, key, done))
        return false;
    if (!find(r->in, key, &value) || value.size < SESSION_HEADER)
        return true;
    return add_results(r, key, value, done);
}

/* ---- trees ---- */

/* Returns the key of the item that says which user key owns a tree. */
static struct slice tree_key(uint8_t at[LAYOUT_PAGE_KEY_BYTES],
                             const struct tree_owner *o)
{
    return slice_of(layout_page_key(at, o->keyspace, o->tree, 0).data,
                    COPY_TREE_KEY_BYTES);
}

/* Loads the record that names a tree's user key into r->owner, and sets
 * r->wanted if the tree must be copied. */
static void load_tree(struct run *r, struct slice key, struct slice value)
{
    enum status st = tree_owner_parse(&r->owner, key, value);

    if (st == STATUS_OK)
        st = move_has(r->move.slots, r->owner.slot)
                 ? tree_owner_lives(&r->owner, r->in, &r->version)
                 : STATUS_NOT_FOUND;
    r->wanted = st == STATUS_OK;
    if (st != STATUS_OK && st != STATUS_NOT_FOUND)
        r->status = st;
}

/* Adds one page of the tree r->owner. */
static bool add_page(struct run *r, struct slice key, struct slice page)
{
    buf_clear(&r->page);
    buf_u16(&r->page, r->owner.slot);
    buf_append(&r->page, page.data, page.size);
    return add(r, COPY_RECORD, key, buf_slice(&r->page));
}

/* Adds the tree r->owner, as far as it is after cursor `at`. Moves the
 * iterator. */
static bool add_tree(struct run *r, struct slice at)
{
    const struct tree_owner *o = &r->owner;
    bool same = r->version <= r->ask->known;
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    uint32_t page;

    if (slice_compare(tree_key(key, o), at) > 0 &&
        !add(r, same ? COPY_SAME : COPY_RECORD, tree_key(key, o),
             buf_slice(&o->value)))
        return false;
    if (same)
        return true;
    r->in->seek(r->in->of,
                slice_compare(tree_key(key, o), at) > 0 ? tree_key(key, o)
                                                        : at);
    for (; tree_page_here(r->in, o->keyspace, o->tree, &page);
         r->in->next(r->in->of)) {
        struct slice here = layout_page_key(key, o->keyspace, o->tree, page);
        if (!slice_equal(here, at) &&
            !add_page(r, here, r->in->value(r->in->of)))
            return false;
    }
    return true;
}

/* Seeks to the tree's owner record, or past it if `behind` is set. */
static void seek_owner(struct run *r, uint32_t keyspace, uint64_t tree,
                       bool behind)
{
    uint8_t key[LAYOUT_OWNER_KEY_BYTES + 1] = {0};

    layout_owner_key(key, keyspace, tree);
    r->in->seek(r->in->of, slice_of(key, LAYOUT_OWNER_KEY_BYTES + behind));
}

/* Copies the large collections' trees after cursor `at`, as the last part of
 * the initial full copy. Returns true if none remain. */
static bool walk_trees(struct run *r, struct slice at)
{
    const struct tree_owner *o = &r->owner;
    uint8_t place[LAYOUT_PAGE_KEY_BYTES];
    struct slice key;

    if (at.size >= COPY_TREE_KEY_BYTES && at.data[0] == LAYOUT_PAGE)
        seek_owner(r, get_be32(at.data + 1), get_be64(at.data + 5), false);
    else
        seek_owner(r, 0, 0, false);
    for (unsigned n = 1;
         r->in->key(r->in->of, &key) && key.data[0] == LAYOUT_OWNER; n++) {
        load_tree(r, key, r->in->value(r->in->of));
        if (r->status != STATUS_OK || (r->wanted && !add_tree(r, at)))
            return false;
        if (n == COPY_KEYS_MAX ||
            (r->in->enough && n % 64 == 0 && r->in->enough(r->in->of))) {
            add_here(r,
                     layout_page_key(place, o->keyspace, o->tree, UINT32_MAX));
            return false;
        }
        if (r->wanted)
            seek_owner(r, o->keyspace, o->tree, true);
        else
            r->in->next(r->in->of);
    }
    return true;
}

/* Copies a changed tree or page of a large collection. Trees that no key refers
 * to are skipped, because the target's garbage collection deletes what it has
 * received of them (reclaim.h). */
static bool take_marked_tree(struct run *r, struct slice key)
{
    uint8_t at[LAYOUT_OWNER_KEY_BYTES];
    struct slice owner, value;
    uint32_t keyspace;
    uint64_t tree;

    if (key.size != COPY_TREE_KEY_BYTES && key.size != COPY_PAGE_KEY_BYTES) {
        r->status = STATUS_CORRUPT;
        return false;
    }
    keyspace = get_be32(key.data + 1);
    tree = get_be64(key.data + 5);
    owner = layout_owner_key(at, keyspace, tree);
    if (r->owner.tree != tree || r->owner.keyspace != keyspace) {
        if (!find(r->in, owner, &value))
            return true;
        load_tree(r, owner, value);
    }
    if (!r->wanted)
        return r->status == STATUS_OK;
    if (key.size == COPY_TREE_KEY_BYTES)
        return add(r, COPY_RECORD, key, buf_slice(&r->owner.value));
    return find(r->in, key, &value) ? add_page(r, key, value)
                                    : add(r, COPY_GONE, key, slice_of("", 0));
}

/* ---- pass 1: all records ---- */

/* Returns true if the record belongs to the slots being copied. */
static bool is_moving(struct run *r, struct slice key)
{
    struct slice user_key;
    uint32_t keyspace;
    uint8_t kind;

    r->status = layout_user_key_parse(key, &kind, &keyspace, &user_key);
    if (r->status != STATUS_OK)
        return false;
    /* A backup omits the marker keys that backups write
     * (proto/backup/backup.h). */
    if (r->ask->owned && keyspace == EVAL_STORE_KEYSPACE &&
        !receipt_is_key(user_key) &&
        !slice_equal(user_key, slice_str(EVAL_SCRIPTS_KEY)) &&
        !slice_equal(user_key, slice_str(EVAL_LIBRARIES_KEY)))
        return false;
    return move_has(r->move.slots, slot_in(keyspace, user_key));
}

/* Gets the store key at which the scan resumes and, for a session record, the
 * number of replies already examined. */
static void walk_from(struct run *r, struct buf *from, unsigned *done)
{
    struct slice at = r->ask->at;
    const uint8_t first = LAYOUT_DATA;

    *done = 0;
    buf_clear(from);
    if (at.size <= 4) {
        buf_append(from, &first, 1);
        return;
    }
    at = slice_of(at.data + 4, at.size - 4);
    if (at.data[0] == LAYOUT_SESSION && at.size == SESSION_KEY_BYTES + 2) {
        *done = (unsigned)at.data[SESSION_KEY_BYTES] << 8 |
                at.data[SESSION_KEY_BYTES + 1];
        buf_append(from, at.data, SESSION_KEY_BYTES);
        return;
    }
    buf_append(from, at.data, at.size);
    buf_u8(from, 0);
}

/* Copies the current data record, or only its header if an earlier backup has
 * the value. */
static bool take_data(struct run *r, struct slice key)
{
    struct layout_value v;
    struct slice head;

    if (r->ask->known) {
        head = r->in->head ? r->in->head(r->in->of) : r->in->value(r->in->of);
        r->status = layout_value_parse(head, &v);
        if (r->status != STATUS_OK)
            return false;
        if (v.version <= r->ask->known)
            return add(r, COPY_SAME, key,
                       slice_of(head.data, COPY_VALUE_HEADER_BYTES));
    }
    return add(r, COPY_RECORD, key, r->in->value(r->in->of));
}

/* Handles the iterator's current record; `key` is a copy of its key. Returns
 * false to end the page. */
static bool take(struct run *r, struct slice key, unsigned done)
{
    struct slice value;

    switch (key.data[0]) {
    case LAYOUT_DATA:
        if (is_moving(r, key))
            return take_data(r, key);
        return r->status == STATUS_OK;
    case LAYOUT_FENCE:
        if (is_moving(r, key))
            return add(r, COPY_RECORD, key, r->in->value(r->in->of));
        return r->status == STATUS_OK;
    case LAYOUT_KEYSPACE:
    case LAYOUT_NEXT_TREE:
        value = r->in->value(r->in->of);
        return add(r, COPY_RECORD, key, value);
    case LAYOUT_SESSION:
        if (key.size != SESSION_KEY_BYTES) {
            r->status = STATUS_CORRUPT;
            return false;
        }
        return take_session(r, key, done);
    default:
        return true;
    }
}

/* Advances past `key`, skipping the eviction index and parts of large
 * values. */
static void advance_past(struct run *r, struct slice key)
{
    const uint8_t sessions = LAYOUT_SESSION;
    struct slice at;

    if (key.data[0] == LAYOUT_SESSION && /* the iterator may have moved */
        !(r->in->key(r->in->of, &at) && slice_equal(at, key)))
        r->in->seek(r->in->of, key);
    if (r->in->key(r->in->of, &at) && slice_equal(at, key))
        r->in->next(r->in->of);
    if (r->in->key(r->in->of, &at) &&
        (at.data[0] == LAYOUT_EVICTION || at.data[0] == LAYOUT_PART))
        r->in->seek(r->in->of, slice_of(&sessions, 1));
}

/* Scans everything but trees. Returns true if it reached the end. */
static bool walk(struct run *r)
{
    struct buf key = {0}, seen = {0};
    uint32_t items = 0;
    struct slice at;
    unsigned done, n = 0;
    bool ended = false;

    walk_from(r, &key, &done);
    r->in->seek(r->in->of, buf_slice(&key));
    for (;;) {
        items = r->items;
        ended = !r->in->key(r->in->of, &at) || at.data[0] > LAYOUT_SESSION;
        if (ended || n++ == COPY_KEYS_MAX ||
            (r->in->enough && n % 256 == 0 && r->in->enough(r->in->of)))
            break;
        if (!slice_equal(at, buf_slice(&key)))
            done = 0; /* the partly copied record was deleted */
        buf_clear(&key);
        buf_append(&key, at.data, at.size);
        if (!take(r, buf_slice(&key), done))
            break;
        done = 0;
        buf_clear(&seen);
        buf_append(&seen, key.data, key.size);
        advance_past(r, buf_slice(&key));
    }
    /* Save the position, so that skipped keys are not scanned again. After a
     * partly copied record, the last item already is the position. */
    if (!ended && r->status == STATUS_OK && seen.size && items == r->items)
        add_here(r, buf_slice(&seen));
    buf_release(&key);
    buf_release(&seen);
    return ended && r->status == STATUS_OK;
}

/* Fills a page of the initial full copy. Returns true if that is complete. */
static bool first_pass(struct run *r)
{
    struct slice at = r->ask->at;

    at = at.size > 4 ? slice_of(at.data + 4, at.size - 4) : slice_of("", 0);
    if (at.size && at.data[0] == LAYOUT_PAGE)
        return walk_trees(r, at);
    return walk(r) && walk_trees(r, slice_of("", 0));
}

/* ---- later passes: records marked as changed ---- */

/* Lists up to `max` marks (notes that a record changed during the move), from
 * the key `from` to before copy pass `end`, each as u32 size | key. Returns
 * true if there are no more. */
static bool marks(const struct copy_source *in, struct slice from, uint32_t end,
                  unsigned max, struct buf *out, uint32_t *n)
{
    struct slice at;

    *n = 0;
    in->seek(in->of, from);
    while (in->key(in->of, &at) && at.data[0] == LAYOUT_MARK && at.size > 5 &&
           get_be32(at.data + 1) < end) {
        if (*n == max)
            return false;
        ++*n;
        buf_u32(out, (uint32_t)at.size);
        buf_append(out, at.data, at.size);
        in->next(in->of);
    }
    return true;
}

/* Copies the current state of a changed record, which may be its deletion. */
static bool take_marked(struct run *r, struct slice key, unsigned done)
{
    struct slice value, at;

    if (key.data[0] == LAYOUT_SESSION && key.size == SESSION_KEY_BYTES)
        return take_session(r, key, done);
    if (key.data[0] == LAYOUT_PAGE)
        return take_marked_tree(r, key);
    if (find(r->in, key, &value))
        return add(r, COPY_RECORD, key, value);
    if (key.data[0] != LAYOUT_KEYSPACE)
        return add(r, COPY_GONE, key, slice_of("", 0));
    /* The keyspace has no record of its own, so copy the next keyspace record:
     * a range of purged keyspaces has only one, stored under its last ID. */
    r->in->seek(r->in->of, key);
    return !r->in->key(r->in->of, &at) || at.data[0] != LAYOUT_KEYSPACE ||
           add(r, COPY_RECORD, at, r->in->value(r->in->of));
}

/* Gets the key at which the scan of the list of changed records resumes. */
static void marks_from(struct run *r, struct buf *from, unsigned *done)
{
    walk_from(r, from, done);
    if (r->ask->at.size <= 4) {
        buf_clear(from);
        buf_u8(from, LAYOUT_MARK);
        put_be32(buf_grow(from, 4), r->move.done);
        return;
    }
    buf_grow(from, 5);
    memmove(from->data + 5, from->data, from->size - 5);
    from->data[0] = LAYOUT_MARK;
    memcpy(from->data + 1, r->ask->at.data, 4);
}

/* Fills a page with records that changed during earlier copy passes. Returns
 * true if none remain. */
static bool later_pass(struct run *r)
{
    struct buf from = {0}, keys = {0};
    struct reader in;
    unsigned done;
    uint32_t n;
    bool all;

    marks_from(r, &from, &done);
    all = marks(r->in, buf_slice(&from), r->move.pass, COPY_MARKS_MAX, &keys,
                &n);
    in = reader_of(buf_slice(&keys));
    while (n--) {
        struct slice mark = reader_bytes(&in, reader_u32(&in));
        struct slice key = slice_of(mark.data + 5, mark.size - 5);
        r->mark = get_be32(mark.data + 1);
        if (!slice_equal(mark, buf_slice(&from)))
            done = 0;
        if (!take_marked(r, key, done)) {
            all = false;
            break;
        }
        done = 0;
        if (!n && !all)
            add_here(r, key);
    }
    buf_release(&from);
    buf_release(&keys);
    return all && r->status == STATUS_OK;
}

/* Estimates the keys and bytes that have changed since this pass began. */
static void count_marks(struct run *r, struct copy_head *h)
{
    uint8_t from[5] = {LAYOUT_MARK};
    struct buf keys = {0};
    struct reader in;
    uint64_t bytes = 0;
    struct slice at;
    uint32_t n;

    put_be32(from + 1, r->move.pass);
    if (!marks(r->in, slice_of(from, sizeof from), UINT32_MAX, COPY_MARKS_MAX,
               &keys, &n))
        while (n < COPY_MARKED_MAX && r->in->key(r->in->of, &at) &&
               at.data[0] == LAYOUT_MARK) {
            n++;
            r->in->next(r->in->of);
        }
    h->marked_keys = n;
    in = reader_of(buf_slice(&keys));
    while (reader_left(&in)) {
        struct slice mark = reader_bytes(&in, reader_u32(&in));
        struct slice key = slice_of(mark.data + 5, mark.size - 5);
        size_t size;
        if (r->in->get(r->in->of, key, NULL, &size))
            bytes += size;
        bytes += key.size;
    }
    h->marked_bytes = (uint32_t)MIN_OF(bytes, (uint64_t)UINT32_MAX);
    buf_release(&keys);
}

/* Returns the flags for what the source's watches need with their changes. */
static unsigned remembers(struct run *r)
{
    struct slice value;
    const unsigned content =
        find(r->in, layout_single_key(LAYOUT_REMEMBER), &value)
            ? machine_remember_content(value, r->clock)
            : 0;

    return (content & CONTENT_PREVIOUS ? COPY_REMEMBERS : 0) |
           (content & CONTENT_DOCUMENTS ? COPY_DOCUMENTS : 0);
}

static uint64_t current_cut(struct run *r)
{
    struct images images = {0};
    struct slice value;

    if (r->status == STATUS_OK && find(r->in, image_state_key(), &value))
        r->status = image_state_decode(value, &images);
    return images_current_cut(&images);
}

enum status copy_run(const struct copy_source *from,
                     const struct copy_request *ask, struct buf *out)
{
    struct run r = {.in = from, .ask = ask, .out = out, .begun = out->size,
                    .bytes = ask->bytes ? ask->bytes : COPY_BYTES};
    struct copy_head h = {.move = ask->move, .pass = ask->pass,
                          .after = copy_cursor_hash(ask->at)};

    r.status = load_view(&r);
    if (r.status == STATUS_OK) {
        buf_grow(out, COPY_HEAD_BYTES);
        h.clock = r.clock;
        h.version = r.move.version;
        if (r.move.phase == MOVE_FROZEN)
            h.flags |= COPY_FROZEN | remembers(&r);
        if (ask->pass == 1 ? first_pass(&r) : later_pass(&r))
            h.flags |= COPY_END;
        if (!ask->owned)
            h.cut = current_cut(&r);
        if (h.flags == COPY_END)
            count_marks(&r, &h);
    }
    if (r.status == STATUS_OK)
        copy_head_write(&h, out->data + r.begun);
    else
        out->size = r.begun;
    move_release(&r.move);
    tree_owner_release(&r.owner);
    buf_release(&r.page);
    return r.status;
}
