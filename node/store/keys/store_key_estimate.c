/* store_key_estimate.c - maintains, writes and rebuilds a store's key estimate
 * (key_estimate.h).
 *
 * Guarded by the store's lock. A flush writes the estimate as it was when the
 * table was frozen, so that both describe the same state. Samples are
 * rebuilt by a scan of their keys: during opening for a small store, otherwise
 * on a thread that yields to all others (rocks/patient.h). Only one such thread
 * works at a time on a node. */
#include "node/store/keys/store_key_estimate.h"

#include <stdlib.h>
#include <unistd.h>

#include "node/store/rocks/patient.h"
#include "node/store/store_iter.h"
#include "node/store/store_private.h"

enum {
    CHECK_EVERY = 256,     /* keys between checks for a closing store */
    FEW_BYTES = 16 << 20, /* largest store scanned inline (about 20 ms) */
    WAIT_US = 20000,
    CURSOR_STRIDE = 32,   /* keys between two draws from one sampled key */
    /* Random draws move on from a sampled key, and return to it after passing
     * this many other sampled keys on average. */
    CURSOR_GAPS = 4,
};

struct slice store_estimate_key(void)
{
    static const uint8_t key[1] = {STORE_KEY_ESTIMATE_KIND};

    return slice_of(key, sizeof key);
}

void store_estimate_open(struct store *s, bool fresh)
{
    struct slice key = store_estimate_key();
    uint64_t seed = s->env->row_seed ^ s->tag;
    size_t size = 0;
    char *err = NULL, *record = NULL;

    key_estimate_init(&s->estimate, seed, !fresh);
    if (!fresh)
        record = rocksdb_get(s->db, s->env->read_any, (const char *)key.data,
                             key.size, &size, &err);
    /* Ignore errors: the estimate can be rebuilt, and other reads will detect
     * any damage. */
    (void)rocks_error(store_place(s), "census", err, NULL, 0);
    if (record)
        key_estimate_decode(&s->estimate, slice_of(record, size), seed);
    rocksdb_free(record);
}

/* ---- scanning all keys ---- */

struct walk {
    struct store *s;
    struct store_view *view;
    uint32_t first, last; /* keyspaces */
    struct key_estimate found;
};

static bool walk_all(struct walk *w)
{
    struct store_iter_options o = {.tier = STORE_ANY,
                                   .want = LAYOUT_VALUE_HEADER_BYTES,
                                   .keep_cache = true};
    struct buf lower = {0}, upper = {0};
    struct store_iter *it;
    bool whole = true;
    unsigned n = 0;

    layout_data_key_append(&lower, w->first, slice_str(""));
    layout_keyspace_end(&upper, w->last);
    o.lower = buf_slice(&lower);
    o.upper = buf_slice(&upper);
    it = store_iter_new(w->view, &o);
    for (store_iter_first(it); whole && store_iter_valid(it);
         store_iter_next(it)) {
        key_estimate_put(&w->found, store_iter_key(it), store_iter_value(it));
        if (++n % CHECK_EVERY == 0)
            whole = !atomic_load(&w->s->estimate_stop);
    }
    whole = whole && store_iter_status(it) == STATUS_OK;
    store_iter_free(it);
    buf_release(&lower);
    buf_release(&upper);
    return whole;
}

static void walk_free(struct walk *w)
{
    store_view_unref(w->view);
    key_estimate_release(&w->found);
    atomic_store(&w->s->estimate_walks, false);
    free(w);
}

static void walk(struct walk *w)
{
    struct store *s = w->s;

    if (walk_all(w)) {
        pthread_mutex_lock(&s->lock);
        key_estimate_merge(&s->estimate, &w->found);
        pthread_mutex_unlock(&s->lock);
    }
    walk_free(w);
}

static void *walk_thread(void *arg)
{
    struct walk *w = arg;
    struct store *s = w->s;
    atomic_bool *busy = &s->env->estimate_busy;

    (void)patient_begin(); /* low priority until the thread exits */
    while (atomic_exchange(busy, true)) {
        if (atomic_load(&s->estimate_stop)) {
            walk_free(w);
            return NULL;
        }
        usleep(WAIT_US);
    }
    walk(w);
    atomic_store(busy, false);
    return NULL;
}

/* Prepares a scan, or returns NULL if none is needed. Only this thread applies
 * writes, so the view and the tracking of changes start from the same state. */
