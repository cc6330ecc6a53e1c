/* collection.c - see collection.h. */
#include "node/machine/collection/collection.h"

#include <assert.h>

#include "node/machine/collection/field_deadlines.h"
#include "node/machine/collection/packed.h"
#include "node/machine/collection/paged.h"
#include "proto/base/planted.h"
#include "proto/call/call_level.h"
#include "proto/old_levels.h"
#include "proto/rdb/bloom.h"

static_assert((int)COLLECTION_MEMBER_MAX == CALL_SHORT_MEMBER_MAX, "one limit");

enum {
    FORMAT = 1,
    MOVED_BYTES_MAX = 8 << 20, /* most that rebuild() should copy */
    FRONT_MAX =
        LAYOUT_FIELDS_BYTES + LAYOUT_TREE_HEAD_BYTES + 2 + COLLECTION_NOTE_MAX,
};

struct collection {
    struct call *call;
    struct slice key;
    uint64_t deadline;
    bool exists;    /* existed when opened, or was written since */
    bool replaces;  /* newly created; will overwrite the key's value */
    bool changed;
    bool expiring;  /* fields may have deadlines */
    bool dropped;   /* a change has removed an expired field */
    bool layered;   /* BLOOM_MANY_LAYERS */
    uint8_t type;   /* enum layout_type */
    struct packed packed; /* its `type` is the shape, even if paged */
    struct paged *paged;  /* NULL while the collection is packed */
    uint32_t pages_written;  /* layout_collection.pages as last written */
    size_t wanted;
    struct slice note;    /* a stream's metadata; in the command's memory */
    /* Children in the command's trie of open collections, by key hash. A list
     * would be too slow, because a command may open a million keys. */
    struct collection *below[2];
    /* Seed of the trie's hash, unknown to clients. Only the root's is used. */
    uint64_t seed;
};

/* ---- opening ---- */

/* Returns the trie link at which the key's collection is or belongs. */
static struct collection **slot_of(struct call *c, struct slice key)
{
    struct collection **at = &c->opened;
    uint64_t hash;

    if (!*at || slice_equal((*at)->key, key))
        return at;
    for (hash = paged_hash((*at)->seed, key);
         *at && !slice_equal((*at)->key, key); hash >>= 1)
        at = &(*at)->below[hash & 1];
    return at;
}

/* Registers `k` as the open collection of its key. */
static void enter(struct collection *k, struct collection **slot)
{
    k->seed = *slot ? (*slot)->seed : k->call->rng.state;
    if (*slot)
        memcpy(k->below, (*slot)->below, sizeof k->below);
    *slot = k;
}

static struct collection *make(struct call *c, struct slice key,
                               enum layout_type type)
{
    struct collection *k = call_alloc(c, sizeof *k);

    if (!k)
        return NULL;
    *k = (struct collection){.call = c, .key = key, .type = (uint8_t)type,
                             .wanted = PAGED_ANY_SIZE};
    packed_init(&k->packed, c, value_types[type].shape);
    return k;
}

/* Splits a record's body into its parts. Returns false if it is corrupt. */
static inline bool parse_body(uint16_t flags, struct slice body,
                              struct layout_collection *head,
                              struct slice *note, struct slice *rest)
{
    struct reader r = reader_of(body);
    uint8_t format;

    if (layout_collection_parse(flags, body, head) != STATUS_OK)
        return false;
    if (flags & LAYOUT_FIELD_DEADLINES)
        reader_bytes(&r, LAYOUT_FIELDS_BYTES);
    reader_bytes(&r, head->tree ? LAYOUT_TREE_HEAD_BYTES
                                : LAYOUT_PACKED_HEAD_BYTES);
    format = reader_u8(&r);
    *note = reader_bytes(&r, reader_u8(&r));
    *rest = reader_bytes(&r, reader_left(&r));
    return !r.failed && format == FORMAT && note->size <= COLLECTION_NOTE_MAX;
}

