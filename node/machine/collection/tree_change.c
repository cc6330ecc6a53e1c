/* tree_change.c - putting and removing cells; see tree.h. */
#include "node/machine/collection/tree.h"

#include "proto/base/planted.h"

enum {
    /* Page sizes. An update copies every page on its path, so hashes and sets,
     * which change anywhere, have small pages. Lists and streams change at
     * their ends, where many updates share a write. */
    SMALL_BYTES = 1024,
    LARGE_BYTES = 4096,
    STRINGS_LEAST = 8, /* minimum to split, except a leaf > LARGE_BYTES */
    STRINGS_MAX = 512,
    JOINS_MAX = 256,   /* merge attempts per call */
    STRING_BYTES_MAX = TREE_CHILD_BYTES + CELL_BYTES_MAX,
};

static uint32_t page_bytes(const struct tree *t)
{
    return t->has ? SMALL_BYTES : LARGE_BYTES;
}

static bool is_overfull(const struct tree *t, const struct page *p,
                        unsigned level)
{
    if (level)
        return p->used > page_bytes(t) && p->n >= STRINGS_LEAST;
    return (p->used > page_bytes(t) && p->n >= STRINGS_LEAST) ||
           (p->used > LARGE_BYTES && p->n > 1) || p->n > STRINGS_MAX;
}

/* ---- one page ---- */

/* Resizes a page and makes it writable. Returns NULL if the call has
 * stopped. */
static uint8_t *resize(struct tree *t, struct tree_step *s, size_t size)
{
    size_t kept = MIN_OF(size, s->page.size);
    uint8_t *data;

    if (size > PAGE_BYTES_MAX) /* too many cells with equal hashes */
        call_stop(t->pager->call, STATUS_TOO_LARGE);
    data = pager_write(t->pager, s->number, size, kept);
    if (!data)
        return NULL;
    s->page.data = data;
    s->page.size = (uint32_t)size;
    return data;
}

/* Like page_splice(), with resizing. Returns false if the call has stopped. */
static bool edit(struct tree *t, struct tree_step *s, uint32_t at,
                 uint32_t drop, struct slice string)
{
    size_t used = page_used_after(&s->page, at, drop, string.size);
    uint8_t *data;

    if (!used)
        return pager_damaged(t->pager);
    data = resize(t, s, MAX_OF(used, s->page.used));
    if (!data)
        return false;
    if (!page_splice(&s->page, data, at, drop, string))
        return pager_damaged(t->pager);
    return used == s->page.size || resize(t, s, used);
}

/* Allocates an empty page. Returns NULL if the call has stopped. */
static uint8_t *begin(struct tree *t, struct tree_step *s, unsigned level,
                      size_t size)
{
    uint8_t *data;

    *s = (struct tree_step){.number = pager_take(t->pager)};
    data = pager_write(t->pager, s->number, size, 0);
    if (data)
        page_init(&s->page, data, size, level);
    return data;
}

/* Adds `more`, modulo 2^32, to the cell count of the child at `s`. */
static bool recount(struct tree *t, struct tree_step *s, uint32_t more)
{
    struct slice child = page_string(&s->page, s->at);
    size_t at = (size_t)(child.data - s->page.data) + 4;
    bool sound = child.size >= TREE_CHILD_BYTES;
    uint8_t *data =
        sound && s->page.size == s->page.used && s->page.size <= PAGE_BYTES_MAX
            ? pager_patch(t->pager, s->number, s->page.size, at)
            : resize(t, s, s->page.used);

    if (!data)
        return false;
    if (!sound)
        return pager_damaged(t->pager);
    s->page.data = data;
    put_u32(data + at, get_u32(data + at) + more);
    return true;
}

/* ---- splitting ---- */

static bool differ(const struct page *p, uint32_t at)
{
    struct slice a = page_string(p, at - 1), b = page_string(p, at);

    return a.size < 8 || b.size < 8 || get_u64(a.data) != get_u64(b.data);
}

/* Returns the index at which to split a page, or 0 if it cannot be split. At
 * either end of the tree the split is uneven, so that appends leave full
 * pages. For the same reason, it follows the new cell if `more` will follow. */
