/* mock_check.c - an independent parser for collections, which detects changes
 * to their stored formats; see mock_host.h. */
#include "tests/unit/node/machine/calls/mock_host.h"

#include <assert.h>
#include <xxhash.h>

struct key {
    uint64_t hash;
    double score;
    struct slice name;
    uint64_t deadline;
    bool indirect; /* an inner key that stores only a shared prefix */
};

struct check {
    struct mock_host *s;
    struct mock_shape shape;
    uint8_t type;
    bool hashed, scored, keyed; /* format of the current tree's cells */
    bool any, fenced;
    bool long_members;      /* the record's flags allow long members */
    /* The last element visited, and the separator key after it. */
    struct key last, fence;
    /* Size of the cells; checksum of names and scores. */
    uint64_t bytes, sum;
    uint32_t numbers;       /* count of pages visited, used or free */
    /* For hash fields with deadlines: */
    bool indexing;          /* the current tree is the deadline index */
    uint64_t expiring, due, latest, index_sum;
};

static void zeroes(struct slice s, size_t from)
{
    assert(from <= s.size);
    for (; from < s.size; from++)
        assert(!s.data[from]);
}

/* Returns page `number`, asserting that it is referenced only once. */
static struct slice use(struct check *k, uint32_t number, bool there)
{
    struct mock_record *r = mock_page(k->s, k->shape.head.tree, number);

    assert(number < k->shape.head.pages);
    assert(r->seen != k->s->round);
    assert(there == (r->now.data != NULL));
    r->seen = k->s->round;
    k->numbers++;
    return slice_of(r->now.data, r->now.size);
}

static struct slice string_of(struct slice page, size_t i)
{
    size_t base = 4 + 2 * (size_t)get_u16(page.data + 2);
    size_t from = i ? get_u16(page.data + 2 + 2 * i) : 0;
    size_t to = get_u16(page.data + 4 + 2 * i);

    assert(from < to && base + to <= page.size);
    if (base == 6 + 2 * i)
        zeroes(page, base + to);
    return slice_of(page.data + base + from, to - from);
}

static struct slice whole(struct check *k, struct slice s, bool apart)
{
    struct slice page;

    if (!apart)
        return s;
    assert(s.size == 8);
    page = use(k, get_u32(s.data), true);
    assert(page.size == get_u32(s.data + 4) && page.size > 1024);
    return page;
}

/* Returns the full name of a long sorted set member, given its `prefix` and its
 * page reference in `r`. The check of the set's hash-ordered tree must already
 * have visited that page. */
static struct slice long_member(struct check *k, struct slice prefix,
                                struct reader *r)
{
    struct mock_record *page =
        mock_page(k->s, k->shape.head.tree, reader_u32(r));
    struct slice name = slice_of(page->now.data, reader_u32(r));
    uint64_t hash = reader_u64(r);

    assert(page->seen == k->s->round && name.size == page->now.size);
    assert(name.size > 4096 && !memcmp(name.data, prefix.data, prefix.size));
    assert(hash ==
           XXH3_64bits_withSeed(name.data, name.size, k->shape.seed) >> 12);
    return name;
}

static struct key read_cell(struct check *k, struct slice s, size_t *value)
{
    struct reader r = reader_of(s);
    struct key key = {.hash = k->hashed ? reader_u64(&r) : 0};
    uint64_t score = k->scored ? reader_u64(&r) : 0;
    unsigned form = reader_u16(&r);

    memcpy(&key.score, &score, sizeof score);
    key.name = whole(k, reader_bytes(&r, form & 0x1fff), form & 0x4000);
    key.deadline = form & 0x2000 ? reader_u64(&r) : 0;
    if (k->scored && !k->hashed && reader_left(&r)) {
        assert(k->long_members && key.name.size == 256);
        if (reader_left(&r) == 1)
            key.indirect = !reader_u8(&r);
        else
            key.name = long_member(k, key.name, &r);
    }
    *value = whole(k, reader_bytes(&r, reader_left(&r)), form & 0x8000).size;
    assert(!r.failed);
    return key;
}

