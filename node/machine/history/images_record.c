/* images_record.c - turns an entry's writes into images. See images.h.
 *
 * Pages do not name their slot, but a command that changes them also writes
 * their key's record, which does. Writes to slots of other groups (IMPORT,
 * DISCARD) and to dead trees (RECLAIM) thus have no images. */
#include <stdlib.h>

#include "node/machine/history/image_row.h"
#include "node/machine/host/overlay.h"
#include "node/machine/machine_state.h"
#include "node/machine/state/tree_owner.h"
#include "proto/backup/page_bits.h"
#include "proto/call/eval.h"
#include "proto/slot.h"

struct tree_slot {
    uint64_t tree;
    uint16_t slot;
    bool filter; /* its pages have changes */
};

struct recording {
    const struct machine *m;
    struct machine_step *s;
    /* The new rows. Adding them to s->set would move what they copy. */
    struct write_set *rows;
    struct image_key at; /* `key` is unused */
    struct buf trees;    /* struct tree_slot */
    struct buf runs;     /* scratch */
    size_t flushed;      /* where this call's flush begins in s->set */
};

static struct slice full_key(struct recording *x, struct slice key)
{
    struct buf *out = &x->s->key;

    buf_clear(out);
    image_prefix(buf_grow(out, IMAGE_PREFIX_BYTES), &x->at);
    buf_append(out, key.data, key.size);
    return buf_slice(out);
}

/* Adds an image, and returns the place for its value. */
static uint8_t *reserve(struct recording *x, struct slice key, size_t size)
{
    uint8_t *at =
        write_set_put_in_place(x->rows, IMAGE_PREFIX_BYTES + key.size, size);

    image_prefix(at, &x->at);
    memcpy(at + IMAGE_PREFIX_BYTES, key.data, key.size);
    return at + IMAGE_PREFIX_BYTES + key.size;
}

static void put_image(struct recording *x, uint16_t slot,
                      const struct write_record *r)
{
    x->at.slot = slot;
    x->at.patch = r->op == WRITE_PATCH;
    if (r->memory)
        write_set_put_far(x->rows, full_key(x, r->key), r->value, r->memory);
    else
        memcpy(reserve(x, r->key, r->value.size), r->value.data, r->value.size);
}

/* Records which key owns a tree. This accompanies every change, so that a
 * receiver can reclaim the pages even if its base lacks the tree. */
static void put_owner(struct recording *x, uint32_t keyspace, uint64_t tree,
                      struct slice user_key, uint8_t type)
{
    const struct tree_slot found = {
        tree, x->at.slot, type == LAYOUT_TYPE_BLOOM && x->m->images.bits};
    uint8_t key[LAYOUT_PAGE_KEY_BYTES], *value;

    layout_page_key(key, keyspace, tree, 0);
    value = reserve(x, slice_of(key, COPY_TREE_KEY_BYTES), 1 + user_key.size);
    value[0] = 0;
    memcpy(value + 1, user_key.data, user_key.size);
    buf_append(&x->trees, &found, sizeof found);
}

/* Deletes an earlier patch, which would override the deadline of a record that
 * is rewritten with the same version. */
static void drop_patch(struct recording *x, const struct write_record *r)
{
    uint64_t version = get_u64(r->value.data + COPY_VALUE_VERSION_AT);

    if (version > machine_version(x->m, x->s->index - 1) && !x->s->patched)
        return;
    x->at.patch = true;
    write_set_delete(x->rows, full_key(x, r->key));
}

/* Returns true for transaction decisions and the marks of backups. */
static bool is_internal(uint32_t keyspace, struct slice user_key)
{
    return keyspace == EVAL_STORE_KEYSPACE &&
           (!receipt_is_key(user_key) || PLANTED(RECEIPT_NOT_IMAGED)) &&
           !slice_equal(user_key, slice_str(EVAL_SCRIPTS_KEY)) &&
           !slice_equal(user_key, slice_str(EVAL_LIBRARIES_KEY));
}

/* Records a write of a key or of its fencing token. */
static void record_key(struct recording *x, const struct write_record *r)
{
    uint32_t keyspace = get_be32(r->key.data + 1);
    struct slice user_key = slice_of(r->key.data + LAYOUT_DATA_PREFIX_BYTES,
                                     r->key.size - LAYOUT_DATA_PREFIX_BYTES);
    uint16_t slot = slot_in(keyspace, user_key);
    uint64_t tree;

    if (!slots_own(x->m->slots, slot) || is_internal(keyspace, user_key) ||
        (r->op == WRITE_PATCH && PLANTED(PATCH_NOT_IMAGED)))
        return;
    put_image(x, slot, r);
    x->s->patched |= r->op == WRITE_PATCH;
    if (r->op != WRITE_PUT || r->key.data[0] != LAYOUT_DATA)
        return;
    if (r->value.data[0] == LAYOUT_VALUE_TYPED &&
        tree_named_by(r->value, &tree) == STATUS_OK && tree)
        put_owner(x, keyspace, tree, user_key, r->value.data[1]);
    drop_patch(x, r);
}