static uint32_t split_at(const struct tree *t, const struct tree_path *path,
                         unsigned level, bool more)
{
    const struct tree_step *s = &path->steps[level];
    bool first = !s->at, last = s->at + (level ? 2 : 1) == s->page.n;
    uint32_t n = s->page.n, at;

    for (unsigned up = level + 1; up < t->height; up++) {
        first = first && !path->steps[up].at;
        last = last && path->steps[up].at + 1 == path->steps[up].page.n;
    }
    at = last ? n - 1 : first ? 1 : n / 2;
    if (more && !level)
        at = MIN_OF(s->at + 1, n - 1);
    if (level || t->order != TREE_BY_HASH)
        return at;
    for (uint32_t by = 0; by < n; by++) {
        if (at + by < n && differ(&s->page, at + by))
            return at + by;
        if (at > by && differ(&s->page, at - by))
            return at - by;
    }
    return 0;
}

/* Writes the separator key for a leaf that starts at cell `at` of `p`, and
 * returns its size. A member is cut to its shortest distinguishing prefix. */
static size_t leaf_key(struct tree *t, const struct page *p, uint32_t at,
                       uint8_t *key)
{
    struct cell a, b;
    size_t same = 0;
    bool indirect; /* the key is a truncated prefix; see long_member.h */

    if (t->order == TREE_BY_PLACE)
        return 0;
    if (!cell_read(page_string(p, at - 1), t->has, &a) ||
        !cell_read(page_string(p, at), t->has, &b))
        return pager_damaged(t->pager);
    if (t->order == TREE_BY_HASH) {
        put_u64(key, b.hash);
        return sizeof b.hash;
    }
    while (same < MIN_OF(a.e.name.size, b.e.name.size) &&
           a.e.name.data[same] == b.e.name.data[same])
        same++;
    if (t->has & CELL_SCORE)
        b.e.name.size =
            a.e.score != b.e.score ? 0 : MIN_OF(same + 1, b.e.name.size);
    indirect = t->has & CELL_SCORE && a.e.score == b.e.score &&
               same >= CELL_PREFIX_BYTES && (a.e.value.size || b.e.value.size);
    if (indirect)
        b.e.name.size = CELL_PREFIX_BYTES;
    b.e.value = slice_of("", indirect);
    b.apart = 0;
    return cell_write(key, t->has, &b).size;
}

/* Writes the parent's entry, without the page number, for a new page with the
 * strings from `at` on. Returns the entry's size. */
static size_t parent_entry(struct tree *t, const struct page *p, unsigned level,
                           uint32_t at, uint8_t *string)
{
    uint8_t *key = string + TREE_CHILD_BYTES;
    uint32_t count = level ? 0 : p->n - at;
    size_t size = level ? 0 : leaf_key(t, p, at, key);
    struct tree_child child;

    for (uint32_t i = at; level && i < p->n; i++) {
        if (!tree_child(t, p, i, &child) || child.key.size > CELL_BYTES_MAX)
            return pager_damaged(t->pager);
        count += child.count;
        if (i == at) {
            size = child.key.size;
            memcpy(key, child.key.data, size);
        }
    }
    put_u32(string + 4, count);
    return TREE_CHILD_BYTES + size;
}

/* Adds a new root above the current one, which has `count` cells. */
static bool add_root(struct tree *t, struct tree_path *path, uint32_t count)
{
    uint8_t only[TREE_CHILD_BYTES];

    if (t->height == TREE_HEIGHT_MAX) {
        call_stop(t->pager->call, STATUS_TOO_LARGE);
        return false;
    }
    put_u32(only, t->root);
    put_u32(only + 4, count);
    if (!begin(t, &path->steps[t->height], t->height, PAGE_HEAD_BYTES) ||
        !edit(t, &path->steps[t->height], 0, 0, slice_of(only, sizeof only)))
        return false;
    t->root = path->steps[t->height++].number;
    return true;
}

/* Splits a page and updates its parent. All counts are correct before and
 * after. Returns false if the page was not split. */