bool collection_roots(uint16_t flags, struct slice body,
                      struct layout_collection *head, struct paged_roots *out)
{
    struct slice note, rest;

    return parse_body(flags, body, head, &note, &rest) &&
           paged_roots(rest, out);
}

static enum status load(struct collection *k, const struct held *h)
{
    struct layout_collection head;
    struct slice note, rest;

    if (!parse_body(h->flags, h->body, &head, &note, &rest) ||
        (!head.count && h->type != LAYOUT_TYPE_STREAM &&
         !PLANTED(EMPTY_KEY_STAYS)))
        return STATUS_CORRUPT;
    k->exists = true;
    k->deadline = h->deadline;
    k->expiring = h->flags & LAYOUT_FIELD_DEADLINES;
    k->layered = h->flags & BLOOM_MANY_LAYERS;
    k->pages_written = head.pages;
    if (note.size)
        k->note = call_keep(k->call, note);
    if (head.tree)
        k->paged = paged_load(k->call, k->packed.type, &head, rest);
    else if (!packed_load(&k->packed, &head, rest))
        return STATUS_CORRUPT;
    if (k->paged)
        k->paged->long_members = h->flags & LAYOUT_LONG_MEMBERS;
    return STATUS_OK;
}

struct collection *collection_open(struct call *c, struct slice key,
                                   enum layout_type type)
{
    struct collection **slot = slot_of(c, key), *k = *slot;
    struct held h;

    if (k && k->type == type)
        return k;
    if (call_read(c, key, 0, &h) && h.type != type) {
        call_wrong_type(c);
        return NULL;
    }
    k = make(c, key, type);
    if (!k)
        return NULL;
    if (h.present)
        call_stop(c, load(k, &h));
    enter(k, slot);
    return k;
}

struct collection *collection_create(struct call *c, struct slice key,
                                     enum layout_type type)
{
    struct collection *k = make(c, key, type);
    struct held h;

    call_read(c, key, 0, &h); /* a key must be read before a write */
    if (k)
        k->replaces = k->changed = true;
    return k;
}

struct paged *collection_paged(const struct collection *k)
{
    return k->paged;
}

uint64_t collection_count(const struct collection *k)
{
    return k->paged ? k->paged->ordered->count : k->packed.page.n;
}

uint64_t collection_bytes(const struct collection *k)
{
    return k->paged ? k->paged->bytes : packed_head(&k->packed).bytes;
}

bool collection_exists(const struct collection *k)
{
    return k->exists;
}

void collection_want_only(struct collection *k, size_t size)
{
    k->wanted = size;
    if (k->paged)
        k->paged->wanted = size;
}

struct slice collection_note(const struct collection *k)
{
    return k->note.size ? k->note : slice_str("");
}

void collection_set_note(struct collection *k, struct slice note)
{
    assert(note.size <= COLLECTION_NOTE_MAX);
    k->note = call_keep(k->call, note);
    k->changed = true;
}

void collection_set_many_layers(struct collection *k)
{
    k->layered = true;
}

/* ---- writing ---- */

static void write_record(struct collection *k, struct field_bounds fields)
{
    struct layout_collection head =
        k->paged ? paged_head(k->paged) : packed_head(&k->packed);
    struct held h = {.present = true, .type = k->type, .deadline = k->deadline};
    uint8_t body[FRONT_MAX + PAGED_BYTES_MAX];
    size_t size = 0;

    if (call_over(k->call))
        return;
    if (fields.due) {
        h.flags = LAYOUT_FIELD_DEADLINES;
        put_u64(body, fields.due);
        put_u64(body + 8, fields.end);
        size = LAYOUT_FIELDS_BYTES;
    }
    h.flags |= k->layered ? BLOOM_MANY_LAYERS : 0;
    size += layout_collection_write(body + size, &head);
    body[size++] = FORMAT;
    body[size++] = (uint8_t)k->note.size;
    if (k->note.size)
        memcpy(body + size, k->note.data, k->note.size);
    size += k->note.size;
    if (k->paged) {
        h.flags |= LAYOUT_TREE;
        h.flags |= k->paged->long_members ? LAYOUT_LONG_MEMBERS : 0;
        h.body = slice_of(body, size + paged_save(k->paged, body + size));
    } else {
        h.body = packed_body(&k->packed, slice_of(body, size));
    }
    h.size = (uint32_t)h.body.size;
    call_write(k->call, k->key, &h);
    k->pages_written = head.pages;
    k->exists = true;
}

