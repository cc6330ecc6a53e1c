/* random_key.c - RANDOMKEY (decision 0124).
 *
 * Each store keeps a sample of its keys. Every group reports its approximate
 * key count and a starting key from that sample. A group is chosen in
 * proportion to its count. The reply is the key a random number of steps after
 * the starting key, wrapping around at the end.
 *
 * A few steps suffice, because the store moves each starting key through the
 * gaps between sampled keys. Only if the keyspace has few sampled keys must the
 * steps span a whole gap. */
#include "node/front/redis/commands/key_walk.h"

enum {
    SAMPLED_FEW = 16,
    MEAN_STEPS_MIN = 64,
    MEAN_STEPS_MAX = 32768,
};

enum { STAGE_SAMPLE, STAGE_STEP, STAGE_WRAPPED };

/* Draws how many keys to skip after the sampled key. The distribution is
 * roughly geometric, so that any key can be reached. */
static uint32_t draw_steps(struct rng *rng, const struct scan_page *page)
{
    uint64_t gap = page->counted / page->gap < SAMPLED_FEW ? page->gap : 0;
    uint64_t mean = MAX_OF(gap, (uint64_t)MEAN_STEPS_MIN);
    uint64_t span = MIN_OF(mean, (uint64_t)MEAN_STEPS_MAX) * 2 / 3;
    unsigned spans = __builtin_ctzll(rng_next(rng) | 1u << 16);

    return (uint32_t)(spans * span + rng_below(rng, span));
}

/* Chooses among the groups not tried yet. Returns false if none has keys. */
static bool choose_group(struct redis_cmd *cmd, struct key_walk *w)
{
    struct rng *rng = &cmd->client->door->rng;
    struct scan_page page, chosen = {0};
    struct key_walk_part *p;
    uint64_t total = 0;

    for (uint32_t i = 0; i < w->n; i++) {
        if (scan_page_decode(buf_slice(&w->v[i].page), &page) != STATUS_OK)
            continue;
        total += page.counted;
        if (total && rng_below(rng, total) < page.counted) {
            w->group = i;
            chosen = page;
        }
    }
    if (!chosen.counted)
        return false;
    p = &w->v[w->group];
    buf_append(&p->next, chosen.next.data, chosen.next.size);
    buf_clear(&p->page);
    w->stage = STAGE_STEP;
    w->steps = chosen.gap ? draw_steps(rng, &chosen)
                          : (uint32_t)rng_below(rng, chosen.counted);
    return true;
}

static void ask(struct redis_cmd *cmd, uint32_t part, struct operation *o)
{
    struct key_walk *w = cmd->data;

    if (w->stage == STAGE_SAMPLE) {
        w->flags = SCAN_COUNT_ONLY | SCAN_SAMPLE;
        w->keys_max = (uint32_t)rng_next(&cmd->client->door->rng);
        redis_walk_ask(cmd, part, o);
    } else {
        w->flags = SCAN_KEYS_ONLY;
        w->keys_max = w->steps + 1;
        redis_walk_ask(cmd, w->group, o);
    }
}

/* Skips up to `w->steps` keys of the page, and wraps around at the group's end.
 * The last key seen is kept as the result, in case the remaining keys are
 * deleted. `cmd->sum` counts the keys since the last wrap. */
static void step(struct redis_cmd *cmd, struct scan_page *page)
{
    struct key_walk *w = cmd->data;
    struct scan_record k;

    while (scan_page_record(page, &k)) {
        buf_clear(&cmd->gathered);
        buf_append(&cmd->gathered, k.key.data, k.key.size);
        if (!w->steps)
            return;
        w->steps--;
        cmd->sum++;
    }
    redis_walk_advance(cmd, w->group, page);
    if (cmd->repeat || (w->stage == STAGE_WRAPPED && !cmd->sum))
        return;
    if (w->stage == STAGE_WRAPPED)
        w->steps %= (uint32_t)cmd->sum;
    w->stage = STAGE_WRAPPED;
    cmd->sum = 0;
    cmd->repeat = true;
}

static bool gather(struct redis_cmd *cmd, uint32_t part,
                   const struct operation_reply *r)
{
    struct key_walk *w = cmd->data;
    bool sampling = w->stage == STAGE_SAMPLE;
    struct scan_page page;

    if (!redis_walk_page(cmd, sampling ? part : w->group, r, &page))
        return false;
    if (sampling) {
        buf_clear(&w->v[part].page);
        buf_append(&w->v[part].page, r->value.data, r->value.size);
    } else {
        step(cmd, &page);
    }
    return true;
}

/* Tries another group if no key was found. An empty result is accepted only if
 * no slot has moved in the meantime. */
static void whole(struct redis_cmd *cmd, enum redis_more *more)
{
    struct key_walk *w = cmd->data;

    if (cmd->gathered.size)
        return;
    if (choose_group(cmd, w)) {
        cmd->n_parts = 1;
        *more = REDIS_MORE;
        return;
    }
    w->stage = STAGE_SAMPLE;
    redis_walk_whole(cmd, more);
}

static void joined(struct redis_cmd *cmd, struct buf *out)
{
    if (cmd->gathered.size)
        resp_bulk(out, buf_slice(&cmd->gathered));
    else
        resp_null(out, cmd->protocol);
}

void redis_randomkey(struct redis_cmd *cmd, const struct redis_args *a UNUSED)
{
    const struct cluster_map *map = redis_walk_map(cmd);
    const struct key_walk *w;

    if (!map)
        return;
    w = redis_walk_all(cmd, map, false);
    cmd->whole = whole;
    redis_go_parts(cmd, w->n, ask, gather, joined);
}
