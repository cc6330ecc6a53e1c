/* removal.c - see removal.h. */
#include "node/machine/collection/removal.h"

bool removal_defer(struct call *c, struct collection *k, struct removal r)
{
    if (r.n + r.tail <= REMOVAL_AT_ONCE_MAX || !c->host->defer ||
        call_over(c) || collection_cut_rebuilds(k, r.from, r.n + r.tail) ||
        !c->host->defer(c, &r))
        return false;
    collection_touch(k);
    return true;
}

enum status removal_step(const struct call_host *host, void *on,
                         const struct call_words *w, uint64_t clock_ms,
                         struct removal *r)
{
    uint64_t *left = r->tail ? &r->tail : &r->n;
    uint64_t n = MIN_OF(*left, (uint64_t)REMOVAL_STEP);
    struct buf error = {0};
    struct call c = {.host = host, .on = on, .kind = w->kind, .words = w->words,
                     .n = w->n, .clock_ms = clock_ms, .out = &error};
    struct collection *k;

    arena_init(&c.memory, NULL, 0, CALL_MEMORY_MAX);
    k = collection_open(&c, w->words[r->key], r->type);
    if (k) {
        collection_cut(k, r->tail ? collection_count(k) - n : r->from, n);
        collection_end(k, KEY_EVENT_NONE);
    }
    arena_release(&c.memory);
    buf_release(&error);
    if (c.stop != STATUS_OK)
        return c.stop;
    *left -= n;
    return c.failed ? STATUS_CORRUPT : STATUS_OK;
}