/* Resets the collection to the empty inline form. Dropping the old tree deletes
 * only as many pages as the key's record lists, so the record is updated
 * first. */
static void make_empty(struct collection *k)
{
    if (k->paged && k->paged->pager.next != k->pages_written)
        write_record(k, (struct field_bounds){0});
    k->paged = NULL;
    k->pages_written = 0;
    packed_init(&k->packed, k->call, k->packed.type);
}

void collection_touch(struct collection *k)
{
    k->changed = true;
}

void collection_end(struct collection *k, enum key_event key_event)
{
    struct call *c = k->call;
    bool anew = k->replaces, held = k->exists, stays;
    struct field_bounds fields = {0};
    struct held h;

    if (!k->changed)
        return;
    if (k->expiring)
        fields = field_bounds_of(&k->packed, k->paged);
    if (fields.end && fields.end <= c->clock_ms) { /* all have expired */
        c->expired_fields += (uint32_t)collection_count(k);
        make_empty(k);
        k->dropped = true;
    }
    stays = collection_count(k) || k->packed.type == LAYOUT_TYPE_STREAM ||
            (PLANTED(EMPTY_KEY_STAYS) && held);
    if (anew) {
        held = call_read(c, k->key, 0, &h);
        enter(k, slot_of(c, k->key));
    }
    k->changed = k->replaces = false;
    if (!collection_count(k))
        make_empty(k);
    if (k->paged)
        paged_settle(k->paged);
    if (stays) {
        write_record(k, fields);
    } else {
        if (held || k->exists)
            call_remove(c, k->key);
        k->exists = false;
        k->deadline = 0;
    }
    if (k->dropped && held && !anew)
        call_key_event(c, k->key, KEY_EVENT_HEXPIRED);
    k->dropped = false;
    if (key_event != KEY_EVENT_NONE && (stays || (held && !anew)))
        call_key_event(c, k->key, key_event);
    if (held && !stays)
        call_key_event(c, k->key, KEY_EVENT_DEL);
}

void collection_set_deadline(struct collection *k, uint64_t deadline)
{
    k->deadline = deadline;
    k->changed = true;
}

void collection_copy(struct call *c, struct slice from, struct slice to)
{
    struct collection *source, *k;
    struct held h;

    if (!call_read(c, from, 0, &h) || h.type == LAYOUT_TYPE_BYTES)
        return;
    source = collection_open(c, from, h.type);
    k = collection_create(c, to, h.type);
    if (!source || !k)
        return;
    k->deadline = source->deadline;
    k->expiring = source->expiring;
    k->layered = source->layered;
    k->note = source->note;
    if (source->paged)
        k->paged = paged_copy(source->paged, to);
    else
        k->packed.page = source->packed.page; /* copy-on-write */
    collection_end(k, KEY_EVENT_NONE);
}

/* ---- changing the representation ---- */

static bool append(void *arg, const struct element *e)
{
    struct paged *p = arg;

    if (p->type == LAYOUT_TYPE_LIST)
        paged_insert(p, p->ordered->count, false, e->value);
    else if (e->name.size <= COLLECTION_MEMBER_MAX ||
             p->type != LAYOUT_TYPE_STREAM)
        paged_put(p, e);
    else /* a stream's names are never this long */
        pager_damaged(&p->pager);
    return true;
}

