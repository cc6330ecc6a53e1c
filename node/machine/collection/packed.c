/* packed.c - see packed.h. */
#include "node/machine/collection/packed.h"

#include <assert.h>

enum {
    PAGE_ROOM = PAGE_HEAD_BYTES + PACKED_BYTES_MAX,
    PADDING_MAX = 512, /* page_padded() adds no more below 4 KiB */
    FORM_KEPT = UINT16_MAX ^ CELL_DEADLINE,
};

void packed_init(struct packed *p, struct call *c, enum layout_type type)
{
    static const uint8_t empty[PAGE_HEAD_BYTES];

    *p = (struct packed){
        .call = c, .type = (uint8_t)type,
        .has = type == LAYOUT_TYPE_ZSET ? CELL_SCORE : 0,
        .page = {.data = empty, .used = sizeof empty, .size = sizeof empty}};
}

bool packed_load(struct packed *p, const struct layout_collection *head,
                 struct slice rest)
{
    struct page page;

    if (!page_open(rest, 0, &page) || page.n != head->count ||
        page.used != PAGE_HEAD_BYTES + head->bytes ||
        head->count > PACKED_COUNT_MAX || head->bytes > PACKED_BYTES_MAX)
        return false;
    p->page = page;
    return true;
}

struct layout_collection packed_head(const struct packed *p)
{
    return (struct layout_collection){.count = p->page.n,
                                      .bytes = p->page.used - PAGE_HEAD_BYTES};
}

/* Copies the page, leaving room around it for the rest of the body. Returns
 * false if the call has stopped. */
static bool make_own(struct packed *p)
{
    uint8_t *room;

    if (p->own)
        return true;
    room = call_alloc(p->call, PACKED_FRONT_MAX + PAGE_ROOM + PADDING_MAX);
    if (!room)
        return false;
    p->own = memcpy(room + PACKED_FRONT_MAX, p->page.data, p->page.used);
    p->page.data = p->own;
    p->page.size = PAGE_ROOM;
    return true;
}

struct slice packed_body(struct packed *p, struct slice front)
{
    size_t used = front.size + p->page.used, size = page_padded(used);

    assert(front.size <= PACKED_FRONT_MAX);
    if (!make_own(p))
        return (struct slice){0};
    memset(p->own + p->page.used, 0, size - used);
    return slice_of(memcpy(p->own - front.size, front.data, front.size), size);
}

int packed_set_order(struct slice a, struct slice b)
{
    bool minus = a.size && a.data[0] == '-';

    if (minus != (b.size && b.data[0] == '-'))
        return minus ? -1 : 1;
    if (a.size != b.size)
        return (a.size < b.size) != minus ? -1 : 1;
    return minus ? slice_compare(b, a) : slice_compare(a, b);
}

static inline bool read_at(struct packed *p, uint32_t place, struct cell *out)
{
    pause_point(1);
    if (cell_read(page_string(&p->page, place), p->has, out) && !out->apart)
        return true;
    call_stop(p->call, STATUS_CORRUPT);
    return false;
}

bool packed_at(struct packed *p, uint32_t place, struct element *out)
{
    struct cell c;

    if (!read_at(p, place, &c))
        return false;
    *out = c.e;
    return true;
}

uint32_t packed_search(struct packed *p, collection_before *before,
                       const void *arg)
{
    uint32_t low = 0, high = p->page.n;
    struct cell c;

    while (low < high && read_at(p, (low + high) / 2, &c)) {
        if (before(arg, &c.e))
            low = (low + high) / 2 + 1;
        else
            high = (low + high) / 2;
    }
    return low;
}

static bool before_in_set(const void *arg, const struct element *e)
{
    return packed_set_order(e->name, ((const struct element *)arg)->name) < 0;
}

static bool before_by_key(const void *arg, const struct element *e)
{
    return element_compare(e, arg) < 0;
}

/* Returns the sorted position of `e`, or `place` for unsorted types. */
static uint32_t place_of(struct packed *p, const struct element *e,
                         uint32_t place)
{
    if (p->type == LAYOUT_TYPE_HASH || p->type == LAYOUT_TYPE_LIST)
        return place;
    return packed_search(
        p, p->type == LAYOUT_TYPE_SET ? before_in_set : before_by_key, e);
}

bool packed_find(struct packed *p, struct slice name, uint32_t *place)
{
    size_t name_at = cell_form_at(p->has) + 2, last = name.size - 1;
    struct cell c;

    pause_point(1 + p->page.n / 8);
    if (p->type == LAYOUT_TYPE_SET || p->type == LAYOUT_TYPE_STREAM) {
        *place = place_of(p, &(struct element){.name = name}, 0);
        return *place < p->page.n && read_at(p, *place, &c) &&
               slice_equal(c.e.name, name);
    }
    for (uint32_t i = 0; i < p->page.n; i++) {
        struct slice s = page_string(&p->page, i);
        /* Avoid decoding the cell if its name differs in size or in the last
         * byte. */
        if (s.size >= name_at &&
            ((size_t)(get_u16(s.data + name_at - 2) & FORM_KEPT) != name.size ||
             (last < s.size - name_at &&
              s.data[name_at + last] != name.data[last])))
            continue;
        if (!read_at(p, i, &c))
            return false;
        if (slice_equal(c.e.name, name)) {
            *place = i;
            return true;
        }
    }
    return false;
}

bool packed_splice(struct packed *p, uint32_t place, uint32_t drop,
                   const struct element *e)
{
    struct cell c = {.e = e ? *e : (struct element){.score = 0}};
    size_t size = e ? cell_weight(&c, p->has) - 2 : 0;
    size_t used = page_used_after(&p->page, place, drop, size);
    uint8_t bytes[PACKED_BYTES_MAX];
    struct slice cell = {0};
    bool good = used;

    if (used > PAGE_ROOM || (e && !drop && p->page.n == PACKED_COUNT_MAX))
        return false;
    if (!make_own(p))
        return true;
    if (good && e)
        cell = cell_write(bytes, p->has, &c);
    /* Remove and reinsert the member, because a new score may move it. */
    if (good && e && drop && p->type == LAYOUT_TYPE_ZSET) {
        good = page_splice(&p->page, p->own, place, drop, (struct slice){0});
        drop = 0;
    }
    if (good && e && !drop)
        place = place_of(p, e, place);
    if (!good || !page_splice(&p->page, p->own, place, drop, cell))
        call_stop(p->call, STATUS_CORRUPT);
    return true;
}
