/* split_pages.c - gives a participant a collection as its record and pages
 * (level 9). The replicas then have the same tree as the scratch host.
 *
 * A small collection is one ASSIGN_RECORD. The pages of any other are left to a
 * transfer (transfer.h). The pass does not even read the stored pages of a
 * large one, so its size is not limited. */
#include "node/machine/txn/txn_private.h"

#include <stdlib.h>

#include "node/machine/calls/assign.h"
#include "node/machine/txn/remote_private.h"
#include "node/machine/txn/transfer.h"
#include "proto/base/path_count.h"

enum { SMALL_PAGE_BYTES = 256 }; /* assumed for a page that may be absent */

/* Appends the pages that calls have written to t->written. If `reads_base`, it
 * adds the stored ones too, and the base is no longer needed. */
static enum status collect(struct pass *x, uint64_t tree, bool reads_base,
                           struct transfer *t)
{
    const bool lists_removed = t->base && !reads_base;
    enum status result = STATUS_OK;

    for (uint32_t page = 0; page < t->pages; page++) {
        struct scratch_host_found found;
        enum status st = scratch_host_page(x->context.scratch, tree, page,
                                           reads_base, &found);
        if (st == STATUS_INCOMPLETE) /* go on, so that one fetch gets all */
            result = st;
        else if (st != STATUS_OK && st != STATUS_NOT_FOUND)
            return st;
        else if (st == STATUS_OK || (found.written && lists_removed))
            assign_part_encode(
                &(struct assign_part){page, st ? 1 : (uint32_t)found.size, 0,
                                      st ? slice_str("") : found.record},
                &t->written);
        if (x->bytes + t->written.size > pass_bytes_max(x))
            return t->base ? STATUS_TOO_LARGE : STATUS_NOT_MET;
    }
    if (reads_base)
        t->base = 0;
    return result;
}

/* Records an ASSIGN_RECORD, and returns the size of its piece. */
static size_t record(struct pass *x, const struct scratch_host_change *change,
                     const struct layout_value *v, struct slice pages,
                     uint64_t work)
{
    const struct assign_head head = {ASSIGN_RECORD, true,
                                     {change->events[0], change->events[1]},
                                     v->expire_at_ms};
    struct slice words[4] = {slice_str("assign"), change->key};
    struct buf bytes = {0}, piece = {0};
    struct operation o;

    assign_head_encode(&head, &bytes);
    buf_u64(&piece, 0); /* transfer_finish() sets these two */
    buf_u32(&piece, 0);
    buf_u8(&piece, v->type);
    buf_u16(&piece, v->flags);
    buf_u32(&piece, (uint32_t)v->bytes.size);
    buf_append(&piece, v->bytes.data, v->bytes.size);
    buf_append(&piece, pages.data, pages.size);
    words[2] = buf_slice(&bytes);
    words[3] = buf_slice(&piece);
    buf_clear(&x->value);
    call_encode(&(struct call_words){call_kind(CALL_ASSIGN), words, 4}, 0,
                &x->value, &o);
    split_record(x, &o, work);
    buf_release(&bytes);
    buf_release(&piece);
    return words[3].size;
}

/* Records the call that names the new tree, and adds `t` to the run. Takes its
 * buffers. */
static void add_transfer(struct pass *x,
                         const struct scratch_host_change *change,
                         const struct layout_value *v, struct transfer *t)
{
    struct script_run *r = x->r;
    uint8_t page[LAYOUT_PAGE_KEY_BYTES];
    const struct remote_row *base = remote_tree_of(
        r->remote, layout_page_key(page, r->keyspace, t->base, 0));
    const bool adds = x->adds;
    size_t size;

    x->adds = true;
    x->bytes += t->written.size;
    /* So much work ends the segment, and makes the run `large`. */
    size = record(x, change, v, slice_str(""), UINT32_MAX);
    x->adds = adds;
    if (t->base && !base) /* the round had no memory for its row */
        script_context_too_large(&x->context);
    if (x->context.stop || !remote_group_of(r->remote, change->key, &t->target))
        return;
    t->source = base ? base->group : 0;
    buf_append(&t->key, change->key.data, change->key.size);
    t->piece_end = r->writes[t->target].size;
    t->piece_at = t->piece_end - size;
    t->next = r->transfers;
    r->transfers = memcpy(xmalloc(sizeof *t), t, sizeof *t);
    *t = (struct transfer){0};
}

/* Converts a string of a raised value limit to pages, which arrive at once. As
 * pieces of an ASSIGN, each prefix would be written and shown to watches. */
static enum status page_if_long(struct pass *x, struct slice key)
{
    const struct slice words[] = {slice_str("append"), key, slice_str("")};
    struct scratch_host_found found;

    if (!x->r->limit.peak_steps ||
        !pass_record(x, buf_slice(&x->name), 0, &found) ||
        found.size <= LAYOUT_VALUE_HEADER_BYTES + STRING_DENSE_MAX)
        return STATUS_OK;
    buf_clear(&x->discarded);
    return scratch_host_run(
        x->context.scratch,
        &(struct call_words){call_kind(CALL_APPEND), words, ARRAY_LEN(words)},
        0, x->context.clock_ms, &x->discarded);
}

/* Returns true if the transaction has read so much that it leaves all further
 * stored trees to transfers. One group renames any number without reading
 * them. */
static bool saves_reads(const struct pass *x)
{
    return remote_data_max(x->r->remote) && x->cost > x->r->writes_max;
}

enum status split_pages(struct pass *x,
                        const struct scratch_host_change *change)
{
    const struct script_run *r = x->r;
    struct scratch_host_found found;
    struct layout_collection head;
    struct transfer t = {0};
    struct layout_value v;
    enum status st = STATUS_OK;
    bool small, unread;

    buf_clear(&x->name);
    layout_data_key_append(&x->name, r->keyspace, change->key);
    if (pass_moves_pages(x) && (st = page_if_long(x, change->key)))
        return st;
    if (!pass_moves_pages(x) ||
        !pass_record(x, buf_slice(&x->name), TXN_USUAL_BYTES, &found) ||
        layout_value_parse(found.record, &v) || !v.type ||
        layout_collection_parse(v.flags, v.bytes, &head))
        return STATUS_NOT_MET;
    t.base = scratch_host_base(x->context.scratch, head.tree);
    t.pages = head.pages;
    unread = t.base && saves_reads(x);
    if (!layout_public_type(v.type) && !(v.flags & SPARSE_RECORD_FLAG) &&
        !unread)
        return STATUS_NOT_MET; /* a dense string is sent flat */
    small = !unread && head.bytes <= r->bytes_max &&
            head.pages <= r->bytes_max / SMALL_PAGE_BYTES;
    if (t.base && !small && !r->slow)
        return STATUS_TOO_LARGE; /* it runs again in a round of its own */
    if (!r->lacks || small)
        st = collect(x, head.tree, small && t.base, &t);
    if (st == STATUS_OK && !r->lacks) {
        COUNT_PATH(assign_pages, !t.base && t.written.size <= r->bytes_max);
        if (t.base || t.written.size > r->bytes_max)
            add_transfer(x, change, &v, &t);
        else
            record(x, change, &v, buf_slice(&t.written), 1 + head.pages);
    }
    buf_release(&t.written);
    return st;
}
