/* tree.c - finding, walking and copying; see tree.h. */
#include "node/machine/collection/tree.h"

bool tree_page(struct tree *t, uint32_t number, unsigned level, uint32_t count,
               struct page *out)
{
    struct slice bytes;

    if (!pager_read(t->pager, number, &bytes))
        return false;
    if (page_open(bytes, level, out) && out->n && (level || out->n == count))
        return true;
    pager_damaged(t->pager);
    return false;
}

/* ---- finding ---- */

/* Sets `*passed` if the cell or key is less than `wanted`, or equal to it in an
 * inner page. Returns false if `bytes` are corrupt. */
typedef bool comparison(unsigned has, struct slice bytes, bool inner,
                        const void *wanted, bool *passed);

/* Binary search in a page. It is inlined to avoid indirect calls, and
 * branch-free because the comparisons are unpredictable. */
static inline __attribute__((always_inline)) bool
search(struct page p, bool inner, unsigned has, comparison *compare,
       const void *wanted, uint32_t *at)
{
    size_t skipped = inner ? TREE_CHILD_BYTES : 0;
    uint32_t low = inner;

    for (uint32_t n = p.n - low; n;) {
        struct slice b = page_string(&p, low + n / 2);
        bool passed;
        if (b.size < skipped ||
            !compare(has, slice_of(b.data + skipped, b.size - skipped), inner,
                     wanted, &passed))
            return false;
        low += (n / 2 + 1) & -(uint32_t)passed;
        n = (n - passed) / 2;
    }
    *at = low - inner;
    return true;
}

/* Returns the name of a cell or key as a big-endian u32, or -1 if it has
 * another size. */
static inline int64_t number_at(const struct page *p, bool inner, uint32_t i)
{
    size_t form = inner ? TREE_CHILD_BYTES : 0;
    struct slice s = page_string(p, i);

    if (s.size < form + 6 || (get_u16(s.data + form) & ~CELL_VALUE_APART) != 4)
        return -1;
    return get_be32(s.data + form + 2);
}

/* Like search(), for evenly spread numbers such as a Bloom filter's blocks. It
 * touches far fewer cache lines. Returns false if search() must decide. */
static inline bool interpolate(const struct page *p, bool inner,
                               const struct element *key, uint32_t *at)
{
    enum { STEPS_MAX = 16 };
    int64_t wanted = get_be32(key->name.data), bound = wanted + inner;
    int64_t first = p->n > 2 ? number_at(p, inner, inner) : -1;
    int64_t last = number_at(p, inner, p->n - 1);
    uint32_t i;

    if (first < 0 || last < 0)
        return false;
    if (bound <= first || bound > last) {
        *at = bound <= first ? 0 : p->n - inner;
        return true;
    }
    i = inner + 1 +
        (uint32_t)((bound - first - 1) * (p->n - 1 - inner) / (last - first));
    for (unsigned step = 0; step < STEPS_MAX; step++) {
        int64_t a = number_at(p, inner, i - 1), b = number_at(p, inner, i);

        *at = i - inner;
        if (a < 0 || b < 0 || (a < bound && bound <= b))
            return a >= 0 && b >= 0;
        i = b < bound ? i + 1 : i - 1;
    }
    return false;
}

/* `numbered` says that `wanted` is an element with a name of four bytes. */
static inline __attribute__((always_inline)) bool
descend(struct tree *t, comparison *compare, const void *wanted, bool numbered,
        struct tree_path *out)
{
    struct tree_child child = {.number = t->root, .count = t->count};

    out->steps[0] = (struct tree_step){0};
    for (unsigned level = t->height; level--;) {
        struct tree_step *s = &out->steps[level];

        s->number = child.number;
        if (!tree_page(t, child.number, level, child.count, &s->page))
            return false;
        if (!(numbered && interpolate(&s->page, level, wanted, &s->at)) &&
            !search(s->page, level, t->has, compare, wanted, &s->at))
            return pager_damaged(t->pager);
        if (level && !tree_child(t, &s->page, s->at, &child))
            return false;
    }
    return true;
}

static inline bool by_hash(unsigned has, struct slice bytes, bool inner,
                           const void *wanted, bool *passed)
{
    uint64_t hash = *(const uint64_t *)wanted, its;

    (void)has;
    if (bytes.size < sizeof its)
        return false;
    its = get_u64(bytes.data);
    *passed = inner ? its <= hash : its < hash;
    return true;
}

