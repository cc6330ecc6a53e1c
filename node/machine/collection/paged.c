/* paged.c - see paged.h. */
#include "node/machine/collection/paged.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/machine/collection/deadline_index.h"
#include "node/machine/collection/long_member.h"
#include "proto/old_levels.h"

/* Size limit of a scan reply if the collection has long members. */
enum { SCAN_BYTES = 4 << 20 };
enum { BUCKET_SHIFT = PAGED_HASH_BITS - PAGED_BUCKET_BITS };
static const enum cell_apart parts[] = {CELL_NAME_APART, CELL_VALUE_APART};

/* ---- the record ---- */

static struct paged *make(struct call *c, enum layout_type type, uint64_t seed)
{
    struct paged *p = call_alloc(c, sizeof *p);
    bool scored = type == LAYOUT_TYPE_ZSET;

    if (!p)
        return NULL;
    for (unsigned i = 0; i < 2; i++) {
        memset(&p->trees[i], 0, offsetof(struct tree, thin));
        p->trees[i].pager = &p->pager;
        p->trees[i].order = TREE_BY_KEY;
        p->trees[i].has = scored ? CELL_SCORE : 0;
    }
    if (type == LAYOUT_TYPE_LIST) {
        p->trees[0].order = TREE_BY_PLACE;
    } else if (type != LAYOUT_TYPE_STREAM) {
        p->trees[0].order = TREE_BY_HASH;
        p->trees[0].has |= CELL_HASH;
    }
    p->ordered = &p->trees[scored];
    p->type = (uint8_t)type;
    p->long_members = false;
    p->seed = seed;
    p->bytes = 0;
    p->wanted = PAGED_ANY_SIZE;
    p->sought = false;
    return p;
}

struct paged *paged_new(struct call *c, struct slice key, enum layout_type type,
                        uint64_t seed)
{
    struct paged *p = make(c, type, seed);

    if (p)
        pager_create(&p->pager, c, key);
    return p;
}

bool paged_roots(struct slice rest, struct paged_roots *out)
{
    if (rest.size < PAGED_BYTES)
        return false;
    out->seed = get_u64(rest.data);
    for (size_t i = 0; i < 2; i++) {
        out->root[i] = get_u32(rest.data + 8 + 5 * i);
        out->height[i] = rest.data[12 + 5 * i];
    }
    return true;
}

struct paged *paged_load(struct call *c, enum layout_type type,
                         const struct layout_collection *head,
                         struct slice rest)
{
    struct paged_roots roots = {0};
    bool good = paged_roots(rest, &roots) && head->count <= UINT32_MAX;
    struct paged *p = good ? make(c, type, roots.seed) : NULL;

    good = p && pager_load(&p->pager, c, head, rest.data + 18);
    for (size_t i = 0; good && i < 2; i++) {
        struct tree *t = &p->trees[i];
        t->root = roots.root[i];
        t->height = roots.height[i];
        t->count = t <= p->ordered ? (uint32_t)head->count : 0;
        if (i && type == LAYOUT_TYPE_HASH && rest.size >= PAGED_BYTES_MAX)
            t->count = get_u32(rest.data + PAGED_BYTES);
        good = t->height <= TREE_HEIGHT_MAX && !t->height == !t->count &&
               t->count <= head->count;
    }
    if (!good) {
        call_stop(c, STATUS_CORRUPT);
        return NULL;
    }
    p->bytes = head->bytes;
    return p;
}

void paged_settle(struct paged *p)
{
    p->sought = false;
    tree_settle(&p->trees[0]);
    tree_settle(&p->trees[1]);
}

struct layout_collection paged_head(const struct paged *p)
{
    return (struct layout_collection){
        .tree = p->pager.id, .count = p->ordered->count, .bytes = p->bytes,
        .pages = p->pager.next};
}