static bool split(struct tree *t, struct tree_path *path, unsigned level,
                  bool more)
{
    struct tree_step *s = &path->steps[level], *parent = s + 1, right;
    uint32_t at = split_at(t, path, level, more), moved = s->page.n - at;
    size_t stays = page_used_after(&s->page, at, moved, 0), size;
    uint8_t string[STRING_BYTES_MAX], *data;

    if (!at)
        return false;
    size = parent_entry(t, &s->page, level, at, string);
    if (!stays || !size)
        return pager_damaged(t->pager);
    if (level + 1 == t->height && !add_root(t, path, t->count))
        return false;
    data = begin(t, &right, level, PAGE_HEAD_BYTES + s->page.used - stays);
    if (!data)
        return false;
    if (!page_append(&right.page, data, &s->page, at))
        return pager_damaged(t->pager);
    put_u32(string, right.number);
    return edit(t, s, at, moved, (struct slice){0}) &&
           recount(t, parent, 0 - get_u32(string + 4)) &&
           edit(t, parent, parent->at + 1, 0, slice_of(string, size));
}

/* ---- removing ---- */

static void forget_thin(struct tree *t, uint32_t number)
{
    for (uint32_t i = 0; i < t->n_thin; i++)
        if (t->thin[i] == number)
            t->thin[i] = t->thin[--t->n_thin];
}

/* After a removal, marks the leaf's parent for tree_settle() if the leaf and a
 * neighbour would fit in one page, assuming cells of similar size. */
static void note_thin(struct tree *t, const struct tree_path *path)
{
    const struct page *leaf = &path->steps[0].page;
    const struct tree_step *s = &path->steps[1];
    struct tree_child other;
    uint32_t few;

    if (t->height < 2 || leaf->used > page_bytes(t) / 4)
        return;
    few = MIN_OF(page_bytes(t) * leaf->n / leaf->used, (uint32_t)STRINGS_MAX);
    few -= few / 4;
    for (uint32_t i = s->at ? s->at - 1 : 1; i <= s->at + 1; i += 2) {
        if (i >= s->page.n || !tree_child(t, &s->page, i, &other) ||
            (uint64_t)leaf->n + other.count > few)
            continue;
        forget_thin(t, s->number);
        if (t->n_thin < TREE_THIN_MAX)
            t->thin[t->n_thin++] = s->number;
        t->few = few;
    }
}

/* Frees the path's leaf and every ancestor that becomes empty. Returns the
 * level of the first remaining page. */
static unsigned prune(struct tree *t, struct tree_path *path)
{
    unsigned level = 0;

    do {
        pager_drop(t->pager, path->steps[level].number);
        forget_thin(t, path->steps[level].number);
    } while (++level < t->height && path->steps[level].page.n == 1);
    if (level < t->height)
        edit(t, &path->steps[level], path->steps[level].at, 1,
             (struct slice){0});
    else if (!pager_stopped(t->pager))
        t->root = t->height = 0;
    t->shrunk = true;
    return level;
}

void tree_splice(struct tree *t, struct tree_path *path, uint32_t drop,
                 const struct cell *cell)
{
    struct tree_step *leaf = &path->steps[0];
    uint32_t more = (cell != NULL) - drop;
    uint8_t bytes[CELL_BYTES_MAX];
    unsigned level = 0;

    if (!drop && t->count == UINT32_MAX)
        call_stop(t->pager->call, STATUS_TOO_LARGE);
    if (drop > t->count)
        pager_damaged(t->pager);
    if (pager_stopped(t->pager))
        return;
    if (!t->height) {
        if (!begin(t, leaf, 0, PAGE_HEAD_BYTES))
            return;
        t->root = leaf->number;
        t->height = 1;
    }
    if (!cell && drop == leaf->page.n)
        level = prune(t, path);
    else if (!edit(t, leaf, leaf->at, drop,
                   cell ? cell_write(bytes, t->has, cell) : (struct slice){0}))
        return;
    for (unsigned up = level + 1; more && up < t->height; up++)
        if (cell || !PLANTED(COUNT_FORGOTTEN))
            recount(t, &path->steps[up], more);
    if (pager_stopped(t->pager))
        return;
    t->count += more;
    if (!t->count != !t->height)
        pager_damaged(t->pager);
    if (!cell && !level)
        note_thin(t, path);
    while (cell && is_overfull(t, &path->steps[level].page, level) &&
           split(t, path, level, false))
        level++;
}

