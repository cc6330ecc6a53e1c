/* cursor.c - see cursor.h. */
#include "node/front/redis/commands/cursor.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "node/core/budget.h"
#include "node/front/redis/keys.h"
#include "node/machine/calls/script/script_scan.h"

enum {
    AFTER_SHIFT = 41,
    TRY_SHIFT = 40,
    TRIES = 1 << (AFTER_SHIFT - TRY_SHIFT),
    BEGINNING = 1,      /* the hash of the empty place */
    NEAR_LOOKS = 1000,  /* at places of other databases */
};
#define HASH_MASK ((UINT64_C(1) << TRY_SHIFT) - 1)
/* The same on all nodes of all releases. */
#define HASH_SEED UINT64_C(0x636f6174636865)

/* The table keeps the progress of a script's search under the cursor plus one
 * of these. No client can name such a number. */
#define NEAR_BIT   (UINT64_C(1) << 61)
#define SEARCH_BIT (UINT64_C(1) << 62)

struct position {
    TAILQ_ENTRY(position) in_list;
    struct position *next_same; /* in its bucket */
    uint64_t number;
    unsigned database;
    bool used;          /* its scan has gone on */
    uint32_t size;
    uint8_t key[];
};

TAILQ_HEAD(positions, position);

struct redis_cursors {
    pthread_mutex_t lock;
    unsigned count;
    size_t bytes;
    struct positions waiting, used; /* latest first */
    struct position *buckets[CURSORS_MAX];
};

struct redis_cursors *redis_cursors_new(void)
{
    struct redis_cursors *t = xcalloc(1, sizeof *t);

    pthread_mutex_init(&t->lock, NULL);
    TAILQ_INIT(&t->waiting);
    TAILQ_INIT(&t->used);
    return t;
}

/* ---- numbers ---- */

static bool is_after_key(struct slice place)
{
    return place.size > 1 && !place.data[place.size - 1];
}

/* Of a place behind a key, which is written with a zero byte at its end, it is
 * the key's: so a search finds it by the key. */
static uint64_t hash_of(unsigned database, struct slice key)
{
    uint64_t hash;

    if (!key.size)
        return BEGINNING;
    if (is_after_key(key))
        key.size--;
    hash = redis_key_hash(HASH_SEED + database, key) & HASH_MASK;
    return hash > BEGINNING ? hash : BEGINNING + 1;
}

bool redis_cursor_has_place(uint64_t cursor)
{
    return cursor >> SCAN_PLACE_SHIFT & 1 && cursor & HASH_MASK;
}

bool redis_cursor_is(uint64_t cursor, unsigned database, struct slice key)
{
    return (cursor & HASH_MASK) == hash_of(database, key);
}

/* ---- the table ---- */

static struct position **bucket_of(struct redis_cursors *t, uint64_t number)
{
    return &t->buckets[number % CURSORS_MAX];
}

static struct position *find(struct redis_cursors *t, uint64_t number)
{
    struct position *p = *bucket_of(t, number);

    while (p && p->number != number)
        p = p->next_same;
    return p;
}

static size_t bytes_of(const struct position *p)
{
    return sizeof *p + p->size;
}

static void forget(struct redis_cursors *t, struct position *p)
{
    struct position **at = bucket_of(t, p->number);

    while (*at != p)
        at = &(*at)->next_same;
    *at = p->next_same;
    TAILQ_REMOVE(p->used ? &t->used : &t->waiting, p, in_list);
    t->count--;
    t->bytes -= bytes_of(p);
    free(p);
}

void redis_cursors_free(struct redis_cursors *t)
{
    struct position *p;

    if (!t)
        return;
    while ((p = TAILQ_FIRST(&t->waiting)) || (p = TAILQ_FIRST(&t->used)))
        forget(t, p);
    pthread_mutex_destroy(&t->lock);
    free(t);
}

/* The latest of its list. */
static void touch(struct redis_cursors *t, struct position *p, bool used)
{
    TAILQ_REMOVE(p->used ? &t->used : &t->waiting, p, in_list);
    p->used = used;
    TAILQ_INSERT_HEAD(used ? &t->used : &t->waiting, p, in_list);
}

static void add(struct redis_cursors *t, uint64_t number, unsigned database,
                struct slice key)
{
    struct position *p = xmalloc(sizeof *p + key.size);
    struct position *old;

