/* scratch_trees.c - the trees of a scratch host (scratch_host.h), as a whole.
 *
 * A clone has its own copies of the pages that calls had written, and reads all
 * others from the stored tree, which a scratch host never changes. */
#include "node/machine/calls/scratch_rows.h"

uint64_t scratch_rows_new_tree(struct scratch_host *d, uint64_t base)
{
    if (base) {
        while (d->bases.size < d->trees * sizeof base)
            buf_u64(&d->bases, 0);
        buf_u64(&d->bases, base);
    }
    return UINT64_MAX - ++d->trees;
}

uint64_t scratch_host_base(const struct scratch_host *d, uint64_t tree)
{
    const uint64_t i = UINT64_MAX - 1 - tree;

    if (i >= d->trees)
        return tree;
    return i < d->bases.size / sizeof tree
               ? get_u64(d->bases.data + i * sizeof tree)
               : 0;
}

/* Returns NULL if the row is absent and cannot or must not be added. */
static struct row *row_of(struct scratch_host *d, uint64_t tree, uint32_t page,
                          bool adds)
{
    const uint32_t keyspace = d->setup.keyspace;
    const uint64_t hash = layout_page_hash(d->setup.seed, keyspace, tree, page);
    uint8_t room[LAYOUT_PAGE_KEY_BYTES];
    const struct slice key = layout_page_key(room, keyspace, tree, page);

    return adds ? scratch_rows_add(d, hash, key)
                : scratch_rows_find(d, hash, key);
}

enum status scratch_host_page(struct scratch_host *d, uint64_t tree,
                              uint32_t page, bool reads,
                              struct scratch_host_found *out)
{
    struct row *row = row_of(d, tree, page, reads);
    enum status st = STATUS_OK;

    *out = (struct scratch_host_found){0};
    if (reads)
        st = row ? scratch_rows_load(d, row, HELD_WHOLE) : STATUS_TOO_LARGE;
    else if (!row || !row->now.written)
        st = STATUS_NOT_FOUND;
    if (st != STATUS_OK)
        return st;
    *out = (struct scratch_host_found){slice_of(row->now.data, row->now.have),
                                       row->now.size, row->now.written};
    return row->now.present ? STATUS_OK : STATUS_NOT_FOUND;
}

enum status scratch_rows_clone(struct call *c,
                               const struct layout_collection *head,
                               uint64_t *copy)
{
    struct scratch_host *d = c->on;

    if (d->setup.pages_max != SCRATCH_HOST_ASSIGNED)
        return STATUS_CROSS_GROUP;
    *copy = scratch_rows_new_tree(d, scratch_host_base(d, head->tree));
    for (uint32_t page = 0; page < head->pages; page++) {
        const struct row *from = row_of(d, head->tree, page, false);
        struct row *to;
        uint8_t *at;
        if (!from || !from->now.written)
            continue;
        to = row_of(d, *copy, page, true);
        if (to && !from->now.present) {
            scratch_rows_erase(d, to);
            continue;
        }
        at = to ? scratch_rows_rewrite(d, to, from->now.size, 0) : NULL;
        if (!at)
            return STATUS_TOO_LARGE;
        memcpy(at, from->now.data, from->now.size);
    }
    return STATUS_OK;
}
