/* key_gaps.c - see key_gaps.h. */
#include "node/store/rocks/key_gaps.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

struct key_gaps {
    pthread_mutex_t lock;
    atomic_uint added;
    struct gap {
        struct buf low, high;
    } v[KEY_GAPS_MAX];
};

struct key_gaps *key_gaps_new(void)
{
    struct key_gaps *g = xcalloc(1, sizeof *g);

    pthread_mutex_init(&g->lock, NULL);
    return g;
}

void key_gaps_free(struct key_gaps *g)
{
    for (unsigned i = 0; i < KEY_GAPS_MAX; i++) {
        buf_release(&g->v[i].low);
        buf_release(&g->v[i].high);
    }
    pthread_mutex_destroy(&g->lock);
    free(g);
}

static void assign(struct buf *to, struct slice key)
{
    buf_clear(to);
    buf_append(to, key.data, key.size);
}

void key_gaps_add(struct key_gaps *g, struct slice low, struct slice high)
{
    struct gap *gap;

    pthread_mutex_lock(&g->lock);
    gap = &g->v[atomic_fetch_add(&g->added, 1) % KEY_GAPS_MAX];
    assign(&gap->low, low);
    assign(&gap->high, high);
    pthread_mutex_unlock(&g->lock);
}

static const struct gap *find(const struct key_gaps *g, struct slice key)
{
    for (const struct gap *gap = g->v; gap < g->v + KEY_GAPS_MAX; gap++)
        if (gap->high.size && slice_compare(buf_slice(&gap->low), key) < 0 &&
            slice_compare(key, buf_slice(&gap->high)) < 0)
            return gap;
    return NULL;
}

void key_gaps_skip(struct key_gaps *g, struct buf *key, bool back)
{
    const struct gap *gap;

    if (!atomic_load(&g->added))
        return;
    pthread_mutex_lock(&g->lock);
    while ((gap = find(g, buf_slice(key))))
        assign(key, buf_slice(back ? &gap->low : &gap->high));
    pthread_mutex_unlock(&g->lock);
}
