/* key_walk.c - see key_walk.h. */
#include "node/front/redis/commands/key_walk.h"

#include <stdlib.h>

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/admin/share.h"
#include "node/front/redis/commands/cursor.h"
#include "proto/base/glob.h"
#include "proto/slot.h"
#include "proto/slot_set.h"

enum { RESTARTS_MAX = 200 }; /* restarts, 50 ms apart */

static void parts_free(struct key_walk *w)
{
    for (uint32_t i = 0; i < w->n; i++) {
        struct key_walk_part *p = &w->v[i];
        buf_release(&p->next);
        buf_release(&p->ask);
        buf_release(&p->page);
    }
    free(w->v);
    w->v = NULL;
    w->n = 0;
}

static void walk_release(struct redis_cmd *cmd)
{
    struct key_walk *w = cmd->data;

    redis_walk_end_moment(cmd);
    parts_free(w);
    buf_release(&w->pattern);
    buf_release(&w->within);
    buf_release(&w->beyond);
    buf_release(&w->low);
    buf_release(&w->high);
}

const struct cluster_map *redis_walk_map(struct redis_cmd *cmd)
{
    const struct loop *l = cmd->client->door->l;

    if (l->shard)
        return shard_map(l->shard);
    redis_command_error(cmd, redis_begin(cmd), STATUS_NOT_INITIALISED);
    redis_end(cmd);
    return NULL;
}

bool redis_walk_is_listing(const struct redis_cmd *cmd)
{
    return cmd->release == walk_release;
}

/* Returns true if a listing covers `g`. Counts are added up, so only its master
 * may count a group. */
static bool covers(const struct redis_client *c,
                   const struct redis_command *what, const struct map_group *g,
                   bool visible)
{
    return redis_has(c, c->database, g, visible) &&
           (!visible || what->start != redis_dbsize ||
            redis_master_of(c->door->l, g) == redis_share_node(c));
}

/* Creates a part for each group that the walk must read. */
static void add_parts(const struct redis_cmd *cmd, struct key_walk *w,
                      const struct cluster_map *map)
{
    const struct redis_client *c = cmd->client;
    const struct loop *l = c->door->l;
    const bool together = redis_home(l, cmd->database);

    w->v = xcalloc(map->n_groups, sizeof *w->v);
    w->n = 0;
    w->ownership = 0;
    w->elsewhere = false;
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        if (!covers(c, cmd->what, g, w->visible))
            continue;
        w->ownership ^= redis_share_ownership(c->door, g->id);
        w->v[w->n++].group = together ? 0 : g->id;
    }
}

struct key_walk *redis_walk_all(struct redis_cmd *cmd,
                                const struct cluster_map *map, bool visible)
{
    struct key_walk *w = xcalloc(1, sizeof *w);

    cmd->data = w;
    cmd->release = walk_release;
    w->visible = visible && redis_is_clustered(cmd->client);
    add_parts(cmd, w, map);
    return w;
}

void redis_walk_ask(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    struct key_walk *w = cmd->data;
    struct key_walk_part *p = &w->v[i];
    struct scan s = {
        .group = p->group,
        .key = slice_str(p->group ? "" : "-"),
        .flags = w->flags,
        .keys_max = w->keys_max,
        .begin = buf_slice(&p->next),
        .pattern = buf_slice(&w->pattern),
    };

    redis_walk_bound(w, &s);
    buf_clear(&p->ask);
    scan_encode(&s, &p->ask);
    o->op = OP_SCAN;
    o->value = buf_slice(&p->ask);
}

void redis_walk_cover(struct key_walk *w, uint32_t part, uint64_t ownership)
{
    if (!w->v[part].group)
        return;
    w->there = true;
    scan_cover_page(&w->cover, &w->v[part].owner, ownership);
}

bool redis_walk_page(struct redis_cmd *cmd, uint32_t part,
                     const struct operation_reply *r, struct scan_page *page)
{
    struct key_walk *w = cmd->data;

    if (r->status == STATUS_INVALID && w->v[part].group) {
        *page = (struct scan_page){0};
        w->unknown = true;
        return true;
    }
    if (r->status != STATUS_OK ||
        scan_page_decode(r->value, page) != STATUS_OK)
        return false;
    if (page->index) /* 0 means no such database */
        redis_walk_cover(w, part, page->ownership);
    return true;
}

void redis_walk_advance(struct redis_cmd *cmd, uint32_t part,
                        const struct scan_page *page)
{
    struct key_walk_part *p = &((struct key_walk *)cmd->data)->v[part];

    buf_clear(&p->next);
    buf_append(&p->next, page->next.data, page->next.size);
    cmd->repeat = page->flags & SCAN_PAGE_MORE;
}

bool redis_walk_is_whole(const struct key_walk *w)
{
    if (w->visible && w->there)
        return !w->cover.moved && w->cover.sum == w->ownership;
    return !w->unknown && (!w->there || scan_cover_whole(&w->cover));
}

