/* pager.c - see pager.h. */
#include "node/machine/collection/pager.h"

#include "proto/base/planted.h"

enum {
    CHAIN_HEAD_BYTES = 8,
    CHAIN_NUMBERS_MAX = 1022,
    /* Free page numbers moved between record and free list at a time. */
    MOVED = PAGER_SPARE_MAX / 2,
};

void pager_create(struct pager *p, struct call *c, struct slice key)
{
    *p = (struct pager){.call = c, .chain = PAGE_NONE};
    if (!pager_stopped(p))
        call_stop(c, c->host->new_tree(c, key, &p->id));
}

bool pager_load(struct pager *p, struct call *c,
                const struct layout_collection *head, const uint8_t *at)
{
    *p = (struct pager){.call = c, .id = head->tree, .next = head->pages,
                        .chain = get_u32(at), .n_spare = at[4]};
    memcpy(p->spare, at + 5, sizeof p->spare);
    return p->n_spare <= PAGER_SPARE_MAX;
}

void pager_save(const struct pager *p, uint8_t *at)
{
    put_u32(at, p->chain);
    at[4] = (uint8_t)p->n_spare;
    memset(at + 5, 0, sizeof p->spare);
    memcpy(at + 5, p->spare, p->n_spare * sizeof *p->spare);
}

bool pager_damaged(struct pager *p)
{
    call_stop(p->call, STATUS_CORRUPT);
    return false;
}

bool pager_read(struct pager *p, uint32_t number, struct slice *out)
{
    struct call *c = p->call;
    enum status st;

    if (c->stop != STATUS_OK && (c->stop != STATUS_INCOMPLETE || p->refused))
        return false;
    if (number >= p->next)
        return pager_damaged(p);
    st = c->host->page(c, p->id, number, out);
    if (st == STATUS_OK)
        return true;
    /* Allow further reads after INCOMPLETE, to find all missing pages, and
     * after CORRUPT: a page may be absent only because a change was aborted
     * halfway. */
    p->refused = st != STATUS_INCOMPLETE && st != STATUS_CORRUPT;
    call_stop(c, st);
    return false;
}

bool pager_read_apart(struct pager *p, struct slice *s)
{
    size_t size = get_u32(s->data + 4);

    return pager_read(p, get_u32(s->data), s) &&
           (s->size == size || pager_damaged(p));
}

uint8_t *pager_write(struct pager *p, uint32_t number, size_t size, size_t kept)
{
    struct call *c = p->call;
    uint8_t *at = NULL;
    enum status st;

    if (pager_stopped(p))
        return NULL;
    st = c->host->page_write(c, p->id, number, size, kept, &at);
    if (st == STATUS_OK)
        return at;
    call_stop(c, st);
    return NULL;
}

uint8_t *pager_patch(struct pager *p, uint32_t number, size_t size,
                     size_t offset)
{
    struct call *c = p->call;
    uint8_t *at = NULL;

    if (pager_stopped(p) || !c->host->page_patch)
        return pager_write(p, number, size, size);
    call_stop(c, c->host->page_patch(c, p->id, number, size, offset, &at));
    return c->stop == STATUS_OK ? at : NULL;
}

void pager_patch_apart(struct pager *p, struct slice where, size_t offset,
                       uint8_t byte)
{
    size_t size = get_u32(where.data + 4);
    uint8_t *page;

    if (size < 4 || offset >= size) {
        pager_damaged(p);
        return;
    }
    page = pager_patch(p, get_u32(where.data), size, MIN_OF(offset, size - 4));
    if (page)
        page[offset] = byte;
}

/* ---- the free list ---- */

static size_t chain_used(uint32_t n)
{
    return CHAIN_HEAD_BYTES + 4 * (size_t)n;
}