static int compare(const struct check *k, struct key a, struct key b)
{
    if (k->hashed)
        return (a.hash > b.hash) - (a.hash < b.hash);
    if (a.score != b.score)
        return a.score < b.score ? -1 : 1;
    return slice_compare(a.name, b.name);
}

/* Accounts for a hash field's deadline, or for an entry of the deadline index.
 * Fields add to `index_sum` and index entries subtract from it, so it ends at 0
 * if they match. */
static void check_deadline(struct check *k, struct key key)
{
    if (k->indexing) {
        assert(key.name.size == 20);
        k->index_sum -= get_be64(key.name.data) * ~get_be64(key.name.data + 8);
    } else if (key.deadline) {
        assert(k->type == LAYOUT_TYPE_HASH);
        k->due = k->expiring++ ? MIN_OF(k->due, key.deadline) : key.deadline;
        k->latest = MAX_OF(k->latest, key.deadline);
        k->index_sum += key.deadline * ~key.hash;
        k->bytes += 8;
    }
}

static void check_cell(struct check *k, struct slice s)
{
    size_t value;
    struct key key = read_cell(k, s, &value);
    uint64_t hash =
        XXH3_64bits_withSeed(key.name.data, key.name.size, k->shape.seed);

    assert(!k->hashed || key.hash == hash >> 12);
    assert(!k->keyed || !k->any || compare(k, k->last, key) < k->hashed);
    assert(!k->fenced || compare(k, k->fence, key) <= 0);
    assert(!value || (k->type != LAYOUT_TYPE_SET && !k->scored));
    assert(!key.name.size || k->type != LAYOUT_TYPE_LIST);
    k->bytes += key.name.size + value + (k->scored ? 12 : 4);
    k->sum += XXH3_64bits_withSeed(&key.score, sizeof key.score, hash);
    check_deadline(k, key);
    k->last = key;
    k->any = true;
    k->fenced = false;
}

static void check_key(struct check *k, struct slice s)
{
    struct key last = k->last;
    size_t value = 0;

    assert(k->keyed || !s.size);
    assert(!k->hashed || s.size == 8);
    if (!k->keyed)
        return;
    k->fence = k->hashed ? (struct key){.hash = get_u64(s.data)}
                         : read_cell(k, s, &value);
    if (k->fence.indirect)
        last.name.size = MIN_OF(last.name.size, k->fence.name.size);
    assert(!value && compare(k, last, k->fence) < k->fence.indirect);
    k->fenced = true;
}

/* Checks a subtree and returns its number of cells. */
static uint64_t check_page(struct check *k, struct slice page, unsigned level)
{
    size_t n = get_u16(page.data + 2);
    uint64_t count = 0;

    assert(get_u16(page.data) == level);
    assert(n || !k->shape.head.tree);
    k->shape.leaves += !level;
    for (size_t i = 0; i < n; i++) {
        struct slice s = string_of(page, i);
        uint64_t below = 1;
        if (level) {
            assert(s.size >= 8);
            if (i)
                check_key(k, slice_of(s.data + 8, s.size - 8));
            below = check_page(k, use(k, get_u32(s.data), true), level - 1);
            assert(below == get_u32(s.data + 4));
        } else {
            check_cell(k, s);
        }
        count += below;
    }
    return count;
}

static void check_tree(struct check *k, const uint8_t *at)
{
    uint64_t count = 0;

    k->any = false;
    k->bytes = k->sum = 0;
    if (at[4])
        count = check_page(k, use(k, get_u32(at), true), at[4] - 1U);
    assert(k->indexing ? count == k->expiring && !k->index_sum
                       : count == k->shape.head.count &&
                             k->bytes == k->shape.head.bytes);
    k->shape.height = MAX_OF(k->shape.height, at[4]);
}

static void check_spare(struct check *k, const uint8_t *at, size_t n)
{
    for (size_t i = 0; i < n; i++)
        use(k, get_u32(at + 4 * i), false);
    k->shape.spare += (unsigned)n;
}