void redis_walk_rewind(struct redis_cmd *cmd)
{
    struct key_walk *w = cmd->data;

    for (uint32_t i = 0; i < w->n; i++) {
        buf_clear(&w->v[i].next);
        w->v[i].owner = (struct scan_owner){0};
    }
    w->cover = (struct scan_cover){0};
    w->there = w->unknown = false;
    buf_clear(&cmd->gathered);
    cmd->sum = 0;
}

void redis_walk_whole(struct redis_cmd *cmd, enum redis_more *more)
{
    struct key_walk *w = cmd->data;

    if (redis_walk_is_whole(w))
        return;
    if (++w->restarts > RESTARTS_MAX) {
        cmd->failed = STATUS_BUSY;
        return;
    }
    redis_walk_rewind(cmd);
    w->visible &= cmd->what->start == redis_dbsize;
    parts_free(w);
    add_parts(cmd, w, shard_map(cmd->client->door->l->shard));
    cmd->n_parts = w->n;
    *more = REDIS_LATER;
}

void redis_walk_bound(const struct key_walk *w, struct scan *s)
{
    struct slice within = buf_slice(&w->within);

    if (!within.size)
        return;
    if (!s->group)
        s->key = within;
    s->end = buf_slice(&w->beyond);
    if (w->elsewhere || (s->end.size && slice_compare(s->begin, s->end) >= 0))
        s->begin = s->end = within; /* scan nothing */
    else if (slice_compare(s->begin, within) < 0)
        s->begin = within;
}

/* Reduces the walk to the group that has the prefix's hash tag. If that is
 * outside the share, an empty page still has to confirm the map. */
static void keep_group_of_tag(const struct redis_cmd *cmd, struct key_walk *w)
{
    struct redis *d = cmd->client->door;
    uint32_t group = 0;

    if (w->visible) {
        group = shard_map(d->l->shard)->owner[slot_of(buf_slice(&w->within))];
        w->ownership = redis_share_ownership(d, group);
        w->elsewhere = true;
        for (uint32_t i = 0; i < w->n; i++)
            w->elsewhere &= w->v[i].group != group;
    }
    while (w->n > 1)
        buf_release(&w->v[--w->n].next);
    w->v[0].group = group;
}

void redis_walk_pattern(struct redis_cmd *cmd, struct slice pattern)
{
    const struct holder *h = cmd->client->pass.who;
    struct key_walk *w = cmd->data;
    bool tagged;

    glob_prefix(pattern, &w->within);
    w->within.size = MIN_OF(w->within.size, (size_t)ACCESS_PREFIX_MAX);
    tagged = w->n > 1 && slot_is_decided(0, buf_slice(&w->within)) &&
             (!w->visible ||
              redis_is_spread(cmd->client->door->l, cmd->database));
    if (tagged)
        keep_group_of_tag(cmd, w);
    if (tagged || (h && !rights_cover(h, RIGHT_READ,
                                      redis_keyspace_id(cmd->client),
                                      slice_of("", 0))))
        scan_prefix_end(buf_slice(&w->within), &w->beyond);
    else
        buf_clear(&w->within);
    if (pattern.size > SCAN_PATTERN_BYTES_MAX || glob_check(pattern))
        w->filters = true;
    else if (!slice_equal(pattern, slice_str("*")))
        buf_append(&w->pattern, pattern.data, pattern.size);
}

/* ---- in a MULTI ---- */

/* Appends the slots that hold the database outside the client's share. */
static void encode_outside(const struct redis_client *c,
                           const struct redis_command *what, struct buf *out)
{
    const struct cluster_map *map = shard_map(c->door->l->shard);
    struct slot_set outside = {0};

    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        if (!covers(c, what, g, false) || covers(c, what, g, true))
            continue;
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            if (map->owner[slot] == g->id)
                slot_set_add(&outside, slot);
    }
    slot_set_encode(&outside, out);
}

struct operation redis_walk_step(struct redis_client *c,
                                 const struct redis_command *what,
                                 const struct redis_args *a, struct buf *value)
{
    uint64_t tag = 0;
    int64_t n;

    if (what->start == redis_keys)
        tag = redis_share_tag(c);
    if (what->start == redis_scan && resp_to_integer(redis_arg(a, 1), &n))
        tag = redis_scan_take_tag(c, &(uint64_t){(uint64_t)n});
    buf_clear(value);
    buf_u32(value, 0);
    if ((tag || what->start == redis_dbsize) && redis_is_clustered(c))
        encode_outside(c, what, value);
    put_u32(value->data, (uint32_t)(value->size - sizeof(uint32_t)));
    for (uint32_t i = 0; i < a->n; i++) {
        buf_u32(value, (uint32_t)redis_arg(a, i).size);
        buf_append(value, redis_arg(a, i).data, redis_arg(a, i).size);
    }
    return (struct operation){.op = OP_SCAN, .value = buf_slice(value),
                              .argument = tag << CURSOR_TAG_SHIFT};
}