bool tree_seek_hash(struct tree *t, uint64_t hash, struct tree_path *out)
{
    return descend(t, by_hash, &hash, false, out);
}

static inline __attribute__((always_inline)) bool
by_key(unsigned has, struct slice bytes, bool inner, const void *wanted,
       bool *passed)
{
    const struct element *key = wanted;
    double score = key->score;
    struct cell c;

    if (has & CELL_SCORE && bytes.size >= sizeof score)
        memcpy(&score, bytes.data, sizeof score);
    *passed = score < key->score;
    if (__builtin_islessgreater(score, key->score)) /* usually, scores decide */
        return true;
    if (!cell_read(bytes, has, &c))
        return false;
    *passed = slice_compare(c.e.name, key->name) < inner;
    return true;
}

bool tree_seek_key(struct tree *t, const struct element *key,
                   struct tree_path *out)
{
    return descend(t, by_key, key, !t->has && key->name.size == 4, out);
}

bool tree_search(const struct page *p, unsigned level, bool by_score,
                 const struct cell *wanted, uint32_t *at)
{
    return by_score ? search(*p, level, CELL_SCORE, by_key, &wanted->e, at)
                    : search(*p, level, CELL_HASH, by_hash, &wanted->hash, at);
}

struct predicate {
    collection_before *before;
    const void *arg;
};

static bool by_predicate(unsigned has, struct slice bytes, bool inner,
                         const void *wanted, bool *passed)
{
    const struct predicate *q = wanted;
    struct cell c;

    (void)inner;
    if (!cell_read(bytes, has, &c))
        return false;
    c.e.value.size = 0;
    *passed = q->before(q->arg, &c.e);
    return true;
}

bool tree_seek_before(struct tree *t, collection_before *before,
                      const void *arg, struct tree_path *out)
{
    return descend(t, by_predicate, &(struct predicate){before, arg}, false,
                   out);
}

/* Finds the child that contains or ends at `*place`. `*child` and `*place`
 * refer to the page on entry, and to that child on return. The search starts at
 * the nearer end, so a queue examines only one child. */
static bool child_at(struct tree *t, struct tree_step *s, uint32_t *place,
                     struct tree_child *child)
{
    uint32_t behind = child->count - *place;

    if (*place < behind) {
        for (s->at = 0; s->at < s->page.n; s->at++) {
            if (!tree_child(t, &s->page, s->at, child))
                return false;
            if (*place < child->count)
                return true;
            *place -= child->count;
        }
    } else {
        for (s->at = s->page.n; s->at--;) {
            if (!tree_child(t, &s->page, s->at, child))
                return false;
            if (behind <= child->count) {
                *place = child->count - behind;
                return true;
            }
            behind -= child->count;
        }
    }
    return pager_damaged(t->pager);
}

bool tree_seek_place(struct tree *t, uint32_t place, struct tree_path *out)
{
    struct tree_child child = {.number = t->root, .count = t->count};

    out->steps[0] = (struct tree_step){0};
    for (unsigned level = t->height; level--;) {
        struct tree_step *s = &out->steps[level];
        s->number = child.number;
        s->at = place;
        if (!tree_page(t, child.number, level, child.count, &s->page) ||
            (level && !child_at(t, s, &place, &child)))
            return false;
    }
    return true;
}

uint32_t tree_place(struct tree *t, const struct tree_path *path)
{
    uint64_t place = path->steps[0].at;
    struct tree_child child;

    for (unsigned level = 1; level < t->height; level++) {
        const struct tree_step *s = &path->steps[level];
        for (uint32_t i = 0; i < s->at; i++)
            place += tree_child(t, &s->page, i, &child) ? child.count : 0;
    }
    return place <= t->count || pager_damaged(t->pager) ? (uint32_t)place : 0;
}

bool tree_cell(struct tree *t, const struct tree_path *path, struct cell *out)
{
    const struct tree_step *s = &path->steps[0];

    if (s->at >= s->page.n)
        return false;
    if (cell_read(page_string(&s->page, s->at), t->has, out))
        return true;
    pager_damaged(t->pager);
    return false;
}

