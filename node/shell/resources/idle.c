/* idle.c - see idle.h. */
#include "node/shell/resources/idle.h"

enum {
    LEAST_BYTES = 256 << 10, /* a smaller store has nothing to give back */
    CHANGE_BYTES = 1 << 20,  /* least change that justifies a compaction */
    WRITTEN_SHARE = 8,
    PAGE_BYTES = 1024,
    RECORD_BYTES = 16 << 10, /* rewriting that one deleted record justifies */
    /* A queue that is always nearly empty keeps its whole history. */
    TRIM_KEYS_MIN = 1000,
};

/* The keys that went must be old ones, or have taken a part of the store. */
static bool has_lost_keys(const struct idle *d, const struct store_usage *u)
{
    uint64_t written = u->written_bytes - d->base.written_bytes;

    return 2 * u->keys <= d->peak_keys &&
           ((u->keys < d->base.keys && 2 * u->keys <= d->base.keys) ||
            written >= MAX_OF(u->bytes / WRITTEN_SHARE, CHANGE_BYTES));
}

static enum idle_work plan(struct idle *d, const struct store_usage *u,
                           uint64_t now_ms)
{
    const uint64_t pages = u->deleted_pages - d->base.deleted_pages;
    const uint64_t records = d->peak_keys - u->keys + pages;
    const bool lost_keys = has_lost_keys(d, u);

    if (!lost_keys && pages * PAGE_BYTES < MAX_OF(u->bytes / 2, CHANGE_BYTES))
        return IDLE_NOTHING;
    if (lost_keys && d->peak_keys - u->keys >= TRIM_KEYS_MIN) {
        d->trim_ms = now_ms + IDLE_HISTORY_MS;
        d->trim_keys = d->peak_keys / 2;
    }
    d->base = *u;
    d->peak_keys = u->keys;
    if (u->bytes < LEAST_BYTES)
        return IDLE_NOTHING;
    return !u->keys || u->bytes / RECORD_BYTES <= records
               ? IDLE_COMPACT_ALL
               : IDLE_COMPACT_DELETED;
}

enum idle_work idle_look(struct idle *d, const struct store_usage *u,
                         uint64_t now_ms)
{
    enum idle_work work;

    if (!d->started || u->written_bytes - d->busy_bytes >= IDLE_QUIET_BYTES) {
        d->busy_ms = now_ms;
        d->busy_bytes = u->written_bytes;
    }
    if (!d->started) {
        d->started = true;
        d->base = *u;
        /* A store without keys may have lost them just before a restart. */
        d->base.keys = MAX_OF(u->keys, 1);
    }
    d->peak_keys = MAX_OF(d->peak_keys, u->keys);
    if (now_ms < d->busy_ms + IDLE_QUIET_MS)
        return IDLE_NOTHING;
    if (u->keys > d->trim_keys)
        d->trim_ms = 0;
    work = plan(d, u, now_ms);
    return !work && d->trim_ms && now_ms >= d->trim_ms ? IDLE_TRIM_HISTORY
                                                       : work;
}
