/* scan.c - KEYS and DBSIZE: the whole cluster, not one node of it.
 *
 * Each group is walked in pages, all groups at the same time; a page is one
 * part that is asked for again with the next position. All pages show one
 * moment (key_walk.h). What the node holds for a command is bounded: a page per
 * group and, for KEYS, the keys themselves up to KEYS_BYTES_MAX. DBSIZE usually
 * needs one page per group (node/shell/store/read/counts.h). */
#include "node/front/redis/redis.h"

#include "node/front/redis/admin/share.h"
#include "node/front/redis/commands/key_walk.h"
#include "proto/base/glob.h"

enum { KEYS_BYTES_MAX = 64 << 20 };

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
    w = redis_walk_all(cmd, map, true);
    w->flags = SCAN_COUNT_ONLY;
    cmd->whole = redis_walk_whole;
    redis_walk_go(cmd, redis_walk_ask, count_gather, sum_joined);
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
        if (w->filters && !glob_match(redis_kept_arg(cmd, 1), k.key))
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
    w = redis_walk_all(cmd, map, redis_share_tag(cmd->client) != 0);
    w->flags = SCAN_KEYS_ONLY;
    redis_walk_pattern(cmd, redis_arg(a, 1));
    cmd->whole = redis_walk_whole;
    redis_walk_go(cmd, redis_walk_ask, keys_gather, redis_keys_joined);
}
