/* scan.c - KEYS, DBSIZE, RANDOMKEY, FLUSHDB: the whole cluster, not one
 * node of it.
 *
 * Each group is walked in pages, all groups at the same time; a page is one
 * part that is asked for again with the next position. If slots have gone from
 * one to another meanwhile all of it is done once more (key_walk.h). What the
 * node holds for a command is bounded: a page per group and, for KEYS, the keys
 * themselves up to KEYS_BYTES_MAX. DBSIZE usually needs one page per group
 * (node/shell/store/read/counts.h). */
#include "node/front/redis/redis.h"

#include <stdlib.h>

#include "node/front/redis/admin/rights.h"
#include "node/front/redis/admin/share.h"
#include "node/front/redis/commands/flush.h"
#include "node/front/redis/commands/key_walk.h"
#include "proto/base/glob.h"
#include "proto/base/path_count.h"

enum {
    KEYS_BYTES_MAX = 64 << 20,
    FLUSH_KEYS = 100,     /* deleted by one transaction */
    RANDOM_BYTES = 8,
    RANDOM_KEYS = 256,    /* behind the random point: one of so many */
};

/* ---- DBSIZE ---- */

static bool count_gather(struct redis_cmd *cmd, uint32_t part,
                         const struct operation_reply *r)
{
    struct scan_page page;

    if (!redis_walk_page(cmd, part, r, &page))
        return false;
    cmd->sum += (int64_t)page.counted;
    redis_walk_advance(cmd, part, &page);
    return true;
}

static void sum_joined(struct redis_cmd *cmd, struct buf *out)
{
    resp_integer(out, cmd->sum);
}

void redis_dbsize(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct cluster_map *map = redis_walk_map(cmd);
    struct key_walk *w;

    (void)a;
    if (!map)
        return;
    w = redis_walk_all(cmd, map, 1, true);
    w->flags = SCAN_COUNT_ONLY;
    cmd->whole = redis_walk_whole;
    redis_go_parts(cmd, w->n, redis_walk_ask, count_gather, sum_joined);
}

/* ---- KEYS ---- */

static bool keys_gather(struct redis_cmd *cmd, uint32_t part,
                        const struct operation_reply *r)
{
    const struct key_walk *w = cmd->data;
    struct scan_page page;
    struct scan_record k;

    if (!redis_walk_page(cmd, part, r, &page))
        return false;
    while (scan_page_record(&page, &k)) {
        if (w->stage && !glob_match(redis_kept_arg(cmd, 1), k.key))
            continue;
        cmd->sum++;
        resp_bulk(&cmd->gathered, k.key);
    }
    if (cmd->gathered.size > KEYS_BYTES_MAX) {
        cmd->failed = STATUS_TOO_LARGE;
        cmd->complaint = "the keys exceed 64 MiB in total: use SCAN";
        return true;
    }
    redis_walk_advance(cmd, part, &page);
    return true;
}

void redis_keys_joined(struct redis_cmd *cmd, struct buf *out)
{
    resp_array(out, (size_t)cmd->sum);
    buf_append(out, cmd->gathered.data, cmd->gathered.size);
}

void redis_keys(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct cluster_map *map = redis_walk_map(cmd);
    struct key_walk *w;

    if (!map)
        return;
    if (!redis_arg(a, 1).size) { /* matches the empty key, which is none */
        resp_array(redis_begin(cmd), 0);
        redis_end(cmd);
        return;
    }
    redis_keep(cmd, a);
    w = redis_walk_all(cmd, map, 1, redis_share_tag(cmd->client) != 0);
    w->flags = SCAN_KEYS_ONLY;
    redis_walk_pattern(cmd, redis_arg(a, 1));
    cmd->whole = redis_walk_whole;
    redis_go_parts(cmd, w->n, redis_walk_ask, keys_gather, redis_keys_joined);
}

/* ---- RANDOMKEY below feature level 7; see random_key.c ---- */

/* The first key of a group, its last one, then one of those behind a random
 * point between them. An empty group: the next one. That all are empty counts
 * only if no slot has moved meanwhile. */
enum { STAGE_LOW, STAGE_HIGH, STAGE_MIDDLE };