size_t paged_save(const struct paged *p, uint8_t *at)
{
    put_u64(at, p->seed);
    for (size_t i = 0; i < 2; i++) {
        put_u32(at + 8 + 5 * i, p->trees[i].root);
        at[12 + 5 * i] = p->trees[i].height;
    }
    pager_save(&p->pager, at + 18);
    if (p->type != LAYOUT_TYPE_HASH || !p->trees[1].count)
        return PAGED_BYTES;
    put_u32(at + PAGED_BYTES, p->trees[1].count);
    return PAGED_BYTES_MAX;
}

/* ---- out-of-line names and values ---- */

static struct slice *part_of(struct element *e, enum cell_apart part)
{
    return part == CELL_NAME_APART ? &e->name : &e->value;
}

static bool is_ref(const struct paged *p, const struct cell *c)
{
    return p->long_members && long_member_is_ref(c);
}

/* Loads a cell's out-of-line parts. Returns false if the call has stopped. */
static bool element_of(struct paged *p, const struct cell *c,
                       struct element *out)
{
    bool known = true;
    size_t size;

    if (is_ref(p, c)) {
        *out = long_member_cell(c).e;
        return pager_read_apart(&p->pager, &out->name);
    }
    *out = c->e;
    if (c->apart & CELL_NAME_APART)
        known = pager_read_apart(&p->pager, &out->name);
    if (!(c->apart & CELL_VALUE_APART))
        return known;
    size = cell_size_of(c, CELL_VALUE_APART);
    if (p->wanted == PAGED_ANY_SIZE || p->wanted == size)
        return pager_read_apart(&p->pager, &out->value) && known;
    out->value = slice_of(NULL, size);
    return known;
}

/* Moves a long name or value to its own page; `where` holds the reference. */
static void set_apart(struct paged *p, struct cell *c, enum cell_apart part,
                      uint8_t where[CELL_APART_BYTES])
{
    struct slice *s = part_of(&c->e, part);

    if (s->size <= CELL_INLINE_MAX)
        return;
    if (s->size > value_limit_peak(p->pager.call->host->limit))
        call_stop(p->pager.call, STATUS_TOO_LARGE);
    put_u32(where, pager_add(&p->pager, *s, NULL));
    put_u32(where + 4, (uint32_t)s->size);
    *s = slice_of(where, CELL_APART_BYTES);
    c->apart |= part;
}

/* Subtracts a cell's size and frees its pages, before the cell is removed. */
static void release(struct paged *p, const struct cell *c)
{
    uint64_t weight = cell_weight(c, p->ordered->has);

    if (weight > p->bytes)
        pager_damaged(&p->pager);
    p->bytes -= weight;
    if (c->apart & CELL_NAME_APART)
        pager_drop(&p->pager, get_u32(c->e.name.data));
    if (c->apart & CELL_VALUE_APART)
        pager_drop(&p->pager, get_u32(c->e.value.data));
}

void paged_admit(struct paged *p, struct cell *c,
                 uint8_t name[CELL_APART_BYTES],
                 uint8_t value[CELL_APART_BYTES])
{
    if (p->ordered->order == TREE_BY_HASH)
        set_apart(p, c, CELL_NAME_APART, name);
    set_apart(p, c, CELL_VALUE_APART, value);
    p->bytes += cell_weight(c, p->ordered->has);
}

/* Puts `e` into the first tree at p->path, replacing `old` if not NULL. */
static void store(struct paged *p, const struct element *e,
                  const struct cell *old)
{
    uint8_t name[CELL_APART_BYTES], value[CELL_APART_BYTES];
    struct cell c = {.e = *e, .hash = p->sought ? p->hash : 0};

    if (pager_stopped(&p->pager))
        return;
    if (old)
        release(p, old);
    paged_admit(p, &c, name, value);
    p->sought = false;
    tree_splice(&p->trees[0], &p->path, old != NULL, &c);
}

/* ---- by name ---- */

uint64_t paged_hash(uint64_t seed, struct slice name)
{
    call_pause_bytes(name.size);
    return XXH3_64bits_withSeed(name.data, name.size, seed) >>
           (64 - PAGED_HASH_BITS);
}

