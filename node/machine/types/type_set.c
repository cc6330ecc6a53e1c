/* type_set.c - the commands that change or combine sets. Other set commands are
 * in type_members.c. */
#include <stdlib.h>

#include "node/machine/calls/functions.h"
#include "node/machine/calls/piece.h"
#include "node/machine/collection/bulk.h"
#include "node/machine/collection/packed.h"
#include "node/machine/collection/paged.h"
#include "proto/old_levels.h"

static struct collection *open_set(struct call *c, uint32_t i)
{
    return collection_open(c, c->words[i], LAYOUT_TYPE_SET);
}

void call_sadd(struct call *c)
{
    struct collection *k = open_set(c, 1);
    bool adds = c->kind->number == CALL_SADD;
    struct bulk b = {k};
    int64_t n = 0;

    if (!k)
        return;
    for (uint32_t i = 2; i < c->n; i++)
        if (adds)
            bulk_add(&b, &(struct element){.name = c->words[i]});
        else
            n += collection_remove(k, c->words[i]);
    n += (int64_t)bulk_end(&b);
    collection_end(k, adds ? KEY_EVENT_SADD : KEY_EVENT_SREM);
    answer_integer(c->out, n);
}

void call_smove(struct call *c)
{
    struct collection *from = open_set(c, 1), *to;
    struct slice member = c->words[3];
    bool there;

    /* Reply 0 for an absent source without checking the destination's type. */
    if (!from || (!collection_exists(from) && !call_over(c))) {
        answer_integer(c->out, 0);
        return;
    }
    to = open_set(c, 2);
    if (!to)
        return;
    there = from == to ? collection_find(from, member, NULL)
                       : collection_remove(from, member);
    if (from != to && (there || call_over(c))) {
        collection_end(from, KEY_EVENT_SREM);
        collection_put(to, &(struct element){.name = member});
        collection_end(to, KEY_EVENT_SADD);
    }
    answer_integer(c->out, there);
}

/* ---- a temporary set of borrowed names, in insertion order ---- */

struct name {
    struct slice bytes;
    uint32_t hash;
    bool removed;
};

struct names {
    struct call *c;
    struct name *all;
    uint32_t *table; /* 2 * room slots: index in `all` plus 1, or 0 */
    uint32_t n, room;
};

static uint32_t *slot_of(const struct names *s, struct slice bytes,
                         uint32_t hash)
{
    for (uint32_t i = hash;; i++) {
        uint32_t *slot = &s->table[i & (2 * s->room - 1)];
        if (!*slot || (s->all[*slot - 1].hash == hash &&
                       slice_equal(s->all[*slot - 1].bytes, bytes)))
            return slot;
    }
}

/* Hashes a name, seeded by the random generator's state. That is stable,
 * because no random numbers are drawn while the set is used. */
static uint32_t hash_of(const struct names *s, struct slice bytes)
{
    return (uint32_t)paged_hash(s->c->rng.state, bytes);
}

static bool names_grow(struct names *s)
{
    size_t room = s->room ? 4 * (size_t)s->room : 16;
    struct name *all = call_alloc(s->c, room * sizeof *all);
    uint32_t *table = call_alloc(s->c, 2 * room * sizeof *table);

    if (!all || !table)
        return false;
    s->table = call_fill(table, 0, 2 * room * sizeof *table);
    for (uint32_t i = 0; i < s->n; i++) {
        pause_point(1);
        all[i] = s->all[i];
    }
    s->all = all;
    s->room = (uint32_t)room;
    for (uint32_t i = 0; i < s->n; i++) {
        pause_point(2);
        *slot_of(s, all[i].bytes, all[i].hash) = i + 1;
    }
    return true;
}

/* Returns true if the name is new. */
static bool names_add(struct names *s, struct slice bytes)
{
    uint32_t hash = hash_of(s, bytes), *slot;

    if (s->n == s->room && !names_grow(s))
        return false;
    slot = slot_of(s, bytes, hash);
    if (*slot)
        return false;
    s->all[s->n] = (struct name){.bytes = bytes, .hash = hash};
    *slot = ++s->n;
    return true;
}

static bool add_name(void *arg, const struct element *e)
{
    names_add(arg, e->name);
    return true;
}

