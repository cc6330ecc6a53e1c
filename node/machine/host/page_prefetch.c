/* page_prefetch.c - see page_prefetch.h. */
#include "node/machine/host/page_prefetch.h"

#include "node/machine/collection/collection.h"
#include "node/machine/collection/paged.h"

enum {
    NOTE_HEAD_BYTES = 5, /* u8 shape | u16 key size | u16 arguments size */
    KEPT_BYTES = 64 << 10,
};

/* The layout of a call's arguments after the key, and the lookups they
 * cause. */
enum shape {
    ONLY_KEY,
    NAMES,   /* names, looked up by hash */
    FIELDS,  /* name-value pairs, looked up by hash */
    MEMBERS, /* members, looked up by hash, then by score */
    SCORES,  /* score-member pairs; also by the new score */
    INCREMENTS,  /* like SCORES, but with increments */
};

static enum shape shape_of(const struct operation *o)
{
    static const uint8_t shapes[CALL_NEXT] = {
        [CALL_HSET] = FIELDS,      [CALL_HSETNX] = FIELDS,
        [CALL_HMSET] = FIELDS,     [CALL_HINCRBY] = FIELDS,
        [CALL_HGET] = NAMES,       [CALL_HINCRBYFLOAT] = FIELDS,
        [CALL_HMGET] = NAMES,      [CALL_HDEL] = NAMES,
        [CALL_HSTRLEN] = NAMES,    [CALL_HEXISTS] = NAMES,
        [CALL_SADD] = NAMES,       [CALL_SREM] = NAMES,
        [CALL_SISMEMBER] = NAMES,  [CALL_SMISMEMBER] = NAMES,
        [CALL_ZSCORE] = NAMES,     [CALL_ZMSCORE] = NAMES,
        [CALL_ZREM] = MEMBERS,     [CALL_ZRANK] = MEMBERS,
        [CALL_ZREVRANK] = MEMBERS, [CALL_ZADD] = SCORES,
        [CALL_ZINCRBY] = INCREMENTS};
    const struct call_kind *kind =
        o->op == OP_CALL || o->op == OP_LOOK ? call_kind_of(o) : NULL;

    return kind ? shapes[kind->number] : ONLY_KEY;
}

void page_prefetch_release(struct page_prefetch *s)
{
    buf_release(&s->noted);
    s->read = s->ahead = 0;
}

void page_prefetch_clear(struct page_prefetch *s)
{
    if (s->noted.cap > KEPT_BYTES)
        buf_release(&s->noted);
    buf_clear(&s->noted);
    s->read = s->ahead = 0;
}

/* A long key is queued truncated. Prefetching that prefix is useless, but
 * omitting the key would put the queue out of step with the commands. */
void page_prefetch_note(struct page_prefetch *s, uint32_t keyspace,
                        const struct operation *o)
{
    struct slice key =
        slice_of(o->key.data, MIN_OF(o->key.size, (size_t)PAGE_PREFETCH_BYTES));
    size_t key_size = LAYOUT_DATA_PREFIX_BYTES + key.size, size;
    struct reader words = reader_of(o->value);
    enum shape shape = shape_of(o);
    uint8_t *at;

    if (!key.size)
        return;
    reader_bytes(&words, reader_u32(&words));
    size = shape && !words.failed
               ? MIN_OF(reader_left(&words), (size_t)PAGE_PREFETCH_BYTES)
               : 0;
    at = buf_grow(&s->noted, NOTE_HEAD_BYTES + key_size + size);
    at[0] = (uint8_t)shape;
    put_u16(at + 1, (uint16_t)key_size);
    put_u16(at + 3, (uint16_t)size);
    layout_data_key(at + NOTE_HEAD_BYTES, keyspace, key);
    if (size)
        memcpy(at + NOTE_HEAD_BYTES + key_size, words.at, size);
}

/* ---- tree lookups ---- */

/* A large collection that upcoming calls use. */
struct target {
    uint32_t keyspace;
    bool scored;
    struct layout_collection head;
    struct paged_roots roots;
};

/* A lookup in progress, from a root to an element. */
struct lookup {
    const struct target *target;
    struct cell wanted;
    uint32_t page; /* the next page to read */
    uint8_t level; /* level of `page` */
    bool by_score;
    enum shape shape;
};

struct lookups {
    unsigned n;
    struct lookup v[PEEK_KEYS];
};

static void add(struct lookups *all, const struct lookup *w)
{
    if (all->n < PEEK_KEYS)
        all->v[all->n++] = *w;
}

static void add_from_root(struct lookups *all, struct lookup *w, bool by_score)
{
    const struct paged_roots *roots = &w->target->roots;

    w->by_score = by_score;
    w->page = roots->root[by_score];
    w->level = roots->height[by_score] - 1;
    if (w->level < TREE_HEIGHT_MAX)
        add(all, w);
}

/* Starts a command's tree lookups. Half of the array stays free, as each may
 * fork in two (by a member's old and new score). */
static void start_lookups(struct lookups *all, const struct target *target,
                          enum shape shape, struct reader words)
{
    while (reader_left(&words) && all->n < PEEK_KEYS / 2) {
        struct lookup w = {.target = target, .shape = shape};
        struct slice word = reader_bytes(&words, reader_u32(&words));
        if (!words.failed && shape >= SCORES) {
            if (!call_text_double(word, &w.wanted.e.score))
                continue; /* skip options such as NX */
            word = reader_bytes(&words, reader_u32(&words));
        }
        if (words.failed)
            return;
        w.wanted.e.name = word;
        w.wanted.hash = paged_hash(target->roots.seed, word);
        add_from_root(all, &w, false);
        if (shape == FIELDS)
            reader_bytes(&words, reader_u32(&words));
    }
}

