/* watch.c - WATCH and UNWATCH; see multi.h.
 *
 * A WATCH is alone among its client's commands. Were it not, a GET behind it
 * could be answered first, and a write between the two would go unnoticed. */
#include "node/front/redis/commands/multi.h"

#include <stdlib.h>

#include "proto/call/exec.h"

enum { KEYS_BYTES_MAX = 4 << 20 };

static struct slice key_of(const struct redis_watches *w, uint32_t i)
{
    return slice_of(w->keys.data + w->v[i].at, w->v[i].size);
}

void redis_watches_release(struct redis_watches *w)
{
    free(w->v);
    buf_release(&w->keys);
    redis_keys_release(&w->places);
    *w = (struct redis_watches){0};
}

bool redis_watches_encode(const struct redis_watches *w, unsigned database,
                          struct buf *out)
{
    for (uint32_t i = 0; i < w->n; i++) {
        if (w->v[i].database != database)
            return false;
        exec_check_encode(&(struct exec_check){key_of(w, i), w->v[i].version,
                                               w->v[i].deadline}, out);
    }
    return true;
}

void redis_watched_read(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    const struct redis_watches *w = &cmd->client->multi->watches;

    cmd->database = w->v[i].database;
    *o = (struct operation){.op = OP_GET, .flags = OPERATION_META,
                            .key = key_of(w, i)};
}

bool redis_watched_is(const struct redis_watched *w,
                      const struct operation_reply *r)
{
    return r->status == STATUS_OK
               ? w->version == r->version && w->deadline == r->expire_at
               : !w->version;
}

/* ---- WATCH ---- */

/* What is watched already stays as it was first seen. Gives an error or NULL.*/
static const char *add(struct redis_client *c, struct slice key)
{
    struct redis_watches *w = &c->multi->watches;
    uint64_t hash = redis_key_hash(c->door->seed + c->database, key);
    uint32_t place = redis_keys_get(&w->places, hash);

    if (place && w->v[place - 1].database == c->database &&
        slice_equal(key_of(w, place - 1), key))
        return NULL;
    if (w->n == EXEC_ITEMS_MAX || w->keys.size + key.size > KEYS_BYTES_MAX)
        return "ERR at most 16384 keys, of 4 MiB in total, can be watched";
    if (w->n == w->cap) {
        w->cap = w->cap ? w->cap * 2 : 4;
        w->v = xrealloc(w->v, w->cap * sizeof *w->v);
    }
    w->v[w->n++] = (struct redis_watched){.at = (uint32_t)w->keys.size,
                                          .size = (uint32_t)key.size,
                                          .database = c->database};
    buf_append(&w->keys, key.data, key.size);
    *redis_keys_at(&w->places, hash) = w->n;
    return NULL;
}

/* Its `number` is the place of its first new key. */
static void watch_part(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    redis_watched_read(cmd, (uint32_t)cmd->number + i, o);
}

static bool watch_gather(struct redis_cmd *cmd, uint32_t part,
                         const struct operation_reply *r)
{
    struct redis_watches *all = &cmd->client->multi->watches;
    struct redis_watched *w = &all->v[cmd->number + part];

    if (r->status == STATUS_OK) {
        w->version = r->version;
        w->deadline = r->expire_at;
    }
    return r->status == STATUS_OK || r->status == STATUS_NOT_FOUND;
}

static void watch_joined(struct redis_cmd *cmd, struct buf *out)
{
    cmd->client->multi->watches.broken = cmd->flags;
    resp_simple(out, "OK");
}

/* A client that has sent its EXEC already does not see an error in time: so
 * the watches count as broken until this is answered. Its `flags` say whether
 * they were before. */
void redis_watch(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis_client *c = cmd->client;
    struct redis_watches *w = &redis_multi_of(c)->watches;
    const char *error = NULL;

    cmd->flags = w->broken;
    w->broken = true;
    cmd->number = w->n;
    for (uint32_t i = 1; i < a->n && !error; i++)
        error = add(c, redis_arg(a, i));
    if (!redis_multi_count(c)) {
        error = "TRYAGAIN not executed: the node's limit for the queued "
                "commands and watched keys of all clients is reached";
        redis_multi_end(c);
        w->broken = true;
    }
    if (error)
        redis_fail(cmd, error);
    else
        redis_go_parts(cmd, w->n - (uint32_t)cmd->number, watch_part,
                       watch_gather, watch_joined);
}

void redis_unwatch(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    (void)a;
    if (c->multi) {
        redis_watches_release(&c->multi->watches);
        (void)redis_multi_count(c);
    }
    resp_simple(out, "OK");
}