bool tree_bound(struct tree *t, const struct tree_path *path, struct cell *out)
{
    struct tree_child next;

    if (tree_cell(t, path, out))
        return true;
    for (unsigned level = 1; level < t->height; level++) {
        const struct tree_step *s = &path->steps[level];

        if (s->at + 1 == s->page.n)
            continue;
        if (!tree_child(t, &s->page, s->at + 1, &next))
            return false;
        if (t->order == TREE_BY_KEY)
            return cell_read(next.key, t->has, out) || pager_damaged(t->pager);
        if (next.key.size < sizeof out->hash)
            return pager_damaged(t->pager);
        out->hash = get_u64(next.key.data);
        return true;
    }
    return false;
}

/* ---- walking ---- */

struct walk {
    struct tree *t;
    bool backwards; /* positions count from the end */
    tree_visit *visit;
    void *arg;
    uint32_t pages; /* page visits left; bounds a corrupt tree */
};

/* Visits `n` cells of a subtree from position `from`. Returns false to end the
 * walk. */
static bool walk_page(struct walk *w, const struct tree_child *page,
                      unsigned level, uint32_t from, uint32_t n)
{
    struct tree *t = w->t;
    struct tree_child child;
    struct page p;
    struct cell c;

    if (!w->pages--)
        return pager_damaged(t->pager);
    if (!tree_page(t, page->number, level, page->count, &p))
        return t->pager->call->stop == STATUS_INCOMPLETE && !t->pager->refused;
    for (uint32_t i = level ? 0 : from; n && i < p.n; i++) {
        uint32_t at = w->backwards ? p.n - 1 - i : i, part;
        if (!level) {
            if (!cell_read(page_string(&p, at), t->has, &c))
                break;
            pause_point(1);
            if (!w->visit(w->arg, &c))
                return false;
            n--;
            continue;
        }
        if (!tree_child(t, &p, at, &child))
            break;
        if (from >= child.count) {
            from -= child.count;
            continue;
        }
        part = MIN_OF(n, child.count - from);
        if (!walk_page(w, &child, level - 1, from, part))
            return false;
        from = 0;
        n -= part;
    }
    return !n || pager_damaged(t->pager);
}

void tree_walk(struct tree *t, uint32_t from, uint32_t n, bool backwards,
               tree_visit *visit, void *arg)
{
    struct walk w = {t, backwards, visit, arg, t->pager->next};
    struct tree_child root = {.number = t->root, .count = t->count};

    if (n && t->height)
        walk_page(&w, &root, t->height - 1U,
                  backwards ? t->count - from - n : from, n);
}

/* ---- copying ---- */

struct copy {
    struct tree *from, *to;
    tree_copied *copied;
    void *arg;
    uint32_t pages; /* page visits left; bounds a corrupt tree */
};

/* Copies a subtree, and returns the page number of the copy. */
static uint32_t copy_page(struct copy *y, const struct tree_child *page,
                          unsigned level)
{
    struct tree *t = y->from;
    struct tree_child child;
    uint32_t number;
    struct page p;
    struct cell c;
    uint8_t *copy;

    if (!y->pages) {
        pager_damaged(t->pager);
        return PAGE_NONE;
    }
    y->pages--;
    if (!tree_page(t, page->number, level, page->count, &p))
        return PAGE_NONE;
    number = pager_add(y->to->pager, slice_of(p.data, p.size), &copy);
    for (uint32_t i = 0; i < p.n; i++) {
        struct slice s = page_string(&p, i);
        uint8_t *at = copy ? copy + (s.data - p.data) : NULL;
        pause_point(1);
        if (level && tree_child(t, &p, i, &child)) {
            uint32_t below = copy_page(y, &child, level - 1);
            if (at)
                put_u32(at, below);
        } else if (level || !cell_read(s, t->has, &c)) {
            pager_damaged(t->pager);
        } else if (c.apart || (t->has & CELL_SCORE && c.e.value.size)) {
            y->copied(y->arg, s, at);
        }
    }
    return number;
}

void tree_copy(struct tree *from, struct tree *to, tree_copied *copied,
               void *arg)
{
    struct copy y = {from, to, copied, arg, from->pager->next};
    struct tree_child root = {.number = from->root, .count = from->count};

    if (!from->height)
        return;
    to->root = copy_page(&y, &root, from->height - 1U);
    to->height = from->height;
    to->count = from->count;
}
