/* tree.c - finding, walking and copying; see tree.h. */
#include "node/machine/calls/tree.h"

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

/* Sets `*order` below 0 if the cell or key is below what is wanted, to 0 if it
 * is that. False: it is damaged. */
typedef bool comparison(const struct tree *t, struct slice bytes,
                        const void *wanted, int *order);

/* Inlined for each comparison, so that none is called through a pointer. */
static inline __attribute__((always_inline)) bool
descend(struct tree *t, comparison *compare, const void *wanted,
        struct tree_path *out)
{
    struct tree_child child = {.number = t->root, .count = t->count};

    out->steps[0] = (struct tree_step){0};
    for (unsigned level = t->height; level--;) {
        struct tree_step *s = &out->steps[level];
        size_t skipped = level ? TREE_CHILD_BYTES : 0;
        uint32_t low = level > 0, high;

        s->number = child.number;
        if (!tree_page(t, child.number, level, child.count, &s->page))
            return false;
        for (high = s->page.n; low < high;) {
            uint32_t middle = (low + high) / 2;
            struct slice b = page_string(&s->page, middle);
            int order;
            if (b.size < skipped ||
                !compare(t, slice_of(b.data + skipped, b.size - skipped),
                         wanted, &order))
                return pager_damaged(t->pager);
            if (order < 0 || (level && !order))
                low = middle + 1;
            else
                high = middle;
        }
        s->at = low - (level > 0);
        if (level && !tree_child(t, &s->page, s->at, &child))
            return false;
    }
    return true;
}

static bool by_hash(const struct tree *t, struct slice bytes,
                    const void *wanted, int *order)
{
    uint64_t hash = *(const uint64_t *)wanted, its;

    (void)t;
    if (bytes.size < sizeof its)
        return false;
    its = get_u64(bytes.data);
    *order = its < hash ? -1 : its > hash;
    return true;
}

bool tree_seek_hash(struct tree *t, uint64_t hash, struct tree_path *out)
{
    return descend(t, by_hash, &hash, out);
}

static inline bool by_key(const struct tree *t, struct slice bytes,
                          const void *wanted, int *order)
{
    const struct element *key = wanted;
    double score = key->score;
    struct cell c;

    if (t->has & CELL_SCORE && bytes.size >= sizeof score)
        memcpy(&score, bytes.data, sizeof score);
    *order = (score > key->score) - (score < key->score);
    if (*order) /* most are decided by now */
        return true;
    if (!cell_read(bytes, t->has, &c))
        return false;
    *order = slice_compare(c.e.name, key->name);
    return true;
}

bool tree_seek_key(struct tree *t, const struct element *key,
                   struct tree_path *out)
{
    return descend(t, by_key, key, out);
}

struct question {
    collection_before *before;
    const void *arg;
};

static bool by_question(const struct tree *t, struct slice bytes,
                        const void *wanted, int *order)
{
    const struct question *q = wanted;
    struct cell c;

    if (!cell_read(bytes, t->has, &c))
        return false;
    c.e.value.size = 0;
    *order = q->before(q->arg, &c.e) ? -1 : 1;
    return true;
}

bool tree_seek_before(struct tree *t, collection_before *before,
                      const void *arg, struct tree_path *out)
{
    return descend(t, by_question, &(struct question){before, arg}, out);
}

/* Which child of the page has `*place`, or ends there? `*child` is the page on
 * entry; it and the place become the child's. From the nearer end: queues only
 * ever look at one. */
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

/* ---- walking ---- */

struct walk {
    struct tree *t;
    bool backwards; /* then places count from the end */
    tree_visit *visit;
    void *arg;
    uint32_t pages; /* that may still come: more would be some twice */
};

/* False: enough. */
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
    uint32_t pages; /* as a walk's */
};

/* Gives the copy's number. */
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
        if (level && tree_child(t, &p, i, &child)) {
            uint32_t below = copy_page(y, &child, level - 1);
            if (at)
                put_u32(at, below);
        } else if (level || !cell_read(s, t->has, &c)) {
            pager_damaged(t->pager);
        } else if (c.apart) {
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