static bool mark_removed(void *arg, const struct element *e)
{
    struct names *s = arg;
    uint32_t slot = *slot_of(s, e->name, hash_of(s, e->name));

    if (slot)
        s->all[slot - 1].removed = true;
    return true;
}

/* ---- algebra ---- */

struct algebra {
    struct call *c;
    struct collection **sets; /* one per distinct key */
    uint32_t n;
    bool first_again; /* the first key is repeated */
    struct collection *smallest;
    uint64_t limit;   /* SINTERCARD's LIMIT */
    uint64_t common;
    struct names result;
};

static bool open_all(struct algebra *a, uint32_t first, uint32_t n)
{
    struct call *c = a->c;
    struct names keys = {.c = c};

    a->sets = (struct collection **)call_alloc(c, n * sizeof(void *));
    for (uint32_t i = first; a->sets && i < first + n; i++) {
        struct collection *k = open_set(c, i);
        if (!k)
            return false;
        a->first_again |= a->n && k == a->sets[0];
        if (names_add(&keys, c->words[i]))
            a->sets[a->n++] = k;
    }
    return a->n;
}

static bool take_common(void *arg, const struct element *e)
{
    struct algebra *a = arg;

    /* If a page is missing, keep probing the other sets to request their pages
     * too. */
    for (uint32_t i = 0; i < a->n; i++)
        if (a->sets[i] != a->smallest &&
            !collection_find(a->sets[i], e->name, NULL) && !call_over(a->c))
            return true;
    if (a->c->kind->number != CALL_SINTERCARD)
        names_add(&a->result, e->name);
    return ++a->common != a->limit;
}

static void intersect(struct algebra *a)
{
    a->smallest = a->sets[0];
    for (uint32_t i = 1; i < a->n; i++)
        if (collection_count(a->sets[i]) < collection_count(a->smallest))
            a->smallest = a->sets[i];
    (a->limit ? collection_walk_lazy : collection_walk)(
        a->smallest, 0, UINT64_MAX, false, take_common, a);
}

static void unite(struct algebra *a)
{
    for (uint32_t i = 0; i < a->n && !call_aborted(a->c); i++)
        collection_walk(a->sets[i], 0, UINT64_MAX, false, add_name, &a->result);
}

/* Computes SDIFF. Each subtraction iterates over the smaller of the two
 * sets. */
static void subtract(struct algebra *a)
{
    struct names *s = &a->result;

    if (!a->first_again)
        collection_walk(a->sets[0], 0, UINT64_MAX, false, add_name, s);
    for (uint32_t i = 1; s->n && i < a->n && !call_aborted(a->c); i++) {
        if (collection_count(a->sets[i]) <= collection_count(a->sets[0])) {
            collection_walk(a->sets[i], 0, UINT64_MAX, false, mark_removed, s);
            continue;
        }
        for (struct name *m = s->all; m < s->all + s->n; m++) {
            pause_point(1);
            m->removed =
                m->removed || collection_find(a->sets[i], m->bytes, NULL);
        }
    }
}

static int by_set_order(const void *a, const void *b)
{
    return packed_set_order(((const struct name *)a)->bytes,
                            ((const struct name *)b)->bytes);
}

/* Redis sorts sets of up to 512 integers, and applications rely on that. */
enum { SORTED_MAX = 512 };

static void answer_names(struct call *c, struct name *all, uint32_t n)
{
    uint32_t integers = 0;
    int64_t number;

    while (n <= SORTED_MAX && integers < n &&
           call_word_integer(all[integers].bytes, &number))
        integers++;
    if (n > 1 && integers == n)
        qsort(all, n, sizeof *all, by_set_order);
    answer_begin(c->out, ANSWER_SET, n);
    for (uint32_t i = 0; i < n && !call_over(c); i++)
        call_answer_bytes(c->out, all[i].bytes);
}

static void store_names(struct call *c, const struct name *all, uint32_t n,
                        enum key_event key_event)
{
    struct collection *k = collection_create(c, c->words[1], LAYOUT_TYPE_SET);
    struct bulk b = {k};

    if (!k)
        return;
    for (uint32_t i = 0; i < n && !call_over(c); i++)
        bulk_add(&b, &(struct element){.name = all[i].bytes});
    bulk_end(&b);
    collection_end(k, key_event);
    answer_integer(c->out, n);
}