enum located { UNKNOWN, ABSENT, FOUND };

static bool seek_key(struct paged *p, const struct element *key,
                     struct tree_path *out)
{
    if (!p->long_members)
        return tree_seek_key(p->ordered, key, out);
    return long_member_seek(
        p->ordered, &(struct member_bound){key->name, &key->score}, out);
}

/* Looks up `key` in the sorted tree. Its name must not be longer than
 * COLLECTION_MEMBER_MAX. */
static enum located locate_key(struct paged *p, const struct element *key,
                               struct tree_path *path, struct cell *out)
{
    if (!seek_key(p, key, path))
        return UNKNOWN;
    if (!tree_cell(p->ordered, path, out) || element_compare(&out->e, key))
        return ABSENT;
    return is_ref(p, out) ? ABSENT : FOUND;
}

bool paged_seek_new(struct paged *p, const struct element *e,
                    struct tree_path *out)
{
    struct cell there;
    enum located l = locate_key(p, e, out, &there);

    return l == ABSENT || (l == FOUND && pager_damaged(&p->pager));
}

/* Sets p->path to where the cell for `name` is or belongs in the first tree. */
static enum located locate(struct paged *p, struct slice name, struct cell *out)
{
    struct tree *t = &p->trees[0];
    uint32_t *at = &p->path.steps[0].at;
    enum located none = ABSENT;
    uint64_t hash;

    if (t->order == TREE_BY_KEY)
        return locate_key(p, &(struct element){.name = name}, &p->path, out);
    hash = paged_hash(p->seed, name);
    if (!p->sought || p->hash != hash) {
        p->sought = tree_seek_hash(t, hash, &p->path);
        if (!p->sought)
            return UNKNOWN;
        p->hash = hash;
        p->first = *at;
    }
    for (*at = p->first; tree_cell(t, &p->path, out) && out->hash == hash;
         ++*at) {
        struct slice its = out->e.name;
        if (cell_size_of(out, CELL_NAME_APART) != name.size)
            continue;
        if (out->apart & CELL_NAME_APART && !pager_read_apart(&p->pager, &its))
            none = UNKNOWN;
        else if (slice_equal(its, name))
            return FOUND;
    }
    return none;
}

bool paged_find(struct paged *p, struct slice name, struct element *out)
{
    struct cell c;

    return locate(p, name, &c) == FOUND && (!out || element_of(p, &c, out));
}

/* Adds a member to a sorted set's score tree if `gets`, or else removes it. */
static void rank(struct paged *p, struct slice name, double score, bool gets)
{
    struct cell c = {.e = {.name = name, .score = score}}, there;
    struct tree_path path;
    enum located l = locate_key(p, &c.e, &path, &there);

    if (l == (gets ? ABSENT : FOUND))
        tree_splice(p->ordered, &path, !gets, gets ? &c : NULL);
    else if (l != UNKNOWN)
        pager_damaged(&p->pager);
}

/* Updates a hash field in the deadline index. 0 means no deadline. */
static void reindex(struct paged *p, uint64_t hash, uint64_t from, uint64_t to)
{
    if (from == to || p->type != LAYOUT_TYPE_HASH)
        return;
    if (from)
        deadline_index_remove(&p->trees[1], from, hash);
    if (to)
        deadline_index_add(&p->trees[1], to, hash);
}

static bool is_long(const struct paged *p, struct slice name)
{
    return name.size > COLLECTION_MEMBER_MAX && p->type == LAYOUT_TYPE_ZSET;
}