    *p = (struct position){.number = number, .database = database,
                           .size = (uint32_t)key.size};
    memcpy(p->key, key.data, key.size);
    while (t->count >= CURSORS_MAX ||
           (t->count &&
            t->bytes + bytes_of(p) > budget(BUDGET_REDIS_CURSORS))) {
        old = TAILQ_LAST(&t->used, positions);
        forget(t, old ? old : TAILQ_LAST(&t->waiting, positions));
    }
    p->next_same = *bucket_of(t, number);
    *bucket_of(t, number) = p;
    TAILQ_INSERT_HEAD(&t->waiting, p, in_list);
    t->count++;
    t->bytes += bytes_of(p);
}

static bool is(const struct position *p, unsigned database, struct slice key)
{
    return p->database == database &&
           slice_equal(slice_of(p->key, p->size), key);
}

uint64_t redis_cursors_put(struct redis_cursors *t, unsigned database,
                           struct slice next)
{
    uint64_t number = UINT64_C(1) << SCAN_PLACE_SHIFT |
                      (uint64_t)is_after_key(next) << AFTER_SHIFT |
                      hash_of(database, next);
    struct position *p;

    if (!next.size)
        return number; /* says all there is to know */
    pthread_mutex_lock(&t->lock);
    for (unsigned i = 1; (p = find(t, number)) && !is(p, database, next); i++)
        if (i < TRIES)
            number += UINT64_C(1) << TRY_SHIFT;
        else /* nobody will ever see this */
            forget(t, p);
    if (p)
        touch(t, p, false);
    else
        add(t, number, database, next);
    pthread_mutex_unlock(&t->lock);
    return number;
}

bool redis_cursors_find(struct redis_cursors *t, uint64_t cursor,
                        unsigned database, struct buf *next)
{
    struct position *p;
    bool found;

    if ((cursor & HASH_MASK) == BEGINNING)
        return true;
    pthread_mutex_lock(&t->lock);
    p = find(t, cursor);
    found = p && p->database == database;
    if (found) {
        buf_append(next, p->key, p->size);
        touch(t, p, true);
    }
    pthread_mutex_unlock(&t->lock);
    return found;
}

bool redis_cursors_near(struct redis_cursors *t, unsigned database, unsigned i,
                        struct buf *next)
{
    struct position *p;
    unsigned left = NEAR_LOOKS;

    pthread_mutex_lock(&t->lock);
    TAILQ_FOREACH(p, &t->waiting, in_list) {
        if (!left--) {
            p = NULL;
            break;
        }
        if (p->database == database && p->number < NEAR_BIT && !i--)
            break;
    }
    if (p)
        buf_append(next, p->key, p->size);
    pthread_mutex_unlock(&t->lock);
    return p != NULL;
}

/* ---- for scripts ---- */

static void replace(const struct script_cursors *s, uint64_t number,
                    struct slice place)
{
    struct redis_cursors *t = s->table;
    struct position *p;

    pthread_mutex_lock(&t->lock);
    if ((p = find(t, number)))
        forget(t, p);
    add(t, number, s->database, place.size ? place : slice_str(""));
    pthread_mutex_unlock(&t->lock);
}

static uint64_t script_put(const struct script_cursors *s, struct slice place)
{
    return redis_cursors_put(s->table, s->database, place);
}

static enum script_place script_find(const struct script_cursors *s,
                                     uint64_t cursor, struct buf *place)
{
    if (redis_cursors_find(s->table, cursor, s->database, place))
        return SCRIPT_PLACE_KNOWN;
    if (redis_cursors_find(s->table, cursor | SEARCH_BIT, s->database, place))
        return SCRIPT_PLACE_SEARCH;
    if (!redis_cursors_find(s->table, cursor | NEAR_BIT, s->database, place)) {
        (void)redis_cursors_near(s->table, s->database, 0, place);
        replace(s, cursor | NEAR_BIT, buf_slice(place));
    }
    return SCRIPT_PLACE_NEAR;
}

static bool script_is(const struct script_cursors *s, uint64_t cursor,
                      struct slice key)
{
    return redis_cursor_is(cursor, s->database, key);
}

static void script_searched(const struct script_cursors *s, uint64_t cursor,
                            struct slice place)
{
    replace(s, cursor | SEARCH_BIT, place);
}

void redis_cursors_lend(struct redis_cursors *t, unsigned database,
                        struct script_cursors *out)
{
    *out = (struct script_cursors){t,           database,  script_put,
                                   script_find, script_is, script_searched};
}