/* Converts the collection to pages. Returns false if the call has stopped. */
static bool unpack(struct collection *k)
{
    struct call *c = k->call;
    struct paged *p = call_over(c) ? NULL
                                   : paged_new(c, k->key, k->packed.type,
                                               rng_next(&c->rng));

    if (!p)
        return false;
    collection_walk(k, 0, k->packed.page.n, false, append, p);
    k->paged = p;
    p->wanted = k->wanted;
    return true;
}

/* Returns true if copying the remainder to a new tree is much cheaper than
 * removing `n` elements. In a sorted set, each removal costs an extra page. */
static bool is_mostly_cut(const struct collection *k, uint64_t n)
{
    enum { CUT_LEAST = 1024 };
    uint64_t count = collection_count(k), stay = count - n;

    /* Do not rebuild if pages were allocated since the key's record was last
     * written: dropping the old tree would leak them. */
    if (!k->paged || k->paged->pager.next != k->pages_written)
        return false;
    return !stay ||
           (n >= CUT_LEAST &&
            stay <= (k->packed.type == LAYOUT_TYPE_ZSET ? n : n / 8) &&
            k->paged->bytes / count <= MOVED_BYTES_MAX / stay);
}

/* Returns true if the range is small enough to copy to a new tree. Long members
 * differ too much in size to go by the average, so they are measured. */
static bool may_move(struct collection *k, uint32_t from, uint32_t n)
{
    return !k->paged->long_members ||
           paged_fits(k->paged, from, n, MOVED_BYTES_MAX);
}

bool collection_cut_rebuilds(struct collection *k, uint64_t from, uint64_t n)
{
    uint32_t end = (uint32_t)(from + n);

    return is_mostly_cut(k, n) && may_move(k, 0, (uint32_t)from) &&
           may_move(k, end, (uint32_t)collection_count(k) - end);
}

/* Copies the first `head` elements, and `n` from position `from`, to a new
 * tree. The seed is kept, so that scan cursors stay valid. */
static void rebuild(struct collection *k, uint32_t head, uint32_t from,
                    uint32_t n)
{
    struct paged *old = k->paged, *p;

    if (!head && !n) {
        make_empty(k);
        return;
    }
    p = paged_new(k->call, k->key, k->packed.type, old->seed);
    if (!p)
        return;
    old->wanted = PAGED_ANY_SIZE;
    paged_walk(old, 0, head, false, append, p);
    paged_walk(old, from, n, false, append, p);
    old->wanted = p->wanted = k->wanted;
    if (call_over(k->call))
        return;
    k->paged = p;
    k->pages_written = 0;
}

/* ---- by name ---- */

static bool is_expired(struct collection *k, struct slice name)
{
    uint64_t deadline;

    return k->expiring &&
           field_deadline_of(&k->packed, k->paged, name, &deadline) &&
           !call_is_live(k->call, deadline);
}

bool collection_find(struct collection *k, struct slice name,
                     struct element *out)
{
    uint32_t place;

    if (is_expired(k, name))
        return false;
    if (k->paged)
        return paged_find(k->paged, name, out);
    return packed_find(&k->packed, name, &place) &&
           (!out || packed_at(&k->packed, place, out));
}

/* Returns `e` with only the fields that the type uses. */
static struct element trimmed(enum layout_type type, const struct element *e)
{
    struct element out = {.name = e->name};

    if (type == LAYOUT_TYPE_ZSET)
        out.score = e->score;
    else if (type != LAYOUT_TYPE_SET)
        out.value = e->value;
    if (type == LAYOUT_TYPE_HASH)
        out.deadline = e->deadline;
    return out;
}

static bool may_be_long(const struct collection *k)
{
    struct call *c = k->call;

    if (k->packed.type != LAYOUT_TYPE_ZSET)
        return k->packed.type != LAYOUT_TYPE_STREAM;
    return call_allows(c, LEVEL_OF_LONG_MEMBERS);
}