/* A key's place between two others, in `to`: equal beginnings stay, then comes
 * a random byte between theirs, then random ones. */
static void between(struct rng *rng, struct slice low, struct slice high,
                    struct buf *to)
{
    size_t n = 0;
    uint8_t from, until;

    while (n < low.size && n < high.size && low.data[n] == high.data[n])
        n++;
    from = n < low.size ? low.data[n] : 0;
    until = n < high.size ? high.data[n] : 0;
    buf_clear(to);
    buf_append(to, low.data, n);
    if (until > from)
        buf_u8(to, (uint8_t)(from + rng_below(rng, until - from + 1u)));
    /* What follows is made of the bytes between the least and the greatest of
     * the last key: digits behind digits. */
    from = 255;
    until = 0;
    for (size_t i = n; i < high.size; i++) {
        from = MIN_OF(from, high.data[i]);
        until = MAX_OF(until, high.data[i]);
    }
    for (unsigned i = 0; from < until && i < RANDOM_BYTES; i++)
        buf_u8(to, (uint8_t)(from + rng_below(rng, until - from + 1u)));
}

static void random_next_group(struct redis_cmd *cmd, struct key_walk *w)
{
    const struct cluster_map *map = shard_map(cmd->client->door->l->shard);

    do
        w->group = (w->group + 1) % map->n_groups;
    while (!redis_has(cmd->client, cmd->database, &map->groups[w->group],
                      false));
    w->v[0].group = map->groups[w->group].id;
    w->v[0].owner = (struct scan_owner){0};
}

static void random_begin(struct redis_cmd *cmd, struct key_walk *w)
{
    struct redis *d = cmd->client->door;
    const struct cluster_map *map = shard_map(d->l->shard);

    w->v[0].group = 0;
    w->tries = 1;
    if (redis_home(d->l, cmd->database))
        return;
    w->tries = 0;
    for (unsigned i = 0; i < map->n_groups; i++)
        w->tries += redis_has(cmd->client, cmd->database, &map->groups[i],
                              false);
    w->group = (uint32_t)rng_below(&d->rng, map->n_groups);
    random_next_group(cmd, w);
}

static bool random_gather(struct redis_cmd *cmd, uint32_t part,
                          const struct operation_reply *r)
{
    struct key_walk *w = cmd->data;
    struct scan_page page;
    struct scan_record k;
    bool found;

    if (!redis_walk_page(cmd, part, r, &page))
        return false;
    found = scan_page_record(&page, &k);
    if (!found && page.flags & SCAN_PAGE_MORE && !(w->flags & SCAN_REVERSE)) {
        redis_walk_advance(cmd, part, &page);
        return true;
    }
    if (w->stage == STAGE_LOW && !found) {
        buf_clear(&w->v[part].next);
        cmd->repeat = --w->tries > 0;
        if (cmd->repeat)
            random_next_group(cmd, w);
    } else if (w->stage == STAGE_LOW) {
        buf_append(&w->low, k.key.data, k.key.size);
        buf_append(&cmd->gathered, k.key.data, k.key.size);
        w->stage = STAGE_HIGH;
        w->flags = SCAN_KEYS_ONLY | SCAN_REVERSE;
        cmd->repeat = true;
    } else if (w->stage == STAGE_HIGH && found) {
        buf_append(&w->high, k.key.data, k.key.size);
        between(&cmd->client->door->rng, buf_slice(&w->low),
                buf_slice(&w->high), &w->v[part].next);
        w->stage = STAGE_MIDDLE;
        w->keys_max = RANDOM_KEYS;
        w->flags = SCAN_KEYS_ONLY;
        cmd->repeat = true;
    } else {
        struct slice key = found ? k.key : buf_slice(&w->high);
        uint64_t skip = found ? rng_below(&cmd->client->door->rng,
                                          page.records) : 0;
        /* Hardly any point is before the first key, which is gathered. */
        bool first = found && !(page.flags & SCAN_PAGE_MORE) &&
                     !rng_below(&cmd->client->door->rng, page.records + 1u);
        while (skip-- && scan_page_record(&page, &k))
            key = k.key;
        if (key.size && !first) {
            buf_clear(&cmd->gathered);
            buf_append(&cmd->gathered, key.data, key.size);
        }
    }
    return true;
}