static bool store_member(void *arg, const struct element *e)
{
    bulk_add(arg, e);
    return true;
}

/* Stores a union and returns true if one bulk insertion can take all members.
 * That finds the duplicates itself, so no table of names is needed. */
static bool stored_union(const struct algebra *a)
{
    struct call *c = a->c;
    struct bulk b = {0};
    uint64_t n = 0;

    for (uint32_t i = 0; i < a->n; i++)
        n += collection_count(a->sets[i]);
    if (c->kind->number != CALL_SUNIONSTORE || n > BULK_QUEUE_MAX ||
        !call_may_page(c, LEVEL_OF_BULK_BUILD))
        return false;
    b.k = collection_create(c, c->words[1], LAYOUT_TYPE_SET);
    if (!b.k)
        return true;
    for (uint32_t i = 0; i < a->n && !call_aborted(c); i++)
        collection_walk(a->sets[i], 0, UINT64_MAX, false, store_member, &b);
    answer_integer(c->out, (int64_t)bulk_end(&b));
    collection_end(b.k, KEY_EVENT_SUNIONSTORE);
    return true;
}

static bool answer_member(void *arg, const struct element *e)
{
    call_answer_bytes(arg, e->name);
    return true;
}

static bool note_text(void *found, const struct element *e)
{
    int64_t number;

    *(bool *)found |= !call_word_integer(e->name, &number);
    return !*(bool *)found;
}

/* Replies directly and returns true if the result is a single set that needs no
 * sorting. That needs no copy, and the reply can be sent in pieces. */
static bool answered_whole(const struct algebra *a)
{
    struct call *c = a->c;
    uint64_t n = collection_count(a->sets[0]);
    bool unsorted = n > SORTED_MAX;

    /* A few long members can also need a reply in pieces, so check whether a
     * small set has a non-integer, in which case it needs no sorting. */
    if (c->n == 2 && c->piece && !unsorted)
        collection_walk(a->sets[0], 0, n, false, note_text, &unsorted);
    if (c->n != 2 || !unsorted)
        return false;
    answer_begin(c->out, ANSWER_SET, (uint32_t)n);
    piece_walk(c, a->sets[0], 0, n, false, answer_member, c->out);
    return true;
}

void call_set_algebra(struct call *c)
{
    struct algebra a = {.c = c, .result = {.c = c}};
    unsigned number = c->kind->number;
    uint32_t first = c->kind->traits & CALL_STORES ? 2 : 1, n = 0;
    enum key_event key_event = KEY_EVENT_SINTERSTORE;

    if (!open_all(&a, first, c->n - first) || answered_whole(&a) ||
        stored_union(&a))
        return;
    if (number == CALL_SUNION || number == CALL_SUNIONSTORE) {
        key_event = KEY_EVENT_SUNIONSTORE;
        unite(&a);
    } else if (number == CALL_SDIFF || number == CALL_SDIFFSTORE) {
        key_event = KEY_EVENT_SDIFFSTORE;
        subtract(&a);
    } else {
        intersect(&a);
    }
    for (uint32_t i = 0; i < a.result.n; i++) {
        pause_point(1);
        if (!a.result.all[i].removed)
            a.result.all[n++] = a.result.all[i];
    }
    if (c->kind->traits & CALL_STORES)
        store_names(c, a.result.all, n, key_event);
    else
        answer_names(c, a.result.all, n);
}

void call_sintercard(struct call *c)
{
    struct algebra a = {.c = c};
    int64_t n, limit = 0;

    if (!call_integer_in(c, 1, 1, INT64_MAX,
                         "ERR numkeys should be greater than 0", &n))
        return;
    if (n > c->n - 2) {
        call_error(c, "ERR Number of keys can't be greater than number of "
                      "args");
        return;
    }
    for (uint32_t i = 2 + (uint32_t)n; i < c->n; i += 2) {
        if (i + 1 == c->n || !call_is(c, i, "LIMIT"))
            call_syntax_error(c);
        else
            call_integer_in(c, i + 1, 0, INT64_MAX,
                            "ERR LIMIT can't be negative", &limit);
    }
    if (c->failed || !open_all(&a, 2, (uint32_t)n))
        return;
    a.limit = (uint64_t)limit;
    intersect(&a);
    answer_integer(c->out, (int64_t)a.common);
}