void tree_extend(struct tree *t, struct tree_path *path, bool more,
                 tree_source *next, void *arg)
{
    struct tree_step *leaf = &path->steps[0];
    struct page grown = leaf->page;
    uint8_t cells[LARGE_BYTES + CELL_BYTES_MAX], *data;
    uint16_t ends[STRINGS_MAX + 2];
    uint32_t n = 0;
    struct cell c;

    /* Collect the cells first, so that the page is resized only once. */
    for (ends[0] = 0; (!n || !is_overfull(t, &grown, 0)) && next(arg, &c);) {
        const size_t size = cell_write(cells + ends[n], t->has, &c).size;

        ends[n + 1] = (uint16_t)(ends[n] + size);
        grown.used += 2 + (uint32_t)size;
        grown.n++;
        if (ends[++n] > LARGE_BYTES)
            break;
    }
    if (n > UINT32_MAX - t->count)
        call_stop(t->pager->call, STATUS_TOO_LARGE);
    data = resize(t, leaf, grown.used);
    for (uint32_t i = 0; data && i < n; i++)
        if (!page_splice(&leaf->page, data, leaf->at + i, 0,
                         slice_of(cells + ends[i], ends[i + 1] - ends[i])))
            pager_damaged(t->pager);
    for (unsigned up = 1; up < t->height; up++)
        recount(t, &path->steps[up], n);
    if (pager_stopped(t->pager))
        return;
    t->count += n;
    leaf->at += n - 1;
    for (unsigned level = 0; is_overfull(t, &path->steps[level].page, level) &&
                             split(t, path, level, more);)
        level++;
}

void tree_cut(struct tree *t, uint32_t from, uint32_t n, tree_visit *visit,
              void *arg)
{
    struct tree_path path;
    struct tree_step *leaf = &path.steps[0];
    struct cell c;

    if (n == 1) { /* a single cell, as in LPOP: seek only once */
        if (tree_seek_place(t, from, &path) && tree_cell(t, &path, &c)) {
            visit(arg, &c);
            tree_splice(t, &path, 1, NULL);
        }
        return;
    }
    tree_walk(t, from, n, false, visit, arg);
    while (n && !pager_stopped(t->pager) && tree_seek_place(t, from, &path)) {
        uint32_t part = MIN_OF(n, leaf->page.n - leaf->at);
        if (!part)
            pager_damaged(t->pager);
        tree_splice(t, &path, part, NULL);
        n -= part;
    }
}

/* ---- merging sparse pages ---- */

/* Merges leaf `b` into its left neighbour `a`. Returns true on success. */
static bool join(struct tree *t, struct tree_step *parent,
                 const struct tree_child *a, const struct tree_child *b)
{
    struct tree_step left = {.number = a->number};
    struct page right;
    bool known = tree_page(t, a->number, 0, a->count, &left.page);
    uint8_t *data;
    size_t used;

    if (!tree_page(t, b->number, 0, b->count, &right) || !known)
        return false;
    if (a->number == b->number)
        return pager_damaged(t->pager);
    used = left.page.used + right.used - PAGE_HEAD_BYTES;
    data = used <= page_bytes(t) ? resize(t, &left, used) : NULL;
    if (!data)
        return false;
    if (!page_append(&left.page, data, &right, 0))
        return pager_damaged(t->pager);
    pager_drop(t->pager, b->number);
    t->shrunk = true;
    return recount(t, parent, b->count) &&
           edit(t, parent, parent->at + 1, 1, (struct slice){0});
}

/* Merges the small leaves below a page. Its total cell count stays the same, so
 * its ancestors need no update. */
static void join_children(struct tree *t, uint32_t number, unsigned *budget)
{
    struct tree_step s = {.number = number};
    struct tree_child a, b;

    if (!tree_page(t, number, 1, 0, &s.page))
        return;
    while (*budget && s.at + 1 < s.page.n && tree_child(t, &s.page, s.at, &a) &&
           tree_child(t, &s.page, s.at + 1, &b)) {
        bool few = (uint64_t)a.count + b.count <= t->few;
        *budget -= few;
        if (!few || !join(t, &s, &a, &b))
            s.at++;
    }
}

void tree_settle(struct tree *t)
{
    unsigned budget = JOINS_MAX;
    struct tree_child only;
    struct page root;

    for (; t->n_thin; t->n_thin--)
        join_children(t, t->thin[t->n_thin - 1], &budget);
    while (t->shrunk && t->height > 1 &&
           tree_page(t, t->root, t->height - 1U, 0, &root) && root.n == 1 &&
           tree_child(t, &root, 0, &only)) {
        pager_drop(t->pager, t->root);
        t->root = only.number;
        t->height--;
    }
    t->shrunk = false;
}