/* Puts a long member, after locate(). An update reuses the page of `old`. */
static void put_long(struct paged *p, const struct element *e,
                     const struct cell *old)
{
    uint8_t where[CELL_APART_BYTES];
    struct cell c = {.e = {.name = e->name, .score = e->score}};
    struct tree_path path;

    p->long_members = true;
    if (old) {
        c.e.name = slice_of(memcpy(where, old->e.name.data, sizeof where),
                            sizeof where);
        c.apart = CELL_NAME_APART;
        long_member_remove(p->ordered, e->name, old);
    }
    if (!seek_key(p, e, &path) || pager_stopped(&p->pager))
        return;
    if (!old) {
        set_apart(p, &c, CELL_NAME_APART, where);
        p->bytes += cell_weight(&c, CELL_SCORE);
    }
    c.hash = p->hash;
    p->sought = false;
    long_member_insert(p->ordered, &path, e->name, &c);
    tree_splice(&p->trees[0], &p->path, old != NULL, &c);
}

enum paged_put paged_put(struct paged *p, const struct element *e)
{
    struct cell old;
    enum located l = locate(p, e->name, &old);

    if (l == FOUND &&
        (p->type == LAYOUT_TYPE_SET ||
         (p->type == LAYOUT_TYPE_ZSET && old.e.score == e->score)))
        return PAGED_SAME;
    if (is_long(p, e->name)) {
        put_long(p, e, l == FOUND ? &old : NULL);
        return l == FOUND ? PAGED_CHANGED : PAGED_ADDED;
    }
    if (p->type == LAYOUT_TYPE_ZSET) {
        if (l == FOUND)
            rank(p, e->name, old.e.score, false);
        rank(p, e->name, e->score, true);
    }
    if (l != UNKNOWN) {
        reindex(p, p->sought ? p->hash : 0, l == FOUND ? old.e.deadline : 0,
                e->deadline);
        store(p, e, l == FOUND ? &old : NULL);
    }
    return l == FOUND ? PAGED_CHANGED : PAGED_ADDED;
}

bool paged_patch(struct paged *p, size_t offset, uint8_t byte)
{
    struct cell c;

    if (!tree_cell(&p->trees[0], &p->path, &c) || !(c.apart & CELL_VALUE_APART))
        return false;
    pager_patch_apart(&p->pager, c.e.value, offset, byte);
    return true;
}

/* Removes the cell at p->path from the first tree. */
static void remove_located(struct paged *p, const struct cell *c)
{
    release(p, c);
    p->sought = false;
    tree_splice(&p->trees[0], &p->path, 1, NULL);
}

bool paged_remove(struct paged *p, struct slice name)
{
    struct cell c;

    if (locate(p, name, &c) != FOUND)
        return false;
    if (is_long(p, name))
        long_member_remove(p->ordered, name, &c);
    else if (p->type == LAYOUT_TYPE_ZSET)
        rank(p, name, c.e.score, false);
    reindex(p, c.hash, c.e.deadline, 0);
    remove_located(p, &c);
    return true;
}

/* ---- deadlines of fields ---- */

bool paged_deadline(struct paged *p, struct slice name, uint64_t *out)
{
    struct cell c;

    if (locate(p, name, &c) != FOUND)
        return false;
    *out = c.e.deadline;
    return true;
}

/* Rewrites only the field's cell; a long name or value stays in its own
 * page. */
void paged_set_deadline(struct paged *p, struct slice name, uint64_t deadline)
{
    struct cell c;

    if (locate(p, name, &c) != FOUND)
        return;
    if (MAX_OF(c.e.name.size, c.e.value.size) > CELL_INLINE_MAX)
        pager_damaged(&p->pager);
    reindex(p, c.hash, c.e.deadline, deadline);
    p->bytes -= cell_weight(&c, p->ordered->has);
    c.e.deadline = deadline;
    p->bytes += cell_weight(&c, p->ordered->has);
    p->sought = false;
    tree_splice(&p->trees[0], &p->path, 1, &c);
}

static bool cut_field(void *arg, const struct cell *entry)
{
    struct paged *p = arg;
    struct tree *t = &p->trees[0];
    uint64_t deadline, hash;
    struct cell c;

    if (!deadline_index_read(entry, &deadline, &hash))
        return pager_damaged(&p->pager);
    if (!tree_seek_hash(t, hash, &p->path))
        return !p->pager.refused;
    for (; tree_cell(t, &p->path, &c) && c.hash == hash; p->path.steps[0].at++)
        if (c.e.deadline == deadline) {
            remove_located(p, &c);
            return true;
        }
    return pager_damaged(&p->pager);
}