static struct walk *begin(struct store *s)
{
    struct walk *w;
    bool wanted;

    pthread_mutex_lock(&s->lock);
    wanted = key_estimate_begin_walk(&s->estimate, store_now_ms());
    pthread_mutex_unlock(&s->lock);
    if (!wanted)
        return NULL;
    w = xcalloc(1, sizeof *w);
    w->s = s;
    w->view = store_view_take(s);
    w->first = s->estimate.first;
    w->last = s->estimate.last;
    key_estimate_init(&w->found, s->estimate.seed, false);
    atomic_store(&s->estimate_stop, false);
    return w;
}

void store_estimate_look(struct store *s, bool wait)
{
    struct walk *w;

    if (atomic_load(&s->estimate_walks))
        return;
    store_estimate_end(s);
    w = begin(s);
    if (!w)
        return;
    atomic_store(&s->estimate_walks, true);
    if (wait && store_property(s, "rocksdb.live-sst-files-size") <= FEW_BYTES)
        walk(w);
    else if (pthread_create(&s->estimate_thread, NULL, walk_thread, w) == 0)
        s->estimate_thread_made = true;
    else
        walk_free(w); /* the next look retries */
}

void store_estimate_end(struct store *s)
{
    if (!s->estimate_thread_made)
        return;
    atomic_store(&s->estimate_stop, true);
    pthread_join(s->estimate_thread, NULL);
    s->estimate_thread_made = false;
}

/* Skips CURSOR_STRIDE keys starting at `from`, and appends the name of the key
 * reached to `cursor`. If the keyspace ends first, appends the lowest possible
 * name. */
static void advance(struct store_view *view, uint32_t keyspace,
                    struct slice from, struct buf *cursor)
{
    static const uint8_t behind[1] = {LAYOUT_DATA + 1};
    struct store_iter_options o = {.upper = slice_of(behind, 1),
                                   .tier = STORE_ANY,
                                   .want = LAYOUT_VALUE_HEADER_BYTES};
    struct buf lower = {0};
    struct store_iter *it;
    struct slice name;
    uint32_t found;

    layout_data_key_append(&lower, keyspace, from);
    o.lower = buf_slice(&lower);
    it = store_iter_new(view, &o);
    store_iter_first(it);
    for (unsigned i = 0; i < CURSOR_STRIDE && store_iter_valid(it); i++)
        store_iter_next(it);
    if (store_iter_valid(it) &&
        layout_data_key_parse(store_iter_key(it), &found, &name) == STATUS_OK &&
        found == keyspace)
        buf_append(cursor, name.data, name.size);
    else
        buf_u8(cursor, 0);
    store_iter_free(it);
    buf_release(&lower);
}

struct key_draw store_draw_key(struct store_view *view, uint32_t keyspace,
                               uint64_t clock_ms, uint32_t chance,
                               struct buf *name)
{
    struct store *s = store_view_store(view);
    struct buf cursor = {0};
    struct key_draw draw;
    uint32_t strides;

    pthread_mutex_lock(&s->lock);
    draw = key_estimate_draw(&s->estimate, keyspace, clock_ms, chance, name);
    pthread_mutex_unlock(&s->lock);
    strides = draw.gap / (CURSOR_STRIDE / CURSOR_GAPS);
    if (name->size && strides && chance / KEY_ESTIMATE_MAX % strides)
        advance(view, keyspace, buf_slice(name), &cursor);
    pthread_mutex_lock(&s->lock);
    key_estimate_set_cursor(&s->estimate, keyspace, draw.hash,
                            buf_slice(&cursor));
    pthread_mutex_unlock(&s->lock);
    buf_release(&cursor);
    return draw;
}

struct key_draw store_peek_key(struct store_view *view, uint32_t keyspace,
                               uint32_t chance, struct buf *name)
{
    struct store *s = store_view_store(view);
    struct key_draw draw;

    pthread_mutex_lock(&s->lock);
    draw = key_estimate_draw(&s->estimate, keyspace, 0, chance, name);
    pthread_mutex_unlock(&s->lock);
    return draw;
}

void store_add_key_counts(struct store *s, uint32_t keyspace, uint64_t clock_ms,
                          struct key_counts *sum)
{
    pthread_mutex_lock(&s->lock);
    key_estimate_add_counts(&s->estimate, keyspace, clock_ms, sum);
    pthread_mutex_unlock(&s->lock);
}