bool collection_put(struct collection *k, const struct element *given)
{
    enum layout_type type = k->packed.type;
    struct element e = trimmed(type, given), old;
    uint32_t place = k->packed.page.n;
    bool expired = is_expired(k, e.name);
    enum paged_put put;

    if (e.name.size > COLLECTION_MEMBER_MAX && !may_be_long(k)) {
        call_error(k->call, CALL_LONG_MEMBER_ERROR);
        return false;
    }
    k->dropped |= expired;
    k->call->expired_fields += expired;
    k->expiring |= e.deadline != 0;
    if (!k->paged) {
        bool there = packed_find(&k->packed, e.name, &place);
        if (there && (type == LAYOUT_TYPE_SET ||
                      (type == LAYOUT_TYPE_ZSET &&
                       packed_at(&k->packed, place, &old) &&
                       old.score == e.score)))
            return false;
        k->changed = true;
        if (packed_splice(&k->packed, place, there, &e) || !unpack(k))
            return !there || expired;
    }
    put = paged_put(k->paged, &e);
    k->changed |= put != PAGED_SAME;
    return put == PAGED_ADDED || expired;
}

bool collection_patch(struct collection *k, size_t offset, uint8_t byte)
{
    k->changed = true;
    return k->paged && paged_patch(k->paged, offset, byte);
}

bool collection_remove(struct collection *k, struct slice name)
{
    uint32_t place;
    bool there = !is_expired(k, name) &&
                 (k->paged ? paged_remove(k->paged, name)
                           : packed_find(&k->packed, name, &place) &&
                                 packed_splice(&k->packed, place, 1, NULL));

    k->changed |= there;
    return there;
}

/* ---- deadlines of fields ---- */

bool collection_has_deadlines(const struct collection *k)
{
    return k->expiring;
}

uint64_t collection_live_count(struct collection *k)
{
    return collection_count(k) -
           (k->expiring ? field_count_expired(&k->packed, k->paged) : 0);
}

bool collection_field_deadline(struct collection *k, struct slice name,
                               uint64_t *out)
{
    return field_deadline_of(&k->packed, k->paged, name, out) &&
           call_is_live(k->call, *out);
}

void collection_set_field_deadline(struct collection *k, struct slice name,
                                   uint64_t deadline)
{
    struct element e;

    k->changed = k->expiring = true;
    if (k->paged) {
        paged_set_deadline(k->paged, name, deadline);
    } else if (collection_find(k, name, &e)) {
        e.name = name;
        e.deadline = deadline;
        collection_put(k, &e); /* safe: packed_splice() copies `e` first */
    }
}

uint64_t collection_remove_expired(struct collection *k, uint64_t most)
{
    uint64_t expired = collection_count(k) - collection_live_count(k);
    uint32_t n = (uint32_t)(k->paged ? MIN_OF(expired, most) : expired);

    k->changed |= n > 0;
    k->call->expired_fields += n;
    field_remove_expired(&k->packed, k->paged, n);
    return expired - n;
}

/* ---- by position ---- */

/* Returns how many of the `n` positions starting at `from` exist. */
static uint32_t within(const struct collection *k, uint64_t from, uint64_t n)
{
    uint64_t count = collection_count(k);

    return from < count ? (uint32_t)MIN_OF(n, count - from) : 0;
}

bool collection_at(struct collection *k, uint64_t place, struct element *out)
{
    return place < collection_count(k) &&
           (k->paged ? paged_at(k->paged, (uint32_t)place, out)
                     : packed_at(&k->packed, (uint32_t)place, out));
}