/* Records cached replies. Most are acknowledged and deleted before the next
 * cut. A deletion is not archived, because the receiver infers it. */
static void record_replies(struct recording *x, const struct write_record *r)
{
    x->at.slot = IMAGE_SLOT_ALL;
    x->at.patch = false;
    if (r->op == WRITE_DELETE)
        write_set_delete_once(x->rows, full_key(x, r->key));
    else if (r->value.size > 1) /* not the mark of sessions_widen() */
        put_image(x, IMAGE_SLOT_ALL, r);
}

static int by_tree(const void *a, const void *b)
{
    const struct tree_slot *x = a, *y = b;

    return (x->tree > y->tree) - (x->tree < y->tree);
}

/* Records a write of a filter's page, which ends at `end` in the write set. The
 * change's count orders it: within one call, bits follow whole pages. */
static void put_change(struct recording *x, uint16_t slot,
                       const struct write_record *r, size_t end)
{
    const uint8_t *was =
        end > x->flushed
            ? overlay_before_patches(machine_calls_flushed(x->s), r->key)
            : NULL;
    uint8_t key[IMAGE_CHANGE_KEY_BYTES];
    bool bits;

    buf_clear(&x->runs);
    bits = was && page_bits_encode(was, r->value, &x->runs);
    if (!bits)
        put_image(x, slot, r);
    else if (!x->runs.size)
        return;
    x->at.slot = slot;
    x->at.patch = false;
    memcpy(key, r->key.data, LAYOUT_PAGE_KEY_BYTES);
    put_be64(key + LAYOUT_PAGE_KEY_BYTES, machine_version(x->m, x->s->index));
    put_be32(key + LAYOUT_PAGE_KEY_BYTES + 8, 2 * x->s->recordings + bits);
    write_set_put(x->rows, full_key(x, slice_of(key, sizeof key)),
                  bits ? buf_slice(&x->runs) : slice_str(""));
}

static void record_pages(struct recording *x)
{
    size_t n = x->trees.size / sizeof(struct tree_slot), at = x->s->imaged;
    struct write_record r;
    bool filters = false;

    qsort(x->trees.data, n, sizeof(struct tree_slot), by_tree);
    while (write_set_next(&x->s->set, &at, &r)) {
        struct tree_slot wanted, *found;
        if (r.op == WRITE_DELETE_RANGE || !layout_is_page_key(r.key))
            continue;
        wanted.tree = get_be64(r.key.data + 5);
        found = bsearch(&wanted, x->trees.data, n, sizeof wanted, by_tree);
        if (found && found->filter)
            put_change(x, found->slot, &r, at);
        else if (found)
            put_image(x, found->slot, &r);
        filters |= found && found->filter;
    }
    x->s->recordings += filters;
    buf_release(&x->runs);
}

static void record_writes(struct recording *x)
{
    size_t at = x->s->imaged;
    struct write_record r;

    while (write_set_next(&x->s->set, &at, &r)) {
        if (r.op == WRITE_DELETE_RANGE)
            continue;
        if (r.key.data[0] == LAYOUT_DATA || r.key.data[0] == LAYOUT_FENCE)
            record_key(x, &r);
        else if (r.key.data[0] == LAYOUT_NEXT_TREE)
            put_image(x, IMAGE_SLOT_ALL, &r);
        else if (r.key.data[0] == LAYOUT_SESSION)
            record_replies(x, &r);
    }
    if (x->trees.size)
        record_pages(x);
    buf_release(&x->trees);
}

void images_record(struct machine *m, struct machine_step *s, uint64_t cut)
{
    const size_t flushed = s->set.records.size;

    if (m->images.on && s->unwritten && !PLANTED(IMAGES_PER_STEP))
        machine_calls_write(s, true);
    if (m->images.on && cut >= m->images.trimmed) {
        record_writes(&(struct recording){
            .m = m, .s = s, .rows = &s->images, .flushed = flushed,
            .at = {.cut = cut, .since = m->images.since}});
        if (s->images.records.size)
            m->imaged_ms = s->clock_ms;
        s->uncounted += write_set_bytes(&s->images);
        write_set_append(&s->set, &s->images);
        write_set_clear(&s->images);
    }
    s->imaged = s->set.records.size;
}