static void check_paged(struct check *k, struct slice rest)
{
    uint32_t first;

    assert(rest.size >= 87 && rest.data[22] <= 16);
    k->shape.seed = get_u64(rest.data);
    k->keyed = k->type != LAYOUT_TYPE_LIST;
    k->hashed = k->keyed && k->type != LAYOUT_TYPE_STREAM;
    check_tree(k, rest.data + 8);
    assert(k->scored || k->expiring || !rest.data[17]);
    assert(rest.size == (k->expiring ? 91 : 87));
    rest.size = 87;
    if (k->expiring) {
        assert(get_u32(rest.data + 87) == k->expiring);
        k->hashed = false;
        k->indexing = true;
        check_tree(k, rest.data + 13);
    }
    if (k->scored) { /* both trees must have the same members and scores */
        uint64_t sum = k->sum;
        k->hashed = false;
        check_tree(k, rest.data + 13);
        assert(sum == k->sum);
    }
    check_spare(k, rest.data + 23, rest.data[22]);
    zeroes(rest, 23 + 4 * (size_t)rest.data[22]);
    first = get_u32(rest.data + 18);
    for (uint32_t number = first; number != UINT32_MAX;) {
        struct slice page = use(k, number, true);
        size_t n = get_u16(page.data + 2);
        assert(get_u16(page.data) == 255 && (n == 1022 || number == first));
        zeroes(page, 8 + 4 * n);
        check_spare(k, page.data + 8, n);
        number = get_u32(page.data + 4);
    }
    assert(k->numbers == k->shape.head.pages);
}

static struct mock_shape check_record(struct mock_host *s,
                                      const struct mock_value *v)
{
    struct check k = {.s = s, .type = value_types[v->type].shape,
                      .long_members = v->flags & 4,
                      .scored = v->type == LAYOUT_TYPE_ZSET};
    struct reader r = reader_of(slice_of(v->data, v->size));
    struct layout_collection *head = &k.shape.head;
    bool tree = v->flags & LAYOUT_TREE;
    struct slice rest;
    uint64_t count;
    uint8_t format;
    uint64_t due = v->flags & LAYOUT_FIELD_DEADLINES ? reader_u64(&r) : 0;
    uint64_t end = due ? reader_u64(&r) : 0;

    head->tree = tree ? reader_u64(&r) : 0;
    head->count = tree ? reader_u64(&r) : reader_u16(&r);
    head->bytes = tree ? reader_u64(&r) : reader_u16(&r);
    head->pages = tree ? reader_u32(&r) : 0;
    format = reader_u8(&r);
    reader_bytes(&r, reader_u8(&r));
    rest = reader_bytes(&r, reader_left(&r));
    assert(!r.failed && format == 1);
    assert(head->count || v->type == LAYOUT_TYPE_STREAM);
    if (tree) {
        check_paged(&k, rest);
    } else {
        k.keyed = k.scored || k.type == LAYOUT_TYPE_STREAM;
        count = check_page(&k, rest, 0);
        assert(count == head->count && count <= 128);
        assert(k.bytes == head->bytes && k.bytes <= 2048);
    }
    assert(due == k.due && end == (k.expiring == head->count ? k.latest : 0));
    return k.shape;
}

struct mock_shape mock_shape(struct mock_host *s, const char *key)
{
    const struct mock_value *v = &mock_key(s, slice_str(key))->now;

    assert(v->data && v->type);
    s->round++;
    return check_record(s, v);
}

void mock_check(struct mock_host *s)
{
    s->round++;
    for (size_t i = 0; i < s->n; i++)
        if (s->all[i]->now.data && s->all[i]->now.type)
            check_record(s, &s->all[i]->now);
    for (size_t i = 0; i < s->n; i++) {
        const struct mock_record *r = s->all[i];
        assert(!r->tree || !r->now.data || r->seen == s->round);
    }
}