void collection_walk(struct collection *k, uint64_t from, uint64_t n,
                     bool backwards, collection_visit *visit, void *arg)
{
    uint32_t first = (uint32_t)from, count = within(k, from, n);
    struct element e;

    pause_point(1);
    if (k->paged) {
        paged_walk(k->paged, first, count, backwards, visit, arg);
        return;
    }
    for (uint32_t i = 0; i < count; i++)
        if (!packed_at(&k->packed, first + (backwards ? count - 1 - i : i),
                       &e) ||
            !visit(arg, &e))
            return;
}

struct lazy_walk {
    collection_visit *visit;
    void *arg;
    bool more;
};

static bool visit_lazily(void *arg, const struct element *e)
{
    struct lazy_walk *s = arg;

    s->more = s->visit(s->arg, e);
    return s->more;
}

void collection_walk_lazy(struct collection *k, uint64_t from, uint64_t n,
                          bool backwards, collection_visit *visit, void *arg)
{
    struct lazy_walk s = {visit, arg, true};

    n = within(k, from, n);
    for (uint64_t step = 256; n && s.more; step *= 16) {
        uint64_t part = MIN_OF(n, step);
        n -= part;
        collection_walk(k, backwards ? from + n : from, part, backwards,
                        visit_lazily, &s);
        from += backwards ? 0 : part;
        s.more = s.more && !call_over(k->call);
    }
}

void collection_cut(struct collection *k, uint64_t from, uint64_t n)
{
    uint32_t first = (uint32_t)from, count = within(k, from, n);
    uint32_t rest = within(k, first + count, UINT64_MAX);

    if (!count)
        return;
    k->changed = true;
    if (is_mostly_cut(k, count)) {
        if (may_move(k, 0, first) && may_move(k, first + count, rest))
            rebuild(k, first, first + count, rest);
        else if (!call_over(k->call))
            paged_cut(k->paged, first, count);
    } else if (k->paged) {
        paged_cut(k->paged, first, count);
    } else {
        bool fits = packed_splice(&k->packed, first, count, NULL);
        assert(fits);
    }
}

void collection_keep(struct collection *k, uint64_t from, uint64_t n)
{
    uint32_t count = within(k, from, n);

    if (is_mostly_cut(k, collection_count(k) - count)) {
        k->changed = true;
        rebuild(k, 0, (uint32_t)from, count);
    } else {
        collection_cut(k, from + count, UINT64_MAX);
        collection_cut(k, 0, from);
    }
}

uint64_t collection_search(struct collection *k, collection_before *before,
                           const void *arg)
{
    return k->paged ? paged_search(k->paged, before, arg)
                    : packed_search(&k->packed, before, arg);
}

uint64_t collection_search_member(struct collection *k,
                                  const struct member_bound *b)
{
    return k->paged && k->paged->long_members
               ? paged_search_member(k->paged, b)
               : collection_search(k, member_is_before, b);
}

static void put_at(struct collection *k, uint64_t place, bool replace,
                   struct slice value)
{
    struct element e = {.value = value};

    if (place > collection_count(k) - replace || collection_count(k) < replace)
        return; /* an aborted command may pass an invalid position */
    k->changed = true;
    if (k->paged ||
        (!packed_splice(&k->packed, (uint32_t)place, replace, &e) && unpack(k)))
        paged_insert(k->paged,
                     (uint32_t)MIN_OF(place, k->paged->ordered->count), replace,
                     value);
}

void collection_insert(struct collection *k, uint64_t place, struct slice value)
{
    put_at(k, place, false, value);
}

void collection_replace(struct collection *k, uint64_t place,
                        struct slice value)
{
    put_at(k, place, true, value);
}

/* A small (packed) collection is returned whole, so its cursor is always 0. */
uint64_t collection_scan(struct collection *k, uint64_t cursor, uint64_t count,
                         collection_visit *visit, void *arg)
{
    if (k->paged)
        return paged_scan(k->paged, cursor, count, visit, arg);
    collection_walk(k, 0, PACKED_COUNT_MAX, false, visit, arg);
    return 0;
}