void paged_cut_earliest(struct paged *p, uint32_t n)
{
    p->sought = false;
    tree_cut(&p->trees[1], 0, n, cut_field, p);
}

/* ---- by position ---- */

bool paged_at(struct paged *p, uint32_t place, struct element *out)
{
    struct tree_path path;
    struct cell c;

    return tree_seek_place(p->ordered, place, &path) &&
           tree_cell(p->ordered, &path, &c) && element_of(p, &c, out);
}

struct visitor {
    struct paged *p;
    collection_visit *visit; /* NULL once it has returned false */
    void *arg;
    uint64_t hash; /* hash of the last cell visited */
};

/* Passes a cell's element to the visitor. If pages are missing, the walk
 * continues after the visitor has stopped, so that one fetch gets them all. */
static bool visit_cell(void *arg, const struct cell *c)
{
    struct visitor *v = arg;
    struct call *call = v->p->pager.call;
    struct element e;

    v->hash = c->hash;
    call_pause_bytes(cell_weight(c, 0));
    if (element_of(v->p, c, &e) && v->visit && !v->visit(v->arg, &e))
        v->visit = NULL;
    if (!call_over(call))
        return v->visit;
    if (call_aborted(call))
        v->visit = NULL;
    return call->stop == STATUS_INCOMPLETE && !v->p->pager.refused;
}

void paged_walk(struct paged *p, uint32_t from, uint32_t n, bool backwards,
                collection_visit *visit, void *arg)
{
    struct visitor v = {.p = p, .visit = visit, .arg = arg};

    tree_walk(p->ordered, from, n, backwards, visit_cell, &v);
}

/* Finds a long member's cell in the hash-ordered tree from its reference,
 * without reading the member. */
static enum located locate_ref(struct paged *p, const struct cell *ref,
                                struct cell *out)
{
    const struct cell wanted = long_member_cell(ref);
    struct tree *t = &p->trees[0];

    p->sought = false;
    if (!tree_seek_hash(t, wanted.hash, &p->path))
        return UNKNOWN;
    for (; tree_cell(t, &p->path, out) && out->hash == wanted.hash;
         p->path.steps[0].at++)
        if (out->apart && slice_equal(out->e.name, wanted.e.name))
            return FOUND;
    return ABSENT;
}

static bool cut_cell(void *arg, const struct cell *c)
{
    struct paged *p = arg;
    struct cell twin;
    enum located l;

    if (p->type != LAYOUT_TYPE_ZSET) {
        reindex(p, c->hash, c->e.deadline, 0);
        release(p, c);
        return true;
    }
    l = is_ref(p, c) ? locate_ref(p, c, &twin) : locate(p, c->e.name, &twin);
    if (l == FOUND)
        remove_located(p, &twin);
    else if (l == ABSENT)
        pager_damaged(&p->pager);
    return !p->pager.refused;
}

void paged_cut(struct paged *p, uint32_t from, uint32_t n)
{
    tree_cut(p->ordered, from, n, cut_cell, p);
    p->sought = false;
}

uint32_t paged_search(struct paged *p, collection_before *before,
                      const void *arg)
{
    struct tree_path path;

    return tree_seek_before(p->ordered, before, arg, &path)
               ? tree_place(p->ordered, &path)
               : 0;
}

uint32_t paged_search_member(struct paged *p, const struct member_bound *b)
{
    struct tree_path path;

    return long_member_seek(p->ordered, b, &path)
               ? tree_place(p->ordered, &path)
               : 0;
}

struct budget {
    const struct paged *p;
    uint64_t bytes;
    uint32_t framing; /* bytes that each member adds */
    uint32_t members; /* members that have fit so far */
};