static void random_whole(struct redis_cmd *cmd, enum redis_more *more)
{
    if (cmd->gathered.size || !redis_walk_must_restart(cmd))
        return;
    random_begin(cmd, cmd->data);
    *more = REDIS_LATER;
}

static void random_joined(struct redis_cmd *cmd, struct buf *out)
{
    if (cmd->gathered.size)
        resp_bulk(out, buf_slice(&cmd->gathered));
    else
        resp_null(out, cmd->protocol);
}

void redis_randomkey(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct cluster_map *map = redis_walk_map(cmd);
    struct key_walk *w;

    (void)a;
    if (!map)
        return;
    if (map->level >= SINCE_7) {
        redis_draw_key(cmd, map, random_joined);
        return;
    }
    w = redis_walk_new(cmd, 1);
    w->flags = SCAN_KEYS_ONLY;
    w->keys_max = 1;
    w->v[0].database = cmd->database;
    random_begin(cmd, w);
    cmd->whole = random_whole;
    redis_go_parts(cmd, 1, redis_walk_ask, random_gather, random_joined);
}

/* ---- FLUSHDB and FLUSHALL below LEVEL_OF_ATOMIC_FLUSH ---- */

/* The keys of a page as one transaction that deletes them. */
static void delete_page(struct key_walk_part *p, struct scan_page *page)
{
    struct operation o = {.op = OP_DELETE};
    struct scan_record k;

    buf_clear(&p->ask);
    buf_clear(&p->first);
    transaction_begin(&p->ask, 0, page->records, 0);
    while (scan_page_record(page, &k)) {
        if (!p->first.size)
            buf_append(&p->first, k.key.data, k.key.size);
        o.key = k.key;
        operation_encode(&o, &p->ask);
    }
}

/* Some of the page's keys have moved since it was made: it is read again. */
static void read_again(struct redis_cmd *cmd, struct key_walk_part *p)
{
    buf_clear(&p->next);
    buf_append(&p->next, p->begun.data, p->begun.size);
    cmd->repeat = true;
}

static bool flush_gather(struct redis_cmd *cmd, uint32_t part,
                         const struct operation_reply *r)
{
    struct key_walk *w = cmd->data;
    struct key_walk_part *p = &w->v[part];
    struct scan_page page;

    if (p->deleting) {
        p->deleting = false;
        cmd->repeat = p->more;
        if (r->status == STATUS_CROSS_GROUP)
            read_again(cmd, p);
        return r->status == STATUS_OK || r->status == STATUS_CROSS_GROUP;
    }
    if (!redis_walk_page(cmd, part, r, &page))
        return false;
    buf_clear(&p->begun);
    buf_append(&p->begun, p->next.data, p->next.size);
    redis_walk_advance(cmd, part, &page);
    if (page.records) {
        COUNT_PATH(flush_by_scan, true);
        delete_page(p, &page);
        p->deleting = true;
        cmd->repeat = true;
    }
    return true;
}

static void flush_joined(struct redis_cmd *cmd, struct buf *out)
{
    (void)cmd;
    resp_simple(out, "OK");
}

static void flush(struct redis_cmd *cmd, const struct redis_args *a,
                  unsigned databases)
{
    const struct cluster_map *map;
    struct key_walk *w;

    if (!redis_flush_fits(a)) {
        redis_fail(cmd, "ERR syntax error");
        return;
    }
    map = redis_walk_map(cmd);
    if (!map)
        return;
    redis_audit_flush(cmd->client, cmd->what, true);
    if (redis_flush_is_atomic(cmd->client->door->l)) {
        redis_flush_start(cmd);
        return;
    }
    w = redis_walk_all(cmd, map, databases, false);
    w->flags = SCAN_KEYS_ONLY;
    w->keys_max = FLUSH_KEYS;
    cmd->whole = redis_walk_whole;
    redis_go_parts(cmd, w->n, redis_walk_ask, flush_gather, flush_joined);
}

void redis_flushdb(struct redis_cmd *cmd, const struct redis_args *a)
{
    flush(cmd, a, 1);
}

void redis_flushall(struct redis_cmd *cmd, const struct redis_args *a)
{
    flush(cmd, a, REDIS_DATABASES);
}
