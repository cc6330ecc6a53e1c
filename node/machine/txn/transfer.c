/* transfer.c - see transfer.h. Sizes follow the size limit of an entry. */
#include "node/machine/txn/transfer.h"

#include <assert.h>
#include <stdlib.h>

#include "node/machine/calls/assign.h"
#include "proto/base/path_count.h"
#include "proto/op/round.h"

enum {
    /* A batch has at most as many bytes as so many entries, and a page number
     * per so many bytes of one. */
    BATCH_ENTRIES = 4,
    BYTES_PER_NUMBER = 128,
    WINDOW_GROWTH = 16, /* also the first window */
};

static void drop_first(struct script_run *r)
{
    struct transfer *t = r->transfers;

    r->transfers = t->next;
    buf_release(&t->key);
    buf_release(&t->written);
    buf_release(&t->batch);
    buf_release(&t->rewrites);
    free(t);
}

void transfers_free(struct script_run *r)
{
    while (r->transfers)
        drop_first(r);
}

/* ---- calls ---- */

static void add_call(const struct transfer *t, uint8_t form, struct slice piece,
                     struct buf *out)
{
    struct slice words[] = {slice_str("assign"), buf_slice(&t->key), {0},
                            piece};
    struct buf head = {0}, value = {0};
    struct operation o;

    assign_head_encode(&(struct assign_head){.type = form}, &head);
    words[2] = buf_slice(&head);
    call_encode(&(struct call_words){call_kind(CALL_ASSIGN), words, 4}, 0,
                &value, &o);
    operation_encode(&o, out);
    buf_release(&head);
    buf_release(&value);
}

/* Appends a segment with one call, and empties `piece`. A large round has only
 * one transaction, whose place is 0. */
static void add_segment(const struct transfer *t, uint8_t form,
                        struct buf *piece, struct buf *out)
{
    const size_t at = out->size;

    buf_u16(out, 0);
    buf_u32(out, 0);
    add_call(t, form, buf_slice(piece), out);
    put_u32(out->data + at + 2,
            (uint32_t)(out->size - at - SEGMENT_HEADER_BYTES));
    buf_clear(piece);
}

void transfer_new_tree(const struct script_run *r, struct buf *out)
{
    add_call(r->transfers, ASSIGN_PAGES, slice_str(""), out);
}

/* ---- batches ---- */

static uint32_t batch_end(const struct script_run *r)
{
    const struct transfer *t = r->transfers;
    const size_t n = MIN_OF(r->bytes_max / BYTES_PER_NUMBER + 1,
                            (size_t)(t->window ? t->window : WINDOW_GROWTH));

    return t->done + (uint32_t)MIN_OF(n, (size_t)(t->pages - t->done));
}

/* Aims at seven eighths of a batch, going by the last one's `n` page numbers.
 * The source reads all the pages that are named, even if its reply has room
 * for only some. */
static void size_window(const struct script_run *r, uint32_t n)
{
    struct transfer *t = r->transfers;
    const size_t aim = BATCH_ENTRIES * r->bytes_max / 8 * 7;

    t->window = 1 + (uint32_t)(n * aim /
                               MAX_OF(t->batch.size, aim / WINDOW_GROWTH));
}

void transfer_ask(const struct script_run *r, struct buf *out)
{
    const struct transfer *t = r->transfers;
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];

    for (uint32_t page = t->done, end = batch_end(r); page < end; page++) {
        const struct lock_item item = {
            HELD_WHOLE, layout_page_key(key, r->keyspace, t->base, page)};
        lock_item_encode(&item, out);
    }
}

/* Adds page t->done to `piece`, which goes to the batch whenever it is full. */
static void add_page(const struct script_run *r, struct slice page,
                     struct buf *piece)
{
    struct transfer *t = r->transfers;
    struct assign_part p = {t->done, (uint32_t)page.size};

    t->last_page = t->done;
    do {
        p.bytes = slice_of(page.data + p.offset,
                           MIN_OF(page.size - p.offset,
                                  (size_t)ASSIGN_STRING_BYTES));
        if (piece->size && piece->size + p.bytes.size > r->bytes_max / 2)
            add_segment(t, ASSIGN_PAGES, piece, &t->batch);
        if (!piece->size)
            buf_u64(piece, t->tree);
        assign_part_encode(&p, piece);
        p.offset += (uint32_t)p.bytes.size;
    } while (p.offset < p.size);
}

/* Replaces `*page` if the pass has written or removed page t->done. */
static void take_written(struct transfer *t, struct lock_record *page)
{
    struct reader in = reader_of(buf_slice(&t->written));
    struct assign_part p;

    reader_bytes(&in, t->taken);
    if (!assign_part_read(&in, &p) || p.page != t->done)
        return;
    t->taken = t->written.size - reader_left(&in);
    *page = (struct lock_record){
        p.bytes.size == p.size ? LOCK_PRESENT : LOCK_ABSENT, p.size, p.bytes};
}

bool transfer_fill(struct script_run *r, struct slice records)
{
    struct transfer *t = r->transfers;
    const uint32_t first = t->done, end = batch_end(r);
    struct reader in = reader_of(records);
    struct buf piece = {0};

    assert(t->tree && !t->batch.size);
    for (; t->done < end && (!t->base || reader_left(&in)) &&
           t->batch.size < BATCH_ENTRIES * r->bytes_max;
         t->done++) {
        struct lock_record page = {LOCK_ABSENT};
        if (t->base &&
            (!lock_record_read(&in, &page) || page.state == LOCK_ELSEWHERE ||
             page.bytes.size != page.size))
            break;
        take_written(t, &page);
        if (page.state == LOCK_PRESENT)
            add_page(r, page.bytes, &piece);
    }
    if (piece.size) {
        add_segment(t, ASSIGN_PAGES, &piece, &t->batch);
        buf_u64(&piece, t->tree);
        buf_u32(&piece, first);
        buf_u32(&piece, t->done);
        add_segment(t, ASSIGN_REWRITE, &piece, &t->rewrites);
    }
    buf_release(&piece);
    size_window(r, t->done - first);
    return t->done > first;
}

/* The transfers are finished newest first, so the insertion leaves the offsets
 * of the others valid. */
void transfer_finish(struct script_run *r)
{
    const struct transfer *t = r->transfers;
    struct buf *writes = &r->writes[t->target];
    const size_t rest = writes->size - t->piece_end, size = t->rewrites.size;

    assert(t->done == t->pages && !t->batch.size);
    COUNT_PATH(assign_staged, true);
    /* The target refuses a staged tree that lacks `last_page`. If there is no
     * page at all, it makes a new tree, and the audit reclaims this one. */
    put_u64(writes->data + t->piece_at, t->rewrites.size ? t->tree : 0);
    put_u32(writes->data + t->piece_at + 8, t->last_page);
    if (size) {
        buf_grow(writes, size);
        memmove(writes->data + t->piece_end + size, writes->data + t->piece_end,
                rest);
        memcpy(writes->data + t->piece_end, t->rewrites.data, size);
    }
    drop_first(r);
}