static bool spend(void *arg, const struct cell *c)
{
    struct budget *b = arg;
    const struct cell whole = is_ref(b->p, c) ? long_member_cell(c) : *c;
    size_t size = cell_size_of(&whole, CELL_NAME_APART) +
                  cell_size_of(&whole, CELL_VALUE_APART) + b->framing;

    if (size > b->bytes)
        return false;
    b->bytes -= size;
    b->members++;
    return true;
}

/* Returns how many leading members of the range fit in the budget. */
static uint32_t fitting(struct tree *t, uint32_t from, uint32_t n,
                        struct budget b)
{
    tree_walk(t, from, n, false, spend, &b);
    return b.members;
}

bool paged_fits(struct paged *p, uint32_t from, uint32_t n, uint64_t bytes)
{
    return fitting(p->ordered, from, n, (struct budget){p, bytes}) == n;
}

void paged_insert(struct paged *p, uint32_t place, bool replace,
                  struct slice value)
{
    struct cell old;

    if (tree_seek_place(p->ordered, place, &p->path) &&
        (!replace || tree_cell(p->ordered, &p->path, &old)))
        store(p, &(struct element){.value = value}, replace ? &old : NULL);
}

/* ---- scans ---- */

/* Returns how many of the elements fit in one scan reply; at least one. Below
 * feature level 7 all `n` are returned. */
static uint32_t scan_length(struct paged *p, uint32_t from, uint32_t n)
{
    struct budget b = {p, p->long_members ? SCAN_BYTES : VALUE_BYTES_MAX,
                       p->type == LAYOUT_TYPE_SET ? 5 : 10};

    if (p->type == LAYOUT_TYPE_ZSET)
        b.framing += ANSWER_DOUBLE_SIZE;
    if (n > 1 && (p->long_members || call_runs_at(p->pager.call, SINCE_7)) &&
        p->bytes + (uint64_t)n * b.framing > b.bytes)
        n = MAX_OF(fitting(&p->trees[0], from, n, b), 1);
    return n;
}

/* Returns true if Redis would return the whole collection, ignoring COUNT. */
static bool is_small(const struct paged *p)
{
    return p->trees[0].count <= (p->type == LAYOUT_TYPE_ZSET ? 128 : 512) &&
           p->bytes <= 128 << 10;
}

/* Returns true if a nonzero cursor is a bucket's number. Otherwise it is an
 * element's hash plus one, which on rare occasions is just as low. */
static bool is_bucket(struct tree *t, uint64_t cursor)
{
    struct tree_path path;
    struct cell c;

    return cursor < 1 << PAGED_BUCKET_BITS &&
           !(tree_seek_hash(t, cursor - 1, &path) && tree_cell(t, &path, &c) &&
             c.hash == cursor - 1);
}

/* The search for a page's end between two buckets. */
struct page_end {
    struct tree *t;
    uint64_t lowest; /* the tree's lowest hash; saves calls of is_bucket() */
    uint32_t wanted, seen;
    uint64_t bucket; /* of the last element seen */
    uint32_t length; /* the best end so far; 0: none */
    uint64_t cursor;
};

static bool find_end(void *arg, const struct cell *c)
{
    struct page_end *e = arg;
    uint64_t bucket = c->hash >> BUCKET_SHIFT;

    if (e->seen && bucket != e->bucket &&
        (e->bucket < e->lowest || is_bucket(e->t, e->bucket + 1))) {
        e->length = e->seen;
        e->cursor = e->bucket + 1;
    }
    e->bucket = bucket;
    e->seen++;
    return e->length < e->wanted;
}

/* Returns the length of a page of about `n` elements that ends with a bucket,
 * and sets its cursor. Returns 0 if the first bucket is too large. */
