/* assign_pages.c - the forms of ASSIGN that carry a collection's record and
 * pages. See calls/assign.h. */
#include "node/machine/calls/assign.h"

#include "node/machine/types/type_key.h"

void assign_part_encode(const struct assign_part *p, struct buf *out)
{
    buf_u32(out, p->page);
    buf_u32(out, p->size);
    buf_u32(out, p->offset);
    buf_u32(out, (uint32_t)p->bytes.size);
    buf_append(out, p->bytes.data, p->bytes.size);
}

bool assign_part_read(struct reader *r, struct assign_part *out)
{
    if (r->failed || !reader_left(r))
        return false;
    out->page = reader_u32(r);
    out->size = reader_u32(r);
    out->offset = reader_u32(r);
    out->bytes = reader_bytes(r, reader_u32(r));
    r->failed |= (uint64_t)out->offset + out->bytes.size > out->size;
    return !r->failed;
}

/* Returns false if the page is absent or the call has stopped. */
static bool find_page(struct call *c, uint64_t tree, uint32_t page,
                      struct slice *out)
{
    enum status st = c->host->page(c, tree, page, out);

    if (st != STATUS_CORRUPT)
        call_stop(c, st);
    return st == STATUS_OK;
}

/* The parts of a page may arrive in any order, so each keeps the others. */
static void write_part(struct call *c, uint64_t tree,
                       const struct assign_part *p)
{
    const bool whole = p->bytes.size == p->size;
    struct slice old;
    const bool keeps =
        !whole && find_page(c, tree, p->page, &old) && old.size == p->size;
    uint8_t *at = NULL;

    if (!call_over(c))
        call_stop(c, c->host->page_write(c, tree, p->page, p->size,
                                         keeps ? p->size : 0, &at));
    if (!at || call_over(c))
        return;
    for (size_t i = 0, n; !whole && !keeps && i < p->size; i += n) {
        n = MIN_OF(p->size - i, (size_t)PAUSE_COPY_BYTES);
        memset(at + i, 0, n);
        pause_point(n / PAUSE_STEP_BYTES);
    }
    pause_copy(at + p->offset, p->bytes.data, p->bytes.size);
}

static void write_parts(struct call *c, uint64_t tree, struct reader *r)
{
    struct assign_part p;

    while (!call_aborted(c) && assign_part_read(r, &p))
        write_part(c, tree, &p);
}

static void write_record(struct call *c, uint64_t tree, uint64_t deadline,
                         struct reader *r)
{
    const uint32_t last_page = reader_u32(r);
    const struct slice key = c->words[1];
    struct held h = {.present = true, .deadline = deadline}, old;
    struct layout_collection head;
    struct slice page;

    h.type = reader_u8(r);
    h.flags = reader_u16(r);
    h.size = reader_u32(r);
    h.body = reader_bytes(r, h.size);
    r->failed |= !h.type ||
                 (h.type > LAYOUT_TYPE_LAST &&
                  (h.type != LAYOUT_TYPE_PAGED ||
                   (h.flags & ~SPARSE_RECORD_FLAG) != LAYOUT_TREE)) ||
                 layout_collection_parse(h.flags, h.body, &head) != STATUS_OK ||
                 (tree && !c->host->adopt_tree);
    if (r->failed)
        return;
    call_read(c, key, 0, &old); /* a key must be read before a write */
    if (!head.tree) {
        call_write(c, key, &h);
        return;
    }
    /* A recovery may have lost the entries that staged the last pages. */
    if (tree && !find_page(c, tree, last_page, &page))
        call_stop(c, STATUS_CORRUPT);
    if (call_over(c))
        return;
    if (tree)
        c->host->adopt_tree(c, key, tree);
    else
        call_stop(c, c->host->new_tree(c, key, &tree));
    write_parts(c, tree, r);
    key_write_with_tree(c, key, &h, tree);
}

static void rewrite_pages(struct call *c, uint64_t tree, struct reader *r)
{
    const uint32_t first = reader_u32(r), end = reader_u32(r);
    struct layout_collection head;
    struct slice page;
    struct held h;
    uint8_t *at;

    if (r->failed || !c->host->tracks_pages || !c->host->tracks_pages(c) ||
        !call_read_record(c, c->words[1], 0, &h) || !h.type ||
        layout_collection_parse(h.flags, h.body, &head) || head.tree != tree)
        return;
    for (uint32_t i = first; i < end && !call_aborted(c); i++)
        if (find_page(c, tree, i, &page) && !call_over(c))
            call_stop(
                c, c->host->page_write(c, tree, i, page.size, page.size, &at));
    call_write(c, c->words[1], &h); /* it tells the pages' slot */
}

void assign_pages(struct call *c, const struct assign_head *head)
{
    struct reader r = reader_of(c->words[3]);
    const uint64_t tree = reader_u64(&r);

    if (head->type == ASSIGN_RECORD)
        write_record(c, tree, head->deadline, &r);
    else if (head->type == ASSIGN_PAGES)
        write_parts(c, tree, &r);
    else
        rewrite_pages(c, tree, &r);
    if (r.failed)
        call_syntax_error(c);
}