/* After a lookup by hash, starts those by the member's old and new scores. */
static void start_score_lookups(struct lookups *next, struct lookup *w,
                                const struct page *leaf, uint32_t at)
{
    double score = w->wanted.e.score;
    struct cell c;

    if (at < leaf->n &&
        cell_read(page_string(leaf, at), CELL_HASH | CELL_SCORE, &c) &&
        c.hash == w->wanted.hash) {
        w->wanted.e.score = c.e.score;
        add_from_root(next, w, true);
        score += w->shape == INCREMENTS ? c.e.score : 0;
    }
    w->wanted.e.score = score;
    if (w->shape >= SCORES)
        add_from_root(next, w, true);
}

/* Advances a lookup by one page. A final leaf is only prefetched, not
 * parsed. */
static void advance(struct lookups *next, struct lookup *w, struct slice bytes)
{
    struct slice child;
    struct page p;
    uint32_t at;

    if (!w->level && (w->by_score || w->shape < MEMBERS || !w->target->scored))
        return;
    if (!page_open(bytes, w->level, &p) || !p.n ||
        !tree_search(&p, w->level, w->by_score, &w->wanted, &at))
        return;
    if (!w->level) {
        start_score_lookups(next, w, &p, at);
        return;
    }
    child = page_string(&p, at);
    if (child.size < TREE_CHILD_BYTES)
        return;
    w->page = get_u32(child.data);
    w->level--;
    add(next, w);
}

/* Advances all lookups by one level. Adjacent lookups of the same page share a
 * request. */
static void descend(struct lookups *now, struct lookups *next,
                    const struct peek *peek)
{
    uint8_t room[PEEK_KEYS][LAYOUT_PAGE_KEY_BYTES], which[PEEK_KEYS];
    struct slice keys[PEEK_KEYS], pages[PEEK_KEYS];
    unsigned n = 0, count = now->n;

    for (unsigned i = 0; i < count; i++) {
        const struct lookup *w = &now->v[i];
        if (!i || w->target != w[-1].target || w->page != w[-1].page) {
            keys[n] = layout_page_key(room[n], w->target->keyspace,
                                      w->target->head.tree, w->page);
            n++;
        }
        which[i] = (uint8_t)(n - 1);
    }
    peek->expect(peek->arg, peek->group, keys, n, pages);
    next->n = 0;
    for (unsigned i = 0; i < count; i++)
        advance(next, &now->v[i], pages[which[i]]);
}

/* ---- calls ---- */

static bool parse_target(struct slice key, struct slice record,
                         struct target *out)
{
    struct layout_value v;

    if (layout_value_parse(record, &v) != STATUS_OK ||
        !layout_public_type(v.type) || !(v.flags & LAYOUT_TREE))
        return false;
    out->keyspace = get_be32(key.data + 1);
    out->scored = v.type == LAYOUT_TYPE_ZSET;
    return collection_roots(v.flags, v.bytes, &out->head, &out->roots) &&
           out->head.pages >= PAGE_PREFETCH_PAGES_LEAST;
}

/* Prefetches for the next batch of calls, and returns its size. */
static unsigned prefetch(struct page_prefetch *s, const struct peek *peek)
{
    struct slice keys[PAGE_PREFETCH_CALLS], records[PAGE_PREFETCH_CALLS],
        words[PAGE_PREFETCH_CALLS];
    uint8_t shapes[PAGE_PREFETCH_CALLS], which[PAGE_PREFETCH_CALLS];
    struct target targets[PAGE_PREFETCH_CALLS];
    unsigned n = 0, n_keys = 0, large = 0;
    struct lookups lookups[2];

    for (; n < PAGE_PREFETCH_CALLS && s->read < s->noted.size; n++) {
        const uint8_t *at = s->noted.data + s->read;
        struct slice key = slice_of(at + NOTE_HEAD_BYTES, get_u16(at + 1));
        if (!n || !slice_equal(key, keys[n_keys - 1]))
            keys[n_keys++] = key;
        which[n] = (uint8_t)(n_keys - 1);
        shapes[n] = at[0];
        words[n] = slice_of(key.data + key.size, get_u16(at + 3));
        s->read += NOTE_HEAD_BYTES + key.size + words[n].size;
    }
    if (n < 2) /* prefetching pays only for several commands */
        return n;
    peek->expect(peek->arg, peek->group, keys, n_keys, records);
    for (unsigned i = 0; i < n_keys; i++)
        large |= (unsigned)parse_target(keys[i], records[i], &targets[i]) << i;
    lookups[0].n = 0;
    for (unsigned i = 0; i < n; i++)
        if (large >> which[i] & 1)
            start_lookups(lookups, &targets[which[i]], shapes[i],
                          reader_of(words[i]));
    for (unsigned i = 0; lookups[i].n; i ^= 1)
        descend(&lookups[i], &lookups[i ^ 1], peek);
    return n;
}

void page_prefetch_next(struct page_prefetch *s, const struct peek *peek)
{
    if (!s->ahead)
        s->ahead = prefetch(s, peek);
    s->ahead -= s->ahead > 0;
}