static uint32_t whole_buckets(struct paged *p, uint32_t from, uint32_t n,
                              uint64_t *cursor)
{
    struct tree *t = &p->trees[0];
    uint32_t left = t->count - from;
    uint64_t slack = 16 + 4 * (t->count >> PAGED_BUCKET_BITS);
    uint32_t most = scan_length(p, from, (uint32_t)MIN_OF(n + slack, left));
    struct page_end e = {.t = t, .wanted = n};
    struct tree_path path;
    struct cell first;

    if (most == left && n == left)
        return left;
    if (tree_seek_place(t, 0, &path) && tree_cell(t, &path, &first))
        e.lowest = first.hash;
    tree_walk(t, from, most + (most < left), false, find_end, &e);
    if (most == left && e.length < n)
        return left;
    *cursor = e.cursor;
    return e.length;
}

uint64_t paged_scan(struct paged *p, uint64_t cursor, uint64_t count,
                    collection_visit *visit, void *arg)
{
    struct visitor v = {.p = p, .visit = visit, .arg = arg};
    bool buckets = call_runs_at(p->pager.call, LEVEL_OF_SHORT_CURSORS);
    struct tree *t = &p->trees[0];
    struct tree_path path;
    uint32_t place, n, whole;
    uint64_t next = 0;
    struct cell c;

    if (buckets && cursor && is_bucket(t, cursor))
        cursor <<= BUCKET_SHIFT;
    if (buckets && is_small(p))
        count = t->count;
    if (!tree_seek_hash(t, cursor, &path))
        return 0;
    place = tree_place(t, &path);
    n = (uint32_t)MIN_OF(MAX_OF(count, 1), t->count - place);
    whole = buckets ? whole_buckets(p, place, n, &next) : 0;
    n = whole ? whole : scan_length(p, place, n);
    tree_walk(t, place, n, false, visit_cell, &v);
    if (whole || !n || pager_stopped(&p->pager) ||
        !tree_seek_place(t, place + n - 1, &path))
        return next;
    /* A cursor cannot separate cells with equal hashes, so visit them all. */
    for (path.steps[0].at++; tree_cell(t, &path, &c) && c.hash == v.hash;
         path.steps[0].at++, n++)
        visit_cell(&v, &c);
    return place + n < t->count ? v.hash + 1 : 0;
}

/* ---- copying ---- */

struct copying {
    struct paged *from, *to;
    uint32_t *copies; /* maps long members' old pages to their new ones */
};

static void copy_apart(void *arg, struct slice cell, uint8_t *copy)
{
    const struct copying *y = arg;
    struct cell c;

    if (!cell_read(cell, y->from->trees[0].has, &c))
        return;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        struct slice where = *part_of(&c.e, parts[i]), bytes = where;
        uint32_t page;
        if (!(c.apart & parts[i]) ||
            !pager_read_apart(&y->from->pager, &bytes) || !copy)
            continue;
        page = pager_add(&y->to->pager, bytes, NULL);
        put_u32(copy + (where.data - cell.data), page);
        if (y->copies)
            y->copies[get_u32(where.data)] = page;
    }
}

static void copy_ref(void *arg, struct slice cell, uint8_t *copy)
{
    const struct copying *y = arg;
    struct cell c;

    if (!y->copies || !cell_read(cell, CELL_SCORE, &c) ||
        !long_member_is_ref(&c) ||
        get_u32(c.e.value.data) >= y->from->pager.next)
        pager_damaged(&y->from->pager);
    else if (copy)
        put_u32(copy + (c.e.value.data - cell.data),
                y->copies[get_u32(c.e.value.data)]);
}

struct paged *paged_copy(struct paged *p, struct slice key)
{
    struct copying y = {p, paged_new(p->pager.call, key, p->type, p->seed)};
    size_t size = p->pager.next * sizeof *y.copies;

    if (!y.to)
        return NULL;
    if (p->long_members && (y.copies = call_alloc(p->pager.call, size)))
        memset(y.copies, 0xff, size); /* fill with PAGE_NONE */
    y.to->long_members = p->long_members;
    y.to->bytes = p->bytes;
    tree_copy(&p->trees[0], &y.to->trees[0], copy_apart, &y);
    tree_copy(&p->trees[1], &y.to->trees[1], copy_ref, &y);
    return y.to;
}