/* Reads the free list's first page and how many page numbers it holds. */
static bool chain_read(struct pager *p, struct slice *page, uint32_t *n)
{
    if (!pager_read(p, p->chain, page))
        return false;
    if (page->size < CHAIN_HEAD_BYTES ||
        get_u16(page->data) != PAGER_CHAIN_LEVEL)
        return pager_damaged(p);
    *n = get_u16(page->data + 2);
    return (*n <= CHAIN_NUMBERS_MAX && chain_used(*n) <= page->size) ||
           pager_damaged(p);
}

/* Resizes the free list's first page for `n` numbers, keeping `kept` bytes. */
static uint8_t *chain_write(struct pager *p, uint32_t n, size_t kept)
{
    size_t size = page_padded(chain_used(n));
    uint8_t *at = pager_write(p, p->chain, size, kept);

    if (at) {
        memset(at + kept, 0, size - kept);
        put_u16(at, PAGER_CHAIN_LEVEL);
        put_u16(at + 2, (uint16_t)n);
    }
    return at;
}

/* Moves the oldest free page numbers from the collection's record to the free
 * list's pages. */
static void spill(struct pager *p)
{
    uint32_t n = CHAIN_NUMBERS_MAX, moved = 1;
    struct slice page;
    uint8_t *at;

    if (p->chain != PAGE_NONE && !chain_read(p, &page, &n))
        return;
    if (n == CHAIN_NUMBERS_MAX) { /* a free page becomes the new head */
        uint32_t before = p->chain;
        p->chain = p->spare[0];
        at = p->chain < p->next || pager_damaged(p) ? chain_write(p, 0, 0)
                                                    : NULL;
        if (at)
            put_u32(at + 4, before);
    } else {
        moved = MIN_OF((uint32_t)MOVED, CHAIN_NUMBERS_MAX - n);
        at = chain_write(p, n + moved, chain_used(n));
        if (at)
            memcpy(at + chain_used(n), p->spare, moved * sizeof *p->spare);
    }
    p->n_spare -= moved;
    memmove(p->spare, p->spare + moved, p->n_spare * sizeof *p->spare);
}

/* Moves free page numbers from the free list's pages to the collection's
 * record, which must have none. */
static void refill(struct pager *p)
{
    struct slice page;
    uint32_t n;

    if (!chain_read(p, &page, &n))
        return;
    if (n) {
        p->n_spare = MIN_OF((uint32_t)MOVED, n);
        n -= p->n_spare;
        memcpy(p->spare, page.data + chain_used(n),
               p->n_spare * sizeof *p->spare);
        chain_write(p, n, chain_used(n));
    } else { /* reuse the empty chain page itself */
        p->spare[p->n_spare++] = p->chain;
        p->chain = get_u32(page.data + 4);
    }
}

uint32_t pager_take(struct pager *p)
{
    uint32_t number;

    if (!pager_stopped(p) && !p->n_spare && p->chain != PAGE_NONE)
        refill(p);
    if (!p->n_spare && p->next == PAGE_NONE)
        call_stop(p->call, STATUS_TOO_LARGE);
    if (pager_stopped(p))
        return PAGE_NONE;
    number = p->n_spare ? p->spare[--p->n_spare] : p->next++;
    return number < p->next || pager_damaged(p) ? number : PAGE_NONE;
}

void pager_drop(struct pager *p, uint32_t number)
{
    if (number >= p->next)
        pager_damaged(p);
    if (!pager_stopped(p) && p->n_spare == PAGER_SPARE_MAX)
        spill(p);
    if (pager_stopped(p))
        return;
    p->spare[p->n_spare++] = number;
    if (!PLANTED(PAGES_LEFT))
        call_stop(p->call, p->call->host->page_remove(p->call, p->id, number));
}

uint32_t pager_add(struct pager *p, struct slice bytes, uint8_t **at)
{
    uint32_t number = pager_take(p);
    uint8_t *data = pager_write(p, number, bytes.size, 0);

    if (at)
        *at = data;
    if (!data)
        return PAGE_NONE;
    pause_copy(data, bytes.data, bytes.size);
    return number;
}
